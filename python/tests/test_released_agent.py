"""The package with an agent of 0.4.0, which has revision 1 of the protocol. make python-versions runs this."""

import os

import pytest
from cluster import Agent
from gopherwood_ark import ArkDataset
from test_connection import inside_a_call, interrupt


@pytest.fixture
def agent(cluster, sockets):
    if not (program := os.environ.get("GOPHERWOOD_RELEASED_BINARY")):
        pytest.skip("missing prerequisite: GOPHERWOOD_RELEASED_BINARY")
    with Agent(cluster, sockets / "agent.sock", program=program) as agent:
        yield agent


def test_everything_works(agent, fs, root, tmp_path):
    files = {f"{root}/a/{i}": bytes([i]) for i in range(3)}
    fs.mkdir(f"{root}/a")
    fs.pipe(files)
    fs.cp(f"{root}/a", f"{root}/b", recursive=True)
    fs.get(f"{root}/b", tmp_path / "b", recursive=True)
    fs.put(tmp_path / "b", f"{root}/c", recursive=True)
    fs.rm([f"{root}/a", f"{root}/b/0", f"{root}/b/1"], recursive=True)
    with (
        fs.open(f"{root}/b/2", "ab") as log,
        fs.open(f"{root}/c/1") as f,
        fs.open(f"{root}/d", "wb", block_size=1) as out,
    ):
        out.write(b"d")
        with pytest.raises(KeyboardInterrupt), inside_a_call(agent, interrupt):
            f.read()
        log.write(f.read())
    assert list(ArkDataset(root)) == [b"\2\1", b"\0", b"\1", b"\2", b"d"]


def test_stop_is_reported_to_an_appender(agent, fs, root):
    with fs.open(f"{root}/log", "ab") as log:
        log.write(b"1")
        log.flush()
        agent.stop()
        agent.start()
        log.write(b"2")
        with pytest.raises(ConnectionError, match="may be missing"):
            log.flush()
    assert fs.cat(f"{root}/log") in (b"2", b"12")


def test_open_files_survive_a_rollback(cluster, agent, fs, root):
    agent.stop()
    with Agent(cluster, agent.socket) as new, fs.open(f"{root}/log", "ab") as log:
        fs.pipe(f"{root}/f", b"2")
        with fs.open(f"{root}/f") as f:
            log.write(b"1")
            log.flush()
            new.stop()
            agent.start()
            assert fs.exists(root)
            log.write(f.read())
    assert fs.cat(f"{root}/log") == b"12"
