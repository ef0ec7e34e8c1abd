// The login, the navigation, and the choice of the page.
import { Component, type ComponentChildren as Children, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import { type ClusterLink, type Session, call, withQuery } from "./lib/api";
import { setProfile } from "./lib/format";
import { here, param, useLocation } from "./lib/location";
import { SessionContext } from "./lib/shapes";
import { Access } from "./pages/access";
import { Backups } from "./pages/backups";
import { Brokers } from "./pages/brokers";
import { Clients } from "./pages/clients";
import { ConnectorPage, Connectors } from "./pages/connectors";
import { Flow } from "./pages/flow";
import { GroupPage, GroupsPage } from "./pages/groups";
import { MirrorPage, Mirrors } from "./pages/mirrors";
import { Overview } from "./pages/overview";
import { Schemas, SubjectPage } from "./pages/schemas";
import { Sql } from "./pages/sql";
import { TopicPage, Topics } from "./pages/topics";
import { Finder } from "./parts/finder";
import { Field, useAttempt, useFields } from "./parts/form";
import { Empty, Notice, Page } from "./parts/layout";

interface Section {
  title: string;
  /** An SVG path in a square of 16. */
  icon: string;
  List: () => Children;
  One?: (props: { name: string }) => Children;
  /** The service, and the key with its address. */
  needs?: ["registry" | "connect" | "sql", string];
}

const sections: Record<string, Section> = {
  "": { title: "Overview", icon: "M1 8h3l2-5 4 10 2-5h3", List: Overview },
  flow: { title: "Flow", icon: "M1 6h4v4H1zM11 2h4v4h-4zM11 10h4v4h-4zM5 8h3V4h3M8 8v4h3", List: Flow },
  topics: { title: "Topics", icon: "M2 4h12M2 8h8M2 12h11", List: Topics, One: TopicPage },
  groups: { title: "Groups", icon: "M2 2h5v5H2zM9 2h5v5H9zM2 9h5v5H2zM9 9h5v5H9z", List: GroupsPage, One: GroupPage },
  brokers: { title: "Brokers", icon: "M2 2h12v5H2zM2 9h12v5H2zM4.5 4.5h1M4.5 11.5h1", List: Brokers },
  backups: { title: "Backups", icon: "M2.5 8a5.5 5.5 0 1 0 1.7-4M4 1.5V4h2.5M8 5v3l2 1.5", List: Backups },
  mirrors: { title: "Mirrors", icon: "M2 5h11l-3-3M14 11H3l3 3", List: Mirrors, One: MirrorPage },
  schemas: {
    title: "Schemas",
    icon: "M6 2H4v5L2 8l2 1v5h2M10 2h2v5l2 1-2 1v5h-2",
    List: Schemas,
    One: SubjectPage,
    needs: ["registry", "schema.registry.url"],
  },
  connectors: {
    title: "Connectors",
    icon: "M6 1v4M10 1v4M4 5h8v4l-2 2H6L4 9zM8 11v4",
    List: Connectors,
    One: ConnectorPage,
    needs: ["connect", "connect.url"],
  },
  sql: { title: "SQL", icon: "M2 4l4 4-4 4M8 12h6", List: Sql, needs: ["sql", "ksql.url"] },
  clients: { title: "Clients", icon: "M2 3h12v8H2zM8 11v3M5 14h6", List: Clients },
  access: { title: "Access", icon: "M3 7h10v7H3zM5 7V4l2-2h2l2 2v3", List: Access },
};

/** An answer of an unexpected shape costs only its page. */
class Guard extends Component<{ children: Children }, { error?: Error }> {
  componentDidCatch(error: Error) {
    console.error(error);
    this.setState({ error });
  }
  render() {
    return this.state.error ? (
      <Page title="Error">
        <Notice tone="bad">This page has failed: {this.state.error.message}</Notice>
      </Page>
    ) : (
      this.props.children
    );
  }
}

/** Each cluster is a page of its own, so nothing of one is ever shown for another. */
function ClusterChoice({ clusters, section = "" }: { clusters: ClusterLink[]; section?: string }) {
  const open = (href: string) => location.assign(new URL(href + section, document.baseURI));
  return clusters.length > 0 ? (
    <select aria-label="Cluster" value={clusters.find((c) => c.current)!.href} onChange={(e) => open(e.currentTarget.value)}>
      {clusters.map((c) => (
        <option value={c.href}>{c.name}</option>
      ))}
    </select>
  ) : null;
}

function Shell({ session, logOut }: { session: Session; logOut: () => void }) {
  const [path, name] = useLocation();
  const [finding, setFinding] = useState(false);
  useEffect(() => {
    const pressed = (event: KeyboardEvent) =>
      (event.ctrlKey || event.metaKey) && event.key === "k" && (event.preventDefault(), setFinding(true));
    addEventListener("keydown", pressed);
    return () => removeEventListener("keydown", pressed);
  }, []);
  setProfile(session.clusters.find((c) => c.current)?.name);
  const { title, List, One, needs } = sections[path] ?? sections[""];
  return (
    <SessionContext.Provider value={session}>
      <nav aria-label="Pages">
        <strong class="brand">Millrace</strong>
        <ClusterChoice clusters={session.clusters} section={path in sections ? path : ""} />
        <button class="find" onClick={() => setFinding(true)}>
          Find <kbd>Ctrl K</kbd>
        </button>
        <div class="pages">
          {Object.entries(sections).map(([to, section]) => (
            <a href={to || "./"} aria-current={to === path ? "page" : undefined}>
              <svg viewBox="0 0 16 16" aria-hidden="true">
                <path d={section.icon} />
              </svg>
              {section.title}
            </a>
          ))}
        </div>
        <div class="about">
          {session.read_only && <b>Read-only</b>}
          {session.user && (
            <span>
              {session.user}{" "}
              <button class="plain" onClick={logOut}>
                Log out
              </button>
            </span>
          )}
          <span>Times are in UTC</span>
          <span class="version">Version {session.version}</span>
        </div>
      </nav>
      <main>
        <Guard key={`${path}/${name}`}>
          {needs && !session[needs[0]] ? (
            <Page title={title}>
              <Empty>
                The console has no address of this service. Set <code>{needs[1]}</code>.
              </Empty>
            </Page>
          ) : One && name !== undefined ? (
            <One name={name} />
          ) : (
            <List />
          )}
        </Guard>
      </main>
      {finding && <Finder close={() => setFinding(false)} />}
    </SessionContext.Provider>
  );
}

interface Methods {
  needed: boolean;
  password: boolean;
  token: boolean;
  single_sign_on: boolean;
  clusters: ClusterLink[];
}

const loginErrors: Record<string, string> = {
  expired: "The login has taken too long, or was begun in another browser. Try again.",
  rejected: "The provider has not confirmed the login. The console's log has the reason.",
  token:
    "The cluster does not accept the provider's token. It may be meant for another audience; the log of the brokers has the reason.",
  unavailable: "The provider or the cluster does not answer. The console's log has the reason.",
};

function signIn() {
  const next = here({ login_error: "" }).slice(new URL(document.baseURI).pathname.length);
  location.assign(new URL(withQuery("api/sign-in", { next }), document.baseURI));
}

function Login({ methods, done }: { methods: Methods; done: (session: Session) => void }) {
  const [form, bind] = useFields({ user: "", password: "", token: "" });
  const { attempt, busy, error } = useAttempt();
  const takesToken = methods.token && !methods.single_sign_on;
  const submit = (event: Event) => {
    event.preventDefault();
    const basic = btoa(String.fromCharCode(...new TextEncoder().encode(`${form.user}:${form.password}`)));
    const authorization = form.token ? `Bearer ${form.token.trim()}` : `Basic ${basic}`;
    attempt(async () => done(await call("POST", "session", { headers: { authorization } })));
  };
  return (
    <main class="login">
      <form class="card fields" onSubmit={submit}>
        <h1 class="brand">Millrace</h1>
        <p class="dim">Log in as a user of the cluster. You act with your own rights.</p>
        <ClusterChoice clusters={methods.clusters} />
        {loginErrors[param("login_error")] && <Notice tone="bad">{loginErrors[param("login_error")]}</Notice>}
        {methods.single_sign_on && (
          <button type="button" class="primary" onClick={signIn}>
            Log in with single sign-on
          </button>
        )}
        {methods.password && <Field label="User" {...bind("user")} />}
        {methods.password && <Field label="Password" type="password" {...bind("password")} />}
        {takesToken && <Field label={methods.password ? "Or a token" : "Token"} type="password" {...bind("token")} />}
        {error && <Notice tone="bad">{error === "Unauthorized" ? "The cluster does not accept this login." : error}</Notice>}
        {(methods.password || takesToken) && (
          <button class={methods.single_sign_on ? "" : "primary"} disabled={busy}>
            Log in
          </button>
        )}
      </form>
    </main>
  );
}

/** Set until the server has confirmed a logout, so that neither a returning network nor a reload brings the session back. */
const leavingKey = "millrace-logging-out";

async function finishLogOut() {
  const { next } = await call<{ next: string }>("DELETE", "session").catch((error) =>
    Promise.reject(new Error(`You are not logged out yet; the console keeps trying. ${error.message}`)),
  );
  localStorage.removeItem(leavingKey);
  // Either way the page is loaded again, which forgets all data.
  next ? location.assign(next) : location.reload();
}

function App() {
  const [state, setState] = useState<{ methods?: Methods; session?: Session; error?: string }>({});
  const begin = async () => {
    try {
      if (localStorage.getItem(leavingKey) === document.baseURI) return await finishLogOut();
      const methods = await call<Methods>("GET", "login");
      setState(methods.needed ? { methods } : { session: await call("GET", "session") });
    } catch (error) {
      setState({ error: (error as Error).message });
      setTimeout(begin, 2000);
    }
  };
  useEffect(() => {
    begin();
    addEventListener("logged-out", begin);
  }, []);
  const logOut = () => (localStorage.setItem(leavingKey, document.baseURI), setState({}), begin());
  if (state.session) return <Shell session={state.session} logOut={logOut} />;
  if (state.methods) return <Login methods={state.methods} done={(session) => setState({ session })} />;
  return state.error ? (
    <main>
      <Notice tone="bad">{state.error}</Notice>
    </main>
  ) : null;
}

// The second click of a double click would repeat an action that has already ended, or hit the button that has replaced it.
addEventListener(
  "click",
  (event) => event.detail > 1 && (event.target as Element).closest("button") && (event.preventDefault(), event.stopPropagation()),
  true,
);

render(<App />, document.body);
