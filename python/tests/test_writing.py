import errno
import gc
import gzip
import io
import signal
import subprocess
import sys
from array import array
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager, suppress

import fsspec
import pytest
from cluster import Agent, wait_until
from gopherwood_ark import ArkFileSystem

OPENERS = {
    "binary": lambda fs, path: fs.open(path, "wb"),
    "text": lambda fs, path: fs.open(path, "w"),
    "gzip": lambda fs, path: fs.open(path, "wb", compression="gzip"),
    "gzip text": lambda fs, path: fs.open(path, "w", compression="gzip"),
    "buffered": lambda fs, path: io.BufferedWriter(fs.open(path, "wb")),
    "own text": lambda fs, path: io.TextIOWrapper(fs.open(path, "wb")),
    "url": lambda _, path: fsspec.open(f"ark://{path}", "wb"),
    "url text": lambda _, path: fsspec.open(f"ark://{path}", "w"),
    "url gzip text": lambda _, path: fsspec.open(f"ark://{path}", "wt", compression="gzip"),
}


@pytest.fixture
def path(fs, root):
    fs.pipe(f"{root}/f", b"old")
    return f"{root}/f"


def write(f):
    f.write("new" if isinstance(f, io.TextIOBase) else b"new")


@pytest.mark.parametrize("how", OPENERS)
def test_close_publishes(fs, root, path, how):
    with OPENERS[how](fs, path) as f:
        write(f)
        f.flush()
        assert fs.cat(f"{root}/*") == {path: b"old"}
    assert (gzip.decompress(fs.cat(path)) if "gzip" in how else fs.cat(path)) == b"new"


@pytest.mark.parametrize("how", OPENERS)
@pytest.mark.parametrize("exception", [KeyError(), KeyboardInterrupt(), SystemExit(1), SystemExit("failed")], ids=repr)
def test_exception_discards(fs, root, path, how, exception, caplog):
    with pytest.raises(type(exception)), OPENERS[how](fs, path) as f:
        write(f)
        raise exception
    del f
    assert fs.cat(f"{root}/*") == {path: b"old"}
    assert [path in message for message in caplog.messages] == [True]


@pytest.mark.parametrize("how", OPENERS)
@pytest.mark.parametrize("exception", [GeneratorExit, SystemExit, lambda: SystemExit(0)])
def test_successful_exit_publishes(fs, path, how, exception, caplog):
    with suppress(GeneratorExit, SystemExit), OPENERS[how](fs, path) as f:
        write(f)
        raise exception()
    assert (gzip.decompress(fs.cat(path)) if "gzip" in how else fs.cat(path)) == b"new"
    assert not caplog.messages


@pytest.mark.parametrize("how", ["binary", "url text"])
def test_exit_from_a_signal_handler_replaces_nothing(fs, root, path, how, caplog):
    old = signal.signal(signal.SIGUSR1, lambda *_: sys.exit(0))
    try:
        for name in (path, f"{root}/g"):
            with pytest.raises(SystemExit), OPENERS[how](fs, name) as f:
                write(f)
                signal.raise_signal(signal.SIGUSR1)
    finally:
        signal.signal(signal.SIGUSR1, old)
    assert fs.cat(f"{root}/*") == {path: b"old", f"{root}/g": b"new"}
    assert path in caplog.text


def test_error_through_other_context_managers(fs, root, path):
    @contextmanager
    def managed():
        f = fs.open(path, "w")
        try:
            yield f
        finally:
            f.close()

    def stacked():
        with ExitStack() as stack:
            write(stack.enter_context(fsspec.open(f"ark://{path}", "w")))
            stack.callback(int, "a cleanup that fails")
            raise KeyError

    def closed():
        with closing(fs.open(path, "wb")) as f:
            try:
                write(f)
                raise KeyError
            finally:
                f.flush()

    def generated():
        with (
            managed() as f,
            suppress(OSError),
        ):
            write(f)
            raise KeyError

    for program in (stacked, closed, generated):
        with pytest.raises((KeyError, ValueError)):
            program()
        assert fs.cat(path) == b"old", program
    with suppress(KeyError):
        f = fs.open(path, "w")
        try:
            with fs.open(path):
                write(f)
                raise KeyError
        finally:
            f.close()
    assert fs.cat(path) == b"new"


@pytest.mark.parametrize("compression", ["gzip", "bz2", "xz", "zip"])
@pytest.mark.parametrize("mode", ["wb", "wt"])
def test_closed_compressor_publishes(fs, path, compression, mode):
    f = fsspec.open(f"ark://{path}", mode, compression=compression).open()
    write(f)
    f.close()
    with fs.open(path, compression=compression) as f:
        assert f.read() == b"new"


@pytest.mark.parametrize("how", ["fs.open(path, 'a')", "fsspec.open('ark://' + path, 'a').open()"])
@pytest.mark.parametrize(
    "program",
    [
        "print('new', file={})",
        "cycle = [{}]; cycle.append(cycle); print('new', file=cycle[0]); del cycle; gc.collect(); os._exit(0)",
        "log = {}; print('new', file=log); raise KeyError",
        "os.log = {}; print('new', file=os.log)",
        "def child(): os.log = {}; print('new', file=os.log)\n"
        "multiprocessing.get_context('fork').Process(target=child).start()",
    ],
    ids=["temporary", "cycle", "failure", "exit", "child"],
)
def test_appended_data_are_never_dropped(fs, path, how, program):
    assert path not in run(program.format(how), path)
    assert fs.cat(path) == b"oldnew\n"


def run(program, path):
    prelude = "import fsspec, gc, multiprocessing, os, sys; fs = fsspec.filesystem('ark'); path = sys.argv[1]\n"
    command = [sys.executable, "-Wignore", "-c", prelude + program, path]
    return subprocess.run(command, capture_output=True, text=True).stderr


def test_generator_that_is_suspended_at_exit(fs, path):
    run("def rows():\n with fs.open(path, 'w') as f:\n  yield f.write('new')\nkept = rows()\nnext(kept)", path)
    assert fs.cat(path) == b"new"


def test_uncompleted_transaction_is_named_without_warnings(fs, path):
    assert path in run("fs.start_transaction(); fs.open(path, 'w').close()", path)
    assert fs.cat(path) == b"old"


def test_quota(cluster, fs, root, path):
    def refused():
        return pytest.raises(OSError, check=lambda error: (error.errno, error.filename) == (errno.EDQUOT, path))

    cluster.run("quota", root, "--bytes", "10MiB")
    for byte in b"ab":
        fs.pipe(path, bytes([byte]) * (6 << 20))
    f = fs.open(path, "wb")
    for call in (lambda: f.write(bytes(11 << 20)), f.close):
        with refused():
            call()
    with fs.open(path, "ab") as log:
        with refused():
            log.write(bytes(5 << 20))
        log.write(b"fits")
    with refused(), fs.open(path, "ab") as log:
        for _ in range(50):
            log.write(bytes(100 << 10))
    assert fs.cat_file(path, 0, (6 << 20) + 4) == b"b" * (6 << 20) + b"fits"


def test_appended_records_stay_whole(cluster, sockets, fs, root):
    def append(letter, socket):
        with ArkFileSystem(socket=socket).open(f"{root}/log", "ab") as log:
            for _ in range(5000):
                log.write(letter * 999 + b"\n")

    with Agent(cluster, sockets / "other.sock") as other, ThreadPoolExecutor(3) as pool:
        list(pool.map(append, [b"a", b"b", b"c"], [None, None, other.socket]))
    assert Counter(fs.cat(f"{root}/log").split()) == {letter * 999: 5000 for letter in (b"a", b"b", b"c")}


@pytest.mark.parametrize("how", OPENERS)
def test_collection_after_an_error_discards(fs, path, how, caplog):
    def forget():
        files = [OPENERS[how](fs, path).__enter__()]
        write(files[0])
        raise KeyError

    with suppress(KeyError):
        forget()
    gc.collect()
    assert path in caplog.text
    assert fs.cat(path) == b"old"


def test_saving_while_an_exception_is_handled(fs, root):
    class SaveOnExit:
        def __enter__(self):
            pass

        def __exit__(self, *_):
            with fsspec.open(f"ark://{root}/exit", "w") as f:
                write(f)

    early = fs.open(f"{root}/early", "w")
    write(early)
    try:
        with SaveOnExit():
            raise KeyError
    except KeyError:
        early.close()
        with fsspec.open(f"ark://{root}/late", "w") as f:
            write(f)
    assert list(fs.cat(f"{root}/*").values()) == [b"new"] * 3


def test_writes_of_all_sizes(fs, path):
    parts = [b"", b"a", array("i", [1, 2]), b"b" * (2 << 20), bytearray(b"c" * 900), memoryview(b"d" * 200)]
    with fs.open(path, "wb", block_size=1000) as f:
        assert [f.write(part) for part in parts] == [len(bytes(part)) for part in parts]
        size = f.tell()
    assert (fs.cat(path), fs.size(path)) == (b"".join(parts), size)
    with pytest.raises(ValueError):
        f.write(b"x")


def test_exclusive_is_decided_at_close(fs, root):
    f = fs.open(f"{root}/f", "xb")
    fs.pipe(f"{root}/f", b"first")
    with pytest.raises(FileExistsError) as caught:
        f.close()
    assert (caught.value.filename, f.closed, fs.cat(f"{root}/f")) == (f"{root}/f", True, b"first")


def test_append(fs, root, path):
    with pytest.raises(KeyError), fs.open(path, "ab") as f:
        assert f.tell() == 3
        f.write(b"1")
        f.flush()
        wait_until(lambda: fs.cat(path) == b"old1")
        f.write(b"2")
        raise KeyError
    assert fs.cat(path) == b"old12"
    with fs.open(f"{root}/new", "a") as f:
        f.write("é")
    assert fs.read_text(f"{root}/new") == "é"


def test_updating_is_refused(fs, path):
    with pytest.raises(NotImplementedError):
        fs.open(path, "r+b")


def test_threads_share_a_file(fs, path):
    with fs.open(path, "wb", block_size=64) as f, ThreadPoolExecutor(4) as pool:
        list(pool.map(f.write, [b"%d\n" % i for i in range(1000)]))
    assert sorted(map(int, fs.cat(path).split())) == list(range(1000))


def test_transaction(fs, root, path):
    with pytest.raises(KeyError), fs.transaction:
        fs.pipe({path: b"new", f"{root}/g": b"g"})
        raise KeyError
    with fs.transaction:
        fs.write_text(path, "new")
        assert fs.cat(f"{root}/*") == {path: b"old"}
    assert fs.cat(f"{root}/*") == {path: b"new"}
    with suppress(SystemExit), fs.transaction:
        with fsspec.open(f"ark://{path}", "wb") as f:
            f.write(b"by URL")
        assert fs.cat(path) == b"new"
        sys.exit()
    assert fs.cat(path) == b"by URL"
