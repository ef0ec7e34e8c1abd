import java.util.Map;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The checks of {@link Tools} for transactions, KIP-848 groups, share groups and their features. Transactional ids and groups
 * have the name of their topic.
 */
final class CoordinatorTools {
  /** Calls a tool with arguments that are separated by spaces. */
  private static Tools.Output tool(String name, String arguments) throws Exception {
    return Tools.tool(Tools.TOOLS + name, "", arguments.split(" "));
  }

  private static void expectFeature(String name, int level) throws Exception {
    tool("FeatureCommand", "describe").want(name + "\\s[^\n]*FinalizedVersionLevel: " + level + "\\s");
  }

  /** No tool leaves a transaction open, so the checks use the client library for that. */
  private static KafkaProducer<String, String> openTransaction(String topic, String value) throws Exception {
    var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", Tools.zoo.bootstrap, "transactional.id", topic),
        new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    producer.beginTransaction();
    producer.send(new ProducerRecord<>(topic, value)).get();
    return producer;
  }

  private static String read(String topic, int count, String isolation) throws Exception {
    return Tools.read(topic, count, "--partition", "0", "--offset", "earliest", "--isolation-level", isolation);
  }

  static String transactions() throws Exception {
    expectFeature("transaction.version", 2);
    String topic = Tools.create("transactions", 1);
    for (int i = 0; i < 3; i++) {
      try (var producer = openTransaction(topic, "" + i)) {
        if (i == 1) producer.abortTransaction();
        else producer.commitTransaction();
      }
    }
    Zoo.expectEqual(read(topic, 2, "read_committed"), "0\n2\n", "committed values");
    Zoo.expectEqual(read(topic, 3, "read_uncommitted"), "0\n1\n2\n", "all values");
    return "note: kafka-features and kafka-console-consumer; the client library produces";
  }

  static String fencing() throws Exception {
    String topic = Tools.create("fencing", 1);
    try (var producer = openTransaction(topic, "aborted")) {
      tool("TransactionsCommand", "forceTerminateTransaction --transactionalId " + topic);
      Zoo.expectError(ProducerFencedException.class, () -> {
        producer.commitTransaction();
        return null;
      });
    }
    Tools.send(topic, "later\n");
    Zoo.expectEqual(read(topic, 1, "read_committed"), "later\n", "values");
    return "note: kafka-transactions forceTerminateTransaction";
  }

  static String describeTransaction() throws Exception {
    String topic = Tools.create("describe-transaction", 1);
    try (var producer = openTransaction(topic, "open")) {
      String id = tool("TransactionsCommand", "list").want(topic + "\\s+\\d+\\s+(\\d+)\\s+Ongoing").group(1);
      tool("TransactionsCommand", "describe --transactional-id " + topic).want("Ongoing.*" + topic + "-0");
      tool("TransactionsCommand", "describe-producers --partition 0 --topic " + topic).want("\n" + id + "\\s.*\\s0\\s*$");
      Zoo.expect(!tool("TransactionsCommand", "find-hanging --max-transaction-timeout 0 --topic " + topic).has(topic),
          "an open transaction is reported as hanging");
      // Apache Kafka accepts this marker and loses the record.
      var abort = Tools.call(Tools.TOOLS + "TransactionsCommand", "", "--bootstrap-server", Tools.zoo.bootstrap, "abort",
          "--topic", topic, "--partition", "0", "--start-offset", "0");
      abort.want("Failed to abort");
      producer.commitTransaction();
    }
    Zoo.expectEqual(read(topic, 1, "read_committed"), "open\n", "values");
    return "note: kafka-transactions list, describe, describe-producers and find-hanging; its abort of an open transaction is refused";
  }

  static String exactlyOnce() throws Exception {
    String input = Tools.create("copy-in", 1);
    String output = Tools.create("copy-out", 1);
    for (int from = 0; from < 40; from += 20) {
      Tools.send(input, Tools.numbers(from, from + 20));
      var copied = Tools.call(Tools.TOOLS + "TransactionalMessageCopier", "", "--broker-list", Tools.zoo.bootstrap, "--input-topic",
          input, "--input-partition", "0", "--output-topic", output, "--transactional-id", output, "--consumer-group", output,
          "--transaction-size", "5", "--enable-random-aborts");
      Zoo.expect(copied.code() == 0, copied.brief());
    }
    Zoo.expectEqual(read(output, 40, "read_committed"), Tools.numbers(0, 40), "values");
    return "note: TransactionalMessageCopier with random aborts";
  }

  static String consumerProtocol() throws Exception {
    expectFeature("group.version", 1);
    String topic = Tools.create("kip-848", 1);
    String groups = "consumer.group.ConsumerGroupCommand";
    Tools.send(topic, Tools.numbers(0, 40));
    for (int from = 0; from < 20; from += 10) {
      Zoo.expectEqual(Tools.read(topic, 10, "--from-beginning", "--group", topic, "--command-property", "group.protocol=consumer"),
          Tools.numbers(from, from + 10), "values");
    }
    tool("GroupsCommand", "--list").want(topic + "\\s+Consumer\\s+consumer");
    tool(groups, "--describe --state --group " + topic).want("uniform\\s+Empty\\s+0");
    tool(groups, "--reset-offsets --all-topics --shift-by 5 --execute --group " + topic);
    tool(groups, "--describe --group " + topic).want("\\s0\\s+25\\s+40\\s+15\\s");
    tool(groups, "--delete --group " + topic).want("successful");
    return "note: kafka-console-consumer (one member after the other), kafka-groups and kafka-consumer-groups";
  }

  static String shareConsumer() throws Exception {
    expectFeature("share.version", 1);
    String topic = Tools.create("share", 1);
    String groups = "consumer.group.ShareGroupCommand";
    String both = " --group " + topic + " --topic " + topic;
    Tools.tool(Tools.TOOLS + "ConfigCommand", "", "--alter", "--group", topic, "--add-config", "share.auto.offset.reset=earliest");
    Tools.send(topic, "one\n");
    Zoo.expectEqual(readShared(both + " --release"), "one\n", "first delivery");
    Zoo.expectEqual(readShared(both + " --reject"), "one\n", "delivery after the release");
    Tools.send(topic, "two\n");
    Zoo.expectEqual(readShared(both), "two\n", "delivery after the rejection");
    tool("GroupsCommand", "--list").want(topic + "\\s+Share\\s+share");
    tool(groups, "--describe --state --group " + topic).want("Empty\\s+0");
    tool(groups, "--describe --group " + topic).want(topic + "\\s+0\\s+2\\s+0\\s");
    tool(groups, "--reset-offsets --to-earliest --execute" + both);
    Zoo.expectEqual(readShared(both), "one\n", "delivery after the reset");
    tool(groups, "--delete-offsets" + both).want("Successful");
    tool(groups, "--delete --group " + topic).want("successful");
    return "note: kafka-console-share-consumer, kafka-configs, kafka-groups and kafka-share-groups";
  }

  private static String readShared(String arguments) throws Exception {
    return tool("consumer.ConsoleShareConsumer",
        "--max-messages 1 --timeout-ms 15000 --command-property fetch.max.wait.ms=100" + arguments).standard();
  }
}
