"""Trains for one epoch for each line of input, and checks every sample and every checkpoint."""

import os
import random
import sys

import fsspec
import torch
from gopherwood_ark import ArkDataset
from torch.utils.data import DataLoader

SAMPLES, FEATURES = 256, 1024


def sample(number):
    rng = random.Random(number)
    return rng.randbytes(rng.randrange(2_000, 100_000))


def decode(path, data):
    number = int(os.path.basename(path))
    assert data == sample(number), f"{path} is wrong"
    return torch.frombuffer(bytearray(data[:FEATURES]), dtype=torch.uint8) / 255, number


def main():
    torch.set_num_threads(1)
    fs = fsspec.filesystem("ark", auto_mkdir=True)
    fs.pipe({f"/train/{i}": sample(i) for i in range(SAMPLES)})
    loader = DataLoader(ArkDataset("ark://train", decode), batch_size=32, shuffle=True, num_workers=2)
    model = torch.nn.Linear(FEATURES, SAMPLES)
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
    for epoch, _ in enumerate(sys.stdin):
        seen = []
        for samples, labels in loader:
            loss = torch.nn.functional.cross_entropy(model(samples), labels)
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
            seen += labels.tolist()
        assert sorted(seen) == list(range(SAMPLES))
        with fsspec.open("ark://run/model.pt", "wb") as f:
            torch.save(model.state_dict(), f)
        with fsspec.open("ark://run/model.pt", "rb") as f:
            torch.testing.assert_close(torch.load(f), model.state_dict(), rtol=0, atol=0)
        print(f"epoch {epoch}: loss {loss.item():.3f}", flush=True)


if __name__ == "__main__":
    main()
