"""The HDFS sink on a real name node and data node. Formats and folders are those of the S3 sink, and are tested there."""

import io
import random
import time
import uuid

import fastavro
import pytest

from lib.harness import eventually, free_ports
from lib.pipelines.sinks import enveloped, field, lines_of, struct
from lib.targets.hdfs import SUPERUSER, DataNode, NameNode

pytestmark = [pytest.mark.hdfs, pytest.mark.clients("hdfs"), pytest.mark.timeout(600)]
BY_FIELD = {"partitioner.class": "FieldPartitioner", "partition.field.name": "k"}


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    folder = tmp_path_factory.mktemp("hdfs")
    with NameNode(folder) as name_node, DataNode(folder, name_node) as name_node.data_node:
        yield name_node


@pytest.fixture
def hdfs(servers, sink):
    """`hdfs.settings` is the catalogue's example, for the topic t and the folder `hdfs.root`."""
    servers.root = f"lake/{uuid.uuid4().hex}"
    own = {"topics": "t", "store.url": servers.url, "hdfs.user": SUPERUSER, "topics.dir": servers.root}
    servers.settings = sink.connect.example("HdfsSinkConnector") | own
    return servers


def numbers(files):
    return sorted(line["n"] for content in files.values() for line in lines_of(content))


def test_avro_files_in_hdfs_have_the_names_of_confluents(sink, hdfs):
    sink.produce([enveloped(struct(field("n", "int32"), name="Row"), {"n": n}) if n != 4 else None for n in range(7)])
    settings = {key: value for key, value in hdfs.settings.items() if key not in ("format.class", "store.url")}
    urls = f"http://127.0.0.1:{free_ports(1)[0]},webhdfs://127.0.0.1:{hdfs.port}"  # the first name node is away
    sink.create(settings, sink.DEAD_LETTERS, {"hdfs.url": urls, "flush.size": 3, "value.converter.schemas.enable": "true"})
    sink.await_committed(7)
    assert {name: [row["n"] for row in fastavro.reader(io.BytesIO(data))] for name, data in hdfs.files(hdfs.root).items()} == {
        "t/partition=0/t+0+0000000000+0000000002.avro": [0, 1, 2],
        "t/partition=0/t+0+0000000003+0000000006.avro": [3, 5, 6],
    }
    assert sink.dead_offsets() == [4]


def test_characters_that_webhdfs_would_change_or_refuse(sink, hdfs):
    sink.produce([{"k": k} for k in ("a+b", "a b", "a&b;c")])
    sink.create(hdfs.settings, BY_FIELD, {"flush.size": 3, "file.delim": ":"})
    sink.await_committed(3)
    files = hdfs.files(hdfs.root)
    assert {name.split("/")[1]: lines_of(data) for name, data in files.items()} == {
        f"k={k}": [{"k": k}] for k in ("a+b", "a b", "a&b;c")
    }
    assert "t/k=a+b/t%3A0%3A0000000000%3A0000000002.json" in files


def test_a_large_file_is_appended_to_and_a_kill_leaves_nothing(sink, hdfs):
    values = [{"n": n, "text": "x" * 500_000} for n in range(25)]
    sink.produce(values[:12])
    sink.create(hdfs.settings, {"flush.size": 25, "hdfs.part.size": 5 << 20, "rotate.interval.ms": -1})
    sink.await_activity("12 records wait")
    assert [name.rpartition("/")[0] for name in hdfs.names(hdfs.root)] == ["+tmp/t+0+0000000000.json"]
    sink.kill_and_start()
    sink.produce(values[12:])
    sink.await_committed(25)
    assert [lines_of(data) for data in hdfs.files(hdfs.root).values()] == [values]


def test_mistakes_are_refused_and_safe_mode_is_waited_for(sink, hdfs):
    assert "hdfs.user: HTTP 403 AccessControlException" in sink.refusal(hdfs.settings, {"hdfs.user": "stranger"})
    assert "not the HTTP port" in sink.refusal(hdfs.settings, {"store.url": f"http://{hdfs.rpc}"})
    assert "topics.dir" in sink.refusal(hdfs.settings, {"store.url": hdfs.url + "/data"})
    assert "hive.integration" in sink.refusal(hdfs.settings, {"hive.integration": "true"})
    hdfs.set_safe_mode("enter")
    try:
        sink.produce([{"n": 0}])
        sink.create(hdfs.settings, {"flush.size": 1})
        sink.await_activity("safe mode")
        assert sink.committed() == 0
    finally:
        hdfs.set_safe_mode("leave")
    sink.await_committed(1)


def test_each_record_is_in_hdfs_once_after_kills_of_the_worker_and_both_nodes(sink, hdfs, seed):
    sink.create_topic("t", 2)
    sink.create(hdfs.settings, BY_FIELD, {"rotate.schedule.interval.ms": 1000})
    count = 0
    for victim in (sink, sink, hdfs.data_node, sink, hdfs, sink):
        goal, deadline = sink.log().count("stored lake/") + random.randint(1, 6), time.monotonic() + 120
        while sink.log().count("stored lake/") < goal:
            assert time.monotonic() < deadline, sink.connect.tasks("sink")
            sink.produce([{"n": n, "k": n % 4} for n in range(count, count + 4)], partition=random.randrange(2))
            count += 4
            time.sleep(0.02)
        if victim is sink:
            sink.kill_and_start()
        else:
            victim.kill()
            victim.start()
    assert eventually(lambda: sink.committed(0) + sink.committed(1) == count, 120)
    assert numbers(hdfs.files(f"{hdfs.root}/t")) == list(range(count))
    assert "repeated after a restart" in sink.log()
