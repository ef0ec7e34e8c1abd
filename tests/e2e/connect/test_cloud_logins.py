"""The tokens and the documented failures of Azure and Google, which no emulator has. One script plays all their servers."""

import base64
import json

import pytest

from lib.certificates import Identity
from lib.targets.scripted import Scripted, verified_claims

pytestmark = pytest.mark.clouds
JSON_LINES = {"format.class": "json", "flush.size": 1}
AZURE = JSON_LINES | {"connector.class": "AzureBlobStorageSink", "azblob.container.name": "lake", "az.retry.backoff.ms": 1}
GOOGLE = JSON_LINES | {"connector.class": "GcsSink", "gcs.bucket.name": "lake", "gcs.retry.backoff.ms": 1}


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ 0x82F63B78 * (crc & 1)
    return base64.b64encode((crc ^ 0xFFFFFFFF).to_bytes(4)).decode()


class Cloud(Scripted):
    """`writes` and `listings` are the answers to the next such requests. `stored` has the bodies that it has accepted."""

    def __init__(self):
        super().__init__(self.handle)
        self.writes, self.listings, self.stored = [], [], []

    def handle(self, request):
        is_google = "/storage/v1/" in request.path
        if request.path.endswith(":generateAccessToken"):
            self.tokens = {"impersonated"}
            return 200, {"accessToken": "impersonated"}
        if request.method == "GET":
            empty = {"kind": "storage#objects"} if is_google else b"<EnumerationResults></EnumerationResults>"
            is_search = request.query.get("prefix") and self.listings
            return 200, self.listings.pop(0) if is_search else empty
        if self.writes:
            return self.writes.pop(0)
        self.stored.append(request.body)
        return (200, {"crc32c": crc32c(request.body.encode())}) if is_google else (201, b"")

    def environment(self):
        names = ["AZURE_AUTHORITY_HOST", "AZURE_POD_IDENTITY_AUTHORITY_HOST", "AZURE_STORAGE_SERVICE_ENDPOINT"]
        return dict.fromkeys([*names, "STORAGE_EMULATOR_HOST"], self.url) | {
            "GCE_METADATA_HOST": self.url.removeprefix("http://")
        }


@pytest.fixture
def cloud():
    with Cloud() as started:
        yield started


def store_with_two_tokens(sink, cloud, settings, environment, between=lambda: None):
    """The first token is revoked after the first record. Returns the last request for a token."""
    sink.kill_and_start(**cloud.environment() | environment)
    sink.produce([0])
    sink.create(settings)
    sink.await_committed(1)
    between()
    cloud.tokens.clear()
    sink.produce([1])
    sink.await_committed(2)
    assert cloud.stored == ["0\n", "1\n"] and "hidden" not in sink.log()
    return cloud.grants[-1]


@pytest.mark.parametrize("is_workers", [False, True])
def test_azure_with_a_client_secret(sink, cloud, is_workers):
    variables = {"AZURE_TENANT_ID": "firm", "AZURE_CLIENT_ID": "app", "AZURE_CLIENT_SECRET": "hidden"}
    keys = {"azblob.tenant.id": "firm", "azblob.client.id": "app", "azblob.client.secret": "hidden"}
    grant = store_with_two_tokens(sink, cloud, AZURE | ({} if is_workers else keys), variables if is_workers else {})
    assert grant.path == "/firm/oauth2/v2.0/token"
    scope = "https://storage.azure.com/.default"
    assert grant.form == {"grant_type": "client_credentials", "scope": scope, "client_id": "app", "client_secret": "hidden"}


def test_azure_with_a_federated_token_that_is_replaced(sink, cloud, folder):
    (file := folder / "token").write_text("hidden-1\n")
    variables = {"AZURE_TENANT_ID": "firm", "AZURE_CLIENT_ID": "app", "AZURE_FEDERATED_TOKEN_FILE": str(file)}
    form = store_with_two_tokens(sink, cloud, AZURE, variables, lambda: file.write_text("hidden-2")).form
    assert (form["client_assertion"], form["client_id"]) == ("hidden-2", "app") and "client_secret" not in form
    assert form["client_assertion_type"] == "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"


@pytest.mark.parametrize("place", ["virtual machine", "container app"])
def test_azure_with_a_managed_identity(sink, cloud, place):
    own = {"IDENTITY_ENDPOINT": cloud.url + "/msi/token", "IDENTITY_HEADER": "hidden"} if place == "container app" else {}
    grant = store_with_two_tokens(sink, cloud, AZURE, own | {"AZURE_CLIENT_ID": "app"})
    assert (grant.method, grant.query["resource"], grant.query["client_id"]) == ("GET", "https://storage.azure.com/", "app")
    expected = ("/msi/token", None, "hidden") if own else ("/metadata/identity/oauth2/token", "true", None)
    assert (grant.path, grant.headers["Metadata"], grant.headers["X-Identity-Header"]) == expected


def test_google_with_the_key_of_a_service_account(sink, cloud, folder):
    key = Identity(folder, "account", rsa=True).key
    account = {"type": "service_account", "client_email": "sink@example.com", "token_uri": cloud.url + "/token"}
    (folder / "key.json").write_text(json.dumps({**account, "private_key": key.read_text()}))
    grant = store_with_two_tokens(sink, cloud, GOOGLE | {"gcs.credentials.path": folder / "key.json"}, {})
    assert verified_claims(grant, key)["scope"].endswith("/devstorage.read_write")
    assert "allowed.paths" in sink.refusal(GOOGLE, {"gcs.credentials.path": "/etc/passwd"})


def test_google_with_the_login_of_gcloud(sink, cloud, folder):
    user = {"client_id": "cli", "client_secret": "hidden", "refresh_token": "hidden too"}
    (file := folder / "user.json").write_text(json.dumps({"type": "authorized_user", "token_uri": cloud.url + "/token", **user}))
    grant = store_with_two_tokens(sink, cloud, GOOGLE, {"GOOGLE_APPLICATION_CREDENTIALS": str(file)})
    assert grant.form == {"grant_type": "refresh_token", **user}


@pytest.mark.parametrize("impersonates", [False, True])
def test_google_with_an_external_account(sink, cloud, folder, impersonates):
    (token := folder / "token").write_text('{"id_token": "hidden-1"}')
    source = {"file": str(token), "format": {"type": "json", "subject_token_field_name": "id_token"}}
    account = {"type": "external_account", "audience": "//pool", "subject_token_type": "jwt", "credential_source": source}
    account["token_url"] = cloud.url + "/v1/token"
    if impersonates:
        account["service_account_impersonation_url"] = cloud.url + "/writer:generateAccessToken"
    (file := folder / "account.json").write_text(json.dumps(account))
    variables = {"GOOGLE_APPLICATION_CREDENTIALS": str(file)}
    form = store_with_two_tokens(sink, cloud, GOOGLE, variables, lambda: token.write_text('{"id_token": "hidden-2"}')).form
    assert (form["subject_token"], form["audience"], form["subject_token_type"]) == ("hidden-2", "//pool", "jwt")
    assert (cloud.requests[-1].headers["Authorization"] == "Bearer impersonated") == impersonates
    assert "must be the worker's own" in sink.refusal(GOOGLE, {"gcs.credentials.path": file})


def test_google_with_the_metadata_server(sink, cloud):
    grant = store_with_two_tokens(sink, cloud, GOOGLE, {})
    assert grant.path == "/computeMetadata/v1/instance/service-accounts/default/token"
    assert (grant.method, grant.headers["Metadata-Flavor"]) == ("GET", "Google")


def test_the_login_of_the_worker_goes_to_no_host_of_the_settings(sink, cloud):
    sink.kill_and_start(**cloud.environment())
    with Cloud() as other:
        assert "a login is required" in sink.refusal(AZURE, {"store.url": other.url})
        assert "a login is required" in sink.refusal(AZURE, {"azblob.proxy.url": other.url})
        assert "a value is required" in sink.refusal(GOOGLE, {"store.url": other.url.replace("http", "https")})
        sink.produce([0])
        sink.create(GOOGLE, {"store.url": other.url})
        sink.await_committed(1)
    assert not cloud.grants and not any(request.headers["Authorization"] for request in other.requests)


def test_a_rejected_login_is_not_taken_for_one_that_may_only_write(sink, cloud):
    cloud.granted = {"error": "invalid_client"}
    sink.kill_and_start(**cloud.environment())
    assert "invalid_client" in sink.refusal(AZURE) and "invalid_client" in sink.refusal(GOOGLE)


def azure_error(status, code, detail=""):
    return status, f"<Error><Code>{code}</Code><Message>as scripted</Message>{detail}</Error>".encode()


@pytest.mark.parametrize(
    ("config", "answers"),
    [
        (
            AZURE,
            [
                (*azure_error(503, "ServerBusy"), {"Retry-After": 1}),
                azure_error(500, "OperationTimedOut"),
                azure_error(400, "Md5Mismatch"),
                azure_error(403, "AuthenticationFailed", "<AuthenticationErrorDetail>Request date header too old</...>"),
            ],
        ),
        (GOOGLE, [(429, {}), (503, b"<html>"), (200, b""), (200, {"crc32c": crc32c(b"other")})]),
    ],
    ids=["Azure", "Google"],
)
def test_a_write_is_repeated_until_it_is_confirmed(sink, cloud, config, answers):
    cloud.writes = list(answers)
    sink.kill_and_start(**cloud.environment())
    sink.produce([0])
    sink.create(config)
    sink.await_committed(1)
    assert cloud.stored == ["0\n"]


@pytest.mark.parametrize(
    ("config", "pages", "token"),
    [
        (
            AZURE,
            [
                b"<EnumerationResults><Blobs /><NextMarker>more</NextMarker></EnumerationResults>",
                b"<EnumerationResults><Blobs><Blob><Name>taken</Name></Blob></Blobs><NextMarker /></EnumerationResults>",
            ],
            "marker",
        ),
        (
            GOOGLE,
            [{"kind": "storage#objects", "nextPageToken": "more"}, {"kind": "storage#objects", "items": [{"name": "taken"}]}],
            "pageToken",
        ),
    ],
    ids=["Azure", "Google"],
)
def test_an_empty_page_does_not_end_a_listing(sink, cloud, config, pages, token):
    cloud.listings = list(pages)
    sink.kill_and_start(**cloud.environment())
    sink.produce([0])
    sink.create(config)
    assert "t+0+0000000000.json" in sink.await_failure()
    assert not cloud.stored and cloud.requests[-1].query[token] == "more"


def test_google_gets_the_rest_of_a_chunk_that_it_has_kept_only_in_part(sink, cloud):
    kept, usual = [], cloud.answer

    def resumable(request):
        if request.query.get("uploadType") != "resumable":
            return usual(request)
        if request.method == "POST":
            return 200, b"", {"Location": f"{cloud.url}/upload?uploadType=resumable&upload_id=a-1"}
        first, _, total = request.headers["Content-Range"].removeprefix("bytes ").replace("/", "-").split("-")
        assert int(first) == len("".join(kept)) and (total != "*" or len(request.body) % (256 << 10) == 0)
        kept.append(request.body[: 1 << 20])
        if str(len("".join(kept))) == total:
            return 200, {"crc32c": request.headers["X-Goog-Hash"].removeprefix("crc32c=")}
        return 308, b"", {"Range": f"bytes=0-{len(''.join(kept)) - 1}"}

    cloud.answer, values = resumable, [letter * 900_000 for letter in "abcdefgh"]
    sink.kill_and_start(**cloud.environment())
    sink.produce(values)
    sink.create(GOOGLE, {"flush.size": len(values), "gcs.part.size": 5 << 20})
    sink.await_committed(len(values))
    assert "".join(kept) == "".join(f'"{value}"\n' for value in values)
