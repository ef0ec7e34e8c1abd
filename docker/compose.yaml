# One broker without logins: on the host at localhost:9092, for other containers of this project at broker:29092.
# The schema registry is on port 8081, the REST proxy on 8082, Connect on 8083, SQL on 8088 and the console on 9021, each in its own container.
#   docker build -f docker/Dockerfile -t millrace .
#   docker compose -f docker/compose.yaml up -d
x-confined: &confined
  image: millrace
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 2m
  restart: unless-stopped
x-service: &service
  <<: *confined
  mem_limit: 2g
  depends_on: [broker]

services:
  broker:
    <<: *confined
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: HOST://:9092,INSIDE://:29092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INSIDE://broker:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INSIDE:PLAINTEXT
      MILLRACE_ADMIN_LISTENER: 0.0.0.0:9644
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9644:9644"]
    volumes: ["data:/var/lib/kafka/data"]
  registry:
    <<: *service
    environment:
      SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS: broker:29092
      SCHEMA_REGISTRY_LISTENERS: http://0.0.0.0:8081
      SCHEMA_REGISTRY_HOST_NAME: registry
    ports: ["127.0.0.1:8081:8081"]
  rest:
    <<: *service
    environment:
      KAFKA_REST_BOOTSTRAP_SERVERS: broker:29092
      KAFKA_REST_LISTENERS: http://0.0.0.0:8082
      KAFKA_REST_SCHEMA_REGISTRY_URL: http://registry:8081
    ports: ["127.0.0.1:8082:8082"]
  connect:
    <<: *service
    environment:
      CONNECT_BOOTSTRAP_SERVERS: broker:29092
      CONNECT_LISTENERS: http://0.0.0.0:8083
      CONNECT_REST_ADVERTISED_HOST_NAME: connect
      CONNECT_SCHEMA_REGISTRY_URL: http://registry:8081
    ports: ["127.0.0.1:8083:8083"]
  sql:
    <<: *service
    environment:
      KSQL_BOOTSTRAP_SERVERS: broker:29092
      KSQL_LISTENERS: http://0.0.0.0:8088
      KSQL_HOST_NAME: sql
      KSQL_KSQL_SCHEMA_REGISTRY_URL: http://registry:8081
      KSQL_KSQL_CONNECT_URL: http://connect:8083
      KSQL_KSQL_STREAMS_STATE_DIR: /var/lib/kafka/data/sql-state
    ports: ["127.0.0.1:8088:8088"]
    volumes: ["sql-state:/var/lib/kafka/data"]
  console:
    <<: *service
    environment:
      CONTROL_CENTER_BOOTSTRAP_SERVERS: broker:29092
      CONTROL_CENTER_LISTENERS: http://0.0.0.0:9021
      CONTROL_CENTER_SCHEMA_REGISTRY_URL: http://registry:8081
      CONTROL_CENTER_CONNECT_URL: http://connect:8083
      CONTROL_CENTER_KSQL_URL: http://sql:8088
    ports: ["127.0.0.1:9021:9021"]
volumes:
  data:
  sql-state:
