#!/usr/bin/env bash
# insertInto() of ksqldb-client counts characters, not bytes, for Content-Length. With a row that is not ASCII the request is
# malformed (RFC 9113, section 8.1.1), and the row is not written. The zoo therefore inserts ASCII. The server here is Node's own.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --prefix . --ignore-scripts --no-audit ksqldb-client@1.0.5 @babel/runtime@7.29.20
timeout 60 node - <<'JS'
const KsqldbClient = require("ksqldb-client");

const expected = Buffer.byteLength('{"target":"S"}\n{"CITY":"Zürich"}');
const server = require("http2").createServer((request) => {
  const seen = Number(request.headers["content-length"]);
  console.log(`ksqldb-client ${require("ksqldb-client/package.json").version}\nexpected: ${expected} bytes\nseen: ${seen}`);
  process.exit(seen === expected - 1 ? 0 : 1);
});
server.listen(0, "127.0.0.1", async () => {
  const client = new KsqldbClient({ host: "http://127.0.0.1", port: server.address().port });
  await client.connect();
  await client.insertInto("S", { CITY: "Zürich" });
});
JS
