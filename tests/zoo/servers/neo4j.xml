<?xml version="1.0" encoding="UTF-8"?>
<!-- Brings the jars of Neo4j's community server. The harness depends on all of them. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>millrace.zoo</groupId>
  <artifactId>neo4j</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.neo4j.test</groupId>
      <artifactId>neo4j-harness</artifactId>
      <version>5.26.30</version>
    </dependency>
  </dependencies>
</project>
