"""The connections of this process to one mount or agent."""

import os
from collections import deque
from collections.abc import Callable
from contextlib import suppress
from itertools import count

from . import _limits
from ._channel import Channel
from ._errors import LostError


class Owner:
    """The connection that keeps files open.

    Requests for those files go through other connections, so an interrupted call can close its own.
    """

    def __init__(self, pool: Pool, channel: Channel) -> None:
        self.pool = pool
        self.channel = channel
        self.numbers = count(1)  # for handles
        self.unwanted: deque[int] = deque()  # handles that are closed without commit before the next request

    def close_unwanted(self, channel: Channel) -> None:
        while self.unwanted:
            try:
                handle = self.unwanted.popleft()
            except IndexError:  # another thread was faster
                return
            try:
                channel.request({"op": "close", "handle": handle, "owner": self.channel.key})
            except OSError as error:
                if not error.errno:  # a signal handler has raised it
                    raise
            channel.check_open()


class Pool:
    """Lends a connection to each call. It has no lock, so signal handlers, finalizers and forks can use it."""

    def __init__(self, path: str, *, trusted_only: bool) -> None:
        self._path, self._trusted_only = path, trusted_only
        self._idle: deque[Channel] = deque(maxlen=_limits.MAX_IDLE_CONNECTIONS)  # it closes those that it drops
        self._owner: Owner | None = None  # of new files

    def take(self) -> Channel:
        """Return an idle connection, or make one attempt to connect."""
        with suppress(IndexError):
            return self._idle.pop()
        return Channel(self._path, trusted_only=self._trusted_only)

    def give_back(self, channel: Channel) -> None:
        if channel.reusable:
            self._idle.append(channel)

    def drop_one(self) -> None:
        """Make room for a connection that was made elsewhere."""
        with suppress(IndexError):
            self._idle.pop()

    def use[T](self, channel: Channel, action: Callable[[Channel], T]) -> T:
        """Run an action on a connection that was taken, and give it back."""
        try:
            if owner := self._owner:
                owner.close_unwanted(channel)
            return action(channel)
        except LostError:
            self._idle.clear()  # they are probably lost too
            raise
        finally:
            self.give_back(channel)

    def owner(self, channel: Channel) -> Owner:
        """Return the owner for a file. The connection that was taken becomes the owner if there is none."""
        owner = self._owner
        if owner and not owner.channel.ended():
            self.give_back(channel)
            return owner
        new = Owner(self, channel)
        if self._owner is owner:  # no other thread was faster
            self._owner = new
        return self._owner or new

    def retire(self, owner: Owner) -> None:
        """Give an owner no further files."""
        if self._owner is owner:
            self._owner = None


# These belong to the process, because fsspec makes a file system object for each thread, and keeps it for ever.
_pools: dict[tuple[object, ...], Pool] = {}


def pool_of(path: str, *, trusted_only: bool) -> Pool:
    key = path, trusted_only, os.geteuid(), os.getegid()  # a connection keeps its credentials
    return _pools.get(key) or _pools.setdefault(key, Pool(path, trusted_only=trusted_only))


os.register_at_fork(after_in_child=_pools.clear)
