"""Sources that take only tokens. Amazon MSK is an imitation on loopback; no test reaches AWS."""

import subprocess
import time

import pytest

from lib.certificates import Authority
from lib.harness import BINARY, OWN_ENVIRONMENT, assert_becomes, batch, free_ports
from lib.mirrors import Mirror, Side
from lib.peers.amazon_msk import REGION, Msk
from lib.protocol.logins import Issuer, log_in
from lib.tiering import read

pytestmark = pytest.mark.mirror
IAM = "software.amazon.msk.auth.iam"
SECRETS = {"AKIDTEMPORARY": ("secret/+1", "session/token+="), "AKIDPROFILE": ("secret-2", None)}


@pytest.fixture
def msk(folder):
    authority, (port,) = Authority(folder), free_ports(1)
    with Side(folder, "source", f"advertised.listeners=PLAINTEXT://127.0.0.1:{port}").start() as source:
        assert source.connect().create_topic("t") == 0 == source.connect().produce("t", batch([b"a"]))[0]
        with Msk(port, source.port, authority.issue("msk"), SECRETS) as imitation:
            imitation.servers = f"127.0.0.1:{port}"
            imitation.properties = [f"bootstrap.servers={imitation.servers}", "security.protocol=SASL_SSL", *authority.settings()]
            (folder / "credentials").write_text("[team]\naws_access_key_id=AKIDPROFILE\naws_secret_access_key=secret-2\n")
            imitation.environment = {
                "AWS_EC2_METADATA_DISABLED": "true",
                "AWS_ENDPOINT_URL": f"http://{imitation.servers}",
                "AWS_CONFIG_FILE": str(folder / "absent"),
                "AWS_SHARED_CREDENTIALS_FILE": str(folder / "credentials"),
                "AWS_REGION": REGION,
                "AWS_ACCESS_KEY_ID": "AKIDTEMPORARY",
                "AWS_SECRET_ACCESS_KEY": SECRETS["AKIDTEMPORARY"][0],
                "AWS_SESSION_TOKEN": SECRETS["AKIDTEMPORARY"][1],
            }
            yield imitation


def check(folder, msk, *login, **environment):
    (folder / "msk.properties").write_text("\n".join([*msk.properties, *login]))
    command = [
        BINARY,
        "mirror",
        "check",
        "--source",
        msk.servers,
        "--source-config",
        folder / "msk.properties",
        "--timeout",
        "10",
    ]
    return subprocess.run(command, capture_output=True, text=True, env=OWN_ENVIRONMENT | msk.environment | environment)


def test_a_mirror_logs_in_with_iam(folder, msk):
    own_mechanism = ["sasl.mechanism=AWS_MSK_IAM", f"sasl.jaas.config={IAM}.IAMLoginModule required;"]
    assert "Access denied" in check(folder, msk, *own_mechanism, AWS_SECRET_ACCESS_KEY="wrong").stderr
    assert "set AWS_REGION" in check(folder, msk, *own_mechanism, AWS_REGION="").stderr
    assert "needs security.protocol=SASL_SSL" in check(folder, msk, *own_mechanism, "security.protocol=SASL_PLAINTEXT").stderr
    with_profile = [
        "sasl.mechanism=OAUTHBEARER",
        f"sasl.login.callback.handler.class={IAM}.IAMOAuthBearerLoginCallbackHandler",
        'sasl.jaas.config=OAuthBearerLoginModule required awsProfileName="team";',
    ]
    msk.logins.clear()
    assert check(folder, msk, *with_profile).returncode == 0 and msk.logins == {"AKIDPROFILE"}
    assert check(folder, msk, *own_mechanism).returncode == 0
    with Side(folder, "target", f"mirror.secrets.dir={folder}").start(environment=msk.environment) as target:
        mirror = Mirror(target.servers)
        mirror("create", "--source", msk.servers, "--secrets", "msk")
        mirror.await_copy("t")
        mirror("promote", "--timeout", 60)
        assert read(target.servers, "t") == [b"a"] and msk.logins == set(SECRETS)


def test_check_fails_for_a_source_that_cannot_fetch_by_topic_id(folder, msk):
    msk.fetch_version_max = 12
    checked = check(folder, msk, "sasl.mechanism=AWS_MSK_IAM")
    assert checked.returncode == 1 and "cannot fetch by topic id" in checked.stdout


def test_a_token_file_is_read_for_each_login(folder):
    issuer, file = Issuer(folder), folder / "token"
    secured = [
        "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
        "sasl.enabled.mechanisms=OAUTHBEARER",
    ]
    login = [
        "security.protocol=SASL_PLAINTEXT",
        "sasl.mechanism=OAUTHBEARER",
        f"sasl.oauthbearer.token.endpoint.url=file://{file}",
    ]
    with Side(folder, "source", *secured, *issuer.settings(), "sasl.oauthbearer.clock.skew.seconds=0").start() as source:
        with Side(folder, "target", f"mirror.secrets.dir={folder}").start() as target:
            (folder / "old.properties").write_text("\n".join([f"bootstrap.servers={source.servers}", *login]))
            old = source.connect()
            log_in(old, "OAUTHBEARER", "", issuer.token("ann"))
            assert old.create_topic("t") == 0
            file.write_text(issuer.token("mirror", lifetime=6))
            expiry = time.monotonic() + 6
            Mirror(target.servers)("create", "--source", source.servers, "--secrets", "old")
            file.write_text(issuer.token("mirror"))
            time.sleep(max(expiry + 1 - time.monotonic(), 0))
            assert old.produce("t", batch([b"a"]))[0] == 0
            assert_becomes(lambda: read(target.servers, "t"), [b"a"], "the copy")
            failed = [line for line in source.log().splitlines() if "expired" in line]
            assert failed == [], "no login has used the first token"
