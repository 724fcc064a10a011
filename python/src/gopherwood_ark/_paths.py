"""Paths, as callers write them, and names, which are their bytes in the protocol."""

import os
import posixpath
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

Path = str | bytes | os.PathLike[str]

_SCHEME = "ark://"


def normalize(path: Path) -> str:
    """Return the clean, absolute path without a scheme."""
    text = os.fsdecode(path)
    if "\0" in text:
        raise ValueError(f"embedded null byte in {text!r}")
    return posixpath.normpath("/" + text.removeprefix(_SCHEME).lstrip("/"))


def encode(path: Path) -> bytes:
    return os.fsencode(normalize(path))


def encode_all(paths: Sequence[Any]) -> list[bytes]:
    """Encode paths, without work for each if they are plain strings. The server cleans them."""
    with suppress(TypeError):
        joined = "\0".join(paths).removeprefix(_SCHEME).replace("\0" + _SCHEME, "\0")
        names = os.fsencode(joined).split(b"\0")
        if len(names) == len(paths):
            return names
    return [encode(path) for path in paths]


def is_single(path: object) -> bool:
    return isinstance(path, str | bytes | os.PathLike)
