#!/usr/bin/env bash
# Debezium 3.7.1's outbox router, with a column placed in the envelope, names the value's schema after the message's aggregate type.
# It keeps the schema of the first message for all later ones: a User goes to the topic of users with a schema named ...Order.Value.
# So the name that a registry gets for a topic depends on which message the task saw first after its start.
# Seen: "outbox.event.Order shop.outbox.Order.Value", then "outbox.event.User shop.outbox.Order.Value". Needs Java 17 and Maven.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat >pom.xml <<'XML'
<project><modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
<dependencies>
<dependency><groupId>io.debezium</groupId><artifactId>debezium-connector-postgres</artifactId><version>3.7.1.Final</version></dependency>
<dependency><groupId>org.apache.kafka</groupId><artifactId>connect-transforms</artifactId><version>4.3.1</version></dependency>
</dependencies></project>
XML
mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=jars
cat >Finding.java <<'JAVA'
import io.debezium.transforms.outbox.EventRouter;
import java.util.Map;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.source.SourceRecord;

public class Finding {
  public static void main(String[] args) {
    SchemaBuilder columns = SchemaBuilder.struct().name("shop.outbox.Value").optional();
    for (String name : new String[] {"id", "aggregatetype", "aggregateid", "type", "payload"}) columns.field(name, Schema.STRING_SCHEMA);
    Schema row = columns.build();
    Schema envelope = SchemaBuilder.struct().name("shop.outbox.Envelope").field("before", row).field("after", row)
        .field("op", Schema.STRING_SCHEMA).field("ts_ms", Schema.OPTIONAL_INT64_SCHEMA).build();
    EventRouter<SourceRecord> router = new EventRouter<>();
    router.configure(Map.of("table.fields.additional.placement", "type:envelope"));
    String seen = "";
    for (String aggregate : new String[] {"Order", "User"}) {
      Struct after = new Struct(row).put("id", "1").put("aggregatetype", aggregate).put("aggregateid", "7").put("type", "made").put("payload", "{}");
      Struct event = new Struct(envelope).put("after", after).put("op", "c").put("ts_ms", 0L);
      SourceRecord routed = router.apply(new SourceRecord(Map.of(), Map.of(), "shop.outbox", envelope, event));
      System.out.println(seen = routed.topic() + " " + routed.valueSchema().name());
    }
    System.exit(seen.equals("outbox.event.User shop.outbox.Order.Value") ? 0 : 1);
  }
}
JAVA
java -XX:TieredStopAtLevel=1 -cp 'jars/*' Finding.java
