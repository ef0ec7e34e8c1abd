// The list of topics, and one topic.
import { change, pathOf, usePoll, withQuery } from "../lib/api";
import { bytes, command, count, named, option, plainSetting, plural, rate, setting, sum, unknown } from "../lib/format";
import { go, link, param } from "../lib/location";
import { type Groups, type Listed, type Topic, type TopicRow, useSession } from "../lib/shapes";
import { Action, type Close, Field, Form, pairsOf, useFields } from "../parts/form";
import { Empty, Failure, Nothing, Notice, Page, Search, State, Switch, Tabs } from "../parts/layout";
import { SettingButton, Settings } from "../parts/settings";
import { Listing, RowLink, Table, phone, useListing } from "../parts/table";
import { Chart } from "../parts/widgets";
import { Acls } from "./access";
import { Branch, RestoreAction, useStoreStatus } from "./backups";
import { GroupTable } from "./groups";
import { Import, Produce } from "./produce";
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

const useSubjects = () => usePoll<string[]>(useSession().registry && "subjects?names=true", 10_000);

function Create({ close }: Close) {
  const [form, bind] = useFields({ name: "", partitions: "", replicas: "", configs: "" });
  const configs = pairsOf(form.configs).map(([key, value]) => [key, plainSetting(key, value.trim())]);
  const body = { partitions: form.partitions, replicas: form.replicas, configs: Object.fromEntries(configs) };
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
        option("-p", form.partitions),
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
  const subjects = new Set(useSubjects().data);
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
          <RestoreAction />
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

function AddPartitions({ topic, close }: Close & { topic: Topic }) {
  const [form, bind] = useFields({ partitions: String(topic.partitions.length + 1) });
  return (
    <Form
      title="Add partitions"
      verb="Add"
      close={close}
      submit={() => change("POST", pathOf("topics", topic.name, "/partitions"), form)}
      command={command("topic", "add-partitions", named(topic.name), "-p", form.partitions)}
    >
      <p>Keys will go to other partitions than before, and the number cannot be lowered again.</p>
      <Field label="New total" required {...bind("partitions")} />
    </Form>
  );
}

/** The offsets of these partitions that come before `limit`. */
const offsetsIn = (partitions: Topic["partitions"], limit = Infinity) =>
  sum(partitions.map((p) => Math.max(Math.min(sum([p.end]), limit) - sum([p.start]), 0)));

const Deletion = ({ of, limit }: { of: Topic["partitions"]; limit?: number }) => (
  <Notice tone="warn">
    {of.some((p) => p.start === null || p.end === null)
      ? "A partition does not answer, so the number of records is not known."
      : `This deletes up to ${plural(offsetsIn(of, limit), "record")}, and cannot be undone.`}
  </Notice>
);

function Trim({ topic: { name, partitions }, close }: Close & { topic: Topic }) {
  const [form, bind] = useFields({ partition: "", offset: "" });
  const chosen = partitions.filter((p) => !form.partition.trim() || p.id === +form.partition);
  return (
    <Form
      title="Delete the oldest records"
      verb="Delete records"
      confirm={name}
      close={close}
      submit={() => change("POST", pathOf("topics", name, "/trim"), form)}
      command={command(
        "topic",
        "delete-records",
        named(name),
        option("--partition", form.partition),
        "--before",
        form.offset || "end",
      )}
    >
      <div class="pair">
        <Field label="Partition" placeholder="all" {...bind("partition")} />
        <Field label="Before the offset" placeholder="the end: all records" {...bind("offset")} />
      </div>
      <Deletion of={chosen} limit={/^\s*\d+\s*$/.test(form.offset) ? +form.offset : Infinity} />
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
  const subjects = useSubjects();
  const { registry } = useSession();
  const topic = found.data;
  const store = useStoreStatus(name);
  const uploaded = store?.remote_bytes != null;
  const own = ["value", "key"].filter((part) => subjects.data?.includes(`${name}-${part}`));
  const partitions = topic?.partitions ?? [];
  const known = partitions.filter((p) => p.start !== null && p.end !== null);
  const remove = (close: () => void) => (
    <Form
      title="Delete the topic"
      verb="Delete"
      confirm={name}
      close={close}
      command={command("topic", "delete", named(name))}
      submit={() => change("DELETE", pathOf("topics", name)).then(() => go("topics"))}
    >
      <Deletion of={partitions} />
    </Form>
  );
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
        {!subjects.error && (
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
        </>
      }
      actions={
        topic && (
          <>
            <a href={withQuery("flow", { around: `topic:${name}` })}>Show in the flow</a>
            <Action label="Import" form={(close) => <Import topic={topic} close={close} />} />
            {uploaded && <Action label="Branch" form={(close) => <Branch name={name} close={close} />} />}
            <Action label="Delete" form={remove} />
            <Action label="Produce" kind="primary" form={(close) => <Produce topic={topic} close={close} />} />
          </>
        )
      }
      figures={
        topic && {
          Partitions: count(partitions.length),
          Replicas: count(partitions[0]?.replicas.length),
          Offsets: count(known.length === partitions.length ? offsetsIn(known) : null),
          Size: bytes(partitions.some((p) => p.bytes !== null) ? sum(partitions.map((p) => p.bytes)) : null),
          ...(uploaded && { "In the object store": bytes(store.remote_bytes) }),
          Written: rate(topic.rate),
          Retention: (
            <SettingButton
              topic={name}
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
            Groups: () => <Readers name={name} />,
            Schema: schema,
            Config: () => <Settings path={pathOf("topics", name, "/config")} topic={name} />,
            ACLs: () => <Acls topic={name} />,
          }}
        />
      )}
    </Page>
  );
}
