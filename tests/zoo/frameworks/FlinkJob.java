// Copies flink-in exactly once to flink-incrementing and flink-pooling, one for each way to name transactions, in an embedded cluster.
// A line on standard input stops the job with a savepoint, whose path it prints.
//
// usage: FlinkJob CLIENT_PROPERTIES FOLDER CHECKPOINT_MS [SAVEPOINT]
import java.io.FileReader;
import java.util.Locale;
import java.util.Properties;
import java.util.Scanner;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.core.execution.SavepointFormatType;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

public class FlinkJob {
  public static void main(String[] arguments) throws Exception {
    Properties client = new Properties();
    client.load(new FileReader(arguments[0]));
    Configuration settings = new Configuration();
    for (String key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) settings.setString(key, "127.0.0.1");
    settings.setString("io.tmp.dirs", arguments[1]);
    settings.setString("restart-strategy.type", "none");
    settings.setString("execution.checkpointing.interval", arguments[2] + "ms");
    settings.setString("execution.checkpointing.min-pause", arguments[2] + "ms");
    if (arguments.length > 3) settings.setString("execution.state-recovery.path", arguments[3]);
    StreamExecutionEnvironment flink = StreamExecutionEnvironment.createLocalEnvironment(1, settings);
    KafkaSource<String> source = KafkaSource.<String>builder()
        .setProperties(client)
        .setTopics("flink-in")
        .setGroupId("flink-job")
        .setStartingOffsets(OffsetsInitializer.earliest())
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    DataStream<String> records = flink.fromSource(source, WatermarkStrategy.noWatermarks(), "in").uid("in");
    for (TransactionNamingStrategy naming : TransactionNamingStrategy.values()) {
      String name = "flink-" + naming.name().toLowerCase(Locale.ROOT);
      records.sinkTo(KafkaSink.<String>builder()
          .setKafkaProducerConfig(client)
          .setProperty("transaction.timeout.ms", "600000")
          .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
          .setTransactionalIdPrefix(name)
          .setTransactionNamingStrategy(naming)
          .setRecordSerializer(
              KafkaRecordSerializationSchema.<String>builder().setTopic(name).setValueSerializationSchema(new SimpleStringSchema()).build())
          .build()).uid(name);
    }
    JobClient job = flink.executeAsync();
    job.getJobExecutionResult().exceptionally(failure -> {
      failure.printStackTrace();
      System.exit(1);
      return null;
    });
    new Scanner(System.in).nextLine();
    System.out.println("savepoint " + job.stopWithSavepoint(false, "file://" + arguments[1], SavepointFormatType.CANONICAL).get());
    System.exit(0);
  }
}
