"""Opens files and prints "ready". When its input ends it writes, and exits without closing them: TEXT FILE..."""

import os
import sys


def main() -> None:
    text, *paths = sys.argv[1:]
    files = [os.open(path, os.O_WRONLY | os.O_CREAT) for path in paths]
    print("ready", flush=True)
    sys.stdin.read()
    for fd in files:
        os.write(fd, text.encode())
    print("written", flush=True)


if __name__ == "__main__":
    main()
