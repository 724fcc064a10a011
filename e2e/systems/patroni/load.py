"""Inserts numbers at whichever server is the primary until its input ends, then reads them back: all that were acknowledged must be there.

Arguments: the ports of the servers. It prints the longest time between two acknowledged inserts.
"""

import contextlib
import os
import select
import sys
import time

import psycopg

PAUSE = int(os.environ.get("LOAD_PAUSE_MS", "2")) / 1000


def primary(ports):
    """Returns a connection to the primary, or None."""
    for port in ports:
        with contextlib.suppress(psycopg.Error):
            c = psycopg.connect(host="127.0.0.1", port=port, user="postgres", password="secret", connect_timeout=2, autocommit=True)
            if not c.execute("select pg_is_in_recovery()").fetchone()[0]:
                return c
            c.close()
    return None


def main(ports):
    acked, number, c, last, longest = set(), 0, None, None, 0.0
    told = False
    while True:
        told = told or bool(select.select([sys.stdin], [], [], PAUSE)[0])
        try:
            c = c or primary(ports)
            if c is None:
                continue
            c.execute("create table if not exists load (n int)")
            number += 1
            c.execute("insert into load values (%s)", (number,))
        except psycopg.Error:
            c = None
            continue
        acked.add(number)
        now = time.monotonic()
        longest = max(longest, now - (last or now))
        last = now
        if len(acked) == 1:
            print("READY", flush=True)
        if told:  # and there is a primary
            break
    there = {n for (n,) in c.execute("select n from load")}
    print(f"{len(acked)} rows acknowledged, {len(acked - there)} of them missing; the longest pause was {longest:.1f} s")
    return 1 if acked - there else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
