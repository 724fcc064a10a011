"""A kazoo client that writes without a pause: writer.py SERVERS NODE.

Each write of NODE names the version that it replaces, so none can be lost or come twice unnoticed. What it prints: "ready
SESSION", and when it has read a line "wrote N, longest gap MS", or "bad" and why.
"""

import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.exceptions import BadVersionError, ConnectionLoss, OperationTimeoutError, SessionExpiredError

UNKNOWN = (ConnectionLoss, OperationTimeoutError, SessionExpiredError)


def say(*words):
    print(*words, flush=True)


class Lost(Exception):
    pass


def settled(client, node, session):
    """The version once nothing of this session's is under way any more."""
    while True:
        now = client.client_id  # None while it is not connected
        if now is not None and now[0] != session:
            raise Lost("the session is gone")
        try:
            client.sync(node)
            return client.exists(node).version
        except UNKNOWN:
            time.sleep(0.01)


def main():
    servers, node = sys.argv[1:]
    client = KazooClient(servers, timeout=30.0)
    client.start(timeout=30)
    client.create(node, b"")
    session = client.client_id[0]
    say("ready", hex(session))
    stop = threading.Event()
    threading.Thread(target=lambda: (sys.stdin.readline(), stop.set()), daemon=True).start()
    version, last, gap = 0, time.monotonic(), 0.0
    try:
        while not stop.is_set():
            try:
                found = client.set(node, str(version + 1).encode(), version=version).version
            except UNKNOWN + (BadVersionError,):
                found = settled(client, node, session)
                if found == version:
                    continue
            if found != version + 1:
                raise Lost(f"version {found} after {version}")
            version, now = found, time.monotonic()
            gap, last = max(gap, now - last), now
        say(f"wrote {version}, longest gap {gap * 1000:.0f}")
    except Lost as e:
        say("bad:", e)


main()
