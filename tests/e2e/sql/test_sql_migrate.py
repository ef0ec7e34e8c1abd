"""`millrace sql migrate` on records in ksqlDB's published formats. ecosystem/test_ksqldb_state.py has those of Kafka Streams."""

import json
import struct

import pytest
from confluent_kafka import Consumer

from lib.harness import assert_becomes, crc32c, eventually
from lib.peers.ksqldb_service import KsqldbService, definition, formats, group_of, grouping, joining, reading
from lib.services import await_services

pytestmark = pytest.mark.roles("registry", "sql")

STORE = "Aggregate-Aggregate-Materialize-changelog"
SALES = "`K` STRING KEY, `SHOP` STRING, `N` INTEGER"
HOUR = 3_600_000


@pytest.fixture
def old(node):
    return KsqldbService(node)


def variables(*states, **columns):
    return {**columns, **{f"KSQL_AGG_VARIABLE_{i}": state for i, state in enumerate(states)}}


def has_records(old, topic, expected):
    assert_becomes(lambda: old.read(topic), expected, f"the records of {topic}")


def test_the_commands_are_folded(old, node):
    sales = old.declare("Stream", "SALES", SALES)
    old.declare("Stream", "GONE", SALES)
    old.command("DROP STREAM GONE;", {"@type": "dropSourceV1", "sourceName": "GONE"})
    for name in ("MONEY", "UNUSED"):
        old.command("CREATE TYPE;", {"@type": "registerTypeV1", "typeName": name, "type": "DECIMAL(9, 2)"})
    old.command("DROP TYPE UNUSED;", {"@type": "dropTypeV1", "typeName": "UNUSED"})
    big = old.derive("CSAS_BIG_7", SALES, "SELECT * FROM SALES SALES WHERE (SALES.N > 100) EMIT CHANGES", reading(sales))
    old.derive("CSAS_ENDED_8", SALES, "SELECT * FROM SALES SALES EMIT CHANGES", reading(sales))
    old.derive("CSAS_HELD_9", SALES, "SELECT * FROM SALES SALES EMIT CHANGES", reading(sales), {"ksql.unheard.of": 1})
    old.derive("CSAS_BIG_7", SALES, "SELECT * FROM SALES SALES WHERE (SALES.N > 5) EMIT CHANGES", reading(sales), replace=True)
    inserts = {"sink": "ENDED", "queryId": "INSERTQUERY_11", "physicalPlan": reading(big)}
    old.command("INSERT INTO ENDED SELECT * FROM BIG BIG EMIT CHANGES", query=inserts)
    old.command("TERMINATE CSAS_ENDED_8;")
    old.command("PAUSE ALL;")
    for query in ("CSAS_BIG_7", "INSERTQUERY_11"):
        old.command(f"RESUME {query};")
    # The queries keep the columns that * stood for.
    old.command("ALTER STREAM SALES ADD COLUMN NOTE STRING;", {"@type": "alterSourceV1", "sourceName": "SALES"})
    old.write("sales", ("a", {"N": 7}), ("b", {"N": 8, "NOTE": "x"}), ("c", {"N": 1}))
    for query in ("CSAS_BIG_7", "CSAS_HELD_9"):
        old.commit(query, "sales", offset=1)
    before = old.footprint()

    dry = old.run()
    assert (dry.returncode, "dry run" in dry.stderr) == (0, True), dry.stdout
    assert "query CSAS_BIG_7: will be started\n    It continues where ksqlDB stopped, 2 offsets" in dry.stdout
    assert node.sql.run("SHOW QUERIES;")[0]["queries"] == []

    done = old.migrate("--execute")
    assert set(done) == {"MONEY", "SALES", "ENDED", "CSAS_BIG_7", "CSAS_HELD_9", "INSERTQUERY_11"}
    assert "ksql.unheard.of has no effect" in done["CSAS_HELD_9"]
    assert "will differ" not in done["CSAS_BIG_7"]
    has_records(old, "ended", [("b", {"SHOP": None, "N": 8})])
    assert node.sql.rows("SELECT note FROM sales WHERE k = 'b';") == [["x"]]
    assert old.read("held") == []
    node.sql.run("RESUME CSAS_HELD_9;")
    assert_becomes(lambda: [key for key, _ in old.read("held")], ["b", "c"], "the paused query has its offset")

    node.sql.run("TERMINATE INSERTQUERY_11;")
    assert {text.split()[0] for text in old.migrate("--execute").values()} == {"exists"}
    # A replaced query keeps the offsets that it has taken over.
    node.sql.run("CREATE OR REPLACE STREAM big WITH (KAFKA_TOPIC='big') AS SELECT k, shop, n FROM sales;")
    old.write("sales", ("d", {"N": 2}))
    assert_becomes(lambda: [key for key, _ in old.read("big")], ["b", "d"], "nothing is written twice")
    assert old.footprint() == before


def test_aggregates_come_from_the_changelog(old, node):
    """The input has been deleted, and a record is still on its way through the repartition topic."""
    sales = old.declare("Stream", "SALES", SALES)
    calls = ["COUNT(ROWTIME)", "AVG(N)", "SUM(KSQL_INTERNAL_COL_3)", "LATEST_BY_OFFSET(N)", "STDDEV_SAMPLE(N)", "MAX(N)"]
    old.derive(
        "CTAS_TOTALS_1",
        "`STORE` STRING KEY, `ODD` BOOLEAN KEY, `C` BIGINT, `A` DOUBLE, `S` INTEGER, `L` INTEGER, `D` DOUBLE",
        "SELECT S.SHOP STORE, ((S.N % 2) = 1) ODD, COUNT(*) C, AVG(S.N) A, SUM((S.N * 2)) S, LATEST_BY_OFFSET(S.N) L, "
        "STDDEV_SAMPLE(S.N) D FROM SALES S GROUP BY S.SHOP, ((S.N % 2) = 1) HAVING (MAX(S.N) > 2) EMIT CHANGES",
        grouping(
            sales, ["SHOP", "N", "ROWTIME", "(N * 2) AS KSQL_INTERNAL_COL_3"], calls, ["SHOP", "((N % 2) = 1)"], formats("JSON")
        ),
        formats=formats("JSON"),
    )
    old.write("sales", *[(None, {"SHOP": "north", "N": n}) for n in (1, 3, 5)])
    old.commit("CTAS_TOTALS_1", "sales")
    old.delete_start("sales", 3)
    north, south = {"SHOP": "north", "KSQL_COL_0": True}, {"SHOP": "south", "KSQL_COL_0": False}
    states = variables(2, {"SUM": 4, "COUNT": 2}, 8, {"SEQ": 9, "VAL": 3}, {"SUM": 4, "COUNT": 2, "M2": 2.0}, 3, SHOP="north")
    old.internal("CTAS_TOTALS_1", STORE, (north, variables(1)), (south, states), (north, states), (south, None))
    rows = [(north, {"SHOP": "north", "N": n, "ROWTIME": 1, "KSQL_INTERNAL_COL_3": 2 * n}) for n in (1, 3, 5)]
    old.commit("CTAS_TOTALS_1", old.internal("CTAS_TOTALS_1", "Aggregate-GroupBy-repartition", *rows), offset=2)

    told = old.migrate("--execute")["CTAS_TOTALS_1"]
    assert "aggregates come from ksqlDB's changelog" in told
    assert "Its results will differ from ksqlDB's: AVG is NULL if there are too few values." in told
    has_records(old, "totals", [('{"STORE":"north","ODD":true}', {"C": 3, "A": 3.0, "S": 18, "L": 5, "D": 2.0})])
    old.write("sales", (None, {"SHOP": "north", "N": 3}))
    query = "SELECT store, c, a, s, l FROM totals;"
    assert_becomes(lambda: node.sql.table(query), [["north", 4, 3.0, 24, 3]], "the query goes on")


def test_a_changelog_in_avro(old, node):
    """The keys have a schema id, so they are in other partitions here."""
    avro = formats("AVRO", "AVRO", keyFeatures=["UNWRAP_SINGLES"])
    sales = old.declare("Stream", "SALES", SALES, partitions=4)
    select = "SELECT S.SHOP SHOP, AVG(S.N) A FROM SALES S GROUP BY S.SHOP EMIT CHANGES"
    steps = grouping(sales, ["SHOP", "N"], ["AVG(N)"], ["SHOP"], avro)
    old.derive("CTAS_MEANS_1", "`SHOP` STRING KEY, `A` DOUBLE", select, steps, formats=avro)

    def framed(subject, schema):
        return b"\0" + struct.pack(
            ">i", node.registry.post(f"/subjects/{subject}/versions", {"schema": json.dumps(schema)})[1]["id"]
        )

    def record(name, **fields):
        return {"type": "record", "name": name, "fields": [{"name": n, "type": ["null", t]} for n, t in fields.items()]}

    key = framed("store-key", "string")
    value = framed(
        "store-value", record("Row", SHOP="string", N="int", KSQL_AGG_VARIABLE_0=record("Mean", SUM="int", COUNT="long"))
    )
    shops = "abcdefgh"
    # Two NULLs, then the sum 20 and the count 2.
    old.internal(
        "CTAS_MEANS_1", STORE, *[(key + b"\2" + s.encode(), value + bytes([0, 0, 2, 2, 40, 2, 4])) for s in shops], partitions=4
    )
    old.commit("CTAS_MEANS_1", "sales")
    assert "come from ksqlDB's changelog" in old.migrate("--execute")["CTAS_MEANS_1"]
    old.write("sales", *[(None, {"SHOP": shop, "N": 1}) for shop in shops])
    assert_becomes(lambda: node.sql.table("SELECT * FROM means;"), [[shop, 7.0] for shop in shops], "each key has its state")


def test_state_is_computed_again_only_from_the_whole_input(old, node):
    def count_shops(query, source, **how):
        select = f"SELECT S.K K, COUNT_DISTINCT(S.SHOP) C FROM {source['sourceName']} S GROUP BY S.K EMIT CHANGES"
        old.derive(query, "`K` STRING KEY, `C` BIGINT", select, grouping(source, ["K", "SHOP"], ["COUNT_DISTINCT(SHOP)"]), **how)

    sales, cut = old.declare("Stream", "SALES", SALES), old.declare("Stream", "CUT", SALES)
    for topic in ("sales", "cut"):
        old.write(topic, *[("a", {"SHOP": shop}, HOUR) for shop in "xyxz"])
    count_shops("CTAS_WHOLE_2", sales)
    count_shops("CTAS_LATE_3", sales, properties={}, time=2 * HOUR)
    count_shops("CTAS_SHORT_4", cut)
    count_shops("CTAS_EXPIRED_5", sales)
    short = definition("Table", "SHORT", "`K` STRING KEY, `C` BIGINT", "short")
    old.derive("CTAS_READER_6", short["schema"], "SELECT * FROM SHORT SHORT EMIT CHANGES", reading(short))
    for query, topic in (("CTAS_WHOLE_2", "sales"), ("CTAS_LATE_3", "sales"), ("CTAS_SHORT_4", "cut")):
        old.commit(query, topic, offset=3)
    old.delete_start("cut", 1)
    old.write("expired", ("a", {"C": 2}))

    done = old.migrate("--execute")
    assert "computed again from the input, because ksqlDB's state of COUNT_DISTINCT" in done["CTAS_WHOLE_2"]
    has_records(old, "whole", [("a", {"C": 3})])
    for query, reason in (
        ("LATE_3", "before the query was created"),
        ("SHORT_4", "cut-0 was deleted"),
        ("EXPIRED_5", "no offsets"),
    ):
        assert done[f"CTAS_{query}"].startswith("refused") and reason in done[f"CTAS_{query}"]
    assert done["SHORT"] == "done" and done["CTAS_READER_6"].startswith("done")
    assert {query["id"] for query in node.sql.run("SHOW QUERIES;")[0]["queries"]} == {"CTAS_WHOLE_2", "CTAS_READER_6"}


def test_closed_windows_are_not_sent_again(old):
    sales = old.declare("Stream", "SALES", SALES)
    select = "SELECT S.K K, COUNT(*) C FROM SALES S WINDOW TUMBLING (SIZE 1 HOURS, RETENTION 9 HOURS) GROUP BY S.K EMIT FINAL"
    steps = grouping(sales, ["K", "ROWTIME"], ["COUNT(ROWTIME)"])
    old.derive("CTAS_HOURS_1", "`K` STRING KEY, `C` BIGINT", select, steps, windowInfo={"type": "TUMBLING", "size": 3600.0})
    old.internal("CTAS_HOURS_1", STORE, *[(b"a" + struct.pack(">qi", h * HOUR, 0), variables(5), h * HOUR + 9) for h in (1, 2)])
    old.commit("CTAS_HOURS_1", "sales")
    old.migrate("--execute")
    old.write("sales", ("a", {}, HOUR + 10), ("a", {}, 2 * HOUR + 10), ("a", {}, 3 * HOUR))
    has_records(old, "hours", [("a" + struct.pack(">q", 2 * HOUR).decode("latin-1"), {"C": 6})])


def test_joins(old):
    """The table's topic has lost its rows, which ksqlDB's copy still has."""
    sales, visits = old.declare("Stream", "SALES", SALES), old.declare("Stream", "VISITS", "`K` STRING KEY, `PAGE` STRING")
    shops = old.declare("Table", "SHOPS", "`K` STRING KEY, `TOWN` STRING")
    old.derive(
        "CSAS_PLACED_3",
        "`S_K` STRING KEY, `N` INTEGER, `TOWN` STRING, `LINE` BIGINT",
        "SELECT S.K S_K, S.N N, T.TOWN TOWN, T.ROWOFFSET LINE FROM SALES S LEFT OUTER JOIN SHOPS T ON ((S.K = T.K)) EMIT CHANGES",
        joining("streamTableJoinV1", sales, shops),
    )
    old.derive(
        "CSAS_PAIRS_4",
        "`S_K` STRING KEY, `N` INTEGER, `PAGE` STRING",
        "SELECT S.K S_K, S.N N, V.PAGE PAGE FROM SALES S INNER JOIN VISITS V WITHIN 1 HOURS ON ((S.K = V.K)) EMIT CHANGES",
        joining("streamStreamJoinV1", sales, visits),
    )
    old.write("shops", *[("a", {"TOWN": town}, 1) for town in ("Aarau", "Bern", "Chur")])
    old.delete_start("shops", 3)
    stored = {"TOWN": "Chur", "ROWPARTITION": 0, "ROWOFFSET": 2}
    old.internal("CSAS_PLACED_3", "KafkaTopic_Right-Reduce-changelog", ("a", stored, 1), ("b", stored, 1), ("b", None, 1))
    old.write("sales", ("a", {"N": 1}, HOUR))
    old.write("visits", ("a", {"PAGE": "home"}, HOUR))
    old.commit("CSAS_PLACED_3", "sales", "shops")
    old.commit("CSAS_PAIRS_4", "sales", "visits")
    old.write("sales", ("a", {"N": 2}, HOUR + 1), ("b", {"N": 3}, HOUR + 2))
    waiting = old.internal("CSAS_PAIRS_4", "Join-left-repartition", ("a", {}))

    done = old.migrate("--execute")
    assert "rows of SHOPS come from ksqlDB's changelog" in done["CSAS_PLACED_3"]
    has_records(old, "placed", [("a", {"N": 2, "TOWN": "Chur", "LINE": 2}), ("b", {"N": 3, "TOWN": None, "LINE": None})])
    assert done["CSAS_PAIRS_4"].startswith("refused ksqlDB has not processed all records")

    old.commit("CSAS_PAIRS_4", waiting)
    assert "windows of the join are read again" in old.migrate("--execute")["CSAS_PAIRS_4"]
    has_records(old, "pairs", [("a", {"N": 2, "PAGE": "home"})])


def test_tables_are_read_again(old, node):
    """Through a foreign key and an aggregation, whose tasks send records to each other."""
    compact = {"cleanup_policy": "compact"}
    shops = old.declare("Table", "SHOPS", "`K` STRING KEY, `TOWN` STRING", 3, compact)
    staff = old.declare("Table", "STAFF", "`K` STRING KEY, `SHOP` STRING", 3, compact)
    old.derive(
        "CTAS_HEADS_2",
        "`TOWN` STRING KEY, `C` BIGINT",
        "SELECT T.TOWN TOWN, COUNT(*) C FROM STAFF S INNER JOIN SHOPS T ON ((S.SHOP = T.K)) GROUP BY T.TOWN EMIT CHANGES",
        joining("fkTableTableJoinV1", staff, shops),
    )
    old.write("shops", ("x", {"TOWN": "Bern"}), ("y", {"TOWN": "Chur"}), ("z", {"TOWN": "Sion"}))
    old.write("staff", *[(name, {"SHOP": shop}) for name, shop in zip("abcdefg", "xxxyyzz", strict=True)], ("a", None))
    old.commit("CTAS_HEADS_2", "shops", "staff")
    assert "rows of STAFF are read again" in old.migrate("--execute")["CTAS_HEADS_2"]
    old.write("shops", ("y", {"TOWN": "Bern"}))
    assert_becomes(lambda: node.sql.table("SELECT * FROM heads;"), [["Bern", 4], ["Sion", 2]], "rows move")
    assert "Sion" not in dict(old.read("heads"))


def test_commands_without_plans(old, node):
    for topic in ("sales", "COUNTS"):
        old.create(topic)
    old.command("CREATE STREAM sales (shop VARCHAR) WITH (kafka_topic='sales', value_format='JSON');")
    for name in ("ended", "counts"):
        old.command(f"CREATE TABLE {name} AS SELECT shop, COUNT(*) FROM sales GROUP BY shop;")
    old.command("TERMINATE CTAS_ENDED_0;")
    old.command("DROP TABLE ended;")
    old.write("sales", *[(None, {"shop": "x"})] * 3)
    old.commit("CTAS_COUNTS_1", "sales", offset=2)
    assert set(old.migrate("--execute")) == {"SALES", "CTAS_COUNTS_1"}
    has_records(old, "COUNTS", [("x", {"SHOP": "x", "KSQL_COL_1": 3})])


def test_a_plan_that_keeps_rowkey(old):
    schema = "`ROWKEY` STRING KEY, `N` INTEGER"
    sales = reading(old.declare("Stream", "SALES", schema))
    old.derive("CSAS_COPY_1", schema, "SELECT S.N N FROM SALES S EMIT CHANGES", sales)
    old.derive("CSAS_FIRST_2", schema, "SELECT ARRAY[S.N, 0][1] N FROM SALES S EMIT CHANGES", sales)
    old.write("sales", ("a", {"N": 1}), ("b", {"N": 2}))
    old.commit("CSAS_COPY_1", "sales", offset=1)
    done = old.migrate("--execute")
    assert "dialect of KSQL 5" in done["CSAS_COPY_1"]
    assert done["CSAS_FIRST_2"].startswith("refused"), "that dialect would take the second item"
    has_records(old, "copy", [("b", {"N": 2})])


def test_refusals_and_a_second_attempt(old, node):
    sales = old.declare("Stream", "SALES", SALES)
    select = "SELECT S.K K, COUNT(*) C FROM SALES S GROUP BY S.K EMIT CHANGES"
    old.derive("CTAS_COUNTS_1", "`K` STRING KEY, `C` BIGINT", select, grouping(sales, ["K", "ROWTIME"], ["COUNT(ROWTIME)"]))
    old.derive("CSAS_OTHER_2", "`K` STRING KEY, `N` BIGINT", "SELECT S.K K, S.N N FROM SALES S EMIT CHANGES", reading(sales))
    changelog = old.internal("CTAS_COUNTS_1", STORE, ("a", variables(41)), ("b", "{"))
    assert "no topic _confluent-ksql-none_command_topic" in old.run(service="none").stderr
    assert "the cluster has 'old_'." in old.run(service="old").stderr
    assert (extra := old.run("other_", "--execute")).returncode == 2 and "--service-id" in extra.stderr
    assert "Give it another one" in old.run(service="default_").stderr

    member = Consumer({**old.client, "group.id": group_of("CTAS_COUNTS_1")})
    member.subscribe(["sales"])
    assert eventually(lambda: member.poll(0.1) or member.assignment(), 60)
    assert "ksqlDB still runs CTAS_COUNTS_1" in old.migrate()["old_"]
    assert "ksqlDB still runs" in old.run("--execute").stderr
    assert "SALES" not in {stream["name"] for stream in node.sql.run("SHOW STREAMS;")[0]["streams"]}
    member.close()

    done = old.migrate("--execute")
    assert f"offset 1 of {changelog}-0 cannot be read" in done["CTAS_COUNTS_1"]
    assert "`N` INTEGER here, but `K` STRING KEY, `N` BIGINT in ksqlDB" in done["CSAS_OTHER_2"]
    assert "SELECT S.K K, S.N N FROM SALES S" in done["CSAS_OTHER_2"]
    assert not [topic for topic in old.admin.list_topics(timeout=30).topics if "-ksqldb-" in topic]

    old.admin.delete_topics([changelog])[changelog].result()
    old.internal("CTAS_COUNTS_1", STORE, ("a", variables(41)))
    # What a server leaves that is killed in the middle.
    left = f"_confluent-ksql-default_query_CTAS_COUNTS_1-ksqldb-{crc32c(group_of('CTAS_COUNTS_1').encode()):08x}-0-changelog"
    old.create(left)
    assert old.migrate("--execute")["CTAS_COUNTS_1"].startswith("done")
    assert_becomes(lambda: left in old.admin.list_topics(timeout=30).topics, False, "it is deleted")
    assert node.stop() == 0
    await_services(node.start())
    old.write("sales", ("a", {}))
    has_records(old, "counts", [("a", {"C": 42})])


def damaged(value):
    """Copies of a JSON value with one part replaced."""
    yield from (None, "", "N", [], [{}])
    if isinstance(value, dict):
        yield from ({**value, key: other} for key in value for other in damaged(value[key]))
    elif isinstance(value, list) and value:
        yield from ([other, *value[1:]] for other in damaged(value[0]))


def test_damaged_plans(old):
    sales = old.declare("Stream", "SALES", SALES)
    select = "SELECT S.SHOP SHOP, LATEST_BY_OFFSET(S.N) L FROM SALES S GROUP BY S.SHOP EMIT CHANGES"
    steps = grouping(sales, ["SHOP", "N"], ["LATEST_BY_OFFSET(N)"], ["SHOP"])
    old.create("last")
    plans = {f"CTAS_L{i}_{i}": plan for i, plan in enumerate(damaged(steps))}
    for query, plan in plans.items():
        name = query.split("_")[1]
        ddl = definition("Table", name, "`SHOP` STRING KEY, `L` INTEGER", "last")
        old.command(f"CREATE TABLE {name} AS {select};", ddl, {"queryId": query, "physicalPlan": plan})
    done = old.migrate()
    assert {done[query].split()[0] for query in plans} == {"planned", "refused"}
