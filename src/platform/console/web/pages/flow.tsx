// The graph of producers, connectors, topics, queries and groups. Every edge is a fact that a service or a broker has reported.
import { useEffect, useState } from "preact/hooks";
import { type Polled, usePoll, withQuery } from "../lib/api";
import { compact, count, rate } from "../lib/format";
import { here, link, param, setParams } from "../lib/location";
import {
  type Connector,
  type GroupRow,
  type Groups,
  type Listed,
  type SqlCatalog,
  type TopicRow,
  groupOf,
  healthOf,
  queriesOf,
  sourcesOf,
  topicsOf,
  useSession,
} from "../lib/shapes";
import { Empty, Failure, Notice, Page, Switch } from "../parts/layout";
import { type Client, type ClientList, connectionsLink, userOf } from "./clients";
import type { Placement } from "./flow_layout";

const nodesMax = 200;
const rowsMax = 500;

export interface FlowNode {
  id: string;
  kind: string;
  name: string;
  href: string;
  note: string;
  /** Why it needs attention. */
  trouble?: string;
}
export interface FlowEdge {
  from: string;
  to: string;
  rate?: number | null;
  lag?: number | null;
}

function graphOf(topics: TopicRow[], groups: GroupRow[], producers: Client[], connectors: Connector[], catalog?: SqlCatalog) {
  const nodes = new Map<string, FlowNode>();
  const edges: FlowEdge[] = [];
  const add = (kind: string, name: string, href: string, note: string, trouble?: string) => {
    const id = `${kind}:${name}`;
    nodes.set(id, { id, kind, name, href, note, trouble });
    return id;
  };
  const topic = (name: string) => {
    const row = topics.find((t) => t.name === name);
    const source = sourcesOf(catalog).find((s) => s.topic === name);
    const note = [source?.type.toLowerCase(), row?.trouble || (row?.rate != null && rate(row.rate))].filter(Boolean).join(" · ");
    return add("topic", name, link("topics", name), note, row?.trouble && `A partition is ${row.trouble}.`);
  };
  const unclaimed = new Map(groups.map((group) => [group.name, group]));
  const growing = new Set(groups.filter((group) => group.growing).map((group) => group.name));
  const reads = (to: string, names: string[], group?: string) => {
    const inputs = unclaimed.get(group!)?.inputs ?? [];
    unclaimed.delete(group!);
    const node = nodes.get(to)!;
    if (growing.has(group!) && !node.trouble) Object.assign(node, { note: "lag grows", trouble: "Its lag only grows." });
    for (const name of new Set(names)) edges.push({ ...inputs.find((input) => input.topic === name), from: topic(name), to });
  };
  const writes = (from: string, names: string[]) => names.forEach((name) => edges.push({ from, to: topic(name) }));

  for (const c of connectors) {
    const id = add(c.type ?? "connector", c.name, link("connectors", c.name), healthOf(c).state, healthOf(c).reason);
    if (c.type === "sink")
      reads(
        id,
        c.topics.filter((name) => name !== c.dead_letters),
        groupOf(c),
      );
    writes(id, c.type !== "sink" ? c.topics : c.dead_letters ? [c.dead_letters] : []);
  }
  for (const q of queriesOf(catalog).filter((q) => q.queryType === "PERSISTENT")) {
    const id = add(
      "query",
      q.id,
      withQuery("sql", { tab: "queries", open: q.id }),
      q.state.toLowerCase(),
      q.state === "ERROR" ? (q.queryErrors.at(-1)?.errorMessage ?? "It has failed.") : undefined,
    );
    reads(id, topicsOf(q.sources, catalog), q.consumerGroupId);
    writes(id, topicsOf(q.sinks, catalog));
  }
  for (const g of [...unclaimed.values()]) {
    const inputs = g.inputs.map((input) => input.topic).filter((name) => !name.startsWith("_"));
    if (inputs.length) reads(add("group", g.name, link("groups", g.name), g.state.toLowerCase()), inputs, g.name);
  }
  const served = new Set(edges.map((edge) => edge.to));
  for (const p of producers.filter((p) => !/^(_|connect-(configs|offsets|status)$)/.test(p.writes[0]))) {
    // Connectors and queries are in the graph already.
    if (served.has(`topic:${p.writes[0]}`) && /^(connector-|millrace-sql)/.test(p.client)) continue;
    const name = p.principal === "User:ANONYMOUS" ? p.client || userOf(p) : `${userOf(p)} ${p.client}`.trim();
    edges.push({ from: add("producer", name, connectionsLink(p), ""), to: topic(p.writes[0]), rate: p.records });
  }
  // A service's part of what arrives at a topic is not known, so it can be put on its edge only if there is no other.
  for (const edge of edges.filter((e) => e.to.startsWith("topic:") && e.rate === undefined)) {
    if (edges.every((other) => other === edge || other.to !== edge.to))
      edge.rate = topics.find((t) => `topic:${t.name}` === edge.to)?.rate;
  }
  return { nodes: [...nodes.values()].sort((a, b) => a.id.localeCompare(b.id)), edges };
}

/** The nodes within two edges of one, the nearest first. */
function around(id: string, edges: FlowEdge[]) {
  const near = new Set([id]);
  for (let step = 0; step < 2; step++) {
    for (const edge of edges.filter((e) => near.has(e.from) || near.has(e.to)))
      if (near.size < nodesMax) near.add(edge.from).add(edge.to);
  }
  return near;
}

function Drawing({ nodes, edges }: { nodes: FlowNode[]; edges: FlowEdge[] }) {
  const [placed, setPlaced] = useState<Placement>();
  // Only a change of the shape moves anything.
  const shape = [nodes.map((n) => n.id), edges.map((e) => e.from + e.to).sort()].join();
  useEffect(() => {
    let isCurrent = true; // two imports can finish in either order
    import("./flow_layout").then(({ place }) => isCurrent && setPlaced(place(nodes, edges)));
    return () => void (isCurrent = false);
  }, [shape]);
  if (!placed) return null;
  const { width, height } = placed;
  return (
    <svg
      viewBox={`0 0 ${width} ${height}`}
      style={{ maxWidth: `${width}px`, minWidth: `${width * (param("large") ? 1 : 0.55)}px` }}
      role="group"
      aria-label="Flow graph"
    >
      <marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="6" markerHeight="6" orient="auto">
        <path d="M0 0l8 4-8 4z" />
      </marker>
      {edges.map((edge) => {
        const at = placed.edges.get(edge.from + edge.to);
        return (
          at && (
            <g class={edge.rate ? "edge busy" : "edge"}>
              <path d={at.path} marker-end="url(#arrow)" />
              {edge.rate != null && (
                <text x={at.x} y={at.y - 7}>
                  {rate(edge.rate)}
                </text>
              )}
              {(edge.lag === null || !!edge.lag) && (
                <text x={at.x} y={at.y + 16}>
                  lag {edge.lag ? compact(edge.lag) : "unknown"}
                </text>
              )}
            </g>
          )
        );
      })}
      {nodes.map((node) => {
        const at = placed.nodes.get(node.id);
        return (
          at && (
            <a key={node.id} href={node.href} class={`node ${node.kind} ${node.trouble ? "trouble" : ""}`}>
              <title>{node.trouble ? `${node.name}: ${node.trouble}` : node.name}</title>
              <rect x={at.x} y={at.y} width={at.width} height={at.height} rx={node.kind === "topic" ? 3 : 12} />
              {at.lines.map((line, i) => (
                <text x={at.x + 11} y={at.y + 21 + 16 * i} class="name">
                  {line}
                </text>
              ))}
              <text x={at.x + 11} y={at.y + at.height - 11}>
                {[node.kind, node.note]
                  .filter(Boolean)
                  .join(" · ")
                  .replace(/^topic · (?=stream|table)/, "")}
              </text>
            </a>
          )
        );
      })}
    </svg>
  );
}

export function Flow() {
  const session = useSession();
  const focus = param("around");
  const topics = usePoll<Listed<TopicRow>>(`topics?brief=true&sort=readers&desc=true&limit=${rowsMax}`, 2000);
  const groups = usePoll<Groups>(
    withQuery("groups", { sort: "members", desc: true, limit: rowsMax, topic: /^topic:(.*)/.exec(focus)?.[1] }),
    2000,
  );
  const connectors = usePoll<Connector[]>(session.connect && "connectors?topics=true");
  const catalog = usePoll<SqlCatalog>(session.sql && "sql/queries");
  const producers = usePoll<ClientList>("producers", 5000);
  const all = graphOf(
    topics.data?.rows ?? [],
    groups.data?.rows ?? [],
    producers.data?.rows ?? [],
    connectors.data ?? [],
    catalog.data,
  );
  const centre = focus || (all.nodes.length > nodesMax ? all.edges[0]?.from : "");
  const near = centre ? around(centre, all.edges) : new Set(all.nodes.map((n) => n.id));
  const nodes = all.nodes.filter((n) => near.has(n.id));
  const counted = (kind: string, part: Polled<unknown>) =>
    count(part.error ? null : all.nodes.filter((n) => n.kind === kind).length);
  return (
    <Page
      title="Flow"
      figures={{
        Producers: counted("producer", producers),
        Sources: counted("source", connectors),
        Topics: counted("topic", topics),
        Queries: counted("query", catalog),
        Sinks: counted("sink", connectors),
        "Other groups": counted("group", groups),
      }}
    >
      <div class="bar">
        <select aria-label="Part of the graph" value={centre} onChange={(e) => setParams({ around: e.currentTarget.value })}>
          <option value="">Everything</option>
          {all.nodes.map((n) => (
            <option value={n.id}>
              Around the {n.kind} {n.name}
            </option>
          ))}
        </select>
        <Switch name="large">Full size</Switch>
        {focus && <a href={here({ around: "" })}>Show everything</a>}
      </div>
      {[topics, groups, producers, connectors, catalog].map((part) => (
        <Failure of={part} />
      ))}
      {nodes
        .filter((n) => n.trouble)
        .slice(0, 3)
        .map((n) => (
          <Notice tone="warn">
            <a href={n.href}>{n.name}</a>: {n.trouble}
          </Notice>
        ))}
      {!focus && centre && <Notice>The graph has more than {nodesMax} nodes, so it shows the neighbours of one.</Notice>}
      {(groups.data?.total ?? 0) > rowsMax && <Notice>Only the {rowsMax} groups with the most members are drawn.</Notice>}
      <div class="flow" tabIndex={0} role="group" aria-label="Flow">
        {nodes.length > 0 ? (
          <Drawing nodes={nodes} edges={all.edges.filter((e) => near.has(e.from) && near.has(e.to))} />
        ) : (
          groups.data &&
          !connectors.error &&
          !catalog.error && (
            <Empty>
              Nothing flows here yet. Producers, connectors, queries and groups appear with the topics that they read and write.
            </Empty>
          )
        )}
      </div>
    </Page>
  );
}
