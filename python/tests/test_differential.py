"""Random operations, on Ark and on fsspec's local file system. Only what the guide lists may differ.

SEEDS and START select other seeds.
"""

import os
import random
import signal
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from glob import has_magic

import fsspec
import pytest
from gopherwood_ark import ArkDataset, ArkFileSystem

START = int(os.environ.get("START") or 0)
SEEDS = range(START, START + int(os.environ.get("SEEDS") or 4))
STEPS = 150

NAMES = ["a", "b", "a.b", "a b", "é", "a#?%20", "a[1]", "a\nb", os.fsdecode(b"\xff"), "to-file", "to-dir", "broken"]
LINKS = {"to-file": "../shared/file", "to-dir": "../shared", "broken": "nowhere"}
SIZES = [0, 1, 100, 5000, 300_000, 1_200_000]


class Side:
    """One file system. Paths in arguments and results are relative to top."""

    def __init__(self, fs, top, scratch):
        self.fs, self.top, self.scratch = fs, top, scratch
        self.is_ark = isinstance(fs, ArkFileSystem)

    def relative(self, paths):
        return sorted(path.removeprefix(self.top) for path in paths)

    def describe(self, info):
        size = info["size"] if info["type"] == "file" else None
        return info["name"].removeprefix(self.top), info["type"], info["islink"], size

    def tests(self, p):
        return [test(self.top + p) for test in (self.fs.exists, self.fs.lexists, self.fs.isdir, self.fs.isfile)]

    def info(self, p):
        return self.describe(self.fs.info(self.top + p))

    def ls(self, p):
        return sorted(map(self.describe, self.fs.ls(self.top + p, detail=True)))

    def find(self, p):
        return self.relative(self.fs.find(self.top + p, withdirs=True))

    def glob(self, pattern):
        return self.relative(self.fs.glob(self.top + pattern))

    def cat(self, p, start, end):
        if self.is_ark:
            return self.fs.cat_file(self.top + p, start, end)
        return self.fs.cat_file(self.top + p)[start:end]  # its own ranges fail if they are reversed

    def read(self, p, start, size):
        with self.fs.open(self.top + p) as f:
            f.seek(start)
            return f.read(size), f.readline(), f.tell()

    def samples(self, p):
        if self.is_ark:
            return self.relative(ArkDataset(self.top + p, fs=self.fs).paths)
        paths = [f"{d}/{name}" for d, _, names in os.walk(self.top + p, followlinks=True) for name in names]
        if not paths or not all(map(os.path.exists, paths)):
            raise FileNotFoundError
        return self.relative(paths)

    def write(self, p, mode, parts):
        with self.fs.open(self.top + p, mode) as f:
            return [f.write(part) for part in parts], mode == "ab" or f.tell()  # a local appender rewinds

    def pipe(self, p, data):
        self.fs.pipe(self.top + p, data)

    def mkdir(self, p):
        self.fs.mkdir(self.top + p, create_parents=False)

    def makedirs(self, p):
        self.fs.makedirs(self.top + p, exist_ok=True)

    def rmdir(self, p):
        self.fs.rmdir(self.top + p)

    def rm_file(self, p):
        self.fs.rm_file(self.top + p)

    def rm(self, p):
        if not self.is_ark and os.path.islink(self.top + p):  # older versions fail for a link to a directory
            return self.rm_file(p)
        self.fs.rm(self.top + p, recursive=True)

    def mv(self, p, q):
        self.fs.mv(self.top + p, self.top + q, recursive=True)

    def cp(self, p, q):
        self.fs.cp(self.top + p, self.top + q, recursive=True)

    def round_trip(self, p, q):
        """Get a tree, and put it elsewhere."""
        self.scratch += "x"
        self.fs.get(self.top + p, self.scratch, recursive=True)
        self.fs.put(self.scratch, self.top + q, recursive=True)

    def picture(self):
        infos = self.fs.find(self.top, withdirs=True, detail=True).values()
        return [(self.describe(i), i["type"] == "file" and self.fs.cat_file(i["name"])) for i in infos]


class Generator:
    """Chooses operations by the state of the local side."""

    def __init__(self, rng, home, local):
        self.rng, self.home, self.local = rng, home, local

    def path(self):
        path = self.home
        while True:
            here = self.local.top + path
            existing = sorted(os.listdir(here)) if os.path.isdir(here) else []
            path += "/" + self.rng.choice(existing if existing and self.rng.random() < 0.6 else NAMES)
            if self.rng.random() < (0.4 if os.path.isdir(self.local.top + path) else 0.95):
                return path

    def data(self):
        return self.rng.randbytes(self.rng.choices(SIZES, [5, 5, 5, 5, 1, 1])[0])

    def reading(self):
        rng, p = self.rng, self.path()
        here = self.local.top + p
        choices = [("tests", p), ("info", p), ("ls", p), ("find", p)]
        choices += [("read", p, rng.randrange(200), rng.choice(SIZES))]
        choices += [("cat", p, rng.choice([None, 3, -50]), rng.choice([None, 70, -1]))]
        choices += [("glob", f"{self.home}/{rng.choice(['*', '*/a*', '**/?', '[ab]/**'])}")]
        return rng.choice(choices + [("samples", p)] * os.path.isdir(here))

    def changing(self):
        rng, p, q = self.rng, self.path(), self.path()
        source, target = self.local.top + p, self.local.top + q
        choices = [("mkdir", p), ("makedirs", p), ("rmdir", p), ("rm_file", p)]
        choices += [("write", p, "xb", [self.data()])]
        choices += [("write", p, mode, [self.data(), self.data()]) for mode in ("wb", "ab")]
        choices += [("pipe", p, self.data())]
        if os.path.lexists(source) or not has_magic(p):  # otherwise it is a pattern
            choices += [("rm", p)]
        apart = os.path.realpath(source) not in os.path.realpath(target)
        if apart and os.path.exists(source) and not os.path.lexists(target) and os.path.isdir(os.path.dirname(target)):
            if not self.has_links(source):  # they would point elsewhere
                choices += [("mv", p, q)] * 2
            # The local side takes it for a pattern, and does not enter links.
            if not has_magic(p) and not self.has_links(source, lambda link: not os.path.isfile(link)):
                choices += [("cp", p, q), ("round_trip", p, q)]
        return rng.choice(choices)

    def has_links(self, top, which=bool):
        below = [f"{d}/{name}" for d, dirs, files in os.walk(top) for name in dirs + files]
        return any(os.path.islink(p) and which(p) for p in [top, *below])


def outcome(side, name, *args):
    try:
        return getattr(side, name)(*args)
    except OSError as error:
        return type(error)


def compare(seed, home, ark, local, perform=outcome):
    generator = Generator(random.Random(f"{seed} {home}"), home, local)
    for step in range(STEPS):
        changes = generator.rng.random() < 0.5
        operation = generator.changing() if changes else generator.reading()
        got, want = (outcome if changes else perform)(ark, *operation), outcome(local, *operation)
        assert got == want, f"seed {seed}, {home}, step {step}: {operation!r:.200}"


class Interrupter:
    """Raises KeyboardInterrupt in the main thread, at a random moment of a call."""

    def __init__(self, rng):
        self.rng, self.count = rng, 0

    def _handle(self, _, frame):
        # Python ignores an exception in a finalizer, and the files of the test itself are not at issue.
        stack = []
        while frame:
            stack.append(frame.f_code.co_name)
            frame = frame.f_back
        if "_attempt_once" in stack and not {"__del__", "release_later", "_remove"} & set(stack):
            raise KeyboardInterrupt

    def _attempt_once(self, call):
        signal.setitimer(signal.ITIMER_REAL, self.rng.uniform(1e-5, 1e-3))
        return call()

    def __call__(self, call):
        """Return the result of a call in a list, or an empty one if it was interrupted."""
        old = signal.signal(signal.SIGALRM, self._handle)
        try:
            return [self._attempt_once(call)]
        except KeyboardInterrupt:
            self.count += 1
            return []
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
            signal.signal(signal.SIGALRM, old)


@pytest.mark.parametrize("seed", SEEDS)
def test_like_the_local_file_system(cluster, fs, root, tmp_path, seed):
    top, homes = tmp_path / "top", [f"/{i}" for i in range(4)]
    for home in homes:
        (top / home[1:] / "shared").mkdir(parents=True)
        (top / home[1:] / "shared/file").write_bytes(b"line\n" * 50)
        (top / home[1:] / "work").mkdir()
        for link, target in LINKS.items():
            (top / home[1:] / "work" / link).symlink_to(target)
    cluster.run("put", "-r", "-T", top, root)

    def sides(name):
        local = fsspec.filesystem("file", auto_mkdir=False)
        return Side(fs, root, f"{tmp_path}/ark-{name}"), Side(local, str(top), f"{tmp_path}/local-{name}")

    rng = random.Random(seed)
    interrupted = Interrupter(rng)
    written = {"/new": bytearray(), "/log": bytearray()}
    with (
        ThreadPoolExecutor(len(homes)) as pool,
        fs.open(f"{root}/new", "wb", block_size=1000) as new,
        fs.open(f"{root}/log", "ab", block_size=1000) as log,
    ):

        def perform(side, *operation):
            """Also write to two files that stay open. An interrupted write is made completely, or not at all."""
            for f, model in zip((new, log), written.values(), strict=True):
                data = rng.randbytes(rng.choices([300, 3000, 1 << 20], [10, 10, 1])[0])
                finished = interrupted(partial(f.write, data))
                assert f.tell() in (len(model) + len(data), len(model) + len(data) * len(finished))
                model += data[: f.tell() - len(model)]
            return (interrupted(partial(outcome, side, *operation)) or [outcome(side, *operation)])[0]

        others = [pool.submit(compare, seed, f"{home}/work", *sides(home[1:])) for home in homes[1:]]
        compare(seed, f"{homes[0]}/work", *sides("main"), perform)
        for other in others:
            other.result()
    for name, data in written.items():
        (top / name[1:]).write_bytes(data)
    ark, local = sides("end")
    assert ark.picture() == local.picture()
    assert interrupted.count > 0
