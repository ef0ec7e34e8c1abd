"""Logins and TLS of a worker."""

import subprocess

import pytest

from lib.certificates import Authority
from lib.harness import BINARY, OWN_ENVIRONMENT, assert_becomes
from lib.pipelines.connect import STRINGS, Connect, Worker
from lib.protocol.users import SHA256, secured


def jaas(user):
    return f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{user}-password";'


def login(user):
    return ["security.protocol=SASL_PLAINTEXT", f"sasl.mechanism={SHA256}", f"sasl.jaas.config={jaas(user)}"]


@pytest.fixture
def settings(folder):
    users = "".join(f"{user}={user}-password\n" for user in ("admin", "ann", "bob", "eve"))
    return [*secured(folder, users), "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=2"]


def test_callers_need_rights_on_the_topic_for_configs(broker, folder):
    bootstrap, authority = f"127.0.0.1:{broker.port}", Authority(folder)
    (admin_file := folder / "admin.properties").write_text("\n".join(login("admin")))
    grant = ["acl", "add", "--user", "ann", "--operation", "read", "--topic", "connect-configs"]
    subprocess.run([BINARY, *grant, "-b", bootstrap, "--command-config", admin_file], env=OWN_ENVIRONMENT, check=True)

    https = [f"listeners.https.{line}" for line in authority.settings(authority.issue("worker"))]
    own = ["authentication.method=BASIC", "rest.administrators=User:bob", "offset.storage.partitions=1", *https]
    worker = Worker(folder, bootstrap, [*login("admin"), *own])
    url, tls = f"https://127.0.0.1:{worker.port}", authority.client()
    worker.settings[0], worker.http = f"listeners={url}", Connect(url, tls=tls)
    with worker.start():
        ann, bob, eve = (Connect(url, (user, f"{user}-password"), tls) for user in ("ann", "bob", "eve"))
        (folder / "in.txt").write_text("x\n")
        config = {"connector.class": "FileStreamSource", "file": "in.txt", "topic": "t", **STRINGS}
        assert [who.put("/connectors/in/config", config)[0] for who in (worker.http, ann, eve, bob)] == [401, 403, 403, 201]
        assert [who.get("/connectors/in/config")[0] for who in (worker.http, ann, eve, bob)] == [401, 200, 403, 200]
        assert [who.get("/connectors/in/config?secrets=true")[0] for who in (ann, eve, bob)] == [403, 403, 200]
        assert "needs WRITE on topic connect-configs" in ann.delete("/connectors/in")[1]["message"]
        assert_becomes(lambda: len(ann.offsets("in")), 1, "the task has the worker's login")

        bob.create("as-eve", {**config, "producer.override.sasl.jaas.config": jaas("eve")})
        failed = bob.await_task("as-eve", "FAILED", "topic t")
        assert "-password" not in str(failed) + worker.log()
