// The records of a topic: search, live view and export.
import { useEffect, useRef, useState } from "preact/hooks";
import { type Query, pathOf, stream, useDetail, withQuery } from "../lib/api";
import { bytes, count, numberProblem, parseTime, plainNumber, plural, time, timeExample, timeProblem } from "../lib/format";
import { here, param, setParams } from "../lib/location";
import { type SqlCatalog, type Topic, sourcesOf, useSession } from "../lib/shapes";
import { Action } from "../parts/form";
import { Notice, Switch } from "../parts/layout";
import { RowLink, Table, phone } from "../parts/table";
import { type KafkaRecord, PartCell, RecordPanel, deadLetterOf, placeOf } from "./record";
import { Replay } from "./replay";
import { statementsFor } from "./sql_of_topic";

const keptMax = 10_000;
const liveMax = 500;

interface Progress {
  records: number;
  bytes: number;
  left: number;
  cursor: string;
  skipped: number;
  unavailable: number[];
  undecided: number;
  failed: number;
  failure: string;
  unseen: string[];
}
interface Found {
  records: KafkaRecord[];
  /** Its counts are those of all requests of this search. */
  progress?: Progress;
  running: boolean;
  end?: string;
  error?: string;
}

/** `more` continues where the search has stopped. A live view does that by itself, also after errors. */
function useSearch(path: string, live: boolean) {
  const [found, setFound] = useState<Found>({ records: [], running: true });
  const state = useRef(found);
  const running = useRef(new AbortController());
  const update = (changes: Partial<Found>) => setFound((state.current = { ...state.current, ...changes }));
  const stop = () => (running.current.abort(), update({ running: false }));
  const more = async (background = false) => {
    running.current.abort();
    const { signal } = (running.current = new AbortController());
    const before = state.current.progress;
    // Records count only together with the cursor behind them, so that a stop in between repeats none.
    let pending: KafkaRecord[] = [];
    update({ running: true, end: undefined });
    const take = (lines: { record?: KafkaRecord; progress?: Progress; end?: string }[]) => {
      for (const { record, progress, end } of lines) {
        if (record) pending.push(record);
        if (end) update({ end });
        if (!progress) continue;
        for (const key of ["records", "bytes", "skipped", "failed"] as const) progress[key] += before?.[key] ?? 0;
        progress.failure ||= before?.failure ?? "";
        if (before) progress.unavailable = before.unavailable;
        const old = state.current.records;
        const records = live ? [...pending.reverse(), ...old].slice(0, liveMax) : [...old, ...pending].slice(-keptMax);
        update({ records, progress, error: undefined });
        pending = [];
      }
    };
    const headers: Record<string, string> = background ? { "x-background": "1" } : {};
    await stream("GET", withQuery(path, { cursor: before?.cursor }), { signal, headers }, take).catch(
      (e) => signal.aborted || update({ error: e.message }),
    );
    if (signal.aborted) return;
    const { error } = state.current;
    if (live || /not answer|has broken/.test(error ?? "")) setTimeout(() => signal.aborted || more(true), error ? 3000 : 0);
    if (!live) update({ running: false });
  };
  const restart = () => (update({ records: [], progress: undefined, error: undefined }), more());
  useEffect(() => (restart(), () => running.current.abort()), [path]);
  useEffect(() => {
    const changed = () => void (live || restart());
    addEventListener("changed", changed);
    return () => removeEventListener("changed", changed);
  }, [path]);
  return { ...found, more: () => more(), stop, restart };
}

function Filter({ topic, restart }: { topic: Topic; restart: () => void }) {
  const keys = ["text", "where", "key", "offset", "time"];
  const initial = () =>
    Object.fromEntries(
      keys.map((key) => [key, key === "time" && param(key) ? time(+param(key)).replace(/\.000$/, "") : param(key)]),
    );
  const [form, setForm] = useState(initial);
  useEffect(() => setForm(initial), keys.map(param));
  const [problem, setProblem] = useState<string>();
  const terms: Query = { ...form, offset: plainNumber(form.offset), time: form.time.trim() && String(parseTime(form.time)) };
  const apply = (changes: Query) => {
    const found = timeProblem(form.time) ?? numberProblem(form.offset);
    setProblem(found);
    if (!found) setParams({ ...terms, ...changes, open: "" }, false);
  };
  const submit = (event: Event) => (
    event.preventDefault(),
    keys.every((key) => terms[key] === param(key)) ? (setProblem(undefined), restart()) : apply({})
  );
  const direction = param("order") === "oldest" ? "From" : "Until";
  const input = (key: string, label: string, placeholder = label) => (
    <input
      class={key}
      aria-label={label}
      placeholder={placeholder}
      spellcheck={false}
      value={form[key]}
      onInput={(e) => setForm({ ...form, [key]: e.currentTarget.value })}
    />
  );
  return (
    <form class="filter" onSubmit={submit}>
      <div class="bar">
        {input("text", "Text to find", "Text in a key, value or header")}
        {input("where", "Filter", "SQL: stars < 3 AND customer->city = 'Leeds'")}
        <button>Search</button>
      </div>
      <div class="bar">
        <select aria-label="Order" value={param("order")} onChange={(e) => apply({ order: e.currentTarget.value })}>
          <option value="">Newest first</option>
          <option value="oldest">Oldest first</option>
          <option value="live">Live</option>
        </select>
        <select aria-label="Partition" value={param("partition")} onChange={(e) => apply({ partition: e.currentTarget.value })}>
          <option value="">All partitions</option>
          {topic.partitions.map(({ id }) => (
            <option value={id}>Partition {id}</option>
          ))}
        </select>
        {input("key", "Key")}
        {param("order") !== "live" && (
          <>
            <label class="check">
              {direction} offset {input("offset", `${direction} offset`, "")}
            </label>
            <label class="check">
              {direction} time (UTC) {input("time", `${direction} time (UTC)`, timeExample)}
            </label>
          </>
        )}
        <Switch name="uncommitted">Uncommitted too</Switch>
      </div>
      {problem && <Notice tone="bad">{problem}</Notice>}
    </form>
  );
}

function Remarks({ progress: p, finished }: { progress: Progress; finished: boolean }) {
  const remarks = [
    p.unavailable.length > 0 && `Not searched, because no leader answers: partition ${p.unavailable.join(", ")}.`,
    p.undecided > 0 && `${plural(p.undecided, "offset")} behind an open transaction are not shown.`,
    p.failed > 0 && `The search failed for ${plural(p.failed, "record")}: ${p.failure}`,
    finished && p.records > p.failed && p.unseen.length > 0 && `No record had a value for ${p.unseen.join(", ")}.`,
  ].filter(Boolean);
  return remarks.length > 0 ? <Notice tone="warn">{remarks.join(" ")}</Notice> : null;
}

export function Records({ topic, schemas }: { topic: Topic; schemas: string[] }) {
  const query = Object.fromEntries(
    ["order", "partition", "offset", "time", "text", "key", "where", "uncommitted"].map((key) => [key, param(key)]),
  );
  const live = query.order === "live";
  const search = useSearch(withQuery(pathOf("topics", topic.name, "/records"), query), live);
  const { records, progress, running, error, end } = search;
  const exported = (format: string) =>
    "api/" + withQuery(pathOf("topics", topic.name, "/export"), { ...query, order: live ? "" : query.order || "", format });
  const formats = [...new Set(records.map((r) => r.value.format).filter((format) => format !== "null"))];
  const limited = { bytes: "The search has reached its byte limit.", time: "The search has reached its time limit." }[end!];
  const compacted = !!topic["cleanup.policy"]?.includes("compact");
  const catalog = useDetail<SqlCatalog>(useSession().sql && "sql/queries", 30_000);
  const source = sourcesOf(catalog).find((s) => s.topic === topic.name)?.name;
  const sql = catalog && !topic.masked && withQuery("sql", { text: statementsFor(topic.name, records, query.where, source) });
  const filtered = Object.entries(query).some(([key, value]) => key !== "order" && value);
  return (
    <div class="split">
      <div class="fill">
        <Filter topic={topic} restart={search.restart} />
        {error && <Notice tone="bad">{error}</Notice>}
        {progress && <Remarks progress={progress} finished={!running && records.length === 0} />}
        <Table
          label="Records"
          rows={progress && (records.length || !running || live) ? records : undefined}
          keyOf={placeOf}
          selected={(r) => placeOf(r) === param("open")}
          empty={
            live
              ? "Waiting for new records."
              : error || progress?.failed || progress?.unavailable.length
                ? "Not all records could be searched."
                : progress?.left
                  ? "No match so far."
                  : filtered
                    ? "No record matches."
                    : "The topic has no records."
          }
          columns={[
            {
              title: phone.matches ? "UTC" : "Time (UTC)",
              width: phone.matches ? 84 : 204,
              mono: true,
              cell: (r) => (
                <RowLink href={here({ open: placeOf(r) })}>
                  {phone.matches ? time(r.time).slice(11, 19) || time(r.time) : time(r.time)}
                </RowLink>
              ),
            },
            !param("open") && {
              title: "Partition:offset",
              minor: true,
              width: 120,
              number: true,
              cell: (r) => <span class="dim">{placeOf(r)}</span>,
            },
            {
              title: "Key",
              width: param("open") || phone.matches ? 80 : 150,
              mono: true,
              cell: (r) => <PartCell part={r.key} />,
            },
            {
              title: formats.length ? `Value (${formats.join(", ")})` : "Value",
              mono: true,
              cell: (r) => <PartCell part={r.value} tombstone={compacted} />,
            },
            !param("open") && records.some(deadLetterOf) && { title: "Error", minor: true, cell: (r) => deadLetterOf(r)?.error },
          ]}
        />
        <div class="bar status">
          <span>
            {plural(records.length, "record")}
            {progress && ` · ${count(progress.records)} read (${bytes(progress.bytes)})`}
            {!live && progress && (progress.left ? ` · ${count(progress.left)} offsets left` : " · end reached")}
            {!!progress?.skipped && ` · ${count(progress.skipped)} came too fast to be shown`} {!live && limited}
          </span>
          {running ? (
            <button onClick={search.stop}>{live ? "Pause" : "Stop"}</button>
          ) : (
            (live || !!progress?.left) && <button onClick={search.more}>{live ? "Resume" : "Load more"}</button>
          )}
          <span class="actions">
            {!live && !query.uncommitted && (
              <Action
                label={filtered ? "Replay the matches" : "Replay all"}
                kind="plain"
                form={(close) => <Replay topic={topic.name} query={query} close={close} />}
              />
            )}
            {sql && <a href={sql}>Open in SQL</a>}
            <a href={exported("jsonl")} download>
              Export JSON lines
            </a>
            <a href={exported("csv")} download>
              Export CSV
            </a>
          </span>
        </div>
      </div>
      {param("open") && <RecordPanel key={param("open")} topic={topic} schemas={schemas} place={param("open")} />}
    </div>
  );
}
