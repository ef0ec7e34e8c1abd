"""A topic with tiered storage cannot be compacted, and must keep every row all the same."""

import pytest
from confluent_kafka.admin import AdminClient, ConfigResource, NewTopic

pytestmark = [pytest.mark.cdc, pytest.mark.parametrize("server", ["postgres"], indirect=True)]


@pytest.fixture
def settings(folder):
    (store := folder / "store").mkdir()
    return [f"remote.log.storage.url=file://{store}"]


@pytest.mark.parametrize("exists", [False, True], ids=["new", "existing"])
def test_a_tiered_topic_gets_unlimited_retention(shop, exists):
    admin = AdminClient({"bootstrap.servers": shop.node.bootstrap})
    shop.run("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1)")
    if exists:
        admin.create_topics([NewTopic(shop.topic(), 1, config={"remote.storage.enable": "true"})])[shop.topic()].result(30)
    shop.start({} if exists else {"topic.creation.default.remote.storage.enable": "true"})
    shop.assert_equal()
    shop.run("TRUNCATE orders; INSERT INTO orders VALUES (2)")
    shop.assert_equal()
    (described,) = admin.describe_configs([ConfigResource("topic", shop.topic())]).values()
    found = {name: entry.value for name, entry in described.result(30).items()}
    assert found.items() >= {"remote.storage.enable": "true", "cleanup.policy": "delete", "retention.ms": "-1"}.items()
