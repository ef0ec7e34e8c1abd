"""How a broker reaches its bucket."""

import pytest

from lib.harness import Broker, eventually
from lib.targets.object_stores import SecureMinIO
from lib.targets.scripted import Proxy, Scripted


def test_health_says_what_to_check_if_the_store_denies_a_request(folder):
    with Scripted(lambda _: (403, b"<Error><Code>AccessDenied</Code></Error>")) as store:
        keys = "url=s3://bucket", f"endpoint={store.url}", "access.key.id=k", "secret.access.key=s"
        with Broker(folder, settings=["remote.log.storage." + key for key in keys]).start() as broker:
            eventually(lambda: "their rights in docs/operating/object-stores.md" in broker.get("/health")[1], 30, 0.1)


@pytest.mark.tiering
@pytest.mark.clients("object-stores")
@pytest.mark.parametrize("no_proxy", ["", "127.0.0.1"])
def test_the_proxy_of_the_environment_is_used(folder, no_proxy):
    with SecureMinIO(folder) as store, Proxy() as proxy:
        bucket = store.new_bucket()
        settings = [*bucket.broker_settings, f"remote.log.storage.ssl.truststore.location={store.ca.certificate}"]
        environment = {"https_proxy": proxy.url, "no_proxy": no_proxy, "NO_PROXY": no_proxy}
        with Broker(folder, settings=settings).start(environment=environment):
            eventually(lambda: any(name.endswith(".point") for name in bucket.names()), 60, 0.2)
        assert set(proxy.targets) == (set() if no_proxy else {f"127.0.0.1:{store.port}"})
