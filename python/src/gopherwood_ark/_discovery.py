"""Finding the mounts and agents of this machine."""

import errno
import os
import stat

from ._channel import Channel
from ._errors import LimitError, StartingError, UnreachableError

VARIABLE = "GOPHERWOOD_ARK_SOCKET"
HOW_TO_START = (
    "Start one with `gopherwood ark agent --servers HOST:PORT` or `gopherwood ark mount DIR`,"
    " or a trial cluster with `gopherwood ark dev`."
)

_USER_DIRECTORY = "/tmp/gopherwood-sockets-{uid}"
_SYSTEM_DIRECTORY = "/run/gopherwood-sockets"


def discover(file_system: int, *, whole: bool) -> Channel:
    """Connect to a process that serves the given file system or, if that is 0, the only one there is.

    With whole, the mount of a subdirectory does not qualify.
    """
    live: list[Channel] = []
    notes: list[str] = []
    limit = None
    for path in _sockets(notes):
        try:
            live.append(Channel(path, trusted_only=True))
        except UnreachableError as error:
            notes.append(str(error.strerror))
        except LimitError as error:
            limit = error
    if not file_system:
        if limit:  # it may serve another file system than the others
            raise limit
        _check_unambiguous(live)
    suitable = [channel for channel in live if channel.file_system and file_system in (0, channel.file_system)]
    suitable = [channel for channel in suitable if not (whole and channel.subdir)]
    if suitable:
        return min(suitable, key=lambda channel: (channel.read_only, channel.subdir))
    if limit:
        raise limit

    notes += [_describe(channel) for channel in live]
    message = (
        f"no mount or agent of {f'file system {file_system}' if file_system else 'Ark'} is available on this machine."
        f" {HOW_TO_START} If it has a --socket, pass that as socket= or set {VARIABLE}."
    )
    failure = StartingError if any(not channel.file_system for channel in live) else UnreachableError
    raise failure(errno.ENOTCONN, "\n  ".join([message, *notes]))


def _sockets(notes: list[str]) -> list[str]:
    directories = [_SYSTEM_DIRECTORY]
    own = _USER_DIRECTORY.format(uid=os.geteuid())
    if os.path.lexists(own):
        status = os.lstat(own)
        if stat.S_ISDIR(status.st_mode) and status.st_uid == os.geteuid() and not status.st_mode & 0o022:
            directories.insert(0, own)
        else:
            notes.append(f"{own}: ignored, as it is not a directory that only you can write to")
    paths = []
    for directory in directories:
        try:
            paths += [os.path.join(directory, name) for name in sorted(os.listdir(directory)) if name.endswith(".sock")]
        except FileNotFoundError:
            pass
        except OSError as error:
            notes.append(f"{directory}: {error.strerror}")
    return paths


def _check_unambiguous(live: list[Channel]) -> None:
    # A process that does not know its file system yet is identified by its servers.
    known = {channel.servers: channel.file_system for channel in live if channel.file_system}
    if len({channel.file_system or known.get(channel.servers, channel.servers) for channel in live}) > 1:
        message = f"this machine has several Ark file systems. Pass one of these sockets as socket=, or set {VARIABLE}:"
        raise ConnectionError(errno.ENOTUNIQ, "\n  ".join([message, *map(_describe, live)]))


def _describe(channel: Channel) -> str:
    state = f"file system {channel.file_system}" if channel.file_system else "not reached yet"
    limits = (", read-only" if channel.read_only else "") + (", a subdirectory" if channel.subdir else "")
    return f"{channel.path}: servers {channel.servers} ({state}{limits})"
