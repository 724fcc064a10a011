"""Writing through symbolic links, and what copies keep."""

import errno
import os
import subprocess

import pytest
from cluster import Mount
from gopherwood_ark import ArkFileSystem

WRITES = {
    "w": lambda fs, path, _: fs.write_text(path, ""),
    "pipe": lambda fs, path, _: fs.pipe(path, b""),
    "put": lambda fs, path, empty: fs.put(empty, path),
    "touch": lambda fs, path, _: fs.touch(path),
}


@pytest.fixture
def tree(cluster, root, tmp_path):
    (tmp_path / "a/b").mkdir(parents=True)
    (tmp_path / "a/file").write_bytes(b"old")
    targets = {"short": "a/b", "a/b/up": "../file", "chain": "short/up", "absolute": f"{root}/a/file"}
    targets |= {"a/b/dangling": "../new", "loop": "loop", "nowhere": "missing/../a/file", "a/out": "../outside"}
    for link, target in targets.items():
        (tmp_path / link).symlink_to(target)
    cluster.run("put", "-r", "-T", tmp_path, root)
    (tmp_path / "empty").touch()
    return root


@pytest.mark.parametrize("how", WRITES)
@pytest.mark.parametrize(("link", "target"), [("chain", "file"), ("absolute", "file"), ("short/dangling", "new")])
def test_writing_a_link_writes_its_target(fs, tree, tmp_path, how, link, target):
    WRITES[how](fs, f"{tree}/{link}", tmp_path / "empty")
    assert (fs.islink(f"{tree}/{link}"), fs.cat(f"{tree}/a/{target}")) == (True, b"")


@pytest.mark.parametrize("create", [lambda fs, p: fs.open(p, "ab").close(), lambda fs, p: fs.touch(p, truncate=False)])
def test_missing_target_is_created(fs, tree, create):
    create(fs, f"{tree}/short/dangling")
    assert fs.cat(f"{tree}/a/new") == b""


@pytest.mark.parametrize(("link", "number"), [("loop", "ELOOP"), ("nowhere", "ENOENT"), ("short", "EISDIR")])
def test_link_that_leads_to_no_file(fs, tree, link, number):
    with pytest.raises(OSError) as caught:
        fs.pipe(f"{tree}/{link}", b"")
    assert errno.errorcode[caught.value.errno] == number


@pytest.mark.skipif(not os.access("/dev/fuse", os.R_OK | os.W_OK), reason="missing prerequisite: /dev/fuse")
def test_link_does_not_leave_a_subdirectory(cluster, fs, tree, sockets):
    with Mount(cluster, sockets / "m.sock", sockets / "mnt", "--subdir", f"{tree}/a") as mount:
        confined = ArkFileSystem(socket=mount.socket)
        confined.pipe(f"{tree}/a/b/up", b"new")
        for mode in ("wb", "ab"):
            with pytest.raises(PermissionError):
                confined.open(f"{tree}/a/out", mode)
    assert (fs.cat(f"{tree}/a/file"), fs.exists(f"{tree}/outside")) == (b"new", False)


def transfers(fs, root, tmp_path, name):
    """Return calls that copy a tree which is both local and in Ark."""
    return [
        lambda **options: fs.put(tmp_path / name, f"{root}/put", recursive=True, **options),
        lambda **options: fs.copy(f"{root}/{name}", f"{root}/copy", recursive=True, **options),
        lambda **options: fs.get(f"{root}/{name}", tmp_path / "got", recursive=True, **options),
    ]


def test_copies_follow_links(fs, root, links, tmp_path):
    for transfer in transfers(fs, root, tmp_path, "links"):
        with pytest.raises(FileNotFoundError, match="broken"):
            transfer()
    fs.rm(f"{links}/broken")
    (tmp_path / "links/broken").unlink()
    for transfer in transfers(fs, root, tmp_path, "links"):
        transfer()
    for name in ("to-file", "to-dir/file"):
        assert fs.cat(f"{root}/put/{name}") == fs.cat(f"{root}/copy/{name}") == b"data"
        assert (tmp_path / "got" / name).read_bytes() == b"data"


def test_cycle_is_an_error(cluster, fs, root, tmp_path):
    (tmp_path / "top/below").mkdir(parents=True)
    (tmp_path / "top/below/cycle").symlink_to("..")
    cluster.run("put", "-r", "-T", tmp_path, root)
    for transfer in transfers(fs, root, tmp_path, "top"):
        with pytest.raises(OSError, match=r"above itself: '.*/top/below/cycle'"):
            transfer()


def test_lost_attributes_are_named(cluster, fs, root, tmp_path):
    (tmp_path / "tagged").write_bytes(b"data")
    os.setxattr(tmp_path / "tagged", "user.note", b"1")
    cluster.run("put", "-r", "-T", tmp_path, root)
    for transfer in transfers(fs, root, tmp_path, "tagged"):
        with pytest.raises(OSError, match=r"extended attributes of .*/tagged"):
            transfer()
        transfer(ignore_xattrs=True)


def test_writing_keeps_attributes(cluster, fs, root, tmp_path):
    (tmp_path / "tagged").write_bytes(b"old")
    os.setxattr(tmp_path / "tagged", "user.note", b"1")
    cluster.run("put", "-r", "-T", tmp_path, root)
    with fs.open(f"{root}/tagged", "wb") as f:
        f.write(b"new")
    cluster.run("get", f"{root}/tagged", tmp_path / "written")
    fs.pipe_file(f"{root}/tagged", b"piped")
    cluster.run("get", f"{root}/tagged", tmp_path / "piped")
    for name, data in ("written", b"new"), ("piped", b"piped"):
        assert (tmp_path / name).read_bytes() == data
        assert os.getxattr(tmp_path / name, "user.note") == b"1"


def test_copies_keep_holes(cluster, fs, root, tmp_path):
    def used():
        return int(subprocess.run(["du", "-sm", cluster.directory], capture_output=True).stdout.split()[0])

    before = used()
    with open(tmp_path / "sparse", "wb") as f:
        f.seek(70 << 20)
        f.write(b"data")
        f.truncate(150 << 20)
    fs.put(tmp_path / "sparse", f"{root}/put")
    fs.copy(f"{root}/put", f"{root}/copy")
    fs.get(f"{root}/copy", tmp_path / "got")
    assert (tmp_path / "got").read_bytes() == (tmp_path / "sparse").read_bytes()
    assert (tmp_path / "got").stat().st_blocks * 512 < 1 << 20
    assert used() - before < 150
