/** The frame of the panel beside the map, and the parts that its kinds share. */
import type { ComponentChildren as Children } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { count } from "../ui/format";
import { Mark } from "../ui/Mark";
import { Note, Timeline } from "../ui/parts";
import type { State } from "../ui/state";
import { shortId } from "./model";
import { href } from "./store";
import type { Change, Incident } from "./wire";

interface PanelProps {
  title: string;
  state?: State;
  /** Esc calls it too. */
  onClose?: () => void;
  children: Children;
}

export function Panel({ title, state, onClose, children }: PanelProps) {
  const element = useRef<HTMLElement>(null);

  // On a narrow screen the panel stands above the map, where the reader would not notice that it has opened.
  useEffect(() => void (onClose && element.current?.querySelector("h2")?.scrollIntoView({ block: "nearest" })), []);
  useEffect(() => {
    const onKey = (event: KeyboardEvent) => {
      if (event.key !== "Escape" || document.querySelector("dialog[open], .floating")) return;
      event.stopPropagation(); // the frame's Esc would go back to the bare map
      if (!document.activeElement?.matches("input[type=search]")) onClose?.();
    };
    document.addEventListener("keydown", onKey, { capture: true });
    return () => document.removeEventListener("keydown", onKey, { capture: true });
  }, [onClose]);

  return (
    <aside ref={element} class={`pane panel ${onClose ? "chosen" : ""}`} aria-label="Details" tabIndex={0}>
      <header>
        {state && <Mark state={state} />}
        <h2>{title}</h2>
        {onClose && (
          <button class="end plain" aria-label="Esc, close the panel" onClick={onClose}>
            <kbd>Esc</kbd>
          </button>
        )}
      </header>
      {children}
    </aside>
  );
}

export const Part = ({ title, children }: { title?: string; children: Children }) => (
  <div class="part">
    {title && <h3>{title}</h3>}
    {children}
  </div>
);

/** Links to a node of any view. The search is dropped, because it may hide that node. */
export const nodeHref = (view: string, id: string) => href({ view, node: shortId(id), q: "" });

export const Changes = ({ changes }: { changes: Change[] }) => (
  <Timeline events={changes.map(({ time, text }) => ({ ms: Date.parse(time), state: "move", text }))} />
);

/** Returns the address of a broken link's panel, or that of its caller's if the other end is only an address. */
export function incidentHref({ from, to }: Incident, at: number): string {
  const link = from.view === to.view && to.id ? shortId(to.id) : "";
  return href({ view: from.view ?? "services", q: "", node: shortId(from.id ?? ""), to: link, at });
}

export const IncidentNote = ({ incident, children }: { incident: Incident; children?: Children }) => (
  <Note state={incident.until ? "done" : "bad"}>
    <p>
      <b>{incident.headline}</b> {incident.detail} {count(incident.failed, "connect has", "connects have")} failed.{" "}
      {children}
    </p>
  </Note>
);
