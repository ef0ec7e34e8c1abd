"""What a ksqlDB service leaves in a cluster: its command topic in the published format, its groups and its internal topics."""

import json
import subprocess

from confluent_kafka import OFFSET_BEGINNING, Consumer, ConsumerGroupTopicPartitions, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

from lib.harness import BINARY, OWN_ENVIRONMENT

PREFIX = "_confluent-ksql-old_"
COMMANDS = f"{PREFIX}_command_topic"
EARLIEST = {"auto.offset.reset": "earliest"}


def formats(key="KAFKA", value="JSON", **features):
    return {"keyFormat": {"format": key, "properties": {}}, "valueFormat": {"format": value, "properties": {}}, **features}


def step(kind, context, **members):
    return {"@type": kind, "properties": {"queryContext": context}, **members}


def definition(kind, name, schema, topic, **more):
    """The ddlCommand for a stream or a table."""
    return {"@type": f"create{kind}V1", "sourceName": name, "schema": schema, "topicName": topic, "formats": formats(), **more}


def reading(source, context="KsqlTopic"):
    """The step that reads a definition()."""
    members = {"topicName": source["topicName"], "sourceSchema": source["schema"], "formats": source["formats"]}
    if source["@type"] == "createStreamV1":
        return step("streamSourceV1", f"{context}/Source", pseudoColumnVersion=1, **members)
    return step("tableSourceV2", f"{context}/Source", pseudoColumnVersion=1, stateStoreFormats=source["formats"], **members)


def joining(kind, left, right):
    return step(kind, "Join", leftSource=reading(left, "KafkaTopic_Left"), rightSource=reading(right, "KafkaTopic_Right"))


def grouping(source, columns, calls, by=None, internal=None, key=("K",)):
    """The steps of GROUP BY. Without `by`, the source has the key already."""
    selected = [column if " AS " in column else f"{column} AS {column}" for column in columns]
    prepared = step("streamSelectV1", "Aggregate/Prepare", source=reading(source), keyColumnNames=key, selectExpressions=selected)
    grouped = step("streamGroupByKeyV1", "Aggregate/GroupBy", source=prepared)
    if by:
        grouped.update({"@type": "streamGroupByV2", "groupByExpressions": by})
    return step(
        "streamAggregateV1",
        "Aggregate/Aggregate",
        source=grouped,
        internalFormats=internal or formats(),
        nonAggregateColumns=[column for column in columns if " AS " not in column],
        aggregationFunctions=calls,
    )


def group_of(query):
    return f"{PREFIX}query_{query}"


def encoded(data):
    return data if data is None or isinstance(data, str | bytes) else json.dumps(data, separators=(",", ":"))


class KsqldbService:
    """The service `old_` on the broker of `node`, whose SQL server takes it over."""

    def __init__(self, node):
        self.node = node
        self.client = {"bootstrap.servers": f"127.0.0.1:{node.port}", "log_level": 0}
        self.admin = AdminClient(self.client)
        self.producer = Producer({**self.client, "partitioner": "murmur2_random", "linger.ms": 0})
        self.create(COMMANDS)

    def create(self, topic, partitions=1, **configs):
        configs = {key.replace("_", "."): value for key, value in configs.items()}
        self.admin.create_topics([NewTopic(topic, partitions, 1, config={"retention.ms": "-1", **configs})])[topic].result()

    def write(self, topic, *records, **how):
        """A record is (key, value) or (key, value, timestamp). Other data than text and bytes becomes JSON."""
        for key, value, *time in records:
            self.producer.produce(topic, encoded(value), encoded(key), timestamp=time[0] if time else 0, **how)
        assert self.producer.flush(60) == 0

    def read(self, topic):
        """All committed records as (key, JSON value), by partition."""
        consumer = Consumer({**self.client, "group.id": "reader", "enable.partition.eof": True, "enable.auto.commit": False})
        try:
            left = set(consumer.list_topics(topic, 30).topics[topic].partitions)
            consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in left])
            found = []
            while left:
                message = consumer.poll(30)
                if message.error():
                    assert message.error().code() == KafkaError._PARTITION_EOF
                    left.discard(message.partition())
                else:
                    found.append(message)
            found.sort(key=lambda message: message.partition())
            return [(m.key() and m.key().decode("latin-1"), m.value() and json.loads(m.value())) for m in found]
        finally:
            consumer.close()

    def command(self, statement, ddl=None, query=None, properties=None, time=0):
        """Without `ddl` and `query` the command has no plan."""
        plan = {"@type": "ksqlPlanV1", "statementText": statement, "ddlCommand": ddl, "queryPlan": query}
        value = {
            "statement": statement,
            "streamsProperties": properties or {},
            "originalProperties": {"ksql.service.id": "old_", "ksql.persistent.prefix": "query_"},
            "plan": plan if ddl or query else None,
            "version": 18,
        }
        self.write(COMMANDS, ('"stream/`X`/create"', value, time))

    def declare(self, kind, name, schema, partitions=1, configs=None, **more):
        """Creates the topic, whose name is that of the source in lower case, and returns the definition()."""
        self.create(name.lower(), partitions, **(configs or {}))
        ddl = definition(kind, name, schema, name.lower(), **more)
        self.command(f"CREATE {kind.upper()} {name} WITH (KAFKA_TOPIC='{name.lower()}');", ddl)
        return ddl

    def derive(self, query, schema, select, steps, properties=EARLIEST, replace=False, time=0, **more):
        """`query` is an id such as CTAS_NAME_3."""
        kind, name = "Table" if query.startswith("CTAS") else "Stream", query.split("_")[1]
        if not replace:
            self.create(name.lower())
        ddl = definition(kind, name, schema, name.lower(), **more)
        sink = step(f"{kind.lower()}SinkV1", name, source=steps, topicName=name.lower())
        text = f"CREATE {'OR REPLACE ' * replace}{kind.upper()} {name} AS {select};"
        self.command(text, ddl, {"sink": name, "physicalPlan": sink, "queryId": query, "runtimeId": None}, properties, time)
        return ddl

    def internal(self, query, name, *records, partitions=1):
        """Creates and fills an internal topic of a query, and returns its name."""
        topic = f"{group_of(query)}-{name}"
        self.create(topic, partitions)
        self.write(topic, *records)
        return topic

    def commit(self, query, *topics, offset=None):
        """The query has read all of these topics, or their partition 0 up to `offset`."""
        consumer = Consumer({**self.client, "group.id": "reader"})
        places = [TopicPartition(t, p) for t in topics for p in consumer.list_topics(t, 30).topics[t].partitions]
        for place in places:
            place.offset = consumer.get_watermark_offsets(place, 30)[1] if offset is None else offset
        consumer.close()
        self.admin.alter_consumer_group_offsets([ConsumerGroupTopicPartitions(group_of(query), places)])[group_of(query)].result()

    def delete_start(self, topic, offset, partition=0):
        for deleted in self.admin.delete_records([TopicPartition(topic, partition, offset)]).values():
            deleted.result()

    def footprint(self):
        """The ends of the service's topics and the offsets of its groups."""
        consumer = Consumer({**self.client, "group.id": "reader"})
        topics = {name: topic for name, topic in consumer.list_topics(timeout=30).topics.items() if name.startswith(PREFIX)}
        found = {
            (n, p): consumer.get_watermark_offsets(TopicPartition(n, p), 30) for n, t in topics.items() for p in t.partitions
        }
        consumer.close()
        for group in (listed.group_id for listed in self.admin.list_consumer_groups().result().valid):
            if group.startswith(PREFIX):
                offsets = self.admin.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)])[group].result()
                found.update({(group, at.topic, at.partition): at.offset for at in offsets.topic_partitions})
        return found

    def run(self, *options, service="old_"):
        command = [BINARY, "sql", "migrate", self.node.sql.url, "--service-id", service, *options]
        return subprocess.run(command, capture_output=True, text=True, env=OWN_ENVIRONMENT, timeout=240)

    def migrate(self, *options):
        """For each name its outcome and its explanation, as one text."""
        done = self.run("-o", "json", *options)
        steps = [json.loads(line) for line in done.stdout.splitlines()]
        assert steps and steps.pop()["kind"] == "end", done.stderr
        assert done.returncode == (5 if any(s["outcome"] == "refused" for s in steps) else 0)
        return {s["name"]: " ".join([s["outcome"], *s["lines"]]) for s in steps}
