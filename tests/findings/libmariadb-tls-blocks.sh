#!/usr/bin/env bash
# Over TLS, the non-blocking calls of Debian's libmariadb block: mysql_real_query_start() returns only with the answer. The
# same call without TLS returns at once. Needs mariadb-server-core, mariadb-client-core, libmariadb-dev, gcc and openssl.
set -euo pipefail
folder=$(mktemp -d)
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout "$folder/key" -out "$folder/certificate" 2>/dev/null
port=$(python3 -c 'import socket; print(socket.create_server(("127.0.0.1", 0)).getsockname()[1])')
options=(--no-defaults --user="$(id -un)" --datadir="$folder/data" --innodb-log-file-size=16M)
mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db >/dev/null
/usr/sbin/mariadbd "${options[@]}" --bind-address=127.0.0.1 --port="$port" --socket="$folder/socket" \
  --ssl-key="$folder/key" --ssl-cert="$folder/certificate" 2>/dev/null &
server=$!
trap 'kill $server; wait; rm -rf "$folder"' EXIT
until mariadb --no-defaults -uroot --socket="$folder/socket" -e 'DO 1' 2>/dev/null; do sleep 0.2; done

gcc -x c -o "$folder/client" -DPORT="$port" - -lmariadb <<'C'
#include <mariadb/mysql.h>
#include <stdio.h>

/* Whether the call returns before the answer, which takes a second. */
static int returns_early(my_bool tls) {
  MYSQL *connection = mysql_init(NULL), *connected;
  int failed;
  mysql_options(connection, MYSQL_OPT_NONBLOCK, NULL);
  mysql_options(connection, MYSQL_OPT_SSL_ENFORCE, &tls);
  for (int awaited = mysql_real_connect_start(&connected, connection, "127.0.0.1", "root", "", NULL, PORT, NULL, 0); awaited;)
    awaited = mysql_real_connect_cont(&connected, connection, awaited & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE));
  return connected ? mysql_real_query_start(&failed, connection, "DO SLEEP(1)", 11) != 0 : -1;
}

int main(void) {
  const int plain = returns_early(0), tls = returns_early(1);
  printf("version:  libmariadb %s\nexpected: the call returns before the answer\n", mysql_get_client_info());
  printf("seen:     %d without TLS, %d with TLS (1: it does)\n", plain, tls);
  return !(plain == 1 && tls == 0);
}
C
"$folder/client"
