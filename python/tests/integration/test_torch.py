"""A real DataLoader and a checkpoint, on a FUSE mount, while processes are killed."""

import os
import random
import time
from concurrent.futures import ThreadPoolExecutor

import fsspec
import pytest
import torch
from cluster import Mount
from gopherwood_ark import ArkDataset
from torch.utils.data import DataLoader

SAMPLES, BATCH, WORKERS, EPOCHS = 1024, 16, 4, 3


@pytest.fixture
def agent(cluster, sockets):
    if not os.access("/dev/fuse", os.R_OK | os.W_OK):
        pytest.skip("missing prerequisite: /dev/fuse")
    with Mount(cluster, sockets / "mount.sock", sockets / "mnt") as mount:
        yield mount


def sample(number):
    rng = random.Random(number)
    return rng.randbytes(rng.randrange(20_000, 200_000))


def verify(path, data):
    number = int(os.path.basename(path))
    assert data == sample(number), f"{path} is wrong"
    return number


def start_later(process):
    time.sleep(1)
    process.start()


@pytest.mark.parametrize("method", ["fork", "spawn"])
def test_every_sample_while_processes_are_killed(cluster, agent, fs, root, method):
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda i: fs.pipe(f"{root}/{i}", sample(i)), range(SAMPLES)))
    dataset = ArkDataset(f"ark://{root}", verify)
    loader = DataLoader(dataset, BATCH, shuffle=True, num_workers=WORKERS, multiprocessing_context=method, timeout=120)

    # Each server dies once, so the metadata leader does. The steps are further apart than the workers prefetch.
    with ThreadPoolExecutor(1) as pool:
        for epoch in range(EPOCHS):
            server, seen = cluster.servers[epoch], []
            agent.kill()
            batches = iter(loader)  # the workers start without a mount
            restart = pool.submit(start_later, agent)
            for step, numbers in enumerate(batches):
                seen += numbers.tolist()
                if step == 10:
                    restart.result()
                    server.kill()
                elif step == 25:
                    agent.kill()
                    restart = pool.submit(start_later, agent)
                elif step == 45:
                    restart.result()
                    server.start()
            assert sorted(seen) == list(range(SAMPLES))
    assert (agent.directory / root[1:] / "7").read_bytes() == sample(7)


def test_checkpoint(cluster, agent, root):
    url = f"ark://{root}/model.pt"
    state = torch.nn.Sequential(torch.nn.Linear(3000, 3000), torch.nn.Linear(3000, 10)).state_dict()
    with fsspec.open(url, "wb") as f:
        cluster.servers[0].restart()
        torch.save(state, f)
    with pytest.raises(Exception, match=r"pickle|local object"), fsspec.open(url, "wb") as f:
        torch.save({"unsavable": lambda: None}, f)
    with fsspec.open(url, "rb") as f:
        agent.restart()
        torch.testing.assert_close(torch.load(f), state, rtol=0, atol=0)
    torch.testing.assert_close(torch.load(agent.directory / root[1:] / "model.pt"), state, rtol=0, atol=0)
