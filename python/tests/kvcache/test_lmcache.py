"""Two LMCache servers on two mounts share a cache directory. LMCache's own mock engine stands in for a GPU."""

import json
import os
import random
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path

import pytest
from cluster import PATIENCE, Cluster, Mount, free_port, wait_until

os.environ["LMCACHE_TRACK_USAGE"] = "false"  # before LMCache is imported; it would report to its makers

from lmcache.cli.commands.bench.server_bench.client import ServerBenchClient
from lmcache.cli.commands.bench.server_bench.config import BenchConfig

CHUNK_TOKENS, CHUNK_BYTES = 256, 1 << 20
SHAPE = "(2,64,16,4,64):float16:4"  # K and V, blocks, tokens in a block, heads and their size; type; layers
CHUNKS = 2  # of a prompt
CAPACITY = 8  # prompts
TURNOVERS = 5


@contextmanager
def server(directory, name, log):
    """Run a server with the guide's adapter, and yield its port. It keeps no chunks in memory, so each hit is Ark's."""
    adapter = {"type": "fs", "base_path": str(directory), "relative_tmp_dir": f"tmp-{name}", "shared": True}
    port = free_port()
    command = ["setpriv", "--pdeathsig", "KILL", Path(sys.executable).with_name("lmcache"), "server"]
    command += ["--l1-size-gb", "0.125", "--eviction-policy", "LRU", "--l2-adapter", json.dumps(adapter)]
    command += ["--l2-store-policy", "skip_l1", "--no-l1-use-lazy", "--disable-observability"]
    command += ["--host", "127.0.0.1", "--port", str(port), "--http-host", "127.0.0.1", "--http-port", str(port + 1)]
    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:

        def listens():
            assert process.poll() is None, log.read_text()
            with socket.socket() as probe:
                return probe.connect_ex(("127.0.0.1", port + 1)) == 0

        try:
            wait_until(listens)
            yield port
        finally:
            process.kill()


class Host:
    """An inference engine, its LMCache server and their mount. Prompts are known by their number."""

    def __init__(self, stack, cluster, directory, number):
        directory.mkdir()
        mount = stack.enter_context(Mount(cluster, directory / "mount.sock", directory / "mnt"))
        self.cache, self.log = mount.directory / "kv", directory / "lmcache.log"
        port = stack.enter_context(server(self.cache, number, self.log))
        config = BenchConfig(
            rpc_url=f"tcp://127.0.0.1:{port}",
            http_url="",
            mode="cpu",
            transfer_mode="lmcache_driven",
            tp_size=1,
            use_mla=False,
            num_tokens=CHUNKS * CHUNK_TOKENS,
            kvcache_shape_spec=SHAPE,
            num_blocks=64,
            block_size=16,
            transfer_timeout_s=PATIENCE,
        )
        self.engine = stack.enter_context(closing(ServerBenchClient(config, print, number)))
        self.engine.start()

    @contextmanager
    def _request(self, prompt):
        tokens = random.Random(prompt).choices(range(50_000), k=CHUNKS * CHUNK_TOKENS)
        request = self.engine.create_request(prompt, os.urandom(8).hex(), "test", token_ids=tokens)
        try:
            yield request
        finally:
            self.engine.release_request(request)

    def _checksums(self, request, tokens, operation):
        return self.engine.compute_checksums(request, 0, tokens, operation=operation)[0]

    def put(self, prompt):
        """Store a prompt's KV tensors, and return the checksums of their chunks. The server writes them later."""
        with self._request(prompt) as request:
            self.engine.fill_deterministic_kv(request)
            assert self.engine.store(request, 0, request.num_full_tokens).succeeded
            return self._checksums(request, request.num_full_tokens, "store")

    def get(self, prompt):
        """Retrieve the chunks at the start of a prompt that are cached, and return their checksums."""
        with self._request(prompt) as request:
            found = self.engine.lookup(request)
            assert found.succeeded, found.error
            if not (tokens := found.hit_chunks * CHUNK_TOKENS):
                return []
            self.engine.zero_destination(request, 0, tokens)
            assert self.engine.retrieve(request, 0, tokens).succeeded
            return self._checksums(request, tokens, "retrieve")

    def await_hit(self, prompt, checksums):
        def complete():
            got = self.get(prompt)
            assert got == checksums[: len(got)], f"prompt {prompt} has wrong data"
            return len(got) == CHUNKS

        wait_until(complete)

    def files(self):
        return sorted(path.name for path in self.cache.glob("*.data"))

    def complaints(self):
        """Return what the server has logged about failed or incomplete file operations, which it turns into misses."""
        signs = ("Traceback", "LMCache ERROR", "Incomplete read")
        return [line for line in self.log.read_text().splitlines() if any(sign in line for sign in signs)]


@pytest.fixture(scope="module")
def hosts():
    if not os.access("/dev/fuse", os.R_OK | os.W_OK):
        pytest.skip("missing prerequisite: /dev/fuse")
    with ExitStack() as stack:
        directory = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="ark-")))
        cluster = stack.enter_context(Cluster(directory))
        cluster.run("mkdir", "/kv")
        cluster.run("cache", "/kv", "--bytes", CAPACITY * CHUNKS * CHUNK_BYTES)
        yield [Host(stack, cluster, directory / f"host-{number}", number) for number in range(2)]


def await_eviction(hosts):
    wait_until(lambda: all(len(host.files()) == CAPACITY * CHUNKS for host in hosts))


def test_turnovers(hosts):
    """Each prompt is put through one host and found through the other, until it is evicted."""
    checksums = []
    for prompt in range((1 + TURNOVERS) * CAPACITY):
        writer, reader = hosts[prompt % 2], hosts[1 - prompt % 2]
        assert reader.get(prompt) == []
        checksums.append(writer.put(prompt))
        reader.await_hit(prompt, checksums[prompt])
    await_eviction(hosts)
    assert {(hosts[0].cache / name).stat().st_size for name in hosts[0].files()} == {CHUNK_BYTES}

    # Reads are reported with a delay, so the order of use is only approximate around the limit.
    for host in hosts:
        got = [host.get(prompt) for prompt in range(len(checksums))]
        assert got[:CAPACITY] == [[]] * CAPACITY
        assert got[-1] == checksums[-1]
        assert got == [want[: len(one)] for one, want in zip(got, checksums, strict=True)]

    assert hosts[0].put(0) == checksums[0]
    hosts[1].await_hit(0, checksums[0])
    assert [host.complaints() for host in hosts] == [[], []]


def test_both_hosts_put_the_same_prompts(hosts):
    """Without a temporary directory for each host, both would write the same temporary file."""
    with ThreadPoolExecutor(len(hosts)) as pool:
        for prompt in range(1000, 1000 + 2 * CAPACITY):
            first, second = pool.map(Host.put, hosts, [prompt] * len(hosts))
            assert first == second
            for host in hosts:
                host.await_hit(prompt, first)
    await_eviction(hosts)
    assert [host.complaints() for host in hosts] == [[], []]
