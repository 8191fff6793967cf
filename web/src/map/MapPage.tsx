/** The page of the map: its sentence, the toolbar, the map, and one panel beside it. */
import { count } from "../ui/format";
import { get } from "../ui/http";
import { lastFailure, lost, usePolled } from "../ui/live";
import { Head } from "../ui/parts";
import { requestOf, timestamp } from "./address";
import { api, zone } from "./api";
import { Board } from "./Board";
import { ComparePanel } from "./ComparePanel";
import { LinkPanel } from "./LinkPanel";
import { ManyPanel } from "./ManyPanel";
import "./map.css";
import { isBroken } from "./model";
import { NodePanel } from "./NodePanel";
import { appTrouble, drawnLinks } from "./platform";
import { address, folded, incidents, mayAct, picked, refusal, type Shown, shown } from "./store";
import { SummaryPanel } from "./SummaryPanel";
import { Toolbar } from "./Toolbar";
import { ToolDialog } from "./Tools";
import { moment } from "./units";
import { viewOf } from "./views";
import type { Comparison } from "./wire";

/** Returns the page's sentence, and the line below it. A service's broken link comes first, and then a service that is down. */
function sentenceOf(data?: Shown): [string, string] {
  const broken = incidents.value;
  if (refusal.value) return ["The app cannot show this view.", "The reason stands below."];
  if (!data)
    return [lost.value || lastFailure.value ? "The map's app has not answered." : "The map", lastFailure.value];
  const when = data.at ? `This is the map of ${moment(data.at)}. ` : "";
  const trouble = appTrouble(data.nodes);
  const serviceLinkFails = data.links.some(({ from, failed }) => failed && !folded.value.has(from));
  if (broken?.headline && (serviceLinkFails || !trouble))
    return [broken.headline, `${when}${broken.detail} ${trouble}`.trim()];
  const { total, silent } = data.probes;
  if (total === 0 && data.total === 0) return ["No probe reports yet.", `${when}The map is empty until one does.`];

  const { one, many } = viewOf(data.view);
  const nodes = data.nodes.filter((node) => !node.pseudo && !folded.value.has(node.id)).length;
  const failing = data.links.filter(isBroken).length;
  const contents = `${count(nodes, `${one} has`, `${many} have`)} ${count(drawnLinks(folded.value, data.links), "link")}.`;
  const verdict =
    failing > 0
      ? `${count(failing, "link has", "links have")} failed connects.`
      : data.links.length > 0
        ? "None is broken."
        : "";
  if (silent > 0)
    return [`${count(silent, "probe is", "probes are")} silent, so a part of the map is old.`, `${when}${contents}`];
  if (trouble) return [trouble, `${when}${contents} ${broken?.headline || verdict}`];
  const hidden = data.total - data.nodes.length;
  return [
    `${contents} ${verdict}`,
    `${when}${count(total, "probe reports", "probes report")}.${hidden > 0 ? ` The search hides ${count(hidden, "node")}.` : ""}`,
  ];
}

function useComparison() {
  const { at, compare } = address.value;
  const [from, to] = at && at < compare ? [at, compare] : [compare, at];
  const url = `${api("compare", { from: timestamp(from), to: timestamp(to), ...zone() })}&${requestOf({ ...address.value, at: 0 })}`;
  return usePolled(compare ? url : "", async () => (compare ? get<Comparison>(url) : undefined), to ? 60_000 : 5000);
}

export function MapPage() {
  const { view, node, to, compare } = address.value;
  const data = shown.value;
  const { data: comparison, error } = useComparison();
  const [say, more] = sentenceOf(data);

  function panel() {
    if (data && picked.value.size > 0 && mayAct.value) return <ManyPanel data={data} />;
    if (data && node)
      return to ? <LinkPanel key={`${node} ${to}`} data={data} /> : <NodePanel key={`${view} ${node}`} data={data} />;
    return compare ? <ComparePanel comparison={comparison} error={error} /> : <SummaryPanel data={data} />;
  }

  return (
    <div class="map-page">
      <Head say={say} more={more || "\u00a0"} />
      <Toolbar />
      <div class="map-columns">
        <Board data={data} comparison={comparison} />
        {panel()}
      </div>
      <ToolDialog />
    </div>
  );
}
