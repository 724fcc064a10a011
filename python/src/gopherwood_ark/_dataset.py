"""A dataset for PyTorch's DataLoader."""

import operator
import os
from bisect import bisect_right
from collections.abc import Callable, Iterable, Sequence
from contextvars import ContextVar
from functools import cached_property
from itertools import accumulate
from typing import Any, SupportsIndex, overload

from . import _batch
from ._filesystem import ArkFileSystem
from ._listing import PathList, list_files
from ._paths import Path, encode, normalize

# The dataset whose subclass is making a batch item by item, and the files that were read for that.
_prefetched: ContextVar[tuple[object, dict[bytes, bytes]]] = ContextVar("prefetched")


class ArkDataset[T]:
    """A map-style dataset with one item for each file. A DataLoader reads each batch with one call.

    A subclass may override __getitem__, __getitems__ or both. If it overrides one, the other returns the same items.

    Args:
        paths: The files; or a directory or a glob pattern, whose files are listed once, in sorted order. Symbolic
            links are followed.
        transform: Makes an item of a file's path and contents. Without it, items are bytes.
        fs: The file system; by default ArkFileSystem().
    """

    @overload
    def __init__(
        self: ArkDataset[bytes], paths: Path | Iterable[Path], transform: None = None, fs: ArkFileSystem | None = None
    ) -> None: ...

    @overload
    def __init__(
        self, paths: Path | Iterable[Path], transform: Callable[[str, bytes], T], fs: ArkFileSystem | None = None
    ) -> None: ...

    def __init__(
        self,
        paths: Path | Iterable[Path],
        transform: Callable[[str, bytes], T] | None = None,
        fs: ArkFileSystem | None = None,
    ) -> None:
        self.fs = ArkFileSystem() if fs is None else fs
        self.transform = transform
        self.fs._client.identify()  # so that workers know which file system to wait for
        if isinstance(paths, str | bytes | os.PathLike):
            path = normalize(paths)
            self.__paths = list_files(self.fs._client, path, is_pattern=self.fs._is_pattern(path))
        else:
            self.__paths = PathList((b"", encode(path)) for path in paths)

    def __init_subclass__(cls, **kwargs: Any) -> None:
        super().__init_subclass__(**kwargs)
        nearest = next(vars(base) for base in cls.__mro__ if {"__getitem__", "__getitems__"} & vars(base).keys())
        if "__getitems__" not in nearest:  # a DataLoader would bypass that __getitem__
            cls.__getitems__ = ArkDataset.__item_by_item  # type: ignore[method-assign]

    @cached_property
    def paths(self) -> Sequence[str]:
        """The path of each item, as a read-only sequence."""
        return self.__paths

    def __len__(self) -> int:
        return len(self.__paths)

    def __getitem__(self, index: SupportsIndex) -> T:
        # Use the batches of the last subclass that has not overridden this method, and so expects them to apply.
        batch: Callable[[Any, list[SupportsIndex]], list[T]] = ArkDataset.__getitems__
        for base in reversed(type(self).__mro__[: type(self).__mro__.index(ArkDataset)]):
            if "__getitem__" in vars(base):
                break
            batch = vars(base).get("__getitems__", batch)
        return batch(self, [index])[0]

    def __getitems__(self, indices: Iterable[SupportsIndex]) -> list[T]:
        names = self.__paths.names(indices)
        dataset, files = _prefetched.get((None, {}))
        known = dataset is self and all(name in files for name in names)
        items: list[Any] = [files[name] for name in names] if known else _batch.read_all(self.fs._client, names)
        if self.transform is None:
            return items
        return [self.transform(os.fsdecode(name), data) for name, data in zip(names, items, strict=True)]

    def __item_by_item(self, indices: Iterable[Any]) -> list[T]:
        if _prefetched.get((None, {}))[0] is self:
            raise TypeError(f"{type(self).__name__}.__getitem__ must call super().__getitems__, not self.__getitems__")
        indices = list(indices)
        token = _prefetched.set((self, self.__prefetch(indices)))
        try:
            return [self[index] for index in indices]
        finally:
            _prefetched.reset(token)

    def __prefetch(self, indices: list[Any]) -> dict[bytes, bytes]:
        """Read the files that a subclass will probably ask for. One with another length has indices of its own."""
        try:
            names = self.__paths.names(indices) if len(self) == len(self.__paths) else []
        except IndexError, TypeError:
            return {}
        results = zip(names, _batch.read_each(self.fs._client, names), strict=True)
        return {name: data for name, data in results if isinstance(data, bytes)}

    def __add__(self, other: Any) -> Concatenation:
        return Concatenation([self, other])


class Concatenation:
    """The sum of map-style datasets. Unlike PyTorch's ConcatDataset, it reads each of them in batches."""

    def __init__(self, datasets: list[Any]) -> None:
        self.datasets = datasets
        self.cumulative_sizes = list(accumulate(map(len, datasets)))

    def __len__(self) -> int:
        return self.cumulative_sizes[-1]

    @cached_property
    def paths(self) -> Sequence[str]:
        return PathList((b"", os.fsencode(path)) for dataset in self.datasets for path in dataset.paths)

    def __add__(self, other: Any) -> Concatenation:
        return Concatenation([*self.datasets, other])

    def __getitem__(self, index: SupportsIndex) -> Any:
        part, inner = self._locate(index)
        return self.datasets[part][inner]

    def __getitems__(self, indices: Iterable[SupportsIndex]) -> list[Any]:
        places = [self._locate(index) for index in indices]
        wanted: dict[int, list[int]] = {}
        for part, inner in places:
            wanted.setdefault(part, []).append(inner)
        batches = {part: iter(_fetch(self.datasets[part], inner)) for part, inner in wanted.items()}
        return [next(batches[part]) for part, _ in places]

    def _locate(self, index: SupportsIndex) -> tuple[int, int]:
        position = range(len(self))[operator.index(index)]
        part = bisect_right(self.cumulative_sizes, position)
        return part, position - (self.cumulative_sizes[part - 1] if part else 0)


def _fetch(dataset: Any, indices: list[int]) -> Any:
    batched = getattr(dataset, "__getitems__", None)
    return batched(indices) if batched else [dataset[index] for index in indices]
