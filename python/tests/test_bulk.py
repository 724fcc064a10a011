"""put, get, copy, pipe and rm of many files."""

import os

import pytest
from fsspec.callbacks import Callback
from gopherwood_ark import ArkFileSystem

FILES = {f"d{i % 2}/[{i}]": bytes([i]) * i * 100 for i in range(100)} | {"large": b"L" * (1 << 20)}


@pytest.fixture
def local(tmp_path):
    for name, data in FILES.items():
        (tmp_path / "in" / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / "in" / name).write_bytes(data)
    return f"{tmp_path}/in"


def test_few_requests(fs, root, local, tmp_path, requests):
    for call in (
        lambda callback: fs.put(local, f"{root}/a", recursive=True, callback=callback),
        lambda _: fs.cp(f"{root}/a", f"{root}/b", recursive=True),
        lambda callback: fs.get(f"{root}/b", tmp_path / "out", recursive=True, callback=callback),
        lambda _: fs.rm(f"{root}/a/d0/*"),
        lambda _: fs.rm(f"{root}/a", recursive=True, maxdepth=2),
        lambda _: fs.rm(f"{root}/b", recursive=True),
    ):
        requests.clear()
        call(callback := Callback())
        assert len(requests) < 40
        assert callback.value == (callback.size or 0)
    assert {name: (tmp_path / "out" / name).read_bytes() for name in FILES} == FILES
    assert fs.ls(root) == []


def test_existing_path_is_no_pattern(fs, root, tmp_path):
    (tmp_path / "a[1].jpg").write_bytes(b"this")
    (tmp_path / "a1.jpg").write_bytes(b"other")
    fs.put(f"{tmp_path}/a*", root)
    fs.put(f"{tmp_path}/a[1].jpg", f"{root}/put")
    fs.cp(f"{root}/a[1].jpg", f"{root}/copy")
    fs.get(f"{root}/a[1].jpg", f"{tmp_path}/got")
    assert [fs.cat(f"{root}/put"), fs.cat(f"{root}/copy"), (tmp_path / "got").read_bytes()] == [b"this"] * 3


def test_last_file_marks_the_others(fs, root):
    files = dict.fromkeys([f"{root}/a", f"{root}/missing/b", f"{root}/_SUCCESS"], b"")
    with pytest.raises(FileNotFoundError, match="missing/b"):
        fs.pipe(files)
    assert not fs.exists(f"{root}/_SUCCESS")
    with pytest.raises(FileExistsError):
        fs.pipe({f"{root}/a": b"again"}, mode="create")


def test_later_source_wins(fs, root, local):
    fs.put([f"{local}/d1/[1]", f"{local}/d0/[2]"], [f"{root}/f"] * 2)
    assert fs.cat(f"{root}/f") == FILES["d0/[2]"]


def test_missing_source_or_target_is_an_error(fs, root, local):
    fs.pipe(f"{root}/f", b"x")
    for call in (
        lambda: fs.put([f"{local}/large", f"{local}/none"], root, recursive=True),
        lambda: fs.get([f"{root}/f", f"{root}/none"], local),
        lambda: fs.cp(f"{root}/large", f"{root}/none/large", recursive=True),
    ):
        fs.put(f"{local}/large", root)
        with pytest.raises(FileNotFoundError, match="none"):
            call()


def test_overridden_methods_are_called(root, local):
    class Renaming(ArkFileSystem):
        def put_file(self, lpath, rpath, **kwargs):
            super().put_file(lpath, rpath + ".new", **kwargs)

    Renaming().put(f"{local}/d1/[1]", root)
    assert [os.path.basename(path) for path in Renaming().find(root)] == ["[1].new"]
