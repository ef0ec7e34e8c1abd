# One broker without logins: on the host at localhost:9092, for other containers of this project at broker:29092.
# The schema registry is on port 8081, the REST proxy on 8082 and the SQL server on 8088.
#   docker build -f docker/Dockerfile -t millrace .
#   docker compose -f docker/compose.yaml up -d
services:
  broker:
    image: millrace
    pull_policy: never
    read_only: true
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    stop_grace_period: 2m
    restart: unless-stopped
    environment:
      KAFKA_NODE_ID: 1
      KAFKA_LISTENERS: HOST://:9092,INSIDE://:29092
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INSIDE://broker:29092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:PLAINTEXT,INSIDE:PLAINTEXT
      MILLRACE_ADMIN_LISTENER: 0.0.0.0:9644
      KAFKA_PROCESS_ROLES: broker,controller,registry,rest,sql
      KAFKA_INTER_BROKER_LISTENER_NAME: INSIDE
      MILLRACE_REGISTRY_LISTENERS: http://0.0.0.0:8081
      MILLRACE_REGISTRY_ALLOW_UNAUTHENTICATED: "true"
      MILLRACE_REST_LISTENERS: http://0.0.0.0:8082
      MILLRACE_REST_ALLOW_UNAUTHENTICATED: "true"
      MILLRACE_SQL_LISTENERS: http://0.0.0.0:8088
      MILLRACE_SQL_ALLOW_UNAUTHENTICATED: "true"
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9644:9644", "127.0.0.1:8081:8081", "127.0.0.1:8082:8082", "127.0.0.1:8088:8088"]
    volumes: ["data:/var/lib/kafka/data"]
volumes:
  data:
