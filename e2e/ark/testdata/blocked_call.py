"""Makes a call that is expected to block, and gets SIGALRM a second later: CALL handled|fatal FILE.

It prints "ready" when the file is open, and makes the call when its input ends.
"""

import fcntl
import os
import signal
import sys
from types import FrameType


class AlarmError(Exception):
    """Keeps Python from repeating the interrupted call."""


def on_alarm(_number: int, _frame: FrameType | None) -> None:
    raise AlarmError


def main() -> None:
    call, disposition, path = sys.argv[1:]
    fd = os.open(path, os.O_RDWR if call == "fsync" else os.O_RDONLY)
    if disposition == "handled":
        signal.signal(signal.SIGALRM, on_alarm)
    print("ready", flush=True)
    sys.stdin.read()
    signal.alarm(1)
    try:
        if call == "flock":
            fcntl.flock(fd, fcntl.LOCK_EX)
        elif call == "open":
            os.open(path, os.O_RDONLY)
        elif call == "read":
            os.read(fd, 4096)
        else:
            os.write(fd, b"dirty")
            os.fsync(fd)
        result = "the call did not block"
    except AlarmError:
        result = "interrupted"
    except OSError as error:
        result = str(error)
    print("result:", result, flush=True)


if __name__ == "__main__":
    main()
