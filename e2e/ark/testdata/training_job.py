"""Holds locks, and writes a log and checkpoints until its input ends: DIRECTORY.

It prints the number of each checkpoint, and at last how many lines and checkpoints it has written. Any error ends it.
"""

import fcntl
import os
import select
import sys
from concurrent.futures import ThreadPoolExecutor


def goes_on(pause: float) -> bool:
    return not select.select([sys.stdin], [], [], pause)[0]


def write_log() -> int:
    lines = 0
    with open("log", "ab", buffering=0) as log:
        while goes_on(0.02):
            log.write(b"line %d\n" % lines)
            lines += 1
    return lines


def write_checkpoints() -> int:
    count = 0
    while goes_on(0.2):
        with open("partial", "wb") as checkpoint:
            checkpoint.write(b"%08d" % count * 600_000)
            checkpoint.flush()
            os.fsync(checkpoint.fileno())
        os.rename("partial", f"checkpoint{count}")
        print(f"checkpoint {count}.", flush=True)
        count += 1
    return count


def main() -> None:
    os.chdir(sys.argv[1])
    with open("lock", "wb", buffering=0) as lock, ThreadPoolExecutor() as pool:
        fcntl.flock(lock, fcntl.LOCK_EX)
        fcntl.lockf(lock, fcntl.LOCK_EX)
        lines = pool.submit(write_log)
        checkpoints = write_checkpoints()
        lock.write(b"done")
        print("total", lines.result(), checkpoints)


if __name__ == "__main__":
    main()
