"""A real DataLoader and a checkpoint, on a FUSE mount, while processes are killed."""

import os
import random
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import fsspec
import pytest
import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from cluster import Mount
from gopherwood_ark import ArkDataset
from torch.utils.data import DataLoader, Subset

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


class Normalized(ArkDataset):
    def __getitem__(self, index):
        return super().__getitem__(index)[0] / 255


def test_loader_uses_the_subclass(fs, root, requests):
    fs.pipe({f"{root}/{i}": bytes([255]) for i in range(8)})
    dataset = Subset(Normalized(root) + Normalized(root), range(4, 12))
    requests.clear()
    assert [batch.tolist() for batch in DataLoader(dataset, 8)] == [[1.0] * 8]
    assert len(requests) == 2


def save_and_load(rank, rendezvous, url):
    os.environ["GLOO_SOCKET_IFNAME"] = "lo"
    dist.init_process_group("gloo", f"file://{rendezvous}", world_size=2, rank=rank)
    for step in range(2):  # the second replaces the first
        dcp.save({f"shard{rank}": torch.full([1 << 20], float(rank + step))}, checkpoint_id=url)
    state = {f"shard{i}": torch.zeros(1 << 20) for i in range(2)}
    dcp.load(state, checkpoint_id=url)
    assert [set(tensor.tolist()) for tensor in state.values()] == [{1.0}, {2.0}]
    dist.destroy_process_group()


def test_distributed_checkpoint(fs, root, tmp_path):
    torch.multiprocessing.spawn(save_and_load, (tmp_path / "rendezvous", f"ark:/{root}/run/step"), nprocs=2)
    assert len(fs.glob(f"{root}/run/step/*.distcp")) == 2


def test_the_guides_training_loop(fs, tmp_path):
    guide = (Path(__file__).parents[3] / "docs/ark/python.md").read_text()
    (tmp_path / "train.py").write_text(guide.split("```python\n")[1].split("```")[0])
    first, resumed = (subprocess.check_output([sys.executable, tmp_path / "train.py"]).split() for _ in range(2))
    assert float(resumed[-1]) < float(first[3])
