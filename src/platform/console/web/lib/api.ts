// Requests to the console's server. Numbers keep their digits: nothing here uses JSON.parse.
import { LosslessNumber, parse, stringify } from "lossless-json";
import { useEffect, useRef, useState } from "preact/hooks";

/** An offset, or another number that a double may not hold. Show it with String(). */
export type Long = number | LosslessNumber;
export type Query = Record<string, string | number | boolean | null | undefined>;

export interface ClusterLink {
  name: string;
  href: string;
  current: boolean;
}

export interface Session {
  /** Empty if there is only one. */
  clusters: ClusterLink[];
  version: string;
  user: string | null;
  read_only: boolean;
  faults: boolean;
  registry: string | null;
  connect: string | null;
  sql: string | null;
}

/** For figures: 5.0 is a plain number. */
const readFigures = (text: string): any =>
  parse(text, null, (digits) =>
    /^-?\d+$/.test(digits) && !Number.isSafeInteger(+digits) ? new LosslessNumber(digits) : +digits,
  );
/** For data: every number stays as it was written. */
export const readData = (text: string): any => parse(text, null, { onDuplicateKey: ({ newValue }) => newValue });
export const writeJson = (value: unknown, indent?: number) => stringify(value, undefined, indent) ?? "";

export function withQuery(path: string, query: Query) {
  const given = Object.entries(query).filter(([, value]) => value != null && value !== "" && value !== false);
  const text = String(new URLSearchParams(given.map(([key, value]) => [key, String(value)])));
  return text ? path + (path.includes("?") ? "&" : "?") + text : path;
}

/** FOLDER/NAME/REST. A URL cannot have a segment of dots, and proxies change slashes, so such names go into the query. */
export function pathOf(folder: string, name: string, rest = "") {
  const encoded = encodeURIComponent(name);
  return /^\.{0,2}$|\//.test(name) ? `${folder}/-${rest}?name=${encoded}` : `${folder}/${encoded}${rest}`;
}

interface Options {
  body?: unknown;
  signal?: AbortSignal;
  headers?: Record<string, string>;
}

async function send(method: string, path: string, { body, signal, headers }: Options) {
  const response = await fetch("api/" + path, {
    method,
    signal,
    body: body === undefined ? undefined : writeJson(body),
    headers: { "x-millrace-console": "1", "content-type": "application/json", ...headers },
  }).catch((error) => {
    if (signal?.aborted) throw error;
    throw new Error("The console does not answer." + (method === "GET" ? "" : " The request may still take effect."));
  });
  if (response.ok) return response;
  if (response.status === 401 && !headers?.authorization) dispatchEvent(new Event("logged-out"));
  const refusal = await response
    .text()
    .then(readFigures)
    .catch(() => null);
  throw new Error(refusal?.message ?? `HTTP ${response.status}`);
}

export async function call<T = unknown>(method: string, path: string, options: Options = {}): Promise<T> {
  return readFigures(await (await send(method, path, options)).text());
}

/** Makes everything on the page ask again. */
export const refresh = () => dispatchEvent(new Event("changed"));

/** A request that changes something. */
export const change = <T = unknown>(method: string, path: string, body?: unknown) =>
  call<T>(method, path, { body }).finally(refresh);

/** Reads JSON lines, and passes on those that have arrived together. A line {"error": ...} becomes an exception. */
export async function stream(method: string, path: string, options: Options, take: (lines: any[]) => void) {
  const reader = (await send(method, path, options)).body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const piece = await reader.read().catch(() => Promise.reject(new Error("The connection to the console has broken.")));
    if (piece.done || options.signal?.aborted) return;
    const texts = (rest + piece.value).split("\n");
    rest = texts.pop()!;
    const lines = texts.map(readFigures);
    take(lines);
    if (lines.at(-1)?.error) throw new Error(lines.at(-1).error);
  }
}

export interface Polled<T> {
  data?: T;
  /** With `data`: that is old. */
  error?: string;
  receivedMs?: number;
}

/** Repeats a GET while the page is visible, also after errors. `keep` shows the old answer until that of a new path comes. */
export function usePoll<T>(path: string | null | false, everyMs = 3000, keep = false): Polled<T> {
  const [state, setState] = useState<Polled<T> & { path?: string }>({});
  const current = useRef(state);
  current.current = state;
  useEffect(() => {
    if (!path) return;
    let timer = 0;
    let rounds = 0;
    let running = new AbortController();
    const ask = async () => {
      clearTimeout(timer);
      running.abort();
      const { signal } = (running = new AbortController());
      if (document.hidden && rounds > 0) return;
      let waitMs = everyMs;
      try {
        const data = await call<T>("GET", path, { signal, headers: rounds++ > 0 ? { "x-background": "1" } : {} });
        setState({ path, data, receivedMs: Date.now() });
        if ((data as { surveyed_ms?: number }).surveyed_ms === 0) waitMs = 400; // the first figures are about to come
      } catch (error) {
        if (signal.aborted) return;
        setState({ ...(current.current.path === path ? current.current : {}), path, error: (error as Error).message });
        waitMs = Math.min(everyMs, 3000);
      }
      if (!signal.aborted && waitMs < Infinity) timer = setTimeout(ask, waitMs);
    };
    // Another broker may answer, and know of a change a moment later.
    const afterChange = () => ask().then(() => running.signal.aborted || (clearTimeout(timer), (timer = setTimeout(ask, 600))));
    ask();
    addEventListener("changed", afterChange);
    document.addEventListener("visibilitychange", ask);
    return () => {
      clearTimeout(timer);
      running.abort();
      removeEventListener("changed", afterChange);
      document.removeEventListener("visibilitychange", ask);
    };
  }, [path, everyMs]);
  return path && (keep || state.path === path) ? state : {};
}
