// Sending dead letters back. The preview fixes the offsets, so the replay sends exactly the records that it has counted.
import { useEffect, useRef, useState } from "preact/hooks";
import { Attempts, type Query, isSettled, pathOf, stream, withQuery } from "../lib/api";
import { command, count, named, option, plural, sum } from "../lib/format";
import { link } from "../lib/location";
import { Check, type Close, Field, Form } from "../parts/form";
import { Notice } from "../parts/layout";

interface Report {
  by_topic: Record<string, number>;
  /** The offsets that have not been handled yet. */
  left: string;
  failed: number;
  failure: string;
  topic_id: string;
  undecided: number;
}
const totalOf = (report?: Report) => sum(Object.values(report?.by_topic ?? {}))!;

/** `query` is that of a search. */
export function Replay({ topic, query, close }: Close & { topic: string; query: Query }) {
  const [to, setTo] = useState("");
  const [keepsTime, setKeepsTime] = useState(false);
  const [offsets, setOffsets] = useState(query.cursor ? String(query.cursor) : undefined);
  const [preview, setPreview] = useState<{ report?: Report; complete?: boolean; error?: string }>({});
  const [sent, setSent] = useState<{ report?: Report; state?: "sending" | "stopped" | "unknown" | "done" }>({});
  const [sending] = useState(() => new Attempts());
  const topicId = useRef(query.topic_id as string | undefined); // of the topic that the offsets belong to
  const undecided = useRef<number>(undefined); // when the offsets were chosen
  const body = { to, keep_timestamps: keepsTime };
  const pathTo = (rest: string) =>
    withQuery(pathOf("topics", topic, rest), { ...query, cursor: offsets, topic_id: topicId.current });

  useEffect(() => {
    const running = new AbortController();
    let first = offsets;
    setPreview({});
    if (offsets === "") return setPreview({ complete: true });
    const take = (lines: (Report & { end?: string })[]) => {
      first ??= lines[0]?.left;
      undecided.current ??= lines[0]?.undecided;
      topicId.current ??= lines[0]?.topic_id;
      const report = lines.findLast((line) => line.by_topic);
      setPreview((old) => ({ report: report ?? old.report, complete: !!lines.at(-1)?.end && offsets !== undefined }));
      if (offsets === undefined && first !== undefined) setOffsets(first);
    };
    const ask = () =>
      stream("POST", pathTo("/replay/preview"), { body, signal: running.signal }, take).catch(
        (error) => running.signal.aborted || setPreview({ error: error.message }),
      );
    const timer = setTimeout(ask, to ? 300 : 0); // not for each letter of a name
    return () => (clearTimeout(timer), running.abort());
  }, [to, offsets]);
  const stop = () => void sending.stop().catch(() => {}); // the replay's own connection reports the error
  useEffect(() => stop, []);

  const submit = async () => {
    let last: (Report & { end?: string })[] = [];
    const report = () => last.findLast((line) => line.by_topic);
    const continueLater = () => (setSent({ report: report(), state: "stopped" }), report() && setOffsets(report()!.left));
    setSent({ state: "sending" });
    try {
      await sending.stream(pathTo("/replay"), pathTo("/replay"), body, (lines) => {
        last = [...last, ...lines].slice(-2);
        setSent({ report: report(), state: "sending" });
      });
    } catch (error) {
      // Without an answer only the server knows how far it got, and it continues there if it gets the same request.
      isSettled(error) ? continueLater() : setSent({ state: "unknown" });
      throw error;
    }
    last.at(-1)?.end === "finished" ? setSent({ report: report(), state: "done" }) : continueLater();
    return "stay";
  };
  const total = totalOf(preview.report);
  const terms = (["text", "where", "key"] as const).flatMap((name) =>
    option(name === "text" ? "--grep" : `--${name}`, String(query[name] ?? "")),
  );
  return (
    <Form
      title="Replay records"
      verb={sent.state === "unknown" ? "Send the rest" : preview.complete ? `Send ${plural(total, "record")}` : "Send"}
      wide
      close={close}
      done={sent.state === "done"}
      disabled={!preview.complete || total === 0}
      submit={submit}
      command={command(
        "replay",
        named(topic),
        ["--offsets", offsets || "0:0-0"],
        option("--topic-id", topicId.current ?? ""),
        terms,
        option("--to", to),
        keepsTime && "--keep-timestamps",
        "--execute",
      )}
    >
      <p>
        The records are sent oldest first, without the headers that describe their error. They stay in {topic}, so a second replay
        sends them again. If a key has since received a newer record, its dead letter now comes after that one.
      </p>
      {(!sent.state || sent.state === "stopped") && (
        <>
          <Field label="Topic" placeholder="the one that each record came from" value={to} set={setTo} />
          <Check checked={keepsTime} set={setKeepsTime}>
            Keep the timestamps
          </Check>
        </>
      )}
      {preview.error && <Notice tone="bad">{preview.error}</Notice>}
      {!!preview.report?.failed && (
        <Notice tone="warn">
          The search failed for {plural(preview.report.failed, "record")}, which are left out: {preview.report.failure}
        </Notice>
      )}
      {!query.cursor && !!undecided.current && (
        <Notice tone="warn">
          {plural(undecided.current, "offset is", "offsets are")} behind an open transaction, and left out.
        </Notice>
      )}
      {!preview.error && (
        <ul class="problems">
          {Object.entries(preview.report?.by_topic ?? {}).map(([name, records]) => (
            <li>
              {plural(records, "record")} to <a href={link("topics", name)}>{name}</a>
            </li>
          ))}
          {preview.complete ? total === 0 && <li>No record matches.</li> : <li class="dim">Counting…</li>}
        </ul>
      )}
      {sent.state === "sending" && (
        <div class="bar">
          <progress aria-label="Sent records" max={total} value={totalOf(sent.report)} />
          {count(totalOf(sent.report))} of {count(total)}
          <button type="button" onClick={stop}>
            Stop
          </button>
        </div>
      )}
      {sent.state === "done" && <Notice>{plural(totalOf(sent.report), "record was", "records were")} sent.</Notice>}
      {sent.state === "stopped" && sent.report && (
        <Notice tone="warn">{plural(totalOf(sent.report), "record was", "records were")} sent. You can send the rest now.</Notice>
      )}
    </Form>
  );
}
