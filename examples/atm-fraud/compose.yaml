# The demo in containers; ../README.md has the commands.
services:
  millrace:
    extends: {file: ../shared/compose.yaml, service: millrace}
    environment:
      MILLRACE_SQL_KSQL_DIALECT: 5
  mariadb:
    extends: {file: ../shared/compose.yaml, service: mariadb}
    volumes: ["./accounts.sql:/docker-entrypoint-initdb.d/tables.sql:ro"]
  opensearch:
    extends: {file: ../shared/compose.yaml, service: opensearch}
  neo4j:
    extends: {file: ../shared/compose.yaml, service: neo4j}
  load:
    extends: {file: ../shared/compose.yaml, service: load}
    working_dir: /examples/atm-fraud
