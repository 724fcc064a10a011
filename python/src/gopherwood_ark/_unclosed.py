"""Files that the program has not closed. They wait for its end, or until it needs them."""

import gc
import io
import os
import posixpath
import stat
import tarfile
import threading
import weakref
import zipfile
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from typing import Any

from . import _channel, _entries, _limits, _program
from ._paths import encode
lazy from ._writer import Writer

_WRAPPERS = io.IOBase, zipfile.ZipFile, tarfile.TarFile, tarfile._Stream  # type: ignore[attr-defined]

writers: weakref.WeakSet[Writer] = weakref.WeakSet()
uploads: set[object] = set()  # of new files; collecting a cycle must not close their handles
dropped: dict[Writer, None] = {}  # oldest first
_lock = threading.RLock()
_busy = False  # the thread that has the lock is publishing


def keep(writer: Writer) -> None:
    """Take a new file that is being collected."""

    def verdict(failed: bool) -> None:
        if failed and not writer._finished:
            writer._drop("an exception has left the code that wrote it")
        elif _program.is_open_ended():
            publish(writer)
        elif len(dropped) > _limits.MAX_DROPPED_FILES:
            publish(next(iter(dropped.copy())))

    if writer not in dropped:
        dropped[writer] = None
        _program.judge_drop(verdict)


def publish(writer: Writer) -> None:
    with _publishing():
        writer._save()


def note_move(source: bytes) -> None:
    """Mark the open files that a rename has left behind."""
    for writer in list(writers):
        writer._moved |= _channel.is_below([os.fsencode(writer.path)], [source])


@contextmanager
def _publishing() -> Iterator[bool]:
    """Keep other threads waiting, and tell whether this one was publishing already."""
    global _busy
    with _lock:
        nested, _busy = _busy, True
        try:
            yield nested
        finally:
            _busy = nested


def _publish_for(names: Sequence[bytes] | None = None) -> None:
    """Publish the dropped files that some paths may lead to, or all."""
    if not dropped or (names is not None and not names):
        return
    with _publishing() as nested:
        if nested or not (waiting := list(dropped)):
            return
        found = _entries.stat_all(waiting[0].fs._client, names or (), follow=False)
        linked = any(not isinstance(attrs, OSError) and stat.S_ISLNK(attrs["mode"]) for attrs in found)
        paths = [encode(name).rstrip(b"/") for name in names or () if name]
        last_parts = set(map(posixpath.basename, paths))  # a directory may have several paths
        for writer in waiting:
            name = os.fsencode(writer.path)
            related = posixpath.basename(name) in last_parts or _channel.is_below([name], paths)
            if names is None or related or linked or writer._is_link:
                writer._save()


def finish_all() -> None:
    """Do what finalizers cannot be relied on for."""
    failed = _program.has_failed()
    files = [writer for writer in {*writers, *dropped} if not (writer._finished or writer._upload.inherited)]
    for writer in files:
        writer._prepare_for_end(failed=failed)
    _close_wrappers([writer for writer in files if not writer._finished], set())
    for writer in sorted(files, key=lambda writer: writer._number):
        publish(writer)
    _program.end_child()


def _close_wrappers(files: list[Any], seen: set[int]) -> None:
    """Close what writes to some files, from the outside in."""
    if not files:
        return
    holders = gc.get_referrers(*files)
    holders += gc.get_referrers(*[holder for holder in holders if type(holder) is dict])
    wrappers = [holder for holder in holders if issubclass(type(holder), _WRAPPERS) and id(holder) not in seen]
    wrappers = [wrapper for wrapper in wrappers if type(wrapper).__name__ != "_WriteBufferStream"]  # GzipFile's own
    _close_wrappers(wrappers, seen | set(map(id, wrappers)))
    for wrapper in wrappers:
        with suppress(OSError, ValueError):  # the file's commit reports it
            wrapper.close()


def _publishing_first(leave: Any) -> Any:
    """Wrap a function of os that ends the program without its exit handlers."""

    def wrapper(*args: Any, **kwargs: Any) -> Any:
        if leave.__name__ != "_exit" or args == (0,):
            _publish_for()
        return leave(*args, **kwargs)

    return wrapper


def _forget_inherited() -> None:
    global _lock, _busy
    _lock, _busy, _program._has_lost_data = threading.RLock(), False, False
    dropped.clear()


os._exit, os.execv, os.execve = map(_publishing_first, (os._exit, os.execv, os.execve))
_channel.before_request.append(_publish_for)
os.register_at_fork(before=_publish_for, after_in_child=_forget_inherited)
_program.at_end(finish_all)  # an exit handler that opens the first file would be too late
