"""Creates two files in a directory and removes one of them, again and again until its input is closed: DIR."""

import os
import select
import sys
from pathlib import Path

directory = Path(sys.argv[1])
rounds = 0
while not select.select([sys.stdin], [], [], 0.02)[0]:
    (directory / f"removed{rounds}").write_text("removed")
    (directory / f"kept{rounds}").write_text(str(rounds))
    (directory / f"removed{rounds}").unlink()
    print(f"round {rounds}.", flush=True)
    rounds += 1
os.fsync(os.open(directory, os.O_RDONLY))  # reports a deferred change that was lost
print("total", rounds)
