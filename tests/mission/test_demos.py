"""The demos of examples/: each script, the values at its far ends, and then its guide. Python computes what is expected from
the input topics and the demo's data files."""

import collections
import csv
import datetime
import itertools
import json
import math
import os
import pathlib
import pwd
import re
import shutil
import sqlite3
import subprocess
import tempfile
import time
import urllib.parse

import pytest

from demos import EXAMPLES, PORTS, Demo, movie_ratings, rated_movies
from lib import zoo
from lib.debian_package import unpacked
from lib.harness import BINARY, ROOT, assert_becomes, eventually, free_ports
from lib.pipelines.connect import consume
from lib.platform.sql_client import websocket
from lib.programs import runs
from lib.services import Http
from lib.targets.neo4j import rows_of

CUSTOMERS = {row["id"]: row for row in map(json.loads, (EXAMPLES / "ratings-in-sqlite/customers.jsonl").read_text().splitlines())}
SEARCH, WEB = Http("http://127.0.0.1:9200"), Http("http://127.0.0.1:8080")
MINUTE = 60_000


def demo_test(*rows, clients=()):
    """These have the ports of their guides."""
    marks = [pytest.mark.demos, pytest.mark.alone, pytest.mark.timeout(900), pytest.mark.called(*rows)]
    marks += [pytest.mark.clients(*clients)]

    def decorate(test):
        for mark in marks:
            test = mark(test)
        return test

    return decorate


def own_ports():
    return dict(zip(PORTS, free_ports(len(PORTS))))


def grouped(pairs):
    groups = collections.defaultdict(list)
    for key, value in pairs:
        groups[key].append(value)
    return groups


def clock(ms, size):
    """The start of its window, in UTC."""
    return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(ms // size * size // 1000))


def documents(index, *fields):
    SEARCH.post(f"/{index}/_refresh")
    status, answer = SEARCH.post(f"/{index}/_search", {"size": 10_000})
    return sorted(tuple(hit["_source"][field] for field in fields) for hit in answer["hits"]["hits"]) if status == 200 else None


def graph(match):
    return sorted(rows_of(Http("http://127.0.0.1:7474"), "MATCH " + match))


def postgres(sql):
    done = subprocess.run(["psql", "-XAtc", sql, "postgres://demo:demo@127.0.0.1:15432/demo"], capture_output=True, text=True)
    return sorted(tuple(line.split("|")) for line in done.stdout.splitlines())


def is_live(rating):
    return "test" not in rating["channel"]


def is_complaint(rating):
    return rating["stars"] < 3 and CUSTOMERS[rating["user_id"]]["club_status"] == "platinum"


def have_a_complaint(ratings):
    return len(ratings) >= 30 and any(is_live(rating) and is_complaint(rating) for rating in ratings)


# --- scripts/run.sh --demo ---


def check_reports(demo, data, count):
    def reports():
        try:
            with sqlite3.connect(f"file:{data}/connect-files/reports.db?mode=ro", uri=True) as database:
                rows = database.execute("SELECT CLUB_STATUS, MINUTE_START, RATINGS, AVERAGE_STARS FROM stars_per_minute")
                return {(status, minute): (n, round(average, 9)) for status, minute, n, average in rows}
        except sqlite3.OperationalError as error:
            return error

    with demo.generated("ratings", lambda ratings: sum(map(is_live, ratings)) >= count) as ratings:
        live = [(at, CUSTOMERS[rating["user_id"]], rating["stars"]) for at, rating in ratings if is_live(rating)]
        stars = grouped(((customer["club_status"], clock(at, MINUTE)), stars) for at, customer, stars in live)
        assert_becomes(reports, {key: (len(each), round(sum(each) / len(each), 9)) for key, each in stars.items()}, "reports.db")
    return len(live)


def test_the_first_demo_needs_no_other_program_and_continues_after_a_restart(folder):
    (absent := folder / "absent").mkdir()
    for program in ("curl", "jq", "python3", "sqlite3", "kcat"):
        (absent / program).symlink_to("/bin/false")
    demo, count = Demo(folder, "ratings-in-sqlite", own_ports(), [absent], MILLRACE_DATA=str(folder / "data")), 0
    for _ in range(2):
        with demo:
            count = check_reports(demo, folder / "data", count + 3)
            assert demo.values("customers") == list(CUSTOMERS.values())
            assert sorted(demo.worker.get("/connectors")[1]) == ["customers-from-sqlite", "ratings-generator", "stars-to-sqlite"]


@demo_test()
def test_ratings_in_sqlite(in_folder, default_ports):
    with Demo(in_folder, "ratings-in-sqlite", MILLRACE_DATA="data") as demo:
        check_reports(demo, in_folder / "data", 20)
        demo.follow_guide()


@pytest.mark.demos
@pytest.mark.roles("registry", "connect", "sql")
def test_a_demo_is_loaded_into_a_cluster_that_runs(node, folder):
    ports = {"KAFKA": node.port, "REGISTRY": node.registry.port, "CONNECT": node.worker.port, "SQL": node.sql.port}
    demo = Demo(folder, "ratings-in-sqlite", ports, DEMO_HOST="127.0.0.1")
    for _ in range(2):
        subprocess.run([demo.script, "--load"], env=demo.environment, check=True)
    check_reports(demo, node.directory, 10)


# --- what all scripts share ---


def test_a_script_names_what_is_missing_and_a_port_in_use(broker, folder):
    def refusal(name, ports):
        demo = Demo(folder, name, ports)
        done = subprocess.run([demo.script], env={**demo.environment, "PATH": "/usr/bin"}, capture_output=True, text=True)
        assert done.returncode == 1
        return done.stderr

    assert f"Port {broker.port} is in use" in refusal("change-lag", own_ports() | {"KAFKA": broker.port})
    assert "minio: conda-forge's package minio-server" in refusal("polling-or-log", own_ports())


@demo_test()
@pytest.mark.parametrize("end", ["Ctrl-C while it starts", "kill -9", "a server dies"])
def test_no_server_outlives_its_script(folder, default_ports, end):
    demo = Demo(folder, "change-lag")
    demo.start()
    assert demo.has_said("parcels-from-the-log" if end.startswith("Ctrl-C") else "Console: "), demo.log.read_text()
    if end.startswith("Ctrl-C"):
        return demo.interrupt()
    servers = demo.servers()
    (demo.process if end == "kill -9" else next(server for server in servers if "server" in server.cmdline())).kill()
    assert demo.process.wait(120) != 0
    assert eventually(lambda: not any(map(runs, servers)), 120)
    assert end == "kill -9" or "millrace has ended" in demo.log.read_text()
    shutil.rmtree(demo.work(), ignore_errors=True)


@demo_test(clients=["object-stores"])
@pytest.mark.skipif(os.geteuid() != 0, reason="the other tests are those of an ordinary user")
@pytest.mark.parametrize(
    ("name", "topic", "rows"), [("change-lag", "polled-parcels", 3), ("polling-or-log", "polled-CUSTOMERS", 20)]
)
def test_as_an_ordinary_user(folder, default_ports, name, topic, rows):
    nobody = pwd.getpwnam("nobody")
    with tempfile.TemporaryDirectory() as place:
        (root := pathlib.Path(place)).chmod(0o755)
        subprocess.run(["cp", "-RL", EXAMPLES, ROOT / "config", zoo.BUILD / "object-stores/bin/minio", root], check=True)
        program = shutil.copy(BINARY, root / "millrace")
        subprocess.run(["chmod", "-R", "a+rX", root], check=True)
        account = {"user": nobody.pw_uid, "group": nobody.pw_gid, "extra_groups": [], "cwd": root}
        with Demo(folder, name, path=[root], account=account, root=root, MILLRACE_BIN=str(program), HOME=place) as demo:
            assert len(demo.values(topic)) == rows


# --- the demos of the talks ---


@demo_test("DS-1", clients=["opensearch"])
def test_stock_trades(in_folder, default_ports):
    def has_both_sides(trades):
        return len({trade["side"] for trade in trades if trade["symbol"] == "MILL"}) == 2

    with Demo(in_folder, "stock-trades") as demo:
        with demo.generated("trades", has_both_sides) as trades:
            windows = grouped(((t["side"], clock(at, 15 * MINUTE)), t) for at, t in trades if t["symbol"] == "MILL")
            totals = [
                (*key, len(each), sum(t["price"] * t["quantity"] for t in each), sum(t["quantity"] for t in each) // len(each))
                for key, each in windows.items()
            ]
            assert_becomes(
                lambda: postgres("SELECT side, window_start, trades, turnover, mean_quantity FROM mill_trades"),
                sorted(tuple(map(str, row)) for row in totals),
                "PostgreSQL",
            )
            fields = ("symbol", "side", "price", "quantity", "account")
            assert_becomes(
                lambda: documents("trades", *fields), sorted(tuple(map(t.get, fields)) for _, t in trades), "OpenSearch"
            )
        demo.follow_guide()


@demo_test("DS-2", clients=["opensearch"])
def test_ratings_and_alerts(in_folder, default_ports):
    with Demo(in_folder, "ratings-and-alerts") as demo:
        with demo.generated("ratings", have_a_complaint) as ratings:
            live = [(at, rating, CUSTOMERS[rating["user_id"]]) for at, rating in ratings if is_live(rating)]
            assert_becomes(lambda: documents("ratings", "rating_id"), [(r["rating_id"],) for _, r in ratings], "all ratings")
            assert_becomes(
                lambda: documents("ratings-enriched", "RATING_ID", "STARS", "FULL_NAME", "CLUB_STATUS"),
                [(r["rating_id"], r["stars"], c["name"], c["club_status"]) for _, r, c in live],
                "the joined ones",
            )
            assert_becomes(
                lambda: [re.sub(r" \(\w+@example.com\)", "", line) for line in WEB.get("/")[1].splitlines()],
                [
                    f"{c['name']} gave {r['stars']} of 5 in rating {r['rating_id']}: {r['message']}"
                    for _, r, c in live
                    if is_complaint(r)
                ],
                "the webhook",
            )
            stars = grouped(((c["name"], at - at % (15 * MINUTE)), r["stars"]) for at, r, c in live)
            assert_becomes(
                lambda: demo.sql.table("SELECT full_name, WINDOWSTART, ratings, stars FROM ratings_per_customer;"),
                sorted([*key, len(each), each] for key, each in stars.items()),
                "the table",
            )
        demo.follow_guide()


@pytest.fixture
def nginx():
    """While the packages can still be reached."""
    return unpacked("nginx", "usr/sbin")


@demo_test("DS-3", clients=["opensearch"])
def test_ratings_in_ksql5(in_folder, nginx, default_ports):
    with Demo(in_folder, "ratings-in-ksql5", path=[nginx]) as demo:
        with demo.generated("ratings", have_a_complaint) as ratings:
            joined = [(r, CUSTOMERS[r["user_id"]]) for _, r in ratings]
            assert_becomes(
                lambda: documents("ratings-with-customers-2*", "RATING_ID", "FULL_NAME", "CLUB_STATUS"),
                [(r["rating_id"], c["name"], c["club_status"]) for r, c in joined],
                "the indices of the months",
            )
            complaints = [(c["name"], r["stars"], r["message"]) for r, c in joined if is_complaint(r)]
            assert_becomes(lambda: documents("unhappy", "FULL_NAME", "STARS", "MESSAGE"), sorted(complaints), "the complaints")
            query = re.search(r'const ksql = "(.*)";', WEB.get("/")[1])[1]
            messages = itertools.islice(websocket(WEB, query, origin="http://localhost:8080"), 1, len(complaints) + 1)
            assert [tuple(message["row"]["columns"]) for message in messages] == complaints, "the page's query, through nginx"
        demo.follow_guide()


def kilometres(a, b):
    """By the spherical law of cosines; Millrace uses the haversine."""
    lat_a, lon_a, lat_b, lon_b = (math.radians(place[axis]) for place in (a, b) for axis in ("lat", "lon"))
    return 6371 * math.acos(math.sin(lat_a) * math.sin(lat_b) + math.cos(lat_a) * math.cos(lat_b) * math.cos(lon_a - lon_b))


@demo_test("DS-4", clients=["opensearch", "neo4j"])
def test_atm_fraud(in_folder, default_ports):
    def seconds(withdrawal):
        return datetime.datetime.strptime(withdrawal["timestamp"], "%Y-%m-%d %H:%M:%S %z").timestamp()

    with Demo(in_folder, "atm-fraud", NEO4J_HOME=str(zoo.BUILD / "neo4j")) as demo:
        withdrawals, fraud = demo.values("withdrawals"), []
        for a, b in itertools.permutations(withdrawals, 2):
            if a["account_id"] == b["account_id"] and a["atm"] != b["atm"] and 0 < (between := seconds(b) - seconds(a)) <= 600:
                km, owner = kilometres(a["location"], b["location"]), CUSTOMERS[int(a["account_id"][1:])]["name"]
                fraud.append((a["transaction_id"], b["transaction_id"], owner, round(km), round(km * 3600 / between)))
        assert len(fraud) == 5, "as the guide says"
        fields = ("FIRST_ID", "SECOND_ID", "OWNER", "KM", "KM_PER_HOUR")
        assert_becomes(lambda: documents("atm-possible-fraud-2*", *fields), sorted(fraud), "the fraud")
        ids = sorted((each["transaction_id"],) for each in withdrawals)
        assert_becomes(lambda: documents("atm-withdrawals-2*", "transaction_id"), ids, "the withdrawals")
        made = sorted([each[name] for name in ("account_id", "transaction_id", "amount", "atm")] for each in withdrawals)
        assert_becomes(lambda: graph("(a)-[:MADE]->(w)-[:AT]->(m) RETURN a.id, w.id, w.amount, m.name"), made, "the graph")
        pairs = sorted([first, second, km] for first, second, _, km, _ in fraud)
        assert_becomes(lambda: graph("(a)-[r:TOO_FAR_FROM]->(b) RETURN a.id, b.id, r.km"), pairs, "the fraud in the graph")
        demo.follow_guide()


@demo_test("DS-5", clients=["opensearch"])
def test_orders_and_movements(in_folder, default_ports):
    with Demo(in_folder, "orders-and-movements") as demo:
        people = [("mei", "Porto", "3", "2"), ("otto", "Ghent", "1", "1")]
        assert_becomes(lambda: postgres("SELECT person, place, movements, places FROM person_stats"), people, "PostgreSQL")
        assert_becomes(lambda: [len(demo.values(f"orders-{country}")) for country in ("us", "uk")], [200, 100], "the orders")
        items, us, uk = {item["id"]: item for item in demo.values("items")}, demo.values("orders-us"), demo.values("orders-uk")
        priced = [(o, items[o["item_id"]]["make"], o["units"] * items[o["item_id"]]["unit_cents"]) for o in us]
        enriched = sorted((o["order_time"], make, cents) for o, make, cents in priced)
        assert_becomes(lambda: documents("orders-enriched", "ORDER_TIME", "MAKE", "CENTS"), enriched, "OpenSearch")
        hours = grouped(((make, at - at % (60 * MINUTE)), cents) for at, make, cents in enriched)
        assert_becomes(
            lambda: demo.sql.table("SELECT make, WINDOWSTART, orders, total FROM sales_per_hour;"),
            sorted([*key, len(cents), sum(cents) / 100] for key, cents in hours.items() if sum(cents) > 100_000),
            "the hours",
        )
        small = [sum(order["units"] < 10 for order in orders) for orders in (us, uk)]
        sizes = [["large", 200 - small[0], 100 - small[1]], ["small", *small]]
        assert_becomes(lambda: demo.sql.table("SELECT * FROM order_sizes;"), sizes, "both countries")
        assert_becomes(
            lambda: list(csv.reader(record.value().decode() for record in consume(demo.bootstrap, "NORTHERN_ORDERS"))),
            [[str(o["order_id"]), o["address"]["street"]] for o in us if o["address"]["region"] == "north"],
            "CSV",
        )
        demo.follow_guide()


def in_minio(path):
    login = ["--aws-sigv4", "aws:amz:us-east-1:s3", "--user", "demo:demo-secret", "-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD"]
    return subprocess.check_output(["curl", "-sf", *login, f"localhost:9000/{urllib.parse.quote(path)}"], text=True)


@demo_test("DS-6", clients=["object-stores"])
def test_polling_or_log(in_folder, default_ports):
    def archive():
        lines = [line for name in re.findall("<Key>(.*?)<", in_minio("lake")) for line in in_minio(f"lake/{name}").splitlines()]
        events = [(event["op"], event["after"] or event["before"]) for event in map(json.loads, lines)]
        return [(op, row["id"], row["club_status"]) for op, row in events]

    with Demo(in_folder, "polling-or-log") as demo:
        with demo.generated("ratings", lambda ratings: len(ratings) >= 20) as ratings:
            assert_becomes(
                lambda: demo.sql.table("SELECT rating_id, first_name FROM ratings_with_customers;"),
                [[r["rating_id"], CUSTOMERS[r["user_id"]]["name"].split()[0]] for _, r in ratings],
                "the join",
            )
        demo.follow_guide()
        rows = [(key, customer["club_status"]) for key, customer in CUSTOMERS.items()]
        changes = [("u", 3, "silver"), ("u", 3, "gold"), ("d", 4, "silver")]
        assert_becomes(archive, [("r", *row) for row in rows] + changes, "MinIO")
        polled = [(row["id"], row["club_status"]) for row in demo.values("polled-CUSTOMERS")]
        assert (sorted(polled[:20]), polled[20:]) == (rows, [(3, "gold")])
        assert_becomes(lambda: demo.sql.table("SELECT id FROM customers;"), [[key] for key in CUSTOMERS if key != 4], "the table")


@demo_test("DS-7")
def test_change_lag(in_folder, default_ports):
    with Demo(in_folder, "change-lag") as demo:
        demo.follow_guide()
        lags = [(event["op"], at - event["source"]["ts_ms"]) for at, event in demo.records("depot.public.parcels")]
        changes = [
            ("c", 4, None, "packed"),
            ("u", 1, "packed", "shipped"),
            ("d", 3, "shipped", None),
            ("u", 1, "shipped", "delivered"),
        ]
        expected = [(*change, lag) for change, (_, lag) in zip(changes, lags[3:], strict=True)]
        assert [tuple(row.values()) for row in demo.values("LAG_OF_THE_LOG")] == expected
        assert lags[-1][1] >= 3000, "the guide keeps the last change waiting for so long"
        kinds = sorted([op, len(each), max(each)] for op, each in grouped(lags).items())
        assert_becomes(lambda: demo.sql.table("SELECT * FROM changes_by_kind;"), kinds, "the kinds")


@pytest.fixture
def maven_libraries(folder):
    """While they can still be reached."""
    if not (shutil.which("mvn") and shutil.which("javac")):
        pytest.skip("needs Maven and a JDK")
    zoo.run(["mvn", "-B", "-q", "package"], cwd=shutil.copytree(EXAMPLES / "movie-ratings/application", folder / "application"))


@demo_test("DS-8")
def test_movie_ratings(in_folder, maven_libraries, default_ports):
    ratings = movie_ratings()

    def check():
        rated = rated_movies(ratings)
        best = sorted([key, movie["title"], movie["average"]] for key, movie in rated.items() if movie["average"] > 8)
        assert_becomes(lambda: demo.sql.table("SELECT movie_id, title, average FROM best_movies;"), best, "SQL")
        for instance in (WEB, Http("http://127.0.0.1:8090")):

            def answers():
                found = [instance.get(f"/movies/{key}") for key in rated]
                found = [answer for status, answer in found if status == 200]
                return [answer["movie"] for answer in found], len({answer["instance"] for answer in found})

            assert_becomes(answers, (list(rated.values()), 2), "each instance has some movies, and answers for all", 120)

    with Demo(in_folder, "movie-ratings") as demo:
        check()
        demo.follow_guide()
        ratings[8] += [1] * 5
        check()
