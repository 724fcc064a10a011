"""Changing many paths with few requests."""

import errno
import stat
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial

from . import _entries
from ._channel import Channel, Head
from ._client import Client, request_once
from ._errors import from_failure

File = tuple[bytes, bytes | memoryview]  # a path and its contents


def put_all(client: Client, files: Sequence[File], mode: str, perm: int) -> None:
    """Publish small files, the last one after all others. Their paths must differ."""
    head = {"op": "put", "mode": mode, "perm": _entries.permissions(perm)}

    def request(rest: Sequence[File], channel: Channel) -> int:
        channel.reserve(sum(len(data) for _, data in rest))
        sizes: list[int] = []
        used = 0
        names = _entries.next_batch([name for name, _ in rest], 0)
        for _, data in rest[: len(names)]:
            if used + len(data) > channel.capacity:
                break
            channel.buffer[used : used + len(data)] = data
            sizes.append(len(data))
            used += len(data)
        if not sizes:
            raise OSError(errno.ENOMEM, "this user's buffers in the mount or agent are full: use fewer processes")
        _raise_first(request_once(channel, {**head, "sizes": sizes}, names[: len(sizes)]), names)
        return len(sizes)

    while files:
        files = files[client.retry(partial(client.use, partial(request, files), writable=True)) :]


def unlink_all(client: Client, names: Sequence[bytes], *, missing_ok: bool = False) -> None:
    """Remove files and links."""
    start = 0
    while batch := _entries.next_batch(names, start):
        start += len(batch)
        while batch:  # a tolerated failure keeps the later names from being tried
            response = client.change({"op": "unlink_all"}, *batch)
            _raise_first(response, batch, [errno.ENOENT] if missing_ok else [])
            batch = [batch[item["index"]] for item in response.get("errors", ()) if item["errno"] == errno.ECANCELED]


def _raise_first(response: Head, names: Sequence[bytes], tolerated: Iterable[int] = ()) -> None:
    for failure in response.get("errors", ()):
        if failure["errno"] not in (errno.ECANCELED, *tolerated):
            raise from_failure(failure, names[failure["index"]])


def remove_tree(client: Client, directory: bytes, depth: int | None) -> None:
    """Remove a directory and depth levels below it, without following links."""
    if directory == b"/":
        raise OSError(errno.EBUSY, "the root cannot be removed; name its entries", "/")
    if depth is None:
        try:
            client.change({"op": "remove_tree"}, directory)
            return
        except OSError as error:
            if error.errno not in (errno.ENOTSUP, errno.EACCES, errno.EPERM):
                raise
    _remove_entry_by_entry(client, directory, depth)


def _remove_entry_by_entry(client: Client, directory: bytes, depth: int | None) -> None:
    for names, kinds in _entries.kind_pages(client, directory) if depth != 0 else ():
        paths = [(directory + b"/" + name, kind) for name, kind in zip(names, kinds, strict=True)]
        unlink_all(client, [path for path, kind in paths if kind != stat.S_IFDIR], missing_ok=True)
        for path in (path for path, kind in paths if kind == stat.S_IFDIR):
            with suppress(FileNotFoundError):  # another client has removed it
                _remove_entry_by_entry(client, path, None if depth is None else depth - 1)
    client.change({"op": "rmdir"}, directory)
