import io
import pickle
import random
import subprocess
import sys

import fsspec
import pytest
from gopherwood_ark import ArkDataset, ArkFile, _handles, _limits

DATA = random.Random(1).randbytes(3 << 20)


@pytest.fixture
def path(fs, root):
    fs.pipe(f"{root}/data", DATA)
    return f"{root}/data"


@pytest.fixture
def small_buffer(monkeypatch):
    for module in (_limits, _handles):
        monkeypatch.setattr(module, "MAX_BUFFER_BYTES", _limits.MIN_BUFFER_BYTES)


def test_ranges_are_slices(fs, root):
    path, data = f"{root}/f", b"0123456789"
    fs.pipe(path, data)
    positions = [None, 0, 3, 10, 11, -1, -4, -99, 1 << 70, -(1 << 70)]
    starts, ends = zip(*((s, e) for s in positions for e in positions), strict=True)
    expected = [data[s:e] for s, e in zip(starts, ends, strict=True)]
    assert fs.cat_ranges([path] * len(starts), starts, list(ends)) == expected
    assert [fs.cat_file(path, s, e) for s, e in zip(starts, ends, strict=True)] == expected
    assert fs.cat_ranges([path, path], 1, [2, None]) == [b"1", data[1:]]
    assert fs.cat([path], start=-2) == {path: b"89"}
    assert fs.cat_ranges([], [], []) == []
    with pytest.raises(ValueError):
        fs.cat_ranges([path], [1, 2], [3, 4])
    with pytest.raises(TypeError):
        fs.cat_ranges([path], [1.5], [3])
    with pytest.raises(TypeError):
        fs.cat_ranges(path, 0, 1)


def test_on_error(fs, root):
    good, bad = f"{root}/good", f"{root}/bad"
    fs.pipe(good, b"x")
    missing, data, directory = fs.cat_ranges([bad, good, root], 0, 1)
    assert (type(missing), missing.filename, data, type(directory)) == (FileNotFoundError, bad, b"x", IsADirectoryError)
    assert fs.cat([bad, good], on_error="omit") == {good: b"x"}
    assert isinstance(fs.cat([bad, good], on_error="return")[bad], FileNotFoundError)
    for call in (
        lambda: fs.cat_ranges([good, bad], 0, 1, on_error="raise"),
        lambda: fs.cat([good, bad]),
        lambda: fs.cat(f"{root}/*.none"),
        lambda: fs.sizes([good, bad]),
    ):
        with pytest.raises(FileNotFoundError):
            call()


def test_cat_expands(fs, root):
    files = {f"{root}/a": b"a", f"{root}/d/b": b"b"}
    fs.mkdir(f"{root}/d")
    fs.pipe(files)
    assert fs.cat(f"{root}/*") == {f"{root}/a": b"a"}
    assert fs.cat(root, recursive=True) == fs.cat(f"{root}/**") == fs.cat(f"{root}/*", recursive=True) == files
    assert dict(fs.get_mapper(root)) == {"a": b"a", "d/b": b"b"}


def test_a_batch_is_one_request(fs, root, requests):
    files = {f"{root}/{i}": bytes([i]) * i for i in range(20)}
    fs.pipe(files)
    dataset = ArkDataset(list(files), fs=fs)
    requests.clear()
    assert fs.cat(list(files)) == files
    assert fs.cat_ranges(list(files), 0, 99) == dataset.__getitems__(range(20)) == list(files.values())
    assert fs.sizes(list(files)) == list(range(20))
    assert [head["op"] for head in requests] == ["read", "read", "read", "stat"]


def test_many_paths(fs, path):
    count = 100_000
    assert b"".join(fs.cat_ranges([path] * count, range(count), range(1, count + 1))) == DATA[:count]
    assert fs.sizes([path] * 3000) == [len(DATA)] * 3000


def test_long_paths(fs, root):
    directory = root + ("/" + "d" * 250) * 15
    fs.makedirs(directory)
    fs.pipe(f"{directory}/7", b"x")
    assert fs.cat([f"{directory}/{i}" for i in range(1000)], on_error="omit") == {f"{directory}/7": b"x"}


def test_more_than_the_buffer_holds(small_buffer, fs, path):
    rng = random.Random(2)
    starts = [rng.randrange(-len(DATA), len(DATA)) for _ in range(200)]
    ends = [start + rng.choice([0, 10, 100_000, 256 << 10, 700_000]) for start in starts]
    assert fs.cat_ranges([path] * 200, starts, ends) == [DATA[s:e] for s, e in zip(starts, ends, strict=True)]
    assert fs.cat(path) == DATA
    assert fs._client.read(lambda channel: channel.capacity) == 256 << 10


def test_large_file(fs, root):
    fs.pipe(f"{root}/f", DATA * 7)
    assert fs.cat(f"{root}/f") == DATA * 7


@pytest.mark.parametrize("options", [{}, {"block_size": 100}, {"cache_type": "bytes"}])
def test_file_reads_like_bytesio(fs, path, options):
    rng, model = random.Random(3), io.BytesIO(DATA)
    with fs.open(path, **options) as f:
        assert isinstance(f, ArkFile)
        for _ in range(300):
            size = rng.choice([0, 1, 100, 256, 5000, 70_000, 1 << 20])
            match rng.randrange(4):
                case 0:
                    position = rng.randrange(len(DATA) + 10)
                    assert f.seek(position) == model.seek(position)
                case 1:
                    assert f.read(size) == model.read(size)
                case 2:
                    assert (f.readline(size), f.readline()) == (model.readline(size), model.readline())
                case 3:
                    got, want = bytearray(size), bytearray(size)
                    assert (f.readinto(got), got) == (model.readinto(want), want)
        f.seek(-50_000, io.SEEK_END)
        assert list(f) == list(io.BytesIO(DATA[-50_000:]))
    with pytest.raises(ValueError):
        f.read()


def test_read_ahead_follows_the_pattern(fs, path, requests):
    with fs.open(path) as f:
        requests.clear()
        for start in (2_000_000, 0, 1_000_000):
            f.seek(start)
            f.read(100_000)
        assert [head["ends"][0] - head["starts"][0] for head in requests] == [100_000] * 3
        requests.clear()
        f.seek(0)
        while f.read(1000):
            pass
        assert len(requests) < 15


def test_open_file_outlives_its_name(fs, path):
    with fs.open(path) as f:
        f.seek(5)
        pickled = pickle.dumps(f)
        assert pickle.loads(pickled).read(5) == DATA[5:10]
        fs.pipe(path, b"new")
        assert f.read() == DATA[5:]
    with pytest.raises(OSError, match="Stale"):
        pickle.loads(pickled)


@pytest.mark.parametrize("cache", ["simplecache", "blockcache"])
def test_fsspec_caches(path, tmp_path, cache):
    with fsspec.open(f"{cache}::ark://{path}", **{cache: {"cache_storage": str(tmp_path)}}) as f:
        assert f.read() == DATA


def test_fsspec_finds_the_package(path):
    script = f"import fsspec, sys; assert fsspec.open('ark://{path}').open().read(1); assert 'torch' not in sys.modules"
    subprocess.run([sys.executable, "-c", script], check=True)
