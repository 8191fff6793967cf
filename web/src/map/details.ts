/** Reads the details of a node, which have Scope's form. */
import { byName } from "../ui/format";
import { get } from "../ui/http";
import { timestamp } from "./address";
import { api, segments } from "./api";
import { shortId } from "./model";
import type { Details, WireLink } from "./wire";

export const loadDetails = async (view: string, id: string, at = 0) =>
  (await get<{ node: Details }>(api(segments("topology", view, id), { timestamp: timestamp(at) }))).node;

/** A row of a node's connections. `peer` is the id of the other end. */
export type PeerLink = WireLink & { key: string; peer: string; label: string };

/** Broken links come first. The others stand by name, so that they keep their places. */
function rowsOf(node: Details, outgoing: boolean): PeerLink[] {
  const table = node.connections?.find(({ id }) => id === `${outgoing ? "outgoing" : "incoming"}-connections`);
  const rows = (table?.connections ?? []).map(({ id, nodeId, label, metadata }): PeerLink => {
    const text = (name: string) => metadata.find((fact) => fact.id === name)?.value;
    const figure = (name: string) => Number(text(name) ?? 0);
    const [own, peer] = [shortId(node.id), shortId(nodeId)];
    return {
      key: id,
      peer,
      label,
      from: outgoing ? own : peer,
      to: outgoing ? peer : own,
      port: figure("port"),
      protocol: text("protocol") ?? "tcp",
      count: figure("count"),
      bytes_sent: figure("bytes_sent"),
      bytes_received: figure("bytes_received"),
      rtt_us: figure("rtt_us"),
      retransmits: figure("retransmits"),
      failed: figure("failed"),
      failure: text("failure"),
    };
  });
  return rows.sort((a, b) => Number(!a.failed) - Number(!b.failed) || byName(a.label, b.label) || a.port - b.port);
}

export const peersOf = (node: Details) => rowsOf(node, true);
export const callersOf = (node: Details) => rowsOf(node, false);
