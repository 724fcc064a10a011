"""Copying to, from and within Ark. Small files travel in batches."""

import errno
import os
import posixpath
import stat
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from glob import has_magic
from itertools import batched
from typing import Any, BinaryIO

from fsspec import AbstractFileSystem
from fsspec.utils import other_paths

from . import _batch, _bulk, _entries, _modes
from ._client import Client
from ._errors import path_error
from ._limits import BLOCK_BYTES, HOLE_BYTES, MAX_BUFFER_BYTES, MAX_ITEMS, SMALL_FILE_BYTES
from ._modes import Original
from ._paths import encode, encode_all, is_single, normalize
lazy from ._filesystem import ArkFileSystem

Pairs = list[tuple[str, str]]  # sources and their targets


def plan(
    origin: AbstractFileSystem, source: Any, destination: AbstractFileSystem, target: Any, recursive: bool, depth: Any
) -> Pairs:
    """Pair sources with targets by fsspec's rules, except that a path that exists is never a glob pattern."""
    if depth is not None and depth < 1:
        raise ValueError("maxdepth must be at least 1")
    single = is_single(source)
    given = [origin._strip_protocol(os.fsdecode(path)) for path in ([source] if single else source)]
    named = None if is_single(target) else [destination._strip_protocol(os.fsdecode(path)) for path in target]
    if named is not None and not single:
        return list(zip(given, named, strict=True))
    patterns = {path for path in given if has_magic(path) and not origin.lexists(path)}
    found: dict[str, bool] = {}  # whether each is a directory
    for path in given:
        expanded = _expand(origin, path, path in patterns, recursive, depth)
        if not expanded and path not in patterns:
            raise path_error(errno.ENOENT, path)
        found |= expanded
    if not found:
        raise path_error(errno.ENOENT, given[0] if given else None)
    skips_directories = single and (not recursive or depth is not None)
    sources = sorted(path for path, is_directory in found.items() if not (is_directory and skips_directories))
    if named is not None or not sources:
        return list(zip(sources, named or [], strict=True))
    top = destination._strip_protocol(os.fsdecode(target))
    if patterns or not single:
        keeps_name = single and len(sources) == 1
    else:
        into = os.fsdecode(target).endswith("/") or destination.isdir(top)
        keeps_name = into and not os.fsdecode(source).endswith("/")
    return list(zip(sources, other_paths(sources, top, exists=keeps_name, flatten=not single), strict=True))


def _expand(fs: AbstractFileSystem, path: str, is_pattern: bool, recursive: bool, depth: Any) -> dict[str, bool]:
    if not is_pattern:
        if not recursive:
            return {path: fs.isdir(path)}
        return dict(_walk(fs, path, fs.info(path), depth, ())) if fs.exists(path) else {}
    found: dict[str, bool] = {}
    for match, info in fs.glob(path, maxdepth=depth, detail=True).items():
        if match not in found:
            found.update(_walk(fs, match, info, (depth and depth - 1) if recursive else 0, ()))
    return found


def _walk(fs: Any, path: str, info: Any, depth: int | None, above: tuple[object, ...]) -> Iterator[tuple[str, bool]]:
    """Yield a path and those below it, and whether each is a directory. Follow links, and leave nothing out."""
    if info["type"] not in ("file", "directory"):
        info = fs.info(path)  # it raises for a broken link
    if info["type"] == "other" and above:
        raise path_error(errno.EINVAL, path, "only files and directories can be copied")
    yield path, info["type"] == "directory"
    if info["type"] == "directory" and depth != 0:
        identity = info["ino"] if "etag" in info else os.stat(path)[stat.ST_INO : stat.ST_DEV + 1]
        if identity in above:
            raise OSError(errno.ELOOP, "A symbolic link leads to a directory above itself", path)
        for entry in fs.ls(path, detail=True):
            yield from _walk(fs, entry["name"], entry, depth and depth - 1, (*above, identity))


def check_xattrs(client: Client | None, pairs: Pairs) -> None:
    """Raise if sources in Ark, or for None local ones, have extended attributes, which their copies lack."""
    sources = [source for source, _ in pairs]
    if client:
        found = zip(sources, _entries.stat_all(client, encode_all(sources)), strict=True)
        sources = [source for source, attrs in found if not isinstance(attrs, OSError) and attrs.get("xattrs")]
    else:
        sources = list(filter(_has_local_xattrs, sources))
    if sources:
        advice = "use the gopherwood ark command, or pass ignore_xattrs=True"
        raise OSError(errno.ENOTSUP, f"All data were copied, but not the extended attributes of {sources}; {advice}")


def _has_local_xattrs(path: str) -> bool:
    with suppress(OSError):  # the file system has none
        return any(name.startswith("user.") and not name.startswith("user.ark.") for name in os.listxattr(path))
    return False


def write_with_holes(source: BinaryIO, target: BinaryIO, progress: Any) -> None:
    """Fill an empty local file."""
    is_regular, zeros = stat.S_ISREG(os.fstat(target.fileno()).st_mode), bytes(HOLE_BYTES)
    while data := source.read(BLOCK_BYTES):
        for start in range(0, len(data), HOLE_BYTES):
            if is_regular and data.startswith(zeros, start):
                target.seek(HOLE_BYTES, os.SEEK_CUR)
            else:
                target.write(memoryview(data)[start : start + HOLE_BYTES])
        progress.relative_update(len(data))
    if is_regular:
        target.truncate()


class Publisher:
    """Collects small files, and publishes them in batches. Whatever else it is given is done in turn."""

    def __init__(self, client: Client, mode: str, *, makes_parents: bool) -> None:
        self._client, self._mode, self._makes_parents = client, "x" if mode == "create" else "w", makes_parents
        self._files: dict[bytes, bytes | memoryview] = {}
        self._bytes = 0
        self._parents: set[bytes] = set()
        self._groups: dict[bytes, int] = {}  # of new entries, by directory
        self._perm = 0o666  # of the batch

    def mode_of_copy(self, original: Original, path: str) -> int:
        parent = posixpath.dirname(encode(path))
        if parent not in self._groups:
            self._groups[parent] = _modes.new_group(self._client, parent)
        return original.mode_in(self._groups[parent])

    def add(self, path: str, data: bytes | memoryview, perm: int = 0o666) -> None:
        name = encode(path)
        full = len(self._files) == MAX_ITEMS or self._bytes + len(data) > MAX_BUFFER_BYTES
        if full or name in self._files or perm != self._perm:
            self.flush()
        self._perm = perm
        if self._makes_parents:
            self.make_directory(posixpath.dirname(name))
        self._files[name] = data
        self._bytes += len(data)

    def make_directory(self, name: bytes, mode: int = 0o777) -> None:
        if name not in self._parents:
            _entries.ensure_directory(self._client, name, mode)
            self._parents.add(name)

    def flush(self) -> None:
        files, self._files, self._bytes = list(self._files.items()), {}, 0
        _bulk.put_all(self._client, files, self._mode, self._perm)

    def __enter__(self) -> Publisher:
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        if kind is None or issubclass(kind, Exception):  # the files before a failure are complete
            self.flush()


def pipe(fs: ArkFileSystem, files: Iterable[tuple[Any, Any]], **options: Any) -> None:
    with Publisher(fs._client, options.get("mode", "overwrite"), makes_parents=fs.auto_mkdir) as publisher:
        batches = not fs._intrans and options.keys() <= {"mode"} and _is_inherited(fs, "pipe_file")
        for path, value in files:
            if batches and isinstance(value, bytes | memoryview) and _is_batched(fs._client, value):
                publisher.add(path, value)
            else:
                publisher.flush()
                fs.pipe_file(normalize(path), value, **options)


def _is_batched(client: Client, value: bytes | memoryview) -> bool:
    size = memoryview(value).nbytes
    return size == len(value) and (size <= SMALL_FILE_BYTES or client.read(lambda channel: channel.makes_room(size)))


def put(fs: ArkFileSystem, pairs: Pairs, callback: Any, **options: Any) -> None:
    with Publisher(fs._client, options.get("mode", "overwrite"), makes_parents=True) as publisher:
        batches = not fs._intrans and _is_inherited(fs, "put_file")
        for source, target, progress in _with_progress(pairs, callback):
            status = os.stat(source)
            original = _modes.local_original(source, status)
            if batches and stat.S_ISDIR(status.st_mode):
                publisher.make_directory(encode(target), publisher.mode_of_copy(original, target))
            elif batches and stat.S_ISREG(status.st_mode) and (data := _read_small(source, status)) is not None:
                publisher.add(target, data, publisher.mode_of_copy(original, target))
                _report(progress, data)
            else:
                publisher.flush()
                fs.put_file(source, target, callback=progress, **options)


def _read_small(path: str, status: os.stat_result) -> bytes | None:
    if status.st_size > SMALL_FILE_BYTES:
        return None
    with open(path, "rb") as file:
        data = file.read(status.st_size + 1)
    return data if len(data) <= status.st_size else None  # it is growing, or in /proc


def get(fs: ArkFileSystem, pairs: Pairs, callback: Any, **options: Any) -> None:
    contents = _small_contents(fs._client, pairs if _is_inherited(fs, "get_file") and not options else [])
    parents = set()
    for source, target, progress in _with_progress(pairs, callback):
        if (small := next(contents, None)) is None:
            fs.get_file(source, target, callback=progress, **options)
            continue
        data, original = small
        if (parent := os.path.dirname(target)) not in parents:
            os.makedirs(parent, exist_ok=True)
            parents.add(parent)
        with _modes.open_local(target, original) as file:
            file.write(data)
        _report(progress, data)


def copy(fs: ArkFileSystem, pairs: Pairs, *, missing_ok: bool, **options: Any) -> None:
    with Publisher(fs._client, "overwrite", makes_parents=fs.auto_mkdir) as publisher:
        independent = {source for source, _ in pairs}.isdisjoint(target for _, target in pairs)
        batches = not fs._intrans and independent and _is_inherited(fs, "cp_file")
        contents = _small_contents(fs._client, pairs if batches else [])
        for source, target in pairs:
            if (small := next(contents, None)) is not None:
                data, original = small
                publisher.add(target, data, publisher.mode_of_copy(original, target))
                continue
            publisher.flush()
            try:
                fs.cp_file(source, target, **options)
            except FileNotFoundError:
                if not missing_ok or fs.exists(source):  # a missing target directory is never ignored
                    raise


def _small_contents(client: Client, pairs: Pairs) -> Iterator[tuple[bytes, Original] | None]:
    """Yield the contents and permissions of each source, or None unless it is a small file that can be read."""
    for batch in _sized_batches(client, encode_all([source for source, _ in pairs])):
        results = iter(_batch.read_each(client, [name for name, original in batch if original]))
        for _, original in batch:
            data = next(results) if original else None
            yield (data, original) if original and isinstance(data, bytes) else None


def _sized_batches(client: Client, names: list[bytes]) -> Iterator[list[tuple[bytes, Original | None]]]:
    """Group paths so that their small files fit into a buffer. Only those are described."""
    for page in batched(names, MAX_ITEMS, strict=False):
        batch: list[tuple[bytes, Original | None]] = []
        total = 0
        for name, attrs in zip(page, _entries.stat_all(client, page), strict=True):
            size, original = 0, None
            if not isinstance(attrs, OSError) and stat.S_ISREG(attrs["mode"]) and attrs["size"] <= SMALL_FILE_BYTES:
                size, original = attrs["size"], Original(attrs["mode"], attrs["gid"])
            if total + size > MAX_BUFFER_BYTES:
                yield batch
                batch, total = [], 0
            batch.append((name, original))
            total += size
        yield batch


def _with_progress(pairs: Pairs, callback: Any) -> Iterator[tuple[str, str, Any]]:
    callback.set_size(len(pairs))
    for source, target in callback.wrap(pairs):
        with callback.branched(source, target) as child:
            yield source, target, child


def _report(progress: Any, data: bytes) -> None:
    progress.set_size(len(data))
    progress.relative_update(len(data))


def _is_inherited(fs: ArkFileSystem, method: str) -> bool:
    """A batch would bypass a method that a subclass has overridden."""
    defined: Callable[..., object] = getattr(type(fs), method)
    return defined.__module__.startswith(("gopherwood_ark.", "fsspec."))
