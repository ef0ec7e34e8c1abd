// The list of topics, and one topic.
import { useState } from "preact/hooks";
import { type Long, change, pathOf, readData, useDetail, usePoll, withQuery } from "../lib/api";
import {
  bytes,
  command,
  count,
  named,
  numberProblem,
  option,
  plainNumber,
  plainSetting,
  plural,
  rate,
  setting,
  sum,
  unknown,
} from "../lib/format";
import { go, link, param } from "../lib/location";
import { type Groups, type Listed, type Mirror, type Topic, type TopicRow, topicPath, useSession } from "../lib/shapes";
import { Action, Check, type Close, Field, Form, pairsOf, useFields, useSeen } from "../parts/form";
import { Empty, Failure, Nothing, Notice, Page, Search, State, Switch, Tabs } from "../parts/layout";
import { SettingButton, Settings } from "../parts/settings";
import { Listing, RowLink, Table, phone, useListing } from "../parts/table";
import { Chart } from "../parts/widgets";
import { Acls } from "./access";
import { Branch, useStoreStatus } from "./backups";
import { Producers } from "./clients";
import { GroupTable } from "./groups";
import { Import } from "./import";
import { Produce } from "./produce";
import { Records } from "./records";
import { Register, Subject } from "./schemas";

function retentionOf(topic: Pick<TopicRow, "retention.ms" | "cleanup.policy"> = {}) {
  const policy = topic["cleanup.policy"] ?? "";
  const parts = [
    policy.includes("compact") && "compacted",
    policy.includes("delete") && setting(".ms", topic["retention.ms"] ?? ""),
  ];
  return parts.filter(Boolean).join(", ") || unknown;
}

const useSubjectsPath = () => useSession().registry && "subjects?names=true";

function Create({ close }: Close) {
  const [form, bind] = useFields({ name: "", partitions: "", replicas: "", configs: "" });
  const configs = pairsOf(form.configs).map(([key, value]) => [key, plainSetting(key, value.trim())]);
  const body = { partitions: plainNumber(form.partitions), replicas: form.replicas, configs: Object.fromEntries(configs) };
  return (
    <Form
      title="Create a topic"
      verb="Create"
      close={close}
      submit={() => change("POST", pathOf("topics", form.name), body).then(() => go(link("topics", form.name)))}
      command={command(
        "topic",
        "create",
        named(form.name || "NAME"),
        option("-p", body.partitions),
        option("-r", form.replicas),
        configs.flatMap((pair) => ["-c", pair.join("=")]),
      )}
    >
      <Field label="Name" required {...bind("name")} />
      <div class="pair">
        <Field label="Partitions" placeholder="the broker's default" {...bind("partitions")} />
        <Field label="Replicas" placeholder="the broker's default" {...bind("replicas")} />
      </div>
      <Field label="Settings" lines={3} placeholder={"retention.ms=7 days\ncleanup.policy=compact"} {...bind("configs")} />
    </Form>
  );
}

export function Topics() {
  const list = useListing<Listed<TopicRow> & Record<"topics" | "hidden" | "partitions" | "bytes" | "rate", number>>("topics", {
    internal: param("internal"),
  });
  const subjects = new Set(useDetail<string[]>(useSubjectsPath(), 10_000));
  const schemaLinks = (topic: string) =>
    ["key", "value"].map(
      (part) =>
        subjects.has(`${topic}-${part}`) && (
          <a class="tag" href={link("schemas", `${topic}-${part}`)}>
            {part}
          </a>
        ),
    );
  const { data } = list;
  return (
    <Page
      title="Topics"
      actions={
        <>
          <a href="backups">Restore a topic</a>
          <Action label="Create a topic" kind="primary" form={(close) => <Create close={close} />} />
        </>
      }
      figures={{
        Topics: count(data?.topics),
        Partitions: count(data?.partitions),
        Size: bytes(data?.bytes),
        Written: rate(data?.rate),
      }}
    >
      <div class="bar">
        <Search label="Search topics" />
        <Switch name="internal">Show internal topics{data?.hidden ? ` (${count(data.hidden)})` : ""}</Switch>
      </div>
      <Listing
        label="Topics"
        of={list}
        empty={<Nothing of="topics" />}
        columns={[
          { title: "Name", sort: "name", cell: (t) => <RowLink href={link("topics", t.name)}>{t.name}</RowLink> },
          { title: "State", sort: "trouble", width: phone.matches ? 84 : 130, cell: (t) => <State is={t.trouble || "ok"} /> },
          { minor: true, title: "Partitions", sort: "partitions", width: 96, number: true, cell: (t) => count(t.partitions) },
          { minor: true, title: "Replicas", width: 74, number: true, cell: (t) => t.replicas },
          {
            title: "Size",
            sort: "bytes",
            width: 84,
            number: true,
            cell: (t) => <span title={`${count(t.bytes)} bytes in one replica`}>{bytes(t.bytes)}</span>,
          },
          { minor: true, title: "Written", sort: "rate", width: 84, number: true, cell: (t) => rate(t.rate) },
          { minor: true, title: "Readers", sort: "readers", width: 84, number: true, cell: (t) => count(t.readers) },
          { minor: true, title: "Retention", width: 130, cell: retentionOf },
          { minor: true, title: "Schema", width: 100, cell: (t) => schemaLinks(t.name) },
        ]}
      />
    </Page>
  );
}

function AddPartitions({ close, ...shown }: Close & { topic: Topic }) {
  const topic = useSeen(shown.topic);
  const [form, bind] = useFields({ partitions: String(topic.partitions.length + 1) });
  return (
    <Form
      title="Add partitions"
      verb="Add"
      close={close}
      submit={() => change("POST", topicPath(topic, "/partitions"), { partitions: plainNumber(form.partitions) })}
      command={command("topic", "add-partitions", named(topic.name), "-p", plainNumber(form.partitions))}
    >
      <p>Keys will go to other partitions than before, and the number cannot be lowered again.</p>
      <Field label="New total" required {...bind("partitions")} />
    </Form>
  );
}

/** The offsets of these partitions that come before `limit`. */
const offsetsIn = (partitions: Topic["partitions"], limit = Infinity) =>
  sum(
    partitions.map(({ start, end }) =>
      start === null || end === null ? null : Math.max(Math.min(+String(end), limit) - +String(start), 0),
    ),
  );

/** Without a `limit`, all records go, also those that arrive later. */
function Deletion({ of, limit }: { of: Topic["partitions"]; limit?: number }) {
  const offsets = offsetsIn(of, limit);
  return (
    <Notice tone="warn">
      {offsets === null
        ? "A partition does not answer, so the number of records is not known."
        : `This deletes up to ${plural(offsets, "record")}${limit === undefined ? " and all that arrive until then" : ""}, and cannot be undone.`}
    </Notice>
  );
}

/** Records that arrive while the form is open are not in its count, and stay. */
function Trim({ close, ...shown }: Close & { topic: Topic }) {
  const topic = useSeen(shown.topic);
  const [form, bind] = useFields({ partition: "", offset: "" });
  const [partition, offset] = [plainNumber(form.partition), plainNumber(form.offset)];
  const chosen = topic.partitions.filter((p) => !partition || `${p.id}` === partition);
  const isBeyond = (end: Long | null) => end !== null && BigInt(offset) > BigInt(String(end));
  const badPartition = chosen.length === 0 ? `Type a number from 0 to ${topic.partitions.length - 1}.` : undefined;
  const badOffset =
    numberProblem(offset) ??
    (!offset || badPartition
      ? undefined
      : chosen.length > 1
        ? "An offset needs a partition."
        : isBeyond(chosen[0].end)
          ? `The partition ends at offset ${count(chosen[0].end)}.`
          : undefined);
  const isValid = !badPartition && !badOffset;
  const before = () => chosen.map((p) => ({ partition: p.id, offset: offset ? readData(offset) : p.end }));
  return (
    <Form
      title="Delete the oldest records"
      verb="Delete records"
      confirm={topic.name}
      close={close}
      disabled={!isValid || offsetsIn(chosen) === null}
      submit={() => change("POST", topicPath(topic, "/trim"), { before: before() })}
      command={command(
        "topic",
        "delete-records",
        named(topic.name),
        option("--partition", partition),
        "--before",
        offset || "end",
        "--yes",
      )}
    >
      <div class="pair">
        <Field label="Partition" placeholder="all" problem={badPartition} {...bind("partition")} />
        <Field label="Before the offset" placeholder="the end: all records" problem={badOffset} {...bind("offset")} />
      </div>
      {isValid && <Deletion of={chosen} limit={offset ? +offset : Infinity} />}
    </Form>
  );
}

function Delete({ topic, close }: Close & { topic: Topic }) {
  const seen = useSeen(topic);
  const [takesLater, setTakesLater] = useState(false);
  const body = takesLater ? {} : { ends: seen.partitions.map((p) => p.end) };
  return (
    <Form
      title="Delete the topic"
      verb="Delete"
      confirm={topic.name}
      close={close}
      command={command("topic", "delete", named(topic.name), "--yes")}
      submit={() => change("DELETE", topicPath(seen), body).then(() => go("topics"))}
    >
      <Deletion of={seen.partitions} limit={takesLater ? undefined : Infinity} />
      <Check checked={takesLater} set={setTakesLater}>
        Also delete records that still arrive
      </Check>
    </Form>
  );
}

const Partitions = ({ topic }: { topic: Topic }) => (
  <>
    <Chart label="Offsets written per second" lines={{ "Written per second": topic.history }} />
    <div class="bar">
      <Action label="Add partitions" form={(close) => <AddPartitions topic={topic} close={close} />} />
      <Action label="Trim" form={(close) => <Trim topic={topic} close={close} />} />
    </div>
    <Table
      label="Partitions"
      rows={topic.partitions}
      columns={[
        {
          title: "Partition",
          width: 90,
          cell: (p) => <RowLink href={link("topics", topic.name, { partition: `${p.id}` })}>{p.id}</RowLink>,
        },
        {
          title: "State",
          cell: (p) => (
            <State is={p.leader === null ? "offline" : p.isr.length < p.replicas.length ? "under-replicated" : "ok"} />
          ),
        },
        { title: "Leader", width: 80, cell: (p) => p.leader ?? unknown },
        { title: "Replicas", cell: (p) => p.replicas.join(", ") },
        { title: "In sync", cell: (p) => p.isr.join(", ") },
        { title: "First offset", number: true, cell: (p) => count(p.start) },
        { title: "Next offset", number: true, cell: (p) => count(p.end) },
        { title: "Size", width: 100, number: true, cell: (p) => bytes(p.bytes) },
      ]}
    />
  </>
);

function Readers({ name }: { name: string }) {
  return (
    <GroupTable of={useListing<Groups>("groups", { topic: name })} empty={<Nothing of="groups with offsets in this topic" />} />
  );
}

export function TopicPage({ name }: { name: string }) {
  const found = usePoll<Topic>(pathOf("topics", name));
  const subjects = usePoll<string[]>(useSubjectsPath(), 10_000);
  const { registry } = useSession();
  const topic = found.data;
  const store = useStoreStatus(found.error ? undefined : topic?.name);
  const mirror = useDetail<Mirror[]>("mirrors", 10_000)?.find((m) =>
    m.topics.some((t) => t.name === name && !t.ended && t.partitions),
  );
  const uploaded = store?.remote_bytes != null;
  const own = ["value", "key"].filter((part) => subjects.data?.includes(`${name}-${part}`));
  const partitions = topic?.partitions ?? [];
  const schema = () =>
    own.length > 0 ? (
      <>
        <div class="bar">
          {own.map((part) => (
            <a href={link("schemas", `${name}-${part}`)}>
              {name}-{part}
            </a>
          ))}
        </div>
        <Subject name={`${name}-${own[0]}`} />
      </>
    ) : (
      <>
        <Failure of={subjects} />
        {!subjects.error && (subjects.data || !registry) && (
          <Empty>
            {registry ? `There is no subject ${name}-value. ` : "The console has no schema registry."}
            {registry && <Action label="Register a schema" form={(close) => <Register name={`${name}-value`} close={close} />} />}
          </Empty>
        )}
      </>
    );
  return (
    <Page
      title={name}
      parent="Topics"
      badge={
        <>
          <State is={topic?.trouble ?? ""} />
          {topic?.masked && <State is="masked" />}
          {mirror && <State is="mirrored" />}
        </>
      }
      actions={
        topic && (
          <>
            <a href={withQuery("flow", { around: `topic:${name}` })}>Show in the flow</a>
            {mirror && <a href={link("mirrors", mirror.name)}>Show its mirror</a>}
            {!mirror && <Action label="Import" form={(close) => <Import topic={topic} close={close} />} />}
            {uploaded && <Action label="Branch" form={(close) => <Branch name={name} close={close} />} />}
            <Action label="Delete" form={(close) => <Delete topic={topic} close={close} />} />
            {!mirror && <Action label="Produce" kind="primary" form={(close) => <Produce topic={topic} close={close} />} />}
          </>
        )
      }
      figures={
        topic && {
          Partitions: count(partitions.length),
          Replicas: count(partitions[0]?.replicas.length),
          Offsets: count(offsetsIn(partitions)),
          Size: bytes(sum(partitions.map((p) => p.bytes))),
          ...(uploaded && { "In the object store": bytes(store.remote_bytes) }),
          Written: rate(topic.rate),
          Retention: (
            <SettingButton
              topic={topic}
              name={topic["cleanup.policy"] === "compact" ? "cleanup.policy" : "retention.ms"}
              label={retentionOf(topic)}
            />
          ),
        }
      }
    >
      <Failure of={found} />
      {store?.problem && <Notice tone="warn">{store.problem}</Notice>}
      {topic && (
        <Tabs
          tabs={{
            Records: () => <Records topic={topic} schemas={own} />,
            Partitions: () => <Partitions topic={topic} />,
            Producers: () => <Producers topic={name} />,
            Groups: () => <Readers name={name} />,
            Schema: schema,
            Config: () => <Settings path={pathOf("topics", name, "/config")} topic={topic} />,
            ACLs: () => <Acls topic={name} />,
          }}
        />
      )}
    </Page>
  );
}
