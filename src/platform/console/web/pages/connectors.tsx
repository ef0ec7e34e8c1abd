// Connectors, their tasks and errors, and a form that is made from the keys of the plug-in.
import { useState } from "preact/hooks";
import { call, change, pathOf, readData, usePoll, withQuery, writeJson } from "../lib/api";
import {
  command,
  count,
  indented,
  moment,
  named,
  numberProblem,
  piped,
  plainNumber,
  plural,
  secretSetting,
  unknown,
} from "../lib/format";
import { go, link, param, recordLink } from "../lib/location";
import { type Connector, groupOf, healthOf, lagOf, useSession } from "../lib/shapes";
import { Action, Check, type Close, Field, Form, pairsOf, useAttempt, usePreview } from "../parts/form";
import { Facts, Failure, JsonText, Nothing, Notice, Page, Search, State, Tabs, announce } from "../parts/layout";
import { RowLink, Table } from "../parts/table";

type Config = Record<string, string>;
type Described = Connector & { config: Config };
interface Plugin {
  class: string;
  type: string;
  summary?: string;
  guarantee?: string;
  tried?: string;
  example?: string;
}
interface Key {
  name: string;
  type: string;
  required: boolean;
  default_value: string | null;
  documentation: string | null;
  group: string | null;
  allowed_values?: string[];
  older_name?: string;
}

const shortName = (plugin: string | null) => plugin?.split(".").at(-1) ?? unknown;
const kindOf = (plugin: Plugin, all: Plugin[]) =>
  all.some((other) => other !== plugin && shortName(other.class) === shortName(plugin.class))
    ? plugin.class
    : shortName(plugin.class);
const topicLinks = (names: string[]) =>
  names.map((name) => (
    <a class="tag" href={link("topics", name)}>
      {name}
    </a>
  ));
const runningTasks = (c: Connector) => `${c.tasks.filter((t) => t.state === "RUNNING").length} of ${c.tasks.length}`;
const withoutMarkdown = (text: string) => text.replace(/\[([^\]]*)\]\([^)]*\)/g, "$1").replaceAll("`", "");

function Edit({ name: known, config: stored, close }: Close & { name?: string; config?: Config }) {
  const [name, setName] = useState(known ?? "");
  // Only what the user has typed is kept here, so that saving undoes no change that somebody else has made meanwhile.
  const [typed, setConfig] = useState<Config>({});
  const config = { ...stored, ...typed };
  const [further, setFurther] = useState("");
  const [all, setAll] = useState(false);
  const [problems, setProblems] = useState<{ key: string; message: string }[]>();
  const plugin = config["connector.class"] ?? "";
  const plugins = usePoll<Plugin[]>(!known && "plugins", Infinity);
  const entry = plugins.data?.find((p) => p.class === plugin);
  const keys = usePoll<Key[]>(plugin ? pathOf("plugins", plugin) : null, Infinity);
  const set = (key: string) => (value: string) => (
    setConfig((old) => ({ ...old, [key]: value })),
    setProblems((old) => old?.filter((p) => p.key !== key))
  );

  // An empty field means the default, unless the connector has been stored with an empty value.
  const given = [
    ...Object.entries(config).filter(([key, value]) => key !== "name" && (value || stored?.[key] === "")),
    ...pairsOf(further),
  ];
  const body = { config: Object.fromEntries(given) };
  const declared = keys.data?.filter((k) => !k.name.endsWith("*") && !["name", "connector.class"].includes(k.name)) ?? [];
  // While the keys load, every setting would seem undeclared, and its field would be replaced under the user's hands.
  const undeclared = Object.keys(keys.data || keys.error ? config : {}).filter(
    (key) => !["name", "connector.class"].includes(key) && !declared.some((k) => k.name === key),
  );
  const problemOf = (key: string) =>
    problems
      ?.filter((p) => p.key === key)
      .map((p) => p.message)
      .join(" ");
  const shown = declared.filter(
    (k) =>
      all ||
      k.name in config ||
      problemOf(k.name) ||
      (k.required && !(k.older_name! in config)) ||
      (!known && (k.name === "topics" || (k.group === "Plug-in" && !k.default_value && declared.indexOf(k) < 6))),
  );
  const [validated, setValidated] = useState("");
  const validate = async () => {
    setProblems(undefined);
    setValidated("");
    const found = await call<NonNullable<typeof problems>>("POST", pathOf("connectors", name, "/validate"), { body });
    setProblems(found);
    setValidated(found.length ? "" : given.join());
    return found.length === 0;
  };
  const save = async () =>
    (await validate())
      ? change(known ? "PUT" : "POST", pathOf("connectors", name), { ...body, seen: stored }).then(() =>
          go(link("connectors", name)),
        )
      : "stay";
  // The server knows what is secret. Until it has answered, everything may be.
  const shownSettings = usePreview<Config>("plugins/check", plugin ? body : null);
  const words = Object.entries(body.config)
    .filter(([key, value]) => stored?.[key] !== value)
    .flatMap(([key, value]) => ["--set", shownSettings.data?.[key] === value ? `${key}=${value}` : secretSetting(key)]);
  const removed = Object.keys(stored ?? {}).filter((key) => key !== "name" && !(key in body.config));
  return (
    <Form
      title={known ? `Settings of ${known}` : "Create a connector"}
      verb={known ? "Save" : "Create"}
      wide
      close={close}
      disabled={!shownSettings.data && !shownSettings.error}
      submit={save}
      others={{ Validate: validate }}
      command={
        known
          ? command(
              "connect",
              "alter",
              named(name),
              words,
              removed.flatMap((key) => ["--unset", key]),
            )
          : command("connect", "create", "--name", name || "NAME", words)
      }
    >
      <Failure of={plugins.error ? plugins : keys} />
      {!known && (
        <div class="pair">
          <Field label="Name" required value={name} set={setName} />
          <Field
            label="Kind"
            value={plugin}
            set={(value) => setConfig({ "connector.class": value })}
            hint={withoutMarkdown(entry?.summary ?? "")}
            options={{
              "": "Choose…",
              ...Object.fromEntries(plugins.data?.map((p) => [p.class, `${kindOf(p, plugins.data!)} (${p.type})`]) ?? []),
            }}
          />
        </div>
      )}
      {entry?.example && (
        <div>
          <Facts of={{ Guarantee: entry.guarantee, Tests: entry.tried }} />
          <button type="button" onClick={() => setConfig({ ...Object.fromEntries(pairsOf(entry.example!)), ...config })}>
            Fill in the example
          </button>
        </div>
      )}
      {shown.map((k) => {
        const choices = k.type === "BOOLEAN" ? ["true", "false"] : k.allowed_values;
        const value = config[k.name] ?? "";
        return (
          <Field
            key={k.name}
            label={k.name + (k.required ? " (required)" : "")}
            value={value}
            set={set(k.name)}
            placeholder={k.default_value ?? ""}
            type={k.type === "PASSWORD" ? "password" : "text"}
            lines={value.includes("\n") ? 4 : undefined}
            hint={withoutMarkdown(k.documentation ?? "")}
            problem={problemOf(k.name)}
            options={
              choices &&
              Object.fromEntries([...[value, ...choices].map((c) => [c, c]), ["", `default: ${k.default_value ?? "none"}`]])
            }
          />
        );
      })}
      {undeclared.map((key) => (
        <Field key={key} label={key} value={config[key]} set={set(key)} problem={problemOf(key)} />
      ))}
      {plugin && (
        <Check checked={all} set={setAll}>
          Show all {declared.length} keys
        </Check>
      )}
      {plugin && <Field label="Further settings" lines={2} placeholder="transforms=route" value={further} set={setFurther} />}
      {!!problems?.length && (
        <Notice tone="bad">
          {problems.map((p) => (
            <p>
              {p.key && `${p.key}: `}
              {p.message}
            </p>
          ))}
        </Notice>
      )}
      {validated && validated === given.join() && <Notice>The settings are valid.</Notice>}
    </Form>
  );
}

export function Connectors() {
  const list = usePoll<Connector[]>("connectors?topics=true");
  const counted = (test: (c: Connector) => boolean) => count(list.data?.filter(test).length);
  return (
    <Page
      title="Connectors"
      actions={<Action label="Create a connector" kind="primary" form={(close) => <Edit close={close} />} />}
      figures={{
        Sources: counted((c) => c.type === "source"),
        Sinks: counted((c) => c.type === "sink"),
        Running: counted((c) => healthOf(c).state === "running"),
        "Need attention": counted((c) => !!healthOf(c).reason),
      }}
    >
      <div class="bar">
        <Search label="Search connectors" />
      </div>
      <Failure of={list} />
      <Table
        label="Connectors"
        rows={list.data?.filter((c) => c.name.toLowerCase().includes(param("q").toLowerCase()))}
        empty={<Nothing of="connectors" />}
        columns={[
          { title: "Name", cell: (c) => <RowLink href={link("connectors", c.name)}>{c.name}</RowLink> },
          { title: "State", width: 100, cell: (c) => <State is={healthOf(c).state} /> },
          { title: "Lag", width: 84, number: true, cell: (c) => count(lagOf(c)) },
          { title: "Reason or activity", minor: true, width: 340, cell: (c) => healthOf(c).reason ?? c.tasks[0]?.activity },
          { title: "Tasks", minor: true, width: 70, number: true, cell: runningTasks },
          { title: "Kind", minor: true, cell: (c) => shortName(c.class) },
          { title: "Topics", minor: true, cell: (c) => topicLinks(c.topics) },
        ]}
      />
    </Page>
  );
}

/** Both are JSON. */
type StoredOffset = { partition: string; offset: string };

function EditOffset({ name, of, isSink, close }: Close & { name: string; of: StoredOffset; isSink: boolean }) {
  const [text, setText] = useState(isSink ? String(readData(of.offset)?.kafka_offset ?? "") : indented(of.offset));
  let body: unknown;
  try {
    body = {
      offsets: [
        { partition: readData(of.partition), offset: isSink ? { kafka_offset: readData(plainNumber(text)) } : readData(text) },
      ],
    };
  } catch {
    // The field says so.
  }
  const problem = isSink ? numberProblem(text || "none") : body ? undefined : "This is not JSON.";
  return (
    <Form
      title="Change the offset"
      verb="Change"
      confirm={name}
      close={close}
      disabled={!!problem}
      submit={() => change("PATCH", pathOf("connectors", name, "/offsets"), body)}
      command={piped(writeJson(body), command("connect", "offsets", named(name), "--alter", "-"))}
    >
      <p class="mono">{of.partition}</p>
      <Field
        label="Offset"
        lines={isSink ? undefined : 6}
        value={text}
        set={setText}
        hint={
          isSink
            ? "The sink continues with the record at this offset. It never stores the records that it skips."
            : "The source continues after this position."
        }
        problem={problem}
      />
    </Form>
  );
}

function Offsets({ name, connector }: { name: string; connector: Connector }) {
  const offsets = usePoll<StoredOffset[]>(pathOf("connectors", name, "/offsets"));
  const isStopped = connector.state === "STOPPED";
  const reset = (close: () => void) => (
    <Form
      title="Delete all offsets"
      verb="Delete"
      confirm={name}
      close={close}
      submit={() => change("DELETE", pathOf("connectors", name, "/offsets"))}
      command={command("connect", "offsets", named(name), "--reset", "--yes")}
    >
      <p>When the connector is resumed, it starts like a new connector and may repeat all of its work.</p>
    </Form>
  );
  return (
    <>
      <Failure of={offsets} />
      <div class="bar">
        {isStopped ? (
          <Action label="Delete all offsets" form={reset} />
        ) : (
          <span class="dim">Stop the connector to change its offsets.</span>
        )}
      </div>
      <Table
        label="Offsets"
        rows={offsets.data}
        empty="No offset has been stored yet."
        columns={[
          { title: "Partition", mono: true, cell: (o) => <JsonText text={o.partition} /> },
          { title: "Offset", mono: true, cell: (o) => <JsonText text={o.offset} /> },
          isStopped && {
            title: "Change",
            width: 84,
            cell: (o) => (
              <Action
                key={o.partition}
                label="Change"
                kind="plain"
                form={(close) => <EditOffset name={name} of={o} isSink={connector.type === "sink"} close={close} />}
              />
            ),
          },
        ]}
      />
    </>
  );
}

/** An error, in which each record that it names is a link. */
const Trace = ({ text }: { text: string }) => (
  <Notice tone="bad">
    <pre tabIndex={0}>
      {text.split(/(offset \d+ of [\w.-]+-\d+)/).map((piece) => {
        const [, offset, topic, partition] = /^offset (\d+) of ([\w.-]+)-(\d+)$/.exec(piece) ?? [];
        return topic ? <a href={recordLink(topic, partition, offset)}>{piece}</a> : piece;
      })}
    </pre>
  </Notice>
);

function Verify({ name, close }: Close & { name: string }) {
  const [repair, setRepair] = useState(false);
  return (
    <Form
      title="Verify the connector"
      verb="Start"
      close={close}
      submit={() => change("POST", pathOf("connectors", name, "/verification"), { repair })}
      command={command("connect", "verify", named(name), repair && "--repair")}
    >
      <p>This compares the connector's tables with the latest record of each key, while it runs. It reads both in full.</p>
      <Check checked={repair} set={setRepair}>
        Send the keys that differ again
      </Check>
    </Form>
  );
}

function Verification({ name, of: v }: { name: string; of: NonNullable<Connector["verification"]> }) {
  const outcome = {
    RUNNING: "is running",
    EQUAL: `found ${plural(v.equal ?? 0, "equal key")}, and none that differs`,
    DIFFERENT: `found ${plural(v.different ?? 0, "key that differs", "keys that differ")}`,
    INCONCLUSIVE: "could not compare everything",
    FAILED: `has failed: ${v.error?.replace(/\.$/, "")}`,
  }[v.state];
  const forget = (close: () => void) => (
    <Form
      title={v.state === "RUNNING" ? "Cancel the verification" : "Forget the result"}
      verb="Yes"
      close={close}
      submit={() => change("DELETE", pathOf("connectors", name, "/verification"))}
      command={command("connect", "verify", named(name), "--cancel")}
    />
  );
  return (
    <>
      <Notice tone={v.state === "DIFFERENT" ? "bad" : v.state === "FAILED" || v.state === "INCONCLUSIVE" ? "warn" : ""}>
        The verification of {moment(v.time_ms)} {outcome}.{" "}
        {v.repaired !== null &&
          `The repair sent ${plural(v.repaired, "key")} again${v.different ? ", which was not enough" : ""}. `}
        {v.different && v.differences === undefined
          ? "The keys are shown only to users who may read all of the connector's topics. "
          : ""}
        <Action label={v.state === "RUNNING" ? "Cancel it" : "Forget it"} kind="plain" form={forget} />
        {v.notes?.slice(0, 5).map((note) => (
          <p>{note}</p>
        ))}
      </Notice>
      {!!v.differences?.length && (
        <Table
          label="Keys that differ"
          rows={v.differences}
          columns={[
            { title: "Table", cell: (d) => d.table },
            { title: "Key", mono: true, cell: (d) => d.key },
            { title: "Problem", width: 90, cell: (d) => d.problem },
            { title: "Columns", cell: (d) => d.columns?.join(", ") },
          ]}
        />
      )}
    </>
  );
}

export function ConnectorPage({ name }: { name: string }) {
  const found = usePoll<Described>(pathOf("connectors", name), 2000);
  const { attempt, busy, notice } = useAttempt();
  const { read_only } = useSession();
  const c = found.data;
  const button = (verb: string) =>
    !read_only && (
      <button
        disabled={busy}
        title={command("connect", verb.toLowerCase(), named(name))}
        onClick={() => attempt(() => change("POST", pathOf("connectors", name, `/${verb.toLowerCase()}`)))}
      >
        {verb}
      </button>
    );
  const group = c?.type === "sink" ? groupOf({ ...c, name }) : undefined;
  const leftover = group && (
    <>
      The offsets of {name} stay in <a href={link("groups", group)}>the group {group}</a>. Delete it if the connector will not
      return.
    </>
  );
  const remove = (close: () => void) => (
    <Form
      title="Delete the connector"
      verb="Delete"
      confirm={name}
      close={close}
      command={command("connect", "delete", named(name), "--yes")}
      submit={() => change("DELETE", pathOf("connectors", name)).then(() => (go("connectors"), announce(leftover)))}
    >
      <p>Its offsets stay, so a new connector of this name continues where it has stopped.</p>
    </Form>
  );
  return (
    <Page
      title={name}
      parent="Connectors"
      badge={c && <State is={healthOf(c).state} />}
      figures={
        c && {
          Type: c.type ?? unknown,
          Kind: shortName(c.class),
          "Running tasks": runningTasks(c),
          Lag: count(lagOf(c)),
        }
      }
      actions={
        c && (
          <>
            <a href={withQuery("flow", { around: `${c.type}:${name}` })}>Show in the flow</a>
            {button(c.state === "PAUSED" || c.state === "STOPPED" ? "Resume" : "Pause")}
            {c.state !== "STOPPED" && button("Stop")}
            {button("Restart")}
            <Action label="Verify" form={(close) => <Verify name={name} close={close} />} />
            <Action label="Delete" form={remove} />
            <Action label="Edit" kind="primary" form={(close) => <Edit name={name} config={c.config} close={close} />} />
          </>
        )
      }
    >
      <Failure of={found} />
      {notice}
      {c && (
        <Tabs
          tabs={{
            Tasks: () => (
              <>
                {[...new Set([c.trace, ...c.tasks.map((t) => t.trace)])]
                  .filter(Boolean)
                  .slice(0, 3)
                  .map((trace) => (
                    <Trace text={trace!} />
                  ))}
                {["waiting", "skipping"].includes(healthOf(c).state) && <Notice tone="warn">{healthOf(c).reason}</Notice>}
                {c.verification && <Verification name={name} of={c.verification} />}
                <Facts
                  of={{
                    Topics: c.topics.length ? topicLinks(c.topics) : "none used yet",
                    Group: group && <a href={link("groups", group)}>{group}</a>,
                    "Dead letters": c.dead_letters && topicLinks([c.dead_letters]),
                  }}
                />
                <Table
                  label="Tasks"
                  rows={c.tasks}
                  empty="The connector has no tasks."
                  columns={[
                    { title: "Task", width: 80, cell: (t) => t.id },
                    { title: "State", width: 110, cell: (t) => <State is={t.state} /> },
                    { title: "Lag", width: 100, number: true, cell: (t) => count(t.lag) },
                    { title: "Skipped", width: 100, number: true, cell: (t) => count(t.skipped) },
                    { title: "Activity", minor: true, cell: (t) => t.activity },
                    { title: "Worker", minor: true, width: 220, mono: true, cell: (t) => t.worker },
                  ]}
                />
              </>
            ),
            Config: () => (
              <Table
                label="Settings"
                rows={Object.entries(c.config)}
                columns={[
                  { title: "Key", mono: true, cell: ([key]) => key },
                  { title: "Value", mono: true, cell: ([, value]) => value },
                ]}
              />
            ),
            Offsets: () => <Offsets name={name} connector={c} />,
          }}
        />
      )}
    </Page>
  );
}
