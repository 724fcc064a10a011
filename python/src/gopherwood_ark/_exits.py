"""How a with block is being left."""

import enum
import sys
from itertools import pairwise
from traceback import walk_stack, walk_tb


class Exit(enum.Enum):
    FINISHED = enum.auto()
    SIGNALED = enum.auto()  # a signal handler ends the program with success, at an arbitrary point
    FAILED = enum.auto()


def exit_by(exception: BaseException | None) -> Exit:
    """Judge the exception that leaves a with block."""
    if exception is None or isinstance(exception, GeneratorExit):
        return Exit.FINISHED
    if isinstance(exception, SystemExit) and exception.code in (None, 0):
        return Exit.SIGNALED if _is_from_signal_handler(exception) else Exit.FINISHED
    return Exit.FAILED


def leaving_exception(handled_at_open: BaseException | None) -> BaseException | None:
    """Return the exception with which a caller is leaving a with block, if any.

    fsspec.open and io.TextIOWrapper call only close, without the exception. sys.exc_info alone would not tell that from
    a deliberate close in an except or finally clause. Line numbers do: those clauses follow the line that has failed,
    but a frame goes back to its with statement to leave it (PEP 626).
    """
    exception = sys.exc_info()[1]
    if exception is None:
        return None
    lines = dict(walk_stack(None))  # at which the callers are
    seen = {id(handled_at_open)}
    while exception is not None and id(exception) not in seen:  # a cleanup may have failed in turn
        seen.add(id(exception))
        for frame, failed_line in walk_tb(exception.__traceback__):
            if frame in lines and (lines[frame] or 0) <= (failed_line or 0):
                return exception
        exception = exception.__context__
    return None


def _is_from_signal_handler(exception: BaseException) -> bool:
    """A handler is called with the frame that it interrupts."""
    for (caller, _), (callee, _) in pairwise(walk_tb(exception.__traceback__)):
        for value in callee.f_locals.values():
            if any(item is caller for item in (value if type(value) is tuple else [value])):
                return True
    return False
