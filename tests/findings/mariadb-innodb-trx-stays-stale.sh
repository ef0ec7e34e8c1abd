#!/usr/bin/env bash
# MariaDB's information_schema.innodb_trx is a cache that is refreshed only after 100 ms in which nobody has read it. So while
# any client reads it more often, no client sees a new transaction, however old that becomes. The JDBC source therefore checks
# that the table shows its own statement. Needs Debian's mariadb-server-core and mariadb-client-core.
set -euo pipefail
folder=$(mktemp -d)
options=(--no-defaults --user="$(id -un)" --datadir="$folder/data" --innodb-log-file-size=16M)
mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db >/dev/null
/usr/sbin/mariadbd "${options[@]}" --skip-networking --socket="$folder/socket" 2>/dev/null &
server=$!
trap 'kill $server; wait; rm -rf "$folder"' EXIT
sql() { mariadb --no-defaults -uroot --socket="$folder/socket" --batch --skip-column-names "$@"; }
until sql -e 'CREATE DATABASE d; CREATE TABLE d.t (id int)' 2>/dev/null; do sleep 0.2; done

count='SELECT count(*) FROM information_schema.innodb_trx WHERE trx_rows_modified > 0;'
seen=$({
  echo "DO SLEEP(1); $count BEGIN; INSERT INTO d.t VALUES (1);"
  for _ in $(seq 200); do echo "DO SLEEP(0.01); $count"; done
  echo "DO SLEEP(0.2); $count"
} | sql | tail -2 | xargs)
echo "version:  $(sql -e 'SELECT version()')"
echo "expected: 1 open transaction, 2 s after its INSERT"
echo "seen:     ${seen% *} while the table is read every 10 ms, ${seen#* } after a pause of 200 ms"
[ "$seen" = "0 1" ]
