"""From a platform wheel to a first batch, without Go or the checkout."""

import os
import platform
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

import fsspec
import pytest
from cluster import PATIENCE, binary, free_port

ARCHITECTURES = {"x86_64": "amd64", "aarch64": "arm64"}
NOBODY = 65534

FIRST_BATCH = """
from gopherwood_ark import ArkDataset, ArkFileSystem
ArkFileSystem().pipe({"/a": b"first", "/b": b"batch"})
print(ArkDataset("ark://").__getitems__([0, 1]))
"""


@pytest.fixture
def home():
    with tempfile.TemporaryDirectory(prefix="ark-") as directory:
        os.chmod(directory, 0o777)
        yield Path(directory)


def ordinary_user():
    """Return setpriv's options for a user other than root, and further ones for an interpreter in root's home."""
    if os.geteuid() != 0:
        return [], []
    credentials = [f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
    return credentials, ["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]


def test_first_batch(home):
    build = [Path(__file__).parents[2] / "packaging/wheels", home, ARCHITECTURES[platform.machine()]]
    subprocess.run(build, check=True, env=os.environ | {"PYTHON": sys.executable, "PROGRAM": binary()})
    (wheel,) = home.glob("*linux*.whl")
    site = home / "site"
    subprocess.run([sys.executable, "-m", "pip", "install", "-q", "--no-deps", "--target", site, wheel], check=True)
    shutil.copytree(Path(fsspec.__file__).parent, site / "fsspec")
    subprocess.run(["chmod", "-R", "a+rX", home], check=True)

    credentials, capabilities = ordinary_user()
    prefix = [shutil.which("setpriv"), *credentials, "--pdeathsig", "KILL"]
    environment = {"PATH": site / "bin", "PYTHONPATH": site, "HOME": home, "GOPHERWOOD_ARK_SOCKET": home / "a.sock"}
    options = {"cwd": home, "env": environment, "text": True}
    address = f"127.0.0.1:{free_port()}"
    serve = ["serve", "--id", "1", "--masters", f"1={address}", "--data-dir", "data", "--admin-port", "0"]
    agent = ["agent", "--servers", address, "--socket", "a.sock"]
    processes = [
        subprocess.Popen([*prefix, "gopherwood", "ark", *args], stdout=subprocess.PIPE, **options)
        for args in (serve, agent)
    ]
    try:
        assert "serving" in processes[1].stdout.readline()
        python = [*prefix, *capabilities, os.path.realpath(sys.executable)]
        output = subprocess.check_output([*python, "-c", FIRST_BATCH], timeout=PATIENCE, **options)
    finally:
        for process in processes:
            process.kill()
            process.communicate()
    assert output == "[b'first', b'batch']\n"
