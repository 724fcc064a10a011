"""Paths, attributes, listings and changes of names."""

import errno
import os
import pickle
import stat
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path, PurePosixPath

import fsspec
import pytest
from gopherwood_ark import ArkFileSystem


def test_forms_of_a_path(fs, root):
    fs.pipe(f"{root}/f", b"x")
    forms = [f"ark:/{root}/f", f"ark://{root}/f", f"{root[1:]}/f", f"/{root}//./d/../f/"]
    assert fs.cat_ranges(forms, None, None) == [b"x"] * len(forms)
    forms += [PurePosixPath(root, "f"), os.fsencode(f"{root}/f")]
    assert fs.cat_ranges(forms, None, None) == [b"x"] * len(forms)
    assert {fs.info(form)["name"] for form in forms} == {f"{root}/f"}
    assert fsspec.core.url_to_fs(forms[0])[1] == f"{root}/f"
    assert root in fs.ls("ark://", detail=False)


@pytest.mark.parametrize("name", ["a#b", "a?b", "a%20b", " a b ", "a\nb", "a[1]", "*", "é", os.fsdecode(b"\xff\xfe")])
def test_names_stay_as_they_are(fs, root, name):
    path = f"{root}/{name}"
    fs.pipe(f"{root}/a1b", b"other")
    with fsspec.open(f"ark://{path}", "wb") as f:
        f.write(b"x")
    assert set(fs.ls(root, detail=False)) == {path, f"{root}/a1b"}
    assert fs.cat(path) == b"x"
    assert fs.cat([path]) == {path: b"x"}
    fs.mv(path, path + "2")
    fs.rm(path + "2")
    assert fs.ls(root, detail=False) == [f"{root}/a1b"]


def test_only_urls_imply_auto_mkdir(fs, root):
    by_url, path = fsspec.core.url_to_fs(f"ark://{root}/a/b/f")
    by_url.pipe(path, b"x")
    pickle.loads(pickle.dumps(by_url)).touch(f"{root}/c/f")
    by_url.mv(path, f"{root}/d/f")
    fsspec.filesystem("ark", **by_url.storage_options).cp(f"{root}/d/f", f"{root}/e/f")
    assert fs.find(root) == [f"{root}/{name}/f" for name in "cde"]
    for other in (fs, fsspec.core.url_to_fs("ark://", auto_mkdir=False)[0]):
        with pytest.raises(FileNotFoundError):
            other.touch(f"{root}/missing/f")


def test_nul(fs):
    for call in (fs.exists, fs.cat, fs.open, lambda p: fs.cat_ranges([p], 0, 1), lambda p: fs.sizes(["/", p])):
        with pytest.raises(ValueError, match="null byte"):
            call("/a\0b")


def test_errors(fs, root):
    fs.pipe(f"{root}/f", b"x")
    for call, path, number in [
        (fs.cat_file, f"{root}/missing", errno.ENOENT),
        (fs.ls, f"{root}/missing", errno.ENOENT),
        (fs.rm, f"{root}/missing", errno.ENOENT),
        (fs.touch, f"{root}/missing/f", errno.ENOENT),
        (fs.info, f"{root}/f/g", errno.ENOTDIR),
        (fs.open, root, errno.EISDIR),
        (fs.cat, root, errno.EISDIR),
        (fs.rm, root, errno.EISDIR),
        (fs.mkdir, root, errno.EEXIST),
        (fs.rmdir, root, errno.ENOTEMPTY),
        (fs.touch, f"{root}/{'x' * 256}", errno.ENAMETOOLONG),
        (fs.info, "/x" * 600_000, errno.ENAMETOOLONG),
        (lambda p: fs.rm(p, recursive=True), "/", errno.EBUSY),
    ]:
        with pytest.raises(OSError) as caught:
            call(path)
        assert (caught.type, caught.value.errno, caught.value.filename) == (type(OSError(number, "")), number, path)
    assert not fs.exists(f"{root}/f/g")
    assert fs.ls(f"{root}/f") == [fs.info(f"{root}/f")]


def test_long_path(fs):
    with pytest.raises(OSError) as caught:
        fs.cat_file("/x" * 3000)
    assert caught.value.errno == errno.ENAMETOOLONG


def test_links_look_as_in_the_local_file_system(fs, links, tmp_path):
    def view(fs, directory):
        infos = [*sorted(fs.ls(directory, detail=True), key=lambda i: i["name"]), *fs.ls(f"{directory}/to-dir", True)]
        infos += [fs.info(f"{directory}/to-file"), fs.info(f"{directory}/to-dir")]
        tests = [fs.exists, fs.lexists, fs.isdir, fs.isfile, fs.islink]
        return (
            [(i["name"].removeprefix(directory), i["type"], i["islink"], i["size"] == 4) for i in infos],
            [test(f"{directory}/{name}") for name in ("to-file", "to-dir", "broken") for test in tests],
        )

    assert view(fs, links) == view(fsspec.filesystem("file"), f"{tmp_path}/links")


def test_rm_does_not_follow_links(fs, root, links):
    fs.rm(f"{links}/to-dir/", recursive=True)
    assert fs.find(f"{root}/real") == [f"{root}/real/file"]
    fs.rm(links, recursive=True)
    assert fs.find(root) == [f"{root}/real/file"]


def test_rm_tree_with_links(fs, root, links):
    fs.rm(links, recursive=True)
    assert fs.find(root, withdirs=True) == [root, f"{root}/real", f"{root}/real/file"]
    fs.rm(f"{root}/**", recursive=True)
    assert fs.find(root) == []


def test_long_listing(fs, root):
    paths = [f"{root}/{i:04}" for i in range(1100)]
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(fs.mkdir, paths))
    assert fs.ls(root, detail=False) == paths


def test_changes_are_noticed(fs, root):
    path = f"{root}/f"
    fs.pipe(path, b"1")
    key, info = fs.ukey(path), fs.info(path)
    assert abs(fs.modified(path).timestamp() - time.time()) < 3600
    assert (fs.ukey(path), fs.ls(root), fs.cat(path)) == (key, [info], b"1")
    ArkFileSystem(skip_instance_cache=True).pipe(path, b"2")
    assert fs.ukey(path) != key
    assert fs.ls(root)[0]["mtime"] != info["mtime"]
    fs.touch(path)
    assert fs.size(path) == 0


def test_umask(fs, root):
    old = os.umask(0o027)
    try:
        fs.makedirs(f"{root}/a/b")
        fs.touch(f"{root}/a/f")
    finally:
        os.umask(old)
    assert [stat.S_IMODE(fs.info(f"{root}/{p}")["mode"]) for p in ("a", "a/b", "a/f")] == [0o750, 0o750, 0o640]


def test_directories(fs, root):
    with pytest.raises(FileNotFoundError):
        fs.mkdir(f"{root}/a/b", create_parents=False)
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(lambda _: fs.makedirs(f"{root}/a/b/c", exist_ok=True), range(4)))
    with pytest.raises(FileExistsError):
        fs.makedirs(f"{root}/a/b/c")
    ArkFileSystem(auto_mkdir=True).touch(f"{root}/x/y/f")
    with pytest.raises(FileExistsError):
        fs.makedirs(f"{root}/x/y/f", exist_ok=True)


@pytest.mark.parametrize(
    ("source", "target", "recursive", "expected"),
    [
        ("f", "g", False, "d/a d/e/b g"),
        ("f", "f", False, "d/a d/e/b f"),
        ("f", "d/a", False, "d/a d/e/b"),
        ("f", "d", False, "d/a d/e/b d/f"),
        ("d", "n", True, "f n/a n/e/b"),
        ("d/*", "n", False, "d/e/b f n/a"),
        ("d/*", "n", True, "f n/a n/e/b"),
        ("d/**", "n", True, "f n/a n/e/b"),
        ("**/[ab]", "n", False, "f n/d/a n/d/e/b"),
        (["f", "d/e"], "n", False, "d/a n/e/b n/f"),
        (["f", "d/a"], ["x", "y"], False, "d/e/b x y"),
    ],
)
def test_mv_renames(fs, root, source, target, recursive, expected):
    def inside(path):
        return [inside(p) for p in path] if isinstance(path, list) else f"{root}/{path}"

    fs.makedirs(f"{root}/d/e")
    fs.pipe(dict.fromkeys(inside(["f", "d/a", "d/e/b"]), b"x"))
    inodes = {info["ino"] for info in fs.find(root, detail=True).values()}
    fs.mv(inside(source), inside(target), recursive=recursive)
    after = fs.find(root, detail=True)
    assert list(after) == inside(expected.split())
    assert {info["ino"] for info in after.values()} <= inodes


def test_version_and_license_are_the_repositorys():
    package = Path(__file__).parents[1]
    version = (package.parent / "VERSION").read_text().strip()
    assert f'\nversion = "{version}"\n' in (package / "pyproject.toml").read_text()
    assert (package / "LICENSE").read_text() == (package.parent / "LICENSE").read_text()
