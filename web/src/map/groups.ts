/** Folds a large map into groups that open. */
import { byName } from "../ui/format";
import { GROUP_KEYS, type GroupKey } from "./model";
import { PLATFORM } from "./platform";
import type { WireNode } from "./wire";

/** A map folds by itself above the first size, and unfolds only below the second, so that it does not flicker. */
export const FOLD_ABOVE = 1000;
const UNFOLD_BELOW = 800;
/** A key that makes no more groups than this is preferred, because their names can be read without a zoom. */
const LEGIBLE_GROUPS_MAX = 150;
/** An open group with more members than this shows them as ranges of names, which open in their turn. */
export const OPEN_MEMBERS_MAX = 100;

/** "name" folds by ranges of names, which works for any map. */
export type Grouping = GroupKey | "name" | "none";

/** A node or a closed group. `origin` is the open group that holds it. */
export type Part = { origin?: string } & ({ node: WireNode } | { group: Group });

export interface Group {
  id: string;
  label: string;
  members: WireNode[];
}

/** Returns the grouping for a reader who chose none. `before` is the last result, which stays while it is of use. */
export function naturalGrouping(nodes: WireNode[], before: Grouping): Grouping {
  const inside = nodes.filter((node) => !node.pseudo);
  if (inside.length <= (before === "none" ? FOLD_ABOVE : UNFOLD_BELOW)) return "none";
  if (before !== "none") return before;
  const within = (most: number) => (key: GroupKey) => {
    const { size } = new Set(inside.map((node) => node[key] ?? node.id));
    return size > 1 && size <= most;
  };
  return GROUP_KEYS.find(within(LEGIBLE_GROUPS_MAX)) ?? GROUP_KEYS.find(within(FOLD_ABOVE)) ?? "name";
}

function ranges(nodes: WireNode[], parent: string): Group[] {
  const sorted = [...nodes].sort((a, b) => byName(a.label, b.label));
  const size = Math.max(OPEN_MEMBERS_MAX, Math.ceil(sorted.length / OPEN_MEMBERS_MAX));
  return Array.from({ length: Math.ceil(sorted.length / size) }, (_, i) => {
    const members = sorted.slice(i * size, (i + 1) * size);
    return { id: `${parent}#${i}`, label: `${members[0]?.label} to ${members.at(-1)?.label}`, members };
  });
}

function byKey(nodes: WireNode[], key: GroupKey): Group[] {
  const groups = new Map<string, Group>();
  for (const node of nodes) {
    const value = node[key] ?? "";
    const group = groups.get(value) ?? { id: `${key}=${value}`, label: value || `No ${key}`, members: [] };
    groups.set(value, group).get(value)?.members.push(node);
  }
  return [...groups.values()];
}

/** Returns what the map shows, and the groups that are open: those of `open`, and those that hold the node `chosen`. */
export function fold(all: WireNode[], grouping: Grouping, open: string[], chosen = "", platform = new Set<string>()) {
  const nodes = all.filter(({ id }) => !platform.has(id));
  const parts: Part[] = [];
  const opened: Group[] = [];

  function show(group: Group, origin?: string) {
    const { id, members } = group;
    if (!open.includes(id) && !members.some((node) => node.id === chosen)) return void parts.push({ group, origin });
    opened.push(group);
    if (members.length > OPEN_MEMBERS_MAX) ranges(members, id).forEach((range) => show(range, id));
    else members.forEach((node) => parts.push({ node, origin: id }));
  }

  // The few nodes outside the cluster, such as the internet, stay in sight.
  const outside = nodes.filter((node) => node.pseudo);
  const apart = new Set(grouping === "none" ? nodes : outside.slice(0, OPEN_MEMBERS_MAX));
  apart.forEach((node) => parts.push({ node }));
  const rest = nodes.filter((node) => !apart.has(node));
  if (grouping !== "none") (grouping === "name" ? ranges(rest, "name") : byKey(rest, grouping)).forEach((g) => show(g));
  if (platform.size > 0) show({ id: PLATFORM, label: "Platform", members: all.filter(({ id }) => platform.has(id)) });
  return { parts, opened };
}
