// Brokers and their disks, the quorum, moves of replicas, and transactions.
import { useState } from "preact/hooks";
import { type Long, change, useDetail, usePoll, withQuery } from "../lib/api";
import {
  type Figure,
  byteRateProblem,
  bytes,
  command,
  count,
  duration,
  option,
  plainSetting,
  plural,
  sum,
  time,
  unknown,
} from "../lib/format";
import { here, param, recordLink } from "../lib/location";
import { type Broker, type Cluster, useSession } from "../lib/shapes";
import { Action, type Close, Field, Form, useAttempt, useFields, usePreview } from "../parts/form";
import { Facts, Failure, Notice, Page, Panel, State, Tabs } from "../parts/layout";
import { Settings } from "../parts/settings";
import { RowLink, Table } from "../parts/table";

interface Move {
  topic: string;
  partition: number;
  from: number[];
  to: number[];
  /** Still to copy; only for a move that has begun. */
  bytes?: Figure;
}

const MoveTable = ({ rows, empty }: { rows?: Move[]; empty: string }) => (
  <Table
    label="Moves"
    rows={rows}
    empty={empty}
    columns={[
      { title: "Partition", cell: (m) => `${m.topic}-${m.partition}` },
      { title: "From", minor: true, width: 130, cell: (m) => m.from.join(", ") },
      { title: "To", width: 130, cell: (m) => m.to.join(", ") },
      rows?.[0]?.bytes !== undefined && { title: "To copy", width: 100, number: true, cell: (m) => bytes(m.bytes) },
    ]}
  />
);

/** A drain of `broker`, else a rebalance. */
function Moving({ broker, close }: Close & { broker?: number }) {
  type Plan = {
    digest: string;
    moves: number;
    copies: number;
    rows: Move[];
    brokers: { id: number; replicas: number[]; preferred: number[] }[];
  };
  const { data: plan, error } = usePreview<Plan>("moves/preview", { broker });
  const [limit, setLimit] = useState("");
  const [throttle, badLimit] = [plainSetting("bytes", limit), byteRateProblem(limit)];
  return (
    <Form
      title={broker === undefined ? "Rebalance" : `Drain broker ${broker}`}
      verb="Start"
      wide
      close={close}
      disabled={!plan?.moves || !!badLimit}
      submit={() => change("POST", "moves", { broker, throttle, digest: plan!.digest })}
      command={command("cluster", broker === undefined ? "rebalance" : ["drain", `${broker}`], option("--throttle", throttle))}
    >
      {error && <Notice tone="bad">{error}</Notice>}
      {plan && (
        <>
          <p>
            {plural(plan.moves, "partition")} to change, {plural(plan.copies, "replica")} to copy. The moves continue as long as
            the console runs, and the tab Moves can cancel them.
          </p>
          <Field
            label="Throttle"
            placeholder="no limit"
            hint="How much each broker copies in a second, such as 50 MB."
            problem={badLimit}
            value={limit}
            set={setLimit}
          />
          <Table
            label="Load"
            rows={plan.brokers}
            columns={[
              { title: "Broker", cell: (b) => b.id },
              { title: "Replicas", number: true, cell: (b) => b.replicas.join(" → ") },
              { title: "Preferred leaders", number: true, cell: (b) => b.preferred.join(" → ") },
            ]}
          />
          <MoveTable rows={plan.rows} empty="Nothing needs to be moved." />
        </>
      )}
    </Form>
  );
}

function LogLevel({ broker, close }: Close & { broker: number }) {
  const path = `brokers/${broker}/loggers`;
  const loggers = usePoll<{ name: string; value: string }[]>(path, Infinity);
  const [form, bind] = useFields({ logger: "root", level: "DEBUG" });
  return (
    <Form
      title={`Log level of broker ${broker}`}
      verb="Set"
      close={close}
      submit={() => change("PATCH", path, { changes: { [form.logger]: form.level } })}
      command={command("log-level", form.level.toLowerCase(), "--broker", `${broker}`, "--logger", form.logger)}
    >
      <Failure of={loggers} />
      <Field
        label="Logger"
        options={Object.fromEntries(loggers.data?.map((l) => [l.name, `${l.name} (now ${l.value})`]) ?? [])}
        {...bind("logger")}
      />
      <Field
        label="Level"
        options={["DEBUG", "INFO", "WARN", "ERROR"]}
        hint="It applies until the broker restarts."
        {...bind("level")}
      />
    </Form>
  );
}

function Disk({ of }: { of: Broker["directories"] }) {
  const [total, free] = [sum(of.map((d) => d.total)), sum(of.map((d) => d.free))];
  const trouble = of.find((d) => d.state !== "ok");
  if (trouble) return <State is={trouble.state} />;
  return total && free !== null ? (
    <>
      <meter aria-label="Used part of the disk" max={total} value={total - free} /> {bytes(free)} free of {bytes(total)}
    </>
  ) : (
    <>{unknown}</>
  );
}

const stateOf = (b: Broker) => (b.drained && b.state === "alive" ? (b.replicas > 0 ? "draining" : "drained") : b.state);

const Undrain = ({ broker, close }: Close & { broker: number }) => (
  <Form
    title={`Undrain broker ${broker}`}
    verb="Undrain"
    close={close}
    submit={() => change("POST", "moves/undrain", { broker })}
    command={command("cluster", "undrain", `${broker}`)}
  >
    <p>It can get new replicas again. A rebalance then moves some to it.</p>
  </Form>
);

function Nodes({ brokers }: { brokers?: Broker[] }) {
  const session = useSession();
  const faults = useDetail<{ id: number; state: string; isolated: boolean }[]>(
    session.faults && !session.read_only && "faults",
    1000,
  );
  const { attempt, busy, notice } = useAttempt();
  const faultButtons = ({ id }: Broker) => {
    const { state, isolated } = faults?.find((f) => f.id === id) ?? {};
    const verbs =
      state === "stopped" ? ["Start"] : state === "paused" ? ["Resume"] : ["Kill", "Pause", isolated ? "Heal" : "Isolate"];
    return verbs.map((verb) => (
      <button
        class="plain"
        disabled={busy}
        title={command("dev", verb.toLowerCase(), `${id}`)}
        onClick={() => attempt(() => change("POST", `faults/${id}/${verb.toLowerCase()}`))}
      >
        {verb}
      </button>
    ));
  };
  const open = brokers?.find((b) => `${b.id}` === param("open"));
  return (
    <div class="split">
      <div class="fill">
        {notice}
        <Table
          label="Brokers"
          rows={brokers}
          selected={(b) => b === open}
          columns={[
            { title: "Broker", width: 90, cell: (b) => <RowLink href={here({ open: `${b.id}` })}>{`Broker ${b.id}`}</RowLink> },
            { title: "State", width: 90, cell: (b) => <State is={stateOf(b)} /> },
            !open && { title: "Address", mono: true, cell: (b) => b.address },
            { title: "Leaders", width: 76, number: true, cell: (b) => count(b.leaders) },
            { title: "Replicas", width: 76, number: true, cell: (b) => count(b.replicas) },
            !open && { title: "Disk", width: 270, cell: (b) => <Disk of={b.directories} /> },
            !!faults && { title: "Break it", width: 170, cell: faultButtons },
          ]}
        />
      </div>
      {open && (
        <Panel
          title={`Broker ${open.id}`}
          actions={
            <>
              <Action label="Log level" form={(close) => <LogLevel broker={open.id} close={close} />} />
              <Action label="Drain" form={(close) => <Moving broker={open.id} close={close} />} />
              {open.drained && <Action label="Undrain" form={(close) => <Undrain broker={open.id} close={close} />} />}
              <a href={here({ tab: "config", broker: `${open.id}`, open: "" })}>Settings</a>
            </>
          }
        >
          <Facts of={{ State: <State is={stateOf(open)} />, Address: open.address, Rack: open.rack }} />
          {open.directories.map((d) => (
            <>
              <h3>{d.path}</h3>
              <p>
                <Disk of={[d]} />
              </p>
            </>
          ))}
        </Panel>
      )}
    </div>
  );
}

function Quorum() {
  const quorum = usePoll<{ nodes: { node: number; role: string; end: Long; lag: number; silent_ms: number | null }[] }>("quorum");
  return (
    <>
      <Failure of={quorum} />
      <Table
        label="Quorum"
        rows={quorum.data?.nodes}
        columns={[
          { title: "Node", cell: (n) => n.node },
          {
            title: "Role",
            cell: (n) => (
              <>
                <State is={n.role} /> {(n.silent_ms ?? Infinity) > 5000 && n.role !== "leader" && <State is="silent" />}
              </>
            ),
          },
          { title: "End of the metadata log", number: true, cell: (n) => count(n.end) },
          { title: "Lag", number: true, cell: (n) => count(n.lag) },
          { title: "Last heard", number: true, cell: (n) => (n.silent_ms === null ? "never" : `${duration(n.silent_ms)} ago`) },
        ]}
      />
    </>
  );
}

function Moves() {
  const moves = usePoll<{ rows: Move[]; report: string; running: boolean; throttle: Figure }>("moves", 1000);
  const cancel = (close: () => void) => (
    <Form
      title="Cancel all moves"
      verb="Cancel the moves"
      close={close}
      submit={() => change("DELETE", "moves")}
      command={command("partition", "reassign", "--cancel")}
    >
      <p>
        The partitions that are being moved keep their old replicas, and the throttle is removed. Finished moves are not undone.
      </p>
    </Form>
  );
  return (
    <>
      <Failure of={moves} />
      {moves.data?.report && <Notice>{moves.data.report}</Notice>}
      <div class="bar">
        {!!moves.data?.rows.length && (
          <span>{bytes(sum(moves.data.rows.map((m) => m.bytes)))} to copy for the moves under way.</span>
        )}
        {!!moves.data?.throttle && <span>Throttled to {bytes(moves.data.throttle)}/s.</span>}
        {(moves.data?.running || !!moves.data?.rows.length || !!moves.data?.throttle) && (
          <Action label="Cancel all moves" form={cancel} />
        )}
      </div>
      <MoveTable rows={moves.data?.rows} empty="No replica is being moved." />
    </>
  );
}

function Transactions() {
  type Open = { id: string; state: string; producer: Long; age_ms: number; timeout_ms: number; partitions: string[] };
  type Hanging = { topic: string; partition: number; offset: Long; producer: Long; last_ms: number | null };
  const open = usePoll<{ total: number; rows: Open[] }>("transactions");
  const hanging = usePoll<Hanging[]>("transactions/hanging", 15_000);
  const abort = (name: string, words: string[], submit: () => Promise<unknown>) => (
    <Action
      key={name}
      label="Abort"
      kind="plain"
      form={(close) => (
        <Form
          title="Abort the transaction"
          verb="Abort"
          confirm={name}
          close={close}
          submit={submit}
          command={command("transaction", "abort", words)}
        >
          <p>Its records are discarded, and its producer cannot continue.</p>
        </Form>
      )}
    />
  );
  return (
    <>
      <h2>Open{open.data && open.data.total > 100 && ` (the first 100 of ${count(open.data.total)})`}</h2>
      <Failure of={open} />
      <Table
        label="Open transactions"
        rows={open.data?.rows}
        empty="No transaction that you may see is open."
        columns={[
          { title: "Transactional id", cell: (t) => t.id },
          { title: "State", width: 130, cell: (t) => <State is={t.state} /> },
          { title: "Open for", width: 90, number: true, cell: (t) => duration(t.age_ms) },
          { title: "Timeout", width: 90, number: true, cell: (t) => duration(t.timeout_ms) },
          { title: "Partitions", cell: (t) => t.partitions.join(", ") },
          {
            title: "End it",
            width: 80,
            cell: (t) => abort(t.id, [t.id], () => change("POST", withQuery("transactions/abort", { name: t.id }))),
          },
        ]}
      />
      <h2>Hanging</h2>
      <Failure of={hanging} />
      <Table
        label="Hanging transactions"
        rows={hanging.data}
        empty="No hanging transactions. One would block read_committed consumers indefinitely."
        columns={[
          {
            title: "First record",
            cell: (t) => <a href={recordLink(t.topic, t.partition, t.offset)}>{`${t.topic}-${t.partition} at ${t.offset}`}</a>,
          },
          { title: "Producer id", number: true, cell: (t) => String(t.producer) },
          { title: "Last write (UTC)", cell: (t) => time(t.last_ms) },
          {
            title: "End it",
            width: 80,
            cell: (t) =>
              abort(t.topic, ["--topic", t.topic, "--partition", `${t.partition}`, "--start-offset", `${t.offset}`], () =>
                change("POST", "transactions/abort", t),
              ),
          },
        ]}
      />
    </>
  );
}

export function Brokers() {
  const cluster = usePoll<Cluster>("cluster", 2000);
  const { data } = cluster;
  const chosen = param("broker") || `${data?.brokers.find((b) => b.state === "alive")?.id}`;
  return (
    <Page
      title="Brokers"
      actions={<Action label="Rebalance" form={(close) => <Moving close={close} />} />}
      figures={{
        Alive: data ? `${data.brokers.filter((b) => b.state === "alive").length} of ${data.brokers.length}` : unknown,
        Partitions: count(data?.partitions),
        "Without a leader": count(data?.leaderless),
        "Under-replicated": count(data?.under_replicated),
        "Not on the preferred leader": count(data?.not_preferred),
      }}
    >
      <Failure of={cluster} />
      <Tabs
        tabs={{
          Brokers: () => <Nodes brokers={data?.brokers} />,
          Quorum: () => <Quorum />,
          Moves: () => <Moves />,
          Transactions: () => <Transactions />,
          Config: () =>
            data && (
              <>
                <h2>Broker {chosen}</h2>
                <Settings path={`brokers/${encodeURIComponent(chosen)}/config`} />
              </>
            ),
        }}
      />
    </Page>
  );
}
