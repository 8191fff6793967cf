/** The panel that lists what differs between two moments. */
import type { ComponentChildren as Children } from "preact";
import { number } from "../ui/format";
import { Note } from "../ui/parts";
import { shortId } from "./model";
import { Changes, Panel, Part } from "./Panel";
import { address, go, href } from "./store";
import { moment } from "./units";
import type { ComparedLink, Comparison } from "./wire";

const ROWS_MAX = 50;

const nodeRow = ({ id, label }: { id: string; label: string }) => <a href={href({ node: shortId(id) })}>{label}</a>;

const linkRow = (link: ComparedLink) => (
  <>
    <a href={href({ node: shortId(link.from), to: shortId(link.to) })}>
      {link.from_label} → {link.to_label}
    </a>
    , port {link.port}
  </>
);

function sectionsOf({ nodes, links }: Comparison): [string, Children[]][] {
  const changed = nodes.changed.map((node) => (
    <>
      {nodeRow(node)}:{" "}
      {node.fields.map(({ name, from, to }) => `${name} was ${from || "empty"}, became ${to || "empty"}`).join("; ")}
    </>
  ));
  const sections: [string, Children[]][] = [
    ["Links that broke", links.broke.map(linkRow)],
    ["Links that work again", links.mended.map(linkRow)],
    ["New nodes", nodes.added.map(nodeRow)],
    ["Nodes that have gone", nodes.removed.map(nodeRow)],
    ["Nodes that changed", changed],
    ["New links", links.added.map(linkRow)],
    ["Links that have gone", links.removed.map(linkRow)],
  ];
  return sections.filter(([, rows]) => rows.length > 0);
}

export function ComparePanel({ comparison, error }: { comparison?: Comparison; error?: string }) {
  const { at, compare } = address.value;
  const [from, to] = at && at < compare ? [at, compare] : [compare, at];
  const sections = comparison ? sectionsOf(comparison) : [];
  return (
    <Panel title={`From ${moment(from)} to ${to ? moment(to) : "now"}`} onClose={() => go({ compare: 0 })}>
      <div class="inside">
        <p class="steps-line">The moment {moment(compare)} stays, and the slider moves the other one.</p>
        {error && <Note state="bad">{error}</Note>}
        {comparison && sections.length === 0 && <p>The two moments have the same nodes and links.</p>}
      </div>
      {sections.map(([title, rows]) => (
        <Part key={title} title={title}>
          <ul>
            {rows.slice(0, ROWS_MAX).map((row) => (
              <li>{row}</li>
            ))}
            {rows.length > ROWS_MAX && <li class="dim">and {number(rows.length - ROWS_MAX)} more</li>}
          </ul>
        </Part>
      ))}
      {comparison && comparison.changes.length > 0 && (
        <Part title="What happened between them">
          <Changes changes={comparison.changes.slice(-ROWS_MAX)} />
        </Part>
      )}
    </Panel>
  );
}
