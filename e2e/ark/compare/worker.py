"""One process of a Python workload; see python.go.

It reads a Task from its input, prints 0 when it is ready, starts at the next line, and prints how many reads it made.
"""

import json
import random
import sys
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path


@dataclass
class Task:
    mount: str
    socket: str  # of Ark's mount; empty: files are read through the mount
    probe: str  # a file outside the data set, to connect with
    ring: str  # a file with the content of all files, which repeats after period bytes
    period: int
    paths: list[str]
    starts: list[int]  # of each file in the ring
    file_bytes: int
    batches: list[list[int]] | None  # this worker's share of an epoch
    values: bool  # the files are the values of a cache
    block: int  # bytes of a random read; 0: read an epoch
    ranges: int  # in a batch of random reads
    seconds: float  # of random reads


class Verifier:
    def __init__(self, task: Task) -> None:
        self.task = task
        self.ring = Path(task.ring).read_bytes()

    def __call__(self, index: int, offset: int, size: int, data: bytes | bytearray) -> None:
        start = (self.task.starts[index] + offset) % self.task.period
        if len(data) != size or not self.ring.startswith(data, start):
            sys.exit(f"{self.task.paths[index]}, offset {offset}: these are not the data that were written")


def batch_reader(task: Task) -> Callable[[list[int]], list[bytes]]:
    if task.socket:
        from gopherwood_ark import ArkDataset, ArkFileSystem

        fs = ArkFileSystem(socket=task.socket)
        ArkDataset([task.probe], fs=fs).__getitems__([0])
        read_batch: Callable[[list[int]], list[bytes]] = ArkDataset(task.paths, fs=fs).__getitems__
        return read_batch

    def read(index: int) -> bytes:
        with open(task.mount + task.paths[index], "rb") as file:
            return file.read()

    return lambda indices: [read(index) for index in indices]


def prepare_epoch(task: Task) -> Callable[[], int]:
    read_batch, verify = batch_reader(task), Verifier(task)

    def run() -> int:
        done = 0
        for batch in task.batches or []:
            for index, data in zip(batch, read_batch(batch), strict=True):
                verify(index, 0, task.file_bytes, data)
            done += len(batch)
        return done

    return run


def prepare_ranges(task: Task) -> Callable[[], int]:
    from gopherwood_ark import ArkFileSystem

    fs, verify = ArkFileSystem(socket=task.socket), Verifier(task)
    fs.cat_ranges([task.probe], [0], [1])
    paths, offsets = [task.paths[0]] * task.ranges, range(0, task.file_bytes, task.block)

    def run() -> int:
        done, end = 0, time.monotonic() + task.seconds
        while time.monotonic() < end:
            starts = random.choices(offsets, k=task.ranges)
            ends = [start + task.block for start in starts]
            for start, data in zip(starts, fs.cat_ranges(paths, starts, ends), strict=True):
                verify(0, start, task.block, data)
            done += task.ranges
        return done

    return run


def prepare_values(task: Task) -> Callable[[], int]:
    from gopherwood_ark import ArkFileSystem

    fs, verify, batches = ArkFileSystem(socket=task.socket), Verifier(task), task.batches or []
    fs.has_values([task.probe])
    buffers = [bytearray(b"-" * task.file_bytes) for _ in range(max(map(len, batches), default=0))]

    def run() -> int:
        for batch in batches:
            sizes = fs.get_values([task.paths[index] for index in batch], buffers[: len(batch)])
            for index, size, data in zip(batch, sizes, buffers, strict=False):
                verify(index, 0, size or 0, data)
        return sum(map(len, batches))

    return run


def main() -> None:
    task = Task(**json.loads(sys.stdin.readline()))
    prepare = prepare_values if task.values else prepare_ranges if task.block else prepare_epoch
    run = prepare(task)
    print(0, flush=True)
    sys.stdin.readline()
    print(run(), flush=True)
    sys.stdin.read()  # the process must stay until its CPU time has been read


if __name__ == "__main__":
    main()
