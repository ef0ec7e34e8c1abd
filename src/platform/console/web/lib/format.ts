// Numbers, sizes and times as text, and back: a field accepts whatever a page prints.
import type { Long } from "./api";

type Maybe = number | null | undefined;
export const unknown = "–";

export const count = (n: Long | null | undefined) => (n == null ? unknown : String(n).replace(/\B(?=(\d{3})+$)/g, ","));
export const plural = (n: number, noun: string, many = noun + "s") => `${count(n)} ${n === 1 ? noun : many}`;
/** A number that could not always be obtained. */
export type Figure = number | null;
/** Unknown if any part is. */
export const sum = (parts: (Long | null | undefined)[] | undefined): Figure =>
  parts?.every((n) => n != null) ? parts.reduce<number>((total, n) => total + Number(String(n)), 0) : null;
/** "1,200" as "1200". Other text is only trimmed. */
export const plainNumber = (text: string) =>
  text.trim().replace(/^-?\d{1,3}(,\d{3})+(?![\d,])/, (digits) => digits.replaceAll(",", ""));
/** Why the text is neither empty nor a whole number. */
export const numberProblem = (text: string, signed = false) =>
  (signed ? /^(-?(0|[1-9]\d*))?$/ : /^(0|[1-9]\d*)?$/).test(plainNumber(text))
    ? undefined
    : "Type a whole number, such as 1,200.";
const short = (n: number) => String(+n.toFixed(Math.abs(n) < 10 ? 1 : 0));

export const compact = (n: number) => new Intl.NumberFormat("en", { notation: "compact", maximumFractionDigits: 1 }).format(n);
export const rate = (n: Maybe) => (n == null ? unknown : `${Math.abs(n) < 1000 ? short(n) : compact(n)}/s`);

export function bytes(n: Maybe) {
  if (n == null) return unknown;
  const power = Math.min(Math.floor(Math.log2(Math.max(n, 1)) / 10), 6);
  return `${short(n / 1024 ** power)} ${["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"][power]}`;
}

export const timeUnits = { ms: 1, s: 1e3, min: 6e4, h: 36e5, days: 864e5 };
export function duration(ms: Maybe) {
  if (ms == null) return unknown;
  const [unit, size] = Object.entries(timeUnits).findLast(([, size]) => ms >= size) ?? ["ms", 1];
  return `${short(ms / size)} ${unit}`.replace(/^1 days/, "1 day");
}

/** All times are in UTC, as those of SQL, of the logs and of the command line. */
export function time(ms: Long | null) {
  const date = new Date(+String(ms));
  return ms == null || +String(ms) < 0 ? unknown : isNaN(+date) ? String(ms) : date.toISOString().replace(/T|Z/g, " ").trim();
}
/** For a sentence, where no heading names the zone. */
export const moment = (ms: number) => `${time(ms).slice(0, 19)} UTC`;

/** The reverse, in Unix milliseconds. The time of day and the zone are optional. NaN if the text is no time. */
export function parseTime(text: string) {
  if (/^\s*\d{12,14}\s*$/.test(text)) return +text;
  const [, day, clock = "00:00", zone = "Z"] =
    /^(\d{4}-\d\d-\d\d)(?:[ T](\d\d:\d\d(?::\d\d(?:\.\d+)?)?))?\s*(?:UTC|(Z|[+-]\d\d:\d\d))?$/.exec(text.trim()) ?? [];
  // Date.parse() would turn the 30th of February into a day of March.
  return day && time(Date.parse(day)).startsWith(day) ? Date.parse(`${day}T${clock}${zone}`) : NaN;
}
export const timeExample = "2027-01-31 12:00";
export const timeProblem = (text: string) =>
  text.trim() && isNaN(parseTime(text)) ? `Type a time in UTC, such as ${timeExample}.` : undefined;

/** The value of a setting with the unit that its name implies. */
export function setting(key: string, value: string) {
  if (!/^-?\d+$/.test(value) || !/\.ms$|bytes|byte_rate/.test(key)) return value;
  if (value === "-1" || value === "9223372036854775807") return "no limit";
  return +value < 0 ? value : key.endsWith(".ms") ? duration(+value) : bytes(+value) + (key.endsWith("rate") ? "/s" : "");
}

/** The reverse: "7 days" or "1 GiB" as a plain number. Other text is unchanged. */
export function plainSetting(key: string, text: string) {
  if (!/\.ms$|byte/.test(key)) return text;
  if (text.trim() === "no limit") return /^(.*\.)?retention\.(ms|bytes)$/.test(key) ? "-1" : "9223372036854775807";
  const plain = plainNumber(text);
  const [, number, unit] = /^(\d+(?:\.\d+)?)\s*([a-z]+)(?:\/s)?$/i.exec(plain) ?? [];
  const sizes = { b: 1, kb: 1e3, mb: 1e6, gb: 1e9, tb: 1e12, kib: 2 ** 10, mib: 2 ** 20, gib: 2 ** 30, tib: 2 ** 40 };
  const words = { second: 1e3, minute: 6e4, hour: 36e5, day: 864e5, week: 6048e5 };
  const plurals = Object.fromEntries(Object.entries(words).map(([word, ms]) => [word + "s", ms]));
  const times = { ...timeUnits, ...words, ...plurals, m: 6e4, d: 864e5, w: 6048e5 };
  const factor = ((key.endsWith(".ms") ? times : sizes) as Record<string, number>)[unit?.toLowerCase()];
  return factor ? String(Math.round(+number * factor)) : plain;
}

/** Why the text is neither empty nor a rate in bytes. Who types 50 hardly means 50 bytes a second. */
export function byteRateProblem(text: string) {
  const plain = plainSetting("bytes", text);
  if (!/^([1-9]\d*)?$/.test(plain)) return "Type a size, such as 50 MB.";
  return plain && plain === plainNumber(text) && +plain < 10_000 ? `Add a unit: ${plain} MB, or ${plain} B.` : undefined;
}

let profile: string | undefined;
/** With several clusters, each command names the one that the page shows. */
export const setProfile = (name?: string) => (profile = name);

/** A part of a command that is not quoted again. */
type ShellText = { shell: string };
type Word = string | ShellText;

/** The name of a topic, group or the like as an argument. One that looks like an option goes to the end, after "--". */
export const named = (name: string) => (name.startsWith("-") ? { last: name } : name);

/** A shell command. Words that are false or missing are left out. */
export function command(...words: (Word | { last: string } | false | null | undefined | Word[])[]) {
  const all = ["millrace", ...words.flat(), ...(profile && words[0] !== "dev" ? ["--profile", profile] : [])];
  const last = all.flatMap((word) => (word && typeof word === "object" && "last" in word ? ["--", word.last] : []));
  return [...all, ...last]
    .flatMap((word) => (typeof word === "string" ? shellWord(word) : word && "shell" in word ? word.shell : []))
    .join(" ");
}
/** KEY=VALUE with the value from a variable, because a command is shown and copied. Without the variable, nothing runs. */
export const secretSetting = (key: string): ShellText => ({
  shell: `${shellWord(key + "=")}"\${${key.toUpperCase().replace(/\W/g, "_").replace(/^\d/, "_$&")}:?}"`,
});
export const piped = (input: string, to: string) => `printf '%s\\n' ${shellWord(input)} | ${to}`;
export const shellWord = (word: string) => (/^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);
/** The option, if it has a value. */
export const option = (name: string, value: string) => (value ? [name, value] : []);

/** The strings, numbers, words and punctuation of JSON, as they are written. */
export const jsonTokens = (json: string) => json.match(/"(?:[^"\\]|\\.)*"?|[{}[\]:,]|[^\s{}[\]:,"]+/g) ?? [];

/** Changes only white space, so 4.50 and repeated members stay. */
export function indented(json: string) {
  let depth = 0;
  const line = () => "\n" + "  ".repeat(Math.max(depth, 0));
  const parts = jsonTokens(json).map((token, i, all) => {
    if (token === "{" || token === "[") return (depth++, /^[}\]]$/.test(all[i + 1]) ? token : token + line());
    if (token === "}" || token === "]") return (depth--, /^[{[]$/.test(all[i - 1]) ? token : line() + token);
    return token === "," ? token + line() : token === ":" ? ": " : token;
  });
  return parts.join("");
}
