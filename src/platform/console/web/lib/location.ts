// The URL is the state of a view. All paths here are relative to the page's base, so any prefix works.
import { useEffect, useState } from "preact/hooks";
import { type Query, pathOf, withQuery } from "./api";

// The base is relative to the URL with which the page was loaded, and must not follow later ones.
const base = new URL(document.baseURI);
document.querySelector("base")!.href = base.pathname;

/** The filters and the tab that each page had when the user left it, by path. */
const lastViews = new Map<string, string>();

/** A link without parameters returns to its page as it was left. */
function withLastView(href: string) {
  const url = new URL(href, base);
  if (!url.search && url.pathname !== location.pathname) url.search = lastViews.get(url.pathname) ?? "";
  return url.href;
}

export function go(href: string, replace = false) {
  // The name of a page whose path cannot hold it is a parameter.
  if (!param("name")) lastViews.set(location.pathname, new URL(here({ open: "" }), base).search);
  history[replace ? "replaceState" : "pushState"](null, "", new URL(href, base));
  dispatchEvent(new Event("popstate"));
}

export const param = (name: string) => new URLSearchParams(location.search).get(name) ?? "";
/** This view with other parameters. An empty value removes one. */
export const here = (changes: Query) =>
  withQuery(location.pathname, { ...Object.fromEntries(new URLSearchParams(location.search)), ...changes });
export const setParams = (changes: Query, replace = true) => go(here(changes), replace);
export const link = (section: string, name: string, query: Query = {}) => withQuery(pathOf(section, name), query);
export const recordLink = (topic: string, partition: unknown, offset: unknown) =>
  link("topics", topic, { order: "oldest", partition: `${partition}`, offset: `${offset}`, open: `${partition}:${offset}` });

/** The section, and the name in it. Renders again when the URL changes. */
export function useLocation(): [string, string | undefined] {
  const [, setHref] = useState("");
  useEffect(() => {
    const changed = () => setHref(location.href);
    const clicked = (event: MouseEvent) => {
      const anchor = (event.target as Element).closest?.("a[href]");
      if (!anchor || anchor.hasAttribute("download") || event.ctrlKey || event.metaKey || event.shiftKey) return;
      event.preventDefault();
      go(withLastView(anchor.getAttribute("href")!));
    };
    addEventListener("popstate", changed);
    addEventListener("click", clicked);
    return () => (removeEventListener("popstate", changed), removeEventListener("click", clicked));
  }, []);
  const [section, name] = location.pathname.slice(base.pathname.length).split("/");
  return [section, name ? (new URLSearchParams(location.search).get("name") ?? decodeURIComponent(name)) : undefined];
}
