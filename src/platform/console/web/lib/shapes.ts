// Answers of the server that several pages use.
import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { type Long, type Session, pathOf, withQuery } from "./api";
import { type Figure, count, plural, sum } from "./format";

export const SessionContext = createContext<Session>(null!);
export const useSession = () => useContext(SessionContext);

export interface Listed<Row> {
  total: number;
  offset: number;
  rows: Row[];
  surveyed_ms?: number;
}
export interface Series {
  times: number[];
  values: number[];
}
export interface TopicRow {
  name: string;
  partitions: number;
  replicas: number;
  trouble: string;
  bytes: number | null;
  rate: number | null;
  readers: number | null;
  "retention.ms"?: string;
  "cleanup.policy"?: string;
}
export interface Topic extends Pick<TopicRow, "name" | "trouble" | "rate" | "retention.ms" | "cleanup.policy"> {
  id: string;
  masked: boolean;
  history: Series;
  partitions: {
    id: number;
    leader: number | null;
    replicas: number[];
    isr: number[];
    start: Long | null;
    end: Long | null;
    bytes: number | null;
  }[];
}
/** The server refuses a request with this path if the topic has been deleted and created again. */
export const topicPath = (topic: Topic, rest = "") => withQuery(pathOf("topics", topic.name, rest), { topic_id: topic.id });

export interface GroupRow {
  name: string;
  type: string;
  protocol: string;
  state: string;
  members: number | null;
  lag: number | null;
  trend: number | null;
  growing: boolean;
  inputs: { topic: string; lag: Figure; rate: number | null }[];
}
export interface Groups extends Listed<GroupRow> {
  groups: number;
  active: number;
  behind: number;
  /** The groups whose lag could not be obtained. */
  unmeasured: number;
  silent: number[];
  /** The groups whose lag has only grown for `growth_ms`. None is known until `watched_ms` has reached that. */
  growing: { name: string; lag: number; members: number | null }[];
  growth_ms: number;
  watched_ms: number;
}
export interface Broker {
  id: number;
  address: string;
  rack: string | null;
  state: string;
  drained: boolean;
  leaders: number;
  replicas: number;
  directories: { path: string; state: string; total: number | null; free: number | null }[];
}
export interface Cluster {
  id: string;
  brokers: Broker[];
  topics: number;
  partitions: number;
  leaderless: number;
  under_replicated: number;
  not_preferred: number;
  moves: Figure;
  /** The list of `millrace cluster status`. */
  problems: { kind: string; node: number | null; what: string; why: string }[];
  unchecked: string[];
}
export interface Connector {
  name: string;
  type: string | null;
  class: string | null;
  state: string | null;
  dead_letters: string | null;
  group: string | null;
  topics: string[];
  trace: string | null;
  verification: {
    state: "RUNNING" | "EQUAL" | "DIFFERENT" | "INCONCLUSIVE" | "FAILED";
    time_ms: number;
    equal: number | null;
    different: number | null;
    /** Null unless it was asked to repair. */
    repaired: number | null;
    error: string | null;
    /** Both are only for a user who may read the topics. */
    differences?: { table: string; key: string; problem: string; columns?: string[] }[] | null;
    notes?: string[] | null;
  } | null;
  tasks: {
    id: number;
    state: string;
    worker: string;
    activity: string | null;
    lag: number | null;
    skipped: number | null;
    trace: string | null;
  }[];
}

/** The worst state of a connector and its tasks. It has a `reason` if it needs attention. */
export function healthOf(c: Connector): { state: string; reason?: string } {
  const taskIn = (state: string) => c.tasks.find((task) => task.state === state);
  if (c.state === "FAILED" || taskIn("FAILED"))
    return { state: "failed", reason: (c.trace || taskIn("FAILED")?.trace || "It has no error text.").split("\n")[0] };
  const waiting = c.state === "RUNNING" ? (taskIn("WAITING") ?? taskIn("UNASSIGNED")) : undefined;
  if (waiting) return { state: "waiting", reason: waiting.activity ?? "waiting for a worker" };
  if (c.verification?.state === "DIFFERENT")
    return {
      state: "differs",
      reason: `The last verification found ${plural(c.verification.different!, "key that differs", "keys that differ")}.`,
    };
  const skipped = sum(c.tasks.map((task) => task.skipped ?? 0)); // at least
  if (skipped)
    return {
      state: "skipping",
      reason: `Skipped records: ${count(skipped)}. They are in ${c.dead_letters}. Restarting the connector clears this count.`,
    };
  return { state: (c.state ?? "starting").toLowerCase() };
}
export const lagOf = (c: Connector) => (c.tasks.length > 0 ? sum(c.tasks.map((task) => task.lag)) : null);
export const groupOf = (c: Connector) => c.group ?? `connect-${c.name}`;

export interface Mirror {
  name: string;
  source: string;
  state: string;
  problem: string;
  notes: string[];
  /** A topic that has `ended` is an ordinary one now. */
  topics: {
    name: string;
    state: string;
    ended: boolean;
    partitions: number;
    lag: Long | null;
    lag_ms: Figure;
    problem: string;
  }[];
}

export interface SqlQuery {
  id: string;
  queryType: string;
  state: string;
  statementText: string;
  executionPlan: string;
  sources: string[];
  sinks: string[];
  consumerGroupId?: string;
  counters?: Record<string, number>;
  queryErrors: { timestamp: number; errorMessage: string }[];
}
interface SqlSource {
  name: string;
  topic: string;
  type: string;
}
/** The answer of sql/queries. */
export type SqlCatalog = [{ queryDescriptions: SqlQuery[] }, { streams: SqlSource[] }, { tables: SqlSource[] }];
export const sourcesOf = (catalog?: SqlCatalog) => (catalog ? [...catalog[1].streams, ...catalog[2].tables] : []);
export const queriesOf = (catalog?: SqlCatalog) => catalog?.[0].queryDescriptions ?? [];
export const topicsOf = (names: string[], catalog?: SqlCatalog) =>
  sourcesOf(catalog)
    .filter((source) => names.includes(source.name))
    .map((source) => source.topic);
