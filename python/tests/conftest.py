import itertools
import tempfile
from pathlib import Path

import pytest
from cluster import Agent, Cluster
from gopherwood_ark import ArkFileSystem, _channel, _client, _discovery, _pool

_numbers = itertools.count()


@pytest.fixture(scope="session")
def cluster():
    with tempfile.TemporaryDirectory(prefix="ark-") as directory, Cluster(Path(directory)) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def other_cluster():
    with tempfile.TemporaryDirectory(prefix="ark-") as directory, Cluster(Path(directory), 1) as cluster:
        yield cluster


@pytest.fixture(scope="session")
def shared_agent(cluster):
    with tempfile.TemporaryDirectory(prefix="ark-") as directory, Agent(cluster, f"{directory}/a.sock") as agent:
        yield agent


@pytest.fixture(autouse=True)
def sockets(monkeypatch):
    """The directory for the test's sockets. Discovery sees nothing else. tmp_path can be too long for a socket."""
    with tempfile.TemporaryDirectory(prefix="ark-") as directory:
        monkeypatch.setattr(_discovery, "_USER_DIRECTORY", directory)
        monkeypatch.setattr(_discovery, "_SYSTEM_DIRECTORY", f"{directory}/system")
        monkeypatch.setattr(_client, "_reached", set())
        monkeypatch.setattr(_channel, "_abandoned", {})
        _pool._pools.clear()
        monkeypatch.delenv(_discovery.VARIABLE, raising=False)
        yield Path(directory)
    ArkFileSystem.clear_instance_cache()


@pytest.fixture
def agent(cluster, sockets):
    """An agent that the test may kill."""
    with Agent(cluster, sockets / "agent.sock") as agent:
        yield agent


@pytest.fixture
def fs(request, monkeypatch, sockets):
    """The file system, on the test's own agent if it has one. ark:// URLs use the same instance."""
    agent = request.getfixturevalue("agent" if "agent" in request.fixturenames else "shared_agent")
    monkeypatch.setenv(_discovery.VARIABLE, agent.socket)
    return ArkFileSystem()


@pytest.fixture
def root(fs):
    """A new directory in Ark."""
    path = f"/test-{next(_numbers)}"
    fs.mkdir(path)
    return path


@pytest.fixture
def links(cluster, root, tmp_path):
    """Links in root/links, and their targets in root/real."""
    (tmp_path / "real").mkdir()
    (tmp_path / "real/file").write_bytes(b"data")
    (tmp_path / "links").mkdir()
    (tmp_path / "links/to-file").symlink_to("../real/file")
    (tmp_path / "links/to-dir").symlink_to("../real")
    (tmp_path / "links/broken").symlink_to("nowhere")
    cluster.run("put", "-r", "-T", tmp_path, root)
    return f"{root}/links"


@pytest.fixture
def requests(monkeypatch):
    """The heads of the requests that are sent from now on."""
    heads, request = [], _channel.Channel.request

    def record(channel, head, *args, **kwargs):
        heads.append(head)
        return request(channel, head, *args, **kwargs)

    monkeypatch.setattr(_channel.Channel, "request", record)
    return heads
