// One record: its cells in the list, and its panel.
import { useEffect, useState } from "preact/hooks";
import { type Long, pathOf, readData, stream, withQuery } from "../lib/api";
import { bytes, indented, parseTime, time } from "../lib/format";
import { link, recordLink } from "../lib/location";
import type { Topic } from "../lib/shapes";
import { Action } from "../parts/form";
import { Copy, Facts, JsonText, Notice, Panel } from "../parts/layout";
import { Produce } from "./produce";
import { Replay } from "./replay";

/** A key, a value or a header's value. */
export interface Part {
  format: "null" | "hidden" | "avro" | "protobuf" | "json-schema" | "json" | "text" | "binary";
  size: number;
  text?: string;
  base64?: string;
  /** The JSON from which a part with a schema can be written again. */
  editable?: string;
  /** `editable` may lack fields that the schema does not know. */
  inexact?: boolean;
  editable_encoding?: "tagged" | "schema";
  /** The Protobuf message that it was written as. */
  message?: string;
  cut?: boolean;
  /** The text is not what is stored, because that has secrets. */
  redacted?: boolean;
  schema_id?: number;
  problem?: string;
}
export interface KafkaRecord {
  partition: number;
  offset: Long;
  time: Long;
  key: Part;
  value: Part;
  headers: { key: string; key_base64?: string; value: Part }[];
}

export const placeOf = (record: KafkaRecord) => `${record.partition}:${record.offset}`;
export const isJson = (part: Part) => part.format === "json" || part.schema_id !== undefined;
const hex = (binary: string) => Array.from(binary, (c) => c.charCodeAt(0).toString(16).padStart(2, "0")).join(" ");
const printable = (binary: string) => binary.replace(/[^ -~]/g, "·");

export function PartCell({ part, tombstone }: { part: Part; tombstone?: boolean }) {
  if (part.format === "null") return <span class="tag">{tombstone ? "tombstone" : "null"}</span>;
  if (part.format === "hidden") return <span class="tag">hidden</span>;
  if (part.size === 0 && !part.text) return <span class="tag">empty</span>;
  if (part.format !== "binary")
    return isJson(part) ? <JsonText text={part.text!.slice(0, 300)} /> : <>{part.text!.slice(0, 300)}</>;
  const start = atob(part.base64!).slice(0, 48);
  return (
    <>
      {/[ -~]{4}/.test(start) && <>{printable(start)} </>}
      <span class="dim">{hex(start)}</span>
    </>
  );
}

function PartView({ title, part, subject }: { title: string; part: Part; subject?: string }) {
  const binary = part.format === "binary" ? atob(part.base64!).slice(0, 1 << 16) : "";
  const dump = (binary.match(/[^]{1,12}/g) ?? []).map((line) => `${hex(line).padEnd(37)}${printable(line)}`).join("\n");
  const schema = part.schema_id !== undefined && `schema ${part.schema_id}`;
  return (
    <>
      <h3>
        {title}{" "}
        <span class="dim">
          {part.format} · {bytes(part.size)}
        </span>{" "}
        {schema && (subject ? <a href={link("schemas", subject)}>{schema}</a> : schema)}
        {!!(part.text || binary) && <Copy text={part.text ?? part.base64!} label={binary ? "Copy as base64" : "Copy"} />}
      </h3>
      {part.problem && <Notice tone="warn">Not decoded: {part.problem}</Notice>}
      {part.redacted && <Notice>The secrets in it are hidden.</Notice>}
      <pre class="data">
        {binary ? (
          dump
        ) : !part.text ? (
          <PartCell part={part} />
        ) : isJson(part) ? (
          <JsonText text={indented(part.text)} />
        ) : (
          part.text
        )}
      </pre>
    </>
  );
}

/** The header deliver-at as a time in UTC, or as it is written if the page cannot read it. */
function deliveryOf(record: KafkaRecord) {
  const text = record.headers.findLast((header) => header.key === "deliver-at")?.value.text;
  const ms = parseTime(text ?? "");
  return isNaN(ms) ? text : time(ms);
}

const errorHeaders = /^__(connect|dlq)\.errors\./;
export const isErrorHeader = (name: string) => errorHeaders.test(name);

/** Where a dead letter of Connect (KIP-298) or of a share group came from, and why. */
export function deadLetterOf(record: KafkaRecord) {
  const header = (name: string) =>
    record.headers.findLast((h) => isErrorHeader(h.key) && h.key.replace(errorHeaders, "") === name)?.value.text;
  const topic = header("topic");
  return topic
    ? { topic, partition: header("partition"), offset: header("offset"), error: header("exception.message") ?? header("message") }
    : undefined;
}

/** The record that an entry of a dead letter topic or of the processing log is about. */
function originOf(record: KafkaRecord): unknown[] | undefined {
  const letter = deadLetterOf(record);
  if (letter?.offset) return [letter.topic, letter.partition, letter.offset];
  if (!record.value.text?.includes('"logger"') || !isJson(record.value)) return;
  const entry: any = Object.values(readData(record.value.text).message ?? {}).find((part: any) => part?.topic && part.offset);
  return entry && [entry.topic, entry.partition, entry.offset];
}

export function RecordPanel({ topic, schemas, place }: { topic: Topic; schemas: string[]; place: string }) {
  const [{ record, topic_id, error }, setFound] = useState<{ record?: KafkaRecord; topic_id?: string; error?: string }>({});
  const [partition, offset] = place.split(":");
  useEffect(() => {
    const running = new AbortController();
    const query = { order: "oldest", partition, offset, limit: 1, whole: true, uncommitted: true };
    let found: KafkaRecord | undefined;
    let topic_id: string | undefined;
    stream("GET", withQuery(pathOf("topics", topic.name, "/records"), query), running, (lines) => {
      found ??= lines.find((line) => line.record)?.record;
      topic_id ??= lines.find((line) => line.progress)?.progress.topic_id;
    }).then(
      () =>
        setFound(
          found && placeOf(found) === place
            ? { record: found, topic_id }
            : { error: "There is no record at this offset. It may have been deleted." },
        ),
      (failure) => setFound({ error: failure.message }),
    );
    return () => running.abort();
  }, []);
  const origin = record && originOf(record);
  const subject = (part: string) => (schemas.includes(part) ? `${topic.name}-${part}` : undefined);
  return (
    <Panel
      title={`Partition ${partition}, offset ${offset}`}
      actions={
        record && (
          <>
            {!topic.masked && !record.key.redacted && !record.value.redacted && (
              <Action label="Edit and send" form={(close) => <Produce topic={topic} record={record} close={close} />} />
            )}
            {record.headers.some((header) => isErrorHeader(header.key)) && (
              <Action
                label="Replay"
                form={(close) => (
                  <Replay topic={topic.name} query={{ cursor: `${place}-${BigInt(offset) + 1n}`, topic_id }} close={close} />
                )}
              />
            )}
          </>
        )
      }
    >
      {error && <Notice tone="bad">{error}</Notice>}
      {record && (
        <>
          <Facts
            of={{
              "Time (UTC)": (
                <>
                  {time(record.time)} <span class="dim">{String(record.time)}</span>
                </>
              ),
              "Delivery (UTC)": deliveryOf(record),
              Error: deadLetterOf(record)?.error,
              "Failed record": origin && (
                <a
                  href={recordLink(String(origin[0]), origin[1], origin[2])}
                >{`${origin[0]}, partition ${origin[1]}, offset ${origin[2]}`}</a>
              ),
            }}
          />
          <PartView title="Key" part={record.key} subject={subject("key")} />
          <PartView title="Value" part={record.value} subject={subject("value")} />
          {record.headers.length > 0 && <h3>Headers</h3>}
          <dl class="facts mono">
            {record.headers.slice(0, 1000).map(({ key, value }) => (
              <div>
                <dt>{key}</dt>
                <dd>{value.text || <PartCell part={value} />}</dd>
              </div>
            ))}
          </dl>
        </>
      )}
    </Panel>
  );
}
