import errno
import glob
import os
import pickle
import random
import tracemalloc

import pytest
from gopherwood_ark import ArkDataset, _entries


def test_dataset(fs, root):
    fs.mkdir(f"{root}/d")
    fs.pipe({f"{root}/b.x": b"b", f"{root}/a.x": b"a", f"{root}/d/c.y": b"c"})
    assert list(ArkDataset(f"ark://{root}")) == [b"a", b"b", b"c"]
    assert list(ArkDataset(f"{root}/*")) == [b"a", b"b"]
    assert list(ArkDataset(f"{root}/**/*.y")) == list(ArkDataset(f"{root}/d/c.y")) == [b"c"]
    assert len(ArkDataset([])) == 0
    dataset = ArkDataset([f"ark:/{root}/b.x", f"{root}/a.x"], lambda path, data: (path, data), fs)
    assert dataset.__getitems__([-1, 0, 0]) == [(f"{root}/a.x", b"a"), (f"{root}/b.x", b"b"), (f"{root}/b.x", b"b")]
    with pytest.raises(IndexError):
        dataset[2]
    fs.rm(f"{root}/a.x")
    for call in (lambda: dataset[1], lambda: ArkDataset(f"{root}/none"), lambda: ArkDataset(f"{root}/*.none")):
        with pytest.raises(FileNotFoundError):
            call()


def test_epoch_from_a_snapshot(cluster, fs, root):
    """The live dataset changes in every way between the batches of an epoch, and is then removed."""
    rand, live = random.Random(1), f"{root}/live"
    old = {f"{i:03}": rand.randbytes(rand.choice([0, 100, 70_000, 300_000])) for i in range(96)}
    fs.mkdir(live)
    fs.pipe({f"{live}/{name}": data for name, data in old.items()})
    cluster.run("snapshot", "create", live, f"{root}/v1")
    dataset = ArkDataset(f"{root}/v1", lambda path, data: (os.path.basename(path), data))
    order, seen = rand.sample(range(len(dataset)), len(dataset)), []
    for first in range(0, len(order), 4):
        batch = order[first : first + 4]
        replaced, appended, removed, emptied = (f"{live}/{i:03}" for i in batch)
        fs.pipe({replaced: b"new", f"{replaced}.added": b"new"})
        with fs.open(appended, "ab") as file:
            file.write(b"new")
        assert fs.cat(appended) == old[os.path.basename(appended)] + b"new"
        fs.rm(removed)
        fs.touch(emptied)
        seen += dataset.__getitems__(batch)
    assert sorted(seen) == list(old.items())
    fs.rm(live, recursive=True)
    cluster.run("trash", "empty", live)
    assert list(ArkDataset(f"{root}/v1")) == list(old.values())


def test_dataset_omits_no_directory(fs, root, monkeypatch):
    fs.makedirs(f"{root}/a/private")
    fs.pipe({f"{root}/a/1": b"1", f"{root}/a/private/2": b"2"})
    pages = _entries._pages

    def forbid(client, directory, **options):  # the tests may run as root, who can read everything
        if b"/private" in directory:
            raise PermissionError(errno.EACCES, "Permission denied")
        return pages(client, directory, **options)

    monkeypatch.setattr(_entries, "_pages", forbid)
    assert fs.find(root) == ArkDataset(f"{root}/*/*").paths == [f"{root}/a/1"]
    for paths in (root, f"{root}/**/*"):
        with pytest.raises(PermissionError):
            ArkDataset(paths, fs=fs)


def test_broken_link_is_an_error(fs, links):
    for paths in (links, f"{links}/*/file", f"{links}/**/*.jpg"):
        with pytest.raises(FileNotFoundError, match="broken"):
            ArkDataset(paths)
    assert list(ArkDataset(f"{links}/to-*")) == [b"data"]


def test_same_files_as_glob(cluster, root, tmp_path):
    odd = os.fsdecode(b"\x80")
    for name in ("all/cats/1.jpg", "all/cats/deep/2.jpg", "all/dogs/3.png", "train/a/4.jpg", "train/a.b/5.jpg"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(name)
    for name in ("a-", "a0", "é.jpg", odd):
        (tmp_path / "train" / name).touch()
    for link, target in {"cats": "../all/cats", "again": "cats", "a/6.jpg": "../../all/dogs/3.png"}.items():
        (tmp_path / "train" / link).symlink_to(target)
    (tmp_path / "subset").symlink_to("train")
    cluster.run("put", "-r", "-T", tmp_path, root)
    for pattern in ("train", "subset", "train/*", "*/*/*.jpg", "train/**/*.jpg", "**/deep/*", "s*/[ac]*/**"):
        whole = pattern if glob.has_magic(pattern) else f"{pattern}/**"
        want = sorted(p for p in glob.glob(whole, root_dir=tmp_path, recursive=True) if (tmp_path / p).is_file())
        dataset = ArkDataset(f"{root}/{pattern}")
        assert list(dataset.paths) == [f"{root}/{p}" for p in want], pattern
        assert list(dataset) == [(tmp_path / p).read_bytes() for p in want]


def test_cycle_is_an_error(cluster, root, tmp_path):
    for name, other in ("ab", "ba"):
        (tmp_path / name).mkdir()
        (tmp_path / name / "f").touch()
        (tmp_path / name / "link").symlink_to(f"../{other}")
    cluster.run("put", "-r", "-T", tmp_path, root)
    with pytest.raises(OSError) as caught:
        ArkDataset(f"{root}/a")
    assert (caught.value.errno, caught.value.filename) == (errno.ELOOP, f"{root}/a/link/link")
    assert len(ArkDataset(f"{root}/a/*/*/f")) == 1


def test_listing_is_compact(fs, root):
    count = 3000
    fs.pipe({f"{root}/n01440764_{i:05}.JPEG": b"" for i in range(count)})
    tracemalloc.start()
    try:
        dataset = ArkDataset(root)
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert len(dataset) == count
    assert peak < 150 * count


@pytest.fixture
def numbers(fs, root):
    fs.pipe({f"{root}/{i}": bytes([i]) for i in range(4)})
    return root


def first_byte(_, data):
    return data[0]


class Item(ArkDataset):
    def __getitem__(self, index):
        return super().__getitem__(index) + 10


class Batch(ArkDataset):
    def __getitems__(self, indices):
        return [item + 100 for item in super().__getitems__(indices)]


class Both(ArkDataset):
    def __getitem__(self, index):
        return super().__getitem__(index) + 10

    def __getitems__(self, indices):
        return [item + 10 for item in super().__getitems__(indices)]


class Mixin:
    def __getitem__(self, index):
        return super().__getitem__(index) + 10


class Mixed(Mixin, ArkDataset):
    pass


class ItemOfBatch(Mixin, Batch):
    pass


class Twice(Mixin, Item):
    pass


@pytest.mark.parametrize(
    ("kind", "added"), [(Item, 10), (Batch, 100), (Both, 10), (Mixed, 10), (ItemOfBatch, 110), (Twice, 20)]
)
def test_subclasses(numbers, requests, kind, added):
    dataset = pickle.loads(pickle.dumps(kind(numbers, first_byte)))
    assert [dataset[i] for i in range(4)] == [added + i for i in range(4)]
    requests.clear()
    assert dataset.__getitems__([3, -4, 3]) == [added + 3, added, added + 3]
    assert len(requests) == 1


def test_subclass_with_its_own_indices_and_paths(numbers):
    class Pairs(ArkDataset):
        def __init__(self):
            self.paths = "mine"
            super().__init__(numbers, first_byte)

        def __len__(self):
            return 16

        def __getitem__(self, index):
            return super().__getitem__(index // 4), super().__getitem__(index % 4)

    assert (Pairs().__getitems__([1, 14]), Pairs().paths) == ([(0, 1), (3, 2)], "mine")


def test_circular_subclass_is_refused(numbers):
    class Circular(ArkDataset):
        def __getitem__(self, index):
            return self.__getitems__([index])[0]

    with pytest.raises(TypeError, match="__getitems__"):
        Circular(numbers)[0]


def test_sum_is_read_in_batches(numbers, requests):
    dataset = pickle.loads(pickle.dumps(ArkDataset(numbers, first_byte) + Item(numbers, first_byte) + ["x"]))
    assert (len(dataset), dataset[5], dataset[-1]) == (9, 11, "x")
    requests.clear()
    assert dataset.__getitems__([7, 0, 8, 4, 3]) == [13, 0, "x", 10, 3]
    assert len(requests) == 2
    assert (ArkDataset(numbers) + ArkDataset(numbers)).paths[5] == f"{numbers}/1"
