/** The large pane: the choice of layout, the map or its tables, and the slider. */
import { signal } from "@preact/signals";
import { useMemo, useRef, useState } from "preact/hooks";
import { count, number } from "../ui/format";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { api } from "./api";
import { fold, type Group, type Grouping, naturalGrouping } from "./groups";
import { Choices, Menu } from "./Menu";
import { GROUP_KEYS, type Metric, METRICS } from "./model";
import { type Differences, EDGES_MAX, overlay, pictureOf } from "./picture";
import type { Layout } from "./places";
import { linksBeside } from "./platform";
import { Slider } from "./Slider";
import { Stage } from "./Stage";
import { address, folded, go, href, platform, refusal, seesAll, type Shown } from "./store";
import { Tables } from "./Tables";
import { VIEWS, viewOf } from "./views";
import type { Comparison, Topology, WireLink, WireNode } from "./wire";

/** A map with more items than this opens in the force layout. */
const FLOW_ITEMS_MAX = 150;
const LAYOUTS = { flow: "Flow", force: "Force", table: "Table" } as const;
const OPTION_TITLES: Record<string, string> = {
  system: "Containers of the system",
  stopped: "State",
  pseudo: "Processes outside containers",
  unconnected: "Processes without links",
  namespace: "Namespace",
};

const narrowScreen = matchMedia("(max-width: 760px)");
const narrow = signal(narrowScreen.matches);
narrowScreen.onchange = () => (narrow.value = narrowScreen.matches);

/** The finer views of the same tab, and the options that the app has for this view. */
function Options({ counts }: { counts: Record<string, number> }) {
  const { view, options } = address.value;
  const { data = [] } = usePolled("topologies", () => get<Topology[]>(api("topology")), 30_000);
  const topology = data
    .flatMap((each) => [each, ...(each.sub_topologies ?? [])])
    .find(({ url }) => url.endsWith(`/${view}`));
  const tab = viewOf(view).tab ?? view;
  const kin = Object.keys(VIEWS).filter(
    (each) => each === tab || each === view || (viewOf(each).tab === tab && counts[each]),
  );
  return (
    <>
      <Choices
        title="Nodes"
        of={kin.map((each) => ({ label: viewOf(each).title, href: href({ view: each }), current: each === view }))}
      />
      {topology?.options?.map(({ id, defaultValue, options: values }) => (
        <Choices
          title={OPTION_TITLES[id] ?? id}
          of={(values ?? []).map(({ label, value }) => ({
            label,
            href: href({ options: { ...options, [id]: value === defaultValue ? "" : value } }),
            current: value === (options[id] || defaultValue),
          }))}
        />
      ))}
    </>
  );
}

function Header({
  layout,
  counts,
  grouping,
  top,
}: {
  layout: Layout | "table";
  counts: Record<string, number>;
  grouping?: Grouping;
  top?: number;
}) {
  const { metric, view } = address.value;
  const groupings = (["none", ...GROUP_KEYS, "name"] as const).map((group) => ({
    label: group === "none" ? "No groups" : `By ${group}`,
    href: href({ group }),
    current: group === grouping,
  }));
  const metrics = (Object.keys(METRICS) as Metric[]).map((each) => ({
    label: METRICS[each].title,
    href: href({ metric: each }),
    current: each === metric,
  }));
  return (
    <header class="row">
      <nav class="tabs wide" aria-label="Layout">
        {(Object.keys(LAYOUTS) as (keyof typeof LAYOUTS)[]).map((each) => (
          <a href={href({ layout: each })} aria-current={each === layout ? "page" : undefined}>
            {LAYOUTS[each]}
          </a>
        ))}
      </nav>
      <Menu chip label={viewOf(view).tab ? `Show ${viewOf(view).many}` : "Show"}>
        {seesAll.value && <Options counts={counts} />}
        {grouping && <Choices title="Groups" of={groupings} />}
      </Menu>
      {top !== undefined && (
        <>
          <Menu chip label={`Shade by ${metric === "cpu" ? "CPU" : METRICS[metric].title.toLowerCase()}`}>
            <Choices title="Shade and size" of={metrics} />
          </Menu>
          <p class="legend end row">
            {layout === "flow" && <span>callers stand left</span>}
            <span>
              <svg width="30" height="12" aria-hidden>
                <path d="M0 5.5 30 1v10L0 6.5z" />
              </svg>
              bytes a second
            </span>
            <span>
              <span class="ramp">
                <i /> <i /> <i /> <i />
              </span>
              0 to {METRICS[metric].print(top)}
            </span>
          </p>
        </>
      )}
    </header>
  );
}

function OpenGroups({ groups }: { groups: Group[] }) {
  const { open, node } = address.value;
  const close = ({ id, members }: Group) =>
    go({ open: open.filter((each) => each !== id), ...(members.some((member) => member.id === node) && { node: "" }) });
  return groups.map((group) => (
    <button key={group.id} class="chip" onClick={() => close(group)}>
      Close {group.label}
    </button>
  ));
}

interface Contents {
  data: Shown;
  nodes: WireNode[];
  links: WireLink[];
  differences?: Differences;
}

/** The page's own choices of groups and layout hold for as long as the subject does, so that the map stays as it is. */
function Drawing({ data, nodes, links, differences }: Contents) {
  const { layout: wanted, group, open, metric, node } = address.value;
  const [arranged, setArranged] = useState(0);
  const chosen = useRef<{ subject: string; grouping: Grouping; layout?: Layout }>({ subject: "", grouping: "none" });
  if (chosen.current.subject !== `${data.subject} ${group}`)
    chosen.current = { subject: `${data.subject} ${group}`, grouping: "none" };
  const natural = useMemo(() => naturalGrouping(nodes, chosen.current.grouping), [nodes, chosen.current]);
  const grouping = group || (chosen.current.grouping = natural);
  const inGroup = grouping === "none" && !platform.value.has(node) ? "" : node;
  const { parts, opened } = useMemo(
    () => fold(nodes, grouping, open, inGroup, platform.value),
    [nodes, grouping, open.join("\n"), inGroup, platform.value],
  );
  const picture = useMemo(
    () => pictureOf(parts, linksBeside(folded.value, links), metric, differences),
    [parts, links, metric, differences, folded.value],
  );
  if (chosen.current.layout === undefined || parts.length > 2 * FLOW_ITEMS_MAX)
    chosen.current.layout = parts.length > FLOW_ITEMS_MAX ? "force" : "flow";
  const layout = wanted === "flow" || wanted === "force" ? wanted : chosen.current.layout;

  function arrange() {
    setArranged(arranged + 1);
    go({ camera: "" }, true);
  }

  return (
    <>
      <Header layout={layout} counts={data.counts} grouping={grouping} top={picture.top} />
      <Stage
        picture={picture}
        layout={layout}
        subject={`${data.subject} ${grouping} ${folded.value.size > 0} ${arranged}`}
      >
        <button title="Nodes keep their places until you ask for a new layout" onClick={arrange}>
          Arrange
        </button>
        <OpenGroups groups={opened} />
        {picture.edgesLeftOut > 0 && (
          <span>
            Shows the {number(EDGES_MAX)} busiest links, and leaves out {number(picture.edgesLeftOut)}.
          </span>
        )}
      </Stage>
    </>
  );
}

function Empty({ data }: { data: Shown }) {
  const { many, one } = viewOf(data.view);
  if (data.probes.total === 0 && data.total === 0)
    return (
      <p>
        Hosts, containers and their links appear here when a probe reports. Start one on each host:{" "}
        <code>paddock-probe --app=http://THIS_APP:4040</code>
      </p>
    );
  if (data.total === 0) return <p>There are no {many}.</p>;
  return (
    <p>
      The search hides {count(data.total, one, many)}. <a href={href({ q: "" })}>Clear the search</a>
    </p>
  );
}

export function Board({ data, comparison }: { data?: Shown; comparison?: Comparison }) {
  const table = narrow.value || address.value.layout === "table";
  const both = useMemo(
    () => data && (comparison ? overlay(data.nodes, data.links, comparison) : { nodes: data.nodes, links: data.links }),
    [data?.nodes, data?.links, comparison],
  );
  const filled = data && both && both.nodes.length > 0 && !refusal.value;
  return (
    <section class="pane board" aria-label="Map" data-subject={data?.subject}>
      {(!filled || table) && (
        <Header layout={table ? "table" : address.value.layout || "flow"} counts={data?.counts ?? {}} />
      )}
      {!filled && (
        <div class="nothing">{refusal.value ? <p role="alert">{refusal.value}</p> : data && <Empty data={data} />}</div>
      )}
      {filled && (table ? <Tables {...both} /> : <Drawing data={data} {...both} />)}
      {seesAll.value && <Slider />}
    </section>
  );
}
