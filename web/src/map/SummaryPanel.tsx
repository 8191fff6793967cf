/** The panel while nothing is chosen: what is broken, what changed before it, and what the map cannot see. */
import { clock, count } from "../ui/format";
import { get } from "../ui/http";
import { projectHref, To } from "../ui/links";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { Facts, Note } from "../ui/parts";
import { timestamp } from "./address";
import { api } from "./api";
import { Changes, incidentHref, IncidentNote, Panel, Part } from "./Panel";
import { about, address, href, incidents, mayAct, type Shown } from "./store";
import type { Incident, MapMessage } from "./wire";

const INCIDENTS_SHOWN = 10;
/** This search finds the hosts whose probe says that it cannot see something. */
const BLIND_HOSTS = "probe_blind_spots:.";

const KEYS = {
  Arrows: "Go from node to node",
  Enter: "Open the node or group",
  "Shift arrows": "Pan. Dragging does too",
  "+ − 0": "Zoom in, zoom out, fit",
};

/** Each row leads to the link at a time when it was broken. */
function IncidentRows({ title, rows }: { title: string; rows: Incident[] }) {
  if (rows.length === 0) return null;
  const during = ({ since, until }: Incident) =>
    until ? Math.round((Date.parse(since) + 3 * Date.parse(until)) / 4000) * 1000 : address.value.at;
  return (
    <Part title={title}>
      <ul class="results">
        {rows.slice(0, INCIDENTS_SHOWN).map((incident) => (
          <li key={incident.id}>
            <Mark state={incident.until ? "done" : "bad"} />{" "}
            <a href={incidentHref(incident, during(incident))}>
              {incident.from.label} → {incident.to.label}
            </a>
            , {incident.failure} {incident.until ? "until" : "since"}{" "}
            {clock(Date.parse(incident.until ?? incident.since))}
          </li>
        ))}
      </ul>
    </Part>
  );
}

export function SummaryPanel({ data }: { data?: Shown }) {
  const { at } = address.value;
  const [worst, ...others] = incidents.value?.incidents ?? [];
  const query = { view: "hosts", q: BLIND_HOSTS, compact: "true", timestamp: timestamp(at) };
  const blind = usePolled(`blind ${at}`, () => get<MapMessage>(api("map", query)), 30_000).data?.nodes ?? [];
  const plugins = about.value?.plugins?.filter(({ status }) => status !== "ok") ?? [];
  const projects = [...new Set(data?.nodes.flatMap(({ project }) => project ?? []))].sort();
  const silent = data?.probes.silent ?? 0;
  return (
    <Panel title={worst ? "What broke" : "About this map"} state={worst && "bad"}>
      <div class="inside">
        {worst ? (
          <IncidentNote incident={worst}>
            <a href={incidentHref(worst, at)}>Show the link</a>
          </IncidentNote>
        ) : (
          <p class="steps-line">Choose a node or a link to see its figures{mayAct.value && " and controls"}.</p>
        )}
        {silent > 0 && (
          <Note state="off">
            <p>
              {count(silent, "probe is", "probes are")} silent. Nodes with a dashed border show old data.{" "}
              <a href={href({ view: "hosts", q: "state:unknown" })}>Show the hosts</a>
            </p>
          </Note>
        )}
        {blind.length > 0 && (
          <Note state="warn">
            <p>
              {count(blind.length, "probe cannot", "probes cannot")} see everything, so the map may lack something.{" "}
              <a href={href({ view: "hosts", q: BLIND_HOSTS, node: blind[0]?.id })}>See what is missing</a>
            </p>
          </Note>
        )}
        {plugins.map(({ id, label, status }) => (
          <Note key={id} state="warn">
            The plugin {label || id} does not work: {status.replace(/^error: /, "")}
          </Note>
        ))}
      </div>
      {worst?.changes?.length ? (
        <Part title="What changed just before">
          <Changes changes={worst.changes} />
        </Part>
      ) : null}
      <IncidentRows title="Also broken" rows={others} />
      <IncidentRows title="Resolved within the hour" rows={incidents.value?.recent ?? []} />
      {projects.length > 0 && (
        <Part title="Projects">
          <ul class="results">
            {projects.map((id) => (
              <li key={id}>
                <To href={projectHref(id)}>{id.slice(1)}</To>
              </li>
            ))}
          </ul>
        </Part>
      )}
      <div class="part wide">
        <h3>Keys on the map</h3>
        <Facts of={{ ...KEYS, Space: mayAct.value && "Select many. Shift and a click does too" }} />
      </div>
    </Panel>
  );
}
