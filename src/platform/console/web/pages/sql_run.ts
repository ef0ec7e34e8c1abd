// Runs a script, and turns the answers into tables.
import { useEffect } from "preact/hooks";
import { Attempts, Refusal, readData, refresh, writeJson } from "../lib/api";
import { count, plural } from "../lib/format";
import { store } from "../lib/store";

export const rowsMax = 10_000;

export interface Result {
  columns: string[];
  rows: unknown[][];
  /** All that have arrived; `rows` has the latest. */
  total: number;
  /** A push query shows its newest row first. */
  push?: boolean;
}
export interface Outcome {
  running: boolean;
  /** What the statements before the last result have answered. */
  messages: string[];
  result?: Result;
  error?: { message: string; at?: number };
}

export const cellText = (value: unknown) => (typeof value === "string" ? value : writeJson(value));

/** The position in `text` of "line 2:14: ..." in a message about the part that begins at `start`. */
export function positionOf(message: string, text: string, start = 0) {
  const [, line, column] = /line (\d+):(\d+)/i.exec(message) ?? [];
  if (!line) return undefined;
  const lines = text.slice(start).split("\n").slice(0, +line);
  const last = Array.from(lines.pop()!)
    .slice(0, +column - 1)
    .join("");
  return start + [...lines, last].join("\n").length;
}

/** The names in "`A` STRING, `B` STRUCT<`C` INT, `D` INT>". */
function columnNames(schema: string) {
  let depth = 0;
  return (schema.match(/`(?:[^`]|``)*`|[<>]/g) ?? []).flatMap((token) => {
    depth += token === "<" ? 1 : token === ">" ? -1 : 0;
    return token[0] === "`" && depth === 0 ? [token.slice(1, -1).replaceAll("``", "`")] : [];
  });
}

const leading = ["id", "name", "state", "type", "topic"];

/** Lists as their items' names, and nothing for what is absent. */
function plain(value: any): unknown {
  if (!Array.isArray(value)) return value ?? "";
  const field = (f: any) => `${f.name} ${f.schema.sql ?? f.schema.type}${f.type ? ` ${f.type}` : ""}`;
  return value
    .map((item) => (item?.schema ? field(item) : item?.id && typeof item.id === "string" ? item.id : cellText(item)))
    .join("\n");
}

/** The answer to SHOW, DESCRIBE or EXPLAIN: its list, or else its members. */
function tableOf(entity: Record<string, any>): Result {
  const { statementText, warnings, "@type": type, ...rest } = entity;
  let content = Object.keys(rest).length === 1 ? Object.values(rest)[0] : rest;
  if (rest.sourceDescription && !content.extended)
    content = content.fields.map((f: any) => ({ name: f.name, type: f.schema.sql ?? f.schema.type, role: f.type }));
  if (type?.startsWith("kafka_topics"))
    content = content.map(({ replicaInfo, ...topic }: any) => ({
      ...topic,
      partitions: replicaInfo.length,
      replicas: replicaInfo[0],
    }));
  if (typeof content !== "object") content = rest;
  if (!Array.isArray(content)) {
    const members = Object.entries(content).map(([name, value]) => [name, cellText(plain(value)).trimEnd()]);
    const given = members.filter(([name, text]) => text && text !== "{}" && name !== "extended");
    const rows = given.flatMap(([name, text]) => text.split("\n").map((line, i) => [i ? "" : name, line]));
    return { columns: ["property", "value"], rows, total: rows.length };
  }
  const names = content.flatMap(Object.keys);
  const columns = [...new Set([...leading.filter((name) => names.includes(name)), ...names])];
  return { columns, rows: content.map((row) => columns.map((name) => plain(row[name]))), total: content.length };
}

/** SET and DEFINE hold as long as the page is loaded. */
export const sqlSession = { properties: {} as Record<string, string>, variables: {} as Record<string, string> };

/** A script that changes things goes on while another page is shown, and its outcome waits there. */
const outcome = store<Outcome>({ running: false, messages: [] });
const attempts = new Attempts();
let statement = { text: "", start: 0 };
let finished: Promise<unknown> = Promise.resolve();
const isQuery = () => /^(select|print)\b/i.test(statement.text);
const stop = () => void (outcome.get().running && attempts.stop().catch(() => {})); // the script's own connection reports the error

export function useScript() {
  useEffect(() => () => void (isQuery() && stop()), []);
  /** `text` begins at `from` in the editor. It replaces a running query, but never follows a change that is still running. */
  const run = (text: string, from = 0) => {
    if (outcome.get().running && !isQuery()) return;
    stop();
    statement = { text: "", start: 0 };
    finished = finished.then(() => runScript(text, from));
  };
  return { ...outcome.use(), run, stop };
}

async function runScript(text: string, from: number) {
  const now: Outcome = { running: true, messages: [] };
  const addRow = (row: unknown[]) => (now.result!.rows.push(row), now.result!.total++);
  const takeResultLine = (line: string) => {
    const printed = now.result?.columns[0] === "";
    if (printed) return /^(Key|Value) format: /.test(line) ? now.messages.push(line) : addRow([line]);
    const { header, row, errorMessage, finalMessage } = readData(line);
    if (header)
      now.result = {
        columns: columnNames(header.schema),
        rows: [],
        total: 0,
        push: /emit\s+(changes|final)/i.test(statement.text),
      };
    if (row) addRow(row.tombstone ? row.columns.map((value: unknown) => value ?? "(deleted)") : row.columns);
    if (errorMessage) throw new Refusal(errorMessage.message);
    if (finalMessage && finalMessage !== "Query Completed") now.messages.push(finalMessage);
  };
  const take = (lines: any[]) => {
    for (const { statement: begun, session, entities, line, end } of lines) {
      if (begun) statement = { text: begun.text, start: positionOf(`line ${begun.line}:${begun.column}`, text)! };
      if (begun && /^print\b/i.test(begun.text))
        now.result = { columns: [""], rows: [], total: 0, push: !/\blimit\b/i.test(begun.text) };
      else if (begun && /^select\b/i.test(begun.text)) now.result = undefined;
      if (session) Object.assign(sqlSession, session);
      if (entities?.length === 0) now.messages.push(`Done: ${statement.text.slice(0, 80)}`);
      for (const entity of entities ?? []) {
        const said = entity.commandStatus?.message ?? entity.message;
        now.messages.push(...(said ? [said] : []), ...(entity.warnings?.map((w: any) => w.message) ?? []));
        if (!said && now.result) now.messages.push("Only the last result is shown. Ctrl-Enter runs a selected part alone.");
        if (!said) now.result = tableOf(entity);
      }
      if (line) takeResultLine(line);
      if (end && end.done < end.of) now.messages.push(`Stopped after ${count(end.done)} of ${plural(end.of, "statement")}.`);
      else if (end?.of > 6) now.messages.push(`All ${count(end.of)} statements have run.`);
    }
    now.result?.rows.splice(0, now.result.rows.length - rowsMax);
    outcome.set({ ...now });
  };
  outcome.set({ ...now });
  await attempts.stream(text, "sql", { text, ...sqlSession }, take).catch(({ message }) => {
    const at = positionOf(message, text, statement.start);
    const place =
      text.trim().includes("\n") && from === 0 ? `Line ${text.slice(0, at ?? statement.start).split("\n").length}: ` : "";
    now.error = { message: place + message.replace(/^line \d+:\d+: /i, ""), at: from + (at ?? statement.start) };
  });
  outcome.set({ ...now, running: false });
  refresh();
}
