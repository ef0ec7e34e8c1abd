# The demo in containers; ../README.md has the commands.
services:
  millrace:
    extends: {file: ../shared/compose.yaml, service: millrace}
  mariadb:
    extends: {file: ../shared/compose.yaml, service: mariadb}
    volumes: ["../shared/customers.sql:/docker-entrypoint-initdb.d/tables.sql:ro"]
  opensearch:
    extends: {file: ../shared/compose.yaml, service: opensearch}
  load:
    extends: {file: ../shared/compose.yaml, service: load}
    working_dir: /examples/ratings-and-alerts
  webhook:
    image: docker.io/library/python:3.15-slim
    command: [python3, -u, /demo/webhook.py, 0.0.0.0, "8080"]
    init: true
    volumes: [".:/demo:ro"]
    ports: ["127.0.0.1:8080:8080"]
  notify:
    image: docker.io/library/python:3.15-slim
    command: [sh, -c, "pip install --quiet confluent-kafka==2.16.2 && exec python3 -u /demo/notify.py millrace:29092 $$URL"]
    init: true
    environment:
      URL: ${DEMO_WEBHOOK_URL:-http://webhook:8080/}
    volumes: [".:/demo:ro"]
    depends_on:
      load: {condition: service_completed_successfully}
