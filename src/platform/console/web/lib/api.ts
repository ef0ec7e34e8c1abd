// Requests to the console's server. Numbers keep their digits: nothing here uses JSON.parse.
import { LosslessNumber, parse, stringify } from "lossless-json";
import { useEffect, useRef, useState } from "preact/hooks";
import { store } from "./store";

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

/** The console's own answer that a request has failed. After any other error the outcome is not known. */
export class Refusal extends Error {
  constructor(
    message: string,
    readonly status = 0,
  ) {
    super(message);
  }
}

/** Whether the outcome of a change is known after this error. 409 means that its first request is still running. */
export const isSettled = (error: unknown) => error instanceof Refusal && error.status !== 409;

async function send(method: string, path: string, { body, signal, headers }: Options) {
  const response = await fetch("api/" + path, {
    method,
    signal,
    body: body === undefined ? undefined : writeJson(body),
    headers: { "x-millrace-console": "1", "content-type": "application/json", ...headers },
  }).catch((error) => {
    if (signal?.aborted) throw error;
    throw new Error("The console does not answer.");
  });
  if (response.ok) return response;
  if (response.status === 401 && !headers?.authorization) dispatchEvent(new Event("logged-out"));
  const refusal = await response
    .text()
    .then(readFigures)
    .catch(() => null);
  throw refusal?.message ? new Refusal(refusal.message, response.status) : new Error(`HTTP ${response.status}.`);
}

export async function call<T = unknown>(method: string, path: string, options: Options = {}): Promise<T> {
  return readFigures(await (await send(method, path, options)).text());
}

/** Makes everything on the page ask again. */
export const refresh = () => dispatchEvent(new Event("changed"));

/** Gives a change the id of the previous one, if that was the same and got no answer. The server then does not repeat it. */
export class Attempts {
  private open?: { key: string; id: string; sentMs: number };

  async run<T>(key: string, work: (headers: Record<string, string>) => Promise<T>) {
    const earlier = this.open?.key === key ? this.open : undefined;
    const attempt = (this.open = earlier ?? {
      key,
      id: crypto.getRandomValues(new Uint32Array(4)).join("-"),
      sentMs: Date.now(),
    });
    const age = earlier && { "x-attempt-age": String(Math.max(Date.now() - earlier.sentMs, 0)) };
    const settle = () => this.open === attempt && this.forget();
    try {
      const result = await work({ "x-attempt": attempt.id, ...age });
      settle();
      return result;
    } catch (error) {
      if (!(error instanceof Refusal))
        throw new Error(`${(error as Error).message} The change may have been made. It is safe to send it again as it is.`);
      if (isSettled(error)) settle();
      throw error;
    }
  }
  /** As stream(). The last line has the member `end`. */
  stream(key: string, path: string, body: unknown, take: (lines: any[]) => void, signal?: AbortSignal) {
    return this.run(key, async (headers) => {
      let ended = false;
      await stream("POST", path, { body, headers, signal }, (lines) => ((ended ||= !!lines.at(-1)?.end), take(lines)));
      if (!ended) throw new Error(broken);
    });
  }
  /** Asks the running stream to end, so that it can still say how far it has got. */
  async stop() {
    if (this.open) await call("POST", `attempts/${this.open.id}/stop`);
  }
  forget() {
    this.open = undefined;
  }
}

/** Those of the open form, or of the page's buttons. */
export const attempts = new Attempts();
addEventListener("popstate", () => document.querySelector("dialog[open]") || attempts.forget());

/** A request that changes something, without the refresh of change(). */
export const submitChange = <T = unknown>(method: string, path: string, body?: unknown) =>
  attempts.run(writeJson([method, path, body]), (headers) => call<T>(method, path, { body, headers }));

export const change = <T = unknown>(method: string, path: string, body?: unknown) =>
  submitChange<T>(method, path, body)
    .catch((error) => (error instanceof Refusal && dispatchEvent(new Event("refused")), Promise.reject(error)))
    .finally(refresh);

const broken = "The connection to the console has broken.";

/** Reads JSON lines, and passes on those that have arrived together. A line {"error": ...} becomes an exception. */
export async function stream(method: string, path: string, options: Options, take: (lines: any[]) => void) {
  const reader = (await send(method, path, options)).body!.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = ""; ;) {
    const piece = await reader.read().catch(() => Promise.reject(new Error(broken)));
    if (piece.done || options.signal?.aborted) return;
    const texts = (rest + piece.value).split("\n");
    rest = texts.pop()!;
    const lines = texts.map(readFigures);
    take(lines);
    if (lines.at(-1)?.error) throw new Refusal(lines.at(-1).error);
  }
}

export interface Polled<T> {
  data?: T;
  /** With `data`: that is old. */
  error?: string;
  /** The error is that the user lacks a right. */
  denied?: boolean;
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
        const { message, status } = error as Refusal;
        setState({ ...(current.current.path === path ? current.current : {}), path, error: message, denied: status === 403 });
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

const failedDetails = store<Record<string, string>>({}); // by path
/** The errors of useDetail(). Every page shows them. */
export const useDetailErrors = () => [...new Set(Object.values(failedDetails.use()))];

/** As usePoll(), for data that have no place of their own for an error. They are undefined after one, never old. */
export function useDetail<T>(path: string | null | false, everyMs = 3000, keep = false) {
  const { data, error, denied } = usePoll<T>(path, everyMs, keep);
  useEffect(() => {
    if (!path || !error || denied) return;
    failedDetails.set({ ...failedDetails.get(), [path]: error });
    return () => failedDetails.set(Object.fromEntries(Object.entries(failedDetails.get()).filter(([other]) => other !== path)));
  }, [path, error]);
  return error ? undefined : data;
}
