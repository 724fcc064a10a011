"""Connecting and reconnecting to one file system."""

import errno
import os
import time
from collections.abc import Callable, Sequence
from contextlib import suppress

from . import _discovery, _limits
from ._channel import Channel, Head
from ._errors import LostError, NotSentError, StartingError, UnreachableError, unknown_outcome
from ._pool import Owner, Pool, pool_of

# The sockets that this process or its parent has reached; None stands for discovery. It is not part of a Client, as
# fsspec makes a new file system object in each thread and process, and those must wait for a restart too.
_reached: set[str | None] = set()


class Client:
    """Finds a connection for each call. It has no lock that a fork could leave held."""

    def __init__(self, socket: str | None, timeout: float) -> None:
        self.file_system = 0  # is pinned by the first connection
        self._socket = socket
        self._timeout = timeout
        self._discovered: str | None = None
        self._whole = False  # it has had the whole file system, so a subdirectory is no substitute

    def identify(self) -> int:
        """Return the ID of the file system, and connect if it is not pinned yet."""
        return self.file_system or self.read(lambda channel: channel.file_system)

    def retry[T](self, attempt: Callable[[], T]) -> T:
        """Repeat something harmless until a connection lasts for it, or the timeout has passed."""
        deadline = None
        while True:
            try:
                return attempt()
            except (LostError, UnreachableError) as error:
                if not (self.file_system or self._named_socket() in _reached or isinstance(error, StartingError)):
                    raise ConnectionError(*error.args) from None
                if deadline is None:
                    deadline = time.monotonic() + self._timeout
                    if isinstance(error, LostError):
                        continue
                if time.monotonic() >= deadline:
                    message = f"gave up on Ark after {self._timeout:g} s: {error.strerror}"
                    raise ConnectionError(errno.ENOTCONN, message) from None
            time.sleep(_limits.RETRY_SECONDS)

    def use[T](self, action: Callable[[Channel], T], *, writable: bool = False) -> T:
        """Make one attempt at an action, which has a connection and its buffer to itself."""
        pool, channel = self._take(writable)
        return pool.use(channel, action)

    def read[T](self, action: Callable[[Channel], T]) -> T:
        """Run an action that changes nothing."""
        return self.retry(lambda: self.use(action))

    def change(self, head: Head, *names: bytes) -> Head:
        """Send a request at most once."""
        return self.retry(lambda: self.use(lambda channel: request_once(channel, head, names), writable=True))

    def owner(self, *, writes: bool) -> Owner:
        """Make one attempt to get the connection that is to keep a file open."""
        pool, channel = self._take(writes)
        return pool.owner(channel)

    def _named_socket(self) -> str | None:
        return self._socket or os.environ.get(_discovery.VARIABLE) or None

    def _take(self, writable: bool) -> tuple[Pool, Channel]:
        path = self._named_socket()
        pool, channel = self._connect_to(path) if path else self._discover(writable)
        self.file_system = self.file_system or channel.file_system
        if channel.file_system != self.file_system:
            raise ConnectionError(
                errno.ESTALE,
                f"{channel.path} now serves file system {channel.file_system}, not {self.file_system}."
                " To use it, call ArkFileSystem.clear_instance_cache() and create a new ArkFileSystem.",
            )
        _reached.add(path)
        return pool, channel

    def _connect_to(self, path: str) -> tuple[Pool, Channel]:
        pool = pool_of(path, trusted_only=False)
        try:
            channel = pool.take()
            while channel.file_system != self.file_system and channel.ended():  # it is from before a restart
                channel = pool.take()
        except UnreachableError as error:
            message = f"cannot use a mount or agent of Ark at {error.strerror}. {_discovery.HOW_TO_START}"
            raise UnreachableError(errno.ENOTCONN, message) from None
        if not channel.file_system:
            raise StartingError(errno.ENOTCONN, f"{path} has not reached its servers, {channel.servers}")
        return pool, channel

    def _discover(self, writable: bool) -> tuple[Pool, Channel]:
        if self._discovered:
            pool = pool_of(self._discovered, trusted_only=True)
            with suppress(UnreachableError):
                channel = pool.take()
                # The writable one may have been restarting.
                if channel.file_system == self.file_system and not (writable and channel.read_only):
                    return pool, channel
        channel = _discovery.discover(self.file_system, whole=self._whole)
        self._discovered = channel.path
        self._whole = not (channel.subdir or channel.read_only)
        pool = pool_of(channel.path, trusted_only=True)
        pool.drop_one()
        return pool, channel


def request_once(channel: Channel, head: Head, names: Sequence[bytes], subject: bytes | None = None) -> Head:
    """Send a change. If the connection is lost afterward, the error is not one that Client.retry repeats."""
    try:
        return channel.request(head, names, [subject] if subject else names)
    except NotSentError:
        raise
    except LostError:
        raise unknown_outcome(head["op"], subject or names[0]) from None
