"""Copies a file into a map of a new one, and keeps that dirty until its input is closed: SOURCE DESTINATION."""

import mmap
import os
import sys
from pathlib import Path

data = Path(sys.argv[1]).read_bytes()
descriptor = os.open(sys.argv[2], os.O_RDWR | os.O_CREAT)
os.ftruncate(descriptor, len(data))
mapped = mmap.mmap(descriptor, len(data))
mapped[:] = data
print("dirty", flush=True)
sys.stdin.read()
