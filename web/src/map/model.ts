/** The nodes and links of one view, kept up to date by the app's messages. */
import { number } from "../ui/format";
import type { Status } from "../ui/state";
import { bytes, percentage, rate, rounded } from "./units";
import { type LinkKey, type MapMessage, WINDOW_SECONDS, type WireLink, type WireNode } from "./wire";

/** In the order in which a large map tries them. */
export const GROUP_KEYS = ["service", "namespace", "image", "host"] as const;
export type GroupKey = (typeof GROUP_KEYS)[number];

/** `least` is the lowest top of the shades, so that an idle map does not look busy. */
export const METRICS = {
  cpu: { title: "CPU", print: percentage, least: 10 },
  memory: { title: "Memory", print: bytes, least: 64 * 2 ** 20 },
  net: { title: "Network", print: rate, least: 100_000 },
  failed: { title: "Failed connects", print: rounded, least: 10 },
};
export type Metric = keyof typeof METRICS;

/** The app cuts the ids of containers in /api/map, and accepts both forms. Other routes answer with whole ids. */
export const shortId = (id: string) => id.replace(/^([0-9a-f]{12})[0-9a-f]{52};<container>$/, "$1;<container>");

export const linkId = ({ from, to, protocol, port }: LinkKey) => `${from}\n${to}\n${protocol}\n${port}`;

/** Health checks dial their own app, and fail until it has started. The app's own state tells their result. */
export const isBroken = ({ from, to, failed = 0 }: WireLink) => failed > 0 && !(from === to && to.endsWith(";<app>"));

const STATE_WORDS = { ok: "working", move: "changing", warn: "needs a look", bad: "failed", off: "stopped" };

export function statusOf({ state, status, silent_since }: WireNode): Status {
  if (state === "unknown") return ["off", silent_since ? "old data" : "not known"];
  return [state === "off" ? "plan" : state, status ?? STATE_WORDS[state]];
}

/** The figures of one link, or of several together. */
export interface Traffic {
  bytesPerSecond: number;
  connections: number;
  retransmits: number;
  failed: number;
  failure: string;
}

export function trafficOf(links: WireLink[]): Traffic {
  const sum = (figure: (link: WireLink) => number | undefined) =>
    links.reduce((all, link) => all + (figure(link) ?? 0), 0);
  return {
    bytesPerSecond: sum(({ bytes_sent = 0, bytes_received = 0 }) => bytes_sent + bytes_received) / WINDOW_SECONDS,
    connections: sum((link) => link.count),
    retransmits: sum((link) => link.retransmits),
    failed: sum((link) => link.failed),
    failure: links.find((link) => link.failed)?.failure ?? "failed",
  };
}

/** A link needs a look when it sends at least 10 segments again, and those are about 1 % of all or more. */
export function verdictOf({ bytesPerSecond, connections, retransmits, failed, failure }: Traffic): Status {
  const segments = (bytesPerSecond * WINDOW_SECONDS) / 1400 + 6 * connections;
  if (failed > 0) return ["bad", `${failure}, ${rounded(failed / WINDOW_SECONDS)}/s`];
  if (retransmits >= Math.max(10, segments / 100)) return ["warn", `${rounded(retransmits)} sent twice`];
  // Some probes cannot count bytes, so a link without any is not called idle.
  return ["ok", bytesPerSecond > 0 ? rate(bytesPerSecond) : `${number(connections)} open`];
}

export interface Snapshot extends Pick<MapMessage, "time" | "total" | "counts" | "probes"> {
  nodes: WireNode[];
  links: WireLink[];
}

export class Model {
  private readonly nodes = new Map<string, WireNode>();
  private readonly links = new Map<string, WireLink>();
  private last?: Snapshot;
  private changed = true;

  apply({ reset, nodes, links, gone_nodes = [], gone_links = [], ...rest }: MapMessage): void {
    if (reset) for (const table of [this.nodes, this.links]) table.clear();
    for (const id of gone_nodes) this.nodes.delete(id);
    for (const key of gone_links) this.links.delete(linkId(key));
    for (const node of nodes) this.nodes.set(node.id, node);
    // The first message of a large map names the ends of a link by their places among the nodes.
    const idOf = (end: string | number) => (typeof end === "number" ? (nodes[end]?.id ?? "") : end);
    for (const { from, to, ...figures } of links) {
      const link = { from: idOf(from), to: idOf(to), ...figures };
      this.links.set(linkId(link), link);
    }
    this.changed ||= reset === true || [nodes, links, gone_nodes, gone_links].some((list) => list.length > 0);
    this.last = { nodes: [], links: [], ...this.last, ...rest };
  }

  /** The lists stay the same objects until something in them changes, so a mere heartbeat draws nothing. */
  snapshot(): Snapshot | undefined {
    if (!this.last || !this.changed) return this.last;
    this.changed = false;
    return (this.last = { ...this.last, nodes: [...this.nodes.values()], links: [...this.links.values()] });
  }
}
