"""Files that are open for writing, and when they are published."""

import errno
import logging
import os
import sys
import threading
from collections.abc import Buffer
from itertools import count
from typing import Any

from fsspec.transaction import Transaction

from . import _entries, _program, _unclosed
from ._errors import path_error
from ._exits import Exit, exit_by, leaving_exception
from ._file import ArkFile
from ._upload import Upload
lazy from ._filesystem import ArkFileSystem

# Without any configuration, its warnings go to standard error. Unlike those of the warnings module, they are rarely
# switched off, and cannot replace the exception that a program is handling.
_log = logging.getLogger("gopherwood_ark")

_numbers = count()


class Writer(ArkFile):
    """Whatever drops data says so, with an exception or in the log. Only discard is silent."""

    closed: bool
    _finished = True  # committed or discarded
    _saved = False  # published for a program that has not closed it
    _moved = False  # the program has renamed its path, and may expect the data at the new one

    def __init__(self, fs: ArkFileSystem, path: str, mode: str, block_size: int, autocommit: bool, how: Any) -> None:
        self._version, self._is_link = _entries.version(fs._client, os.fsencode(path))  # of what it replaces
        self._number, self._thread = next(_numbers), threading.current_thread()
        self._upload = Upload(fs._client, os.fsencode(path), mode[0], block_size, **how)
        self._ending = threading.RLock()
        self._collected = False  # its finalizer, or that of a wrapper, has begun
        self._complete_at: int | None = None  # a length at which the finalizer may publish it
        self._handled_at_open = sys.exc_info()[1]
        super().__init__(fs, path, mode, block_size, autocommit or self._upload.appends)
        self._finished = False
        _unclosed.writers.add(self)
        if not self._upload.appends:
            _unclosed.uploads.add(self._upload)
        _program.at_end(_unclosed.finish_all)

    @property
    def loc(self) -> int:
        return self._upload.position

    @loc.setter
    def loc(self, _: int) -> None:
        """Ignore the base class."""

    def write(self, data: Buffer) -> int:
        view = memoryview(data)
        if self._collected and (self._finished or self._upload.inherited):
            if self._saved and view.nbytes and not self._upload.inherited:
                self._lose("it was written to after its publication; close it and its wrappers")
            return view.nbytes
        self._checkClosed()
        if not view.nbytes:
            return 0
        if self._upload.inherited:
            raise path_error(errno.EBADF, self.path, "only the process that opened a file can write to it")
        self._upload.write(view.cast("B"))
        return view.nbytes

    def flush(self, force: bool = False) -> None:
        if self._collected:
            return
        self._checkClosed()
        if self._upload.appends and not self._upload.inherited:
            self._upload.flush()

    def close(self) -> None:
        if not self._collected:
            self._close(None if self.closed else leaving_exception(self._handled_at_open))
        elif self.autocommit:
            self.__del__()

    def __exit__(self, _kind: object, exception: BaseException | None, _traceback: object) -> None:
        self._close(exception)

    def _close(self, exception: BaseException | None) -> None:
        if self.closed:
            return
        if self._upload.inherited:
            self.discard()
        elif self._abandon_for(exception):
            pass
        elif self.autocommit:
            self.commit()
        else:
            self.closed = True
            self._upload.flush()

    def _abandon_for(self, exception: BaseException | None) -> bool:
        """Discard the file if the exception that leaves its with block calls for that, and report whether it does."""
        if self._upload.appends or self._finished or (how := exit_by(exception)) is Exit.FINISHED:
            return False
        if how is Exit.FAILED:
            self._drop(f"{type(exception).__name__} has left its with block")
        elif self.fs.lexists(self.path):
            self._drop("an exit from a signal handler may have cut it short")
        return self._finished

    def commit(self) -> None:
        """Publish the file, unless it has been discarded."""
        if self._finished or self._upload.inherited:
            return
        with self._ending:
            if self._finished:
                return
            try:
                self._upload.commit()
            except BaseException as error:
                if isinstance(error, OSError) and error.errno:  # it names the file
                    self.discard()
                elif self._upload.appends:  # it stays open, and its finalizer sends what is left
                    _log.warning("the last data of %r may not be durable, because its close was interrupted", self._url)
                else:
                    self.discard()
                    _log.warning("%r may not have been published, because its close was interrupted", self._url)
                raise
            self.discard()

    def discard(self) -> None:
        """Close the file without publishing it."""
        self.closed = self._finished = True
        self._handled_at_open = None
        _unclosed.dropped.pop(self, None)
        _unclosed.uploads.discard(self._upload)
        self._upload.discard()

    def _drop(self, reason: str) -> None:
        _log.warning("%r was discarded, because %s; any previous version stays", self._url, reason)
        self.discard()

    @property
    def _url(self) -> str:
        return f"ark://{self.path}"

    def _mark_complete(self) -> None:
        """Let the finalizer publish the file, unless more is written to it."""
        if not self._collected and exit_by(leaving_exception(self._handled_at_open)) is Exit.FINISHED:
            self._complete_at = self.loc

    def _dealloc_warn(self, _wrapper: object) -> None:
        """The io module's wrappers call this before they close the file because they are being collected."""
        self._collected = True

    def __del__(self) -> None:
        if self._finished or self._upload.inherited:
            return
        self._collected = True
        if self._upload.appends or self._complete_at == self.loc or not self.autocommit:
            _unclosed.publish(self)
        else:
            _unclosed.keep(self)

    def _save(self) -> None:
        """Commit for a program that has not. An appender stays usable: the finalizer of its wrapper may come later."""
        if self._finished:
            return
        try:
            if self._upload.appends:
                self._upload.commit()
            elif not self.autocommit:
                self._drop("its transaction was not completed")
            elif self.mode == "wb" and self._current_version() != self._version:
                give_up = self._lose if self._moved else self._drop
                give_up("it was not closed, and the path has changed since it was opened")
            else:
                self.commit()
                self._saved = True
                for later in {*_unclosed.writers, *_unclosed.dropped}:
                    if later.path == self.path and later._number > self._number:
                        later._version = self._current_version()
        except OSError as error:
            self._lose(error.strerror or str(error))

    def _current_version(self) -> str | None:
        return _entries.version(self.fs._client, os.fsencode(self.path))[0]

    def _lose(self, reason: str) -> None:
        self._saved = False
        self.discard()
        _program.note_loss(f"{self._url} could not be stored completely: {reason}")

    def _prepare_for_end(self, *, failed: bool) -> None:
        if self._upload.appends or self._complete_at == self.loc:
            pass
        elif failed:
            self._drop("it was not closed, and the program has failed")
        elif not self._collected and self._thread.daemon and self._thread.is_alive():
            self._lose("the daemon thread that opened it is still running")
        self._collected = True

    def __hash__(self) -> int:
        return id(self)


class ArkTransaction(Transaction):  # type: ignore[misc]
    """Applies the rules of a file's with block to that of a transaction."""

    def __exit__(self, _kind: object, exception: BaseException | None, _traceback: object) -> None:
        try:
            for file in self.files:
                if isinstance(file, Writer):
                    file._abandon_for(exception)
        finally:
            super().__exit__(type(exception) if exit_by(exception) is Exit.FAILED else None, None, None)
