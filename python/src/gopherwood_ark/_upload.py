"""The data of a file that is being written, on their way to the mount or agent."""

import errno
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from threading import RLock
from typing import Any, NamedTuple

from ._channel import Channel
from ._client import Client
from ._entries import permissions
from ._errors import HandleLostError, path_error
from ._handles import Handle
from ._limits import DIRECT_BYTES

_Pending = bytearray | memoryview


class _State(NamedTuple):
    """It is replaced as a whole, so that an interrupt or a signal handler finds it consistent."""

    handle: Handle | None  # None: the file has to be opened again
    sent: int  # bytes that the handle is known to have
    position: int  # in the file, after those
    pending: _Pending  # the bytes that follow; a view belongs to the write that is in progress

    def after(self, count: int) -> _State:
        return _State(self.handle, self.sent + count, self.position + count, self.pending[count:] or bytearray())

    def without_handle(self) -> _State:
        return self._replace(handle=None, sent=0)


class Upload:
    """Keeps data until their receipt is confirmed.

    Requests carry an offset, so one that was interrupted can be repeated. A write that is interrupted is thus made
    completely or not at all.
    """

    def __init__(self, client: Client, name: bytes, mode: str, block_size: int, perm: int = 0o666, **head: Any) -> None:
        self.appends = mode == "a"
        self._name, self._block_size = name, block_size
        self._open = partial(Handle, client, name, {"mode": mode, "perm": permissions(perm), **head})
        handle = self._open()
        self._state = _State(handle, 0, handle.attrs.get("size", 0), bytearray())
        self._pid = os.getpid()
        self._lock = RLock()
        self._busy = False  # in a call that may wait; only a signal handler or a finalizer sees that
        self._ended = False  # a new file is discarded or being committed, and must not be opened again
        self._lost = False  # an appender has to report that a mount or agent has died with its data
        self.failure: OSError | None = None  # why a new file is incomplete

    @property
    def inherited(self) -> bool:
        """Whether it belongs to the process that this one was forked from."""
        return self._pid != os.getpid()

    @property
    def position(self) -> int:
        state = self._state
        return state.position + len(state.pending)

    def write(self, data: memoryview) -> None:
        with self._lock:
            pending = self._state.pending
            room = min(self._block_size - len(pending), DIRECT_BYTES)
            if len(data) < room and isinstance(pending, bytearray) and not (self._busy or self.failure):  # noqa: SIM102
                if self._state.pending is pending:  # a signal handler may have flushed it during those calls
                    pending += data
                    return
            with self._call():
                if len(data) >= DIRECT_BYTES:
                    self._send_all()
                self._write_through(data)

    def _write_through(self, data: memoryview) -> None:
        try:
            self._set_pending(lambda pending: bytearray().join([pending, data]) if pending else data)
            self._send_all()
        except OSError as error:
            if error.errno and not (self.appends and isinstance(error, ConnectionError)):  # it was refused
                self._set_pending(lambda pending: pending[: max(0, len(pending) - len(data))])
            raise
        finally:
            if isinstance(self._state.pending, memoryview):
                self._set_pending(bytearray)

    def _set_pending(self, change: Callable[[_Pending], _Pending]) -> None:
        while not self._swap(state := self._state, state._replace(pending=change(state.pending))):
            pass

    def _swap(self, old: _State, new: _State) -> bool:
        """Replace the state, unless a signal handler has gone further since it was read."""
        if self._state is not old:
            return False
        self._state = new
        return True

    def flush(self) -> None:
        with self._lock, self._call():
            self._send_all()

    def commit(self) -> None:
        """Make the data durable, and publish a new file. An appender may be used again."""
        with self._lock, self._call():
            while True:
                self._send_all()
                state = self._state
                if self._ended or (self.appends and not state.handle and not state.pending):
                    return
                if state.pending or not state.handle:
                    self._send(state)
                    continue
                closing = state.without_handle()
                if self._state is not state:
                    continue
                self._state, self._ended = closing, not self.appends
                try:
                    return state.handle.commit()
                except HandleLostError:
                    self._ended = False
                    self._state = self._recovered(state._replace(pending=self._state.pending), state.handle)
                finally:
                    state.handle.release_later()

    def discard(self) -> None:
        state, self._ended = self._state, True
        self.failure = self.failure or OSError(errno.EBADF, "the file was discarded")
        self._state = _State(None, 0, self.position, bytearray())
        if state.handle:
            state.handle.release()

    @contextmanager
    def _call(self) -> Iterator[None]:
        outer = self._busy
        if isinstance(self._state.pending, memoryview) and not outer:  # its owner may have changed or freed it
            self.failure = path_error(errno.EIO, None, "it was interrupted twice")
        if self.failure:
            message = f"an earlier write failed: {self.failure.strerror}"
            raise OSError(self.failure.errno, message, os.fsdecode(self._name))
        try:
            self._busy = True
            yield
        except OSError as error:
            if error.errno:  # otherwise a signal handler has raised it
                error.filename = os.fsdecode(self._name)
                self.failure = None if self.appends else OSError(error.errno, error.strerror)
            raise
        finally:
            self._busy = outer
        if self._lost:
            self._lost = False
            raise self._connection_lost("some of the appended data may be missing or repeated")

    def _send_all(self) -> None:
        while (state := self._state).pending:
            self._send(state)

    def _send(self, state: _State) -> None:
        """Send the start of the pending data, or take one step to recover from a restart."""

        def request(handle: Handle, channel: Channel) -> int:
            data = state.pending
            channel.reserve(len(data))
            count = min(len(data), channel.capacity)
            channel.buffer[:count] = data if count == len(data) else data[:count]
            channel.request({"op": "write", "bytes": count, "offset": state.sent, **handle.id})
            return count

        if self._ended:
            raise ValueError("I/O operation on closed file")
        if not state.handle:
            new = state._replace(handle=self._open())
        else:
            try:
                new = state.after(state.handle.call(partial(request, state.handle)))
            except HandleLostError:
                new = self._recovered(state, state.handle)
        self._swap(state, new)

    def _recovered(self, state: _State, lost: Handle) -> _State:
        """Return the state after the mount or agent has gone."""
        if not self.appends and state.sent:
            raise self._connection_lost("nothing was published; write it again")
        if self.appends:
            appended = lost.appended
            self._lost = self._lost or appended is None
            state = state.after(appended - state.sent if appended else 0)
        return state.without_handle()

    def _connection_lost(self, outcome: str) -> OSError:
        return OSError(errno.ECONNRESET, f"the connection to Ark was lost, so {outcome}", os.fsdecode(self._name))
