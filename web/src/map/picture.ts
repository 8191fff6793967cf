/** Decides what the map shows: an item for each node or closed group, and an edge for all links between two items. */
import { byName, clock, count } from "../ui/format";
import type { State } from "../ui/state";
import type { Part } from "./groups";
import { isBroken, type Metric, METRICS, shortId, statusOf, trafficOf, verdictOf } from "./model";
import { pairId } from "./places";
import type { Comparison, WireLink, WireNode } from "./wire";

/** More edges than this make a grey ball. The broken and the busiest ones are kept. */
export const EDGES_MAX = 3000;
const BLOCKS_MAX = 24;
const NOTABLE_EDGES = 8;
const WIDTH = { idle: 1.5, full: 12, fullAtLeastBytesPerSecond: 200_000 };
/** A group shows the first of these states that a member has. */
const WORST_FIRST: State[] = ["bad", "warn", "off", "move", "ok", "plan"];

export interface Item {
  id: string;
  label: string;
  /** The group out of which it has come. */
  origin?: string;
  project?: string;
  group: boolean;
  outside: boolean;
  state: State;
  /** The number of instances or members, or 0 for a single thing. */
  count: number;
  /** The chosen metric from 0 to 1: for each block, and their mean. */
  loads: number[];
  load: number;
  figure: string;
  /** Words that take the place of the blocks. */
  note: string;
}

export interface Edge {
  id: string;
  from: string;
  to: string;
  /** One of the links that the edge stands for. */
  link: WireLink;
  bytes: number;
  width: number;
  state: State;
  words: string;
  /** Its words are shown even though it works and is not chosen. */
  notable: boolean;
  /** Its figures are not live. */
  old: boolean;
}

export interface Picture {
  items: Item[];
  /** The busiest come first. */
  edges: Edge[];
  edgesLeftOut: number;
  /** The value of the metric that gets the darkest shade. */
  top: number;
}

/** Words by the id of a node, or by the pairId of a link's ends, that say how it differs between two moments. */
export type Differences = Map<string, string>;

/** Returns the nodes and links of both moments together. */
export function overlay(nodes: WireNode[], links: WireLink[], comparison: Comparison) {
  const differences: Differences = new Map();
  const allNodes = new Map(nodes.map((node) => [node.id, node]));
  const pairs = new Set(links.map(({ from, to }) => pairId(from, to)));
  const allLinks = [...links];
  for (const { id } of comparison.nodes.changed) differences.set(shortId(id), "changed");
  for (const [kind, word] of [
    ["added", "new"],
    ["removed", "gone"],
  ] as const)
    for (const node of comparison.nodes[kind]) {
      const id = shortId(node.id);
      differences.set(id, word);
      if (!allNodes.has(id)) allNodes.set(id, { ...node, id, state: "unknown" });
    }
  for (const [kind, word] of [
    ["removed", "gone"],
    ["added", "new"],
    ["mended", "resolved"],
    ["broke", "broke"],
  ] as const)
    for (const link of comparison.links[kind]) {
      const [from, to] = [shortId(link.from), shortId(link.to)];
      differences.set(pairId(from, to), word);
      if (!pairs.has(pairId(from, to))) allLinks.push({ ...link, from, to });
    }
  return { nodes: [...allNodes.values()], links: allLinks, differences };
}

/** Returns a node's state. A node that works is marked if its calls fail, or if all calls to it do. */
export function statesOf(links: WireLink[]): (node: WireNode) => State {
  const failing = links.filter((link) => isBroken(link) && !link.silent_since);
  const callers = new Set(failing.map(({ from }) => from));
  const callees = new Set(failing.map(({ to }) => to));
  const reached = new Set(failing.length > 0 ? links.filter((link) => !link.failed).map(({ to }) => to) : []);
  return (node) => {
    const [state] = statusOf(node);
    if (state !== "ok") return state;
    if (callees.has(node.id)) return reached.has(node.id) || node.pseudo ? "warn" : "bad";
    return callers.has(node.id) ? "warn" : "ok";
  };
}

function noteOf(node: WireNode): string {
  if (node.silent_since) return `silent since ${clock(Date.parse(node.silent_since))}`;
  if (node.pseudo) return node.minor || (node.kind === "uncontained" ? "no container" : "outside");
  return node.state === "off" ? statusOf(node)[1] : "";
}

function edgesOf(links: WireLink[], owners: Map<string, string>, differences: Differences): Edge[] {
  const bundles = new Map<string, { from: string; to: string; link: WireLink; links: WireLink[] }>();
  for (const link of links) {
    const [from, to] = [owners.get(link.from), owners.get(link.to)];
    if (from === undefined || to === undefined || from === to) continue;
    const id = pairId(from, to);
    const bundle = bundles.get(id) ?? { from, to, link, links: [] };
    bundle.links.push(link);
    if (link.failed) bundle.link = link;
    bundles.set(id, bundle);
  }
  const ranked = [...bundles]
    .map(([id, { links, ...ends }]) => ({ id, ends, traffic: trafficOf(links) }))
    .sort(({ traffic: a }, { traffic: b }) => b.failed - a.failed || b.bytesPerSecond - a.bytesPerSecond);
  const most = ranked.reduce(
    (max, { traffic }) => Math.max(max, traffic.bytesPerSecond),
    WIDTH.fullAtLeastBytesPerSecond,
  );
  return ranked.map(({ id, ends, traffic }, rank) => {
    const [state, words] = rank < EDGES_MAX ? verdictOf(traffic) : (["ok", ""] as const);
    const difference = differences.get(id);
    const isOld = difference === "gone" || ends.link.silent_since !== undefined;
    const bytes = traffic.bytesPerSecond;
    return {
      id,
      ...ends,
      bytes,
      width: state === "bad" ? 2 : WIDTH.idle + Math.round(2 * (WIDTH.full - WIDTH.idle) * Math.sqrt(bytes / most)) / 2,
      state: difference && state === "ok" ? "move" : isOld ? "ok" : state,
      words: difference ?? (isOld ? "" : words),
      notable: rank < NOTABLE_EDGES && bytes > 0,
      old: isOld,
    };
  });
}

export function pictureOf(
  parts: Part[],
  links: WireLink[],
  metric: Metric,
  differences: Differences = new Map(),
): Picture {
  const { print, least } = METRICS[metric];
  const membersOf = (part: Part) => ("node" in part ? [part.node] : part.group.members);
  const all = parts.flatMap(membersOf);
  const each = (node: WireNode) => (node[metric] ?? 0) / (node.members || 1);
  const top = least * 2 ** Math.ceil(Math.log2(all.reduce((max, node) => Math.max(max, each(node)), least) / least));
  const stateOf = statesOf(links);
  const owners = new Map<string, string>();

  const items = parts.map((part): Item => {
    const members = membersOf(part);
    const { id, label } = "node" in part ? part.node : part.group;
    const states = new Set(members.map(stateOf));
    const sum = (figure: (node: WireNode) => number) => members.reduce((total, node) => total + figure(node), 0);
    const load = sum(each) / members.length / top;
    const common = {
      id,
      label,
      origin: part.origin,
      load,
      state: WORST_FIRST.find((state) => states.has(state)) ?? "ok",
    };
    for (const member of members) owners.set(member.id, id);
    if ("group" in part) {
      const differing = members.filter((node) => differences.has(node.id)).length;
      const loads = members.slice(0, BLOCKS_MAX).map((node) => each(node) / top);
      const note = differing > 0 ? count(differing, "differs", "differ") : "";
      return { ...common, group: true, outside: false, count: members.length, loads, figure: "", note };
    }
    const { node } = part;
    const value = node[metric];
    return {
      ...common,
      ...(differences.has(id) && common.state === "ok" && { state: "move" }),
      // A process is named by its first argument, and a whole path does not fit on a card.
      label: ["process", "name"].includes(node.kind) ? label.replace(/^\S*\/(?=\S)/, "") : label,
      project: node.project,
      group: false,
      outside: node.pseudo ?? false,
      count: node.members ?? 0,
      loads: Array<number>(Math.min(node.members || 1, BLOCKS_MAX)).fill(load),
      figure: value === undefined ? "" : print(value),
      note: differences.get(id) ?? noteOf(node),
    };
  });

  const edges = edgesOf(links, owners, differences);
  items.sort((a, b) => byName(a.label, b.label) || (a.id < b.id ? -1 : 1));
  return { items, edges: edges.slice(0, EDGES_MAX), edgesLeftOut: Math.max(0, edges.length - EDGES_MAX), top };
}
