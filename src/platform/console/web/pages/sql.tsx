// The SQL editor with its results, and the running queries.
import { useEffect, useMemo, useState } from "preact/hooks";
import { type Long, attempts, call, refresh, useDetail, usePoll, withQuery } from "../lib/api";
import { command, count, moment, plural, time, unknown } from "../lib/format";
import { here, link, param, setParams } from "../lib/location";
import { type Groups, type SqlCatalog, type SqlQuery, queriesOf, sourcesOf, topicsOf } from "../lib/shapes";
import { store } from "../lib/store";
import { Action, Form } from "../parts/form";
import { Code, Copy, Empty, Facts, Failure, Nothing, Notice, Page, Panel, State, Tabs } from "../parts/layout";
import { RowLink, Table } from "../parts/table";
import { Editor } from "../parts/widgets";
import { type Result, cellText, positionOf, rowsMax, sqlSession, useScript } from "./sql_run";

interface Source {
  name: string;
  type: string;
  topic: string;
  fields: { name: string; schema: { type: string } }[];
}

const identifier = (name: string) => (/^[A-Z_][A-Z0-9_]*$/.test(name) ? name : "`" + name.replaceAll("`", "``") + "`");
const resetKey = "auto.offset.reset";
const secret = /password|secret|token|jaas|create\s+\w+\s+connector/i;
const draft = store("");
let linked = ""; // the last text that the URL had

/** The script with the SET and DEFINE statements that hold here. */
function withSession(text: string) {
  const literal = (value: string) => `'${value.replaceAll("'", "''")}'`;
  return [
    ...Object.entries(sqlSession.properties).map(([key, value]) => `SET ${literal(key)} = ${literal(value)};`),
    ...Object.entries(sqlSession.variables).map(([name, value]) => `DEFINE ${name} = ${literal(value)};`),
    text,
  ].join("\n");
}

function Rows({ result: { columns, rows, push }, running }: { result: Result; running: boolean }) {
  const isTime = (i: number) => /^(\w+_)?(ROWTIME|WINDOWSTART|WINDOWEND)$/.test(columns[i]) && isNumber(i);
  const isNumber = (i: number) =>
    rows.slice(0, 20).some((row) => typeof row[i] === "number" || (row[i] as any)?.isLosslessNumber);
  return (
    <Table
      label="Result"
      rows={push ? rows.toReversed() : rows}
      empty={
        !running
          ? "No rows."
          : sqlSession.properties[resetKey] === "earliest"
            ? "Waiting for rows."
            : "Waiting for new rows. To see older ones, choose “From the beginning”."
      }
      columns={columns.map((title, i) => ({
        title: isTime(i) ? `${title} (UTC)` : title || "Records",
        width: title === "property" || isTime(i) ? 204 : undefined,
        mono: true,
        number: isNumber(i),
        cell: (row: unknown[]) =>
          row[i] === null ? <span class="dim">null</span> : isTime(i) ? time(row[i] as Long) : cellText(row[i]),
      }))}
    />
  );
}

function Workbench() {
  if (param("text") && param("text") !== linked) draft.set((linked = param("text")));
  const [text, setText] = [draft.use(), draft.set];
  const [syntax, setSyntax] = useState<{ at: number; message: string }>();
  const [ran, setRan] = useState("");
  const [, redraw] = useState({});
  const script = useScript();
  const sources =
    useDetail<{ sourceDescriptions: Source[] }[]>("sql/sources", 15_000)?.flatMap((part) => part.sourceDescriptions) ?? [];
  const functions = useDetail<[{ functions: { name: string }[] }]>("sql/functions", Infinity)?.[0].functions ?? [];
  useEffect(() => {
    const running = new AbortController();
    const check = async () => {
      const { error } = await call<{ error: string | null }>("POST", "sql/check", { body: { text }, signal: running.signal });
      setSyntax(error ? { at: positionOf(error, text) ?? 0, message: error } : undefined);
    };
    setSyntax(undefined);
    const timer = setTimeout(() => text && check().catch(() => {}), 700); // running the script will tell what is wrong
    return () => (clearTimeout(timer), running.abort());
  }, [text]);

  const run = (part: string, from = 0, whole = text) => {
    setRan(whole);
    setParams({ text: (linked = secret.test(whole) || whole.length > 8000 ? "" : whole) }); // a URL stays in the browser's history
    script.run(part, from);
  };
  const peek = ({ name }: Source) => {
    const query = `SELECT * FROM ${identifier(name)} EMIT CHANGES;`;
    setText(query);
    run(query, 0, query);
  };
  const columns = new Map(sources.flatMap((s) => s.fields.map((f) => [identifier(f.name), f.schema.type])));
  const completions = [
    ...sources.map((s) => ({ label: identifier(s.name), type: "class", detail: s.type.toLowerCase() })),
    ...[...columns].map(([label, type]) => ({ label, type: "property", detail: type.toLowerCase() })),
    ...functions.map((f) => ({ label: f.name, type: "function", detail: "function" })),
  ];
  const failure = useMemo(() => script.error && { at: script.error.at ?? 0, message: script.error.message }, [script.error]);
  const settings = [
    ...Object.entries(sqlSession.properties).filter(([key]) => key !== resetKey),
    ...Object.entries(sqlSession.variables),
  ];
  const setStart = (start: string) => (
    start ? (sqlSession.properties[resetKey] = start) : delete sqlSession.properties[resetKey],
    redraw({})
  );
  const { result } = script;
  return (
    <div class="split">
      <div class="fill">
        <Editor
          label="SQL"
          language="sql"
          text={text}
          setText={setText}
          run={run}
          completions={completions}
          problem={(text === ran && failure) || syntax}
          placeholder="SELECT * FROM a_stream EMIT CHANGES;"
        />
        <div class="bar">
          {script.running ? (
            <button onClick={script.stop}>Stop</button>
          ) : (
            <button class="primary" disabled={!text.trim()} onClick={() => run(text)}>
              Run
            </button>
          )}
          <kbd>Ctrl Enter</kbd>
          <select
            aria-label="Where queries start"
            value={sqlSession.properties[resetKey] ?? ""}
            onChange={(e) => setStart(e.currentTarget.value)}
          >
            <option value="">The server's default start</option>
            <option value="earliest">From the beginning</option>
            <option value="latest">Only new rows</option>
          </select>
          {settings.map(([key, value]) => (
            <span class="tag">
              {key}={secret.test(key) ? "[hidden]" : value}
            </span>
          ))}
          <span class="actions">
            {result && (
              <span class="dim">
                {plural(result.total, "row")}
                {result.total > rowsMax && `, the last ${count(rowsMax)} are shown`}
              </span>
            )}
            {text && !secret.test(withSession(text)) && (
              <Copy text={command("sql", "-e", withSession(text))} label="Copy as a command" />
            )}
          </span>
        </div>
        {script.messages.length > 0 && (
          <Notice>
            {script.messages.slice(-6).map((message) => (
              <p>{message}</p>
            ))}
          </Notice>
        )}
        {script.error && <Notice tone="bad">{script.error.message}</Notice>}
        {result ? (
          <Rows result={result} running={script.running} />
        ) : (
          !script.error &&
          script.messages.length === 0 && <Empty>Type a statement, or choose a stream or table on the right.</Empty>
        )}
      </div>
      <section class="sources" aria-label="Streams and tables">
        <h2>Streams and tables</h2>
        {sources.map((source) => (
          <details key={source.name}>
            <summary title={source.name}>{source.name}</summary>
            <div class="bar">
              <span class="tag">{source.type.toLowerCase()}</span>
              <button class="plain" onClick={() => peek(source)}>
                Query
              </button>
              <a href={link("topics", source.topic)}>Topic</a>
            </div>
            {source.fields.map((f) => (
              <p>
                <span class="mono">{f.name}</span> <span class="dim">{f.schema.type.toLowerCase()}</span>
              </p>
            ))}
          </details>
        ))}
      </section>
    </div>
  );
}

function QueryPanel({ query, catalog }: { query: SqlQuery; catalog?: SqlCatalog }) {
  const control = (verb: string) => {
    const text = `${verb.toUpperCase()} ${query.id};`;
    return (
      <Action
        label={verb}
        form={(close) => (
          <Form
            title={`${verb} the query`}
            verb={verb}
            confirm={verb === "Terminate" ? query.id : undefined}
            close={close}
            command={command("sql", "-e", text)}
            submit={() => attempts.stream(text, "sql", { text }, () => {}).finally(refresh)}
          />
        )}
      />
    );
  };
  const topics = (names: string[]) =>
    topicsOf(names, catalog).map((topic) => (
      <a class="tag" href={link("topics", topic)}>
        {topic}
      </a>
    ));
  const log = sourcesOf(catalog).find((source) => source.name === "KSQL_PROCESSING_LOG")?.topic;
  const problems = query.counters?.problems;
  const where = `logger LIKE 'processing.${query.id}%'`;
  return (
    <Panel
      title={query.id}
      actions={
        <>
          {query.queryType === "PERSISTENT" && control(query.state === "PAUSED" ? "Resume" : "Pause")}
          {control("Terminate")}
        </>
      }
    >
      {query.queryErrors.slice(-3).map((e) => (
        <Notice tone="bad">
          {moment(e.timestamp)}: {e.errorMessage}
        </Notice>
      ))}
      <Facts
        of={{
          Reads: topics(query.sources),
          Writes: topics(query.sinks),
          Group: query.consumerGroupId && <a href={link("groups", query.consumerGroupId)}>Lag and its reasons</a>,
          "Failed records":
            problems && log ? (
              <a href={link("topics", log, { where })}>{count(problems)} in the processing log</a>
            ) : (
              count(problems)
            ),
        }}
      />
      <h3>Statement</h3>
      <Code text={query.statementText} />
      <h3>Plan</h3>
      <pre class="data">{query.executionPlan}</pre>
    </Panel>
  );
}

function Queries({ catalog }: { catalog?: SqlCatalog }) {
  const groups = useDetail<Groups>(withQuery("groups", { q: "_confluent-ksql-", limit: 500 }))?.rows;
  const open = queriesOf(catalog).find((q) => q.id === param("open"));
  return (
    <div class="split">
      <Table
        label="Queries"
        rows={catalog && queriesOf(catalog)}
        selected={(q) => q === open}
        empty={<Nothing of="queries">CREATE STREAM … AS SELECT starts one.</Nothing>}
        columns={[
          { title: "Id", cell: (q) => <RowLink href={here({ open: q.id })}>{q.id}</RowLink> },
          { title: "State", width: 100, cell: (q) => <State is={q.state} /> },
          { title: "Lag", width: 80, number: true, cell: (q) => count(groups?.find((g) => g.name === q.consumerGroupId)?.lag) },
          !open && { title: "Read", width: 100, number: true, cell: (q) => count(q.counters?.consumed) },
          !open && { title: "Written", width: 100, number: true, cell: (q) => count(q.counters?.produced) },
          { title: "Failed", width: 80, number: true, cell: (q) => count(q.counters?.problems) },
          !open && { title: "From", cell: (q) => q.sources.join(", ") || unknown },
        ]}
      />
      {open && <QueryPanel query={open} catalog={catalog} />}
    </div>
  );
}

export function Sql() {
  const catalog = usePoll<SqlCatalog>("sql/queries");
  const { data } = catalog;
  const counted = (test: (q: SqlQuery) => boolean) => count(data && queriesOf(data).filter(test).length);
  return (
    <Page
      title="SQL"
      figures={{
        Streams: count(data?.[1].streams.length),
        Tables: count(data?.[2].tables.length),
        "Persistent queries": counted((q) => q.queryType === "PERSISTENT"),
        Failing: counted((q) => q.state === "ERROR"),
      }}
    >
      <Failure of={catalog} />
      <Tabs tabs={{ Editor: () => <Workbench />, Queries: () => <Queries catalog={data} /> }} />
    </Page>
  );
}
