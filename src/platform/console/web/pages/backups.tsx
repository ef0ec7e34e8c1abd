// Branching a topic, and restoring one.
import { change, pathOf, usePoll } from "../lib/api";
import { command, named, option } from "../lib/format";
import { go, link } from "../lib/location";
import { Action, type Close, Field, Form, useFields } from "../parts/form";

export const useStoreStatus = (name: string) =>
  usePoll<{ remote_bytes: number | null; problem: string }>(pathOf("topics", name, "/store"), 10_000).data;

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

function Restore({ points, close }: Close & { points: number[] }) {
  const [form, bind] = useFields({ name: "", as: "", at: "" });
  const as = form.as || form.name;
  const body = { as, at_ms: form.at ? Date.parse(form.at) : null };
  const times = points.map((ms) => new Date(ms).toISOString());
  return (
    <Form
      title="Restore a topic"
      verb="Restore"
      close={close}
      submit={() => change("POST", pathOf("topics", form.name, "/restore"), body).then(() => go(link("topics", as)))}
      command={command("topic", "restore", named(form.name || "NAME"), option("--as", form.as), option("--at", form.at))}
    >
      <Field label="Topic" required {...bind("name")} />
      <Field label="New name" placeholder="the same, if the topic was deleted" {...bind("as")} />
      <Field
        label="Restore point"
        options={{ "": "the newest that has the topic", ...Object.fromEntries(times.map((time) => [time, time])) }}
        {...bind("at")}
      />
    </Form>
  );
}

export function RestoreAction() {
  const points = usePoll<{ points: number[] }>("restore-points", 30_000).data?.points ?? [];
  return points.length > 0 ? (
    <Action label="Restore a topic" form={(close) => <Restore points={points} close={close} />} />
  ) : null;
}
