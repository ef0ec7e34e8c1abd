#!/usr/bin/env bash
# Kafka Connect 4.3.1's SetSchemaMetadata fails for a key or value that is not a struct, although it only sets a name. And
# ReplaceField sends the value of an excluded field if that field is also renamed to the name of another.
# Needs `tests/zoo/run --install-only --only java-tools`.
set -euo pipefail
cd "$(dirname "$0")/../.."
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cat >"$folder/Finding.java" <<'JAVA'
import java.util.Map;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.*;

public class Finding {
  static Object apply(Transformation<SourceRecord> transform, Map<String, String> settings, Schema schema, Object value) {
    transform.configure(settings);
    try {
      return transform.apply(new SourceRecord(null, null, "t", schema, value)).value();
    } catch (RuntimeException error) {
      return error;
    }
  }

  public static void main(String[] args) {
    Object named = apply(new SetSchemaMetadata.Value<>(), Map.of("schema.name", "Line"), Schema.STRING_SCHEMA, "text");
    System.out.println("expected: text\nseen: " + named);
    Schema row = SchemaBuilder.struct().field("name", Schema.STRING_SCHEMA).field("login", Schema.STRING_SCHEMA).build();
    Object replaced = apply(new ReplaceField.Value<>(), Map.of("exclude", "login", "renames", "login:name"), row,
        new Struct(row).put("name", "Ann").put("login", "ann7"));
    System.out.println("expected: Struct{name=Ann}\nseen: " + replaced);
    System.exit(named instanceof Exception && replaced.toString().contains("ann7") ? 0 : 1);
  }
}
JAVA
java -XX:TieredStopAtLevel=1 -cp "$(printf '%s:' build/zoo/java/platform/{connect,kafka-clients,slf4j}-*.jar)" "$folder/Finding.java"
