"""Tries kazoo's SASL logins: python sasl.py CONNECT NAME:PASSWORD... prints a line for each with what it may do with /bob.

A login without a password is no login at all. The line is "NAME: " and the node's data, or the name of the error.
"""

import logging
import os
import sys

from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError
from kazoo.protocol.states import KeeperState

LIMIT = 20.0


class Client(KazooClient):
    """Remembers a rejected login.

    kazoo reports a connection before it authenticates. Depending on which thread runs first, a rejection then reaches
    the caller as AuthFailedError, as a closed connection, or as a timeout of start().
    """

    rejected = False

    def _session_callback(self, state):
        if state == KeeperState.AUTH_FAILED:
            self.rejected = True
        super()._session_callback(state)


def attempt(connect, user, password):
    options = {"mechanism": "DIGEST-MD5", "username": user, "password": password} if password else None
    client = Client(connect, timeout=9.0, sasl_options=options)
    try:
        client.start(timeout=LIMIT)
        if user == "bob" and not client.exists("/bob"):
            client.create("/bob", b"bob's", acl=None)
        return client.get("/bob")[0].decode()
    except (KazooException, KazooTimeoutError) as error:
        return "AuthFailedError" if client.rejected else type(error).__name__
    finally:
        client.stop()
        client.close()


if __name__ == "__main__":
    logging.basicConfig(level=logging.CRITICAL)
    for login in sys.argv[2:]:
        user, _, password = login.partition(":")
        print("%s: %s" % (user, attempt(sys.argv[1], user, password)), flush=True)
    os._exit(0)
