import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.TransactionState;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;

/** The checks of {@link Clients} that use transactions. Each check uses its topic's name as the transactional id. */
final class Transactions {
  private static KafkaProducer<byte[], byte[]> producer(String id) {
    var producer = Clients.producer("transactional.id", id);
    producer.initTransactions();
    return producer;
  }

  /** Begins a transaction and waits until the broker has its records. */
  private static void begin(KafkaProducer<byte[], byte[]> producer, String topic, List<byte[]> values) {
    producer.beginTransaction();
    Clients.records(topic, values).forEach(producer::send);
    producer.flush();
  }

  private static void expectValues(String topic, String isolation, List<byte[]> want) {
    try (var consumer = Clients.consumer("isolation.level", isolation)) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
      Zoo.sameValues(Clients.values(Clients.poll(consumer, want.size())), want);
    }
  }

  static String commitAndAbort() throws Exception {
    String topic = Clients.create("transactions", 1);
    try (var producer = producer(topic)) {
      for (int from = 0; from < 30; from += 10) {
        begin(producer, topic, Zoo.numbers(from, from + 10));
        if (from == 10) producer.abortTransaction();
        else producer.commitTransaction();
      }
    }
    List<byte[]> values = Zoo.numbers(0, 30);
    expectValues(topic, "read_uncommitted", values);
    values.subList(10, 20).clear();
    expectValues(topic, "read_committed", values);
    return null;
  }

  static String fencing() throws Exception {
    String topic = Clients.create("fencing", 1);
    try (var first = producer(topic)) {
      begin(first, topic, Zoo.numbers(0, 10));
      try (var second = producer(topic)) {
        begin(second, topic, Zoo.numbers(10, 20));
        Zoo.expectError(ProducerFencedException.class, () -> {
          first.commitTransaction();
          return null;
        });
        second.commitTransaction();
      }
    }
    expectValues(topic, "read_committed", Zoo.numbers(10, 20));
    return null;
  }

  static String describe() throws Exception {
    String topic = Clients.create("describe-transaction", 1);
    try (var producer = producer(topic)) {
      begin(producer, topic, Zoo.numbers(0, 10));
      var found = Clients.get(Clients.admin.describeTransactions(List.of(topic)).description(topic));
      Zoo.expectEqual(found.state(), TransactionState.ONGOING, "state");
      Zoo.expectEqual(found.topicPartitions(), Set.of(new TopicPartition(topic, 0)), "partitions");
      Zoo.expect(Clients.get(Clients.admin.listTransactions().all()).stream().anyMatch(t -> t.transactionalId().equals(topic)),
          "the transaction is not listed");
      producer.commitTransaction();
    }
    return null;
  }

  /** Copies ten records in each transaction, and commits or aborts it. */
  private static void copy(String input, String output, boolean... commits) {
    try (var producer = producer(output); var consumer = Clients.groupConsumer(output, "isolation.level", "read_committed")) {
      consumer.subscribe(List.of(input));
      for (boolean commit : commits) {
        var records = Clients.poll(consumer, 10);
        begin(producer, output, Clients.values(records));
        producer.sendOffsetsToTransaction(
            Map.of(new TopicPartition(input, 0), new OffsetAndMetadata(records.get(9).offset() + 1)), consumer.groupMetadata());
        if (commit) producer.commitTransaction();
        else producer.abortTransaction();
      }
    }
  }

  static String exactlyOnce() throws Exception {
    String input = Clients.numberedTopic("copy-in");
    String output = Clients.create("copy-out", 1);
    copy(input, output, true, true, false);
    copy(input, output, true, true);
    expectValues(output, "read_committed", Zoo.numbers(0, 40));
    return null;
  }
}
