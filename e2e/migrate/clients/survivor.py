"""A kazoo client that is to notice nothing while its servers are exchanged: survivor.py SERVERS NODE WATCHED.

It makes an ephemeral NODE and watches WATCHED. What it prints: "ready SESSION", "saw DATA" for each change of WATCHED,
and for each line that it reads "ok" if its session and its node are still the same, else "bad" and why.
"""

import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss, OperationTimeoutError, SessionExpiredError


def say(*words):
    print(*words, flush=True)


def main():
    servers, node, watched = sys.argv[1:]
    client = KazooClient(servers, timeout=30.0)
    client.start(timeout=30)
    client.create(node, b"mine", ephemeral=True)
    session = client.client_id[0]

    @client.DataWatch(watched)
    def changed(data, _):
        say("saw", (data or b"").decode())

    say("ready", hex(session))
    for _ in sys.stdin:
        while True:
            try:
                stat = client.exists(node)
                break
            except (ConnectionLoss, OperationTimeoutError, SessionExpiredError) as e:
                now = client.client_id  # None while it is not connected
                if now is not None and now[0] != session:
                    say("bad: the session is gone:", repr(e))
                    return
                time.sleep(0.05)
        if stat is None or stat.ephemeralOwner != session:  # the node ends with its session
            say("bad: session", client.client_id, "instead of", hex(session), "node", stat)
        else:
            say("ok")


main()
