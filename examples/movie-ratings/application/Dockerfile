# The image for ../kubernetes/README.md.
FROM docker.io/library/maven:3.9-eclipse-temurin-17 AS build
WORKDIR /source
COPY pom.xml .
COPY src src
RUN mvn --batch-mode --quiet package

FROM docker.io/library/eclipse-temurin:17-jre
COPY --from=build /source/target/movies.jar /movies.jar
USER 1000:1000
ENTRYPOINT ["java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-jar", "/movies.jar"]
