#!/usr/bin/env bash
# Push queries of ksqldb-client do not split a response into lines: they parse each HTTP/2 DATA frame as one JSON value. Two rows
# in a frame raise an exception in an event handler. src/platform/http/http2.cc therefore starts a frame for each piece.
# The server here is Node's own.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --prefix . --ignore-scripts --no-audit ksqldb-client@1.0.5 @babel/runtime@7.29.20
timeout 60 node - <<'JS'
const KsqldbClient = require("ksqldb-client");

function report(seen) {
  console.log(`ksqldb-client ${require("ksqldb-client/package.json").version}\nexpected: 2 rows\nseen: ${seen}`);
  process.exit(seen instanceof SyntaxError ? 0 : 1);
}

let response;
const server = require("http2").createServer((_, opened) => {
  response = opened;
  response.write('{"queryId":"q","columnNames":["N"],"columnTypes":["INTEGER"]}\n');
});
process.on("uncaughtException", report);
server.listen(0, "127.0.0.1", async () => {
  const client = new KsqldbClient({ host: "http://127.0.0.1", port: server.address().port });
  await client.connect();
  let count = 0;
  await client.streamQuery("SELECT n FROM s EMIT CHANGES;", ({ rows }) => (rows ? (count += rows.length) : response.end("[1]\n[2]\n")));
  report(`${count} rows`);
});
JS
