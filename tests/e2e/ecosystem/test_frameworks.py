"""Apache Flink, Apache Spark and Spring for Apache Kafka, unmodified."""

import pytest

from lib.peers.frameworks import FlinkJob, FrameworkProgram
from lib.peers.java_programs import Reader, send, servers

GROUP = 32
pytestmark = [
    pytest.mark.frameworks,
    pytest.mark.timeout(600),
    pytest.mark.settings(
        "group.initial.rebalance.delay.ms=0", "offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"
    ),
]


def create(broker, *topics):
    assert [broker.connect().create_topic(topic, 2) for topic in topics] == [0] * len(topics)


def await_values(program, broker, topic, wanted):
    with Reader(broker, topic) as reader:
        program.wait_for(lambda: len(reader.until(bool, 0.1)) >= len(wanted))
        assert sorted(value for _, value in reader.until(lambda _: False, 1)) == sorted(wanted), topic


@pytest.mark.clients("flink")
def test_flink_copies_exactly_once_while_the_broker_is_killed(folder, broker):
    create(broker, "flink-in", *FlinkJob.OUTPUTS)
    (folder / "client.properties").write_text(f"bootstrap.servers={servers(broker)}")
    values = [str(n) for n in range(4000)]
    send(broker, "flink-in", [(value, value) for value in values[:2000]])
    with FlinkJob(folder, folder / "client.properties", 500) as job:
        await_values(job, broker, FlinkJob.OUTPUTS[0], values[:2000])
        send(broker, "flink-in", [(value, value) for value in values[2000:]])
        broker.kill()
        broker.start()
        for topic in FlinkJob.OUTPUTS:
            await_values(job, broker, topic, values)


@pytest.mark.clients("spark")
def test_spark_continues_from_its_checkpoint(folder, broker):
    create(broker, "spark-in", "spark-out")
    values = [f"value {n}" for n in range(200)]
    send(broker, "spark-in", [(value, value) for value in values[:100]])
    with FrameworkProgram(folder, "spark", "SparkJob", servers(broker), folder, heap="600m") as job:
        job.wait_for(lambda: "copied\n" in job.log())
        send(broker, "spark-in", [(value, value) for value in values[100:]])
        job.press_enter()
        job.wait_for(lambda: job.log().count("copied\n") == 2)
        await_values(job, broker, "spark-out", [value.upper() for value in values])


@pytest.mark.clients("spring")
def test_spring_with_transactions_retry_topics_and_a_share_consumer(folder, broker):
    create(broker, "spring-in", "spring-out")
    assert broker.connect().alter_config("share", {"share.auto.offset.reset": "earliest"}, kind=GROUP) == 0
    send(broker, "spring-in", [("k", value) for value in ("a", "bad", "b")])
    wanted = [(listener, value) for listener in ("transaction", "retry", "share") for value in ("a", "b")]
    wanted += [(listener, "bad") for listener in ("transaction", "dead letter", "share")]
    with (
        FrameworkProgram(folder, "spring", "SpringApplication", servers(broker)) as application,
        Reader(broker, "spring-out") as reader,
    ):
        application.wait_for(lambda: len(reader.until(bool, 0.1)) >= len(wanted))
        assert sorted(reader.until(lambda _: False, 1)) == sorted(wanted)
