"""Batches of whole files, as a key-value cache needs them."""

import errno
import stat
from collections.abc import Buffer, Iterable, Sequence
from contextlib import closing
from functools import partial

from . import _batch, _entries
from ._client import Client
from ._errors import ABSENT, path_error
from ._handles import ReadHandle
from ._limits import MAX_ITEMS
from ._paths import encode_all, is_single

_MISSES = ABSENT | {errno.ESTALE}  # the latter: it was evicted while it was being read


def encode(paths: Iterable[object]) -> list[bytes]:
    if is_single(paths):
        raise TypeError("a batch needs a list of paths, not one path")
    return encode_all(list(paths))


def view(buffer: Buffer) -> memoryview:
    data = memoryview(buffer)
    if data.format == "O":
        raise TypeError("an array of objects has only their addresses: serialize it")
    return data.cast("B") if data.nbytes else memoryview(bytearray())


def has(client: Client, names: Sequence[bytes]) -> list[bool]:
    results = _entries.stat_all(client, names)
    for attrs in results:
        _check_miss(attrs)
    return [not isinstance(attrs, OSError) and stat.S_ISREG(attrs["mode"]) for attrs in results]


def _check_miss(result: object) -> None:
    """Raise a result that is an error other than a miss."""
    if isinstance(result, OSError) and (result.errno not in _MISSES or isinstance(result, ConnectionError)):
        raise result


def get(client: Client, names: Sequence[bytes], buffers: Sequence[memoryview]) -> list[int | None]:
    """Read each file into its buffer, and return their lengths."""
    if len(names) != len(buffers) or any(buffer.readonly for buffer in buffers):
        raise ValueError("each path needs a writable buffer")
    sizes: list[int | None] = []

    def take(first: int, index: int, data: memoryview) -> int:
        if len(data) > len(buffers[first + index]):
            return -1
        buffers[first + index][: len(data)] = data
        return len(data)

    count = MAX_ITEMS
    while batch := _entries.next_batch(names, first := len(sizes), count):
        ends = [len(buffer) + 1 for buffer in buffers[first : first + len(batch)]]  # to notice a longer value
        request = partial(_batch.read_batch, batch, ([0] * len(batch), ends), count, partial(take, first))
        items, _, count = client.read(request)
        for item in items or [_get_large(client, batch[0], buffers[first])]:
            if item == -1:
                raise path_error(errno.EOVERFLOW, names[len(sizes)], "the value is longer than its buffer")
            _check_miss(item)
            sizes.append(None if isinstance(item, OSError) else item)
    return sizes


def _get_large(client: Client, name: bytes, buffer: memoryview) -> int | OSError:
    try:
        with closing(ReadHandle(client, name)) as handle:
            return handle.read_into(0, buffer[: handle.size]) if handle.size <= len(buffer) else -1
    except OSError as error:
        return error
