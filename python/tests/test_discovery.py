import os
import pickle
import socket
from concurrent.futures import ThreadPoolExecutor

import pytest
from cluster import Agent, FakeAgent, wait_until
from gopherwood_ark import ArkFileSystem

FOREVER = 1e6  # as a timeout: the call must not wait for it


def chosen(fs):
    fs.ls("/")
    return fs._client.read(lambda channel: channel.path)


def test_none(sockets):
    with socket.socket(socket.AF_UNIX) as dead:
        dead.bind(f"{sockets}/dead.sock")
    with (
        FakeAgent(sockets / "closed.sock", errno=13, error="start it with --allow-other"),
        FakeAgent(sockets / "new.sock", version=2),
        FakeAgent(sockets / "old.sock", revision=2),
        pytest.raises(ConnectionError) as caught,
    ):
        ArkFileSystem(timeout=FOREVER).exists("/")
    for part in ("gopherwood ark agent", "dead.sock", "closed.sock", "--allow-other", "version 2", "older than 0.6.0"):
        assert part in str(caught.value)
    with pytest.raises(ConnectionError, match=r"missing\.sock.*gopherwood ark agent"):
        ArkFileSystem(socket=sockets / "missing.sock", timeout=FOREVER).exists("/")


def test_option_then_variable_then_directories(cluster, shared_agent, sockets, monkeypatch):
    (sockets / "system").mkdir()
    with Agent(cluster, sockets / "system/a.sock") as agent:
        assert chosen(ArkFileSystem(skip_instance_cache=True)) == agent.socket
        monkeypatch.setenv("GOPHERWOOD_ARK_SOCKET", shared_agent.socket)
        assert chosen(ArkFileSystem()) == shared_agent.socket
        assert chosen(ArkFileSystem(socket=agent.socket)) == agent.socket


def test_writable_is_preferred(cluster, sockets):
    with Agent(cluster, sockets / "a.sock", "--read-only"), Agent(cluster, sockets / "b.sock") as writable:
        fs = ArkFileSystem()
        assert chosen(fs) == writable.socket
        writable.kill()
        assert chosen(fs) == f"{sockets}/a.sock"
        fs.makedirs("/", exist_ok=True)
        with pytest.raises(OSError, match="Read-only"):
            fs.touch("/writable")
        writable.start()
        fs.touch("/writable")


def test_frozen_process_is_skipped(agent, sockets):
    with socket.create_server(f"{sockets}/0.sock", family=socket.AF_UNIX):
        assert chosen(ArkFileSystem()) == agent.socket


def test_several_file_systems(cluster, other_cluster, agent, sockets):
    pinned = ArkFileSystem(skip_instance_cache=True)
    pinned.ls("/")
    with Agent(other_cluster, sockets / "0.sock") as other:
        with pytest.raises(ConnectionError, match="several") as caught:
            ArkFileSystem(timeout=FOREVER).ls("/")
        for part in (agent.socket, cluster.addresses, other.socket, other_cluster.addresses, "GOPHERWOOD_ARK_SOCKET"):
            assert part in str(caught.value)
        assert chosen(pickle.loads(pickle.dumps(pinned))) == agent.socket


def test_another_file_system_is_refused(other_cluster, agent):
    named, discovered = ArkFileSystem(socket=agent.socket, timeout=FOREVER), ArkFileSystem(timeout=0.1)
    assert named.fsid == discovered.fsid
    pickled = pickle.dumps(named)
    agent.kill()
    with Agent(other_cluster, agent.socket):
        ArkFileSystem.clear_instance_cache()
        assert ArkFileSystem(socket=agent.socket, timeout=FOREVER).fsid != named.fsid
        for fs in (named, discovered, pickle.loads(pickled)):
            with pytest.raises(ConnectionError, match=named.fsid.removeprefix("ark-")):
                fs.ls("/")


def test_waits_until_the_file_system_is_known(sockets):
    with FakeAgent(sockets / "a.sock", file_system="0") as fake, ThreadPoolExecutor() as pool:
        fsid = pool.submit(lambda: ArkFileSystem().fsid)
        wait_until(lambda: fake.greeted > 1)
        fake.greeting["file_system"] = "9"
        assert fsid.result() == "ark-9"


def test_directory_that_others_control_is_ignored(sockets, monkeypatch):
    with FakeAgent(sockets / "a.sock") as fake:
        sockets.chmod(0o777)
        with pytest.raises(ConnectionError, match="ignored"):
            ArkFileSystem().ls("/")
        sockets.chmod(0o700)
        monkeypatch.setattr(os, "geteuid", lambda: os.getuid() + 1)
        with pytest.raises(ConnectionError, match="ignored"):
            ArkFileSystem().ls("/")
        assert not fake.greeted


@pytest.mark.skipif(os.geteuid() != 0, reason="missing prerequisite: root")
def test_another_users_process_is_trusted_only_by_name(sockets):
    sockets.chmod(0o777)
    os.seteuid(12345)
    try:
        fake = FakeAgent(sockets / "a.sock")
    finally:
        os.seteuid(0)
    sockets.chmod(0o700)
    with fake:
        with pytest.raises(ConnectionError, match="user 12345"):
            ArkFileSystem().ls("/")
        assert ArkFileSystem(socket=fake.socket).fsid == "ark-7"
