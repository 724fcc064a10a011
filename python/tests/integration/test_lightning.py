import lightning
import pytest
import torch
from lightning.pytorch.callbacks import ModelCheckpoint
from torch.utils.data import DataLoader


class Model(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layer = torch.nn.Linear(1, 1)
        self.steps = []

    def training_step(self, batch, _):
        self.steps.append(self.global_step)
        return self.layer(batch).sum()

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.1)


@pytest.mark.parametrize("has_dirpath", [True, False])
def test_last_checkpoint_resumes(root, has_dirpath):
    def train(epochs):
        model, url = Model(), f"ark://{root}"
        checkpoints = ModelCheckpoint(url if has_dirpath else None, save_last=True)
        trainer = lightning.Trainer(max_epochs=epochs, default_root_dir=url, callbacks=[checkpoints], logger=False)
        trainer.fit(model, DataLoader(torch.ones(2, 1)), ckpt_path="last")
        return model.steps

    assert [train(1), train(2), train(3)] == [[0, 1], [2, 3], [4, 5]]
