"""The modes of new copies, which give nobody access that they lack to the original."""

import errno
import os
import posixpath
import stat
import struct
from contextlib import suppress
from typing import BinaryIO, NamedTuple

from . import _entries
from ._client import Client

_ACL = "system.posix_acl_access"
_NAMED_USER, _OWNING_GROUP, _NAMED_GROUP = 0x02, 0x04, 0x08
_NO_ACL = (errno.ENODATA, errno.ENOTSUP)


class Original(NamedTuple):
    mode: int  # as st_mode
    gid: int

    def mode_in(self, gid: int) -> int:
        """Return the mode, before the umask, of a copy that belongs to a group."""
        group, others = self.mode >> 3 & 7, self.mode & 7
        if gid != self.gid:
            group = others = group & others
        return (0o700 | group << 3 | others) & (0o777 if stat.S_ISDIR(self.mode) else 0o666)


def local_original(path: str, status: os.stat_result) -> Original:
    """Describe a local file. With an ACL, its group bits are only the mask, and named users may have less."""
    group = mask = status.st_mode >> 3 & 7
    others = status.st_mode & 7
    for tag, allowed, _ in struct.iter_unpack("<HHI", _acl(path)[4:]):
        if tag in (_NAMED_USER, _OWNING_GROUP):
            group &= allowed & mask
        if tag in (_NAMED_USER, _NAMED_GROUP):
            others &= allowed & mask
    return Original(status.st_mode & ~0o077 | group << 3 | others, status.st_gid)


def _acl(file: str | int) -> bytes:
    try:
        return os.getxattr(file, _ACL)
    except OSError as error:
        if error.errno not in _NO_ACL:
            raise
        return b""


def new_group(client: Client, directory: bytes) -> int:
    """Return the group of new entries in a directory of Ark, which need not exist yet."""
    try:
        attrs = _entries.stat_one(client, directory)
    except FileNotFoundError, NotADirectoryError:
        return new_group(client, posixpath.dirname(directory))
    except PermissionError:  # the entry is a mounted subdirectory, or can't be created
        return -1
    return int(attrs["gid"]) if attrs["mode"] & stat.S_ISGID else os.getegid()


def open_local(path: str, original: Original) -> BinaryIO:
    """Open a local file for a copy. One that exists keeps its permissions."""
    with suppress(FileExistsError):
        _finish(os.open(path, os.O_RDONLY | os.O_CREAT | os.O_EXCL, 0o600), original)
    return open(path, "wb")


def make_local_directory(path: str, original: Original) -> None:
    if not os.path.isdir(path):
        os.makedirs(path, 0o700, exist_ok=True)
        _finish(os.open(path, os.O_RDONLY | os.O_DIRECTORY | os.O_NOFOLLOW), original)


def _finish(fd: int, original: Original) -> None:
    """Give a new, private file its mode, and close it. The group bits would enable the entries of an inherited ACL."""
    try:
        if _acl(fd):
            os.removexattr(fd, _ACL)
        status = os.fstat(fd)
        with suppress(PermissionError):  # the file system has no modes
            os.fchmod(fd, _entries.permissions(original.mode_in(status.st_gid)) | status.st_mode & stat.S_ISGID)
    finally:
        os.close(fd)
