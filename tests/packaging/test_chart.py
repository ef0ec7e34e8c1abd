"""The Helm chart on a real Kubernetes. An idempotent producer inside and a transactional one outside write all the time."""

import contextlib
import itertools
import json
import ssl
import threading
import time
import types

import pytest
from confluent_kafka import KafkaException, Producer

from kubernetes import NODE_ADDRESS, PROGRAMS, create, kubernetes
from lib.clients.recorded_clients import History, Reader, Writer
from lib.harness import eventually
from lib.services import Http
from sandbox import sh

pytestmark = [pytest.mark.kubernetes, pytest.mark.clients("kubernetes")]

DOMAIN = "default.svc.cluster.local"
INSIDE = types.SimpleNamespace(servers=f"millrace.{DOMAIN}:9092")
PARTITIONS = 6
BROKERS = "-l app.kubernetes.io/component=broker"
PASSWORD = "not a $(secret)"
VALUES = {
    "image": {"repository": "localhost/millrace", "tag": "1"},
    "brokers": {
        "requireSeparateNodes": False,
        "config": {"log.retention.ms": 6_048_000_000},
        "resources": {"requests": {"cpu": "100m"}},
    },
    "balancer": {"interval": "2s"},
    "services": {"registry": {"replicas": 2}},
    "external": {"type": "NodePort", "host": NODE_ADDRESS},
    "users": {"alice": {"secret": "alice"}},
    "topics": {name: {"partitions": PARTITIONS, "config": {"retention.ms": 604_800_000}} for name in ("plain", "atomic", "bulk")},
    "acls": [
        {"principal": "User:alice", "resource_type": kind, "name": "*", "operations": ["all"]}
        for kind in ("topic", "group", "transactional_id")
    ],
    "schemas": {"notes-value": {"versions": [{"schema": '"string"'}]}},
    "connectors": {"users": {"connector.class": "DatagenConnector", "kafka.topic": "users", "quickstart": "users"}},
}


class Transactor(threading.Thread):
    """Writes one number to all partitions in each transaction, and aborts every fifth."""

    def __init__(self, login):
        super().__init__(daemon=True)
        settings = {
            "bootstrap.servers": f"{NODE_ADDRESS}:31090",
            "transactional.id": "outside",
            "transaction.timeout.ms": 300_000,
        }
        self.producer = Producer({**login, **settings, "log_level": 0})
        self.producer.init_transactions(60)
        self.committed, self.errors, self.ending = [], [], threading.Event()

    def run(self):
        try:
            for number in itertools.takewhile(lambda _: not self.ending.wait(0.1), itertools.count()):
                self.producer.begin_transaction()
                for partition in range(PARTITIONS):
                    self.producer.produce("atomic", str(number), partition=partition)
                self.producer.flush()
                if number % 5 == 0:
                    self.producer.abort_transaction()
                else:
                    self.producer.commit_transaction()
                    self.committed.append(number)
        except KafkaException as error:
            self.errors.append(error)


def tool(line):
    return sh(f"kubectl exec millrace-0 -- millrace {line}")


def status():
    return json.loads(tool("cluster status --json"))


def secret(name, key):
    return sh(f"""kubectl get secret millrace-{name} -o go-template='{{{{index .data "{key}" | base64decode}}}}'""")


def upgrade(*settings):
    sh("helm upgrade millrace packaging/helm --reuse-values" + "".join(f" --set-json '{s}'" for s in settings))


def pod_ids():
    return sh(f"kubectl get pods {BROKERS} -o jsonpath='{{.items[*].metadata.uid}}'").split()


def is_whole(brokers):
    if sh(f"kubectl get pods {BROKERS} --no-headers | awk '{{print $2 $3}}'").split() != ["1/1Running"] * brokers:
        return False
    found = status()
    voters = [r["node"] for r in found["quorum"]["replicas"] if r["part"] != "observer" and r["heard_ms_ago"] is not None]
    return ([n["state"] for n in found["nodes"]], voters, found["partitions"]["under_replicated"]) == (
        ["alive"] * brokers,
        [0, 1, 2],
        0,
    )


def roll():
    sh("kubectl rollout restart statefulset millrace; kubectl rollout status statefulset millrace --timeout 5m")


def roll_with_a_throttled_backlog():
    tool("config set --broker-default follower.replication.throttled.rate=500000")
    tool("config set --topic bulk 'follower.replication.throttled.replicas=*'")
    sh("kubectl cordon node; kubectl rollout restart statefulset millrace")
    eventually(lambda: "Pending" in sh("kubectl get pod millrace-2", check=False), 60, 0.5)
    sh(
        "head -c 12000000 /dev/urandom | base64 -w 1000 | kubectl exec -i millrace-0 -- millrace produce bulk; kubectl uncordon node"
    )
    others = pod_ids()[:2]
    eventually(
        lambda: "ISR of bulk" in sh("kubectl exec millrace-2 -- curl -sk https://localhost:9644/ready", check=False), 60, 0.5
    )
    time.sleep(5)
    assert pod_ids()[:2] == others, "the roll waits for the broker that is catching up"
    sh("kubectl rollout status statefulset millrace --timeout 5m")
    tool("config unset --topic bulk follower.replication.throttled.replicas")


def evict_two():
    def evict(pod):
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        create(eviction, f"--raw /api/v1/namespaces/default/pods/{pod}/eviction")

    evict("millrace-1")
    with pytest.raises(RuntimeError, match="disruption budget"):
        evict("millrace-2")


def scale_up():
    before = pod_ids()
    upgrade("brokers.replicas=5")

    def is_balanced():
        found = status()
        replicas = [node["replicas"] for node in found["nodes"]]
        return max(replicas) - min(replicas) <= 1 and found["balancer"]["summary"] == "nothing needs to be moved"

    eventually(is_balanced, 180, 1)
    assert pod_ids()[:3] == before


def roll_back():
    upgrade('apply.prune=["quotas"]')
    upgrade('quotas=[{"user": "bob", "limits": {"producer_byte_rate": 1000}}]')
    sh("helm rollback millrace")
    assert "bob" in tool("quota list"), "old values delete nothing"


def scale_down():
    tool("topic create single --partitions 5 --replication-factor 1")
    sh("for p in 0 1 2 3 4; do echo $p | kubectl exec -i millrace-0 -- millrace produce single -p $p; done")
    tool("topic create wide --replication-factor 4")
    with pytest.raises(RuntimeError, match=r"wide-\d has 4 replicas"):
        upgrade("brokers.replicas=3")
    assert is_whole(5) and status()["drained_brokers"] == []
    tool("topic delete wide --yes")
    sh("kubectl delete statefulset millrace --cascade=orphan")  # as for growing the volumes
    upgrade("brokers.replicas=3")
    assert sorted(tool("consume single -e").split()) == list("01234")


def renew_certificate():
    before, pods = secret("tls", "tls.crt"), pod_ids()
    upgrade('tls.extraNames=["kafka.example.com"]')
    renewed = secret("tls", "tls.crt")
    for address in [(f"millrace-{n}.{DOMAIN}", 9092) for n in range(3)] + [(f"millrace-sql.{DOMAIN}", 8088)]:
        eventually(lambda: ssl.get_server_certificate(address).strip() == renewed, 120, 1)
    assert renewed != before and pod_ids() == pods


def check_services():
    sh("helm test millrace")
    login, trust = ("admin", secret("credentials", "admin")), ssl.create_default_context(cadata=secret("tls", "ca.crt"))
    assert Http(f"https://millrace-rest.{DOMAIN}:8082", None, trust).get("/topics")[0] == 401
    assert "plain" in Http(f"https://millrace-rest.{DOMAIN}:8082", login, trust).get("/topics")[1]
    # One of the two registries forwards the change to the other.
    for address in sh("kubectl get pods -l app.kubernetes.io/component=registry -o jsonpath='{.items[*].status.podIP}'").split():
        registry = Http(f"https://{address.replace('.', '-')}.default.pod.cluster.local:8081", login, trust)
        eventually(lambda: registry.serves("registry"), 60, 0.5)
        assert registry.post(f"/subjects/{address}/versions", {"schema": '"int"'})[0] == 200
    address = sh("kubectl get pod millrace-1 -o jsonpath='{.status.podIP}'").replace(".", "-")
    scraper = Http(
        f"https://{address}.default.pod.cluster.local:9644", ("millrace-metrics", secret("credentials", "metrics")), trust
    )
    assert "millrace_info" in scraper.get("/metrics")[1]
    assert json.loads(tool("health")) == {"status": "ok"}
    assert "notes-value" in tool("schema list")
    assert "users" in tool("sql -e 'SHOW CONNECTORS;'")
    assert {node["rack"] for node in status()["nodes"]} == {"zone-a"}


def start_movie_ratings():
    """The SQL half of demo DS-8. Its queries then run through all steps."""
    for name in "movies", "ratings":
        tool(f"topic create raw-{name} --partitions 4")
        sh(f"kubectl exec -i millrace-0 -- millrace produce raw-{name} < examples/movie-ratings/{name}.dat")
    sh("kubectl exec -i millrace-0 -- millrace sql < examples/movie-ratings/pipeline.sql")
    eventually(lambda: "Upstream" in best_movies(), 120, 1)


def best_movies():
    return sh("kubectl exec millrace-0 -- millrace sql -o json -e 'SELECT title FROM best_movies;'", check=False)


def spoil_a_movie():
    eventually(lambda: "Upstream" in best_movies(), 120, 1)
    sh("printf '%s::8::1\\n' 1 2 3 4 5 | kubectl exec -i millrace-0 -- millrace produce raw-ratings")
    eventually(lambda: "TITLE" in (titles := best_movies()) and "Upstream" not in titles, 120, 1)


@contextlib.contextmanager
def traffic(work):
    """Gives a context for each step, which ends with a whole cluster and prints the longest pause of a partition."""
    login = {
        "security.protocol": "SASL_SSL",
        "sasl.mechanism": "SCRAM-SHA-512",
        "sasl.username": "alice",
        "sasl.password": PASSWORD,
    }
    login |= {"ssl.ca.pem": secret("tls", "ca.crt"), "reconnect.backoff.max.ms": 1000}
    history = History(work / "history")
    writer, transactor = Writer("inside", INSIDE, history, "plain", PARTITIONS, 0.02, login), Transactor(login)

    @contextlib.contextmanager
    def step(name, brokers=3):
        began = time.monotonic()
        yield
        eventually(lambda: is_whole(brokers), 180, 0.5)
        ended, commits = time.monotonic(), len(transactor.committed)
        eventually(lambda: writer.errors or all(times and times[-1] > ended for times in writer.answered.values()), 90)
        eventually(lambda: transactor.errors or len(transactor.committed) > commits, 90)
        pause = max(writer.gap(partition, began, ended - began) for partition in range(PARTITIONS))
        print(f"# {name}: {ended - began:.0f} s, longest pause of a partition {pause:.2f} s", flush=True)
        assert writer.errors[:3] + transactor.errors == [], name

    writer.start()
    transactor.start()
    try:
        yield step
    finally:
        writer.ending.set()
        transactor.ending.set()
    transactor.join()
    assert (writer.finish(), writer.errors, transactor.errors) == (0, [], [])
    reader = Reader("reader", INSIDE, history, "plain", PARTITIONS, login)
    reader.start()
    assert reader.finish()
    history.judge("the idempotent producer", complete=True)
    for partition in range(PARTITIONS):
        read = tool(f"consume atomic -e -p {partition} --read-committed")
        assert [int(number) for number in read.split()] == transactor.committed
    print(f"# {writer.acknowledged} records and {len(transactor.committed)} transactions")


def operate(work):
    (work / "values.json").write_text(json.dumps(VALUES))
    create({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "alice"}, "stringData": {"password": PASSWORD}})
    install = f"helm install millrace packaging/helm -f {work}/values.json"
    sh(install)
    check_services()
    start_movie_ratings()
    with traffic(work) as step:
        with step("a roll"):
            roll()
        with step("a new image and a new setting"):
            upgrade('image.tag="2"', r"brokers.config.num\.partitions=7")
            assert tool("config get --broker 1 num.partitions").split("\n")[1].split()[1] == "7"
        with step("a roll with a throttled backlog"):
            roll_with_a_throttled_backlog()
        with step("evictions"):
            evict_two()
        with step("two pods are deleted at once"):
            sh("kubectl delete pod millrace-0 millrace-2")
        with step("a pod and its volume are deleted"):
            sh("kubectl delete pvc data-millrace-1 --wait=false; kubectl delete pod millrace-1")
        assert "another directory" in sh("kubectl logs millrace-1")
        with step("from 3 to 5 brokers", brokers=5):
            scale_up()
        with step("from 5 to 3 brokers"):
            scale_down()
        with step("a rollback"):
            roll_back()
        with step("a renewed certificate"):
            renew_certificate()
        with step("all pods are deleted at once"):
            sh("kubectl delete pods --all --timeout 2m")
        with step("uninstall and reinstall"):
            sh(f"helm uninstall millrace --cascade foreground --wait --timeout 2m; {install}")
    spoil_a_movie()


@pytest.mark.alone
@pytest.mark.timeout(2400)
@pytest.mark.packages("run", "release", "containers")
def test_the_life_of_a_cluster():
    with kubernetes() as work:
        operate(work)


def render(settings=""):
    return sh(f"{PROGRAMS}/helm template millrace packaging/helm --set '{settings}'")


def test_templates():
    sh(f"{PROGRAMS}/helm lint --strict packaging/helm")
    assert render() == render(), "no value is random"
    assert "millrace-secrets" not in render("tls.existingSecret=a,credentials.existingSecret=b")
    optional = render("tls.issuerRef.name=ca,podMonitor.enabled=true,external.type=LoadBalancer,external.host=k-{id}.example.com")
    assert "kind: PodMonitor" in optional and '"k-2.example.com"]' in optional
    with_store = render("objectStore.url=s3://b/p,objectStore.endpoint=http://s3:9000,objectStore.secretName=keys")
    assert "remote.log.storage.url=s3://b/p" in with_store and "remote.log.storage.endpoint=http://s3:9000" in with_store
    assert with_store.count('secretRef: {name: "keys"}') == 1, "only the brokers get the keys"
    assert "remote.log.storage.region" not in with_store and "remote.log.storage" not in render()
    with_logins = render("mirrors.secretName=old")
    assert "mirror.secrets.dir=/etc/millrace/mirrors" in with_logins and "mountPath: /etc/millrace/mirrors" in with_logins
    assert with_logins.count('secretName: "old"') == 1 and "mirror" not in render()
    for settings, message in {
        "objectStore.url=file:///data": "url",
        "brokers.replica=5": "replica",
        "brokers.voters=1": "a second cluster",
        "brokers.replicas=2": "at least brokers.voters",
        r"brokers.config.log\.dirs=/tmp": "must not have log.dirs",
        "external.type=LoadBalancer,external.host=k": "an address of its own",
        "users.admin.secret=a": "admin",
    }.items():
        with pytest.raises(RuntimeError, match=f"(?s)Error.*{message}"):
            render(settings)
