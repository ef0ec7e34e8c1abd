// The settings of a topic or a broker: changed keys first, each with its unit, source and description.
import { useState } from "preact/hooks";
import { change, usePoll } from "../lib/api";
import { command, named, plainSetting, plural, setting } from "../lib/format";
import { param } from "../lib/location";
import { type Topic, topicPath, useSession } from "../lib/shapes";
import { Action, type Close, Field, Form, Modal, usePreview, useSeen } from "./form";
import { Failure, Notice, Search } from "./layout";
import { Table } from "./table";

interface Setting {
  name: string;
  value: string | null;
  secret: boolean;
  source: string;
  otherwise: { name: string; value: string | null } | null;
  doc: string;
}

/** With `resets`, it removes the topic's own value. */
function EditSetting({ resets, close, ...shown }: Close & { topic: Topic; of: Setting; resets?: boolean }) {
  const [topic, of] = [useSeen(shown.topic), useSeen(shown.of)];
  const [text, setText] = useState(of.value ?? "");
  const value = resets ? null : plainSetting(of.name, text);
  const hasUnit = /\.ms$|bytes/.test(of.name);
  const units = of.name.endsWith("ms") ? "90 min, 12 hours or 2 weeks" : "500 MiB or 2 GB";
  const isUnderstood = !hasUnit || value === null || /^-?\d+$/.test(value);
  const body = { changes: { [of.name]: value } };
  const preview = usePreview<{ deleted: number; segment_ms: string }>(
    topicPath(topic, "/config/preview"),
    isUnderstood ? body : null,
  );
  const deleted = preview.data?.deleted;
  return (
    <Form
      title={of.name}
      verb={resets ? "Use the default" : "Save"}
      close={close}
      disabled={!preview.data}
      confirm={deleted ? topic.name : undefined}
      submit={() => change("PATCH", topicPath(topic, "/config"), { ...body, seen: { [of.name]: of.value } })}
      command={command(
        "topic",
        "alter",
        named(topic.name),
        resets ? ["--unset", of.name] : ["--set", `${of.name}=${value}`],
        !!deleted && "--yes",
      )}
    >
      <p>{of.doc}</p>
      {resets ? (
        of.otherwise && (
          <p>
            Without the topic's own value, {of.otherwise.name} applies: {setting(of.otherwise.name, of.otherwise.value ?? "")}.
          </p>
        )
      ) : (
        <Field
          label="Value"
          value={text}
          set={setText}
          hint={hasUnit && `This is ${setting(of.name, value!)}. You can type a unit, as in ${units}.`}
          problem={isUnderstood ? preview.error : `Type a whole number, or one with a unit, as in ${units}.`}
        />
      )}
      {resets && preview.error && <Notice tone="bad">{preview.error}</Notice>}
      {!!deleted && (
        <Notice tone="warn">
          This deletes up to {plural(deleted, "record")}, and cannot be undone. Brokers delete whole segments within minutes, but
          a record that shares its segment with younger ones stays until they expire too. A segment spans at most{" "}
          {setting("segment.ms", preview.data!.segment_ms)}. Trim deletes records at once.
        </Notice>
      )}
    </Form>
  );
}

/** A button that opens the form of one setting of a topic. */
export function SettingButton({ topic, name, label }: { topic: Topic; name: string; label: string }) {
  const isReadOnly = useSession().read_only;
  return isReadOnly ? (
    label
  ) : (
    <Action label={label} kind="plain" form={(close) => <FetchedSetting topic={topic} name={name} close={close} />} />
  );
}

function FetchedSetting({ topic, name, close }: Close & { topic: Topic; name: string }) {
  const all = usePoll<Setting[]>(topicPath(topic, "/config"), Infinity);
  const of = all.data?.find((s) => s.name === name);
  if (of) return <EditSetting topic={topic} of={of} close={close} />;
  return all.error ? (
    <Modal label={name} close={close}>
      <Failure of={all} />
    </Modal>
  ) : null;
}

/** Only the settings of a `topic` can be edited. */
export function Settings({ path, topic }: { path: string; topic?: Topic }) {
  const all = usePoll<Setting[]>(path, 10_000);
  const rank = (s: Setting) => (s.source === "topic" ? 0 : s.source === "default" ? 2 : 1);
  const rows = all.data
    ?.filter((s) => s.name.includes(param("q")))
    .sort((a, b) => rank(a) - rank(b) || a.name.localeCompare(b.name));
  const shown = (s: Setting) => (s.secret ? "(secret)" : setting(s.name, s.value ?? ""));
  return (
    <>
      <div class="bar">
        <Search label="Search keys" />
      </div>
      <Failure of={all} />
      <Table
        label="Settings"
        rows={rows}
        empty="No key matches."
        columns={[
          { title: "Key", width: 300, mono: true, cell: (s) => (s.source === "default" ? s.name : <b>{s.name}</b>) },
          { title: "Value", width: 170, mono: true, cell: (s) => <span title={s.value ?? ""}>{shown(s)}</span> },
          {
            title: "Source",
            minor: true,
            width: 80,
            cell: (s) => <span class={s.source === "default" ? "dim" : ""}>{s.source}</span>,
          },
          { title: "Description", minor: true, cell: (s) => s.doc },
          topic !== undefined && {
            title: "Change",
            width: 120,
            cell: (s) => (
              <span key={s.name}>
                <Action label="Edit" kind="plain" form={(close) => <EditSetting topic={topic} of={s} close={close} />} />
                {s.source === "topic" && (
                  <Action
                    label="Reset"
                    kind="plain"
                    form={(close) => <EditSetting topic={topic} of={s} resets close={close} />}
                  />
                )}
              </span>
            ),
          },
        ]}
      />
    </>
  );
}
