"""Exceptions. Whatever concerns the connection, and not a path, is a ConnectionError."""

import errno
import os
from typing import Any

# These say that nothing is at a path.
ABSENT = frozenset({errno.ENOENT, errno.ENOTDIR, errno.ELOOP})

_SELF_EXPLANATORY = ABSENT | {errno.EEXIST, errno.EISDIR, errno.ENOTEMPTY}


class UnreachableError(ConnectionError):
    """No suitable mount or agent accepts a connection at present."""


class StartingError(UnreachableError):
    """A mount or agent is running, but has not reached its servers yet."""


class LostError(ConnectionError):
    """The connection ended. The request may have been carried out."""


class NotSentError(LostError):
    """The connection ended before the request was sent."""


class HandleLostError(ConnectionError):
    """The mount or agent that had a file open has gone."""


class LimitError(ConnectionError):
    """A mount or agent refuses further connections."""


def path_error(number: int, name: bytes | str | None, message: str = "", name2: bytes | None = None) -> OSError:
    """Return the subclass of OSError that belongs to an errno."""
    text = os.strerror(number)
    if number not in _SELF_EXPLANATORY and message.lower() not in text.lower():
        text = f"{text} ({message})"
    if name is None:
        return OSError(number, text)
    return OSError(number, text, os.fsdecode(name), None, name2 and os.fsdecode(name2))


def from_failure(failure: dict[str, Any], name: bytes | None = None, name2: bytes | None = None) -> OSError:
    """Convert the failure of a request, or of one of its items."""
    return path_error(failure["errno"], name, failure.get("error", ""), name2)


def unknown_outcome(action: str, name: bytes) -> ConnectionError:
    message = f"the connection to Ark was lost during {action}, which may or may not have taken effect; check the path"
    return ConnectionResetError(errno.ECONNRESET, message, os.fsdecode(name))
