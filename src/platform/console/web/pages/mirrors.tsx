// Mirrors: how far each topic is behind its source, and the planned switch.
import type { ComponentChildren as Children } from "preact";
import { useEffect, useState } from "preact/hooks";
import { attempts, change, pathOf, refresh, usePoll, writeJson } from "../lib/api";
import { command, count, duration, named, option, plural, sum } from "../lib/format";
import { link } from "../lib/location";
import type { Mirror } from "../lib/shapes";
import { Action, Check, type Close, Field, Form, useFields } from "../parts/form";
import { Empty, Failure, Notice, Page, State } from "../parts/layout";
import { RowLink, Table } from "../parts/table";

const useMirrors = () => usePoll<Mirror[]>("mirrors");
const copiesOf = (mirror: Mirror) => mirror.topics.filter((topic) => !topic.ended);
const lagOf = (mirror: Mirror) => count(copiesOf(mirror).length > 0 ? sum(copiesOf(mirror).map((topic) => topic.lag)) : null);
const problemsOf = ({ problem, topics }: Mirror) => [
  ...(problem ? [problem] : []),
  ...topics.filter((topic) => topic.problem).map((topic) => `${topic.name}: ${topic.problem}`),
];

/** A mirror is "following" only if all its topics are. */
function stateOf(mirror: Mirror) {
  if (mirror.problem || copiesOf(mirror).some((topic) => topic.problem)) return "failing";
  const others = copiesOf(mirror).filter((topic) => topic.state !== mirror.state);
  if (mirror.state !== "following" || others.length === 0) return mirror.state;
  return `${plural(others.filter((topic) => topic.state === others[0].state).length, "topic")} ${others[0].state}`;
}

export function Mirrors() {
  const mirrors = useMirrors();
  return (
    <Page title="Mirrors">
      <Failure of={mirrors} />
      {mirrors.data?.map(
        (m) =>
          problemsOf(m).length > 0 && (
            <Notice tone="warn">
              <a href={link("mirrors", m.name)}>{m.name}</a>: {problemsOf(m)[0]}
            </Notice>
          ),
      )}
      <Table
        label="Mirrors"
        rows={mirrors.data}
        empty={
          <>
            There are no mirrors. <code>millrace mirror create</code> copies another cluster's topics with their offsets.
          </>
        }
        columns={[
          { title: "Mirror", cell: (m) => <RowLink href={link("mirrors", m.name)}>{m.name}</RowLink> },
          { title: "Source", minor: true, cell: (m) => m.source },
          { title: "State", width: 140, cell: (m) => <State is={stateOf(m)} /> },
          { title: "Topics", width: 80, number: true, minor: true, cell: (m) => count(m.topics.length) },
          { title: "Lag", width: 110, number: true, cell: lagOf },
        ]}
      />
    </Page>
  );
}

const topicsField = { label: "Topics", placeholder: "all", hint: "A regular expression that matches their whole names." };

function Change({ name, verb, close, children }: Close & { name: string; verb: string; children: Children }) {
  const [form, bind] = useFields({ topics: "" });
  const word = verb.toLowerCase();
  return (
    <Form
      title={`${verb} the mirror`}
      verb={verb}
      close={close}
      submit={() => change("POST", pathOf("mirrors", name, `/${word}`), form)}
      command={command("mirror", word, named(name), option("--topics", form.topics))}
    >
      <p>{children}</p>
      <Field {...topicsField} {...bind("topics")} />
    </Form>
  );
}

function Promotion({ name, close }: Close & { name: string }) {
  const [form, bind] = useFields({ topics: "" });
  const [comparesRecords, setComparesRecords] = useState(true);
  const [comparesUsers, setComparesUsers] = useState(true);
  const [comparing, setComparing] = useState("");
  // Cancel must not leave a comparison running that ends in the promotion.
  const [running] = useState(() => new AbortController());
  useEffect(() => () => running.abort(), []);
  const body = { ...form, no_verify: !comparesRecords, ignore_users: !comparesUsers };
  const show = (lines: { comparing?: string }[]) => setComparing(lines.at(-1)?.comparing ?? "");
  const submit = () =>
    attempts
      .stream(writeJson([name, body]), pathOf("mirrors", name, "/promote"), body, show, running.signal)
      .finally(() => (setComparing(""), refresh()));
  const flags = [!comparesRecords && "--no-verify", !comparesUsers && "--ignore-users"] as const;
  return (
    <Form
      title="Promote the mirror"
      verb="Promote"
      close={close}
      confirm={name}
      submit={submit}
      command={command("mirror", "promote", named(name), option("--topics", form.topics), ...flags)}
    >
      <p>
        Stop the producers and consumers of the source first. When everything is copied, the topics become writable and no longer
        follow the source.
      </p>
      <Field {...topicsField} {...bind("topics")} />
      <Check checked={comparesRecords} set={setComparesRecords}>
        Compare all records first
      </Check>
      <Check checked={comparesUsers} set={setComparesUsers}>
        Require the same users in both clusters
      </Check>
      {comparing && <Notice>Comparing {comparing}. Keep this form open until the comparison has ended.</Notice>}
    </Form>
  );
}

const effects = {
  Pause: "Nothing is copied until you resume. A topic stops if the source deletes records that are not yet copied.",
  Resume: "Copying continues, and a promotion that is still waiting is cancelled.",
};

export function MirrorPage({ name }: { name: string }) {
  const mirrors = useMirrors();
  const mirror = mirrors.data?.find((m) => m.name === name);
  const actions = Object.entries(effects).map(([verb, effect]) => (
    <Action
      label={verb}
      form={(close) => (
        <Change name={name} verb={verb} close={close}>
          {effect}
        </Change>
      )}
    />
  ));
  actions.push(<Action label="Promote" form={(close) => <Promotion name={name} close={close} />} />);
  return (
    <Page
      title={name}
      parent="Mirrors"
      badge={mirror && <State is={stateOf(mirror)} />}
      actions={mirror && actions}
      figures={mirror && { Source: mirror.source, Topics: count(mirror.topics.length), Lag: lagOf(mirror) }}
    >
      <Failure of={mirrors} />
      {mirror &&
        problemsOf(mirror)
          .slice(0, 5)
          .map((problem) => <Notice tone="bad">{problem}</Notice>)}
      {mirror?.notes.slice(-5).map((note) => (
        <Notice>{note}</Notice>
      ))}
      {mirrors.data && !mirror ? (
        <Empty>There is no mirror of this name.</Empty>
      ) : (
        <Table
          label="Topics"
          rows={mirror?.topics.toSorted((a, b) => +!a.problem - +!b.problem)}
          empty="The source has no topics that match."
          columns={[
            { title: "Topic", cell: (t) => <RowLink href={link("topics", t.name)}>{t.name}</RowLink> },
            { title: "State", width: 120, cell: (t) => <State is={t.state} /> },
            { title: "Partitions", width: 90, number: true, minor: true, cell: (t) => count(t.partitions) },
            { title: "Lag", width: 110, number: true, cell: (t) => count(t.lag) },
            { title: "Behind", width: 90, number: true, minor: true, cell: (t) => duration(t.lag_ms) },
            { title: "Problem", minor: true, cell: (t) => t.problem },
          ]}
        />
      )}
    </Page>
  );
}
