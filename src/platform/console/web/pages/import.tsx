// Writing the records of a file of JSON lines.
import { useEffect, useRef, useState } from "preact/hooks";
import { isSettled, readData, refresh, submitChange, writeJson } from "../lib/api";
import { command, named, plural, shellWord } from "../lib/format";
import { type Topic, topicPath } from "../lib/shapes";
import { Check, type Close, Form, useSeen } from "../parts/form";
import { Notice, announce } from "../parts/layout";

/** File.text() would silently replace bytes that are not UTF-8. PowerShell writes UTF-16 with a byte order mark. */
async function linesOf(file: File) {
  const buffer = await file.arrayBuffer().catch(() => {
    throw new Error("The file cannot be read. If you have changed it, choose it again.");
  });
  const bytes = new Uint8Array(buffer);
  const encoding = { "255,254": "utf-16le", "254,255": "utf-16be" }[bytes.subarray(0, 2).join()] ?? "utf-8";
  const decoded = (fatal: boolean) => new TextDecoder(encoding, { fatal }).decode(bytes).split(/\r\n?|\n/);
  try {
    return decoded(true);
  } catch {
    const line = decoded(false).findIndex((text) => text.includes("\ufffd")) + 1;
    throw new Error(`Nothing was sent. Line ${line} is not valid ${encoding.toUpperCase()}. Save the file as UTF-8.`);
  }
}

/** The records of a file. As `millrace produce` does, it rejects offsets that fall within a partition. */
function recordsOf(lines: string[], anyOrder: boolean) {
  const lastOffsets = new Map<string, bigint>();
  const read = (line: string, i: number) => {
    try {
      const record = readData(line);
      if (!("value" in record)) throw new Error(record.error ?? "it has no member 'value'");
      if (anyOrder || record.offset == null || record.partition == null) return record;
      const [where, offset] = [`${record.topic} ${record.partition}`, BigInt(String(record.offset))];
      if (offset < (lastOffsets.get(where) ?? offset))
        throw new Error(
          `offset ${offset} of partition ${record.partition} comes after offset ${lastOffsets.get(where)}, so an older value ` +
            "could replace a newer one. Sort the lines, or accept any order.",
        );
      lastOffsets.set(where, offset);
      return record;
    } catch (error) {
      throw new Error(`Nothing was sent. Line ${i + 1}: ${(error as Error).message}`);
    }
  };
  return lines.flatMap((line, i) => {
    if (!line.trim()) return [];
    const record = read(line, i);
    return { number: i + 1, text: writeJson(record), record, isStored: false };
  });
}
type Line = ReturnType<typeof recordsOf>[0];

/** Returns the new count. */
const addTo = (counts: Map<string, number>, key: string, more: number) =>
  counts.set(key, (counts.get(key) ?? 0) + more).get(key)!;

/** Marks the lines that an `earlier` attempt has stored. That is safe only if the file is a corrected copy of the earlier one. */
function markStored(lines: Line[], earlier: Line[]) {
  const times = new Map<string, number>();
  for (const line of earlier) if (line.isStored) addTo(times, line.text, 1);
  for (const line of lines) line.isStored = addTo(times, line.text, -1) >= 0;
  const firstUnsent = earlier.findIndex((line) => !line.isStored);
  const beginsAlike = earlier.slice(0, firstUnsent).every((line, i) => line.text === lines[i]?.text);
  if (!beginsAlike || [...times.values()].some((left) => left > 0))
    throw new Error(
      "Nothing was sent, because this file lacks some of the lines that are already stored. Choose a corrected copy of the whole " +
        "file. To import all lines of this one, close the form and open it again.",
    );
  const unsentKeys = new Map<string, number>();
  for (const { record, number, isStored } of lines) {
    if (record.key == null) continue;
    const key = writeJson(record.key);
    if (!isStored) unsentKeys.set(key, number);
    else if (unsentKeys.has(key))
      throw new Error(
        `Nothing was sent. Line ${number} is already stored and has the key of line ${unsentKeys.get(key)}, whose older value ` +
          "would replace it. Remove the older line.",
      );
  }
}

/**
 * Records without a key keep their order only in their partition. Those with a key belong where its hash puts them, which is
 * their old partition only if the topics have equally many.
 */
function fitsPartitions(lines: Line[], topic: Topic) {
  const highest = lines.reduce((most, { record }) => Math.max(most, Number(String(record.partition))), 0);
  const count = topic.partitions.length;
  return highest === count - 1 || (highest < count && lines.every(({ record }) => record.key == null));
}

export function Import({ close, ...shown }: Close & { topic: Topic }) {
  const topic = useSeen(shown.topic);
  const [file, setFile] = useState<File>();
  const [fits, setFits] = useState<boolean>();
  const [wantsKeep, setKeep] = useState<boolean>();
  const keep = wantsKeep ?? !!fits;
  const [anyOrder, setAnyOrder] = useState(false);
  const [currentTime, setCurrentTime] = useState(false);
  const [sent, setSent] = useState(0);
  const earlier = useRef<Line[]>([]);
  const unanswered = useRef<{ chunk: Line[]; body: unknown }>(undefined);
  const isClosed = useRef(false);
  useEffect(() => () => void (isClosed.current = true), []);
  useEffect(() => {
    let isCurrent = true;
    setFits(undefined);
    if (file)
      linesOf(file)
        .then((lines) => fitsPartitions(recordsOf(lines, true), topic))
        .catch(() => false) // the import says what is wrong
        .then((result) => isCurrent && setFits(result));
    return () => void (isCurrent = false);
  }, [file]);

  const send = async ({ chunk, body }: NonNullable<typeof unanswered.current>) => {
    unanswered.current = { chunk, body };
    const answer = await submitChange<{ problem?: string; unsent?: number[] }>("POST", topicPath(topic, "/records"), body).catch(
      (error) => {
        if (isSettled(error)) unanswered.current = undefined;
        throw error;
      },
    );
    unanswered.current = undefined;
    const unsent = new Set(answer.unsent);
    chunk.forEach((line, i) => (line.isStored = !unsent.has(i)));
    setSent((old) => old + chunk.length - unsent.size);
    if (answer.problem)
      throw new Error(
        `${answer.problem} While this form stays open, another attempt leaves out the lines that are stored, also in a corrected copy of the file.`,
      );
  };
  const submit = async () => {
    // Only the same request gets the lost answer, whatever the user has changed in the form since.
    if (unanswered.current) await send(unanswered.current);
    const all = recordsOf(await linesOf(file!), anyOrder);
    if (all.length === 0) throw new Error("The file has no records.");
    markStored(all, earlier.current);
    earlier.current = all;
    const lines = all.filter((line) => !line.isStored);
    for (let next = 0; next < lines.length && !isClosed.current;) {
      const first = next;
      for (let size = 0; next < lines.length && size < 2 << 20 && next - first < 5000;) size += lines[next++].text.length;
      const chunk = lines.slice(first, next);
      const records = chunk.map(({ record }) => (keep ? record : { ...record, partition: null }));
      await send({ chunk, body: { records, lines: chunk.map((line) => line.number), current_time: currentTime } });
    }
    announce(`Imported ${plural(all.filter((line) => line.isStored).length, "record")} of ${file!.name}.`);
    refresh();
  };
  const produce = command(
    "produce",
    named(topic.name),
    "--no-create",
    "--input",
    "json",
    keep && "--keep-partition",
    anyOrder && "--any-order",
    currentTime && "--timestamp=now",
  );
  return (
    <Form
      title="Import records"
      verb="Import"
      close={close}
      submit={submit}
      disabled={fits === undefined}
      command={`${produce} < ${shellWord(file?.name ?? "FILE")}`}
    >
      <p>
        A file of JSON lines, as the export and <code>millrace consume --json</code> write it. Keys, headers, times and bytes are
        kept.
      </p>
      <input
        type="file"
        aria-label="File"
        onClick={(e) => {
          e.currentTarget.value = ""; // else choosing the same file again would be no change
          setFile(undefined);
        }}
        onChange={(e) => setFile(e.currentTarget.files?.[0])}
      />
      <Check checked={keep} set={setKeep}>
        Keep the partitions
      </Check>
      <Check checked={currentTime} set={setCurrentTime}>
        Use the current time
      </Check>
      <Check checked={anyOrder} set={setAnyOrder}>
        Accept any order of the offsets
      </Check>
      {sent > 0 && <Notice>{plural(sent, "record")} stored.</Notice>}
    </Form>
  );
}
