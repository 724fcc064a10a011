"""Lets Lightning resume from ckpt_path="last". It drops the scheme of what it lists, and looks on the local disk."""

import sys
from typing import Any

from fsspec.core import url_to_fs


def install() -> list[Any]:
    """Correct the search for ark:// directories only. Each new Trainer calls this entry point for further callbacks."""
    for package in ("lightning.pytorch", "pytorch_lightning"):
        cls: Any = getattr(sys.modules.get(f"{package}.callbacks"), "ModelCheckpoint", None)
        find = getattr(cls, "_find_last_checkpoints", None)
        if find and find.__module__ != __name__ and hasattr(cls, "_ModelCheckpoint__resolve_ckpt_dir"):
            cls._find_last_checkpoints = _with_scheme(find)
    return []


def _with_scheme(find: Any) -> Any:
    def find_urls(callback: Any, trainer: Any) -> Any:
        directory = str(callback._ModelCheckpoint__resolve_ckpt_dir(trainer))
        if not directory.startswith("ark://"):
            return find(callback, trainer)
        callback._fs = url_to_fs(directory)[0]  # without dirpath, Lightning sets it only later
        return {f"ark://{path}" if path.startswith("/") else path for path in find(callback, trainer)}

    return find_urls
