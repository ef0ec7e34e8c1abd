<?xml version="1.0" encoding="UTF-8"?>
<!-- Brings a broker of Apache Kafka 3, as the source of a mirror. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>millrace.zoo</groupId>
  <artifactId>kafka-3</artifactId>
  <version>1</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.kafka</groupId>
      <artifactId>kafka_2.13</artifactId>
      <version>3.9.2</version>
    </dependency>
  </dependencies>
</project>
