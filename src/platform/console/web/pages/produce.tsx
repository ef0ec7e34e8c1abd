// Writing records: one from a form, or many from a file of JSON lines.
import { useEffect, useRef, useState } from "preact/hooks";
import { call, change, pathOf, readData, refresh, usePoll, writeJson } from "../lib/api";
import { command, indented, named, piped, plural, shellWord } from "../lib/format";
import type { Topic } from "../lib/shapes";
import { Check, type Close, Field, Form } from "../parts/form";
import { Notice } from "../parts/layout";
import { type KafkaRecord, type Part, deadLetterOf, isErrorHeader } from "./record";

/** A key, a value or a header's value as it is in the form. */
interface Draft {
  text: string;
  as: keyof typeof encodings;
}
const encodings = {
  text: "Text",
  escaped: "Text with \\n escapes",
  base64: "Base64",
  plain: "JSON, by the latest schema",
  written: "JSON, by the record's schema",
  schema: "The format's own JSON",
  null: "Null",
};

/** A browser changes the line ends in a field, so a text that has the wrong ones is shown with escapes. */
function draftOf(part: Part, lineEnds = /\r/): Draft {
  if (part.format === "null") return { text: "", as: "null" };
  if (part.editable) return { text: indented(part.editable), as: part.editable_encoding === "tagged" ? "written" : "schema" };
  if (part.base64 !== undefined) return { text: part.base64, as: "base64" };
  return lineEnds.test(part.text!)
    ? { text: writeJson(part.text).slice(1, -1), as: "escaped" }
    : { text: part.text!, as: "text" };
}

const hasOwnSchema = (draft: Draft) => draft.as === "written" || draft.as === "schema";
const schemaHeader = (part: string) => `__${part}_schema_id`;
const isSame = (a: Draft, b: Draft) => a.text === b.text && a.as === b.as;

function unescaped(text: string): string | undefined {
  try {
    return readData(`"${text.replaceAll("\n", "\\n")}"`);
  } catch {
    return undefined;
  }
}
const problemOf = (draft: Draft) =>
  draft.as === "escaped" && unescaped(draft.text) === undefined ? 'Write a backslash as \\\\ and a quote as \\".' : undefined;

/** The members of a line in the format of `millrace produce --input json`. */
function membersOf(name: string, draft: Draft, stored?: Part, keepsBytes = true): Record<string, unknown> {
  const encoded = (text: string, encoding: string) => ({ [name]: text, [`${name}_encoding`]: encoding });
  if (keepsBytes && stored?.editable && isSame(draft, draftOf(stored))) return encoded(stored.base64!, "base64");
  if (draft.as === "null") return { [name]: null };
  if (draft.as === "text" || draft.as === "escaped") return { [name]: draft.as === "text" ? draft.text : unescaped(draft.text) };
  const own = hasOwnSchema(draft) ? { [`${name}_schema_id`]: stored?.schema_id, [`${name}_message`]: stored?.message } : {};
  return { ...encoded(draft.text, draft.as === "written" ? "tagged" : draft.as), ...own };
}

interface DraftProps {
  label: string;
  draft: Draft;
  set: (draft: Draft) => void;
  hasSchema?: boolean;
  lines?: number;
  placeholder?: string;
}

function DraftFields({ label, draft, set, hasSchema, ...rest }: DraftProps) {
  const offered = Object.entries(encodings).filter(([as]) => hasSchema || as === draft.as || !/plain|written|schema/.test(as));
  return (
    <>
      <Field
        label={label}
        value={draft.text}
        set={(text) => set({ text, as: draft.as !== "null" ? draft.as : hasSchema ? "plain" : "text" })}
        problem={problemOf(draft)}
        hint={draft.as === "schema" ? "In this JSON a decimal is a string of its bytes, not of its digits." : undefined}
        {...rest}
      />
      <Field
        label={`${label} format`}
        options={Object.fromEntries(offered)}
        value={draft.as}
        set={(as) => set({ text: as === "null" ? "" : draft.text, as: as as Draft["as"] })}
      />
    </>
  );
}

interface HeaderDraft {
  name: string;
  /** The bytes of a name that a field cannot hold, until the user changes it. */
  stored?: Record<string, string>;
  value: Draft;
}

function headerDraftOf({ key, key_base64, value }: KafkaRecord["headers"][0]): HeaderDraft {
  const stored: Record<string, string> = key_base64 ? { key: key_base64, key_encoding: "base64" } : { key };
  return { name: key, stored, value: draftOf(value, /[\r\n]/) };
}

function Headers({ headers, set }: { headers: HeaderDraft[]; set: (headers: HeaderDraft[]) => void }) {
  return (
    <>
      {headers.map((header, i) => (
        <div class="header">
          <Field
            label={`Header ${i + 1}`}
            value={header.name}
            set={(name) => set(headers.with(i, { name, value: header.value }))}
          />
          <DraftFields
            label={`Value ${i + 1}`}
            draft={header.value}
            set={(value) => set(headers.with(i, { ...header, value }))}
          />
          <button type="button" aria-label={`Remove header ${i + 1}`} onClick={() => set(headers.toSpliced(i, 1))}>
            ✕
          </button>
        </div>
      ))}
      <div>
        <button type="button" onClick={() => set([...headers, { name: "", value: { text: "", as: "text" } }])}>
          Add a header
        </button>
      </div>
    </>
  );
}

/** With `record`, everything that the user does not change keeps its bytes. A dead letter goes back to its origin. */
export function Produce({ topic, record, close }: Close & { topic: Topic; record?: KafkaRecord }) {
  const origin = record && deadLetterOf(record);
  const home = origin ?? { topic: topic.name, partition: record?.partition };
  const [target, setTarget] = useState(home.topic);
  const examples = usePoll<{ key?: string; value?: string }>(!!target && pathOf("topics", target, "/examples"), Infinity).data;
  const [edited, setEdited] = useState<{ key?: Draft; value?: Draft; partition?: string }>({});
  const [headers, setHeaders] = useState(record?.headers.filter((h) => !isErrorHeader(h.key)).map(headerDraftOf) ?? []);
  const [keepsTime, setKeepsTime] = useState(false);

  const initial = (name: "key" | "value"): Draft =>
    record
      ? draftOf(record[name])
      : examples?.[name]
        ? { text: indented(examples[name]), as: "plain" }
        : { text: "", as: name === "key" ? "null" : "text" };
  const [key, value] = [edited.key ?? initial("key"), edited.value ?? initial("value")];
  // The other records of a new key are in another partition.
  const staysHome = target === home.topic && isSame(key, initial("key"));
  const partition = edited.partition ?? (staysHome ? String(home.partition ?? "") : "");
  const badPartition = /^\d{0,9}$/.test(partition) ? undefined : "A partition is a number.";
  // Bytes whose schema is named only in a header cannot be read without it.
  const keepsBytes = (name: string) =>
    !record?.headers.some((h) => h.key === schemaHeader(name)) || headers.some((h) => h.name === schemaHeader(name));
  const line = {
    ...membersOf("key", key, record?.key, keepsBytes("key")),
    ...membersOf("value", value, record?.value, keepsBytes("value")),
    headers: headers.map((header) => ({ ...(header.stored ?? { key: header.name }), ...membersOf("value", header.value) })),
    partition: partition ? +partition : undefined,
    timestamp_ms: keepsTime ? record!.time : undefined,
  };
  const draftProps = (name: "key" | "value") => ({
    hasSchema: !!(examples?.[name] || record?.[name].editable),
    set: (draft: Draft) => {
      setEdited((old) => ({ ...old, [name]: draft }));
      if (record?.[name].editable && !hasOwnSchema(draft) && draft.as !== "base64")
        setHeaders((old) => old.filter((header) => header.name !== schemaHeader(name)));
    },
  });
  return (
    <Form
      title={record ? "Edit and send" : "Produce a record"}
      verb="Send"
      wide
      close={close}
      disabled={!target || !!badPartition || [key, value, ...headers.map((header) => header.value)].some(problemOf)}
      submit={() => change("POST", pathOf("topics", target, "/records"), { records: [line] })}
      command={piped(
        writeJson(line),
        command("produce", named(target), "--no-create", "--input", "json", !!partition && "--keep-partition"),
      )}
    >
      <div class="pair">
        <Field
          label="Topic"
          value={target}
          set={setTarget}
          hint={origin && `This dead letter came from ${origin.topic}. The headers that describe its error are left out.`}
        />
        <Field
          label="Partition"
          placeholder="chosen by the key"
          value={partition}
          set={(text) => setEdited({ ...edited, partition: text.trim() })}
          problem={badPartition}
        />
      </div>
      <div class="draft">
        <DraftFields label="Key" lines={key.text.includes("\n") ? 3 : 1} draft={key} {...draftProps("key")} />
      </div>
      <div class="draft">
        <DraftFields
          label="Value"
          lines={Math.min(Math.max(initial("value").text.split("\n").length, 5), 14)}
          draft={value}
          {...draftProps("value")}
        />
      </div>
      {(["key", "value"] as const).map(
        (name) =>
          record?.[name].inexact && (
            <Notice tone="warn">
              This JSON is not an exact copy of the stored {name}, which may have fields that its schema does not know. If you
              edit it, only what you see here is written. If you leave it as it is, its bytes are kept.
            </Notice>
          ),
      )}
      {(["key", "value"] as const).map(
        (name) =>
          record?.[name].schema_id !== undefined &&
          !record[name].editable && (
            <Notice tone="warn">
              The {name} is shown as bytes, because writing it from JSON would change some of its values.
            </Notice>
          ),
      )}
      <Headers headers={headers} set={setHeaders} />
      {record && (
        <Check checked={keepsTime} set={setKeepsTime}>
          Keep the record's timestamp
        </Check>
      )}
    </Form>
  );
}

/** The records of a file. As `millrace produce` does, it rejects offsets that fall within a partition. */
function recordsOf(lines: string[], anyOrder: boolean) {
  const lastOffsets = new Map<string, bigint>();
  const read = (line: string, i: number) => {
    try {
      const record = readData(line);
      if (!("value" in record)) throw new Error(record.error ?? "it has no member 'value'");
      if (anyOrder || record.offset == null || record.partition == null) return record;
      const [where, offset] = [`${record.topic} ${record.partition}`, BigInt(String(record.offset))];
      if (offset < (lastOffsets.get(where) ?? offset))
        throw new Error(
          `offset ${offset} of partition ${record.partition} comes after offset ${lastOffsets.get(where)}, so an older value ` +
            "could replace a newer one. Sort the lines, or accept any order.",
        );
      lastOffsets.set(where, offset);
      return record;
    } catch (error) {
      throw new Error(`Nothing was sent. Line ${i + 1}: ${(error as Error).message}`);
    }
  };
  return lines.flatMap((line, i) => {
    if (!line.trim()) return [];
    const record = read(line, i);
    return { number: i + 1, text: writeJson(record), record, isStored: false };
  });
}
type Line = ReturnType<typeof recordsOf>[0];

/** Returns the new count. */
const addTo = (counts: Map<string, number>, key: string, more: number) =>
  counts.set(key, (counts.get(key) ?? 0) + more).get(key)!;

/** Marks the lines that an `earlier` attempt has stored. That is safe only if the file is a corrected copy of the earlier one. */
function markStored(lines: Line[], earlier: Line[]) {
  const times = new Map<string, number>();
  for (const line of earlier) if (line.isStored) addTo(times, line.text, 1);
  for (const line of lines) line.isStored = addTo(times, line.text, -1) >= 0;
  const firstUnsent = earlier.findIndex((line) => !line.isStored);
  const beginsAlike = earlier.slice(0, firstUnsent).every((line, i) => line.text === lines[i]?.text);
  if (!beginsAlike || [...times.values()].some((left) => left > 0))
    throw new Error(
      "Nothing was sent, because this file lacks some of the lines that are already stored. Choose a corrected copy of the whole " +
        "file. To import all lines of this one, close the form and open it again.",
    );
  const unsentKeys = new Map<string, number>();
  for (const { record, number, isStored } of lines) {
    if (record.key == null) continue;
    const key = writeJson(record.key);
    if (!isStored) unsentKeys.set(key, number);
    else if (unsentKeys.has(key))
      throw new Error(
        `Nothing was sent. Line ${number} is already stored and has the key of line ${unsentKeys.get(key)}, whose older value ` +
          "would replace it. Remove the older line.",
      );
  }
}

export function Import({ topic, close }: Close & { topic: Topic }) {
  const [file, setFile] = useState<File>();
  const [keep, setKeep] = useState(false);
  const [anyOrder, setAnyOrder] = useState(false);
  const [currentTime, setCurrentTime] = useState(false);
  const [sent, setSent] = useState(0);
  const earlier = useRef<Line[]>([]);
  const isClosed = useRef(false);
  useEffect(() => () => void (isClosed.current = true), []);
  const submit = async () => {
    const bytes = await file!.arrayBuffer().catch(() => {
      throw new Error("The file cannot be read. If you have changed it, choose it again.");
    });
    // File.text() would silently replace bytes that are not UTF-8.
    const text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
    const all = recordsOf(text.split("\n"), anyOrder);
    markStored(all, earlier.current);
    earlier.current = all;
    const lines = all.filter((line) => !line.isStored);
    for (let next = 0; next < lines.length && !isClosed.current;) {
      const first = next;
      for (let size = 0; next < lines.length && size < 2 << 20 && next - first < 5000;) size += lines[next++].text.length;
      const chunk = lines.slice(first, next);
      const records = chunk.map(({ record }) => (keep ? record : { ...record, partition: null }));
      const answer: { problem?: string; unsent?: number[] } = await call("POST", pathOf("topics", topic.name, "/records"), {
        body: { records, lines: chunk.map((line) => line.number), current_time: currentTime },
      });
      const unsent = new Set(answer.unsent);
      chunk.forEach((line, i) => (line.isStored = !unsent.has(i)));
      setSent((old) => old + chunk.length - unsent.size);
      if (answer.problem)
        throw new Error(
          `${answer.problem} While this form stays open, another attempt leaves out the lines that are stored, also in a corrected copy of the file.`,
        );
    }
    refresh();
  };
  const produce = command(
    "produce",
    named(topic.name),
    "--no-create",
    "--input",
    "json",
    keep && "--keep-partition",
    anyOrder && "--any-order",
    currentTime && "--timestamp=now",
  );
  return (
    <Form
      title="Import records"
      verb="Import"
      close={close}
      submit={submit}
      disabled={!file}
      command={`${produce} < ${shellWord(file?.name ?? "FILE")}`}
    >
      <p>
        A file of JSON lines, as the export and <code>millrace consume --json</code> write it. Keys, headers, times and bytes are
        kept.
      </p>
      <input
        type="file"
        aria-label="File"
        onClick={(e) => {
          e.currentTarget.value = ""; // else choosing the same file again would be no change
          setFile(undefined);
        }}
        onChange={(e) => setFile(e.currentTarget.files?.[0])}
      />
      <Check checked={keep} set={setKeep}>
        Keep the partitions
      </Check>
      <Check checked={currentTime} set={setCurrentTime}>
        Use the current time
      </Check>
      <Check checked={anyOrder} set={setAnyOrder}>
        Accept any order of the offsets
      </Check>
      {sent > 0 && <Notice>{plural(sent, "record")} stored.</Notice>}
    </Form>
  );
}
