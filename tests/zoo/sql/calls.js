// Calls ksqldb-client for adapters.py. The argument is the port. Each line of input is [method, argument...], and the result is
// printed as {"result": ...}. What a push query passes to its callback is printed as {"pushed": ...}, and null at its end.
const KsqldbClient = require("ksqldb-client");
const readline = require("readline");

const print = (message) => console.log(JSON.stringify(message));

async function main() {
  const client = new KsqldbClient({ host: "http://127.0.0.1", port: Number(process.argv[2]) });
  await client.connect();
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const [method, ...given] = JSON.parse(line);
    if (method === "streamQuery") client.streamQuery(given[0], (pushed) => print({ pushed })).then(() => print({ pushed: null }));
    else print({ result: await client[method](...given) });
  }
  process.exit(0);
}

main();
