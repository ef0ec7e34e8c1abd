# The demo in containers; ../README.md has the commands.
services:
  millrace:
    extends: {file: ../shared/compose.yaml, service: millrace}
  load:
    extends: {file: ../shared/compose.yaml, service: load}
    working_dir: /examples/movie-ratings
  movies-1:
    image: docker.io/library/maven:3.10-eclipse-temurin-25
    command:
      - sh
      - -c
      - >-
        cp -R /source /tmp/build && mvn --batch-mode --quiet --file /tmp/build/pom.xml package
        && exec java -jar /tmp/build/target/movies.jar --server.address=movies-1 --server.port=8080 --spring.kafka.bootstrap-servers=millrace:29092
    volumes: ["./application:/source:ro"]
    ports: ["127.0.0.1:8080:8080"]
    depends_on:
      load: {condition: service_completed_successfully}
  movies-2:
    image: docker.io/library/maven:3.10-eclipse-temurin-25
    command:
      - sh
      - -c
      - >-
        cp -R /source /tmp/build && mvn --batch-mode --quiet --file /tmp/build/pom.xml package
        && exec java -jar /tmp/build/target/movies.jar --server.address=movies-2 --server.port=8090 --spring.kafka.bootstrap-servers=millrace:29092
    volumes: ["./application:/source:ro"]
    ports: ["127.0.0.1:8090:8090"]
    depends_on:
      load: {condition: service_completed_successfully}
