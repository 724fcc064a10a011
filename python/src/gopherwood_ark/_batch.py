"""Reading many files or ranges with few requests."""

import operator
from array import array
from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from functools import partial
from typing import Any, cast

from ._channel import Channel, Head
from ._client import Client
from ._entries import next_batch
from ._errors import from_failure
from ._handles import ReadHandle
from ._limits import MAX_ITEMS, MAX_POSITION

Bounds = tuple[list[int], list[int]]  # starts and ends, as in slices


def bounds(starts: Any, ends: Any, count: int) -> Bounds:
    """Validate starts and ends. Each is a position, None, or a sequence of count of those."""
    return _positions(starts, 0, count), _positions(ends, MAX_POSITION, count)


def _positions(values: Any, default: int, count: int) -> list[int]:
    values = list(values) if isinstance(values, Iterable) else [values] * count
    if len(values) != count:
        raise ValueError(f"there are {count} paths, but {len(values)} starts or ends")
    try:
        return array("q", values).tolist()
    except TypeError, OverflowError:
        return [default if v is None else max(-MAX_POSITION, min(operator.index(v), MAX_POSITION)) for v in values]


def read_all(client: Client, names: Sequence[bytes], ranges: Bounds | None = None) -> list[bytes]:
    """Read whole files, or a range of each. Raise the first failure."""
    return cast("list[bytes]", read_each(client, names, ranges, strict=True))


def read_each(
    client: Client, names: Sequence[bytes], ranges: Bounds | None = None, *, strict: bool = False
) -> list[bytes | OSError]:
    """Read whole files, or a range of each. Unless strict, an item's failure takes its place."""
    results: list[bytes | OSError] = []
    count = MAX_ITEMS
    while batch := next_batch(names, first := len(results), count):
        part = ranges and (ranges[0][first : first + len(batch)], ranges[1][first : first + len(batch)])
        items, failures, count = client.read(partial(read_batch, batch, part, count, lambda _, data: bytes(data)))
        if not items:
            items = [_read_large(client, batch[0], slice(part[0][0], part[1][0]) if part else slice(None))]
            failures = [items[0]] if isinstance(items[0], OSError) else []
        if strict and failures:
            raise failures[0]
        results += items
    return results


def read_batch[T](
    names: Sequence[bytes], ranges: Bounds | None, count: int, take: Callable[[int, memoryview], T], channel: Channel
) -> tuple[list[T | OSError], list[OSError], int]:
    """Pass the first items that fit into the buffer to take. Also return the failures, and how many to ask for next."""
    head: Head = {"op": "read"}
    distinct = names
    if ranges:
        indexes: dict[bytes, int] = {}
        files = [indexes.setdefault(name, len(indexes)) for name in names]
        head.update(files=files, starts=ranges[0], ends=ranges[1])
        distinct = list(indexes)
    channel.reserve(0)
    response = channel.request(head, distinct)
    if not response.get("sizes") and channel.reserve(response["need"]):
        response = channel.request(head, distinct)

    buffer, sizes = memoryview(channel.buffer), response.get("sizes", ())
    parts = enumerate(zip(response.get("offsets", ()), sizes, strict=True))
    items: list[T | OSError] = [take(index, buffer[offset : offset + size]) for index, (offset, size) in parts]
    buffer.release()
    failures = []
    for failure in sorted(response.get("errors", ()), key=lambda failure: failure.get("index", 0)):
        index = failure.get("index", 0)
        items[index] = error = from_failure(failure, names[index])
        failures.append(error)

    if need := response.get("need"):
        channel.reserve(sum(sizes) + need)
        # Paths that do not fit are looked up in vain.
        return items, failures, max(1, (len(names) - len(items)) * channel.capacity // need)
    return items, failures, 2 * count if 2 * sum(sizes) <= channel.capacity and count < MAX_ITEMS else count


def _read_large(client: Client, name: bytes, part: slice) -> bytes | OSError:
    try:
        with closing(ReadHandle(client, name)) as handle:
            start, end, _ = part.indices(handle.size)
            return handle.read(start, end)
    except ConnectionError:
        raise
    except OSError as error:
        return error
