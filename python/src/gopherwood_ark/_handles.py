"""Files that are open in the mount or agent."""

import errno
import io
import os
from collections.abc import Callable
from contextlib import suppress
from functools import partial

from ._channel import Channel, Head, await_abandoned
from ._client import Client, request_once
from ._errors import HandleLostError, LostError, NotSentError, UnreachableError, from_failure, path_error
from ._limits import MAX_BUFFER_BYTES
from ._pool import Owner


class Handle:
    """An open file. It lives as long as the connection that owns it, and any thread may use it."""

    _number = 0  # 0 unless it may be open

    def __init__(self, client: Client, name: bytes, head: Head) -> None:
        self._client, self.name = client, name
        self.attrs: Head = client.retry(partial(self._open, head))

    def _open(self, head: Head) -> Head:
        self.release_later()
        self._owner: Owner = self._client.owner(writes=head["mode"] != "r")
        self._number = next(self._owner.numbers)  # known in advance, so it is closed even if this call is interrupted
        if head["mode"] != "r":
            await_abandoned([self.name])
        request = partial(Channel.request, head={"op": "open", **head, **self.id}, names=[self.name])
        try:
            response = self._attempt(request)
        except HandleLostError, NotSentError:
            self._owner.pool.retire(self._owner)  # a successor may be serving already
            raise self._owner.channel.not_sent() from None
        except OSError as error:
            if error.errno and not isinstance(error, ConnectionError):
                self._number = 0
            raise
        attrs: Head = response["attrs"][0]
        return attrs

    @property
    def id(self) -> Head:
        """The fields by which a request refers to it."""
        return {"handle": self._number, "owner": self._owner.channel.key}

    @property
    def appended(self) -> int | None:
        """After HandleLostError: how many of its bytes the mount or agent made durable as it stopped, if it did."""
        count: int | None = self._owner.channel.farewell().get("appended", {}).get(str(self._number))
        return count

    def call[T](self, action: Callable[[Channel], T]) -> T:
        """Run an action that may be repeated. Raise HandleLostError if the owner has ended."""
        return self._client.retry(partial(self._attempt, action))

    def _attempt[T](self, action: Callable[[Channel], T]) -> T:
        owner = self._owner
        try:
            owner.channel.check_open()
            return owner.pool.use(owner.pool.take(), action)
        except LostError, UnreachableError:
            if owner.channel.ended():
                raise HandleLostError from None
            raise

    def commit(self) -> None:
        """Close it, and make its data durable."""

        def request(channel: Channel) -> None:
            try:
                request_once(channel, {"op": "close", "commit": True, **self.id}, (), self.name)
            except OSError as error:
                if error.errno and not isinstance(error, LostError):  # it is closed all the same
                    self._number = 0
                raise
            self._number = 0

        self.call(request)

    def release_later(self) -> None:
        """Close it without commit, before the next request."""
        number, self._number = self._number, 0
        if number:
            self._owner.unwanted.append(number)

    def release(self) -> None:
        """Close it without commit."""
        if self._number:
            self.release_later()
            with suppress(ConnectionError):  # it is closed with its owner, or by a later call
                self._attempt(self._owner.close_unwanted)

    __del__ = release_later


class ReadHandle:
    """A file that is open for reading. It reopens itself after a restart of the mount or agent, or a fork."""

    def __init__(self, client: Client, name: bytes, inode: int | None = None) -> None:
        self._client, self._name, self._inode = client, name, inode
        self._handle: Handle | None = self._reopen()
        self.attrs = self._handle.attrs
        self._inode = self.attrs["ino"]
        self.size: int = self.attrs.get("size", 0)

    def _reopen(self) -> Handle:
        try:
            handle = Handle(self._client, self._name, {"mode": "r"})
            if self._inode in (None, handle.attrs["ino"]):
                return handle
            handle.release()
        except FileNotFoundError, NotADirectoryError, IsADirectoryError:
            if self._inode is None:
                raise
        raise path_error(errno.ESTALE, self._name, "the file was replaced or removed; open it again")

    def read(self, start: int, end: int) -> bytes:
        end = min(end, self.size)
        if start >= end:
            return b""
        if end - start <= MAX_BUFFER_BYTES:
            data = self._read_part(start, end, lambda part: part.tobytes())
            if len(data) == end - start or not data:
                return data
        whole = io.BytesIO(bytes(end - start))  # getvalue does not copy it
        with whole.getbuffer() as view:
            count = self.read_into(start, view)
        whole.truncate(count)
        return whole.getvalue()

    def read_into(self, start: int, target: memoryview) -> int:
        done, end = 0, min(start + len(target), self.size)

        def copy(part: memoryview) -> int:
            target[done : done + len(part)] = part
            return len(part)

        while start + done < end and (count := self._read_part(start + done, end, copy)):
            done += count
        return done

    def _read_part[T](self, start: int, end: int, take: Callable[[memoryview], T]) -> T:
        """Read as much of a range as the buffer holds."""

        def request(handle: Handle, channel: Channel) -> T:
            channel.reserve(end - start)
            stop = min(end, start + channel.capacity)
            response = channel.request({"op": "read", "starts": [start], "ends": [stop], **handle.id})
            if failures := response.get("errors"):
                raise from_failure(failures[0], self._name)
            offset, size = response["offsets"][0], response["sizes"][0]
            with memoryview(channel.buffer)[offset : offset + size] as part:
                return take(part)

        def attempt() -> T:
            if not (handle := self._handle):
                raise ValueError("I/O operation on closed file")
            try:
                return handle.call(partial(request, handle))
            except HandleLostError:
                self._handle = self._reopen()
                raise LostError(errno.ECONNRESET, "the connection was lost", os.fsdecode(self._name)) from None

        return self._client.retry(attempt)

    def close(self) -> None:
        handle, self._handle = self._handle, None
        if handle:
            handle.release()
