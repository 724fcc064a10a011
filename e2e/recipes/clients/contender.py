"""Contends with kazoo's unmodified recipes, as told on standard input: contender.py SERVERS.

"take RECIPE PATH" starts a contender, which prints "PATH held" when it holds. "release PATH" makes it release.
"""

import os
import sys
import threading

from kazoo.client import KazooClient

RECIPES = {
    "Lock": lambda client, path: client.Lock(path),
    "ReadLock": lambda client, path: client.ReadLock(path),
    "WriteLock": lambda client, path: client.WriteLock(path),
    "Semaphore(1)": lambda client, path: client.Semaphore(path, max_leases=1),
    "Semaphore(2)": lambda client, path: client.Semaphore(path, max_leases=2),
}


def say(path, text):
    os.write(sys.stdout.fileno(), f"{path} {text}\n".encode())


def contend(client, recipe, path, released):
    def hold():
        say(path, "held")
        released.wait()

    if recipe == "Election":
        client.Election(path).run(hold)
    else:
        with RECIPES[recipe](client, path):
            hold()


def main():
    client = KazooClient(sys.argv[1], timeout=10.0)
    client.start(timeout=30)
    releases = {}
    for line in sys.stdin:
        verb, *recipe, path = line.split()
        if verb == "take":
            releases[path] = threading.Event()
            threading.Thread(target=contend, args=(client, recipe[0], path, releases[path]), daemon=True).start()
        else:
            releases[path].set()


main()
