"""Tables whose data files are in Azure or at Google, and the demands of AWS Glue."""

import io
import json

import pytest

from lib.targets.emulated_clouds import Azurite, FakeGcs
from lib.targets.iceberg import UPSERTS, created_with

pytestmark = [pytest.mark.iceberg, pytest.mark.clients("iceberg")]


@pytest.mark.clients("iceberg", "azurite", "fake-gcs", "parquet-readers")
@pytest.mark.timeout(900)
@pytest.mark.parametrize("emulator", [Azurite, FakeGcs])
def test_files_are_written_and_searched_in_another_cloud(sink, table, folder, parquet_readers, emulator):
    """The second commit finds the position of the replaced row by reading the first file."""
    with emulator(folder) as store:
        bucket = store.new_bucket()
        place = created_with({"write.data.path": f"{bucket.location}/lake"})
        sink.produce([{"id": 1, "v": "a"}, {"id": 2, "v": "b"}])
        sink.create(table.settings, UPSERTS, bucket.iceberg_settings, place, {"iceberg.tables.key-cache-bytes": 0})
        sink.await_committed(2)
        (first,) = bucket.names()
        sink.produce([{"id": 2, "v": "c"}])
        sink.await_committed(3)
        files = [parquet_readers.arrow.read_table(io.BytesIO(bucket.read(name))).to_pylist() for name in bucket.names()]
    deletion = {"file_path": f"{bucket.location}/{first}", "pos": 1}
    expected = [[{"id": 1, "v": "a"}, {"id": 2, "v": "b"}], [{"id": 2, "v": "c"}], [deletion]]
    assert sorted(files, key=json.dumps) == sorted(expected, key=json.dumps)


def test_a_catalog_that_demands_a_location_gets_that_of_the_namespace(sink, table, gateway):
    def as_glue(request):
        if request.path.endswith("/tables") and request.method == "POST" and "location" not in request.json():
            return 400, {"error": {"message": "Location information cannot be null while creating an iceberg table"}}
        return gateway.handle(request)

    gateway.answer, location = as_glue, f"file://{table.catalog.folder}/chosen"
    table.catalog.rest("POST", "", {"namespace": ["glue"], "properties": {"location": location}})
    sink.produce([{"id": 1}])
    sink.create(table.settings, gateway.settings, {"iceberg.tables": "glue.orders"})
    sink.await_committed(1)
    assert table.call("GET", path="/glue/tables/orders")["metadata"]["location"] == location + "/orders"


def test_snapshots_expire_before_the_metadata_outgrow_a_catalog(sink, table):
    sink.produce([{"id": 1}])
    sink.create(table.settings)
    sink.await_committed(1)
    for _ in range(4):  # each is as large as the offsets of very many partitions
        last = table.snapshots()[-1]
        large = last | {"snapshot-id": last["snapshot-id"] - 1, "parent-snapshot-id": last["snapshot-id"]}
        large |= {"sequence-number": last["sequence-number"] + 1, "summary": last["summary"] | {"padding": "x" * (3 << 20)}}
        table.update({"action": "add-snapshot", "snapshot": large})
        table.set_reference("main", large["snapshot-id"])
    sink.produce([{"id": 2}])
    sink.await_committed(2)
    assert len(json.dumps(table.metadata())) < 10 << 20 and table.ids() == [1, 2]
