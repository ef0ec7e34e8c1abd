# shellcheck shell=bash
# shellcheck disable=SC2034 # the demos use the arrays
# The shared part of the demos' scripts. ../README.md has their options and variables.
#
# A script defines these functions, of which only the second is required, and then calls `main "$@"`:
#   servers       starts what the demo needs beside Millrace
#   pipeline      creates topics, connectors and queries. It needs only bash and millrace, so it also runs in Millrace's image
#   applications  starts the programs that read the pipeline's results
set -euo pipefail
examples=$(readlink -f "$(dirname "${BASH_SOURCE[0]}")/..")
program=${MILLRACE_BIN:-$examples/../build/release/millrace}
[ -n "${MILLRACE_BIN:-}" ] || [ -x "$program" ] || program=millrace
program=$(command -v "$program") && program=$(readlink -f "$program") || program=
export -n MILLRACE_BIN MILLRACE_DATA # the node would take them for settings
cd "$(dirname "$(readlink -f "$0")")"

: "${DEMO_HOST:=localhost}" "${DEMO_KAFKA_PORT:=9092}" "${DEMO_REGISTRY_PORT:=8081}" "${DEMO_REST_PORT:=8082}"
: "${DEMO_CONNECT_PORT:=8083}" "${DEMO_SQL_PORT:=8088}" "${DEMO_CONSOLE_PORT:=9021}"
: "${DEMO_MARIADB_HOST:=127.0.0.1}" "${DEMO_MARIADB_PORT:=13306}" "${DEMO_POSTGRES_HOST:=127.0.0.1}" "${DEMO_POSTGRES_PORT:=15432}"
: "${DEMO_OPENSEARCH_HOST:=127.0.0.1}" "${DEMO_OPENSEARCH_PORT:=9200}" "${DEMO_MINIO_HOST:=127.0.0.1}" "${DEMO_MINIO_PORT:=9000}"
: "${DEMO_WEB_PORT:=8080}" "${DEMO_SECOND_WEB_PORT:=8090}" "${DEMO_NEO4J_HOST:=127.0.0.1}" "${DEMO_NEO4J_PORT:=7474}"
readonly patience=300 # seconds for one step

# The connector files have the default addresses. These options put the chosen ones in their place.
opensearch=$DEMO_OPENSEARCH_HOST:$DEMO_OPENSEARCH_PORT
# The demos' databases have no TLS, and in containers they are not on loopback.
postgres_url="jdbc:postgresql://$DEMO_POSTGRES_HOST:$DEMO_POSTGRES_PORT/demo?sslmode=disable"
at_opensearch=(--set "connection.url=http://$opensearch")
neo4j=$DEMO_NEO4J_HOST:$DEMO_NEO4J_PORT
at_neo4j=()
[ "$neo4j" = 127.0.0.1:7474 ] || at_neo4j=(--set "neo4j.server.uri=http://$neo4j")
at_minio=(--set "store.url=http://$DEMO_MINIO_HOST:$DEMO_MINIO_PORT")
at_mariadb=(--set "connection.url=jdbc:mysql://$DEMO_MARIADB_HOST:$DEMO_MARIADB_PORT/demo?sslmode=disable")
at_mariadb_log=(--set "database.hostname=$DEMO_MARIADB_HOST" --set "database.port=$DEMO_MARIADB_PORT" --set database.ssl.mode=disabled)
at_postgres=(--set "connection.url=$postgres_url")
at_postgres_log=(--set "database.hostname=$DEMO_POSTGRES_HOST" --set "database.port=$DEMO_POSTGRES_PORT" --set database.sslmode=disable)

work=         # the folder of the servers' data and logs
started=()    # "PID SIGNAL NAME" of each server, the last one first
missing=()    # what this machine lacks
last_words=() # lines that follow "The demo runs."
settings=(--set sql.ksql.streams.auto.offset.reset=earliest) # of the node

say() { printf '%s\n' "$*"; }
fail() {
  printf '%s\n' "$@" >&2
  exit 1
}

# -- Processes -----------------------------------------------------------------------------------------------------------------

listens() { (: <"/dev/tcp/$1/$2") 2>/dev/null; }

# claim VARIABLE...: ends the demo if one of these ports is taken.
claim() {
  local name
  for name; do
    if listens 127.0.0.1 "${!name}"; then fail "Port ${!name} is in use. Stop the program that has it, or set $name."; fi
  done
}

# launch NAME SIGNAL [OPTION OF setpriv...] COMMAND...: runs a server until the demo ends, and then sends it SIGNAL.
# The kernel sends that signal if this script is killed. In a session of its own the server does not get the terminal's Ctrl-C,
# so the servers stop in order.
launch() {
  local name=$1 signal=$2
  shift 2
  setsid setpriv --pdeathsig "$signal" "$@" </dev/null >>"$work/$name.log" 2>&1 &
  started=("$! $signal $name" "${started[@]}")
}

check_servers() {
  local server pid name
  for server in "${started[@]}"; do
    read -r pid _ name <<<"$server"
    kill -0 "$pid" 2>/dev/null || fail "$name has ended. Its last lines:" "$(tail -n 15 "$work/$name.log")"
  done
}

stop_servers() {
  local server pid signal
  trap '' INT TERM HUP PIPE
  for server in "${started[@]}"; do
    read -r pid signal _ <<<"$server"
    kill -s "$signal" "$pid" 2>/dev/null || true
    wait "$pid" 2>/dev/null || true
  done
  [ -z "$work" ] || rm -rf "$work"
}

# await WHAT COMMAND...: repeats the command until it succeeds.
await() {
  local what=$1 end=$((SECONDS + patience)) output
  shift
  until output=$("$@" 2>&1); do
    check_servers
    [ $SECONDS -lt $end ] || fail "Waited $patience s for $what." "$output"
    sleep 0.3
  done
}

# http METHOD HOST:PORT PATH [JSON]: prints the response, and succeeds if its status is 2xx. Millrace's image has no curl.
http() (
  local body=${4:-} response LC_ALL=C
  exec 3<>"/dev/tcp/${2%:*}/${2##*:}" || exit
  printf '%s %s HTTP/1.1\r\nHost: %s\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s' \
    "$1" "$3" "$2" "${#body}" "$body" >&3
  response=$(timeout 60 cat <&3)
  say "$response"
  [[ $response == HTTP/1.?\ 2* ]]
)

# -- Other projects' servers ---------------------------------------------------------------------------------------------------

PATH=$PATH:/usr/sbin:$(printf '%s\n' /usr/lib/postgresql/*/bin | sort -V | tail -n 1)
account=() # options of setpriv: the databases and OpenSearch refuse to run as root
[ $EUID != 0 ] || account=(--reuid nobody --regid "$(id -g nobody)" --clear-groups)

# has PROGRAM PACKAGE
has() { command -v "$1" >/dev/null || missing+=("$1: $2"); }

# Sets JAVA_HOME to Java 25 or later.
find_java() {
  local home
  for home in "${JAVA_HOME:-}" "$(dirname "$(readlink -f "$(command -v java || echo /)")")/.." /usr/lib/jvm/*; do
    if [ "$(sed -n 's/^JAVA_VERSION="\([0-9]*\).*/\1/p' "$home/release" 2>/dev/null)" -ge 25 ] 2>/dev/null; then
      export JAVA_HOME=$home
      return
    fi
  done
  return 1
}

# needs NAME...: ends the demo, before anything has started, with the list of the packages that are missing.
needs() {
  local name
  for name; do
    case $name in
      mariadb)
        has mariadbd "Debian's package mariadb-server-core"
        has mariadb "Debian's package mariadb-client-core"
        claim DEMO_MARIADB_PORT
        ;;
      postgres)
        has initdb "Debian's package postgresql"
        claim DEMO_POSTGRES_PORT
        ;;
      opensearch)
        has opensearch "conda-forge's package opensearch"
        find_java || missing+=("Java 25 or later: conda-forge's package openjdk")
        claim DEMO_OPENSEARCH_PORT
        ;;
      minio)
        has minio "conda-forge's package minio-server"
        claim DEMO_MINIO_PORT
        ;;
      neo4j)
        [ -d "${NEO4J_HOME:-/usr/share/neo4j}/lib" ] || missing+=("Neo4j 5.26: its jars in \$NEO4J_HOME/lib")
        find_java || missing+=("Java 25 or later: conda-forge's package openjdk")
        claim DEMO_NEO4J_PORT
        ;;
      nginx) has nginx "Debian's package nginx" ;;
      maven)
        has mvn "Maven 3.10 or later, from maven.apache.org"
        find_java || missing+=("Java 25 or later: conda-forge's package openjdk")
        ;;
      confluent_kafka)
        python3 -c 'import confluent_kafka' 2>/dev/null || missing+=("confluent_kafka: Debian's package python3-confluent-kafka")
        ;;
    esac
  done
  [ ${#missing[@]} = 0 ] || fail "This demo needs:" "${missing[@]/#/  }" "$examples/README.md shows how to install them."
}

# own_folder NAME: $work/NAME, for a server that runs with `account`.
own_folder() {
  mkdir -m 700 "$work/$1" # the sockets in it ask for no password
  [ $EUID != 0 ] || chown nobody "$work/$1"
}

# prepare NAME COMMAND...: a step before a server's start. Its output is shown only if it fails.
prepare() {
  local name=$1
  shift
  "$@" </dev/null >>"$work/$name.log" 2>&1 || fail "$name cannot be set up:" "$(tail -n 15 "$work/$name.log")"
}

# start_mariadb FILE...: with the database and the user `demo`, a binary log, and what the files create.
start_mariadb() {
  local options=(--no-defaults "--datadir=$work/mariadb/data" "--tmpdir=$work/mariadb" --innodb-log-file-size=16M --skip-name-resolve)
  local client=(mariadb --no-defaults --user=root "--socket=$work/mariadb/socket" --default-character-set=utf8mb4)
  say "starting MariaDB on port $DEMO_MARIADB_PORT"
  own_folder mariadb
  prepare mariadb env -C "$work" setpriv "${account[@]}" mariadb-install-db "${options[@]}" --skip-test-db \
    --auth-root-authentication-method=normal --innodb-flush-log-at-trx-commit=0
  launch mariadb TERM "${account[@]}" mariadbd "${options[@]}" --bind-address=127.0.0.1 "--port=$DEMO_MARIADB_PORT" \
    "--socket=$work/mariadb/socket" --log-bin=bin --binlog-format=ROW --server-id=1 --default-time-zone=+00:00
  await MariaDB "${client[@]}" --execute 'SELECT 1'
  "${client[@]}" --execute "CREATE DATABASE demo CHARACTER SET utf8mb4; CREATE USER demo IDENTIFIED BY 'demo';
    DROP USER IF EXISTS root@'127.0.0.1', root@'::1'"
  cat "$examples/shared/mariadb-rights.sql" "$@" | "${client[@]}" demo
}

# start_postgres [FILE]: with the database and the user `demo`, logical replication, and what the file creates.
start_postgres() {
  local client=(psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 --host "$work/postgres" --port "$DEMO_POSTGRES_PORT")
  say "starting PostgreSQL on port $DEMO_POSTGRES_PORT"
  own_folder postgres
  prepare postgres env -C "$work" setpriv "${account[@]}" initdb --no-sync --pgdata "$work/postgres/data" --username postgres \
    --encoding UTF8 --locale C --auth-local trust --auth-host scram-sha-256
  launch postgres INT "${account[@]}" env -C "$work" postgres -D "$work/postgres/data" -h 127.0.0.1 -p "$DEMO_POSTGRES_PORT" \
    -k "$work/postgres" --wal_level=logical --timezone=UTC
  await PostgreSQL "${client[@]}" postgres postgres --command 'SELECT 1'
  "${client[@]}" postgres postgres --command "CREATE USER demo REPLICATION PASSWORD 'demo'" --command 'CREATE DATABASE demo OWNER demo'
  [ $# = 0 ] || "${client[@]}" demo demo --file "$1"
}

# Does not wait for it. OpenSearch writes into its installation, so it runs from a copy.
start_opensearch() {
  local home=$work/opensearch
  say "starting OpenSearch on port $DEMO_OPENSEARCH_PORT"
  setpriv "${account[@]}" test -x "$JAVA_HOME/bin/java" ||
    fail "OpenSearch refuses to run as root, and the user nobody cannot reach $JAVA_HOME. Install Java outside of root's home."
  cp -R "$(dirname "$(readlink -f "$(command -v opensearch)")")/.." "$home"
  mkdir -p "$home/plugins" "$home/logs"
  sed -i '/G1\|Xlog\|^-Xm/d' "$home/config/jvm.options"
  [ $EUID != 0 ] || chown -R nobody "$home"
  launch opensearch KILL "${account[@]}" env -C "$home" "OPENSEARCH_JAVA_HOME=$JAVA_HOME" "OPENSEARCH_TMPDIR=$home/logs" \
    "OPENSEARCH_JAVA_OPTS=-Xms384m -Xmx384m -XX:+UseSerialGC -XX:TieredStopAtLevel=1" bin/opensearch -Ediscovery.type=single-node \
    -Enetwork.host=127.0.0.1 "-Ehttp.port=$DEMO_OPENSEARCH_PORT" -Etransport.port=0 \
    -Ecluster.routing.allocation.disk.threshold_enabled=false
}

await_mariadb() { await "MariaDB" listens "$DEMO_MARIADB_HOST" "$DEMO_MARIADB_PORT"; }
await_postgres() { await "PostgreSQL" listens "$DEMO_POSTGRES_HOST" "$DEMO_POSTGRES_PORT"; }
await_minio() { await "MinIO" http GET "$DEMO_MINIO_HOST:$DEMO_MINIO_PORT" /minio/health/cluster; }
await_opensearch() {
  say "waiting for OpenSearch"
  await "OpenSearch at $opensearch" http GET "$opensearch" '/_cluster/health?wait_for_status=yellow'
}

# Does not wait for it. It has no login, so web pages may not call it, and queries may not read files. Its Query API needs Bolt.
start_neo4j() {
  say "starting Neo4j on port $DEMO_NEO4J_PORT"
  mkdir "$work/neo4j"
  printf '%s\n' server.{http,bolt}.enabled=true "server.http.listen_address=127.0.0.1:$DEMO_NEO4J_PORT" \
    server.bolt.listen_address=127.0.0.1:0 server.memory.pagecache.size=16m db.tx_log.preallocate=false \
    dbms.usage_report.enabled=false dbms.security.{auth_enabled,allow_csv_import_from_file_urls}=false \
    "dbms.security.http_access_control_allow_origin=http://$neo4j" >"$work/neo4j/neo4j.conf"
  launch neo4j KILL "$JAVA_HOME/bin/java" -Xmx384m -XX:+UseSerialGC -XX:TieredStopAtLevel=1 \
    --add-opens=java.base/{java.nio,java.io,sun.nio.ch}=ALL-UNNAMED -cp "${NEO4J_HOME:-/usr/share/neo4j}/lib/*" \
    org.neo4j.server.CommunityEntryPoint "--home-dir=$work/neo4j" "--config-dir=$work/neo4j" --console-mode
}

# cypher STATEMENT: waits for Neo4j, and runs it.
cypher() { await "Neo4j at $neo4j" http POST "$neo4j" /db/neo4j/query/v2 "{\"statement\": \"$1\"}"; }

# With the bucket `lake`.
start_minio() {
  say "starting MinIO on port $DEMO_MINIO_PORT"
  mkdir -p "$work/minio/lake"
  launch minio TERM env "HOME=$work" MINIO_ROOT_USER=demo MINIO_ROOT_PASSWORD=demo-secret MINIO_UPDATE=off MINIO_BROWSER=off \
    minio server --address "127.0.0.1:$DEMO_MINIO_PORT" "$work/minio"
}

# -- The steps of a pipeline ---------------------------------------------------------------------------------------------------

millrace() { "$program" "$@"; }

# topic NAME [PARTITIONS]
topic() { millrace topic create "$1" --partitions "${2:-1}" --if-not-exists >/dev/null; }

# sql FILE [--define NAME=VALUE...]
sql() {
  say "running $1"
  millrace sql "$sql_url" --file "$@" >/dev/null
}

# connector FILE [--set KEY=VALUE...]: creates it, or replaces its settings.
connector() {
  say "starting $1"
  millrace connect create --replace "$@" >/dev/null
}

count_records() { millrace consume "$1" --from beginning --exit-at-end --format '\n' | wc -l; }
has_records() { [ "$(count_records "$1")" -ge "$2" ]; }

# await_records TOPIC [COUNT]: SQL takes a topic's columns from the schema of its records, and a join needs its table's rows.
await_records() { await "records in the topic $1" has_records "$1" "${2:-1}"; }

# -- The demo ------------------------------------------------------------------------------------------------------------------

servers() { :; }
applications() { :; }

start_node() {
  local role port
  for role in registry rest connect sql console; do
    port=DEMO_${role^^}_PORT
    settings+=(--set "$role.listeners=http://localhost:${!port}")
  done
  launch millrace TERM "$program" server --config "$examples/../config/dev.properties" --set "log.dirs=${data:-$work/millrace}" \
    --set "listeners=PLAINTEXT://localhost:$DEMO_KAFKA_PORT" "${settings[@]}" "$@"
}

load() {
  export MILLRACE_BOOTSTRAP=$DEMO_HOST:$DEMO_KAFKA_PORT MILLRACE_SCHEMA_REGISTRY=http://$DEMO_HOST:$DEMO_REGISTRY_PORT
  export MILLRACE_CONNECT_URL=http://$DEMO_HOST:$DEMO_CONNECT_PORT
  sql_url=http://$DEMO_HOST:$DEMO_SQL_PORT
  await "the schema registry at $MILLRACE_SCHEMA_REGISTRY" millrace schema list
  await "Connect at $MILLRACE_CONNECT_URL" millrace connect list
  await "the SQL server at $sql_url" millrace sql "$sql_url" --execute 'SHOW STREAMS;'
  local mark=_demo-${PWD##*/}
  if millrace topic describe "$mark" >/dev/null 2>&1; then
    say "the cluster has this demo already"
  else
    pipeline </dev/null
    topic "$mark"
  fi
}

main() {
  case ${1:-} in
    "" | --load | --set | --set=*) ;;
    *) fail "usage: $0 [--load | --set KEY=VALUE...]" "See $PWD/README.md and $examples/README.md." ;;
  esac
  [ -n "$program" ] || fail "There is no program millrace. Build it with scripts/run.sh --build-only, or set MILLRACE_BIN."
  if [ "${1:-}" = --load ]; then
    say "loading the demo into the cluster at $DEMO_HOST:$DEMO_KAFKA_PORT"
    load
    say "The demo is loaded."
    return
  fi
  DEMO_HOST=localhost
  claim DEMO_{KAFKA,REGISTRY,REST,CONNECT,SQL,CONSOLE}_PORT
  trap stop_servers EXIT
  trap 'exit 0' INT TERM HUP
  work=$(mktemp -d -t millrace-demo.XXXXXX)
  chmod 711 "$work" # servers that refuse root run as nobody
  say "logs in $work"
  servers
  start_node "$@"
  load
  applications
  printf '%s\n' "" "The demo runs. Ctrl-C ends it." "${last_words[@]}" "Guide:    $PWD/README.md" \
    "Console:  http://localhost:$DEMO_CONSOLE_PORT"
  while check_servers; do wait -n || true; done
}
