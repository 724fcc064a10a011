"""Attributes and names."""

import os
import posixpath
import stat
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Any

from . import _limits
from ._channel import Channel, Head
from ._client import Client
from ._errors import ABSENT, from_failure

Info = dict[str, Any]

_TYPES = {stat.S_IFREG: "file", stat.S_IFDIR: "directory"}


def permissions(mode: int) -> int:
    """Apply the umask. os.umask cannot read it without changing it for other threads."""
    with suppress(FileNotFoundError), open("/proc/self/status", "rb") as status:
        for line in status:
            if line.startswith(b"Umask:"):
                return mode & ~int(line.split()[1], 8)
    return mode & ~0o077


def describe(path: str, attrs: Head) -> Info:
    """Convert attributes to fsspec's form."""
    kind = stat.S_IFMT(attrs["mode"])
    return {
        "name": path,
        "type": _TYPES.get(kind, "other"),
        "islink": kind == stat.S_IFLNK,
        "mtime": attrs.get("mtime_ns", 0) / 1e9,
        "etag": f"{attrs['ino']:x}-{attrs.get('size', 0):x}-{attrs.get('mtime_ns', 0):x}",
        **{field: attrs.get(field, 0) for field in ("size", "mode", "uid", "gid", "ino", "nlink", "mtime_ns")},
    }


def next_batch(names: Sequence[bytes], start: int, count: int = _limits.MAX_ITEMS) -> Sequence[bytes]:
    """Return up to count names that fit into one request."""
    batch = names[start : start + min(count, _limits.MAX_ITEMS)]
    while len(batch) > 1 and sum(map(len, batch)) + len(batch) > _limits.MAX_NAMES_BYTES:
        batch = batch[: len(batch) // 2]
    return batch


def stat_all(client: Client, names: Sequence[bytes], *, follow: bool = True) -> list[Head | OSError]:
    results: list[Head | OSError] = []
    while batch := next_batch(names, len(results)):
        response = client.read(partial(Channel.request, head={"op": "stat", "no_follow": not follow}, names=batch))
        for failure in response.get("errors", ()):
            index = failure.get("index", 0)
            response["attrs"][index] = from_failure(failure, batch[index])
        results += response["attrs"]
    return results


def stat_one(client: Client, name: bytes, *, follow: bool = True) -> Head:
    (result,) = stat_all(client, [name], follow=follow)
    if isinstance(result, OSError):
        raise result
    return result


def version(client: Client, name: bytes) -> tuple[str | None, bool]:
    """Return the etag of what a path leads to, if anything, and whether the path is a link."""
    (attrs,) = stat_all(client, [name], follow=False)
    if is_link := not isinstance(attrs, OSError) and stat.S_ISLNK(attrs["mode"]):
        (attrs,) = stat_all(client, [name])
    return None if isinstance(attrs, OSError) else describe("", attrs)["etag"], is_link


def kind_of(client: Client, name: bytes, *, follow: bool = True) -> int | None:
    """Return the S_IFMT bits of a path, or None if nothing is there."""
    try:
        return stat.S_IFMT(stat_one(client, name, follow=follow)["mode"])
    except OSError as error:
        if error.errno in ABSENT:
            return None
        raise


def _pages(client: Client, directory: bytes, **options: bool) -> Iterator[Head]:
    after = b""
    while True:
        page = client.read(partial(Channel.request, head={"op": "list", **options}, names=[directory, after]))
        yield page
        if not page.get("more"):
            return
        after = page["names"][-1]


def kind_pages(client: Client, directory: bytes) -> Iterator[tuple[list[bytes], Iterator[int]]]:
    """Yield some names at a time, with their S_IFMT bits. Links are not followed."""
    for page in _pages(client, directory, kinds=True):
        yield page["names"], (int(digit, 16) << 12 for digit in page.get("kinds", ""))


def list_paths(client: Client, directory: bytes) -> list[str]:
    """Return the path of each entry, without fetching attributes."""
    prefix = directory.rstrip(b"/") + b"/"
    return [os.fsdecode(prefix + name) for page in _pages(client, directory, no_attrs=True) for name in page["names"]]


def list_directory(client: Client, directory: bytes) -> list[Info]:
    """Describe the entries. As in LocalFileSystem, a link has the type "other" and the size of its target."""
    prefix = directory.rstrip(b"/") + b"/"
    pages = (zip(page["names"], page.get("attrs", ()), strict=True) for page in _pages(client, directory))
    infos = [describe(os.fsdecode(prefix + name), attrs) for page in pages for name, attrs in page]
    links = [info for info in infos if info["islink"]]
    for info, target in zip(links, stat_all(client, [os.fsencode(info["name"]) for info in links]), strict=True):
        info["size"] = 0 if isinstance(target, OSError) else target.get("size", 0)
    return infos


def make_directory(client: Client, name: bytes, mode: int = 0o777) -> None:
    client.change({"op": "mkdir", "perm": permissions(mode)}, name)


def ensure_directory(client: Client, name: bytes, mode: int = 0o777) -> None:
    """Create a directory and its parents, unless they exist. The mode is not for the parents."""
    kind = kind_of(client, name)
    if kind == stat.S_IFDIR:
        return
    if kind is None and kind_of(client, posixpath.dirname(name)) is None:
        with suppress(FileExistsError):  # a broken link
            ensure_directory(client, posixpath.dirname(name))
    try:
        make_directory(client, name, mode)
    except FileExistsError:
        if kind_of(client, name) != stat.S_IFDIR:
            raise
