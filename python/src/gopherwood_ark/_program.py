"""How the program ends, and how the code that has dropped a file goes on."""

import atexit
import ctypes
import dis
import gc
import os
import sys
import threading
from collections.abc import Callable
from contextlib import suppress
from traceback import walk_stack
from types import FrameType
from typing import Any

from ._exits import Exit, exit_by

_outermost: FrameType | None = None  # of the main thread; in a child of multiprocessing, the frame that runs its target
_hooked = 0, False  # the process, and whether it had begun to run as a child of multiprocessing
_exit_code: object = None  # of the SystemExit that ends the program
_has_lost_data = False
_CODE = vars(SystemExit)["code"]


def _read_code(exception: SystemExit) -> object:
    global _exit_code
    code = _CODE.__get__(exception)
    if sys._getframe().f_back is None:  # the interpreter asks
        _exit_code = code
    return code


def _watch_exit_code() -> None:
    """Python does not tell exit handlers the exit code, but it reads that from an attribute, which can be observed."""
    gc.get_referents(vars(SystemExit))[0]["code"] = property(_read_code, _CODE.__set__, _CODE.__delete__)
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(SystemExit))


class _Last:
    """Calls a function after all exit handlers, which may still write. Python then drops them, and so this object."""

    action: Callable[[], None] | None = None

    def __del__(self) -> None:
        if self.action:
            self.action()


def at_end(action: Callable[[], None]) -> None:
    """Have an action called as this process ends. Further calls have no effect."""
    global _hooked, _outermost
    if _hooked == (process := (os.getpid(), bool(_child()))):
        return
    _hooked, _outermost = process, sys._current_frames().get(threading.main_thread().ident or 0)
    while _outermost and _outermost.f_back and _outermost.f_code.co_name != "_bootstrap":
        _outermost = _outermost.f_back
    _watch_exit_code()
    if _child():  # it may skip atexit
        sys.modules["multiprocessing.util"].Finalize(None, action, exitpriority=-1)
    else:
        atexit.register(setattr, _Last(), "action", action)


def _child() -> Any:
    """Return this process if it is a child of multiprocessing."""
    module = sys.modules.get("multiprocessing")
    return module and module.parent_process() and module.current_process()


def is_open_ended() -> bool:
    """Report whether this is an interactive session or the worker of a pool, whose end says nothing about its work."""
    target = getattr(child := _child(), "_target", None)
    return hasattr(sys, "ps1") or bool(child and child.daemon) or getattr(target, "__name__", "") == "_process_worker"


def has_failed() -> bool:
    """Report whether the program, which is ending, is known to have failed."""
    if _outermost and _child():
        return bool(_outermost.f_locals.get("exitcode")) or exit_by(sys.exc_info()[1]) is Exit.FAILED
    if hasattr(sys, "ps1") or (_outermost and _operation(_outermost).startswith("RETURN_")):
        return False
    return hasattr(sys, "last_value") or _exit_code not in (None, 0)


def note_loss(message: str) -> None:
    """Print a message, and make the exit code 1. C's exit handlers run after Python has flushed its local files."""
    global _has_lost_data
    _has_lost_data = True
    with suppress(OSError):
        os.write(2, os.fsencode(f"gopherwood_ark: {message}\n"))
    libc = ctypes.CDLL(None)
    libc["__cxa_atexit"](libc._exit, ctypes.c_void_p(1), None)


def end_child() -> None:
    """Give a child of multiprocessing its exit code, as it skips C's exit handlers."""
    if _has_lost_data and _child():
        with suppress(OSError, ValueError, AttributeError):
            sys.stdout.flush()
        os._exit(1)


def judge_drop(verdict: Callable[[bool], None]) -> None:
    """Tell verdict whether an exception is the reason for the finalizer that calls this.

    Python hides that exception. Either a handler is just letting go of its traceback, or the frame's next step shows
    that it is being unwound. Tracing that one step also lets the finalizers of a file's wrappers run first.
    """
    frame = next((f for f, _ in walk_stack(None) if f.f_globals.get("__package__") != __package__), None)
    if frame is None or (frame is _outermost and _child()):
        verdict(False)
    elif _operation(frame) == "POP_EXCEPT" or (_operation(frame, -2), _operation(frame, 1)[:6]) == _END_OF_EXCEPT_AS:
        verdict(True)
    elif sys.gettrace() not in (None, _ignore):  # a debugger needs it
        verdict(False)
    else:
        earlier, handled = frame.f_trace, id(sys.exc_info()[1])

        def step(frame: FrameType, event: str, argument: Any) -> None:
            sys.settrace(None)
            frame.f_trace, frame.f_trace_opcodes = None, False
            if earlier:
                earlier(frame, event, argument)
            if event == "exception":
                verdict(exit_by(argument[1]) is Exit.FAILED and not isinstance(argument[1], StopIteration))
            elif event == "return":
                verdict(not _operation(frame).startswith(("RETURN_", "YIELD_", "RESUME")))
            else:
                verdict(_operation(frame) == "PUSH_EXC_INFO" or id(sys.exc_info()[1]) != handled)

        frame.f_trace, frame.f_trace_opcodes = step, True
        sys.settrace(_ignore)


_END_OF_EXCEPT_AS = "POP_EXCEPT", "DELETE"


def _ignore(*_: object) -> None:
    """Trace no other frame."""


def _operation(frame: FrameType, offset: int = 0) -> str:
    """Name the instruction that a frame is at, or one near it."""
    code = frame.f_code.co_code
    return dis.opname[code[(frame.f_lasti + 2 * offset) % len(code)]]
