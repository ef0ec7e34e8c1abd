// One sentence on health, then what is wrong; traffic, the largest lags, and the addresses for clients.
import { usePoll, withQuery } from "../lib/api";
import { bytes, command, count, duration, plural, rate, unknown } from "../lib/format";
import { link } from "../lib/location";
import {
  type Cluster,
  type Connector,
  type Groups,
  type Series,
  type SqlCatalog,
  queriesOf,
  healthOf,
  lagOf,
  useSession,
} from "../lib/shapes";
import { Card, Code, Copy, Facts, Failure, Nothing, Page, State } from "../parts/layout";
import { Table } from "../parts/table";
import { Chart } from "../parts/widgets";
import { GroupLink, trendOf } from "./groups";

type Problem = [state: string, what: string, why: string, href: string];
const some = (names: string[]) => names.slice(0, 3).join(", ") + (names.length > 3 ? " and more" : "");

function problemsOf(cluster: Cluster): Problem[] {
  const all: Problem[] = [];
  const troubled = "topics?sort=trouble&desc=true&internal=true";
  for (const { id, state, directories } of cluster.brokers) {
    const href = `brokers?open=${id}`;
    if (state === "fenced")
      all.push([state, `Broker ${id} is down`, "The controller gets no heartbeats. Start it, or check its network.", href]);
    if (state === "silent")
      all.push([
        state,
        `Broker ${id} does not answer`,
        "It may have just stopped, or the console cannot reach its address.",
        href,
      ]);
    for (const { path, state, free } of directories) {
      if (state === "full")
        all.push([
          state,
          `${path} on broker ${id} refuses writes`,
          `${bytes(free)} are free. Shorten a retention, or add space.`,
          href,
        ]);
      if (state === "failed")
        all.push([state, `${path} on broker ${id} has failed`, "Its replicas are offline. Check the disk.", href]);
    }
  }
  if (cluster.leaderless)
    all.push([
      "offline",
      `${plural(cluster.leaderless, "partition")} without a leader`,
      "They cannot be read or written until a replica in sync returns.",
      troubled,
    ]);
  if (cluster.refusing.length)
    all.push([
      "unavailable",
      `Writes with acks=all are refused: ${some(cluster.refusing)}`,
      "Fewer replicas are in sync than min.insync.replicas requires.",
      troubled,
    ]);
  if (cluster.damaged.length)
    all.push(["failed", `Damaged replicas: ${some(cluster.damaged)}`, "Their broker runs, but cannot serve them.", troubled]);
  if (cluster.under_replicated)
    all.push([
      "under-replicated",
      `${plural(cluster.under_replicated, "partition")} with a replica out of sync`,
      "They catch up when their broker is back.",
      troubled,
    ]);
  return all;
}

function FirstSteps() {
  return (
    <Card title="First steps">
      <ol class="steps">
        <li>
          <a href="topics">Create a topic</a>
          <Code text={command("topic", "create", "greetings")} />
        </li>
        <li>
          Write a record
          <Code text={`echo '{"text": "hello"}' | millrace produce greetings`} />
        </li>
        <li>
          Or start a whole pipeline
          <Code text="scripts/run.sh --demo" />
        </li>
      </ol>
    </Card>
  );
}

export function Overview() {
  const session = useSession();
  const cluster = usePoll<Cluster>("cluster");
  const traffic = usePoll<{ produced: Series; consumed: Series }>("traffic");
  const groups = usePoll<Groups>("groups?sort=lag&desc=true&limit=6");
  const connectors = usePoll<Connector[]>(session.connect && "connectors", 5000);
  const catalog = usePoll<SqlCatalog>(session.sql && "sql/queries", 5000);
  const subjects = usePoll(session.registry && "subjects?limit=0", 10_000);

  const problems = cluster.data ? problemsOf(cluster.data) : [];
  for (const [name, { error }, href] of [
    ["The registry", subjects, "schemas"],
    ["Connect", connectors, "connectors"],
    ["SQL", catalog, "sql"],
  ] as const) {
    if (/^(No answer|HTTP 5|Too many calls)/.test(error ?? ""))
      problems.push(["unavailable", `${name} does not answer`, error!, href]);
  }
  const explained = new Set<string>(); // the groups of connectors and queries that are listed already
  for (const c of connectors.data ?? []) {
    const { state, reason } = healthOf(c);
    if (!reason) continue;
    const what =
      { failed: "has failed", waiting: "is waiting", differs: "has wrong data", skipping: "has skipped records" }[state] ??
      "could not be verified";
    const lag = lagOf(c) ? `, with a lag of ${count(lagOf(c))}` : "";
    problems.push([state, `Connector ${c.name} ${what}${lag}`, reason, link("connectors", c.name)]);
    if (state === "failed" || state === "waiting") explained.add(c.group ?? `connect-${c.name}`);
  }
  for (const q of queriesOf(catalog.data).filter((q) => q.state === "ERROR"))
    problems.push([
      "error",
      `Query ${q.id} fails`,
      q.queryErrors.at(-1)?.errorMessage ?? "",
      withQuery("sql", { tab: "queries", open: q.id }),
    ]);
  for (const g of groups.data?.growing.filter((g) => !explained.has(g.name)) ?? [])
    problems.push([
      "growing",
      `The lag of ${g.name} only grows, and is ${count(g.lag)} now`,
      g.members === 0 ? "The group has no members." : "Its page says which partitions fall behind, and why.",
      link("groups", g.name),
    ]);
  // "All is well" must not stand for what was not looked at.
  const parts = { groups, ...(session.connect && { connectors }), ...(session.sql && { queries: catalog }) };
  const isLoading = Object.values(parts).some((part) => !part.data && !part.error);
  const unchecked = Object.entries(parts).flatMap(([name, part]) =>
    part.error ? `The ${name} were not checked: ${part.error}` : [],
  );
  if (groups.data?.silent.length) unchecked.push(`The groups of broker ${groups.data.silent.join(", ")} were not checked.`);
  const isEarly = groups.data && groups.data.behind > 0 && groups.data.watched_ms < groups.data.growth_ms;

  const brokers = cluster.data?.brokers ?? [];
  const alive = brokers.filter((b) => b.state === "alive").length;
  const bootstrap = brokers.map((b) => b.address).join(",");
  const address = (text: string | null) =>
    text && (
      <>
        <code>{text}</code> <Copy text={text} />
      </>
    );
  const healthy = `${unchecked.length ? "No problem is known" : "All is well"}: ${alive === 1 ? "the broker runs" : `all ${alive} brokers run`}, and every replica is in sync.`;
  return (
    <Page
      title="Overview"
      figures={{
        Brokers: cluster.data ? `${alive} of ${brokers.length}` : unknown,
        Topics: count(cluster.data?.topics),
        Partitions: count(cluster.data?.partitions),
        Groups: count(groups.data?.groups),
        Written: rate(traffic.data?.produced.values.at(-1)),
        Read: rate(traffic.data?.consumed.values.at(-1)),
      }}
    >
      <div class="cards" tabIndex={0} role="group" aria-label="State of the cluster">
        <Card title="Health">
          <Failure of={cluster} />
          {cluster.data && !cluster.error && (
            <p class="health">
              {problems.length
                ? `${plural(problems.length, "thing needs", "things need")} attention.`
                : isLoading
                  ? "Checking…"
                  : healthy}
            </p>
          )}
          <ul class="problems">
            {problems.slice(0, 20).map(([state, what, why, href]) => (
              <li>
                <State is={state} /> <a href={href}>{what}</a> <span class="dim">{why}</span>
              </li>
            ))}
            {problems.length > 20 && <li class="dim">And {count(problems.length - 20)} more.</li>}
          </ul>
          {unchecked.map((sentence) => (
            <p class="dim">{sentence}</p>
          ))}
          {isEarly && (
            <p class="dim">
              Lags have been watched for {duration(groups.data!.watched_ms)}. One that only grows is reported after{" "}
              {duration(groups.data!.growth_ms)}.
            </p>
          )}
        </Card>
        {cluster.data?.topics === 0 && !session.user && <FirstSteps />}
        <Card title="Traffic" more={<span class="dim">offsets per second, without internal topics</span>}>
          {traffic.data && (
            <Chart label="Traffic" lines={{ Written: traffic.data.produced, "Read by groups": traffic.data.consumed }} />
          )}
        </Card>
        <div class="pair">
          <Card title="Largest lags" more={<a href="groups?sort=lag&desc=true">All groups</a>}>
            <Failure of={groups} />
            <Table
              label="Largest lags"
              rows={groups.data?.rows}
              empty={<Nothing of="groups" />}
              columns={[
                { title: "Group", cell: (g) => <GroupLink name={g.name} /> },
                { title: "Lag", width: 84, number: true, cell: (g) => count(g.lag) },
                { title: "Trend", width: 120, cell: trendOf },
              ]}
            />
          </Card>
          <Card title="For clients">
            <Facts
              of={{
                "bootstrap.servers": address(bootstrap),
                "Schema registry": address(session.registry),
                Connect: address(session.connect),
                SQL: address(session.sql),
                "Cluster id": address(cluster.data?.id ?? null),
              }}
            />
          </Card>
        </div>
      </div>
    </Page>
  );
}
