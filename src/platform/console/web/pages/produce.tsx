// The form that writes one record, new or edited.
import { useState } from "preact/hooks";
import { type Long, change, pathOf, readData, usePoll, writeJson } from "../lib/api";
import { command, count, indented, named, parseTime, piped, plainSetting, timeExample } from "../lib/format";
import { recordLink } from "../lib/location";
import { type Connector, type Topic, useSession } from "../lib/shapes";
import { Check, type Close, Field, Form } from "../parts/form";
import { Notice, announce } from "../parts/layout";
import { type KafkaRecord, type Part, deadLetterOf, isErrorHeader } from "./record";

/** A key, a value or a header's value as it is in the form. */
interface Draft {
  text: string;
  as: keyof typeof encodings;
  /** The user has chosen `as`. Otherwise it follows the topic's schema. */
  chosen?: boolean;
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
        set={(text) => set(draft.as === "null" ? { text, as: "text" } : { ...draft, text })}
        problem={problemOf(draft)}
        hint={draft.as === "schema" ? "In this JSON a decimal is a string of its bytes, not of its digits." : undefined}
        {...rest}
      />
      <Field
        label={`${label} format`}
        options={Object.fromEntries(offered)}
        value={draft.as}
        set={(as) => set({ text: as === "null" ? "" : draft.text, as: as as Draft["as"], chosen: true })}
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

/** For the header deliver-at: from a time, or from a delay such as "10 min". NaN if the text is neither. */
const deliveryTime = (text: string) =>
  +new Date(/^\d+(\.\d+)?\s*[a-z]+$/i.test(text.trim()) ? Date.now() + +plainSetting("delay.ms", text.trim()) : parseTime(text));

/** What a part that the user has typed becomes in a topic with or without a schema for it. */
function fitted(name: "key" | "value", draft: Draft, hasSchema: boolean): Draft {
  if (draft.chosen || (draft.as !== "text" && draft.as !== "plain")) return draft;
  return name === "key" && !draft.text ? { text: "", as: "null" } : { text: draft.text, as: hasSchema ? "plain" : "text" };
}

/** With `record`, everything that the user does not change keeps its bytes. A dead letter goes back to its origin. */
export function Produce({ topic, record, close }: Close & { topic: Topic; record?: KafkaRecord }) {
  const origin = record && deadLetterOf(record);
  const connectors = usePoll<Connector[]>(!!record && !origin && useSession().connect && "connectors", Infinity);
  const isAsking = !!record && !origin && !!useSession().connect && !connectors.data && !connectors.error;
  const isStray =
    record &&
    !origin &&
    (record.headers.some((h) => isErrorHeader(h.key)) || connectors.data?.some((c) => c.dead_letters === topic.name));
  const home = origin ?? (isStray ? { topic: "", partition: "" } : { topic: topic.name, partition: record?.partition });
  const [typedTarget, setTarget] = useState<string>();
  const target = typedTarget ?? home.topic;
  const schemas = usePoll<{ key?: string; value?: string }>(!!target && pathOf("topics", target, "/examples"), Infinity);
  const examples = schemas.data;
  const [ignoresSchema, setIgnoresSchema] = useState(false);
  const [edited, setEdited] = useState<{ key?: Draft; value?: Draft; partition?: string }>({});
  const [headers, setHeaders] = useState(record?.headers.filter((h) => !isErrorHeader(h.key)).map(headerDraftOf) ?? []);
  const [keepsTime, setKeepsTime] = useState(false);
  const [delay, setDelay] = useState("");
  const badDelay =
    delay && isNaN(deliveryTime(delay)) ? `Type a delay such as 10 min, or a time in UTC such as ${timeExample}.` : undefined;
  const deliverAt = () => (delay && !badDelay ? [{ key: "deliver-at", value: new Date(deliveryTime(delay)).toJSON() }] : []);

  const initial = (name: "key" | "value"): Draft =>
    record
      ? draftOf(record[name])
      : examples?.[name]
        ? { text: indented(examples[name]), as: "plain" }
        : { text: "", as: name === "key" ? "null" : "text" };
  const present = (name: "key" | "value") => (edited[name] ? fitted(name, edited[name], !!examples?.[name]) : initial(name));
  const [key, value] = [present("key"), present("value")];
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
    headers: headers
      .filter((header) => header.stored || header.name || header.value.text)
      .map((header) => ({ ...(header.stored ?? { key: header.name }), ...membersOf("value", header.value) })),
    partition: partition ? +partition : undefined,
    timestamp_ms: keepsTime ? record!.time : undefined,
  };
  // A delay counts from the moment at which the record is sent.
  const timedLine = () => ({ ...line, headers: [...line.headers, ...deliverAt()] });
  const draftProps = (name: "key" | "value") => ({
    hasSchema: !!(examples?.[name] || record?.[name].editable),
    set: (draft: Draft) => {
      setEdited((old) => ({ ...old, [name]: draft }));
      if (record?.[name].editable && !hasOwnSchema(draft) && draft.as !== "base64")
        setHeaders((old) => old.filter((header) => header.name !== schemaHeader(name)));
    },
  });
  const submit = async () => {
    const stored = await change<{ partition: number; offset: Long }>("POST", pathOf("topics", target, "/records"), {
      records: [timedLine()],
      delayed: !!delay,
    });
    announce(
      <a href={recordLink(target, stored.partition, stored.offset)}>
        Stored in {target}, partition {stored.partition}, at offset {count(stored.offset)}.
      </a>,
    );
  };
  const knowsSchema = !!examples || (!!schemas.error && ignoresSchema);
  return (
    <Form
      title={record ? "Edit and send" : "Produce a record"}
      verb="Send"
      wide
      close={close}
      disabled={
        isAsking ||
        !knowsSchema ||
        !!badPartition ||
        !!badDelay ||
        [key, value, ...headers.map((header) => header.value)].some(problemOf)
      }
      submit={submit}
      command={piped(
        writeJson(timedLine()),
        command("produce", named(target || "TOPIC"), "--no-create", "--input", "json", !!partition && "--keep-partition"),
      )}
    >
      <div class="pair">
        <Field
          label="Topic"
          value={target}
          set={setTarget}
          hint={
            origin
              ? `This dead letter came from ${origin.topic}. The headers that describe its error are left out.`
              : isStray && "This dead letter does not say where it came from. Name the topic."
          }
        />
        <Field
          label="Partition"
          placeholder="chosen by the key"
          value={partition}
          set={(text) => setEdited({ ...edited, partition: text.trim() })}
          problem={badPartition}
        />
      </div>
      {target && !examples && !schemas.error && <p class="dim">Looking for the topic's schemas…</p>}
      {schemas.error && (
        <Notice tone="bad">
          The topic's schemas are not known. {schemas.error}
          <Check checked={ignoresSchema} set={setIgnoresSchema}>
            Send it without a schema
          </Check>
        </Notice>
      )}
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
      <Field
        label="Deliver to share groups"
        placeholder="at once"
        hint="After a delay such as 10 min, or at a time in UTC."
        value={delay}
        set={setDelay}
        problem={badDelay}
      />
      <Headers headers={headers} set={setHeaders} />
      {record && (
        <Check checked={keepsTime} set={setKeepsTime}>
          Keep the record's timestamp
        </Check>
      )}
    </Form>
  );
}
