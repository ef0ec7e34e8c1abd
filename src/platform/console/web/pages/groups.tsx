// Groups of all types, and one group with the reasons for its lag.
import type { ComponentChildren as Children } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type Long, type Polled, change, pathOf, readData, usePoll } from "../lib/api";
import {
  command,
  count,
  duration,
  named,
  numberProblem,
  parseTime,
  plainNumber,
  rate,
  sum,
  timeExample,
  timeProblem,
  unknown,
} from "../lib/format";
import { go, link, recordLink } from "../lib/location";
import type { GroupRow, Groups, Series } from "../lib/shapes";
import { Action, type Close, Field, Form, useFields, usePreview } from "../parts/form";
import { Failure, Nothing, Notice, Page, Search, State, Tabs } from "../parts/layout";
import { Listing, RowLink, Table, phone, useListing } from "../parts/table";
import { Chart } from "../parts/widgets";

interface Group {
  type: string;
  state: string;
  assignor: string;
  /** The delayed records of a share group. */
  waiting: number;
  trend: number | null;
  growing: boolean;
  history: Series;
  reasons: Record<string, string>;
  members: { id: string; instance: string | null; client: string; host: string; partitions: string[] }[];
  partitions: {
    topic: string;
    partition: number;
    committed: Long | null;
    end: Long | null;
    lag: Long | null;
    lag_ms: number | null;
    client: string;
    produced: number | null;
    consumed: number | null;
    /** Null until the group has been watched for some seconds; empty if it keeps up. */
    reason: string | null;
  }[];
}

/** The group of a SQL query has a long prefix, which would push its name out of a column. */
export const GroupLink = ({ name }: { name: string }) => (
  <RowLink href={link("groups", name)}>{name.replace(/^_confluent-ksql-.*?query_/, "…query_")}</RowLink>
);

export function trendOf({ lag, trend, growing }: Pick<GroupRow, "lag" | "trend" | "growing">) {
  if (growing) return <State is="growing" />;
  if (lag === null || trend === null) return unknown;
  if (lag === 0 || Math.abs(trend) < 0.5) return <span class="dim">{lag === 0 ? "caught up" : "steady"}</span>;
  return trend > 0 ? `↑ ${rate(trend)}` : `↓ at 0 in ${duration(Math.max((lag / -trend) * 1000, 1000))}`;
}

export const GroupTable = ({ of, empty }: { of: Polled<Groups>; empty: Children }) => (
  <>
    {!!of.data?.silent.length && (
      <Notice tone="warn">The groups of broker {of.data.silent.join(", ")} are missing: it does not answer.</Notice>
    )}
    <Listing
      label="Groups"
      of={of}
      empty={empty}
      columns={[
        { title: "Name", sort: "name", cell: (g) => <GroupLink name={g.name} /> },
        {
          minor: true,
          title: "Type",
          width: 90,
          cell: (g) => (g.type === "classic" && g.protocol && g.protocol !== "consumer" ? g.protocol : g.type),
        },
        { minor: true, title: "State", width: 130, cell: (g) => <State is={g.state} /> },
        { minor: true, title: "Members", sort: "members", width: 94, number: true, cell: (g) => count(g.members) },
        { title: "Lag", sort: "lag", width: phone.matches ? 76 : 110, number: true, cell: (g) => count(g.lag) },
        { title: "Trend", sort: "trend", width: phone.matches ? 96 : 140, cell: trendOf },
        {
          minor: true,
          title: "Topics",
          width: 200,
          cell: (g) =>
            g.inputs.map(({ topic }) => (
              <a class="tag" href={link("topics", topic)}>
                {topic}
              </a>
            )),
        },
      ]}
    />
  </>
);

export function GroupsPage() {
  const list = useListing<Groups>("groups");
  const { data } = list;
  return (
    <Page
      title="Groups"
      figures={{
        Groups: count(data?.groups),
        "With members": count(data?.active),
        Empty: count(data && data.groups - data.active),
        "With a lag": count(data?.unmeasured || data?.silent.length ? null : data?.behind),
      }}
    >
      <div class="bar">
        <Search label="Search groups" />
      </div>
      <GroupTable of={list} empty={<Nothing of="groups">One appears when a consumer joins it or commits an offset.</Nothing>} />
    </Page>
  );
}

/** With `skips`, it only moves this partition forward. */
function Reset({ name, group, skips, close }: Close & { name: string; group: Group; skips?: Group["partitions"][0] }) {
  type Row = { topic: string; partition: number; from: Long | null; to: Long; end: Long | null };
  const [form, bind] = useFields({
    to: skips ? "shift" : "earliest",
    topic: skips?.topic ?? "",
    partition: String(skips?.partition ?? ""),
    number: skips ? "1" : "",
    time: "",
  });
  const input = { time: form.time, offset: form.number, shift: form.number }[form.to]?.trim();
  const problem = input && (form.to === "time" ? timeProblem(input) : numberProblem(input, form.to === "shift" && !skips));
  const value = input && (form.to === "time" ? String(parseTime(input)) : plainNumber(input));
  const preview = usePreview<Row[]>(pathOf("groups", name, "/preview"), value === "" || problem ? null : { ...form, value });
  const [typed, setTyped] = useState<Record<string, string>>({});
  useEffect(() => setTyped({}), [form]);
  const placeOf = (row: Row) => `${row.topic}:${row.partition}`;
  const offsetOf = (row: Row) => plainNumber(typed[placeOf(row)] ?? String(row.to));
  const chosen = preview.data?.filter(offsetOf) ?? [];
  const badOffset = chosen.map((row) => numberProblem(offsetOf(row))).find(Boolean);
  const partitions = group.partitions.filter((p) => !form.topic || p.topic === form.topic).map((p) => `${p.partition}`);
  return (
    <Form
      title={skips ? "Skip records" : "Reset offsets"}
      verb={skips ? "Skip" : "Reset"}
      wide
      close={close}
      disabled={chosen.length === 0 || !!badOffset}
      submit={() =>
        change("PUT", pathOf("groups", name, "/offsets"), {
          offsets: chosen.map((row) => ({ ...row, to: readData(offsetOf(row)) })),
        })
      }
      command={command(
        "group",
        "reset-offsets",
        named(name),
        chosen.flatMap((row) => ["--set", `${placeOf(row)}=${offsetOf(row)}`]),
        "--execute",
      )}
    >
      {group.members.length > 0 && <Notice tone="warn">The group has members. Stop its consumers first.</Notice>}
      {skips ? (
        <Field label="Number of offsets" problem={problem} {...bind("number")} />
      ) : (
        <>
          <div class="pair">
            <Field
              label="Topic"
              options={{ "": "All topics", ...Object.fromEntries(group.partitions.map((p) => [p.topic, p.topic])) }}
              value={form.topic}
              set={(topic) => (bind("topic").set(topic), bind("partition").set(""))}
            />
            <Field
              label="Partition"
              options={{ "": "All partitions", ...Object.fromEntries(partitions.map((id) => [id, id])) }}
              {...bind("partition")}
            />
          </div>
          <div class="pair">
            <Field
              label="To"
              options={{
                earliest: "The oldest record",
                latest: "The end",
                time: "A time",
                offset: "An offset",
                shift: "Forward or back by a number of offsets",
              }}
              {...bind("to")}
            />
            {form.to === "time" ? (
              <Field label="Time (UTC)" placeholder={timeExample} problem={problem} {...bind("time")} />
            ) : (
              value !== undefined && (
                <Field label={form.to === "shift" ? "Number of offsets" : "Offset"} problem={problem} {...bind("number")} />
              )
            )}
          </div>
        </>
      )}
      {preview.error && <Notice tone="bad">{preview.error}</Notice>}
      <Table
        label="Preview"
        rows={preview.data}
        columns={[
          { title: "Partition", cell: (r) => `${r.topic}-${r.partition}` },
          { title: "Now", width: 80, number: true, cell: (r) => count(r.from) },
          {
            title: "After",
            number: true,
            cell: (r) => (
              <input
                aria-label={`Offset of ${r.topic}-${r.partition}`}
                inputMode="numeric"
                placeholder="as now"
                value={typed[placeOf(r)] ?? String(r.to)}
                onInput={(e) => setTyped({ ...typed, [placeOf(r)]: e.currentTarget.value })}
              />
            ),
          },
          { title: "End", minor: true, number: true, cell: (r) => count(r.end) },
        ]}
      />
      {badOffset && <Notice tone="bad">{badOffset}</Notice>}
      <p class="dim">You can type an offset for each partition. A partition with an empty field is not changed.</p>
    </Form>
  );
}

const Lags = ({ name, group }: { name: string; group: Group }) => (
  <>
    <Chart label="Lag in offsets" lines={{ Lag: group.history }} />
    {Object.entries(group.reasons).map(([reason, advice]) => (
      <Notice>
        <State is={reason} /> {advice}
      </Notice>
    ))}
    <Table
      label="Partitions"
      rows={group.partitions}
      empty="The group has neither offsets nor assignments."
      columns={[
        {
          title: "Partition",
          cell: (p) => (
            <a href={link("topics", p.topic, { partition: `${p.partition}` })}>
              {p.topic}-{p.partition}
            </a>
          ),
        },
        {
          title: "Reason",
          width: 116,
          cell: (p) =>
            p.end === null ? (
              <State is="unavailable" />
            ) : p.reason === null ? (
              <span class="dim">watching…</span>
            ) : (
              <State is={p.reason || "keeping up"} />
            ),
        },
        { title: "Lag", width: phone.matches ? 60 : 70, number: true, cell: (p) => count(p.lag) },
        {
          minor: true,
          title: "Oldest unread",
          width: 110,
          number: true,
          cell: (p) =>
            p.lag_ms === null ? unknown : <a href={recordLink(p.topic, p.partition, p.committed)}>{duration(p.lag_ms)}</a>,
        },
        { minor: true, title: "Committed", width: 110, number: true, cell: (p) => count(p.committed) },
        { minor: true, title: "End", width: 100, number: true, cell: (p) => count(p.end) },
        { minor: true, title: "Written", width: 76, number: true, cell: (p) => rate(p.produced) },
        { minor: true, title: "Read", width: 76, number: true, cell: (p) => rate(p.consumed) },
        { title: "Client", minor: true, cell: (p) => p.client },
        group.type !== "share" && {
          title: "Change",
          width: 78,
          cell: (p) =>
            !!p.lag && (
              <Action
                key={`${p.topic}-${p.partition}`}
                label="Skip"
                kind="plain"
                form={(close) => <Reset name={name} group={group} skips={p} close={close} />}
              />
            ),
        },
      ]}
    />
  </>
);

export function GroupPage({ name }: { name: string }) {
  const found = usePoll<Group>(pathOf("groups", name));
  const group = found.data;
  const committed = group?.partitions.filter((p) => p.committed !== null) ?? [];
  const lag = committed.length > 0 && !found.error ? sum(committed.map((p) => p.lag)) : null;
  const waits = group?.partitions.flatMap((p) => p.lag_ms ?? []) ?? [];
  const remove = (close: () => void) => (
    <Form
      title="Delete the group"
      verb="Delete"
      confirm={name}
      close={close}
      command={command("group", "delete", named(name), "--yes")}
      submit={() => change("DELETE", pathOf("groups", name)).then(() => go("groups"))}
    >
      <p>Its offsets are deleted. A consumer that joins it later starts as auto.offset.reset says.</p>
    </Form>
  );
  return (
    <Page
      title={name}
      parent="Groups"
      badge={<State is={group?.state ?? ""} />}
      actions={
        group && (
          <>
            <Action label="Delete" form={remove} />
            {group.type !== "share" && (
              <Action label="Reset offsets" form={(close) => <Reset name={name} group={group} close={close} />} />
            )}
          </>
        )
      }
      figures={
        group && {
          Lag: count(lag),
          ...(group.waiting > 0 && { "Of that, delayed": count(group.waiting) }),
          "Oldest unread": duration(waits.length ? Math.max(...waits) : null),
          Trend: trendOf({ ...group, lag }),
          Members: count(group.members.length),
          Type: group.type,
        }
      }
    >
      <Failure of={found} />
      {group && (
        <Tabs
          tabs={{
            Lag: () => <Lags name={name} group={group} />,
            Members: () => (
              <Table
                label="Members"
                rows={group.members}
                empty="The group has no members."
                columns={[
                  { title: "Client", cell: (m) => m.client },
                  { title: "Host", width: 150, cell: (m) => m.host },
                  { title: "Member", mono: true, cell: (m) => m.instance ?? m.id },
                  {
                    title: group.assignor ? `Partitions (${group.assignor})` : "Partitions",
                    cell: (m) => m.partitions.join(", "),
                  },
                ]}
              />
            ),
          }}
        />
      )}
    </Page>
  );
}
