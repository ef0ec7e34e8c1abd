<?xml version="1.0" encoding="UTF-8"?>
<!-- Brings the jars of the Java clients, one directory for each module; the sources are compiled by javac. -->
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>millrace.zoo</groupId>
  <artifactId>zoo</artifactId>
  <version>1</version>
  <packaging>pom</packaging>
  <modules>
    <module>clients-4</module>
    <module>clients-3</module>
    <module>tools</module>
    <module>platform</module>
    <module>avro</module>
  </modules>
  <build>
    <plugins>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.8.1</version>
        <configuration>
          <outputDirectory>${zoo.libs}/${project.artifactId}</outputDirectory>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
