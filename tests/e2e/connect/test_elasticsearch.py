"""The Elasticsearch sink on OpenSearch and Elasticsearch. Each test has a topic and an index of its own name."""

import base64
import contextlib
import http.server
import itertools
import shutil
import ssl
import threading
import time

import pytest

from lib.certificates import Authority
from lib.clients.disk_client import delete_topic
from lib.harness import assert_becomes, free_ports, poll_until
from lib.pipelines.sinks import MICROS, MICROS_VALUE, decimal_of, enveloped, field, logical, struct
from lib.targets.scripted import Proxy
from lib.targets.search_servers import SERVERS, Elasticsearch, OpenSearch

pytestmark = [pytest.mark.search, pytest.mark.clients("opensearch", "elasticsearch")]
WITH_SCHEMAS = {"value.converter.schemas.enable": "true"}
DELETES = {"behavior.on.null.values": "delete"}
LENIENT = {"behavior.on.malformed.documents": "warn", "drop.invalid.message": "true", "errors.tolerance": "all"}
NUMBERS = itertools.count()


@pytest.fixture(scope="module", params=SERVERS)
def server(request, tmp_path_factory):
    with SERVERS[request.param](tmp_path_factory.mktemp("search")) as started:
        yield started


@pytest.fixture
def index(sink):
    sink.topic = f"Topic{next(NUMBERS)}"
    return sink.topic.lower()


def await_documents(server, index, expected):
    assert_becomes(lambda: server.documents(index), expected, "the documents", 30)


def test_the_example_of_the_catalogue(sink, server, index):
    sink.produce([{"n": 0}, {"n": 1}, None], keys=["a", "b", "a"])
    sink.create(sink.connect.example("ElasticsearchSinkConnector"), server.settings, {"topics": sink.topic})
    await_documents(server, index, {"b": {"n": 1}})


def test_the_settings_of_the_demos(sink, server, index):
    sink.produce([{"n": 0}, None, {"n": 2}])
    old = {"type.name": "_doc", "key.ignore": "true", "schema.ignore": "true", "topic.index.map": f"{sink.topic}:{index}-a"}
    dead_first = {"connection.url": f"127.0.0.1:{free_ports(1)[0]}, {server.url}/", "connection.compression": "true"}
    sink.create(server.settings, old, DELETES, dead_first)
    await_documents(server, f"{index}-a", {f"{sink.topic}+0+{n}": {"n": n} for n in (0, 2)})
    sink.await_activity("2 records written", "1 tombstones without an id")


@pytest.mark.parametrize("method", ["insert", "upsert"])
def test_no_delete_is_lost_and_a_repetition_changes_nothing(sink, server, index, method):
    records = [("a", {"x": 1}), ("a", None), ("none", None), ("b", {"x": 1}), ("b", {"y": 2}), ("c", None), ("c", {"x": 3})]
    sink.produce([value for _, value in records], keys=[key for key, _ in records])
    expected = {"b": {"x": 1, "y": 2} if method == "upsert" else {"y": 2}, "c": {"x": 3}}
    for group in ("first", "second"):
        sink.create(server.settings, DELETES, {"write.method": method, "consumer.override.group.id": group})
        sink.await_committed(7, group)
        await_documents(server, index, expected)
    sink.await_activity("3 version conflicts" if method == "insert" else "7 records written")


def test_a_change_that_loses_against_a_foreign_version_stops_the_task(sink, server, index):
    server.call("PUT", f"/{index}/_doc/a?version=2&version_type=external", {"old": True})
    sink.produce([None, {"n": 1}, {"n": 2}], keys="abb")
    sink.create(server.settings, DELETES)
    assert f"rejected the change of {index}/a at offset 0" in sink.await_failure()
    sink.create(server.settings, DELETES, {"external.version.enabled": "false"})
    await_documents(server, index, {"b": {"n": 2}})


def test_versions_from_a_header(sink, server, index):
    for version in (b"7", b"3", b"-1"):
        sink.produce([{"version": int(version)}], keys="a", headers=[("v", version)])
    sink.create(server.settings, sink.DEAD_LETTERS, {"external.version.header": "v"})
    assert_becomes(sink.dead_offsets, [2], "the dead letters")
    await_documents(server, index, {"a": {"version": 7}})


@pytest.mark.parametrize("method", ["insert", "upsert"])
def test_one_bad_record_never_fails_its_neighbours(sink, server, index, method):
    server.call("PUT", f"/{index}", {"mappings": {"properties": {"n": {"type": "long"}, "word": {"type": "keyword"}}}})
    bad = [
        ("x" * 513, {"n": 1}),
        ("", {"n": 1}),
        ("", None),
        (None, {"n": 1}),
        ("array", [1]),
        ("text", "text"),
        ("type", {"n": "text"}),
        ("object", {"n": {"a": 1}}),
        ("own field", {"_id": "a"}),
        ("no name", {"": 1}),
        ("long word", {"word": "x" * 40_000}),
        ("too large", {"text": "x" * 2_200_000}),
    ]
    records = [record for n, one in enumerate(bad) for record in (one, (f"good\n{n}", {"n": n, "text": "a\nb"}))]
    sink.produce([value for _, value in records], keys=[key for key, _ in records])
    sink.create(server.settings, DELETES, sink.DEAD_LETTERS, {"write.method": method})
    await_documents(server, index, {f"good\n{n}": {"n": n, "text": "a\nb"} for n in range(len(bad))})
    assert_becomes(sink.dead_offsets, list(range(0, len(records), 2)), "the dead letters")


def test_a_record_that_fails_the_whole_request_is_found_by_halving(sink, server, index):
    twice = struct(field("m", {"type": "map", "keys": {"type": "string"}, "values": {"type": "int32"}}))
    values = [enveloped(twice, {"m": {"a": n}}) for n in range(5)]
    values[3] = values[3].replace(b'{"a": 3}', b'{"a": 3, "a": 4}')
    sink.produce(values, keys="01234")
    sink.create(server.settings, WITH_SCHEMAS, sink.DEAD_LETTERS, {"write.method": "upsert"})
    sink.await_committed(5)
    assert server.documents(index).keys() == set("0124")
    assert sink.dead_offsets() == [3]


def test_a_malformed_document_fails_the_task_unless_it_may_be_skipped(sink, server, index):
    sink.produce([{"n": 1}, {"n": "text"}, {"n": 3}], keys="abc")
    sink.create(server.settings)
    assert "offset 1" in (trace := sink.await_failure()) and "mapper_parsing_exception" in trace
    sink.create(server.settings, {"behavior.on.malformed.documents": "warn"})
    sink.await_activity("1 skipped as invalid")
    await_documents(server, index, {"a": {"n": 1}, "c": {"n": 3}})


@pytest.mark.parametrize("fault", ["alias", "pipeline", "fields", "name"])
def test_a_fault_of_the_index_drops_no_record(sink, server, index, fault):
    more = {"topic.index.map": f"{sink.topic}:UPPER"} if fault == "name" else {}
    if fault == "alias":
        for n in (1, 2):
            server.call("PUT", f"/{index}-{n}", {"aliases": {index: {}}})
    elif fault != "name":
        settings = {"default_pipeline": "missing"} if fault == "pipeline" else {"mapping.total_fields.limit": 1}
        server.call("PUT", f"/{index}", {"settings": settings})
    sink.produce([{"a": 1, "b": 2}], keys="a")
    sink.create(server.settings, LENIENT, more)
    assert "HTTP 400" in sink.await_failure()
    assert sink.committed() == 0


@pytest.mark.parametrize("fault", ["closed", "write", "read_only_allow_delete", "frozen"])
def test_the_task_waits_for_an_index_that_takes_no_writes(sink, server, index, fault):
    sink.produce([{"n": 0}], keys="a")
    sink.create(server.settings, LENIENT, {"max.retries": 1, "read.timeout.ms": 1500 if fault == "frozen" else 60_000})
    await_documents(server, index, {"a": {"n": 0}})
    with contextlib.ExitStack() as stack:
        if fault == "frozen":
            stack.enter_context(server.frozen())
        elif fault == "closed":
            server.call("POST", f"/{index}/_close")
            stack.callback(server.call, "POST", f"/{index}/_open")
        else:
            server.call("PUT", f"/{index}/_settings", {f"index.blocks.{fault}": True})
            stack.callback(server.call, "PUT", f"/{index}/_settings", {f"index.blocks.{fault}": None})
        sink.produce([{"n": 1}, {"n": 2}], keys="ab")
        sink.await_activity({"frozen": "no answer", "closed": "index_closed"}.get(fault, "cluster_block"))
    await_documents(server, index, {"a": {"n": 1}, "b": {"n": 2}})


TIMES = struct(field("day", logical("int32", "Date")), field("at", logical("int64", "Timestamp")))


@pytest.mark.parametrize("ignore_schema", ["false", "true"])
def test_dates_arrive_as_dates(sink, server, index, ignore_schema):
    cases = [(7305, -86_400_000), (19_700, -1_036_800_000), (-365, -365)]
    sink.produce([enveloped(TIMES, {"day": day, "at": at}) for day, at in cases], keys="012")
    sink.create(server.settings, WITH_SCHEMAS, {"schema.ignore": ignore_schema})
    assert_becomes(lambda: len(server.documents(index)), 3, "the documents")
    assert server.fields(index) == {"day": {"type": "date"}, "at": {"type": "date"}}
    hits = server.call("POST", f"/{index}/_search", {"sort": ["day", "at"]})["hits"]["hits"]
    assert [hit["sort"] for hit in hits] == sorted([day * 86_400_000, at] for day, at in cases)


@pytest.mark.parametrize(
    "mapping, expected",
    [
        ({"properties": {"day": {"type": "long"}, "at": {"type": "date", "format": "epoch_second"}}}, {"day": 19_700, "at": 5}),
        (
            {"dynamic_templates": [{"all": {"match": "*", "mapping": {"type": "date", "format": "epoch_millis"}}}]},
            {"day": 19_700 * 86_400_000, "at": 5000},
        ),
    ],
)
def test_dates_are_numbers_for_fields_that_take_no_text(sink, server, index, mapping, expected):
    server.call("PUT", f"/_template/{index}", {"index_patterns": [index], "mappings": mapping})
    sink.produce([enveloped(TIMES, {"day": 19_700, "at": 5000})], keys="a")
    sink.create(server.settings, WITH_SCHEMAS)
    await_documents(server, index, {"a": expected})


def test_mappings_follow_the_schemas(sink, server, index):
    server.call("PUT", f"/{index}", {"mappings": {"properties": {"place": {"type": "geo_point"}}}})
    first = [field("place", struct(field("lat", "double"), field("lon", "double"))), field("price", decimal_of(2))]
    times = {"type": "map", "keys": {"type": "int8"}, "values": logical("int32", "Time")}
    second = [field("ratio", "double"), field("names", {"type": "array", "items": {"type": "string"}}), field("times", times)]
    old = {"place": {"lat": 1.5, "lon": 2.5}, "price": base64.b64encode((1234567890123456789).to_bytes(8, "big")).decode()}
    new = {**old, "ratio": 1, "names": ["2020-01-01"], "times": [[1, 1000]]}
    sink.produce([enveloped(struct(*first), old), enveloped(struct(*first, *second), new)], keys="ab")
    sink.create(server.settings, WITH_SCHEMAS)
    assert_becomes(lambda: len(server.documents(index)), 2, "the documents")
    assert server.fields(index) == {
        "place": {"type": "geo_point"},
        "price": {"type": "double"},
        "ratio": {"type": "double"},
        "names": {"type": "text", "fields": {"keyword": {"type": "keyword", "ignore_above": 256}}},
        "times": {"properties": {"key": {"type": "byte"}, "value": {"type": "date"}}},
    }
    with server.http.open("GET", f"/{index}/_source/b") as response:
        source = response.read()
    assert b'"price":12345678901234567.89' in source and b'[{"key":1,"value":"1970-01-01T00:00:01.000Z"}]' in source


def test_a_data_stream_keeps_each_record_once(sink, server, index):
    if not isinstance(server, OpenSearch):
        stream = {"data.stream.type": "logs", "data.stream.dataset": "shop"}
        assert "write.method" in sink.refusal(server.settings, stream, {"write.method": "upsert"})
        return
    server.call("PUT", "/_index_template/logs", {"index_patterns": ["logs-*"], "data_stream": {}})
    sink.produce([{}, {"at": "2020-01-01"}, {"@timestamp": "2021-01-01"}], keys="aaa", timestamps=[7305] * 3)
    stream = {"data.stream.type": "LOGS", "data.stream.dataset": "shop", "data.stream.timestamp.field": "none,at"}
    for group in ("first", "second"):
        sink.create(server.settings, stream, {"consumer.override.group.id": group})
        sink.await_committed(3, group)
    stamps = sorted(document["@timestamp"] for document in server.documents(f"logs-shop-{index}").values())
    assert stamps == ["1970-01-01T00:00:07.305Z", "2020-01-01", "2021-01-01"]


@contextlib.contextmanager
def login_proxy(server, identity, logins):
    """TLS and a login in front of the server, which has neither."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def forward(self):
            body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
            status, answer = 401, b""
            if self.headers["Authorization"] in logins:
                with server.http.open(self.command, self.path, body or None) as response:
                    status, answer = response.status, response.read()
            self.send_response(status)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        do_GET = do_PUT = do_POST = forward

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as proxy:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(identity.keystore)
        proxy.socket = context.wrap_socket(proxy.socket, server_side=True)
        threading.Thread(target=proxy.serve_forever).start()
        try:
            yield f"https://127.0.0.1:{proxy.server_port}"
        finally:
            proxy.shutdown()


def test_tls_and_logins(sink, server, index):
    authority = Authority(sink.files)
    logins = ["Basic " + base64.b64encode(b"ann:open-sesame").decode(), "ApiKey a2V5"]
    with login_proxy(server, authority.issue("proxy"), logins) as url:
        user = {**server.settings, "connection.url": url, "connection.username": "ann", "connection.password": "open-sesame"}
        trust = {"elastic.https.ssl.truststore.location": str(authority.certificate)}
        assert "certificate" in sink.refusal(user)
        assert "refused the login" in sink.refusal(user, trust, {"connection.password": "wrong"})
        for n, login in enumerate([{}, {"connection.password": "", "connection.api.key": "a2V5"}]):
            sink.create(user, trust, login)
            sink.produce([{"n": n}], keys="a")
            await_documents(server, index, {"a": {"n": n}})
    assert "open-sesame" not in sink.log()


@pytest.mark.parametrize("ignores_keys", [True, False])
def test_a_recreated_topic_loses_no_document_and_no_change(sink, server, index, ignores_keys):
    sink.produce([{"n": 0}, {"n": 1}], keys=["a", "a"])
    sink.create(server.settings, {"key.ignore": ignores_keys})
    sink.await_committed(2)
    with sink.broker.connect() as c:
        assert delete_topic(c, sink.topic) == 0
    sink.topics.clear()
    sink.produce([{"n": 2}], keys=["a"])
    expected = [0, 1, 2] if ignores_keys else [2]
    assert_becomes(lambda: sorted(d["n"] for d in server.documents(index).values()), expected, "the documents", 30)


@pytest.mark.parametrize("ignores_keys", [True, False])
def test_a_restored_cluster_loses_no_document_and_no_change(sink, server, index, ignores_keys):
    sink.produce([{"n": 0}], keys=["a"])
    sink.create(server.settings, {"key.ignore": ignores_keys})
    sink.await_committed(1)
    sink.make_restore_point()
    sink.kill_and_start()
    sink.produce([{"n": n} for n in (1, 2, 3)], keys=["a"] * 3)
    sink.await_committed(4)
    sink.restore_cluster()
    sink.kill_and_start()
    sink.produce([{"n": 4}], keys=["a"])
    expected = [0, 1, 2, 3, 4] if ignores_keys else [4]
    assert_becomes(lambda: sorted(d["n"] for d in server.documents(index).values()), expected, "the documents", 30)


def test_avro_keeps_its_microseconds_behind_a_proxy(sink, server, index):
    with Proxy("me:secret") as proxy:
        login = {"proxy.host": "127.0.0.1", "proxy.port": proxy.server_port, "proxy.username": "me", "proxy.password": "secret"}
        sink.create(server.settings, sink.produce_avro(MICROS, [MICROS_VALUE], keys=["k"]), login)
        times = {
            "at": "2023-11-14T22:13:20.123456Z",
            "wall": "2023-11-14T22:13:20.123456",
            "clock": "1970-01-01T22:13:20.123456Z",
        }
        await_documents(server, index, {"k": times})
        assert any("/_bulk" in target for target in proxy.targets)


@pytest.mark.parametrize("is_stopped", [False, True], ids=["running", "stopped"])
def test_a_recreated_index_stops_the_sink(sink, server, index, is_stopped):
    sink.produce([{"n": 0}], keys=["a"])
    sink.create(server.settings)
    sink.await_committed(1)
    with sink.stopped():
        pass
    with sink.stopped() if is_stopped else contextlib.nullcontext():
        assert server.http.call("DELETE", f"/{index}")[0] == 200
        sink.produce([{"n": 1}], keys=["b"])
    assert f"the index {index} was" in sink.await_lost_target()
    sink.set_offset(0)
    await_documents(server, index, {"a": {"n": 0}, "b": {"n": 1}})


def test_restored_disks_stop_the_sink(sink, folder):
    with Elasticsearch(folder) as own:
        sink.produce([{"n": 0}], keys=["a"])
        sink.create(own.settings)
        sink.await_committed(1)
        with sink.stopped():
            own.kill()
            shutil.copytree(own.folder / "data", folder / "disks")
            own.start()
            sink.produce([{"n": 1}], keys=["b"])
        sink.await_committed(2)
        with sink.stopped():
            own.kill()
            shutil.rmtree(own.folder / "data")
            (folder / "disks").rename(own.folder / "data")
            own.start()
            sink.produce([{"n": 2}], keys=["c"])
        assert "the cluster was restored" in sink.await_lost_target()
        sink.set_offset(1)
        await_documents(own, "t", {"a": {"n": 0}, "b": {"n": 1}, "c": {"n": 2}})


def test_with_an_index_for_each_day_only_the_latest_must_stay(sink, server, index):
    now_ms = int(time.time() * 1000)
    earlier_ms, old_ms = now_ms - 7_200_000, now_ms - 30 * 86_400_000

    def index_of(time_ms):
        return f"{index}-{time.strftime('%Y%m%d%H', time.gmtime(time_ms / 1000))}"

    def write(offset, time_ms):
        sink.produce([{"n": offset}], keys=[str(offset)], timestamps=[time_ms])
        sink.await_committed(offset + 1)

    def is_watched(time_ms):
        return index_of(time_ms).encode() in (sink.files / "worker.offsets").read_bytes()

    def delete(time_ms):
        with sink.stopped():
            server.call("DELETE", f"/{index_of(time_ms)}")

    sink.produce([{"n": 0}], keys=["a"], timestamps=[earlier_ms])
    router = {"transforms": "day", "transforms.day.type": "TimestampRouter", "transforms.day.timestamp.format": "yyyyMMddHH"}
    sink.create(server.settings, router)
    sink.await_committed(1)
    write(1, now_ms)
    assert_becomes(lambda: is_watched(now_ms), True, "the watch has moved")
    delete(earlier_ms)
    write(2, old_ms)
    assert not poll_until(lambda: is_watched(old_ms), 3)
    delete(old_ms)
    write(3, now_ms)
    delete(now_ms)
    assert f"the index {index_of(now_ms)} was deleted" in sink.await_lost_target()
