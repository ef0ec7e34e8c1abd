# Three brokers with TLS, SCRAM and ACLs: on the host at localhost:9092, for other containers at broker-1:29092.
#   docker build -f docker/Dockerfile -t millrace .
#   docker compose -f docker/compose.secure.yaml up -d
#   docker compose -f docker/compose.secure.yaml run --rm cli cluster status
x-confined: &confined
  image: millrace
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
x-broker: &broker
  <<: *confined
  stop_grace_period: 2m
  restart: unless-stopped
  depends_on:
    init: {condition: service_completed_successfully}
x-settings: &settings
  KAFKA_LISTENERS: HOST://:9092,INSIDE://:29092,CONTROLLER://:29093
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: HOST:SASL_SSL,INSIDE:SASL_SSL,CONTROLLER:SSL

services:
  # Makes the CA, the certificates and the admin user at the first start. It is root only to give the new volumes to the
  # brokers' user. Its output has the password, which must not stay in the container's log.
  init:
    <<: *confined
    user: root
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER]
    network_mode: none
    healthcheck: {disable: true}
    entrypoint:
      - sh
      - -c
      - >-
        millrace secure-init /secure --node-dir /etc/millrace --data-dir /var/lib/kafka/data
        --node broker-1:29092,localhost --node broker-2:29092,localhost --node broker-3:29092,localhost "$$@" > /dev/null
        && chown -R millrace: /secure/node-* /secure/client
      - init
    command: [--days=365]
    volumes: ["ca:/secure/ca", "client:/secure/client", "node-1:/secure/node-1", "node-2:/secure/node-2", "node-3:/secure/node-3"]
  broker-1:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9092,INSIDE://broker-1:29092,CONTROLLER://broker-1:29093
    ports: ["127.0.0.1:9092:9092"]
    volumes:
      - secure-data-1:/var/lib/kafka/data
      - {type: volume, source: node-1, target: /etc/millrace, read_only: true, volume: {nocopy: true}}
  broker-2:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9192,INSIDE://broker-2:29092,CONTROLLER://broker-2:29093
    ports: ["127.0.0.1:9192:9092"]
    volumes:
      - secure-data-2:/var/lib/kafka/data
      - {type: volume, source: node-2, target: /etc/millrace, read_only: true, volume: {nocopy: true}}
  broker-3:
    <<: *broker
    environment:
      <<: *settings
      KAFKA_ADVERTISED_LISTENERS: HOST://localhost:9292,INSIDE://broker-3:29092,CONTROLLER://broker-3:29093
    ports: ["127.0.0.1:9292:9092"]
    volumes:
      - secure-data-3:/var/lib/kafka/data
      - {type: volume, source: node-3, target: /etc/millrace, read_only: true, volume: {nocopy: true}}
  # The command line tool, logged in as admin.
  cli:
    <<: *confined
    profiles: [tools]
    healthcheck: {disable: true}
    environment:
      MILLRACE_COMMAND_CONFIG: /secure/client/millrace.properties
    volumes: ["client:/secure/client:ro"]
volumes:
  ca:
  client:
  node-1:
  node-2:
  node-3:
  secure-data-1:
  secure-data-2:
  secure-data-3:
