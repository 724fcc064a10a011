"""pandas, PyArrow, Hugging Face datasets, zarr, xarray and webdataset, through ark:// URLs."""

import socket

import datasets
import fsspec
import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.dataset
import pyarrow.parquet as pq
import pytest
import webdataset
import xarray
import zarr

FRAME = pd.DataFrame({"id": range(1000), "group": [i % 3 for i in range(1000)], "text": [f"é{i}" for i in range(1000)]})


@pytest.fixture
def url(root):
    return f"ark:/{root}"


@pytest.fixture(autouse=True)
def isolated(monkeypatch, tmp_path):
    # HF_HUB_OFFLINE would also forbid ark:// URLs.
    monkeypatch.setattr(socket, "getaddrinfo", lambda host, *_, **__: pytest.fail(f"a library looked up {host}"))
    monkeypatch.setattr(datasets.config, "DOWNLOADED_DATASETS_PATH", tmp_path / "downloads")
    monkeypatch.setattr(datasets.config, "HF_DATASETS_CACHE", tmp_path)
    monkeypatch.setattr(datasets.config, "HF_UPDATE_DOWNLOAD_COUNTS", False)


@pytest.mark.parametrize("name", ["t.csv", "t.csv.gz", "t.csv.zip"])
def test_pandas_csv(url, name):
    FRAME.to_csv(f"{url}/{name}", index=False)
    pd.testing.assert_frame_equal(pd.read_csv(f"{url}/{name}"), FRAME)


def test_pandas_failure_keeps_the_old_file(url):
    class Unprintable:
        def __str__(self):
            raise KeyError

    FRAME.to_csv(f"{url}/t.csv", index=False)
    with pytest.raises(KeyError):
        pd.DataFrame({"a": [1, Unprintable()]}).to_csv(f"{url}/t.csv")
    pd.testing.assert_frame_equal(pd.read_csv(f"{url}/t.csv"), FRAME)


def test_pandas_parquet(url):
    FRAME.to_parquet(f"{url}/t.parquet")
    pd.testing.assert_frame_equal(pd.read_parquet(f"{url}/t.parquet"), FRAME)
    FRAME.to_parquet(f"{url}/parts", partition_cols=["group"])
    assert sorted(pd.read_parquet(f"{url}/parts")["id"]) == list(range(1000))


def test_numpy_positions(fs, root):
    fs.pipe(f"{root}/f", b"0123")
    assert fs.cat_ranges([f"{root}/f"] * 2, np.arange(2), np.int64(3)) == [b"012", b"12"]


def test_parquet_column_is_not_overread(fs, root, requests):
    rng = np.random.default_rng(1)
    table = pa.table({f"c{i}": rng.random(100_000) for i in range(10)})
    pq.write_table(table, f"{root}/t.parquet", filesystem=fs, row_group_size=25_000)
    requests.clear()
    assert pq.read_table(f"{root}/t.parquet", columns=["c3"], filesystem=fs) == table.select(["c3"])
    fetched = sum(head["ends"][0] - head["starts"][0] for head in requests if head["op"] == "read")
    assert fetched < fs.size(f"{root}/t.parquet") * 0.15


def test_pyarrow_dataset(fs, root):
    table = pa.Table.from_pandas(FRAME)
    options = {"filesystem": fs, "format": "parquet"}
    pa.dataset.write_dataset(table, f"{root}/d", partitioning=["group"], partitioning_flavor="hive", **options)
    found = pa.dataset.dataset(f"{root}/d", partitioning="hive", **options).to_table(
        filter=pa.dataset.field("group") == 1
    )
    assert sorted(found["id"].to_pylist()) == list(range(1, 1000, 3))


@pytest.mark.parametrize("streaming", [False, True])
@pytest.mark.parametrize("kind", ["csv", "json", "parquet"])
def test_load_dataset(url, kind, streaming):
    def save(frame, name):
        options = {"orient": "records", "lines": True} if kind == "json" else {"index": False}
        getattr(frame, f"to_{kind}")(f"{url}/{name}.{kind}", **options)

    def load():
        # By default, datasets identifies its copy of any remote file by the URL alone.
        options = {"streaming": True} if streaming else {"download_config": datasets.DownloadConfig(use_etag=True)}
        return list(datasets.load_dataset(kind, data_files=f"{url}/*.{kind}", split="train", **options))

    save(FRAME[:500], "a")
    save(FRAME[500:], "b")
    assert load() == FRAME.to_dict("records")
    save(FRAME[500:][::-1], "b")  # the cache must notice it
    assert load()[-1]["id"] == 500


def test_save_to_disk(url):
    datasets.Dataset.from_pandas(FRAME).save_to_disk(f"{url}/saved", num_shards=2)
    assert list(datasets.load_from_disk(f"{url}/saved")) == FRAME.to_dict("records")


def test_many_partitions(url):
    frame = pd.DataFrame({"id": range(3000), "day": [i % 600 for i in range(3000)]})
    frame.to_parquet(f"{url}/new/table", partition_cols=["day"])
    assert sorted(pd.read_parquet(f"{url}/new/table")["id"]) == list(range(3000))


def test_zarr(url):
    values = np.arange(10_000).reshape(100, 100)
    for factor in (1, 2):
        array = zarr.create_array(f"{url}/new/a.zarr", shape=(100, 100), chunks=(30, 30), dtype="i8", overwrite=True)
        array[:] = values * factor
    array[40:50] = 0
    values[40:50] = 0
    np.testing.assert_array_equal(zarr.open_array(f"{url}/new/a.zarr", mode="r")[:], values * 2)


@pytest.mark.filterwarnings("ignore:Consolidated metadata")
def test_xarray(url):
    weather = xarray.Dataset({"t": (("day", "place"), np.arange(12.0).reshape(4, 3))}, {"day": np.arange(4)})
    weather.isel(day=slice(2)).to_zarr(f"{url}/new/w.zarr")
    weather.isel(day=slice(2, 4)).to_zarr(f"{url}/new/w.zarr", append_dim="day")
    xarray.testing.assert_identical(xarray.open_zarr(f"{url}/new/w.zarr", chunks=None).load(), weather)


def test_webdataset(url, monkeypatch):
    monkeypatch.setitem(webdataset.gopen_schemes, "ark", lambda url, mode, *_, **__: fsspec.open(url, mode).open())
    with webdataset.ShardWriter(f"{url}/new/%d.tar", maxcount=10, verbose=0) as shards:
        for i in range(30):
            shards.write({"__key__": str(i), "txt": str(i)})
    samples = webdataset.WebDataset(f"{url}/new/{{0..2}}.tar", shardshuffle=False)
    assert [int(sample["txt"]) for sample in samples] == list(range(30))
