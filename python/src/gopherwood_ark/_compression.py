"""Streams that compress into a file. fsspec leaves that file to the garbage collector when the stream is closed."""

import io
from collections.abc import Buffer, Callable
from typing import Any

from fsspec.compression import compr, register_compression

from ._writer import Writer


class Compressor(io.BufferedIOBase):
    """Closes its file if it owns that. Otherwise it marks the file as complete, for its finalizer to publish."""

    def __init__(self, stream: Any, file: Writer) -> None:
        self._stream = stream
        self._file: Writer | None = file
        self.owns_file = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)

    def writable(self) -> bool:
        return True

    def write(self, data: Buffer) -> int:
        return int(self._stream.write(data))

    def tell(self) -> int:
        return int(self._stream.tell())

    def seekable(self) -> bool:
        return bool(self._stream.seekable())

    def seek(self, offset: int, whence: int = io.SEEK_SET) -> int:
        return int(self._stream.seek(offset, whence))

    def flush(self) -> None:
        self._stream.flush()

    @property
    def closed(self) -> bool:
        return self._file is None or self._file.closed

    def close(self) -> None:
        file, self._file = self._file, None
        if file is None or file.closed:
            return
        try:
            self._stream.close()
        except BaseException as error:
            if self.owns_file:
                file._close(error)
            raise
        if self.owns_file:
            file.close()
        else:
            self._stream = io.BytesIO()  # some streams keep their file
            self._stream.close()
            file._mark_complete()

    def _dealloc_warn(self, wrapper: object) -> None:
        if self._file:
            self._file._dealloc_warn(wrapper)

    def __del__(self) -> None:
        if self.owns_file:
            self._dealloc_warn(self)
            self.close()
        elif self._file and not self._file.closed:
            self._stream.close()


class _Codec:
    """One of fsspec's codecs. It behaves as before for all but Ark's writers."""

    def __init__(self, codec: Callable[..., Any]) -> None:
        self._codec = codec

    def __call__(self, file: Any, *args: Any, **kwargs: Any) -> Any:
        stream = self._codec(file, *args, **kwargs)
        return Compressor(stream, file) if isinstance(file, Writer) else stream


def wrap_codecs() -> None:
    """Make the codecs return a Compressor for a Writer. fsspec.open applies them outside the file system."""
    for name, codec in list(compr.items()):
        if name and not isinstance(codec, _Codec):
            register_compression(name, _Codec(codec), [], force=True)
