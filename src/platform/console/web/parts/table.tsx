// Tables. Only the rows in view are in the document, and a long list comes from the server a window at a time.
import { Virtualizer, elementScroll, observeElementOffset, observeElementRect } from "@tanstack/virtual-core";
import type { ComponentChildren as Children } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { type Polled, type Query, usePoll, withQuery } from "../lib/api";
import { param, setParams } from "../lib/location";
import type { Listed } from "../lib/shapes";
import { Empty, Failure } from "./layout";

const pageRows = 50;
// These two are as in style.css.
export const phone = matchMedia("(max-width: 700px)");
const touch = matchMedia("(max-width: 700px), (pointer: coarse)");

export interface Column<Row> {
  title: string;
  cell: (row: Row) => Children;
  /** In pixels. The columns without one share the rest. */
  width?: number;
  /** Aligned right. */
  number?: boolean;
  mono?: boolean;
  /** Left out on a phone. */
  minor?: boolean;
  /** The server's name for this order. */
  sort?: string;
}

interface TableProps<Row> {
  label: string;
  columns: (Column<Row> | false)[];
  /** Undefined while they are loading. */
  rows?: Row[];
  empty?: Children;
  selected?: (row: Row) => boolean;
  /** For a list that grows at its top, so that the focus stays with its row. */
  keyOf?: (row: Row) => string;
  /** For a window of a longer list. */
  window?: { total: number; offset: number; onScroll: (first: number) => void };
}

function Heading<Row>({ column: { title, sort, width, number } }: { column: Column<Row> }) {
  const sorted = sort === (param("sort") || "name");
  const choose = () => setParams({ sort, desc: sorted ? !param("desc") : sort !== "name", row: "" });
  return (
    <th
      class={number ? "number" : ""}
      style={{ width: width && `${Math.max(width, 7.2 * title.length + (sort ? 34 : 24))}px` }}
      aria-sort={sorted ? (param("desc") ? "descending" : "ascending") : undefined}
    >
      {sort ? <button onClick={choose}>{title}</button> : title}
    </th>
  );
}

/** A click on a row follows its first link. */
function followRow(event: MouseEvent) {
  const target = event.target as Element;
  if (!target.closest("a, button, dialog") && !String(getSelection()))
    target.closest("tr")?.querySelector<HTMLElement>("a.row")?.click();
}

function stepRow(event: KeyboardEvent) {
  const row = (event.target as Element).closest("a.row")?.closest("tr");
  const next = { ArrowDown: row?.nextElementSibling, ArrowUp: row?.previousElementSibling }[event.key];
  if (!next) return;
  event.preventDefault();
  next.querySelector<HTMLElement>("a.row")?.focus();
}

export function Table<Row>({ label, columns: offered, rows, empty, selected, keyOf, window }: TableProps<Row>) {
  const columns = offered.filter((column) => column !== false).filter((column) => !column.minor || !phone.matches);
  const total = window?.total ?? rows?.length ?? 0;
  const rowHeight = touch.matches ? 45 : 30;
  const scroller = useRef<HTMLDivElement>(null);
  const [, redraw] = useState({});
  const options = {
    count: total,
    getScrollElement: () => scroller.current,
    estimateSize: () => rowHeight,
    overscan: 12,
    initialRect: { width: 0, height: 600 },
    observeElementRect,
    observeElementOffset,
    scrollToFn: elementScroll,
    onChange: () => redraw({}),
  };
  const [list] = useState(() => new Virtualizer<HTMLDivElement, Element>(options));
  list.setOptions(options);
  useLayoutEffect(() => list._didMount(), []);
  useLayoutEffect(() => list._willUpdate());
  useLayoutEffect(() => list.measure(), [rowHeight]);
  useLayoutEffect(() => {
    if (window) scroller.current!.scrollTop = +param("row") * rowHeight;
  }, [!window, window && param("q") + param("sort") + param("desc")]);

  const items = list.getVirtualItems();
  const gap = (height: number) => height > 0 && <tr aria-hidden="true" style={{ height: `${height}px` }} />;
  const scrolled = () => window?.onScroll(Math.floor(scroller.current!.scrollTop / rowHeight));
  const least = columns.reduce((width, column) => width + (column.width ?? 110), 0);
  return (
    <div class="table" ref={scroller} tabIndex={0} role="group" aria-label={label} aria-busy={!rows} onScroll={scrolled}>
      <table aria-label={label} aria-rowcount={total + 1} style={{ minWidth: `${least}px` }}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading column={column} />
            ))}
          </tr>
        </thead>
        <tbody onClick={followRow} onKeyDown={stepRow}>
          {gap(items[0]?.start ?? 0)}
          {items.map(({ index }) => {
            const row = rows?.[index - (window?.offset ?? 0)];
            if (row === undefined) return gap(rowHeight);
            return (
              <tr key={keyOf?.(row) ?? index} aria-rowindex={index + 2} class={selected?.(row) ? "selected" : ""}>
                {columns.map((column) => {
                  const content = column.cell(row);
                  const title = typeof content === "string" && content.length > 12 ? content.slice(0, 500) : undefined;
                  return (
                    <td key={offered.indexOf(column)} class={column.number ? "number" : column.mono ? "mono" : ""} title={title}>
                      {content}
                    </td>
                  );
                })}
              </tr>
            );
          })}
          {gap(total * rowHeight - (items.at(-1)?.end ?? 0))}
        </tbody>
      </table>
      {rows && total === 0 && empty && <Empty>{empty}</Empty>}
    </div>
  );
}

/** A list that the server searches, sorts and cuts as the URL says. */
export function useListing<Answer extends Listed<unknown>>(path: string | null, query: Query = {}) {
  const first = Math.max(Math.floor(+param("row") / pageRows) - 1, 0) * pageRows;
  const view = { q: param("q"), sort: param("sort"), desc: param("desc"), offset: first, limit: 3 * pageRows };
  return usePoll<Answer>(path && withQuery(path, { ...view, ...query }), 3000, true);
}

export function Listing<Row>({ of, ...props }: Omit<TableProps<Row>, "rows" | "window"> & { of: Polled<Listed<Row>> }) {
  const timer = useRef(0);
  useEffect(() => () => clearTimeout(timer.current), []);
  const onScroll = (row: number) => {
    clearTimeout(timer.current);
    timer.current = setTimeout(() => setParams({ row: row || "" }), 60);
  };
  return (
    <>
      <Failure of={of} />
      <Table {...props} rows={of.data?.rows} window={of.data && { total: of.data.total, offset: of.data.offset, onScroll }} />
    </>
  );
}

/** The link that a click on the row follows. */
export const RowLink = ({ href, children }: { href: string; children: Children }) => (
  <a class="row" href={href} title={typeof children === "string" ? children : undefined}>
    {children}
  </a>
);
