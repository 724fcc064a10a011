"""Imitates a training job on two mounts of one file system: WRITER_DIR READER_DIR MIB.

Worker processes read every record of memory-mapped shards in shuffled order, twice. Meanwhile checkpoints are written
through the other mount and renamed into place. Every record and every checkpoint that is loaded is verified.
"""

import hashlib
import mmap
import os
import random
import sys
import time
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

SHARDS = 8
WORKERS = 4
EPOCHS = 2
RECORD_BYTES = 50_000  # not a multiple of the page size
MIN_CHECKPOINTS = 3


def content(name: str, size: int) -> bytes:
    block = hashlib.shake_128(name.encode()).digest(1021)
    return (block * (size // len(block) + 1))[:size]


def write_shards(root: Path, records: int) -> None:
    for shard in range(SHARDS):
        with open(root / f"shard-{shard}", "wb") as f:
            for record in range(records):
                f.write(content(f"{shard}/{record}", RECORD_BYTES))


def read_records(root: Path, records: int, worker: int) -> int:
    """Reads this worker's share of each epoch, and returns the number of bytes."""
    total = 0
    for epoch in range(EPOCHS):
        maps = []
        for shard in range(SHARDS):
            with open(root / f"shard-{shard}", "rb") as f:
                maps.append(mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ))
        order = [(shard, record) for shard in range(SHARDS) for record in range(records)]
        random.Random(epoch).shuffle(order)
        for shard, record in order[worker::WORKERS]:
            got = maps[shard][record * RECORD_BYTES : (record + 1) * RECORD_BYTES]
            if got != content(f"{shard}/{record}", RECORD_BYTES):
                raise ValueError(f"epoch {epoch}: record {record} of shard {shard} is wrong")
            total += len(got)
        for m in maps:
            m.close()
    return total


def save_checkpoint(root: Path, step: int, size: int) -> None:
    with open(root / "checkpoint.tmp", "wb") as f:
        f.write(content(f"step {step}", size))
        f.flush()
        os.fsync(f.fileno())
    os.replace(root / "checkpoint.tmp", root / "checkpoint")


def main() -> None:
    writer, reader, total = Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]) << 20
    records, size = total // SHARDS // RECORD_BYTES, total // 16
    write_shards(writer, records)
    save_checkpoint(writer, 0, size)
    began, step = time.monotonic(), 0
    with ProcessPoolExecutor(WORKERS) as pool:
        workers = [pool.submit(read_records, reader, records, worker) for worker in range(WORKERS)]
        while step < MIN_CHECKPOINTS or not all(w.done() for w in workers):
            with open(reader / "checkpoint", "rb") as f:  # opened before it is replaced, and read afterwards
                save_checkpoint(writer, step + 1, size)
                if f.read() != content(f"step {step}", size):
                    raise ValueError(f"checkpoint {step} is wrong")
            step += 1
        read = sum(w.result() for w in workers)
    took = time.monotonic() - began
    print(f"read {read >> 20} MiB of records in {took:.1f} s, beside {step} checkpoints of {size >> 20} MiB")


if __name__ == "__main__":
    main()
