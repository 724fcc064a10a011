"""The file system for fsspec."""

import errno
import os
import posixpath
import stat
from collections.abc import Buffer, Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from glob import has_magic
from itertools import takewhile
from pathlib import PurePosixPath
from types import SimpleNamespace
from typing import Any

from fsspec import AbstractFileSystem
from fsspec.callbacks import DEFAULT_CALLBACK
from fsspec.compression import compr
from fsspec.core import get_compression
from fsspec.implementations.local import LocalFileSystem
from fsspec.utils import isfilelike

from . import _batch, _bulk, _entries, _limits, _modes, _transfer, _unclosed, _values
from ._client import Client
from ._compression import wrap_codecs
from ._entries import Info
from ._errors import ABSENT, path_error
from ._file import ArkFile
from ._paths import Path, encode, encode_all, is_single, normalize
from ._reader import Reader
from ._writer import ArkTransaction, Writer

# The option that a URL implies. It is not auto_mkdir itself, as fsspec fails if the caller gives that another value.
_FROM_URL = "from_url"


def _shared_attribute(name: str) -> Any:
    return property(lambda fs: getattr(fs._shared, name), lambda fs, value: setattr(fs._shared, name, value))


class ArkFileSystem(AbstractFileSystem):  # type: ignore[misc]
    """Ark, through a mount or an agent on this machine. Both ark://dir/f and ark:///dir/f mean /dir/f.

    An instance can be shared between threads, inherited by a fork, and pickled. It connects on first use, and then
    refuses any other file system.

    Args:
        socket: The socket of the mount or agent. By default it is $GOPHERWOOD_ARK_SOCKET, or else it is discovered.
        timeout: For how many seconds to reconnect after the mount or agent has gone.
        auto_mkdir: Whether writing a file creates its missing parent directories. That is the default only for an
            instance that fsspec makes for a URL.
    """

    protocol = "ark"
    root_marker = "/"
    blocksize = _limits.BLOCK_BYTES
    transaction_type = ArkTransaction

    _options: dict[str, Any]

    def __new__(cls, *args: Any, **options: Any) -> ArkFileSystem:
        fs: ArkFileSystem = super().__new__(cls)
        fs._options = options  # __init__ cannot tell which were given
        return fs

    def __init__(
        self,
        socket: Path | None = None,
        timeout: float = _limits.TIMEOUT_SECONDS,
        auto_mkdir: bool = False,
        **kwargs: Any,
    ) -> None:
        self._shared = SimpleNamespace()
        super().__init__(**kwargs)
        self.auto_mkdir = auto_mkdir
        self._client = Client(os.path.abspath(os.fsdecode(socket)) if socket else None, float(timeout))
        if self._options.get(_FROM_URL):
            self.auto_mkdir = auto_mkdir or "auto_mkdir" not in self._options
            plain = type(self)(**{key: value for key, value in self._options.items() if key != _FROM_URL})
            self._shared = plain._shared

    # URLs take part in the transaction of the instance with the same options.
    _intrans = _shared_attribute("_intrans")
    _transaction = _shared_attribute("_transaction")

    @staticmethod
    def _get_kwargs_from_urls(path: str) -> dict[str, Any]:
        return {_FROM_URL: True}

    def __reduce__(self) -> tuple[Any, ...]:
        return _restore, (type(self), self.storage_args, self.storage_options, self._client.file_system)

    @property
    def fsid(self) -> str:
        return f"ark-{self._client.identify()}"

    @classmethod
    def _strip_protocol(cls, path: Any) -> Any:
        return [normalize(p) for p in path] if isinstance(path, list) else normalize(path)

    # Attributes and listings

    def info(self, path: Path, **kwargs: Any) -> Info:
        name = encode(path)
        attrs = _entries.stat_one(self._client, name, follow=False)
        if is_link := stat.S_ISLNK(attrs["mode"]):
            attrs = _entries.stat_one(self._client, name)
        return _entries.describe(os.fsdecode(name), attrs) | {"islink": is_link}

    def ls(self, path: Path, detail: bool = True, **kwargs: Any) -> list[Any]:
        try:
            return (_entries.list_directory if detail else _entries.list_paths)(self._client, encode(path))
        except NotADirectoryError, PermissionError:
            info = self.info(path)
            if info["type"] == "directory":
                raise
            return [info if detail else info["name"]]

    def walk(
        self,
        path: Path,
        maxdepth: int | None = None,
        topdown: bool = True,
        on_error: str | Callable[[OSError], object] = "omit",
        **kwargs: Any,
    ) -> Iterator[tuple[str, Any, Any]]:
        """Like fsspec's, but "omit" covers only missing and forbidden directories, so an outage hides no files."""
        on_error = kwargs.setdefault("_on_error", on_error)  # fsspec passes only kwargs on to subdirectories
        yield from super().walk(path, maxdepth, topdown, _omit if on_error == "omit" else on_error, **kwargs)

    def exists(self, path: Path, **kwargs: Any) -> bool:
        return self._kind(path) is not None

    def lexists(self, path: Path, **kwargs: Any) -> bool:
        return self._kind(path, follow=False) is not None

    def isdir(self, path: Path) -> bool:
        return self._kind(path) == stat.S_IFDIR

    def isfile(self, path: Path) -> bool:
        return self._kind(path) == stat.S_IFREG

    def islink(self, path: Path) -> bool:
        return self._kind(path, follow=False) == stat.S_IFLNK

    def sizes(self, paths: Iterable[Path]) -> list[int]:
        sizes = []
        for result in _entries.stat_all(self._client, encode_all(list(paths))):
            if isinstance(result, OSError):
                raise result
            sizes.append(result.get("size", 0))
        return sizes

    def modified(self, path: Path) -> datetime:
        return datetime.fromtimestamp(self.info(path)["mtime"], UTC)

    def ukey(self, path: Path) -> str:
        return str(self.info(path)["etag"])

    def _kind(self, path: Path, *, follow: bool = True) -> int | None:
        return _entries.kind_of(self._client, encode(path), follow=follow)

    def _is_pattern(self, path: str) -> bool:
        """A path that exists means itself, whatever characters it has."""
        return has_magic(path) and not self.lexists(path)

    def _patterns_among(self, paths: list[str]) -> set[str]:
        magic = [p for p in paths if has_magic(p)]
        found = _entries.stat_all(self._client, encode_all(magic), follow=False)
        return {p for p, result in zip(magic, found, strict=True) if isinstance(result, OSError)}

    def _matches(self, pattern: str, maxdepth: int | None = None) -> dict[str, Info]:
        matches: dict[str, Info] = self.glob(pattern, maxdepth=maxdepth, detail=True)
        if not matches:
            raise path_error(errno.ENOENT, pattern)
        return matches

    # Reading

    def cat_file(self, path: Path, start: int | None = None, end: int | None = None, **kwargs: Any) -> bytes:
        return _batch.read_all(self._client, [encode(path)], _batch.bounds(start, end, 1))[0]

    def cat_ranges(
        self,
        paths: list[Any],
        starts: Iterable[int | None] | int | None,
        ends: Iterable[int | None] | int | None,
        max_gap: int | None = None,
        on_error: str = "return",
        **kwargs: Any,
    ) -> list[bytes | OSError]:
        """Read a range of each path, in batches. Invalid arguments and a ConnectionError are always raised."""
        if max_gap is not None:
            raise NotImplementedError("max_gap is not supported")
        if not isinstance(paths, list):
            raise TypeError("paths must be a list")
        ranges = _batch.bounds(starts, ends, len(paths))
        return _batch.read_each(self._client, encode_all(paths), ranges, strict=on_error != "return")

    def cat(self, path: Path | Iterable[Path], recursive: bool = False, on_error: str = "raise", **kwargs: Any) -> Any:
        """Read one file as bytes, or several in batches as a dict. A ConnectionError is always raised."""
        start, end = kwargs.get("start"), kwargs.get("end")
        given = [normalize(p) for p in _listed(path)]
        paths = self._files_to_read(given, recursive, kwargs.get("maxdepth"))
        if is_single(path) and paths == given:
            return self.cat_file(paths[0], start, end)
        ranges = None if start is None and end is None else _batch.bounds(start, end, len(paths))
        results = _batch.read_each(self._client, encode_all(paths), ranges, strict=on_error == "raise")
        return {p: r for p, r in zip(paths, results, strict=True) if on_error == "return" or isinstance(r, bytes)}

    def _files_to_read(self, given: list[str], recursive: bool, maxdepth: int | None) -> list[str]:
        if not recursive and not has_magic("".join(given)):
            return given
        patterns = self._patterns_among(given)
        paths: list[str] = []
        for path in given:
            matches = self.glob(path, maxdepth=maxdepth, detail=True) if path in patterns else {}
            for match, info in (matches or {path: {}}).items():
                if recursive and (info["type"] == "directory" if info else self.isdir(match)):
                    paths += self.find(match, maxdepth=maxdepth)
                elif info.get("type") != "directory":
                    paths.append(match)
        return list(dict.fromkeys(paths))

    # Opening and writing

    def open(
        self,
        path: Path,
        mode: str = "rb",
        block_size: int | None = None,
        cache_options: dict[str, Any] | None = None,
        compression: str | None = None,
        **kwargs: Any,
    ) -> Any:
        """Open a file. See ArkFile for when its data are published."""
        if "b" in mode and "r" not in mode and (method := get_compression(normalize(path), compression)):
            file = super().open(path, mode, block_size, **kwargs)
            stream = compr[method](file, mode=mode[0])
            stream.owns_file = True
            return stream
        return super().open(path, mode, block_size, cache_options, compression, **kwargs)

    def _open(
        self,
        path: Path,
        mode: str = "rb",
        block_size: int | None = None,
        autocommit: bool = True,
        cache_options: dict[str, Any] | None = None,
        **kwargs: Any,
    ) -> ArkFile:
        path, size = normalize(path), block_size if isinstance(block_size, int) else self.blocksize
        if mode == "rb":
            return Reader(self, path, size, kwargs.get("cache_type"), cache_options)
        if mode not in ("wb", "xb", "ab"):
            raise NotImplementedError(f"the mode is r, w, x or a, not {mode!r}; to update a file, use a mount")
        wrap_codecs()
        how = {"perm": kwargs["_perm"], "sparse": True} if "_perm" in kwargs else {}  # for a copy
        try:
            return Writer(self, path, mode, size, autocommit, how)
        except FileNotFoundError:
            if not self.auto_mkdir:
                raise
        self._prepare_parent(path)
        return Writer(self, path, mode, size, autocommit, how)

    def _prepare_parent(self, path: str) -> None:
        if self.auto_mkdir:
            self.makedirs(posixpath.dirname(path), exist_ok=True)

    def pipe_file(self, path: Path, value: Any, mode: str = "overwrite", **kwargs: Any) -> None:
        with self.open(path, "xb" if mode == "create" else "wb", **kwargs) as file:
            file.write(value)

    def put_file(
        self, lpath: Path, rpath: Path, callback: Any = DEFAULT_CALLBACK, mode: str = "overwrite", **kwargs: Any
    ) -> None:
        original = _modes.local_original(os.fsdecode(lpath), os.stat(lpath))
        perm = self._mode_of_copy(original, rpath)
        if stat.S_ISDIR(original.mode):
            _entries.ensure_directory(self._client, encode(rpath), perm)
            return
        with open(lpath, "rb") as source:
            callback.set_size(os.fstat(source.fileno()).st_size)
            self.makedirs(self._parent(rpath), exist_ok=True)
            with self.open(rpath, "xb" if mode == "create" else "wb", _perm=perm) as target:
                while data := source.read(self.blocksize):
                    callback.relative_update(target.write(data))

    def get_file(
        self, rpath: Path, lpath: Any = None, callback: Any = DEFAULT_CALLBACK, outfile: Any = None, **kwargs: Any
    ) -> None:
        if outfile is not None or isfilelike(lpath):
            super().get_file(rpath, lpath, callback, outfile, **kwargs)
            return
        original = self._original(rpath)
        if stat.S_ISDIR(original.mode):
            _modes.make_local_directory(lpath, original)
            return
        os.makedirs(os.path.dirname(lpath) or ".", exist_ok=True)
        with self.open(rpath, "rb", **kwargs) as source, _modes.open_local(lpath, original) as target:
            callback.set_size(getattr(source, "size", None))
            _transfer.write_with_holes(source, target, callback)

    def cp_file(self, path1: Path, path2: Path, **kwargs: Any) -> None:
        original = self._original(path1)
        perm = self._mode_of_copy(original, path2)
        if stat.S_ISDIR(original.mode):
            _entries.ensure_directory(self._client, encode(path2), perm)
            return
        with self.open(path1, "rb") as source, self.open(path2, "wb", _perm=perm) as target:
            while data := source.read(self.blocksize):
                target.write(data)

    def _original(self, path: Path) -> _modes.Original:
        attrs = _entries.stat_one(self._client, encode(path))
        return _modes.Original(attrs["mode"], attrs["gid"])

    def _mode_of_copy(self, original: _modes.Original, path: Path) -> int:
        return original.mode_in(_modes.new_group(self._client, posixpath.dirname(encode(path))))

    def touch(self, path: Path, truncate: bool = True, **kwargs: Any) -> None:
        """Create an empty file. Without truncate, an existing one keeps its contents and gets the present time."""
        with suppress(FileNotFoundError):
            if not truncate:
                self._client.change({"op": "touch"}, encode(path))
                return
        if not truncate and self.islink(path) and not self.exists(path):
            self.open(path, "ab").close()
        with suppress(FileExistsError):
            self.pipe_file(path, b"", "overwrite" if truncate else "create")

    # Values of a key-value cache

    def put_values(self, values: Mapping[Any, Buffer]) -> None:
        """Write files from C-contiguous buffers, in batches. Each is whole or absent, whatever fails."""
        _transfer.pipe(self, ((path, _values.view(value)) for path, value in values.items()))

    def get_values(self, paths: Iterable[Path], buffers: Iterable[Buffer]) -> list[int | None]:
        """Read whole files into C-contiguous buffers, in batches. Return the length of each, or None for a miss."""
        return _values.get(self._client, _values.encode(paths), list(map(_values.view, buffers)))

    def has_values(self, paths: Iterable[Path]) -> list[bool]:
        """Report which paths are regular files, in batches. That does not count as their use."""
        return _values.has(self._client, _values.encode(paths))

    # Copying

    def pipe(self, path: Path | dict[Any, Any], value: Any = None, **kwargs: Any) -> None:
        """Write one file, or those of a dict. Those up to 16 MiB are batched; the last is published after the rest."""
        _transfer.pipe(self, path.items() if isinstance(path, dict) else [(path, value)], **kwargs)

    def put(
        self,
        lpath: Any,
        rpath: Any,
        recursive: bool = False,
        callback: Any = DEFAULT_CALLBACK,
        maxdepth: int | None = None,
        ignore_xattrs: bool = False,
        **kwargs: Any,
    ) -> None:
        pairs = _transfer.plan(LocalFileSystem(), lpath, self, rpath, recursive, maxdepth)
        _transfer.put(self, pairs, callback, **kwargs)
        if not ignore_xattrs:
            _transfer.check_xattrs(None, pairs)

    def get(
        self,
        rpath: Any,
        lpath: Any,
        recursive: bool = False,
        callback: Any = DEFAULT_CALLBACK,
        maxdepth: int | None = None,
        ignore_xattrs: bool = False,
        **kwargs: Any,
    ) -> None:
        pairs = _transfer.plan(self, rpath, LocalFileSystem(), lpath, recursive, maxdepth)
        _transfer.get(self, pairs, callback, **kwargs)
        if not ignore_xattrs:
            _transfer.check_xattrs(self._client, pairs)

    def copy(
        self,
        path1: Any,
        path2: Any,
        recursive: bool = False,
        maxdepth: int | None = None,
        on_error: str | None = None,
        ignore_xattrs: bool = False,
        **kwargs: Any,
    ) -> None:
        pairs = _transfer.plan(self, path1, self, path2, recursive, maxdepth)
        _transfer.copy(self, pairs, missing_ok=recursive if on_error is None else on_error != "raise", **kwargs)
        if not ignore_xattrs:
            _transfer.check_xattrs(self._client, pairs)

    # Changing names

    def mkdir(self, path: Path, create_parents: bool = True, **kwargs: Any) -> None:
        name = encode(path)
        try:
            if create_parents:
                _entries.ensure_directory(self._client, posixpath.dirname(name))
            _entries.make_directory(self._client, name, kwargs.get("mode", 0o777))
        except PermissionError:
            if self.exists(path):  # it is a mounted subdirectory, whose parent is out of reach
                raise path_error(errno.EEXIST, name) from None
            raise

    def makedirs(self, path: Path, exist_ok: bool = False) -> None:
        if exist_ok:
            _entries.ensure_directory(self._client, encode(path))
        else:
            self.mkdir(path)

    def rmdir(self, path: Path) -> None:
        self._client.change({"op": "rmdir"}, encode(path))

    def rm_file(self, path: Path) -> None:
        self._client.change({"op": "unlink"}, encode(path))

    def rm(self, path: Path | Iterable[Path], recursive: bool = False, maxdepth: int | None = None) -> None:
        """Remove files, or with recursive also directories. Links are removed, not followed."""
        if maxdepth is not None and maxdepth < 1:
            raise ValueError("maxdepth must be at least 1")
        given = [normalize(p) for p in _listed(path)]
        patterns = self._patterns_among(given)
        targets = {match for p in given for match in (self._matches(p, maxdepth) if p in patterns else [p])}
        names = encode_all(sorted(targets, reverse=True))  # children first
        found = _entries.stat_all(self._client, names, follow=False) if recursive or len(names) != 1 else [{"mode": 0}]
        files: list[bytes] = []
        for name, attrs in zip(names, found, strict=True):
            if not isinstance(attrs, OSError) and not stat.S_ISDIR(attrs["mode"]):
                files.append(name)
                continue
            _bulk.unlink_all(self._client, files)
            files = []
            if recursive and not isinstance(attrs, OSError):
                _bulk.remove_tree(self._client, name, maxdepth)
            else:
                self.rm_file(name)
        _bulk.unlink_all(self._client, files)

    def mv(
        self,
        path1: Path | Iterable[Path],
        path2: Path | Iterable[Path],
        recursive: bool = False,
        maxdepth: int | None = None,
        **kwargs: Any,
    ) -> None:
        """Rename each source atomically. Only with recursive does a pattern match directories."""
        if maxdepth is not None:
            raise NotImplementedError("mv renames whole directories; use copy and rm for a maxdepth")
        sources = [normalize(p) for p in _listed(path1)]
        if not isinstance(path2, str | bytes | os.PathLike):
            moves = list(zip(sources, map(normalize, path2), strict=True))
        elif is_single(path1) and not self._is_pattern(sources[0]):
            moves = [(sources[0], self._destination(sources[0], path2))]
        else:
            moves = [move for source in sources for move in self._moves_into(source, normalize(path2), recursive)]
            for parent in {posixpath.dirname(target) for _, target in moves}:
                self.makedirs(parent, exist_ok=True)
        for source, target in moves:
            self._prepare_parent(target)
            self._client.change({"op": "rename"}, encode(source), encode(target))
            _unclosed.note_move(encode(source))

    def _destination(self, source: str, given: Path) -> str:
        target = normalize(given)
        if target != source and (self.isdir(target) or (os.fsdecode(given).endswith("/") and not self.isdir(source))):
            return posixpath.join(target, posixpath.basename(source))
        return target

    def _moves_into(self, source: str, directory: str, recursive: bool) -> Iterator[tuple[str, str]]:
        """Pair the matches of a source with their new paths, which keep what follows the pattern's fixed part."""
        if not self._is_pattern(source):
            yield source, posixpath.join(directory, posixpath.basename(source))
            return
        root = "/".join(takewhile(lambda part: not has_magic(part), source.split("/"))) + "/"
        moved: set[PurePosixPath] = set()  # directories, which take their contents along
        for match, info in self._matches(source).items():
            if len(match) <= len(root) or not moved.isdisjoint(PurePosixPath(match).parents):
                continue
            if info["type"] == "directory":
                if not recursive:
                    continue
                moved.add(PurePosixPath(match))
            yield match, posixpath.join(directory, match.removeprefix(root))


def _listed(path: Any) -> list[Path]:
    return [path] if is_single(path) else list(path)


def _omit(error: OSError) -> None:
    if error.errno not in ABSENT and not isinstance(error, PermissionError):
        raise error


def _restore(cls: type[ArkFileSystem], args: Any, options: dict[str, Any], file_system: int) -> ArkFileSystem:
    fs = cls(*args, **options)
    if file_system:
        if fs._client.file_system not in (0, file_system):  # it came from fsspec's cache
            fs = cls(*args, **options, skip_instance_cache=True)
        fs._client.file_system = file_system
    return fs
