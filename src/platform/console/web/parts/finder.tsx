// Ctrl-K: finds a name of any kind.
import { useState } from "preact/hooks";
import { useDetailErrors, useDetail, withQuery } from "../lib/api";
import { go, link } from "../lib/location";
import { type Connector, type Listed, type Mirror, type SqlCatalog, queriesOf, sourcesOf, useSession } from "../lib/shapes";
import { type Close, Modal } from "./form";
import { Notice } from "./layout";

export function Finder({ close }: Close) {
  const session = useSession();
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const query = { q: text, limit: 6, brief: true, internal: text.startsWith("_") };
  const useNames = (path: string | null) =>
    useDetail<Listed<{ name: string }>>(path && withQuery(path, query), Infinity, true)?.rows ?? [];
  const matching = (names: string[]) =>
    names
      .filter((name) =>
        text
          .toLowerCase()
          .split(" ")
          .every((word) => name.toLowerCase().includes(word)),
      )
      .slice(0, 6);
  const named = (rows: { name: string }[] = []) => matching(rows.map((row) => row.name));
  const catalog = useDetail<SqlCatalog>(session.sql && "sql/queries", Infinity);
  const errors = useDetailErrors();
  const found = [
    ...named(useNames("topics")).map((name) => ["topic", name, link("topics", name)]),
    ...named(useNames("groups")).map((name) => ["group", name, link("groups", name)]),
    ...named(useNames(session.registry && "subjects")).map((name) => ["schema", name, link("schemas", name)]),
    ...named(useDetail<Connector[]>(session.connect && "connectors", Infinity)).map((name) => [
      "connector",
      name,
      link("connectors", name),
    ]),
    ...named(useDetail<Mirror[]>("mirrors", Infinity)).map((name) => ["mirror", name, link("mirrors", name)]),
    ...named(sourcesOf(catalog)).map((name) => ["SQL", name, withQuery("sql", { text: `DESCRIBE \`${name}\`;` })]),
    ...matching(queriesOf(catalog).map((q) => q.id)).map((id) => ["query", id, withQuery("sql", { tab: "queries", open: id })]),
  ];
  const open = (index: number) => found[index] && (go(found[index][2]), close());
  const pressed = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: found.length - 1 }[event.key];
    if (step === undefined && event.key !== "Enter") return;
    event.preventDefault();
    step === undefined ? open(chosen) : setChosen((chosen + step) % (found.length || 1));
  };
  return (
    <Modal label="Find" close={close}>
      <input
        class="finder"
        role="combobox"
        aria-label="Find a name"
        placeholder="A topic, group, schema, connector, mirror or query"
        aria-expanded="true"
        aria-controls="found"
        aria-activedescendant={found[chosen] && `found-${chosen}`}
        value={text}
        onInput={(e) => (setText(e.currentTarget.value), setChosen(0))}
        onKeyDown={pressed}
      />
      {errors.length > 0 && <Notice tone="warn">Some names are missing. {errors.join(" ")}</Notice>}
      <div id="found" role="listbox" aria-label="Names" tabIndex={0}>
        {found.map(([kind, name], i) => (
          <div
            id={`found-${i}`}
            role="option"
            aria-selected={i === chosen}
            onClick={() => open(i)}
            ref={(option) => void (i === chosen && option?.scrollIntoView({ block: "nearest" }))}
          >
            <span class="mono">{name}</span> <span class="dim">{kind}</span>
          </div>
        ))}
      </div>
    </Modal>
  );
}
