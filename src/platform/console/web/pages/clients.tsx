// The connections of clients, and the producers of a topic.
import { type Polled, change, usePoll, withQuery } from "../lib/api";
import { bytes, command, count, rate } from "../lib/format";
import { here, param } from "../lib/location";
import { Action, type Close, Field, Form, useFields } from "../parts/form";
import { Failure, Notice, Page, Search } from "../parts/layout";
import { Table } from "../parts/table";

/** One connection. Among producers, all connections of one user and client id that write one topic. */
export interface Client {
  broker: number;
  principal: string;
  old_password: boolean;
  client: string;
  software: string;
  host: string;
  port: number;
  caller: string;
  connections: number;
  requests: number;
  records: number;
  bytes_in: number;
  bytes_out: number;
  writes: string[];
  reads: string[];
}
export interface ClientList {
  rows: Client[];
  total: number;
  only_own: boolean;
  silent: number[];
  disabled?: string;
}

export const userOf = (c: Client) => c.principal.replace(/^User:/, "");
export const connectionsLink = (c: Client) => withQuery("clients", { principal: c.principal, client: c.client });
const addressOf = (c: Client) => `${c.host.includes(":") ? `[${c.host}]` : c.host}:${c.port}`;
const byteRate = (n: number) => `${bytes(Math.round(n))}/s`;
const topicsOf = (c: Client) =>
  [c.writes.length && `writes ${c.writes.join(", ")}`, c.reads.length && `reads ${c.reads.join(", ")}`]
    .filter(Boolean)
    .join("; ");

/** Says what the list lacks. */
function Gaps({ of }: { of: Polled<ClientList> }) {
  const list = of.data;
  return (
    <>
      <Failure of={of} />
      {list?.only_own && <Notice>Without Describe on the cluster, you see only the clients of your own user.</Notice>}
      {!!list?.silent.length && <Notice tone="warn">These brokers do not answer: {list.silent.join(", ")}.</Notice>}
      {list && list.total > list.rows.length && <Notice>These are the busiest of {count(list.total)}.</Notice>}
    </>
  );
}

function CloseConnections({ of, close }: Close & { of: Client }) {
  const [form, bind] = useFields({ which: "one" });
  const isOne = form.which === "one";
  return (
    <Form
      title="Close connections"
      verb="Disconnect"
      close={close}
      confirm={isOne ? undefined : userOf(of)}
      submit={() =>
        change("POST", "connections/close", { principal: of.principal, ...(isOne && { host: of.host, port: of.port }) })
      }
      command={command("connections", "close", "--user", of.principal, isOne && ["--address", addressOf(of)], "--yes")}
    >
      <Field label="Which" options={{ one: `The one from ${addressOf(of)}`, all: `All of ${userOf(of)}` }} {...bind("which")} />
      <p>A client connects again, unless its login no longer works.</p>
    </Form>
  );
}

export function Clients() {
  const [principal, client] = [param("principal"), param("client")];
  const list = usePoll<ClientList>(withQuery("connections", { principal, client }));
  const words = param("q").toLowerCase().split(/\s+/);
  const textOf = (c: Client) => [c.principal, c.client, c.software, addressOf(c), c.caller, topicsOf(c)].join(" ").toLowerCase();
  const keyOf = (c: Client) => `${c.broker} ${addressOf(c)}`;
  // The rates change with each answer, and rows that moved with them could not be clicked.
  const rows = list.data?.rows
    .filter((c) => words.every((word) => textOf(c).includes(word)))
    .sort((a, b) => `${a.principal} ${a.client} ${keyOf(a)}`.localeCompare(`${b.principal} ${b.client} ${keyOf(b)}`));
  return (
    <Page
      title="Clients"
      figures={{ Connections: count(list.data?.silent.length || list.data?.disabled ? null : list.data?.total) }}
    >
      <div class="bar">
        <Search label="Search clients" />
        {(principal || client) && (
          <span>
            Only those of {principal} {client}. <a href={here({ principal: "", client: "" })}>Show all</a>
          </span>
        )}
      </div>
      <Gaps of={list} />
      <Table
        label="Connections"
        rows={rows}
        keyOf={keyOf}
        empty={list.data?.disabled ?? "There are no such connections."}
        columns={[
          { title: "User", cell: (c) => userOf(c) + (c.old_password ? " (old password)" : "") },
          { title: "Client id", cell: (c) => c.client },
          { title: "Software", cell: (c) => c.software },
          { title: "Address", cell: (c) => addressOf(c) + (c.caller && ` for ${c.caller}`) },
          { title: "Topics", cell: (c) => <span title={topicsOf(c)}>{topicsOf(c)}</span> },
          { title: "Requests", width: 84, number: true, cell: (c) => rate(c.requests) },
          { title: "In", width: 96, number: true, cell: (c) => byteRate(c.bytes_in) },
          { title: "Out", width: 96, number: true, cell: (c) => byteRate(c.bytes_out) },
          {
            title: "Change",
            width: 110,
            cell: (c) => (
              <Action
                key={keyOf(c)}
                label="Disconnect"
                kind="plain"
                form={(close) => <CloseConnections of={c} close={close} />}
              />
            ),
          },
        ]}
      />
    </Page>
  );
}

export function Producers({ topic }: { topic: string }) {
  const list = usePoll<ClientList>(withQuery("producers", { topic }));
  return (
    <>
      <Gaps of={list} />
      <Table
        label="Producers"
        rows={list.data?.rows}
        empty={list.data?.disabled ?? "No producers were seen in the last five minutes."}
        columns={[
          { title: "User", cell: (c) => <a href={connectionsLink(c)}>{userOf(c)}</a> },
          { title: "Client id", cell: (c) => c.client },
          { title: "Software", cell: (c) => c.software },
          { title: "Connections", width: 110, number: true, cell: (c) => count(c.connections) },
          { title: "Records", width: 100, number: true, cell: (c) => rate(c.records) },
          { title: "Bytes", width: 100, number: true, cell: (c) => byteRate(c.bytes_in) },
        ]}
      />
    </>
  );
}
