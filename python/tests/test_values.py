"""Batches of values, and directories that are caches."""

import errno
import random
from array import array

import pytest
from cluster import wait_until
from gopherwood_ark._limits import MAX_BUFFER_BYTES, MAX_ITEMS


def test_values_of_all_sizes(fs, root):
    data = random.Random(1).randbytes(MAX_BUFFER_BYTES + 10)
    sizes = [0, 1, 64 << 10, MAX_BUFFER_BYTES + 1, 3 << 20, MAX_BUFFER_BYTES - 1, MAX_BUFFER_BYTES, 5]
    values = {f"{root}/{size}": data[i : i + size] for i, size in enumerate(sizes)}
    fs.put_values(values)
    for spare in (0, 1, MAX_BUFFER_BYTES):
        buffers = [bytearray(size + spare) for size in sizes]
        assert fs.get_values(values, buffers) == sizes
        assert all(buffer == value + bytes(spare) for buffer, value in zip(buffers, values.values(), strict=True))


def test_kinds_of_buffers(fs, root):
    numbers = array("d", range(1000))
    data = numbers.tobytes()
    kinds = [numbers, bytearray(data), memoryview(b"x" + data)[1:], memoryview(data).cast("f", (50, 40))]
    paths = [f"ark://{root}/{i}" for i in range(len(kinds))]
    fs.put_values(dict(zip(paths, kinds, strict=True)))
    arena = bytearray(2 * len(data))
    halves = memoryview(arena)[: len(data)], memoryview(arena)[len(data) :].cast("f", (50, 40))
    buffers = [array("d", [0] * 1000), bytearray(len(data)), *halves]
    assert fs.get_values(iter(paths), iter(buffers)) == [len(data)] * len(kinds)
    assert buffers[:2] == [numbers, data]
    assert arena == 2 * data
    buffers[1].clear()  # which fails while a view of it is left


def test_misses_are_results(fs, root):
    paths = [f"{root}/{i}" for i in range(2 * MAX_ITEMS + 3)]
    fs.put_values({path: path.encode() for path in paths[::3]})
    paths += [f"{root}/none/f", f"{paths[0]}/f"]
    want = [path.encode() if i % 3 == 0 and path.count("/") == 2 else None for i, path in enumerate(paths)]
    buffers = [bytearray(40) for _ in paths]
    sizes = fs.get_values(paths, buffers)
    assert [size and buffer[:size] for size, buffer in zip(sizes, buffers, strict=True)] == want
    assert fs.has_values([*paths, root]) == [value is not None for value in want] + [False]
    assert fs.get_values([], []) == fs.has_values([]) == []
    fs.put_values({})


@pytest.mark.parametrize("size", [1, 300 << 10, MAX_BUFFER_BYTES, MAX_BUFFER_BYTES + 2])
def test_short_buffer(fs, root, size):
    paths = [f"{root}/first", f"{root}/long"]
    fs.put_values(dict(zip(paths, [b"1", bytes(size)], strict=True)))
    with pytest.raises(OSError, match="longer than its buffer") as caught:
        fs.get_values(paths, [bytearray(1), bytearray(size - 1)])
    assert (caught.value.errno, caught.value.filename) == (errno.EOVERFLOW, paths[1])


def test_invalid_arguments(fs, root):
    path = f"{root}/f"
    fs.put_values({path: b"old"})
    for buffers in ([], [b"read-only"], [bytearray(9)] * 2):
        with pytest.raises(ValueError, match="writable buffer"):
            fs.get_values([path], buffers)
    for value in ("text", memoryview(b"strided")[::2]):
        with pytest.raises(TypeError):
            fs.put_values({path: value})
    with pytest.raises(TypeError, match="list of paths"):
        fs.has_values(path)
    with pytest.raises(IsADirectoryError):
        fs.get_values([root], [bytearray(9)])
    with pytest.raises(FileNotFoundError):
        fs.put_values({f"{root}/none/f": b"new"})
    assert fs.cat(path) == b"old"


def test_touch_sets_the_time(cluster, fs, root):
    path = f"{root}/f"
    fs.touch(path, truncate=False)
    assert fs.cat(path) == b""
    fs.pipe(path, b"kept")
    for name in (path, root):
        before = fs.modified(name)
        fs.touch(name, truncate=False)
        assert fs.modified(name) > before
    assert fs.cat(path) == b"kept"
    cluster.run("snapshot", "create", root, f"{root}/s")
    with pytest.raises(OSError) as caught:
        fs.touch(f"{root}/s/f", truncate=False)
    assert caught.value.errno == errno.EROFS


@pytest.mark.parametrize("use", ["get_values", "cat", "touch"])
def test_cache_keeps_what_is_used(cluster, fs, root, use):
    """The value that is used outlasts one that was written after it."""
    path, unused = f"{root}/used", f"{root}/unused"
    fs.put_values({path: b"value"})
    fs.put_values({unused: b"value"})
    cluster.run("cache", root, "--max-age", "5s", "--force")
    call = {
        "get_values": lambda: fs.get_values([path], [bytearray(5)]),
        "cat": lambda: fs.cat(path),
        "touch": lambda: fs.touch(path, truncate=False),
    }[use]

    def unused_has_expired():
        call()
        return fs.has_values([unused]) == [False]

    wait_until(unused_has_expired)
    assert fs.cat(path) == b"value"
