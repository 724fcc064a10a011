"""The socket of a mount gives no more than the mount."""

import errno
import os

import pytest
from cluster import Agent, Mount, Volume
from gopherwood_ark import ArkFileSystem

pytestmark = pytest.mark.skipif(not os.access("/dev/fuse", os.R_OK | os.W_OK), reason="missing prerequisite: /dev/fuse")


def test_subdirectory(cluster, fs, root, sockets):
    fs.mkdir(f"{root}/in")
    fs.pipe(f"{root}/out", b"secret")
    with Mount(cluster, sockets / "m.sock", sockets / "mnt", "--subdir", f"{root}/in") as mount:
        confined = ArkFileSystem(socket=mount.socket)
        with pytest.raises(FileExistsError):
            confined.mkdir(f"{root}/in")
        confined.makedirs(f"{root}/in/a/b", exist_ok=True)
        confined.pipe(f"{root}/in/a/b/file", b"data")
        assert confined.glob(f"{root}/in/**/file") == [f"{root}/in/a/b/file"]
        confined.rm(f"{root}/in/a", recursive=True)
        assert confined.ls(f"{root}/in") == []
        for call in (confined.cat_file, confined.info, confined.exists, confined.ls, confined.rm, confined.touch):
            with pytest.raises(PermissionError, match="outside the mounted subdirectory"):
                call(f"{root}/out")


def test_whole_file_system_is_preferred(cluster, sockets):
    with Agent(cluster, sockets / "b.sock") as agent:
        ArkFileSystem(socket=agent.socket).makedirs("/preferred", exist_ok=True)
        with Mount(cluster, sockets / "a.sock", sockets / "mnt", "--subdir", "/preferred"):
            fs = ArkFileSystem(timeout=0)
            assert "/preferred" in fs.ls("/", detail=False)
            agent.kill()
            with pytest.raises(ConnectionError, match="a subdirectory"):
                fs.ls("/")


@pytest.mark.skipif(os.geteuid() != 0, reason="missing prerequisite: root")
def test_read_only_volume(cluster, fs, root, sockets):
    fs.pipe(f"{root}/file", b"data")
    with Volume(cluster, sockets / "volume") as volume:
        for _ in range(2):
            reader = ArkFileSystem(socket=volume.socket)
            file = volume.directory / f"read-only/fs{root}/file"
            assert reader.cat_file(f"{root}/file") == file.read_bytes() == b"data"
            for change in (reader.rm, reader.touch, lambda _, file=file: file.unlink()):
                with pytest.raises(OSError, match="Read-only") as caught:
                    change(f"{root}/file")
                assert caught.value.errno == errno.EROFS
            volume.restart()
