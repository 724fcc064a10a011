"""Restarts, threads, signals and forks."""

import errno
import gc
import itertools
import multiprocessing
import operator
import os
import resource
import signal
import threading
import time
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress

import pytest
from cluster import PATIENCE, Agent, Cluster, FakeAgent, wait_until
from gopherwood_ark import ArkDataset, ArkFileSystem, _bulk, _channel, _errors, _pool


@pytest.fixture
def path(fs, root):
    fs.pipe(f"{root}/f", b"data")
    return f"{root}/f"


@contextmanager
def forked(action):
    child = multiprocessing.get_context("fork").Process(target=action)
    child.start()
    try:
        yield
        child.join(PATIENCE)
        assert child.exitcode == 0
    finally:
        child.kill()


def call_is_waiting():
    channels = set(_channel._channels) - _channel._abandoned.keys()
    return any(channel._awaits_response and not channel.closed for channel in channels)


def interrupt():
    raise KeyboardInterrupt


@contextmanager
def inside_a_call(agent, handler):
    """Run a signal handler while the block waits for the agent."""

    handled = threading.Lock()

    def send_signal():
        wait_until(call_is_waiting)
        while not handled.locked():  # a signal that arrives just before the system call does not interrupt it
            signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
            time.sleep(0.05)

    def handle(*_):
        if handled.acquire(blocking=False):
            agent.process.send_signal(signal.SIGCONT)
            handler()

    old = signal.signal(signal.SIGUSR1, handle)
    try:
        with agent.frozen(), ThreadPoolExecutor() as pool:
            pool.submit(send_signal)
            yield
    finally:
        signal.signal(signal.SIGUSR1, old)


def test_reads_wait_for_a_restart(agent, fs, root, path):
    with fs.open(path) as f, ThreadPoolExecutor(5) as pool:
        agent.kill()
        calls = [f.read, lambda: fs.cat(path), lambda: fs.size(path), lambda: fs.ls(root, detail=False)]
        futures = [pool.submit(call) for call in [*calls, lambda: ArkFileSystem().cat(path)]]
        agent.start()
        assert [future.result() for future in futures] == [b"data", b"data", 4, [path], b"data"]


def test_read_in_progress_is_repeated(agent, fs, path):
    with ThreadPoolExecutor(1) as pool:
        with agent.frozen():
            data = pool.submit(fs.cat, path)
            wait_until(call_is_waiting)
            agent.restart()
        assert data.result() == b"data"


def test_outage_is_not_absence(agent, root, path):
    fs = ArkFileSystem(timeout=0.01)
    fs.ls(root)
    agent.kill()
    for call in (fs.exists, fs.lexists, fs.isdir, fs.isfile, fs.find, fs.glob, fs.mkdir, lambda p: list(fs.walk(p))):
        with pytest.raises(ConnectionError, match="gave up"):
            call(path)
    with pytest.raises(ConnectionError):
        fs.cat([path], on_error="omit")
    agent.start()
    assert fs.exists(path)


def test_unreachable_servers_are_not_absence(sockets, tmp_path):
    with Cluster(tmp_path, 1) as cluster:
        cluster.run("mkdir", "/d")
        with Agent(cluster, sockets / "a.sock", "--timeout", "1s"), ThreadPoolExecutor(4) as pool:
            fs = ArkFileSystem()
            assert fs.isdir("/d")
            cluster.close()
            futures = [pool.submit(call, "/d") for call in (fs.exists, fs.isdir, fs.isfile, fs.find)]
            assert [future.exception().errno for future in futures] == [errno.EIO] * 4


@pytest.mark.parametrize("change", ["touch", "rm"])
def test_reopened_file_must_be_the_same(agent, fs, path, change):
    with fs.open(path) as f:
        getattr(fs, change)(path)
        agent.restart()
        with pytest.raises(OSError) as caught:
            f.read()
    assert (caught.value.errno, caught.value.filename) == (errno.ESTALE, path)


def test_dead_connection_is_replaced_before_a_change(agent, fs, root, path):
    for change in (lambda: fs.rm_file(path), lambda: fs.pipe(f"{root}/g", b"g")):
        agent.restart()
        change()
    assert fs.cat(f"{root}/*") == {f"{root}/g": b"g"}


def test_change_is_not_repeated(sockets):
    with FakeAgent(sockets / "a.sock") as fake, pytest.raises(ConnectionError, match="may or may not"):
        ArkFileSystem().rm_file("/f")
    assert fake.requests == ["unlink"]


def test_restart_fails_writers(agent, fs, root, path):
    first, second = fs.open(path, "wb", block_size=1), fs.open(f"{root}/g", "wb", block_size=1)
    first.write(b"part")
    second.write(b"part")
    agent.restart()
    for call in (lambda: first.write(b"rest"), second.close):
        with pytest.raises(ConnectionError, match="nothing was published"):
            call()
    with pytest.raises(OSError, match="earlier write failed"):
        first.close()
    assert fs.cat(f"{root}/*") == {path: b"data"}


def test_keyboard_interrupt(agent, fs, root, path):
    with fs.open(path) as f:
        with pytest.raises(KeyboardInterrupt), inside_a_call(agent, interrupt):
            fs.info(root)
        assert (fs.info(path)["type"], f.read()) == ("file", b"data")


def test_signal_handler_and_finalizers_inside_a_call(agent, fs, root, path):
    files = [fs.open(path), fs.open(path, "r"), fs.open(f"{root}/dropped", "wb")]

    def handler():
        files.clear()
        fs.pipe(f"{root}/checkpoint", b"saved")

    with inside_a_call(agent, handler):
        assert fs.cat(path) == b"data"
    assert fs.cat(f"{root}/*") == {path: b"data", f"{root}/checkpoint": b"saved", f"{root}/dropped": b""}


def test_forgotten_files_are_closed(fs, path, requests):
    fs.open(path).read()
    fs.info(path)
    assert [head["op"] for head in requests] == ["open", "read", "close", "stat"]


def connections():
    gc.collect()
    return sum(not channel.closed for channel in list(_channel._channels))


def test_connections_do_not_depend_on_threads_or_files(fs, root):
    before, files = connections(), []
    with ExitStack() as threads:
        for i in range(100):  # each thread gets its own file system object
            thread = threads.enter_context(ThreadPoolExecutor(1))
            files.append(thread.submit(lambda i=i: ArkFileSystem().open(f"{root}/{i}", "wb")).result())
    assert connections() <= before + 1
    for f in files:
        f.close()
    assert len(fs.ls(root)) == 100


@pytest.mark.parametrize("named", [False, True])
def test_limit_is_reported_at_once(agent, fs, path, monkeypatch, named):
    if not named:
        monkeypatch.delenv("GOPHERWOOD_ARK_SOCKET")
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    held = list(_pool._pools.values())  # their connections stay open, but cannot be used
    monkeypatch.setattr(_pool, "_pools", {})
    with suppress(_errors.LimitError):
        for _ in range(10_000):
            with suppress(_errors.UnreachableError):  # the greeting is late on a busy machine
                held.append(_channel.Channel(agent.socket, trusted_only=False))
    with pytest.raises(ConnectionError, match=r"connections.*limit") as caught:
        ArkFileSystem(timeout=1e6).cat(path)
    assert caught.value.errno == errno.EMFILE


@pytest.mark.parametrize("mode", ["wb", "ab"])
@pytest.mark.parametrize("exception", [KeyboardInterrupt, TimeoutError])
def test_interrupt_harms_only_its_call(agent, fs, root, path, mode, exception):
    def handler():
        raise exception

    large = bytearray(b"L" * (2 << 20))
    with fs.open(f"{root}/out", mode, block_size=4) as out, fs.open(path) as f:
        out.write(b"first")
        calls = [lambda: fs.cat(path), f.read, lambda: fs.open(path), lambda: out.write(b"second")]
        for call in [*calls, lambda: out.write(large)]:
            fs.cat(path), out.write(b"<  >")  # so that there is a connection with a buffer, and nothing is pending
            with pytest.raises(exception) as caught, inside_a_call(agent, handler):
                call()
        large[0] = 0
        out.write(b"last")
        assert f.read() == b"data"
    del caught
    assert fs.cat(f"{root}/out").replace(b"<  >", b"") == b"firstsecond" + b"L" * len(large) + b"last"


@pytest.mark.parametrize("change", ["pipe", "rm"])
def test_interrupted_change_does_not_undo_a_later_one(agent, fs, root, change):
    files = {f"{root}/{i}": b"old" for i in range(200)}
    fs.pipe(files)
    with pytest.raises(KeyboardInterrupt), inside_a_call(agent, interrupt):
        fs.pipe(files) if change == "pipe" else _bulk.unlink_all(fs._client, list(map(os.fsencode, files)))
    (abandoned,) = _channel._abandoned
    with fs.open(f"{root}/199", "wb") as f:
        f.write(b"new")
    wait_until(abandoned.ended)
    assert fs.cat(f"{root}/199") == b"new"


def test_signal_handler_uses_the_interrupted_file(agent, fs, root):
    with fs.open(f"{root}/log", "ab") as log:
        log.write(b"1")
        log.flush()
        log.write(b"2")
        with inside_a_call(agent, lambda: log.write(b"3")):
            log.flush()
        log.write(b"4")
        with inside_a_call(agent, lambda: (log.write(b"5"), log.flush())):
            log.flush()
    assert fs.cat(f"{root}/log") == b"12345"


@pytest.mark.parametrize("block_size", [1, 1000], ids=["committing", "sending"])
def test_signal_handler_closes_a_file_that_is_being_closed(agent, fs, path, block_size):
    f = fs.open(path, "wb", block_size=block_size)
    f.write(b"new")
    with inside_a_call(agent, f.close), suppress(OSError):  # its request may find the file closed
        f.close()
    assert fs.cat(path) == b"new"


def test_signal_handler_flushes_between_any_two_steps(fs, root):
    count, flushing = 100_000, []

    def flush(*_):
        if not flushing:
            flushing.append(True)
            log.flush()
            flushing.clear()

    with fs.open(f"{root}/log", "ab", block_size=5000) as log:
        old = signal.signal(signal.SIGALRM, flush)
        signal.setitimer(signal.ITIMER_REAL, 0.002, 0.002)
        try:
            for i in range(count):
                log.write(b"%d\n" % i)
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
            signal.signal(signal.SIGALRM, old)
    assert fs.cat(f"{root}/log") == b"".join(b"%d\n" % i for i in range(count))


def test_appenders_continue_after_orderly_stops(agent, fs, root):
    done = threading.Event()

    def append(number):
        with fs.open(f"{root}/log", "a") as log:
            for step in itertools.count():
                log.write(f"{number} {step}\n")
                log.flush()
                if done.wait(0.001):
                    return step + 1

    with ThreadPoolExecutor(3) as pool, fs.open(f"{root}/idle", "ab") as idle:
        idle.write(b"before")
        idle.flush()
        counts = pool.map(append, range(3))
        try:
            for _ in range(3):
                time.sleep(0.1)
                assert agent.stop() == 0
                agent.start()
        finally:
            done.set()
        counts = list(counts)
        idle.write(b" after")
    lines = [line.split() for line in fs.read_text(f"{root}/log").splitlines()]
    for number, count in enumerate(counts):
        assert [int(step) for who, step in lines if who == str(number)] == list(range(count))
    assert fs.cat(f"{root}/idle") == b"before after"


def test_appender_reports_a_crash_and_continues(agent, fs, path):
    with fs.open(path, "ab") as log:
        log.write(b"1")
        log.flush()
        agent.restart()
        log.write(b"2")
        with pytest.raises(ConnectionError, match="may be missing") as caught:
            log.flush()
        log.write(b"3")
    assert caught.value.filename == path
    assert fs.cat(path) in (b"data123", b"data23")


def test_stop_fails_only_if_a_new_file_is_lost(agent, fs, root, path):
    with fs.open(f"{root}/small", "wb") as small:
        small.write(b"still in this process")
        assert agent.stop() == 0
        agent.start()
    large = fs.open(path, "wb", block_size=1)
    large.write(b"sent")
    assert agent.stop() == 1
    agent.start()
    with pytest.raises(ConnectionError, match="nothing was published"):
        large.close()
    assert fs.cat(f"{root}/*") == {path: b"data", f"{root}/small": b"still in this process"}


def test_stop_fails_if_the_servers_are_gone(sockets, tmp_path):
    with Cluster(tmp_path, 1) as cluster:
        cluster.run("mkdir", "/d")
        with Agent(cluster, sockets / "a.sock", "--timeout", "5s") as agent:
            log = ArkFileSystem(timeout=0.1).open("/d/log", "ab")
            log.write(b"1")
            log.flush()
            cluster.close()
            log.write(b"2")
            log.flush()
            assert agent.stop() == 1
            with pytest.raises(ConnectionError, match="may be missing"):
                log.close()


def test_child_leaves_the_parents_files_alone(fs, root, path):
    reader, writers = fs.open(path), [fs.open(f"{root}/{i}", "wb") for i in range(3)]
    writers += [fs.open(f"{root}/3", "w"), fs.open(f"{root}/4", "ab")]
    for writer in writers:
        writer.write("x" if hasattr(writer, "encoding") else b"x")
    del writer

    def child():
        assert all(channel.closed for channel in _channel._channels)
        assert reader.read() == b"data"
        reader.close()
        with pytest.raises(OSError, match="only the process"):
            writers[0].write(b"y")
        writers[0].close()
        writers[1].discard()
        writers[4].close()
        writers.clear()
        fs.touch(f"{root}/child")

    with forked(child):
        pass
    assert fs.cat(f"{root}/*") == {path: b"data", f"{root}/child": b"", f"{root}/4": b""}
    with reader:
        assert reader.read() == b"data"
    for writer in writers:
        writer.close()
    assert list(fs.cat(f"{root}/[0-4]").values()) == [b"x"] * 5


def test_fork_while_another_thread_is_in_a_call(agent, fs, path):
    def child():
        os.kill(agent.process.pid, signal.SIGCONT)
        assert f.read() == fs.cat(path) == b"data"

    with fs.open(path) as f, ThreadPoolExecutor() as pool, agent.frozen():
        data = pool.submit(f.read)
        wait_until(call_is_waiting)
        with forked(child):
            assert data.result() == b"data"


@pytest.mark.parametrize("method", ["fork", "spawn"])
def test_worker_starts_during_a_restart(agent, fs, path, method):
    dataset = ArkDataset([path], fs=fs)
    agent.kill()
    with ProcessPoolExecutor(1, multiprocessing.get_context(method)) as pool:
        started, item = pool.submit(len, dataset), pool.submit(operator.getitem, dataset, 0)
        assert started.result() == 1
        agent.start()
        assert item.result() == b"data"
