"""Logins at a real OpenID provider (tests/zoo/oidc): of users in the console, and of the Java client and librdkafka."""

import contextlib
import json
import subprocess
import time
import types

import confluent_kafka
import pytest

from lib import mirrors, zoo
from lib.harness import Broker, assert_becomes, eventually, free_ports
from lib.mirrors import Mirror
from lib.platform.console import Console
from lib.services import Service, millrace
from lib.tiering import read, write

pytestmark = [pytest.mark.console, pytest.mark.clients("console", "playwright", "oidc"), pytest.mark.packages("browser")]
TOKEN_SECONDS = 8


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    """A broker that accepts the provider's tokens, and a console. Its cluster `other` asks for tokens of another audience."""
    folder = tmp_path_factory.mktemp("site")
    port, login_port = free_ports(2)
    issuer, servers, broker = f"http://localhost:{port}", f"127.0.0.1:{login_port}", Broker(folder)
    listeners = f"PLAINTEXT://127.0.0.1:{broker.port},SASL_PLAINTEXT://{servers}"
    broker.settings += [
        f"listeners={listeners}",
        f"advertised.listeners={listeners}",
        "sasl.enabled.mechanisms=OAUTHBEARER",
        f"sasl.oauthbearer.jwks.endpoint.url=file:{folder}/keys.json",
        f"sasl.oauthbearer.expected.issuer={issuer}",
        "sasl.oauthbearer.expected.audience=urn:millrace",
        "sasl.oauthbearer.clock.skew.seconds=0",
        "authorizer.class.name=standard",
        "super.users=User:ANONYMOUS",
    ]
    settings = [
        "authentication.method=BEARER",
        "client.security.protocol=SASL_PLAINTEXT",
        f"oidc.issuer.url={issuer}",
        "oidc.client.id=console",
        "oidc.client.secret=a secret: 100%",
        "oidc.scopes=openid kafka",
        f"clusters.other.bootstrap.servers={servers}",
        "clusters.other.client.security.protocol=SASL_PLAINTEXT",
        "clusters.other.oidc.parameters.resource=urn:other",
    ]
    console = Service(folder, "console", servers, settings)
    url, log = console.http.url, folder / "provider.log"
    with contextlib.ExitStack() as stack:
        command = ["node", zoo.BUILD / "oidc/provider.js", str(port), str(TOKEN_SECONDS), url, url + "/clusters/other"]
        provider = stack.enter_context(subprocess.Popen(command, stdout=stack.enter_context(log.open("w"))))
        stack.callback(provider.kill)
        assert eventually(lambda: "listening" in log.read_text(), 60)
        (folder / "keys.json").write_text(json.dumps(Console(issuer).get("/jwks")[1]))  # a broker fetches keys only by https
        stack.enter_context(broker.start())
        stack.enter_context(console.start())
        assert millrace(broker, "topic", "create", "ann-notes", "payroll", "java", "librdkafka")[0] == 0
        for words in ("ann --user brief --topic ann-notes", "service --topic java --topic librdkafka"):
            assert millrace(broker, "acl", "add", "--user", *words.split(), "--operation", "read,write")[0] == 0
        yield types.SimpleNamespace(issuer=issuer, servers=servers, url=url, broker=broker, provider_log=log.read_text)


def sign_in(open_tab, site, path, user):
    tab = open_tab(site.url)
    tab.refusals_expected = True
    tab.hosts += [site.issuer, "https://fonts."]  # the provider's own pages ask for a font
    tab.page.route("https://fonts.*/**", lambda route: route.abort())
    tab.go(path)
    tab.press("Log in with single sign-on")
    tab.page.locator("input[name=login]").fill(user)
    tab.page.locator("input[name=password]").fill("any")
    tab.press("Sign-in", "Continue")
    return tab


def test_a_session_has_the_rights_of_its_token_outlives_it_and_ends_with_the_logout(open_tab, site):
    tab = sign_in(open_tab, site, "/topics?q=o", "ann")
    tab.sees("ann-notes")
    assert tab.page.url == site.url + "/topics?q=o" and tab.page.get_by_text("payroll").count() == 0
    time.sleep(2 * TOKEN_SECONDS)
    tab.go("/topics/ann-notes")
    tab.form("Produce", "Send", {"Value": "after two lives of a token"})
    tab.sees("after two lives")
    assert site.provider_log().count("granted refresh_token openid kafka") >= 2, "Entra ID needs the scopes in a renewal"

    (cookie,) = tab.page.context.cookies(site.url + "/api/session")
    with_cookie = lambda path: Console(site.url).get(path, headers={"cookie": f"{cookie['name']}={cookie['value']}"})[0]  # noqa: E731
    assert (with_cookie("/api/topics"), with_cookie("/clusters/other/api/topics")) == (200, 401)
    tab.press("Log out", "Yes, sign me out")
    tab.sees("Log in with single sign-on")
    assert with_cookie("/api/topics") == 401 and "revoked" in site.provider_log()


def test_a_token_that_cannot_be_renewed_ends_the_session(open_tab, site):
    tab = sign_in(open_tab, site, "/topics", "brief")
    tab.sees("ann-notes", "Log in with single sign-on")


def test_a_token_for_another_audience_gives_no_session(open_tab, site):
    tab = sign_in(open_tab, site, "/clusters/other/topics", "ann")
    tab.sees("does not accept the provider's token")
    assert not [cookie for cookie in tab.page.context.cookies() if cookie["name"].startswith("millrace_console")]


def test_an_answer_counts_only_in_the_browser_that_has_asked(site):
    with Console(site.url).open("GET", "/api/sign-in") as response:
        state = response.headers["location"].split("state=")[1].split("&")[0]
        cookie = response.headers["set-cookie"].split(";")[0]
    for headers, error in [({}, "expired"), ({"cookie": cookie}, "rejected")]:
        with Console(site.url).open("GET", f"/api/signed-in?state={state}&code=guessed", headers=headers) as response:
            assert (response.headers["location"], response.headers["set-cookie"]) == (f"../?login_error={error}", None)


@pytest.mark.clients("java-4", "java-tools")
def test_the_java_client_gets_its_token_from_the_provider(site, in_folder):
    package = "org.apache.kafka.common.security.oauthbearer"
    settings = {
        "bootstrap.servers": site.servers,
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "sasl.login.callback.handler.class": f"{package}.OAuthBearerLoginCallbackHandler",
        "sasl.jaas.config": f'{package}.OAuthBearerLoginModule required clientId="service" clientSecret="secret" scope="kafka";',
        "sasl.oauthbearer.token.endpoint.url": f"{site.issuer}/token",
    }
    for topic in ("java", "payroll"):
        (in_folder / f"{topic}.properties").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    jars = [*zoo.BUILD.glob("java/tools/jackson-*"), *zoo.BUILD.glob("java/tools/jose4j-*")]
    command = [*zoo.java_command("clients-4", "Logins", *jars), "java.properties", "payroll.properties"]
    allowed, denied = subprocess.run(command, capture_output=True, text=True, timeout=180).stdout.splitlines()
    assert allowed == "java.properties ok" and "TopicAuthorizationException" in denied


def test_librdkafka_gets_its_token_from_the_provider_and_renews_it(site):
    login = {"method": "oidc", "client.id": "service", "client.secret": "secret", "token.endpoint.url": f"{site.issuer}/token"}
    settings = {"bootstrap.servers": site.servers, "security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "OAUTHBEARER"}
    producer = confluent_kafka.Producer(settings | {f"sasl.oauthbearer.{key}": value for key, value in login.items()})
    errors = []
    for _ in range(2):
        producer.produce("librdkafka", "x", on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(60) == 0
        time.sleep(TOKEN_SECONDS + 1 if len(errors) == 1 else 0)
    assert errors == [None, None]


def login_file(path, site, client, secret, *more):
    """Writes the settings with which Millrace's own client gets tokens from the provider."""
    login = {"client.id": client, "client.secret": secret, "token.endpoint.url": f"{site.issuer}/token"}
    lines = [f"bootstrap.servers={site.servers}", "security.protocol=SASL_PLAINTEXT", "sasl.mechanism=OAUTHBEARER", *more]
    path.write_text("\n".join(lines + [f"sasl.oauthbearer.{key}={value}" for key, value in login.items()]))
    return path


def test_a_mirror_gets_its_tokens_from_the_provider(site, folder):
    def create(secret):
        login_file(folder / "old.properties", site, "service", secret)
        return mirror.attempt("create", "--source", site.servers, "--secrets", "old", "--topics", "mirrored")

    assert millrace(site.broker, "topic", "create", "mirrored")[0] == 0
    assert millrace(site.broker, "acl", "add", "--user", "service", "--topic", "mirrored", "--operation", "all")[0] == 0
    with Broker(folder, settings=[f"mirror.secrets.dir={folder}"]).start() as target:
        mirror, source = Mirror(f"127.0.0.1:{target.port}"), f"127.0.0.1:{site.broker.port}"
        assert "invalid_client" in create("wrong").stderr and create("secret").returncode == 0
        mirror.await_copy("mirrored")
        time.sleep(2 * TOKEN_SECONDS)
        values = write(source, "mirrored", 3)
        assert_becomes(lambda: read(f"127.0.0.1:{target.port}", "mirrored"), values, "the copy")


def test_the_command_line_gets_a_token_for_a_service(site, folder):
    file = login_file(folder / "client.properties", site, "service", "wrong", "schema.registry.url=https://127.0.0.1:1")
    assert "invalid_client" in mirrors.millrace("schema", "list", "--command-config", file).stderr


def test_a_secret_is_url_encoded_on_request(site, folder):
    def list_topics(*more):
        file = login_file(folder / "client.properties", site, "signs", "a+b", *more)
        return mirrors.millrace("topic", "list", "--command-config", file)

    assert "invalid_client" in list_topics().stderr
    assert list_topics("sasl.oauthbearer.header.urlencode=true").returncode == 0
