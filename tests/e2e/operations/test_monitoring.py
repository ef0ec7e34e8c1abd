"""docs/operating/monitoring.md against real brokers and Prometheus: the metrics, the dashboard's queries, the alerts for a dead broker,
and the commands. test_alerts.py makes all the other alerts fire."""

import concurrent.futures
import json
import re
import subprocess
import tarfile

import pytest

from lib.clusters.monitored import (
    DASHBOARD,
    RULES,
    LaggingGroups,
    Prometheus,
    Secured,
    dashboard_queries,
    monitored_cluster,
    program,
)
from lib.harness import OFFSET_COMMIT, ROOT, array, assert_becomes, batch, eventually, i16, i32, i64, poll_until, text
from lib.protocol.share_member import Member


def total(nodes, series):
    """The sum over `nodes` of the series that begin like this; None if there are none."""
    found = [
        float(line.rpartition(" ")[2]) for n in nodes for line in n.get("/metrics")[1].splitlines() if line.startswith(series)
    ]
    return sum(found) if found else None


def lag_of(group):
    return f'millrace_group_lag_records{{group="{group}",partition="0"'


def explanations(cluster):
    def reason(group):
        found = cluster.asked("group", "explain", group, "--seconds", "0.7")
        return found["partitions"][0]["reason"] if found else "an error"

    expected = {**{name: name for name in LaggingGroups.REASONS}, "healthy": None}
    with concurrent.futures.ThreadPoolExecutor(len(expected)) as pool:
        given = pool.map(lambda group: poll_until(lambda: reason(group) == expected[group], 40), expected)
    for group, right in zip(expected, given):
        assert right, f"group explain: {group}: {reason(group)}"
    said = cluster.tool("group", "explain", "no_member", "--seconds", "0.1")[1]
    assert f"lag {LaggingGroups.BACKLOG}" in said and "Start a consumer" in said, "the text has the lag and advice"
    assert cluster.tool("group", "explain", "unknown")[0] == 4, "an unknown group"


def values(cluster):
    nodes = cluster.nodes.values()
    for series, value in {
        lag_of("no_member"): LaggingGroups.BACKLOG,
        lag_of("open_transaction"): LaggingGroups.BACKLOG + 1,
        'millrace_group_state{group="rebalancing",state="PreparingRebalance"': 1,
        'millrace_topic_produced_records_total{topic="no_member"': LaggingGroups.BACKLOG,
        'millrace_topic_fetched_bytes_total{topic="no_member"': 0,  # only followers have read it
        "millrace_active_controller": 1,
        'millrace_cluster_brokers{state="active"': 9,
    }.items():
        assert_becomes(lambda: total(nodes, series), value, series)
    assert_becomes(
        lambda: 3 * total(nodes, "millrace_leader_partitions") - total(nodes, "millrace_cluster_partitions"),
        0,
        "each partition has one leader",
    )


def unusual_groups(broker):
    """Prepares a share group, and groups whose ids are awkward as labels."""
    assert (
        broker.tool("admin", "acl", "add", "--user", "ANONYMOUS", "--operation", "all", "--topic", "*", "--group", "*").returncode
    ) == 0, "anonymous clients get access"
    with Member(broker, "queue") as c:
        c.prepare({"share.auto.offset.reset": "earliest"}, batches=3).join().take(5)
        for name in (b'a"b\\c\n d', b"latin\xe9", b"x" * 256):
            body = (
                i16(len(name))
                + name
                + i32(-1)
                + text("")
                + i64(-1)
                + array([text("queue") + array([i32(0) + i64(4) + text("")])])
            )
            assert eventually(lambda: c.request(OFFSET_COMMIT, 2, body).data.endswith(i16(0)))


def limits(broker):
    assert_becomes(lambda: total([broker], lag_of("queue")), 15, "the lag of a share group")
    assert total([broker], 'millrace_topic_fetched_bytes_total{topic="queue"'), "its fetches count for the topic"
    assert_becomes(lambda: total([broker], lag_of("latin%E9")), 11, "an id that is not UTF-8")
    assert_becomes(lambda: total([broker], "millrace_groups_omitted"), 1, "a very long id is omitted")
    shown = json.loads(broker.tool("admin", "top", "--interval", "0.1", "--json").stdout)["groups"]
    assert {"group": 'a"b\\c\n d', "state": "Empty", "lag": 11} in shown, "top reads escaped labels"
    broker.tool("admin", "config", "set", "--broker-default", "metrics.group.series.max=1")
    assert_becomes(lambda: total([broker], "millrace_groups_omitted"), 4, "metrics.group.series.max")
    assert total([broker], "millrace_group_lag_records") is None, "... leaves no lag"


def many_topics(broker):
    broker.tool("admin", "topic", "create", *(f"many-{n}" for n in range(2010)))
    eventually(lambda: 'topic="*"' in broker.get("/metrics")[1], 60, 0.2)
    page = broker.get("/metrics")[1]
    assert (page.count("millrace_log_bytes{"), 'topic="*"' in page) == (2001, True), "topics beyond the limit share a series"


def pages(brokers):
    exported, labels = set(), {}
    for broker in brokers:
        page = broker.get("/metrics")[1]
        lint = subprocess.run([program("promtool"), "check", "metrics"], input=page, text=True, capture_output=True)
        assert (lint.returncode, lint.stderr) == (0, ""), "promtool check metrics"
        exported |= set(re.findall(r"^# TYPE (\w+)", page, re.M))
        for name, pairs in re.findall(r"^(\w+?)(?:_count)?(\{.*\})? ", page, re.M):
            labels[name] = set(re.findall(r'[{,](\w+)="', pairs))
    lint = subprocess.run([program("promtool"), "check", "config", ROOT / "config/prometheus.yml"], capture_output=True)
    assert lint.returncode == 0, f"promtool check config: {lint.stderr}"

    def named(source):
        return set(re.findall(r"\b((?:millrace|process)_\w+?)(?:_bucket)?\b", source))

    docs = (ROOT / "docs/operating/monitoring.md").read_text() + (ROOT / "docs/reference/metrics.md").read_text()
    of_services = {n for n in named(RULES.read_text()) if re.match("millrace_(connect|sql)_", n)}  # test_alerts.py has them
    assert sorted(named(docs + RULES.read_text()) - exported - of_services) == [], (
        "the documentation and the rules name only real metrics"
    )
    assert sorted(exported - named(docs)) == [], "every metric is in docs/reference/metrics.md"
    assert (
        [
            name
            for name, listed in re.findall(r"`(\w+)\{([\w,]+)\}`", docs)
            if name in labels and labels[name] != set(listed.split(","))
        ]
    ) == [], "... with its labels"


def dashboard(prometheus):
    queries = dashboard_queries()  # test_alerts.py has those of the services
    queries += [
        "count by ({1}) ({0})".format(*re.fullmatch(r"label_values\((.*), (\w+)\)", variable["query"]).groups())
        for variable in DASHBOARD["templating"]["list"]
        if variable["type"] == "query"
    ]
    assert_becomes(lambda: prometheus.without_data(queries), [], f"each of the dashboard's {len(queries)} queries has data")


def top(cluster):
    def busy():
        shown = cluster.asked("top", "--interval", "0.3", "--rows", "20")
        return (
            sorted(b["state"] for b in shown["brokers"]),
            sorted(t["topic"] for t in shown["topics"] if t["records_per_s"]),
            [g["lag"] for g in shown["groups"] if g["group"] == "no_member"],
            [r["mean_us"] <= r["p99_below_us"] for r in shown["requests"] if r["api"] == "Produce"],
        )

    assert_becomes(
        busy,
        (["controller", "up", "up"], ["healthy", "hot_partition", "slow", "throttled"], [LaggingGroups.BACKLOG], [True]),
        "top",
    )
    said = cluster.tool("top", "--interval", "0.1", "-n", "2")[1]
    assert said.count("BROKER") == 2 and "\x1b" not in said, f"top writes plain text to a pipe: {said}"


def test_log_levels(cluster):
    def levels(*arguments):
        return [row["level"] for row in cluster.asked("log-level", *arguments)]

    def logs_new_segment(topic):
        cluster.create(topic, 1, config={"segment.ms": "1"})
        leader = poll_until(lambda: cluster.nodes.get(cluster.leader(topic)))
        with leader.connect() as c:
            assert eventually(
                lambda: c.produce(topic, batch([b"x"]))[0] == 0 and len(list(leader.directory.glob(f"{topic}-0/*.log"))) > 1, 60
            )
        return f"{topic}-0: new segment" in leader.log()

    assert (levels("debug"), logs_new_segment("loud")) == (["DEBUG"] * 3, True), "log-level debug"
    assert (levels("info"), logs_new_segment("quiet")) == (["INFO"] * 3, False), "log-level info"
    levels("warn", "--logger", "transaction", "--broker", "2")
    assert levels("--logger", "transaction") == ["INFO", "WARN", "INFO"], "one logger of one broker"
    assert levels("default", "--logger", "transaction") == ["INFO"] * 3, "... and back"
    assert cluster.tool("log-level", "loud")[0] == 5, "an unknown level"


def unpacked(path):
    with tarfile.open(path) as bundle:
        return {m.name.removeprefix("millrace-debug/"): bundle.extractfile(m).read().decode(errors="replace") for m in bundle}


def secrets(broker):
    def bundle(user):
        path = broker.folder / f"{user}.tar.gz"
        return broker.tool(user, "debug-bundle", path, "--seconds", "0.1").returncode, unpacked(path), path.stat().st_mode & 0o777

    broker.tool("admin", "config", "set", "--broker-default", f"some.plugin.token={broker.PASSWORD}")
    code, files, mode = bundle("admin")
    assert (code, mode) == (0, 0o600), "a bundle over TLS, for its owner only"
    assert all(key in files["broker-1/config.json"] for key in ("token.secret.key", "some.plugin.token")), (
        "it lists the secret keys"
    )
    hidden = (broker.PASSWORD, broker.identity.key.read_text().splitlines()[1])
    assert [name for name, content in files.items() if any(s in content for s in hidden)] == [], "but has no secret"
    assert bundle("admin")[:2] == (1, files), "a file is never replaced"
    assert broker.tool("guest", "top").returncode == 5, "metrics need an ACL"
    broker.tool("admin", "acl", "add", "--user", "guest", "--operation", "describe-configs", "--cluster")
    files = bundle("guest")[1]
    assert ("broker-1/metrics-1.txt" in files, "broker-1/log.txt" in files) == (True, False), "the log needs another"


def dead_broker(cluster, prometheus):
    alerts = {"NodeDown", "PartitionsOffline", "UnderMinIsr"}
    cluster.create("single", 6, replicas=1)
    cluster.create("strict", config={"min.insync.replicas": "3"})
    assert_becomes(lambda: sorted(prometheus.firing() & alerts), [], "no alert about brokers while all run")
    victim, *others = sorted(cluster.nodes.values(), key=lambda n: total([n], "millrace_active_controller"))
    victim.kill()
    assert_becomes(lambda: sorted(prometheus.firing() & alerts), sorted(alerts), "a dead broker fires its alerts")
    assert eventually(
        lambda: total(others, "millrace_isr_shrinks_total") and total(others, "millrace_cluster_elections_total")
    ), "ISR changes and elections are counted"
    assert_becomes(lambda: total(others, lag_of("no_member")), LaggingGroups.BACKLOG, "the lag outlives the broker")
    assert_becomes(
        lambda: cluster.asked("top", "--interval", "0.1")["brokers"][victim.number - 1]["state"], "down", "top shows it"
    )

    def missing_in_bundle():
        path = cluster.folder / f"{cluster.next_topic('bundle')}.tar.gz"
        files = unpacked(path) if cluster.asked("debug-bundle", path, "--seconds", "0.1") else {}
        alive = f"broker-{others[0].number}"
        return [
            name
            for name, part in {
                "errors.txt": f"broker-{victim.number}",
                f"{alive}/log.txt": "serves as node",
                f"{alive}/metrics-2.txt": "millrace_info",
                "group-details.json": "not_polling",
                "partitions.json": "single",
                "transactions.json": "Ongoing",
                "status.json": "leader",
                "directories.json": "free_bytes",
            }.items()
            if part not in files.get(name, "")
        ]

    assert_becomes(missing_in_bundle, [], "debug-bundle collects the rest")


@pytest.mark.timeout(600)
def test_metrics_dashboard_alerts_and_commands(folder):
    """One story, because the dashboard and the list of metrics need all that has happened before."""
    cluster, secured = monitored_cluster(folder), Secured(folder)
    prometheus = Prometheus(folder, {"millrace": cluster.nodes.values(), "millrace-secured": [secured]})
    cluster.start()
    store = [f"remote.log.storage.url=file://{folder}/store", "backup.interval.ms=-1"]
    secured.start(more=cluster.settings + store + ["offsets.topic.num.partitions=1"]).get("/metrics")
    unusual_groups(secured)
    assert cluster.ready()
    total(cluster.nodes.values(), "millrace_info")  # the first export starts the surveys of groups
    groups = LaggingGroups(cluster)
    try:
        secrets(secured)
        explanations(cluster)
        values(cluster)
        top(cluster)
        pages([cluster.nodes[1], secured])
        limits(secured)
        dashboard(prometheus)
    finally:
        groups.stop()
    dead_broker(cluster, prometheus)
    prometheus.stop()
    many_topics(secured)
