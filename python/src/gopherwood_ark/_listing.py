"""The files of a dataset: finding them, and keeping their paths in little memory."""

import errno
import io
import os
import re
import stat
from array import array
from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from glob import has_magic
from itertools import takewhile
from typing import SupportsIndex, overload

from fsspec.utils import glob_translate

from . import _entries
from ._client import Client


class PathList(Sequence[str]):
    """Paths in a few large objects. Forked workers would copy a list of strings, by changing their reference counts."""

    def __init__(self, paths: Iterable[tuple[bytes, bytes]]) -> None:
        """Take each path as a prefix, which consecutive ones may share, and the rest."""
        self._prefixes = [b""]
        self._prefix_of = array("I")
        self._bounds = array("q", [0])
        rests = io.BytesIO()
        for prefix, rest in paths:
            if prefix != self._prefixes[-1]:
                self._prefixes.append(prefix)
            self._prefix_of.append(len(self._prefixes) - 1)
            self._bounds.append(self._bounds[-1] + rests.write(rest))
        self._rests = rests.getvalue()  # which does not copy them

    def __len__(self) -> int:
        return len(self._prefix_of)

    def names(self, indices: Iterable[SupportsIndex]) -> list[bytes]:
        prefixes, prefix_of, rests, bounds = self._prefixes, self._prefix_of, self._rests, self._bounds
        positions = map(range(len(self)).__getitem__, indices)
        return [prefixes[prefix_of[i]] + rests[bounds[i] : bounds[i + 1]] for i in positions]

    @overload
    def __getitem__(self, index: SupportsIndex) -> str: ...

    @overload
    def __getitem__(self, index: slice) -> list[str]: ...

    def __getitem__(self, index: SupportsIndex | slice) -> str | list[str]:
        if isinstance(index, slice):
            return [os.fsdecode(name) for name in self.names(range(len(self))[index])]
        return os.fsdecode(self.names([index])[0])

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, PathList | list | tuple):
            return NotImplemented
        return len(self) == len(other) and all(a == b for a, b in zip(self, other, strict=True))

    def __repr__(self) -> str:
        return f"<{len(self)} paths: {', '.join(map(repr, self[:3]))}{', ...' if len(self) > 3 else ''}>"


class _Selection:
    """The paths that a glob pattern matches, or everything below a directory."""

    def __init__(self, path: str, *, is_pattern: bool) -> None:
        parts = path.split("/")
        self.root = "/".join(takewhile(lambda part: not (is_pattern and has_magic(part)), parts)).rstrip("/") + "/"
        self._fixed = list(takewhile(lambda part: "**" not in part, parts)) if is_pattern else []
        self.is_unbounded = self._fixed != parts  # in depth
        self._pattern = re.compile(glob_translate(path)) if is_pattern else None

    def has(self, path: str) -> bool:
        return self._pattern is None or bool(self._pattern.match(path))

    def enters(self, directory: str) -> bool:
        parts = directory.split("/")
        if not self.is_unbounded and len(parts) >= len(self._fixed):
            return False
        return len(parts) > len(self._fixed) or fnmatchcase(parts[-1], self._fixed[len(parts) - 1])


def list_files(client: Client, path: str, *, is_pattern: bool) -> PathList:
    """List regular files in sorted order, following symbolic links. What cannot be read is an error, not left out."""
    if not is_pattern and stat.S_ISREG(_entries.stat_one(client, os.fsencode(path))["mode"]):
        return PathList([(b"", os.fsencode(path))])
    if not (files := PathList(_walk(client, _Selection(path, is_pattern=is_pattern)))):
        hint = " (a pattern needs ** to enter the directories that it matches)" if is_pattern else ""
        raise FileNotFoundError(errno.ENOENT, f"No files found{hint}", path)
    return files


def _walk(client: Client, selection: _Selection) -> Iterator[tuple[bytes, bytes]]:
    stack = [(selection.root, _children(client, selection, selection.root))]
    while stack:
        directory, children = stack[-1]
        prefix = os.fsencode(directory)
        while children and not children[-1].endswith("/"):
            yield prefix, os.fsencode(children.pop())
        if children:
            below = directory + children.pop()
            stack.append((below, _children(client, selection, below)))
        else:
            stack.pop()


def _children(client: Client, selection: _Selection, directory: str) -> list[str]:
    """Return the selected names in descending order. Those of directories end with a slash, so they sort like paths."""
    children = []
    for names, kinds in _entries.kind_pages(client, os.fsencode(directory)):
        links = []
        for name, kind in zip(map(os.fsdecode, names), kinds, strict=True):
            if kind == stat.S_IFLNK and (selection.has(directory + name) or selection.enters(directory + name)):
                links.append(name)
            elif kind == stat.S_IFREG and selection.has(directory + name):
                children.append(name)
            elif kind == stat.S_IFDIR and selection.enters(directory + name):
                children.append(name + "/")
        children += _follow(client, selection, directory, links)
    children.sort(reverse=True)
    return children


def _follow(client: Client, selection: _Selection, directory: str, links: list[str]) -> Iterator[str]:
    ancestors: set[int] = set()
    targets = _entries.stat_all(client, [os.fsencode(directory + name) for name in links])
    for name, target in zip(links, targets, strict=True):
        path = directory + name
        if isinstance(target, OSError):
            reason = f"{target.strerror}, behind this symbolic link (absolute targets start at Ark's root)"
            raise OSError(target.errno, reason, path)
        if stat.S_ISREG(target["mode"]) and selection.has(path):
            yield name
        elif stat.S_ISDIR(target["mode"]) and selection.enters(path):
            ancestors = ancestors or _inodes_down_to(client, directory)
            if target["ino"] in ancestors and selection.is_unbounded:
                raise OSError(errno.ELOOP, "This symbolic link leads to a directory above itself", path)
            yield name + "/"


def _inodes_down_to(client: Client, directory: str) -> set[int]:
    names = [os.fsencode(directory[: end + 1]) for end, character in enumerate(directory) if character == "/"]
    return {attrs["ino"] for attrs in _entries.stat_all(client, names) if not isinstance(attrs, OSError)}
