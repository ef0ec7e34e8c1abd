#!/usr/bin/env bash
# Apache Avro for Java calls three pairs of valid schemas compatible, but its reader then fails or silently returns a default
# instead of the written value. tests/differential/avro/Compare.java knows these cases by the same names.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.apache.avro</groupId><artifactId>avro</artifactId><version>1.12.1</version></dependency>
  </dependencies>
</project>
XML
mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=jars
cat > Finding.java <<'JAVA'
import org.apache.avro.*;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.DecoderFactory;

public class Finding {
    public static void main(String[] arguments) throws Exception {
        System.out.println("Apache Avro " + Schema.class.getPackage().getImplementationVersion());
        String old = "{'name':'a','type':'int'}", renamed = "{'name':'b','aliases':['a'],'type':'int','default':0}";
        show("MOVED_TYPE", record("x.R", old), record("y.R", renamed), "\"b\": 0");
        show("WRITER_DEFAULT", record("R", "{'name':'i','default':{'a':1},'type':" + record("I", old) + "}"),
            record("R", "{'name':'i','type':" + record("I", renamed) + "}"), "Invalid default");
        String other = "{'name':'e','default':'X','type':{'type':'enum','name':'E','aliases':['R'],'symbols':['X']}}";
        show("ALIAS_OF_LIVE_TYPE", record("R", old), record("R", renamed + "," + other), "\"b\": 0");
    }

    static String record(String name, String fields) {
        return ("{'type':'record','name':'" + name + "','fields':[" + fields + "]}").replace('\'', '"');
    }

    static void show(String name, String writerText, String readerText, String known) throws Exception {
        Schema writer = new Schema.Parser().parse(writerText), reader = new Schema.Parser().parse(readerText);
        var verdict = SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType();
        Object seen;
        try {
            seen = new GenericDatumReader<>(writer, reader).read(null, DecoderFactory.get().binaryDecoder(new byte[] {14}, null));
        } catch (AvroRuntimeException error) {
            seen = error;
        }
        System.out.println(name + ": " + verdict + "\n  expected: \"b\": 7\n  seen: " + seen);
        if (!verdict.name().equals("COMPATIBLE") || !seen.toString().contains(known)) System.exit(1);
    }
}
JAVA
java -XX:TieredStopAtLevel=1 -cp 'jars/*' Finding.java
