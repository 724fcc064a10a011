"""Copies never widen access."""

import os
import stat
import struct

import pytest
from gopherwood_ark._limits import SMALL_FILE_BYTES

ACL = "system.posix_acl_access"


@pytest.fixture(autouse=True)
def umask():
    before = os.umask(0o022)
    yield
    os.umask(before)


def share(path, name):
    """Give one other user all permissions, and the group none."""
    entries = [(0x01, 7, 0), (0x02, 7, 2003), (0x04, 0, 0), (0x10, 7, 0), (0x20, 0, 0)]
    try:
        os.setxattr(path, name, struct.pack("<I", 2) + b"".join(struct.pack("<HHI", *entry) for entry in entries))
    except OSError:
        pytest.skip("missing prerequisite: a temporary directory with ACLs")


@pytest.mark.parametrize("size", [1, SMALL_FILE_BYTES + 1])
def test_modes_are_kept(fs, root, tmp_path, size):
    modes = {"": 0o750, "/private": 0o600, "/public": 0o644, "/team": 0o640}
    (tmp_path / "a").mkdir()
    for name, mode in modes.items():
        if name:
            (tmp_path / f"a{name}").write_bytes(bytes(size))
        (tmp_path / f"a{name}").chmod(mode)
    fs.put(str(tmp_path / "a"), f"{root}/b", recursive=True)
    fs.copy(f"{root}/b", f"{root}/c", recursive=True)
    fs.get(f"{root}/c", str(tmp_path / "d"), recursive=True)
    assert {name: stat.S_IMODE((tmp_path / f"d{name}").stat().st_mode) for name in modes} == modes


def test_acls(fs, root, tmp_path):
    for name in ("shared", "team"):
        (tmp_path / name).write_bytes(b"data")
    share(tmp_path / "shared", ACL)
    (tmp_path / "team").chmod(0o640)
    fs.put([str(tmp_path / "shared"), str(tmp_path / "team")], f"{root}/")
    assert stat.S_IMODE(fs.info(f"{root}/shared")["mode"]) == 0o600
    share(tmp_path, "system.posix_acl_default")
    fs.get(f"{root}/team", str(tmp_path / "back"))
    assert ACL not in os.listxattr(tmp_path / "back")


@pytest.mark.skipif(os.geteuid() != 0, reason="missing prerequisite: root")
def test_another_group_gains_nothing(fs, root, tmp_path):
    (tmp_path / "file").write_bytes(b"data")
    (tmp_path / "file").chmod(0o640)
    os.chown(tmp_path / "file", 0, 3000)
    fs.put(str(tmp_path / "file"), f"{root}/file")
    assert stat.S_IMODE(fs.info(f"{root}/file")["mode"]) == 0o600
