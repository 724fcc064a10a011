"""A socket and its shared buffer, which speak the protocol of docs/format/ark-local-api.md."""

import errno
import json
import mmap
import os
import select
import socket
import struct
import weakref
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any

from . import _limits
from ._errors import LimitError, LostError, NotSentError, UnreachableError, from_failure, path_error

Head = dict[str, Any]

_LENGTHS = struct.Struct("<II")
_CREDENTIALS = struct.Struct("iII")
_DESCRIPTOR = struct.Struct("i")
_RECEIVE_BYTES = 64 << 10

_encode_head = json.JSONEncoder(separators=(",", ":")).encode
_channels: weakref.WeakSet[Channel] = weakref.WeakSet()
_abandoned: dict[Channel, Sequence[bytes]] = {}  # whose call was interrupted while it changed those paths
before_request: list[Callable[[Sequence[bytes]], None]] = []  # each is called with the request's names


class Channel:
    """One connection to a mount or an agent, for one caller at a time. Once closed, it stays closed."""

    closed = True
    buffer: mmap.mmap
    capacity = 0  # of buffer

    def __init__(self, path: str, *, trusted_only: bool) -> None:
        self.path = path
        self._awaits_response = False
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        self.closed = False
        _channels.add(self)
        try:
            greeting = self._connect(trusted_only)
        except OSError as error:
            self.close()
            if error.errno in (errno.EMFILE, errno.ENFILE):
                raise LimitError(error.errno, f"{path}: {error.strerror}") from None
            if isinstance(error, TimeoutError) and error.args != ("timed out",):  # a signal handler has raised it
                raise
            reason = "no response" if isinstance(error, TimeoutError) else error.strerror or str(error)
            raise UnreachableError(errno.ENOTCONN, f"{path}: {reason}") from None
        self.key = str(greeting.get("key", ""))
        self.file_system = int(greeting.get("file_system", 0))
        self.servers = ",".join(greeting.get("servers") or ())
        self.read_only = bool(greeting.get("read_only"))
        self.subdir = bool(greeting.get("subdir"))

    def _connect(self, trusted_only: bool) -> Head:
        self._socket.settimeout(_limits.GREETING_SECONDS)
        self._socket.connect(self.path)
        if trusted_only:
            credentials = self._socket.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _CREDENTIALS.size)
            _, uid, _ = _CREDENTIALS.unpack(credentials)
            if uid not in (0, os.geteuid()):
                raise OSError(errno.EPERM, f"served by user {uid}, who is trusted only if you name the socket")
        greeting = self._receive(b"")
        if greeting.get("errno"):
            raise from_failure(greeting)
        if greeting.get("version") != _limits.VERSION:
            raise OSError(errno.EPROTO, f"speaks version {greeting.get('version')}; upgrade gopherwood-ark")
        if greeting.get("revision", 1) < _limits.REVISION:
            raise OSError(errno.EPROTO, "is older than 0.6.0; upgrade the mount or agent")
        self._socket.settimeout(None)
        return greeting

    @property
    def reusable(self) -> bool:
        return not self.closed and not self._awaits_response

    def check_open(self) -> None:
        if not self.reusable:
            raise self.not_sent()

    def not_sent(self) -> NotSentError:
        return NotSentError(errno.ECONNRESET, f"{self.path}: the connection was lost")

    def ended(self) -> bool:
        """Report whether either side has closed the connection."""
        if self.closed:
            return True
        poll = select.poll()
        poll.register(self._socket, 0)  # it always reports a hangup
        return bool(poll.poll(0))

    def farewell(self) -> Head:
        """Return the frame that a mount or agent has left on an idle connection as it stopped, or nothing."""
        try:
            frame = self._socket.recv(_limits.MAX_FAREWELL_BYTES, socket.MSG_PEEK | socket.MSG_DONTWAIT)
            head: Head = json.loads(frame[_LENGTHS.size :])
        except OSError, ValueError:
            return {}
        return head

    def request(self, head: Head, names: Sequence[bytes] = (), changes: Sequence[bytes] = ()) -> Head:
        """Return the head of the response, with its names under "names".

        A change goes on after an interrupt. Later changes of the same paths wait for it, so that it cannot undo them.
        """
        for hook in before_request:
            hook(names)
        if changes and _abandoned:
            await_abandoned(changes)
        response = self._exchange(head, names, changes=changes)
        if response.get("errno") == errno.ENOTCONN and "owner" in head:
            raise self.not_sent()
        if response.get("errno"):
            raise from_failure(response, *names[: 2 if head["op"] == "rename" else 1])
        return response

    def reserve(self, size: int) -> bool:
        """Grow the buffer towards a size, as far as the limits allow. Report whether it grew."""
        if self.capacity >= min(max(size, 1), _limits.MAX_BUFFER_BYTES):
            return False
        size = min(1 << (max(size, _limits.MIN_BUFFER_BYTES) - 1).bit_length(), _limits.MAX_BUFFER_BYTES)
        descriptors: list[int] = []
        try:
            response = self._exchange({"op": "buffer", "bytes": size}, (), descriptors)
            if not response.get("errno"):
                self._map(descriptors, size)
                return True
        except BaseException:
            self.close()  # the two sides may have different buffers
            raise
        finally:
            for descriptor in descriptors:
                os.close(descriptor)
        if response["errno"] == errno.ENOMEM and self.capacity:
            return False
        raise from_failure(response)

    def makes_room(self, size: int) -> bool:
        self.reserve(size)  # the user's quota may not allow it
        return self.capacity >= size

    def _map(self, descriptors: list[int], size: int) -> None:
        if not descriptors:  # the kernel drops one that it cannot install
            raise path_error(errno.EMFILE, None)
        # Pages are charged to the process that touches them first.
        self.buffer = mmap.mmap(descriptors[0], size, flags=mmap.MAP_SHARED | mmap.MAP_POPULATE)
        self.capacity = size
        # Freeing one large block raises glibc's threshold for trimming its heap. Otherwise it returns the memory of
        # each batch to the kernel, and the page faults cost several times as much as copying the next one.
        bytes(min(size, _limits.MAX_UNTRIMMED_BYTES))

    def _exchange(
        self, head: Head, names: Sequence[bytes], descriptors: list[int] | None = None, changes: Sequence[bytes] = ()
    ) -> Head:
        text, tail = _encode_head(head).encode(), b"\0".join([*names, b""])
        if len(tail) > _limits.MAX_NAMES_BYTES:
            raise path_error(errno.ENAMETOOLONG, names[0])
        failure: type[LostError] = NotSentError
        self.check_open()
        self._awaits_response = True  # or the next request would get this one's response
        try:
            self._socket.sendall(_LENGTHS.pack(len(text), len(tail)) + text + tail, socket.MSG_NOSIGNAL)
            failure = LostError
            response = self._receive(b"" if descriptors is None else self._receive_descriptor(descriptors))
            self._awaits_response = False
            return response
        except BaseException as error:
            if changes and not isinstance(error, ConnectionError):
                self._awaits_response, _abandoned[self] = True, changes
                self._socket.shutdown(socket.SHUT_WR)  # the server finishes it, and then closes the connection
                raise
            self.close()
            if isinstance(error, ConnectionError):
                raise failure(errno.ECONNRESET, f"{self.path}: the connection was lost") from None
            raise

    def _receive_descriptor(self, descriptors: list[int]) -> bytes:
        space = socket.CMSG_LEN(_DESCRIPTOR.size)
        first, messages, _, _ = self._socket.recvmsg(1, space, socket.MSG_CMSG_CLOEXEC)
        for _, _, data in messages:
            descriptors.extend(descriptor for (descriptor,) in _DESCRIPTOR.iter_unpack(data))
        return first

    def _receive(self, frame: bytes) -> Head:
        frame = self._fill(frame, _LENGTHS.size)
        head_bytes, names_bytes = _LENGTHS.unpack_from(frame)
        names_start = _LENGTHS.size + head_bytes
        frame = self._fill(frame, names_start + names_bytes)
        head: Head = json.loads(frame[_LENGTHS.size : names_start].decode())
        head["names"] = frame[names_start:].split(b"\0")[:-1]
        return head

    def _fill(self, frame: bytes, size: int) -> bytes:
        while len(frame) < size:
            part = self._socket.recv(_RECEIVE_BYTES)
            if not part:
                raise ConnectionResetError(errno.ECONNRESET, "the connection was closed")
            frame += part
        return frame

    def close(self) -> None:
        if self.closed:
            return
        self.closed = True
        self._socket.close()  # not shutdown, which would also end a parent's connection
        if self.capacity:
            with suppress(BufferError):  # a view is left, as in a thread that a fork has not copied
                self.buffer.close()

    def __del__(self) -> None:
        self.close()


def await_abandoned(paths: Sequence[bytes]) -> None:
    """Wait for the interrupted changes that concern some paths."""
    for channel, others in _abandoned.copy().items():
        if channel.ended() or is_below(paths, others) or is_below(others, paths):
            with suppress(ConnectionError):
                while channel._socket.recv(_RECEIVE_BYTES):
                    pass
            _abandoned.pop(channel, None)


def is_below(paths: Sequence[bytes], tops: Sequence[bytes]) -> bool:
    """Report whether any of some paths is one of the others, or below it."""
    prefixes = tuple(top + b"/" for top in tops)
    return any((path + b"/").startswith(prefixes) for path in paths)


def _close_inherited() -> None:
    _abandoned.clear()
    for channel in list(_channels):
        channel.close()


os.register_at_fork(after_in_child=_close_inherited)
