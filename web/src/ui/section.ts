/**
 * A section is a set of pages that share their data. A folder exports it from `section.tsx`. The gateway's site loads it
 * when a page of it is opened (site/menu.ts), and a daemon's own main.tsx gives it to `mountSection`.
 */
import { signal } from "@preact/signals";
import type { ComponentType } from "preact";

/** A result of the search. */
export interface Target {
  kind: string;
  name: string;
  href: string;
}

export interface Page {
  /** #/PATH shows List, and #/PATH/ID... shows Detail. */
  path: string;
  title: string;
  List: ComponentType;
  Detail?: ComponentType<{ ids: string[] }>;
  /** The page takes the whole width of the window. */
  full?: boolean;
  /** These two fill the menu on a daemon's own port. The gateway's site takes both from its overview. */
  count?: () => number;
  trouble?: () => boolean;
}

/** Its functions may read signals. */
export interface Section {
  pages: Page[];
  /**
   * Starts reading the section's data, and returns the function that stops it. It runs while one of the pages is shown, and
   * calls `heard` (live.ts) after each answer. Pages that only use `usePolled` need none.
   */
  connect?: () => () => void;
  /** Returns false until the first data are there. No page is drawn before. */
  ready?: () => boolean;
  /** Returns what has all these lower-case terms in its name. It is also called while the section is not connected. */
  search?: (terms: string[]) => Promise<Target[]>;
}

/** A line of the menu. */
export interface Entry {
  path: string;
  title: string;
  /** Returns the section that has the page `path`. */
  load: () => Promise<{ section: Section }>;
  /** The heading of its group in the menu. */
  heading?: string;
  /** The page is reached by links and by the search, and the menu marks the entry with this path instead. */
  below?: string;
  /** Returns false if the reader may not see the page, or the cluster does not have it. */
  shown?: () => boolean;
}

/** The menu of this site. */
export const entries = signal<Entry[]>([]);

/** Returns whether this site has the page that a link such as "#/agents/ID" opens, and the reader may see it. */
export function hasPage(href: string): boolean {
  const entry = entries.value.find(({ path }) => path === href.split(/[/?]/)[1]);
  return entry !== undefined && (entry.shown?.() ?? true);
}

/** Keeps the targets whose kind and name hold all terms. */
export const matching = (terms: string[], targets: Target[]) =>
  targets.filter(({ kind, name }) => terms.every((term) => `${kind} ${name}`.toLowerCase().includes(term)));
