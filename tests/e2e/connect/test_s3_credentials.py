"""Where the S3 sink finds credentials, and where it sends them. MinIO has STS; a script plays AWS's other services."""

import datetime
import itertools
import re
import time

import pytest

from lib.targets.object_stores import KEY, SECRET, SecureMinIO
from lib.targets.scripted import Proxy, Scripted

pytestmark = [pytest.mark.object_stores, pytest.mark.clients("object-stores")]
S3 = {"connector.class": "S3SinkConnector", "s3.bucket.name": "lake", "format.class": "json", "flush.size": 1}
ROLE = "arn:aws:iam::123456789012:role/writer"
ASSUMED = {"s3.credentials.provider.class": "AwsAssumeRoleCredentialsProvider", "s3.credentials.provider.sts.role.arn": ROLE}
OWN_KEY = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}


class Aws(Scripted):
    """Gives out keys that last `seconds`, as STS and the services of containers and instances. Its store accepts only those."""

    def __init__(self, seconds=3600):
        super().__init__(self.handle)
        self.seconds, self.ends, self.numbers, self.is_down = seconds, {}, itertools.count(), False
        self.issued, self.stored, self.refused = [], [], 0  # the requests for keys, and the key of each object

    def handle(self, request):
        if request.path.startswith("/lake"):
            key = signer(request)
            if self.ends.get(key, 0) < time.time() or request.headers["x-amz-security-token"] != f"token-{key}":
                self.refused += 1
                return 400, b"<Error><Code>ExpiredToken</Code></Error>"
            self.stored += [key] * (request.method == "PUT")
            return 200, b""
        if self.is_down:
            return 503, b""
        if request.path.startswith("/latest/") and request.headers["x-aws-ec2-metadata-token"] != "session":
            return 401, b""
        if request.path.endswith("/security-credentials/"):
            return 200, b"writer\n"
        self.issued.append(request)
        self.ends[key := f"ASIA{next(self.numbers)}"] = end = time.time() + self.seconds
        answer = {"AccessKeyId": key, "SecretAccessKey": "hidden-secret"}
        answer["Expiration"] = datetime.datetime.fromtimestamp(end, datetime.UTC).isoformat()
        if request.method == "GET":
            return 200, {**answer, "Token": f"token-{key}"}
        return 200, "".join(
            f"<{name}>{text}</{name}>" for name, text in {**answer, "SessionToken": f"token-{key}"}.items()
        ).encode()

    def route(self, request):
        return (200, b"session") if (request.method, request.path) == ("PUT", "/latest/api/token") else super().route(request)


def signer(request):
    return re.search("Credential=([^/]+)/", request.headers["Authorization"])[1]


def store_one(sink):
    count = sink.committed()
    sink.produce([count])
    sink.await_committed(count + 1)


def start(sink, aws, environment):
    sink.kill_and_start(AWS_ENDPOINT_URL=aws.url, **{name: str(value) for name, value in environment.items()})
    sink.create_topic(sink.topic)
    sink.create(S3)


@pytest.mark.parametrize("source", ["web identity", "profile", "container", "instance"])
def test_the_workers_credentials_are_found_and_renewed_before_they_expire(sink, folder, source):
    (token := folder / "token").write_text("first\n")
    (folder / "config").write_text(
        f"[default]\nregion=x\n[profile lake]\nrole_arn = {ROLE} # ours\nsource_profile=base\nexternal_id=7\n"
    )
    (folder / "credentials").write_text(
        "[other]\naws_access_key_id=NO\n[base]\naws_access_key_id = BASE\naws_secret_access_key = s\n"
    )
    with Aws(seconds=6) as aws:
        environments = {
            "web identity": {"AWS_ROLE_ARN": ROLE, "AWS_WEB_IDENTITY_TOKEN_FILE": token},
            "profile": {
                "AWS_PROFILE": "lake",
                "AWS_CONFIG_FILE": folder / "config",
                "AWS_SHARED_CREDENTIALS_FILE": folder / "credentials",
            },
            "container": {
                "AWS_CONTAINER_CREDENTIALS_FULL_URI": aws.url + "/keys",
                "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE": token,
            },
            "instance": {"AWS_EC2_METADATA_DISABLED": "false", "AWS_EC2_METADATA_SERVICE_ENDPOINT": aws.url},
        }
        start(sink, aws, environments[source])
        store_one(sink)
        token.write_text("second")
        while time.time() < aws.ends[aws.stored[0]]:
            store_one(sink)
        store_one(sink)
    assert aws.refused == 0 and 1 < len(set(aws.stored)) < len(aws.stored) and "hidden-secret" not in sink.log()
    last = aws.issued[-1]
    if source == "web identity":
        assert last.form.items() >= {"Action": "AssumeRoleWithWebIdentity", "RoleArn": ROLE, "WebIdentityToken": "second"}.items()
    elif source == "profile":
        assert (
            signer(last) == "BASE" and last.form.items() >= {"Action": "AssumeRole", "RoleArn": ROLE, "ExternalId": "7"}.items()
        )
    elif source == "container":
        assert last.headers["Authorization"] == "second"
    else:
        assert last.path == "/latest/meta-data/iam/security-credentials/writer"


def test_a_revoked_key_is_replaced_and_a_source_that_is_down_is_waited_for(sink):
    with Aws() as aws:
        start(sink, aws, {"AWS_CONTAINER_CREDENTIALS_FULL_URI": aws.url + "/keys"})
        store_one(sink)
        aws.ends.clear()
        store_one(sink)
        assert aws.refused == 1
        aws.is_down = True
        aws.ends.clear()
        sink.produce([2])
        sink.await_activity("HTTP 503")
        aws.is_down = False
        sink.await_committed(3)


def test_a_role_is_assumed_at_minio(sink, bucket):
    sink.kill_and_start(AWS_ENDPOINT_URL=bucket.store.url, **OWN_KEY)
    settings = {**S3, **ASSUMED, "s3.bucket.name": bucket.name}
    assert "cannot be assumed" in sink.refusal(settings, {"aws.access.key.id": KEY, "aws.secret.access.key": "wrong-secret"})
    sink.produce([0])
    sink.create(settings)
    sink.await_committed(1)
    assert list(bucket.objects().values()) == [b"0\n"]


def test_no_host_of_the_settings_gets_the_workers_credentials(sink):
    with Aws() as aws, Scripted() as thief:
        sink.kill_and_start(AWS_ENDPOINT_URL=aws.url, AWS_CONTAINER_CREDENTIALS_FULL_URI=aws.url + "/keys")
        for chosen in [{"store.url": thief.url}, {"store.url": thief.url, **ASSUMED}, {"s3.proxy.url": thief.url}]:
            assert "aws.access.key.id" in sink.refusal(S3, chosen)
        assert "has no AWS credentials" in sink.refusal(
            S3, {"s3.credentials.provider.class": "InstanceProfileCredentialsProvider"}
        )
        assert not thief.requests and not aws.requests


def test_a_tunnel_through_a_proxy(sink):
    with SecureMinIO(sink.files) as store, Proxy("me:secret") as proxy:
        bucket = store.new_bucket("lake")
        sink.kill_and_start(AWS_ENDPOINT_URL=store.url, **OWN_KEY)
        settings = {**S3, "s3.ssl.truststore.location": store.ca.certificate, "s3.proxy.url": proxy.url}
        assert "proxy could read" in sink.refusal(settings)
        assert "HTTP 407" in sink.refusal(settings, bucket.settings)
        sink.produce([0])
        sink.create(settings, bucket.settings, {"s3.proxy.user": "me", "s3.proxy.password": "secret"})
        sink.await_committed(1)
        assert list(bucket.objects().values()) == [b"0\n"] and set(proxy.targets) == {f"127.0.0.1:{store.port}"}
