// Subjects, their versions and differences, and what a new version would do before it is registered.
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import { call, change, pathOf, readData, useDetail, usePoll, withQuery } from "../lib/api";
import { command, count, indented, named, piped, unknown } from "../lib/format";
import { go, here, link, param } from "../lib/location";
import { type Groups, type Listed, type SqlCatalog, queriesOf, topicsOf, useSession } from "../lib/shapes";
import { Action, type Close, Field, Form, useFields } from "../parts/form";
import { Copy, Facts, Failure, JsonText, Nothing, Notice, Page, Search, State, announce } from "../parts/layout";
import { Listing, RowLink, useListing } from "../parts/table";
import { Editor } from "../parts/widgets";

interface Version {
  version: number;
  id: number;
  schemaType?: string;
  schema: string;
  references?: { name: string; subject: string; version: number }[];
}
type Versions = { versions: number[]; level: string | null };

const types = { AVRO: "Avro", PROTOBUF: "Protobuf", JSON: "JSON Schema" } as Record<string, string>;
const levels = ["BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE", "NONE"];
const textOf = (v: Version) => (v.schemaType === "PROTOBUF" ? v.schema : indented(v.schema));
const topicOf = (subject: string) => /^([\w.-]+)-(key|value)$/.exec(subject)?.[1];
const useVersion = (name: string, version?: number) =>
  usePoll<Version>(!!version && pathOf("subjects", name, `/versions/${version}`), Infinity);

function Difference({ from, to }: { from: string; to: string }) {
  const [diff, setDiff] = useState<typeof import("diff")>();
  useEffect(() => void import("diff").then(setDiff), []);
  const parts = useMemo(() => diff?.diffLines(from + "\n", to + "\n") ?? [], [diff, from, to]);
  const lines = useRef<HTMLSpanElement>(null);
  useEffect(() => lines.current!.querySelector("ins, del")?.scrollIntoView({ block: "center" }), [parts]);
  return (
    <span ref={lines}>
      {parts.map(({ added, removed, value }) => {
        const text = value.replace(/^(?=.)/gm, added ? "+ " : removed ? "− " : "  ");
        return added ? <ins>{text}</ins> : removed ? <del>{text}</del> : text;
      })}
    </span>
  );
}

/** The queries and groups that a change of this subject reaches. */
function Readers({ subject }: { subject: string }) {
  const topic = topicOf(subject);
  const { sql } = useSession();
  const catalog = useDetail<SqlCatalog>(sql && topic ? "sql/queries" : null, 10_000);
  const groups = useDetail<Groups>(topic ? withQuery("groups", { topic }) : null, 5000);
  const queries = queriesOf(catalog).filter((q) => topicsOf(q.sources, catalog).includes(topic!));
  const others = groups?.rows.filter((g) => !queries.some((q) => q.consumerGroupId === g.name)) ?? [];
  if (!topic) return null;
  return (
    <Facts
      of={{
        Topic: <a href={link("topics", topic)}>{topic}</a>,
        "Read by":
          queries.length + others.length === 0
            ? groups && (catalog || !sql)
              ? "no query and no group that you may see"
              : unknown
            : [
                queries.map((q) => (
                  <a class="tag" href={withQuery("sql", { tab: "queries", open: q.id })}>
                    {q.id}
                  </a>
                )),
                others.map((g) => (
                  <a class="tag" href={link("groups", g.name)}>
                    {g.name}
                  </a>
                )),
              ],
      }}
    />
  );
}

/** The registry's messages are sentences, or near-JSON with a `description`. */
const sentenceOf = (message: string) => /description:\s*['"](.*?)['"],\s*additionalInfo/.exec(message)?.[1] ?? message;

export function Register({ name = "", latest, close }: Close & { name?: string; latest?: Version }) {
  const { read_only } = useSession();
  const [form, bind] = useFields({
    name,
    type: latest?.schemaType ?? "AVRO",
    text: latest ? textOf(latest) : "",
    references: latest?.references?.map((r) => `${r.name}=${r.subject}@${r.version}`).join(" ") ?? "",
  });
  const [checked, setChecked] = useState<{ is_compatible: boolean; messages?: string[]; text: string }>();
  const references = form.references.split(/\s+/).filter(Boolean);
  const body = {
    schema: form.text,
    schemaType: form.type,
    references: references
      .map((text) => /^(.*)=(.*)@(\d+)$/.exec(text) ?? [])
      .map(([, name, subject, version]) => ({ name, subject, version: version && readData(version) })),
  };
  const check = async () =>
    setChecked({ ...(await call<any>("POST", pathOf("subjects", form.name, "/check"), { body })), text: form.text });
  const format = { AVRO: "--avro", PROTOBUF: "--protobuf" }[form.type] ?? "--json-schema";
  const register = () =>
    change<{ id: number }>("POST", pathOf("subjects", form.name, "/versions"), body).then(
      ({ id }) => (go(link("schemas", form.name)), announce(`The schema has the id ${id}.`)),
      // The registry's refusal quotes the whole old schema, and its check has the same reasons one by one.
      (error) => (/incompatible/i.test(error.message) ? check().then(() => "stay") : Promise.reject(error)),
    );
  return (
    <Form
      title={latest ? "A new version" : "Register a schema"}
      verb={read_only ? "Check" : "Register"}
      wide
      close={close}
      submit={read_only ? () => check().then(() => "stay") : register}
      others={read_only ? {} : { Check: check }}
      command={piped(
        form.text,
        command(
          "schema",
          read_only ? "check" : "register",
          named(form.name || "SUBJECT"),
          "-",
          format,
          references.flatMap((r) => ["--reference", r]),
        ),
      )}
    >
      {!latest && (
        <div class="pair">
          <Field label="Subject" required placeholder="TOPIC-value" {...bind("name")} />
          <Field label="Format" options={types} {...bind("type")} />
        </div>
      )}
      <Editor
        key={form.type}
        label="Schema"
        language={form.type === "PROTOBUF" ? "text" : "json"}
        text={form.text}
        setText={bind("text").set}
      />
      <Field label="References" placeholder="NAME=SUBJECT@VERSION" {...bind("references")} />
      {latest && <Readers subject={name} />}
      {checked?.text === form.text && (
        <Notice tone={checked.is_compatible ? "" : "bad"}>
          <State is={checked.is_compatible ? "compatible" : "incompatible"} />
          {checked.messages
            ?.filter((m) => !/^\{(oldSchema|validateFields|compatibility)/.test(m))
            .map((message) => (
              <p>{sentenceOf(message)}</p>
            ))}
        </Notice>
      )}
    </Form>
  );
}

export function Subject({ name }: { name: string }) {
  const found = usePoll<Versions>(pathOf("subjects", name), 10_000);
  const versions = found.data?.versions ?? [];
  const chosen = +param("version") || versions.at(-1);
  const shown = useVersion(name, chosen);
  const other = versions.find((version) => version === +param("diff") && version !== chosen);
  const earlier = useVersion(name, other).data;
  const remove = (close: () => void) => (
    <Form
      title={`Delete version ${chosen}`}
      verb="Delete"
      confirm={name}
      close={close}
      command={command("schema", "delete", named(name), "--version", `${chosen}`)}
      submit={() =>
        change("DELETE", pathOf("subjects", name, `/versions/${chosen}`)).then(() =>
          go(versions.length > 1 ? here({ version: "" }) : "schemas"),
        )
      }
    >
      <p>Records that were written with it stay readable.</p>
    </Form>
  );
  const text = shown.data && textOf(shown.data);
  return (
    <>
      <Failure of={found.error ? found : shown} />
      {shown.data && text && (
        <>
          <div class="bar">
            <select aria-label="Version" value={chosen} onChange={(e) => go(here({ version: e.currentTarget.value }))}>
              {versions.toReversed().map((version) => (
                <option value={version}>Version {version}</option>
              ))}
            </select>
            <span class="dim">id {shown.data.id}</span>
            {versions.length > 1 && (
              <select aria-label="Compare with" value={other ?? ""} onChange={(e) => go(here({ diff: e.currentTarget.value }))}>
                <option value="">No comparison</option>
                {versions
                  .toReversed()
                  .map((version) => version !== chosen && <option value={version}>Difference from version {version}</option>)}
              </select>
            )}
            {shown.data.references?.map((r) => (
              <a class="tag" title={r.name} href={link("schemas", r.subject, { version: r.version })}>
                uses {r.subject} {r.version}
              </a>
            ))}
            <span class="actions">
              <Copy text={text} />
              <Action label="Delete this version" kind="plain" form={remove} />
            </span>
          </div>
          <pre class="data schema" tabIndex={0}>
            {earlier ? (
              <Difference from={textOf(earlier)} to={text} />
            ) : shown.data.schemaType === "PROTOBUF" ? (
              text
            ) : (
              <JsonText text={text} />
            )}
          </pre>
        </>
      )}
    </>
  );
}

function Level({ name, level, close }: Close & { name: string; level: string }) {
  const [compatibility, set] = useState(level);
  return (
    <Form
      title="Compatibility"
      verb="Set"
      close={close}
      command={command("schema", "config", named(name), "--set", compatibility)}
      submit={() => change("PUT", pathOf("subjects", name, "/level"), { compatibility })}
    >
      <Field
        label="Level"
        options={levels}
        value={compatibility}
        set={set}
        hint="Backward: the new schema reads old records. Forward: the old schema reads new records. Transitive: all versions count."
      />
    </Form>
  );
}

export function SubjectPage({ name }: { name: string }) {
  const subject = usePoll<Versions>(pathOf("subjects", name), 10_000).data;
  const latest = useVersion(name, subject?.versions.at(-1)).data;
  const remove = (close: () => void) => (
    <Form
      title="Delete the subject"
      verb="Delete"
      confirm={name}
      close={close}
      command={command("schema", "delete", named(name))}
      submit={() => change("DELETE", pathOf("subjects", name)).then(() => go("schemas"))}
    >
      <p>Records that were written with its schemas stay readable.</p>
    </Form>
  );
  return (
    <Page
      title={name}
      parent="Schemas"
      figures={
        subject && {
          Format: latest ? types[latest.schemaType ?? "AVRO"] : unknown,
          Versions: count(subject.versions.length),
          "Latest id": latest?.id ?? unknown,
          Compatibility: subject.level?.toLowerCase() ?? unknown,
        }
      }
      actions={
        subject && (
          <>
            <Action
              label="Compatibility"
              form={(close) => <Level name={name} level={subject.level ?? levels[0]} close={close} />}
            />
            <Action label="Delete" form={remove} />
            {latest && (
              <Action
                label="New version"
                kind="primary"
                harmless
                form={(close) => <Register name={name} latest={latest} close={close} />}
              />
            )}
          </>
        )
      }
    >
      {subject && <Readers subject={name} />}
      <Subject name={name} />
    </Page>
  );
}

export function Schemas() {
  const list = useListing<Listed<{ name: string; version?: number; id?: number; type?: string }> & { subjects: number }>(
    "subjects",
  );
  return (
    <Page
      title="Schemas"
      figures={{ Subjects: count(list.data?.subjects) }}
      actions={<Action label="Register a schema" kind="primary" form={(close) => <Register close={close} />} />}
    >
      <div class="bar">
        <Search label="Search subjects" />
      </div>
      <Listing
        label="Subjects"
        of={list}
        empty={<Nothing of="subjects" />}
        columns={[
          { title: "Subject", sort: "name", cell: (s) => <RowLink href={link("schemas", s.name)}>{s.name}</RowLink> },
          { title: "Format", width: 140, cell: (s) => types[s.type!] ?? unknown },
          { title: "Latest version", width: 120, number: true, cell: (s) => count(s.version) },
          { title: "Id", width: 100, number: true, cell: (s) => s.id ?? unknown },
        ]}
      />
    </Page>
  );
}
