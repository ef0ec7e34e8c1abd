"""Installs the clients of tests/zoo into build/zoo, from pinned versions, and knows how to start them."""

import contextlib
import dataclasses
import fcntl
import hashlib
import math
import os
import pathlib
import re
import shutil
import subprocess

from lib.debian_package import unpacked
from lib.harness import ROOT

SOURCES = ROOT / "tests/zoo"
BUILD = ROOT / "build/zoo"
WEB = ROOT / "src/platform/console/web"
LOGINS = BUILD / "logins.md"  # written by a complete run of tests/e2e/ecosystem/test_zoo_logins.py
REGISTRY = BUILD / "registry.md"  # the same by tests/e2e/ecosystem/test_zoo_registry.py
SQL = BUILD / "sql.md"  # the same by tests/e2e/ecosystem/test_zoo_sql.py


class Missing(Exception):
    """Something that the machine should have and has not; the client is skipped."""


class InstallFailed(Exception):
    """An installation step ended with an error."""


def need(*programs):
    for program in programs:
        if shutil.which(program) is None:
            raise Missing(f"{program} is not installed")


def run(command, **kwargs):
    done = subprocess.run([str(part) for part in command], capture_output=True, text=True, **kwargs)
    if done.returncode != 0:
        output = (done.stderr + done.stdout).strip()
        raise InstallFailed(f"{' '.join(str(p) for p in command)[:120]}: {output[-600:]}")
    return done.stdout


@contextlib.contextmanager
def lock(name):
    """Against other threads and other processes."""
    BUILD.mkdir(parents=True, exist_ok=True)
    with open(BUILD / f"{name}.lock", "w") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        yield


def copy_if_changed(file, folder):
    """A client that is starting may be reading the copy."""
    if not (folder / file.name).exists() or (folder / file.name).read_bytes() != file.read_bytes():
        shutil.copy(file, folder)


def once(name, inputs, product, body):
    """Runs body unless it already succeeded with the same input files and its product is still there."""
    digest = hashlib.sha256()
    for path in sorted(inputs):
        digest.update(path.name.encode() + b"\0" + path.read_bytes())
    stamp = BUILD / f"{name}.stamp"
    if product.exists() and stamp.exists() and stamp.read_text() == digest.hexdigest():
        return
    body()
    stamp.write_text(digest.hexdigest())


def install_python():
    run([ROOT / "scripts/dev/python_env"])


def install_kcat():
    need("kcat")
    install_python()


def install_librdkafka():
    need("cc", "pkg-config")
    if subprocess.run(["pkg-config", "--exists", "rdkafka"]).returncode != 0:
        raise Missing("the development files of librdkafka are not installed")
    flags = run(["pkg-config", "--cflags", "--libs", "rdkafka"]).split()
    for source in (SOURCES / "librdkafka").glob("*.c"):
        target = BUILD / f"librdkafka-{source.stem}"
        once(
            target.name,
            [source],
            target,
            lambda: run(["cc", "-std=gnu11", "-O1", "-Wall", "-Wextra", "-o", target, source, *flags, "-lpthread"]),
        )


def install_npm(name="kafkajs", source=None):
    need("node", "npm")
    source, target = source or SOURCES / name, BUILD / name
    target.mkdir(exist_ok=True)
    files = [source / "package.json", source / "package-lock.json", source / ".npmrc"]
    for file in [*files, *source.glob("*.js")]:
        copy_if_changed(file, target)
    once(
        name,
        files,
        target / "node_modules",
        lambda: run(["npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund"], cwd=target),
    )


def install_java(module, main):
    need("java", "javac", "mvn")
    source, libs = SOURCES / "java", BUILD / "java"
    poms = [source / "pom.xml", *source.glob("*/pom.xml")]
    with lock("java"):
        once(
            "maven",
            poms,
            libs,
            lambda: (
                shutil.rmtree(libs, ignore_errors=True),
                run(
                    [
                        "mvn",
                        "-B",
                        "-q",
                        "-f",
                        source / "pom.xml",
                        f"-Dzoo.libs={libs}",
                        "validate",
                        "dependency:copy-dependencies",
                    ]
                ),
            ),
        )
        others = ["Transactions", "Steady", "Copier", "Logins"] if main == "Clients" else ["CoordinatorTools", "SecurityTools"]
        sources = [*(source / "src" / f"{name}.java" for name in ["Zoo", main, *others]), *source.glob(f"{module}/*.java")]
        target = BUILD / "java-classes" / module
        once(
            f"javac-{module}",
            [*sources, *poms],
            target,
            lambda: run(["javac", "--release", "25", "-nowarn", "-d", target, "-cp", f"{libs}/{module}/*", *sources]),
        )


def java_command(module, main, *more_jars):
    # Programs that live for seconds start sooner without the second compiler.
    return [
        "java",
        "-XX:TieredStopAtLevel=1",
        "-XX:+UseSerialGC",
        "-Xmx256m",
        "-cp",
        ":".join([f"{BUILD}/java-classes/{module}", f"{BUILD}/java/{module}/*", *map(str, more_jars)]),
        main,
    ]


def go_build(source, target, *packages):
    """An older Go fetches the version that go.mod asks for."""
    need("go")
    run(["go", "build", "-buildvcs=false", "-mod=readonly", "-o", target, *packages], cwd=source)


def install_go():
    source = SOURCES / "go"
    programs = ["franz", "sarama", "franz-steady", "sarama-steady", "franz-copier", "logins", "registry"]

    def body():
        (BUILD / "go").mkdir(exist_ok=True)
        go_build(source, f"{BUILD}/go/", *(f"./{program}" for program in programs))

    with lock("go"):
        once("go", [source / "go.mod", source / "go.sum", *source.glob("*/*.go")], BUILD / "go" / "sarama", body)


def install_confluent_go():
    """A module of its own, because it brings librdkafka and needs a C compiler."""
    source, target = SOURCES / "confluent-go", BUILD / "confluent-go"

    def body():
        need("cc")
        go_build(source, target, ".")

    once(target.name, source.iterdir(), target, body)


def install_fake_gcs():
    source, target = SOURCES / "servers/fake-gcs", BUILD / "fake-gcs-server"
    once(target.name, source.iterdir(), target, lambda: go_build(source, target, "github.com/fsouza/fake-gcs-server"))


def install_registry_clients():
    install_python()
    install_npm("registry")
    install_go()
    install_java("clients-4", "Clients")
    source, target = SOURCES / "registry", BUILD / "registry"
    for schema in source.glob("payment.*"):
        copy_if_changed(schema, target)
    once(
        "registry-protoc",
        [source / "payment.proto"],
        target / "payment_pb2.py",
        lambda: run(["protoc", f"-I{source}", f"--python_out={target}", f"-o{target}/payment.pb", "payment.proto"]),
    )
    once(
        "registry-javac",
        [source / "Payments.java"],
        target / "Payments.class",
        lambda: run(["javac", "-d", target, "-cp", f"{BUILD}/java/clients-4/*:{BUILD}/java/avro/*", source / "Payments.java"]),
    )


def install_conda(name, *options):
    """The packages of servers/NAME.txt, into build/zoo/NAME."""
    need("micromamba")
    source, target = SOURCES / f"servers/{name}.txt", BUILD / name
    packages = [line for line in source.read_text().splitlines() if not line.startswith("#")]
    create = ["micromamba", "create", "-q", "-y", "-p", target.resolve(), "-c", "conda-forge", *options, *packages]
    once(name, [source], target, lambda: run(create))


def install_wheels(name):
    """Large Python packages that only a slow group needs. Its tests add BUILD / name to their path."""
    install_python()
    source, target = SOURCES / f"servers/{name}.txt", BUILD / name
    pip = [ROOT / "build/venv/bin/python", "-m", "pip", "install", "-q", "--no-deps", "--no-compile"]

    def body():
        shutil.rmtree(target, ignore_errors=True)  # pip would leave the files of other versions
        run([*pip, "--target", target, "-r", source])

    once(target.name, [source, ROOT / ".python-version"], target, body)


def java_home(least=25, most=math.inf):
    """A Java within these versions."""
    on_path = shutil.which("java")
    preferred = [os.environ.get("JAVA_HOME"), on_path and pathlib.Path(on_path).resolve().parents[1]]
    for home in [*filter(None, preferred), *sorted(pathlib.Path("/usr/lib/jvm").glob("*"))]:
        release = pathlib.Path(home, "release")
        if release.exists() and least <= int(re.search(r'JAVA_VERSION="(\d+)', release.read_text()).group(1)) <= most:
            return home
    raise Missing(f"Java {least} is not installed")


def install_debian(name, *packages):
    """Only unpacks them, into BUILD / name, because installing them starts a service."""
    need("apt-get", "dpkg-deb")
    for package in packages:
        if not (BUILD / name / "usr/share/doc" / package).exists():
            run(["cp", "-aT", unpacked(package, ""), BUILD / name])


def install_mosquitto():
    install_debian("mosquitto", "mosquitto", "libcjson1", "libdlt2", "libwrap0", "libnsl2")
    install_wheels("paho")


def install_kubernetes():
    install_conda("kubernetes")
    install_debian("containerd", "containerd", "runc")


def java_of_cassandra():
    """Cassandra 5.0 does not start on Java 25."""
    return pathlib.Path(java_home(17, 17), "bin/java")


def install_cassandra():
    java_of_cassandra()
    install_jars("cassandra")
    install_wheels("cassandra-driver")


def install_jars(name):
    """Those of servers/NAME.xml, into BUILD / name / "lib"."""
    pom, target = SOURCES / f"servers/{name}.xml", BUILD / name
    once(name, [pom], target, lambda: copy_jars(pom, target / "lib"))


def install_framework(name, main):
    """Its jars go into BUILD / name / "lib", and the classes of its program into BUILD / name."""
    need("javac")
    pom, source, target = SOURCES / f"frameworks/{name}.xml", SOURCES / f"frameworks/{main}.java", BUILD / name
    once(name, [pom], target, lambda: (shutil.rmtree(target, ignore_errors=True), copy_jars(pom, target / "lib")))
    javac = ["javac", "-J-XX:TieredStopAtLevel=1", "-nowarn", "-proc:none", "-d", target, "-cp", f"{target}/lib/*", source]
    once(f"javac-{name}", [pom, source], target / f"{main}.class", lambda: run(javac))


def install_opensearch():
    java_home()
    install_conda("opensearch", "--no-deps")


def copy_jars(pom, target):
    need("java", "mvn")
    copy = "org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies"
    run(["mvn", "-B", "-q", "-f", pom, f"-DoutputDirectory={target.resolve()}", copy])


def install_debezium():
    pom, target = SOURCES / "debezium/pom.xml", BUILD / "debezium"
    install("java-tools")
    once(target.name, [pom], target, lambda: copy_jars(pom, target / "connectors"))


def install_elasticsearch():
    need("java", "javac", "mvn")
    source, target = SOURCES / "servers", BUILD / "elasticsearch"

    def body():
        copy_jars(source / "pom.xml", target)
        run(["javac", "-nowarn", "-proc:none", "-d", target, "-cp", f"{target}/*", source / "SearchNode.java"])

    once(target.name, [source / "pom.xml", source / "SearchNode.java"], target / "SearchNode.class", body)


def install_iceberg():
    need("java", "javac", "mvn")
    source, target = SOURCES / "servers/iceberg", BUILD / "iceberg"

    def body():
        copy_jars(source / "pom.xml", target)
        run(["javac", "-nowarn", "-proc:none", "-d", target, "-cp", f"{target}/*", source / "Lake.java"])

    once(target.name, [source / "pom.xml", source / "Lake.java"], target / "Lake.class", body)
    install_wheels("iceberg-readers")


@dataclasses.dataclass
class Client:
    name: str
    about: str
    install: callable
    command: list


def python_client(name, about, script, install=install_python):
    return Client(name, about, install, [ROOT / "build/venv/bin/python", SOURCES / script])


CLIENTS = [
    # The slowest first, so that two jobs end at about the same time.
    Client(
        "java-tools", "Kafka's own command line tools", lambda: install_java("tools", "Tools"), java_command("tools", "Tools")
    ),
    Client(
        "java-4", "Java kafka-clients 4.x", lambda: install_java("clients-4", "Clients"), java_command("clients-4", "Clients")
    ),
    Client(
        "java-3", "Java kafka-clients 3.9.x", lambda: install_java("clients-3", "Clients"), java_command("clients-3", "Clients")
    ),
    Client("kafkajs", "kafkajs (Node.js)", install_npm, ["node", BUILD / "kafkajs" / "zoo.js"]),
    python_client("kcat", "kcat", "kcat/zoo_kcat.py", install_kcat),
    python_client("confluent", "confluent-kafka (Python)", "python/zoo_confluent.py"),
    python_client("kafka-python", "kafka-python", "python/zoo_kafka_python.py"),
    Client("librdkafka", "librdkafka (C)", install_librdkafka, [BUILD / "librdkafka-zoo"]),
    Client("franz-go", "franz-go", install_go, [BUILD / "go" / "franz"]),
    Client("sarama", "sarama", install_go, [BUILD / "go" / "sarama"]),
]


INSTALLERS = {client.name: client.install for client in CLIENTS} | {
    "registry": install_registry_clients,
    "cassandra": install_cassandra,
    "mosquitto": install_mosquitto,
    "rsyslog": lambda: install_debian("rsyslog", "rsyslog", "rsyslog-openssl", "libestr0", "libfastjson4"),
    "confluent-go": install_confluent_go,
    "sql": lambda: install_npm("sql"),
    "oidc": lambda: install_npm("oidc"),
    "hdfs": lambda: install_jars("hdfs"),
    "kdc": lambda: install_debian("kdc", "krb5-kdc", "krb5-admin-server"),
    "kafka-3": lambda: install_jars("kafka-3"),
    "flink": lambda: install_framework("flink", "FlinkJob"),
    "spark": lambda: install_framework("spark", "SparkJob"),
    "spring": lambda: install_framework("spring", "SpringApplication"),
    "sqlglot": lambda: install_wheels("sqlglot"),
    "iceberg": install_iceberg,
    "object-stores": lambda: install_conda("object-stores"),
    "azurite": lambda: install_npm("azurite", SOURCES / "servers/azurite"),
    "fake-gcs": install_fake_gcs,
    "helm": lambda: install_conda("helm"),
    "kubernetes": install_kubernetes,
    "mysql-8": lambda: install_conda("mysql-8"),
    "mysql-9": lambda: install_conda("mysql-9"),
    "postgresql-18": lambda: install_conda("postgresql-18"),
    "parquet-readers": lambda: install_wheels("parquet-readers"),
    "bigquery": lambda: install_wheels("bigquery"),
    "neo4j": lambda: install_jars("neo4j"),
    "playwright": lambda: install_wheels("playwright"),
    "console": lambda: install_npm("console", WEB),
    "opensearch": install_opensearch,
    "elasticsearch": install_elasticsearch,
    "debezium": install_debezium,
}


def install(name):
    """Installs a client, or the clients of a service, unless that is done. Raises Missing or InstallFailed."""
    with lock(f"client-{name}"):
        INSTALLERS[name]()
