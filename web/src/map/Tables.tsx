/** The map as text: one table of nodes and one of links. It replaces the drawing on a narrow screen. */
import { useMemo } from "preact/hooks";
import { byName, clock, count } from "../ui/format";
import { Mark, Marked } from "../ui/Mark";
import { type Column, Table } from "../ui/Table";
import { linkId, METRICS, statusOf, trafficOf, verdictOf } from "./model";
import { type Differences, statesOf } from "./picture";
import { pairId } from "./places";
import { linksBeside, PLATFORM } from "./platform";
import { cardName } from "./scene";
import { folded, href, mayAct, pick, picked } from "./store";
import { roundTrip } from "./units";
import type { WireLink, WireNode } from "./wire";

const figureColumn = (metric: keyof typeof METRICS): Column<WireNode> => ({
  title: metric === "failed" ? "Failed" : METRICS[metric].title,
  value: (node) => node[metric] ?? 0,
  cell: (node) => node[metric] !== undefined && METRICS[metric].print(node[metric]),
  wide: metric !== "cpu",
});

/** A narrow column cuts a name at its end, so a service stands before its project. */
const shortLabel = (node: WireNode) =>
  node.project ? `${cardName(node)} in ${node.project.slice(1)}` : node.label || node.id;

function NodeName({ node }: { node: WireNode }) {
  return (
    <>
      {mayAct.value && !node.pseudo && (
        <input
          type="checkbox"
          aria-label={`Select ${node.label}`}
          checked={picked.value.has(node.id)}
          onChange={() => pick([node])}
        />
      )}
      <a href={href({ node: node.id })} title={node.label}>
        {shortLabel(node)}
      </a>
    </>
  );
}

export function Tables({
  nodes,
  links,
  differences,
}: {
  nodes: WireNode[];
  links: WireLink[];
  differences?: Differences;
}) {
  const hidden = folded.value;
  const byId = useMemo(() => new Map(nodes.map((node) => [node.id, node])), [nodes]);
  const label = (id: string) => {
    const node = byId.get(id);
    return node ? shortLabel(node) : id;
  };
  const stateOf = useMemo(() => statesOf(links), [links]);
  const nodeRows = useMemo(
    () => nodes.filter(({ id }) => !hidden.has(id)).sort((a, b) => byName(a.label, b.label)),
    [nodes, hidden],
  );
  const linkRows = useMemo(
    () =>
      [...linksBeside(hidden, links)].sort(
        (a, b) =>
          Number(!a.failed) - Number(!b.failed) ||
          Number(hidden.has(a.from)) - Number(hidden.has(b.from)) ||
          byName(label(a.from), label(b.from)),
      ),
    [links, byId, hidden],
  );
  const selectable = useMemo(() => nodeRows.filter((node) => !node.pseudo), [nodeRows]);

  function nodeWord(node: WireNode): string {
    const [own, word] = statusOf(node);
    if (node.silent_since) return `silent since ${clock(Date.parse(node.silent_since))}`;
    return differences?.get(node.id) ?? (stateOf(node) === own ? word : "links fail");
  }

  function linkStatus(link: WireLink) {
    const [state, words] = verdictOf(trafficOf([link]));
    const difference = differences?.get(pairId(link.from, link.to));
    if (difference === "gone" || link.silent_since) return ["off", difference ?? "old data"] as const;
    return [state, difference ? `${difference}, ${words}` : words] as const;
  }

  const nodeColumns: Column<WireNode>[] = [
    { title: "Name", value: (node) => node.label, cell: (node) => <NodeName node={node} /> },
    { title: "State", value: nodeWord, cell: (node) => <Marked status={[stateOf(node), nodeWord(node)]} /> },
    { title: "Where", value: (node) => node.host ?? node.minor ?? "", wide: true },
    ...(["cpu", "memory", "net", "failed"] as const).map(figureColumn),
  ];
  const linkColumns: Column<WireLink>[] = [
    {
      title: "From",
      value: (link) => label(link.from),
      cell: (link) => (
        <>
          <Mark state={linkStatus(link)[0]} /> <a href={href({ node: link.from, to: link.to })}>{label(link.from)}</a>
        </>
      ),
    },
    { title: "To", value: (link) => label(link.to) },
    { title: "Port", value: (link) => link.port, cell: (link) => `${link.port}/${link.protocol}`, wide: true },
    { title: "Traffic", value: (link) => trafficOf([link]).bytesPerSecond, cell: (link) => linkStatus(link)[1] },
    { title: "Connections", value: (link) => link.count ?? 0, wide: true },
    {
      title: "Round trip",
      value: (link) => link.rtt_us ?? 0,
      cell: (link) => link.rtt_us && roundTrip(link.rtt_us),
      wide: true,
    },
  ];

  const linkTable = (
    <div class="link-table">
      <Table
        wraps
        title="Links"
        rows={linkRows}
        rowKey={linkId}
        columns={linkColumns}
        empty="No link was seen in the last 15 s."
      />
    </div>
  );

  // The first view begins with the services, and the others with the links.
  return (
    <div class="tables">
      {hidden.size === 0 && linkTable}
      <Table
        wraps
        title="Nodes"
        rows={nodeRows}
        rowKey={(node) => node.id}
        columns={nodeColumns}
        empty="There are no nodes."
      />
      {hidden.size > 0 && linkTable}
      {hidden.size > 0 && (
        <p class="tools">
          <a href={href({ open: [PLATFORM] })}>Show the platform's {count(hidden.size, "node")}</a>
        </p>
      )}
      {mayAct.value && selectable.length > 1 && (
        <p class="tools">
          <button onClick={() => pick(selectable)}>
            {selectable.every(({ id }) => picked.value.has(id))
              ? "Select none"
              : `Select all ${count(selectable.length, "node")}`}
          </button>
        </p>
      )}
    </div>
  );
}
