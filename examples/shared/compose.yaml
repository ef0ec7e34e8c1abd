# The services from which the demos' compose files choose. This file is not started by itself.
services:
  # One node with all services. docker/compose.yaml has each in a container of its own, as production should.
  millrace:
    image: millrace
    pull_policy: never
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller,registry,rest,connect,sql,console
      KAFKA_LISTENERS: INSIDE://:29092,HOST://:9092
      KAFKA_ADVERTISED_LISTENERS: INSIDE://millrace:29092,HOST://localhost:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INSIDE:PLAINTEXT,HOST:PLAINTEXT
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
      KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 4
      MILLRACE_REGISTRY_LISTENERS: http://0.0.0.0:8081
      MILLRACE_REST_LISTENERS: http://0.0.0.0:8082
      MILLRACE_CONNECT_LISTENERS: http://0.0.0.0:8083
      MILLRACE_SQL_LISTENERS: http://0.0.0.0:8088
      MILLRACE_CONSOLE_LISTENERS: http://0.0.0.0:9021
      # The services have no login, so their ports are published only on loopback.
      MILLRACE_REGISTRY_ALLOW_UNAUTHENTICATED: "true"
      MILLRACE_REST_ALLOW_UNAUTHENTICATED: "true"
      MILLRACE_CONNECT_ALLOW_UNAUTHENTICATED: "true"
      MILLRACE_SQL_ALLOW_UNAUTHENTICATED: "true"
      MILLRACE_CONSOLE_ALLOW_UNAUTHENTICATED: "true"
      MILLRACE_SQL_KSQL_STREAMS_AUTO_OFFSET_RESET: earliest
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:8081:8081", "127.0.0.1:8082:8082", "127.0.0.1:8083:8083", "127.0.0.1:8088:8088",
      "127.0.0.1:9021:9021"]
  # Runs `run --load`, which waits for the other services, and ends.
  load:
    image: millrace
    pull_policy: never
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    healthcheck: {disable: true}
    entrypoint: [./run, --load]
    volumes: ["..:/examples:ro"]
    tmpfs: [/tmp]
    environment:
      DEMO_HOST: millrace
      DEMO_KAFKA_PORT: 29092
      DEMO_MARIADB_HOST: mariadb
      DEMO_MARIADB_PORT: 3306
      DEMO_POSTGRES_HOST: postgres
      DEMO_POSTGRES_PORT: 5432
      DEMO_OPENSEARCH_HOST: opensearch
      DEMO_MINIO_HOST: minio
      DEMO_NEO4J_HOST: neo4j
  mariadb:
    image: docker.io/library/mariadb:10.11
    command: [--log-bin=bin, --binlog-format=ROW, --server-id=1]
    environment:
      MARIADB_RANDOM_ROOT_PASSWORD: "yes"
      MARIADB_DATABASE: demo
      MARIADB_USER: demo
      MARIADB_PASSWORD: demo
    volumes: ["./mariadb-rights.sql:/docker-entrypoint-initdb.d/rights.sql:ro"]
    ports: ["127.0.0.1:13306:3306"]
  postgres:
    image: docker.io/library/postgres:15
    command: [postgres, --wal_level=logical]
    environment:
      POSTGRES_DB: demo
      POSTGRES_USER: demo
      POSTGRES_PASSWORD: demo
    ports: ["127.0.0.1:15432:5432"]
  opensearch:
    image: docker.io/opensearchproject/opensearch:3.5.0
    environment:
      discovery.type: single-node
      cluster.routing.allocation.disk.threshold_enabled: "false"
      DISABLE_INSTALL_DEMO_CONFIG: "true"
      DISABLE_SECURITY_PLUGIN: "true"
      OPENSEARCH_JAVA_OPTS: -Xms512m -Xmx512m
    ports: ["127.0.0.1:9200:9200"]
  neo4j:
    image: docker.io/library/neo4j:5.26
    environment:
      NEO4J_AUTH: none
      NEO4J_dbms_usage__report_enabled: "false"
      # There is no login, so web pages may not call the server, and queries may not read files.
      NEO4J_dbms_security_http__access__control__allow__origin: http://127.0.0.1:7474
      NEO4J_dbms_security_allow__csv__import__from__file__urls: "false"
    ports: ["127.0.0.1:7474:7474"]
  minio:
    image: quay.io/minio/minio:RELEASE.2025-01-20T14-49-07Z
    entrypoint: [sh, -c, "mkdir -p /data/lake && exec minio server /data"]
    environment:
      MINIO_ROOT_USER: demo
      MINIO_ROOT_PASSWORD: demo-secret
      MINIO_UPDATE: "off"
    ports: ["127.0.0.1:9000:9000"]
