# The image for ../kubernetes/README.md.
FROM docker.io/library/maven:3.10-eclipse-temurin-25 AS build
WORKDIR /source
COPY pom.xml .
COPY src src
RUN mvn --batch-mode --quiet package

FROM docker.io/library/eclipse-temurin:25-jre
COPY --from=build /source/target/movies.jar /movies.jar
USER 1000:1000
ENTRYPOINT ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-jar", "/movies.jar"]
