#!/usr/bin/env bash
# Apache Avro for Java 1.12.2 cannot read a valid array of longs with a schema that promotes its items to doubles, although the
# specification allows that and 1.12.1 reads it. It compares the remaining bytes with the size of the reader's items, not the writer's.
# Seen: "EOFException: Collection claims 1 elements with at least 8 bytes each, but only 2 bytes are available".
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > Finding.java <<'JAVA'
import org.apache.avro.Schema;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.DecoderFactory;

public class Finding {
    public static void main(String[] arguments) {
        Schema writer = Schema.createArray(Schema.create(Schema.Type.LONG));
        Schema reader = Schema.createArray(Schema.create(Schema.Type.DOUBLE));
        byte[] seven = {2, 14, 0}; // a block of one item, the long 7, the end of the array
        Object seen;
        try {
            seen = new GenericDatumReader<>(writer, reader).read(null, DecoderFactory.get().binaryDecoder(seven, null));
        } catch (java.io.IOException error) {
            seen = error;
        }
        System.out.println("Apache Avro " + Schema.class.getPackage().getImplementationVersion() + ": " + seen);
        if (!seen.toString().contains(arguments[0])) System.exit(1);
    }
}
JAVA
cat > pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.avro</groupId><artifactId>avro</artifactId><version>${avro}</version></dependency>
  </dependencies>
</project>
XML
expect() {
  mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -Davro="$1" -DoutputDirectory="$1"
  java -XX:TieredStopAtLevel=1 -cp "$1/*" Finding.java "$2"
}
expect 1.12.1 '[7.0]'
expect 1.12.2 'at least 8 bytes each, but only 2 bytes'
