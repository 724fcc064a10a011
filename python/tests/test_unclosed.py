"""Files that a program never closes."""

import gzip
import io
import subprocess
import sys
import tarfile
import zipfile

import pytest

PRELUDE = """\
import atexit, gc, gzip, io, json, logging, multiprocessing, os, pickle, sys, tarfile, threading, zipfile
import concurrent.futures, fsspec
fs = fsspec.filesystem("ark")
path = sys.argv[1]
fork = multiprocessing.get_context("fork")
def save(text="new", to=path): fs.open(to, "w").write(text)
def keep(): os.kept = fs.open(path, "w"); os.kept.write("new")
def child(target): process = fork.Process(target=target); process.start(); process.join(); return process.exitcode
"""


@pytest.fixture
def path(fs, root):
    fs.pipe(f"{root}/f", b"old")
    return f"{root}/f"


def run(program, path):
    return subprocess.run([sys.executable, "-c", PRELUDE + program, path], capture_output=True, text=True)


def succeed(program, path):
    done = run(program, path)
    assert (done.returncode, done.stderr) == (0, "")


def unzip(data):
    return zipfile.ZipFile(io.BytesIO(data)).read("a")


def untar(data):
    return tarfile.open(fileobj=io.BytesIO(data)).getnames()[0].encode()


@pytest.mark.parametrize(
    ("program", "decode"),
    [
        ("save()", bytes),
        ("save(); sys.exit(0)", bytes),
        ("keep()", bytes),
        ("save(); os._exit(0)", bytes),
        ("save(); os.execl('/bin/true', 'true')", bytes),
        ("atexit.register(save)", bytes),
        ("keep()\ntry: sys.exit(1)\nexcept SystemExit as e: assert e.code == 1\nraise SystemExit", bytes),
        ("keep()\ntry: sys.exit(1)\nexcept SystemExit: pass", bytes),
        ("try: 1 / 0\nexcept ZeroDivisionError: save()", bytes),
        ("f = [fs.open(path, 'w')]; f.append(f); f[0].write('new'); del f; gc.collect()", bytes),
        ("atexit.register(lambda: f.write('w')); f = fs.open(path, 'w'); f.write('ne')", bytes),
        ("logging.basicConfig(stream=fs.open(path, 'w'), format='%(message)s'); logging.error('new')", bytes.strip),
        ("f = gzip.open(fs.open(path, 'wb'), 'wt'); f.write('new')", gzip.decompress),
        ("with gzip.open(fs.open(path, 'wb'), 'wb') as f: f.write(b'new')", gzip.decompress),
        ("f = fs.open(path, 'w', compression='gzip'); f.write('new')", gzip.decompress),
        ("fsspec.open('ark://' + path, 'wt', compression='gzip').open().write('new')", gzip.decompress),
        ("z = zipfile.ZipFile(fs.open(path, 'wb'), 'w'); z.writestr('a', 'new')", unzip),
        ("z = fsspec.filesystem('zip', fo='ark://' + path, mode='w'); z.pipe_file('a', b'new'); z.close()", unzip),
        ("t = tarfile.open(fileobj=fs.open(path, 'wb'), mode='w|gz'); t.addfile(tarfile.TarInfo('new'))", untar),
        ("t = tarfile.open(fileobj=fs.open(path, 'wb'), mode='w:gz'); t.addfile(tarfile.TarInfo('new'))", untar),
        ("assert child(save) == 0", bytes),
        ("assert child(keep) == 0", bytes),
        ("def work(): f = fs.open(path, 'w'); f.write('new'); sys.exit(0)\nassert child(work) == 0", bytes),
        ("with fork.Pool(1) as pool: pool.apply(save)", bytes),
    ],
)
def test_success_publishes(fs, path, program, decode):
    succeed(program, path)
    assert decode(fs.cat(path)) == b"new"


@pytest.mark.parametrize(
    "program",
    [
        "save(); raise KeyError",
        "keep(); raise KeyboardInterrupt",
        "keep(); sys.exit(3)",
        "save(); raise SystemExit(1)",
        "keep(); exit(2)",
        "save(); fs.pipe(path + '2', b''); sys.exit('failed')",
        "child(lambda: (keep(), 1 / 0))",
        "child(lambda: (save(), sys.exit(1)))",
        "try: json.dump([1, object()], fs.open(path, 'w'))\nexcept TypeError: pass",
        "try: json.dump([1, object()], fs.open(path, 'w'))\nexcept TypeError as error: pass",
        "try: pickle.dump([1, lambda: 0], fs.open(path, 'wb'))\nexcept Exception: pass",
        "try: fs.open(path, 'w').write(1 / 0)\nexcept ZeroDivisionError: pass",
        "def work(): fs.open(path, 'w').write(1 / 0)\ntry: work()\nexcept ZeroDivisionError: pass",
        "threading.Thread(target=lambda: json.dump([object()], fs.open(path, 'w'))).start()",
    ],
)
def test_failure_keeps_the_old_file(fs, path, program):
    assert f"{path}' was discarded" in run(program, path).stderr
    assert fs.cat(path) == b"old"


@pytest.mark.parametrize(
    "program",
    [
        "save(); assert fs.cat(path) == b'new'",
        "save('newer'); assert fs.ls(os.path.dirname(path))[0]['size'] == 5; save()",
        "save('first'); fs.pipe(path, b'new')",
        "save(to=path + '.tmp'); fs.mv(path + '.tmp', path)",
        "save(); assert child(lambda: sys.exit(fs.cat(path) != b'new')) == 0",
        "first = fs.open(path, 'w'); first.write('first'); keep()",
        "with concurrent.futures.ProcessPoolExecutor(1, fork) as pool:\n"
        " pool.submit(save).result(); assert fs.cat(path) == b'new'",
        "for i in range(70): save(to=path + str(i) if i else path)\nimport posix; posix._exit(0)",
    ],
)
def test_program_sees_its_files_in_order(fs, path, program):
    succeed(program, path)
    assert fs.cat(path) == b"new"


def test_program_sees_its_files_through_links(root, links):
    succeed(f"save(); assert fs.cat('{links}/to-file') == b'new'", f"{root}/real/file")
    succeed(f"save('2'); assert fs.cat('{root}/real/file') == b'2'", f"{links}/to-file")


def test_newer_file_stays(fs, path):
    assert path in run("keep(); fs.pipe(path, b'newer')", path).stderr
    assert fs.cat(path) == b"newer"


def test_renaming_an_open_file_fails_the_program(fs, path):
    done = run("keep(); fs.mv(path, path + '.moved')", path)
    assert (done.returncode, f"{path} could not be stored" in done.stderr) == (1, True)
    assert fs.cat(f"{path}.moved") == b"old"


@pytest.mark.parametrize(
    "program",
    [
        "save('x' * 2000)",
        "fs.open(path, 'a').write('x' * 2000)",
        "sys.exit(child(lambda: save('x' * 2000)))",
        "ready = threading.Event()\n"
        "threading.Thread(target=lambda: (keep(), ready.set(), threading.Event().wait()), daemon=True).start()\n"
        "ready.wait()",
    ],
)
def test_loss_fails_the_program(cluster, fs, root, path, program, tmp_path):
    cluster.run("quota", root, "--bytes", "1KiB")
    done = run(f"os.local = open('{tmp_path}/local', 'w'); os.local.write('kept')\n{program}", path)
    assert (done.returncode, f"{path} could not be stored" in done.stderr) == (1, True)
    assert (fs.cat(path), (tmp_path / "local").read_text()) == (b"old", "kept")
