#!/usr/bin/env bash
# ALTER TABLE ... CONVERT TO CHARACTER SET converts the values of a table, but keeps the bytes of the labels of an ENUM: 'é' in
# utf8mb4 becomes 'Ã©' in latin1, although latin1 has 'é'. MySQL 9.6 does the same. The binlog has only the label's number, so the
# connector asks the server for the labels after such a statement. Needs Debian's mariadb-server-core and mariadb-client-core.
set -euo pipefail
folder=$(mktemp -d)
options=(--no-defaults --user="$(id -un)" --datadir="$folder/data" --tmpdir="$folder" --innodb-log-file-size=16M)
mariadb-install-db "${options[@]}" --auth-root-authentication-method=normal --skip-test-db >/dev/null
/usr/sbin/mariadbd "${options[@]}" --skip-networking --socket="$folder/socket" 2>/dev/null &
server=$!
trap 'kill $server; wait; rm -rf "$folder"' EXIT
sql() { mariadb --no-defaults -uroot --socket="$folder/socket" --default-character-set=utf8mb4 --batch --raw --skip-column-names "$@"; }
until sql -e 'CREATE DATABASE d' 2>/dev/null; do sleep 0.2; done

sql d -e "CREATE TABLE t (e ENUM('é')) CHARSET utf8mb4; ALTER TABLE t CONVERT TO CHARACTER SET latin1"
seen=$(sql d -e 'SHOW COLUMNS FROM t' | cut -f2)
echo "version:  $(sql -e 'SELECT version()')"
echo "expected: enum('é')"
echo "seen:     $seen"
[ "$seen" = "enum('Ã©')" ]
