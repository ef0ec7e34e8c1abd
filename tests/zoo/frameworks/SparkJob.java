// Structured Streaming: copies what is new in spark-in to spark-out, in capitals. The test writes more records between two queries
// with the same checkpoint: the program prints "copied", and waits for a line on standard input.
//
// usage: SparkJob BOOTSTRAP FOLDER
import java.util.Scanner;
import org.apache.spark.sql.SparkSession;
import org.apache.spark.sql.streaming.Trigger;

public class SparkJob {
  public static void main(String[] arguments) throws Exception {
    SparkSession spark = SparkSession.builder()
        .master("local[1]")
        .config("spark.ui.enabled", "false")
        .config("spark.driver.host", "127.0.0.1")
        .config("spark.driver.bindAddress", "127.0.0.1")
        .config("spark.local.dir", arguments[1])
        .config("spark.sql.warehouse.dir", arguments[1] + "/warehouse")
        .getOrCreate();
    for (Scanner input = new Scanner(System.in); ; input.nextLine()) {
      spark.readStream()
          .format("kafka")
          .option("kafka.bootstrap.servers", arguments[0])
          .option("subscribe", "spark-in")
          .option("startingOffsets", "earliest")
          .load()
          .selectExpr("key", "upper(CAST(value AS STRING)) AS value")
          .writeStream()
          .format("kafka")
          .option("kafka.bootstrap.servers", arguments[0])
          .option("topic", "spark-out")
          .option("checkpointLocation", arguments[1] + "/checkpoint")
          .trigger(Trigger.AvailableNow())
          .start()
          .awaitTermination();
      System.out.println("copied");
    }
  }
}
