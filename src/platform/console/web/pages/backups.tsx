// The restore points, the restore of a topic, and branches.
import { change, pathOf, useDetail, usePoll } from "../lib/api";
import { command, count, duration, moment, named, option, time, unknown } from "../lib/format";
import { go, link } from "../lib/location";
import { Action, type Close, Field, Form, useFields } from "../parts/form";
import { Empty, Failure, Notice, Page, announce } from "../parts/layout";
import { Table } from "../parts/table";

interface Points {
  /** Why the cluster makes no restore points. The other members are then missing. */
  disabled?: string;
  /** Their times, the newest first. */
  points: number[];
  now_ms: number;
  problem: string;
}
/** `time_ms` is that of the newest point that has it. */
type DeletedTopic = { name: string; time_ms: number; is_name_taken: boolean };
type Point = { time_ms: number; warning: string };

export const useStoreStatus = (name: string | undefined) =>
  useDetail<{ remote_bytes: number | null; problem: string }>(!!name && pathOf("topics", name, "/store"), 10_000);

export function Branch({ name, close }: Close & { name: string }) {
  const [form, bind] = useFields({ as: `${name}-branch` });
  return (
    <Form
      title="Branch the topic"
      verb="Branch"
      close={close}
      submit={() => change("POST", pathOf("topics", name, "/branch"), form).then(() => go(link("topics", form.as)))}
      command={command("topic", "branch", named(name), named(form.as || "NEW"))}
    >
      <p>The new topic begins with all records that this one has now. Later changes of one do not affect the other.</p>
      <Field label="New topic" required {...bind("as")} />
    </Form>
  );
}

const warningOf = (point: Point) => point.warning && ` Note: ${point.warning}.`;

function Restore({ points, of, close }: Close & { points: number[]; of?: DeletedTopic }) {
  const [form, bind] = useFields({
    name: of?.name ?? "",
    as: of?.is_name_taken ? `${of.name}-restored` : "",
    at: `${of?.time_ms ?? ""}`,
  });
  const as = form.as || form.name;
  const submit = async () => {
    const used = await change<Point>("POST", pathOf("topics", form.name, "/restore"), { as, at_ms: form.at });
    go(link("topics", as));
    announce(`Restored ${form.name} from the point of ${moment(used.time_ms)}.${warningOf(used)}`);
  };
  const at = form.at && new Date(+form.at).toISOString();
  return (
    <Form
      title="Restore a topic"
      verb="Restore"
      close={close}
      submit={submit}
      command={command("topic", "restore", named(form.name || "NAME"), option("--as", form.as), option("--at", at))}
    >
      <Field label="Topic" required {...bind("name")} />
      <Field label="New name" placeholder="the same, if the topic was deleted" {...bind("as")} />
      <Field
        label="Restore point"
        options={{ "": "the newest that has the topic", ...Object.fromEntries(points.map((ms) => [ms, moment(ms)])) }}
        {...bind("at")}
      />
    </Form>
  );
}

const BackUp = ({ close }: Close) => (
  <Form
    title="Back up now"
    verb="Back up"
    close={close}
    submit={() =>
      change<Point>("POST", "backups").then((made) => announce(`Made the point of ${moment(made.time_ms)}.${warningOf(made)}`))
    }
    command={command("backup", "now")}
  >
    <p>This uploads the records that are not in the object store yet, and makes a restore point of the whole cluster.</p>
  </Form>
);

export function Backups() {
  const found = usePoll<Points>("backups", 5000);
  const data = found.data?.disabled ? undefined : found.data;
  const deleted = usePoll<DeletedTopic[]>(!!data && "backups/deleted", 10_000);
  const age = (ms?: number) => (data && ms !== undefined ? `${duration(Math.max(data.now_ms - ms, 0))} ago` : unknown);
  const restore = (label: string, of?: DeletedTopic) => (
    <Action
      key={of?.name}
      label={label}
      kind={of ? "plain" : ""}
      form={(close) => <Restore points={data!.points} of={of} close={close} />}
    />
  );
  return (
    <Page
      title="Backups"
      actions={
        data && (
          <>
            {data.points.length > 0 && restore("Restore a topic")}
            <Action label="Back up now" kind="primary" form={(close) => <BackUp close={close} />} />
          </>
        )
      }
      figures={
        data && {
          "Last point": data.points.length > 0 ? age(data.points[0]) : "none",
          "Oldest point": age(data.points.at(-1)),
          Points: count(data.points.length),
        }
      }
    >
      <Failure of={found} />
      {found.data?.disabled && <Empty>{found.data.disabled}</Empty>}
      {data && (
        <>
          {data.problem && <Notice tone="bad">{data.problem}</Notice>}
          <h2>Deleted topics that can be restored</h2>
          <Failure of={deleted} />
          <Table
            label="Deleted topics"
            rows={deleted.data}
            empty="None."
            columns={[
              {
                title: "Topic",
                cell: (t) => (
                  <>
                    {t.name} {t.is_name_taken && <span class="tag">name in use again</span>}
                  </>
                ),
              },
              { title: "Last point (UTC)", minor: true, width: 176, cell: (t) => time(t.time_ms).slice(0, 19) },
              { title: "Change", width: 100, cell: (t) => restore("Restore", t) },
            ]}
          />
          <h2>Restore points</h2>
          <Table
            label="Restore points"
            rows={data.points}
            empty="No point has been made yet."
            columns={[
              { title: "Time (UTC)", mono: true, width: 210, cell: time },
              { title: "Age", cell: age },
            ]}
          />
        </>
      )}
    </Page>
  );
}
