/** The row above the map: views, search, saved views and the link. */
import { useEffect, useRef, useState } from "preact/hooks";
import { Act, Field } from "../ui/Act";
import { number } from "../ui/format";
import { get, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Note } from "../ui/parts";
import { parseAddress, printAddress } from "./address";
import { api, segments } from "./api";
import { Menu } from "./Menu";
import { about, address, go, href, seesAll, shown } from "./store";
import { TABS, viewOf } from "./views";
import type { SavedViews } from "./wire";

const SEARCH_AFTER_MS = 300;
const COPIED_MS = 2000;

function Search() {
  const { q } = address.value;
  const [typed, setTyped] = useState<string>();
  useEffect(() => {
    if (typed === undefined) return;
    const timer = setTimeout(() => {
      go({ q: typed }, address.value.q !== "");
      setTyped(undefined);
    }, SEARCH_AFTER_MS);
    return () => clearTimeout(timer);
  }, [typed]);
  return (
    <div class="query">
      <input
        type="search"
        aria-label="Search the map"
        placeholder="Name, team:shop, kind:container, cpu>80, failed>0, -not"
        spellcheck={false}
        value={typed ?? q}
        onInput={(event) => setTyped(event.currentTarget.value)}
      />
      <kbd class="wide">/</kbd>
    </div>
  );
}

function Saved() {
  const { data, error } = usePolled("views", () => get<SavedViews>(api("views")), 5000);
  const mayChange = about.value !== undefined && about.value.role !== "viewer";
  const url = (name: string) => api(segments("views", name));
  return (
    <>
      {error && <Note state="bad">{error}</Note>}
      {data?.views.length === 0 && <p>No view is saved yet.</p>}
      {data?.views.map(({ name, query }) => (
        <div key={name} class="links saved">
          <a href={`#/map?${printAddress(parseAddress(new URLSearchParams(query)))}`}>{name}</a>
          {mayChange && (
            <Act label="Delete" confirm={`Delete the view ${name}`} danger run={() => send("DELETE", url(name))}>
              <p>The view is deleted for everybody. Links that were copied from it go on working.</p>
            </Act>
          )}
        </div>
      ))}
      {mayChange && (
        <Act
          label="Save this view"
          confirm="Save the view"
          run={(field) => send("PUT", url(field("name")), { query: printAddress(address.value) })}
        >
          <Field name="name" label="Name" />
          <p>
            It keeps the view, search, layout, time and chosen node, and replaces a view of the same name.{" "}
            {data?.shared ? "All apps of the cluster share it." : "Every reader of this app sees it."}
          </p>
        </Act>
      )}
    </>
  );
}

/** A browser offers its clipboard only to pages on HTTPS or loopback, so elsewhere the link is shown to be copied. */
function CopyLink() {
  const [state, setState] = useState<"ready" | "copied" | "refused">("ready");
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    field.current?.select();
    const timer = state === "copied" ? setTimeout(() => setState("ready"), COPIED_MS) : undefined;
    return () => clearTimeout(timer);
  }, [state]);

  async function copy() {
    try {
      await navigator.clipboard.writeText(location.href);
      setState("copied");
    } catch {
      setState("refused");
    }
  }

  if (state === "refused")
    return (
      <input ref={field} aria-label="Link to copy" readOnly value={location.href} onBlur={() => setState("ready")} />
    );
  return (
    <button class="copy" aria-live="polite" onClick={() => void copy()}>
      {state === "copied" ? "Copied" : "Copy link"}
    </button>
  );
}

export function Toolbar() {
  const { view } = address.value;
  const tab = viewOf(view).tab ?? view;
  return (
    <div class="toolbar row">
      <nav class="tabs" aria-label="View">
        {TABS.map((each) => {
          const nodes = shown.value?.counts[each];
          return (
            <a href={href({ view: each })} aria-current={each === tab ? "page" : undefined}>
              {viewOf(each).title} {nodes ? <small>{number(nodes)}</small> : null}
            </a>
          );
        })}
      </nav>
      <Search />
      {seesAll.value && (
        <Menu label="Saved views">
          <Saved />
        </Menu>
      )}
      <CopyLink />
    </div>
  );
}
