// One sentence on health, then what is wrong; traffic, the largest lags, and the addresses for clients.
import { type Polled, usePoll, withQuery } from "../lib/api";
import { command, count, duration, plural, rate, unknown } from "../lib/format";
import { link } from "../lib/location";
import {
  type Cluster,
  type Connector,
  type Groups,
  type Series,
  type SqlCatalog,
  queriesOf,
  groupOf,
  healthOf,
  lagOf,
  useSession,
} from "../lib/shapes";
import { Card, Code, Copy, Facts, Failure, Nothing, Page, State } from "../parts/layout";
import { Table } from "../parts/table";
import { Chart } from "../parts/widgets";
import { GroupLink, trendOf } from "./groups";

type Problem = [state: string, what: string, why: string, href: string];

const troubledTopics = "topics?sort=trouble&desc=true&internal=true";
/** By the kind of a problem: its word, and the page that has more. A kind that is not here is still shown. */
const kinds: Record<string, [state: string, href?: string]> = {
  no_quorum: ["unavailable", "brokers?tab=quorum"],
  no_controller: ["unavailable"],
  fenced: ["fenced"],
  silent: ["silent"],
  storage_failed: ["failed"],
  partitions_offline: ["offline", troubledTopics],
  leaderless: ["offline", troubledTopics],
  refusing_writes: ["unavailable"],
  under_min_isr: ["unavailable", troubledTopics],
  damaged: ["failed", troubledTopics],
  under_replicated: ["under-replicated", troubledTopics],
  tiering_failing: ["failing", "backups"],
  mirror_failing: ["failing", "mirrors"],
  throttle_left: ["warning", "brokers?tab=moves"],
};

const problemsOf = (cluster: Cluster) =>
  cluster.problems.map(({ kind, node, what, why }): Problem => {
    const [state, href] = kinds[kind] ?? ["warning"];
    return [state, what, why, href ?? withQuery("brokers", { tab: "brokers", open: node })];
  });

const useHealth = (service: "registry" | "connect" | "sql") =>
  usePoll<{ problem: string }>(useSession()[service] && `health/${service}`, 5000);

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
  const [registry, connect, sql] = [useHealth("registry"), useHealth("connect"), useHealth("sql")];

  // While the brokers do not answer, the series end with their last answer.
  const current = traffic.error || cluster.error || typeof cluster.data?.topics !== "number" ? undefined : traffic.data;
  const problems = cluster.data && !cluster.error ? problemsOf(cluster.data) : [];
  for (const [name, { data, error, denied }, href] of [
    ["The registry", registry, "schemas"],
    ["Connect", connect, "connectors"],
    ["SQL", sql, "sql"],
  ] as const) {
    // A connector that has skipped records is listed below, with its name.
    const isListed = href === "connectors" && connectors.data?.some((c) => healthOf(c).state === "skipping");
    if (error && !denied) problems.push(["unavailable", `${name} does not answer`, error, href]);
    else if (data?.problem && !isListed) problems.push(["degraded", `${name} has a problem`, data.problem, href]);
  }
  const explained = new Set<string>(); // the groups of connectors and queries that are listed already
  for (const c of connectors.data ?? []) {
    const { state, reason } = healthOf(c);
    if (!reason) continue;
    const what = { failed: "has failed", waiting: "is waiting", differs: "has wrong data", skipping: "has skipped records" }[
      state
    ];
    const lag = lagOf(c) ? `, with a lag of ${count(lagOf(c))}` : "";
    problems.push([state, `Connector ${c.name} ${what}${lag}`, reason, link("connectors", c.name)]);
    if (state === "failed" || state === "waiting") explained.add(groupOf(c));
  }
  for (const q of queriesOf(catalog.data).filter((q) => q.state === "ERROR"))
    problems.push([
      "error",
      `Query ${q.id} fails`,
      q.queryErrors.at(-1)?.errorMessage ?? "",
      withQuery("sql", { tab: "queries", open: q.id }),
    ]);
  const growing = groups.data?.growing.filter((g) => !explained.has(g.name)) ?? [];
  const abandoned = growing.filter(
    (g) => g.members === 0 && g.name.startsWith("connect-") && connectors.data?.every((c) => groupOf(c) !== g.name),
  );
  for (const g of growing.filter((g) => !abandoned.includes(g)))
    problems.push([
      "growing",
      `The lag of ${g.name} only grows, and is ${count(g.lag)} now`,
      g.members === 0 ? "The group has no members." : "Its page says which partitions fall behind, and why.",
      link("groups", g.name),
    ]);
  // "All is well" must not stand for what was not looked at.
  const parts: Record<string, Polled<unknown>> = {
    groups,
    ...(session.connect && { connectors }),
    ...(session.sql && { queries: catalog }),
  };
  const asked = [...Object.values(parts), session.registry && registry, session.connect && connect, session.sql && sql];
  const isLoading = groups.data?.surveyed_ms === 0 || asked.some((part) => part && !part.data && !part.error);
  const unchecked = Object.entries(parts).flatMap(([name, part]) =>
    part.error ? `The ${name} were not checked: ${part.error}` : [],
  );
  unchecked.push(...(cluster.data?.unchecked ?? []));
  if (groups.data?.unmeasured) unchecked.push(`The lag of ${plural(groups.data.unmeasured, "group")} is not known.`);
  if (groups.data?.silent.length) unchecked.push(`The groups of broker ${groups.data.silent.join(", ")} were not checked.`);
  const isEarly = groups.data && groups.data.behind > 0 && groups.data.watched_ms < groups.data.growth_ms;

  const brokers = cluster.data?.brokers ?? [];
  const alive = brokers.filter((b) => b.state === "alive").length;
  const bootstrap = brokers.map((b) => b.address).join(",");
  const address = (text: string | null) =>
    text ? (
      <>
        <code>{text}</code> <Copy text={text} />
      </>
    ) : null;
  const healthy = `${unchecked.length ? "No problem is known" : "All is well"}: ${alive === 1 ? "the broker runs" : `all ${alive} brokers run`}, and every replica is in sync.`;
  return (
    <Page
      title="Overview"
      figures={{
        Brokers: cluster.data ? `${alive} of ${brokers.length}` : unknown,
        Topics: count(cluster.data?.topics),
        Partitions: count(cluster.data?.partitions),
        Groups: count(groups.data?.silent.length ? null : groups.data?.groups),
        Written: rate(current?.produced.values.at(-1)),
        Read: rate(current?.consumed.values.at(-1)),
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
          {!!cluster.data?.moves && (
            <p>
              <a href="brokers?tab=moves">{plural(cluster.data.moves, "partition is", "partitions are")} being moved</a>
              {brokers.map((b) => b.drained && b.replicas > 0 && `, to drain broker ${b.id}`)}.
            </p>
          )}
          {abandoned.map((g) => (
            <p class="dim">
              The group {g.name} has no connector any more. <a href={link("groups", g.name)}>Delete it</a> if none will return.
            </p>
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
          <Failure of={traffic} />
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
                "bootstrap.servers": address(bootstrap) ?? unknown,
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
