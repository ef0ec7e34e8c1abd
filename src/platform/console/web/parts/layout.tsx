// The pieces of which every page is made.
import type { ComponentChildren as Children } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { type Polled, useDetailErrors } from "../lib/api";
import { duration, jsonTokens } from "../lib/format";
import { param, setParams } from "../lib/location";
import { useSession } from "../lib/shapes";
import { store } from "../lib/store";

interface PageProps {
  title: string;
  /** The section above: its title in lower case is its path. */
  parent?: string;
  badge?: Children;
  actions?: Children;
  figures?: Record<string, Children>;
  children: Children;
}

const announcement = store<{ path: string; content: Children } | undefined>(undefined);
/** Says on the present page what a form has done, until the user leaves it or opens another form. */
export const announce = (content?: Children) => announcement.set(content ? { path: location.pathname, content } : undefined);

function PageNotices() {
  const said = announcement.use();
  const errors = useDetailErrors();
  useEffect(() => void (said && said.path !== location.pathname && announce()));
  return (
    <>
      {said?.path === location.pathname && <Notice>{said.content}</Notice>}
      {errors.length > 0 && <Notice tone="warn">A part of this page is missing. {errors.join(" ")}</Notice>}
    </>
  );
}

export function Page({ title, parent, badge, actions, figures, children }: PageProps) {
  useEffect(() => void (document.title = `${title} · Millrace`), [title]);
  return (
    <>
      <header class="title">
        {parent && <a href={parent.toLowerCase()}>{parent}</a>}
        <h1 title={title}>{title}</h1>
        {badge}
        <div class="actions">{actions}</div>
      </header>
      {figures && (
        <dl class="figures">
          {Object.entries(figures).map(([name, value]) => (
            <div>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          ))}
        </dl>
      )}
      <PageNotices />
      {children}
    </>
  );
}

/** The search and the order that each tab had when the user left it, by its path and name. */
const lastListings = new Map<string, Record<string, string>>();

/** The first tab is the default. The URL holds the choice. */
export function Tabs({ tabs }: { tabs: Record<string, () => Children> }) {
  const names = Object.keys(tabs);
  const chosen = names.find((name) => name.toLowerCase() === param("tab")) ?? names[0];
  const choose = (name: string) => {
    lastListings.set(`${location.pathname} ${chosen}`, { q: param("q"), sort: param("sort"), desc: param("desc") });
    const last = lastListings.get(`${location.pathname} ${name}`);
    setParams({ tab: name.toLowerCase(), open: "", q: "", sort: "", desc: "", row: "", ...last }, false);
  };
  return (
    <>
      <div class="tabs">
        {names.map((name) => (
          <button aria-current={name === chosen} onClick={() => choose(name)}>
            {name}
          </button>
        ))}
      </div>
      <div class="fill" key={chosen}>
        {tabs[chosen]()}
      </div>
    </>
  );
}

export const Card = ({ title, more, children }: { title: string; more?: Children; children: Children }) => (
  <section class="card" aria-label={title}>
    <header>
      <h2>{title}</h2>
      {more}
    </header>
    {children}
  </section>
);

/** Details beside a list. The parameter `open` of the URL says of what. */
export function Panel({ title, actions, children }: { title: string; actions?: Children; children: Children }) {
  const close = () => setParams({ open: "" });
  useEffect(() => {
    const pressed = (event: KeyboardEvent) => event.key === "Escape" && !document.querySelector("dialog[open]") && close();
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
  return (
    <section class="panel" aria-label="Details" tabIndex={0}>
      <header>
        <h2 title={title}>{title}</h2>
        <button class="plain" aria-label="Close" onClick={close}>
          ✕
        </button>
      </header>
      {actions && <div class="bar">{actions}</div>}
      {children}
    </section>
  );
}

export const Facts = ({ of }: { of: Record<string, Children> }) => (
  <dl class="facts">
    {Object.entries(of).map(
      ([name, value]) =>
        value != null && (
          <div>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </div>
        ),
    )}
  </dl>
);

const tones = {
  bad: /^(failed|failing|error|offline|fenced|dead|unavailable|full|deny|hanging|incompatible|unresponsive|differs|skipping)$/,
  warn: /^(under-replicated|warning|degraded|waiting|growing|.* paused|.* stopped|silent|unassigned|restarting|isolated|.*rebalanc.*|no member|not polling|slow|throttled|hot partition|open transaction)$/,
  good: /^(running|alive|stable|ok|leader|allow|compatible|keeping up|catching up|following)$/,
};

/** Trouble always has a word, not only a colour. */
export function State({ is }: { is: string }) {
  const word = is
    .replace(/([a-z])([A-Z])/g, "$1 $2")
    .replaceAll("_", " ")
    .toLowerCase();
  const tone = Object.entries(tones).find(([, words]) => words.test(word))?.[0] ?? "";
  return word ? <span class={`state ${tone}`}>{word}</span> : null;
}

export function Notice({ tone = "", children }: { tone?: "bad" | "warn" | ""; children: Children }) {
  const element = useRef<HTMLDivElement>(null);
  // In a long form it would appear out of sight.
  useEffect(() => void (element.current!.closest("dialog") && element.current!.scrollIntoView({ block: "nearest" })), []);
  return (
    <div ref={element} class={`notice ${tone}`} role={tone === "bad" ? "alert" : "status"}>
      {children}
    </div>
  );
}
export const Empty = ({ children }: { children: Children }) => <div class="empty">{children}</div>;

/** Why a part of the page has no data, or only old data. The part asks again by itself. */
export function Failure({ of }: { of: Polled<unknown> }) {
  const surveyedMs = (of.data as { surveyed_ms?: number } | undefined)?.surveyed_ms;
  const age = (ms: number) => duration(Math.max(Date.now() - ms, 1000));
  if (of.error)
    return (
      <Notice tone="bad">
        {of.error} {of.receivedMs && `What you see is ${age(of.receivedMs)} old.`}
      </Notice>
    );
  return surveyedMs && Date.now() - surveyedMs > 60_000 ? <Notice>The figures are {age(surveyedMs)} old.</Notice> : null;
}

/** With logins, an empty list does not mean that nothing exists. */
export function Nothing({ of, children }: { of: string; children?: Children }) {
  const { user } = useSession();
  if (param("q")) return <>No {of} match the search.</>;
  return (
    <>
      {user ? `There are no ${of} that ${user} may see.` : `There are no ${of} yet.`} {children}
    </>
  );
}

export function Search({ label }: { label: string }) {
  const search = (event: Event) => setParams({ q: (event.target as HTMLInputElement).value, row: "" });
  return <input type="search" class="search" aria-label={label} placeholder={label} value={param("q")} onInput={search} />;
}

export const Switch = ({ name, children }: { name: string; children: Children }) => (
  <label class="check">
    <input type="checkbox" checked={!!param(name)} onChange={() => setParams({ [name]: !param(name) })} /> {children}
  </label>
);

export function Copy({ text, label = "Copy" }: { text: string; label?: string }) {
  const [said, setSaid] = useState("");
  useEffect(() => setSaid(""), [text]);
  const copy = () =>
    Promise.resolve()
      .then(() => navigator.clipboard.writeText(text))
      .then(
        () => setSaid("Copied"),
        () => setSaid("Select it to copy"),
      );
  return (
    <button type="button" class="plain" onClick={copy}>
      {said || label}
    </button>
  );
}

/** With `folds`, a long text takes one line until the user opens it. */
export function Code({ text, folds }: { text: string; folds?: boolean }) {
  const [open, setOpen] = useState(false);
  const isLong = folds && (text.length > 150 || text.includes("\n"));
  return (
    <div class={isLong && !open ? "code folded" : "code"}>
      <pre tabIndex={0}>{text}</pre>
      {isLong && (
        <button type="button" class="plain" aria-expanded={open} onClick={() => setOpen(!open)}>
          {open ? "Fold" : "Show all"}
        </button>
      )}
      <Copy text={text} />
    </div>
  );
}

/** JSON with colours. The tokens are text nodes, like all data on these pages. */
export function JsonText({ text }: { text: string }) {
  if (text.length > 200_000) return <>{text}</>;
  let at = 0;
  const parts = jsonTokens(text).map((token, i, all) => {
    const gap = text.slice(at, text.indexOf(token, at));
    at += gap.length + token.length;
    const kind = /^[{}[\]:,]$/.test(token) ? "dim" : all[i + 1] === ":" ? "member" : token[0] === '"' ? "" : "number";
    return [gap, <span class={kind}>{token}</span>];
  });
  return <>{parts}</>;
}

/** Runs `mount` once its library has been loaded. It returns how to update the thing with new props, and how to end it. */
export function useWidget<Props>(props: Props, load: () => Promise<(element: HTMLElement, props: () => Props) => Widget>) {
  const element = useRef<HTMLDivElement>(null);
  const widget = useRef<Widget | null>(null);
  const latest = useRef(props);
  latest.current = props;
  useEffect(() => {
    load().then((mount) => element.current && (widget.current = mount(element.current, () => latest.current)));
    return () => widget.current?.destroy();
  }, []);
  useEffect(() => widget.current?.update());
  return element;
}
export interface Widget {
  update(): void;
  destroy(): void;
}
