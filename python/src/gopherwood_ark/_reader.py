"""Files that are open for reading."""

import os
from collections.abc import Buffer
from typing import Any

from ._entries import describe
from ._file import ArkFile
from ._handles import ReadHandle
from ._limits import DIRECT_BYTES, MIN_READ_BYTES
lazy from ._filesystem import ArkFileSystem


class _ReadAhead:
    """A cache for fsspec that reads ahead no more than has been read in sequence, so random reads stay small."""

    def __init__(self, handle: ReadHandle, limit: int) -> None:
        self._handle, self._limit = handle, limit
        self._window = (0, b"")  # its position and data
        self._run_start = 0

    def _fetch(self, start: int, end: int) -> bytes:
        end = min(end, self._handle.size)
        position, data = self._window
        if not position <= start <= position + len(data):
            self._run_start = start
        elif end <= position + len(data):
            return data[start - position : end - position]
        if end - start >= DIRECT_BYTES:
            self._window = (end, b"")
            return self._handle.read(start, end)
        ahead = min(max(start - self._run_start, MIN_READ_BYTES - (end - start)), self._limit)
        data = self._handle.read(start, end + max(ahead, 0))
        self._window = (start, data)
        return data[: end - start]


class Reader(ArkFile):
    loc: int

    def __init__(
        self,
        fs: ArkFileSystem,
        path: str,
        block_size: int,
        cache_type: str | None = None,
        cache_options: dict[str, Any] | None = None,
        inode: int | None = None,
    ) -> None:
        self._handle = handle = ReadHandle(fs._client, os.fsencode(path), inode)
        self._options = (block_size, cache_type, cache_options)
        options = {"cache_type": cache_type, "cache_options": cache_options} if cache_type else {"cache_type": "none"}
        super().__init__(fs, path, "rb", block_size, size=handle.size, **options)
        self.details = describe(path, handle.attrs)
        if not cache_type:
            self.cache = _ReadAhead(handle, block_size)

    def _fetch_range(self, start: int, end: int) -> bytes:
        return self._handle.read(start, end)

    def read(self, length: int | None = -1) -> bytes:
        self._checkClosed()
        end = self.size if length is None or length < 0 else min(self.loc + int(length), self.size)
        data: bytes = self.cache._fetch(self.loc, end) if self.loc < end else b""
        self.loc += len(data)
        return data

    def readinto(self, b: Buffer) -> int:
        self._checkClosed()
        target = memoryview(b).cast("B")
        if len(target) < DIRECT_BYTES or not isinstance(self.cache, _ReadAhead):
            return int(super().readinto(target))
        count = self._handle.read_into(self.loc, target)
        self.loc += count
        return count

    def readline(self, size: int | None = -1) -> bytes:
        start, step = self.loc, 256
        limit = self.size if size is None or size < 0 else size
        while True:
            data = self.read(min(step, limit))
            line = data[: data.find(b"\n") + 1]
            if line or len(data) < step:
                self.loc = start + len(line or data)
                return line or data
            self.loc, step = start, 4 * step

    def close(self) -> None:
        if not self.closed:
            super().close()
            self._handle.close()

    def __del__(self) -> None:
        """Leave it to the handle, whose finalizer does not wait for the connection."""

    def __reduce__(self) -> tuple[Any, ...]:
        return Reader, (self.fs, self.path, *self._options, self.details["ino"]), {"loc": self.loc}
