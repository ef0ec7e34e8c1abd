#!/usr/bin/env bash
# Neo4j 5.26.30 answers Statement.SyntaxError for a correct statement if the value of a parameter does not suit it, and
# Procedure.ProcedureCallFailed although no procedure is called. So the code of an error does not tell a wrong statement from
# wrong data. The Neo4j sink plans each template with EXPLAIN first, and blames later syntax errors on records.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat > pom.xml <<'XML'
<project>
  <modelVersion>4.0.0</modelVersion><groupId>finding</groupId><artifactId>finding</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>org.neo4j.test</groupId><artifactId>neo4j-harness</artifactId><version>5.26.30</version></dependency>
  </dependencies>
</project>
XML
mvn -B -q org.apache.maven.plugins:maven-dependency-plugin:3.8.1:copy-dependencies -DoutputDirectory=jars
printf '%s\n' dbms.usage_report.enabled=false db.tx_log.preallocate=false server.memory.pagecache.size=16m > neo4j.conf
cat > Finding.java <<'JAVA'
import java.nio.file.Path;
import java.util.Map;
import org.neo4j.dbms.api.DatabaseManagementServiceBuilder;
import org.neo4j.graphdb.*;

public class Finding {
    public static void main(String[] arguments) {
        var database = new DatabaseManagementServiceBuilder(Path.of("home").toAbsolutePath())
            .loadPropertiesFromFile(Path.of("neo4j.conf")).build().database("neo4j");
        System.out.println("Neo4j " + org.neo4j.kernel.internal.Version.getNeo4jVersion());
        show(database, "2024-05-17", "success", "success");
        show(database, "yesterday", "Statement.ArgumentError", "Statement.SyntaxError");
        show(database, 17, "Statement.TypeError", "Procedure.ProcedureCallFailed");
        System.exit(0);
    }

    static void show(GraphDatabaseService database, Object day, String expected, String known) {
        String seen = "success";
        try {
            database.executeTransactionally("RETURN date($day)", Map.of("day", day), Result::resultAsString);
        } catch (QueryExecutionException error) {
            seen = error.getStatusCode();
        }
        System.out.println("RETURN date($day) with " + day + "\n  expected: " + expected + "\n  seen: " + seen);
        if (!seen.endsWith(known)) System.exit(1);
    }
}
JAVA
java -Xmx384m -XX:TieredStopAtLevel=1 --add-opens=java.base/{java.nio,java.io,sun.nio.ch}=ALL-UNNAMED -cp 'jars/*' Finding.java
