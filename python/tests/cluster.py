"""Real servers, agents and mounts for the tests, and a stand-in for an agent that misbehaves."""

import json
import os
import random
import signal
import socket
import struct
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress

PATIENCE = 60  # seconds until a test fails

# Children die with the thread that started them, so that a test run that is killed leaves none behind.
_starter = ThreadPoolExecutor(1)


def binary():
    path = os.environ.get("GOPHERWOOD_E2E_BINARY")
    assert path, "set GOPHERWOOD_E2E_BINARY to the gopherwood program, or run make python"
    return os.path.abspath(path)


def wait_until(condition):
    deadline = time.monotonic() + PATIENCE
    while not condition():
        assert time.monotonic() < deadline, "the condition never held"
        time.sleep(0.01)


def free_port():
    """Return a free port whose successor is free too, below those that the kernel hands out."""
    while True:
        port = random.SystemRandom().randrange(20000, 32000, 2)
        with (
            suppress(OSError),
            socket.create_server(("127.0.0.1", port)),
            socket.create_server(("127.0.0.1", port + 1)),
        ):
            return port


class Process:
    def __init__(self, *args):
        self.command = ["setpriv", "--pdeathsig", "KILL", binary(), "ark", *map(str, args)]
        self.command += ["--log-level", "error"]
        self.process = None

    def start(self):
        self.process = _starter.submit(subprocess.Popen, self.command, stdout=subprocess.DEVNULL).result()

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self):
        """Stop it in order, and return its exit code."""
        self.process.terminate()
        return self.process.wait(PATIENCE)

    def restart(self):
        self.kill()
        self.start()

    @contextmanager
    def frozen(self):
        self.process.send_signal(signal.SIGSTOP)
        os.waitpid(self.process.pid, os.WUNTRACED)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()


class Agent(Process):
    def __init__(self, cluster, path, *args, command="agent"):
        self.socket = str(path)
        super().__init__(command, "--servers", cluster.addresses, "--socket", path, *args)

    def start(self):
        super().start()
        wait_until(self._listens)

    def _listens(self):
        assert self.process.poll() is None, f"{self.command} has exited"
        with socket.socket(socket.AF_UNIX) as probe:
            return probe.connect_ex(self.socket) == 0


class Mount(Agent):
    def __init__(self, cluster, path, directory, *args):
        self.directory = directory
        super().__init__(cluster, path, directory, *args, command="mount")

    def start(self):
        super().start()
        wait_until(lambda: os.path.ismount(self.directory))

    def kill(self):
        super().kill()
        subprocess.run(["fusermount3", "-u", "-z", "-q", self.directory], check=False)


class Volume(Agent):
    """A mount for containers. Its socket is that of the read-only volume."""

    def __init__(self, cluster, directory):
        self.directory, self.socket = directory, f"{directory}/read-only/run/ark.sock"
        Process.__init__(self, "mount", "--for-containers", directory, "--servers", cluster.addresses)

    def __exit__(self, *_):
        super().__exit__()
        subprocess.run(["umount", "-l", self.directory], check=True)


class Cluster(ExitStack):
    def __init__(self, directory, size=3):
        super().__init__()
        self.directory = directory
        ports = set()
        while len(ports) < size:
            ports.add(free_port())
        addresses = {i: f"127.0.0.1:{port}" for i, port in enumerate(ports, 1)}
        self.addresses = ",".join(addresses.values())
        masters = ",".join(f"{i}={address}" for i, address in addresses.items())
        self.servers = [
            Process("serve", "--id", i, "--masters", masters, "--data-dir", directory / str(i), "--admin-port", 0)
            for i in addresses
        ]
        for server in self.servers:
            self.enter_context(server)

    def run(self, *args):
        command = [binary(), "ark", *map(str, args), "--servers", self.addresses]
        return subprocess.run(command, check=True, stdout=subprocess.PIPE, timeout=PATIENCE).stdout


class FakeAgent:
    """Greets each caller, records its first request, and hangs up."""

    def __init__(self, path, **greeting):
        self.socket = str(path)
        self.greeting = {"version": 1, "revision": 3, "file_system": "7", "servers": ["fake:1"], **greeting}
        self.greeted = 0
        self.requests = []
        self._listener = socket.create_server(self.socket, family=socket.AF_UNIX)
        self._thread = threading.Thread(target=self._accept, daemon=True)
        self._thread.start()

    def _accept(self):
        with suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=self._listener.accept()[:1], daemon=True).start()

    def _serve(self, caller):
        with caller, suppress(OSError):
            head = json.dumps(self.greeting).encode()
            caller.sendall(struct.pack("<II", len(head), 0) + head)
            self.greeted += 1
            if frame := caller.recv(1 << 16):
                self.requests.append(json.loads(frame[8 : 8 + struct.unpack_from("<I", frame)[0]])["op"])

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._listener.shutdown(socket.SHUT_RDWR)
        self._thread.join()
        self._listener.close()
