<?xml version="1.0" encoding="UTF-8"?>
<!-- Brings LocalTieredStorage, which is among Kafka's tests. The rest of Kafka comes with java-tools. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>millrace.zoo</groupId>
  <artifactId>kafka-tiering</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-storage</artifactId>
      <version>4.4.0</version>
      <classifier>test</classifier>
    </dependency>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka-clients</artifactId>
      <version>4.4.0</version>
      <classifier>test</classifier>
    </dependency>
  </dependencies>
</project>
