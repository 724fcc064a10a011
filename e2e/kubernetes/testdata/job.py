"""A training job that verifies samples and writes checkpoints, through the mount and through the Python package.

GET /report waits until each worker has succeeded once more, verifies all acknowledged checkpoints, and returns what has
happened since the last report. As root, the job only tries to write beside and below the mount.
"""

import collections
import contextlib
import http.server
import json
import os
import random
import threading
import time

import fsspec

MOUNT = "/ark/fs"
SAMPLES = 200
fs = fsspec.filesystem("ark", auto_mkdir=True)
acknowledged = []  # path and size
wrong = []


def content(path, size):
    return random.Random(path).randbytes(size)


def verify(path, size, data):
    if data != content(path, size):
        wrong.append(f"{path} has wrong contents, of {len(data)} bytes")


def sample(i):
    return f"/work/data/{i}", 110_000


def read_batch(_):
    batch = dict(sample(i) for i in random.sample(range(SAMPLES), 16))
    for path, data in fs.cat(list(batch)).items():
        verify(path, batch[path], data)


def read_mount(_):
    if len(names := os.listdir(MOUNT + "/work/data")) != SAMPLES:
        wrong.append(f"the directory lists {len(names)} samples")
    path, size = sample(random.randrange(SAMPLES))
    with open(MOUNT + path, "rb") as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        verify(path, size, f.read())


def checkpoint_size(n):
    return 5_000_000 if n % 40 == 0 else 50_000


def write_api(n):
    path = f"/work/api-{n}"
    with fs.open(path, "wb") as f:
        f.write(content(path, checkpoint_size(n)))
    acknowledged.append((path, checkpoint_size(n)))


def write_mount(n):
    path = f"/work/mount-{n}"
    with open(f"{MOUNT}{path}.new", "wb") as f:
        f.write(content(path, checkpoint_size(n)))
    os.rename(f"{MOUNT}{path}.new", MOUNT + path)
    acknowledged.append((path, checkpoint_size(n)))


def write_as_root(n):
    with contextlib.suppress(OSError), open("/ark/beside", "w"):
        wrong.append("root has written beside the mount")
    path = f"/root-{n}"
    with open(MOUNT + path, "wb") as f:
        f.write(content(path, 10))
    acknowledged.append((path, 10))


class Worker(threading.Thread):
    def __init__(self, step):
        super().__init__(name=step.__name__, daemon=True)
        self.step, self.successes, self.pause, self.errors = step, 0, 0.0, collections.Counter()
        self.start()

    def run(self):
        while True:
            began = time.monotonic()
            while not self.attempt():
                time.sleep(0.002)
            self.pause = max(self.pause, time.monotonic() - began)
            self.successes += 1
            time.sleep(0.3)

    def attempt(self):
        try:
            self.step(self.successes)
        except FileNotFoundError as error:
            wrong.append(f"{self.name}: {error}")
        except OSError as error:
            self.errors[f"{self.name}: {error.strerror}"] += 1
        else:
            return True
        return False


class Report(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        for worker, target in [(w, w.successes + 2) for w in workers]:
            while worker.successes < target:
                time.sleep(0.1)
        report = {"Pauses": {}, "Errors": {}}
        for worker in workers:
            report["Pauses"][worker.name], worker.pause = round(worker.pause, 1), 0.0
            errors, worker.errors = worker.errors, collections.Counter()
            report["Errors"].update(errors)
        files = dict(acknowledged)
        paths = list(files)
        for at in range(0, len(paths), 64):
            for path, data in fs.cat(paths[at : at + 64], on_error="return").items():
                if isinstance(data, Exception):
                    wrong.append(f"{path}: {data}")
                else:
                    verify(path, files[path], data)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps({**report, "Files": len(files), "Wrong": wrong[:10]}).encode())


if os.getuid() == 0:
    workers = [Worker(write_as_root)]
else:
    fs.pipe({path: content(path, size) for path, size in map(sample, range(SAMPLES))})
    workers = [Worker(step) for step in (read_batch, read_mount, write_api, write_mount)]
http.server.HTTPServer(("127.0.0.1", 8000), Report).serve_forever()
