/** The panel of a node: where it belongs, its controls, figures, peers and facts. Plugins' parts are among them. */
import type { ComponentChildren as Children } from "preact";
import { Fragment } from "preact";
import { clock, duration, number } from "../ui/format";
import { Refusal } from "../ui/http";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { Note } from "../ui/parts";
import { webAddress } from "../ui/route";
import { Spark } from "../ui/Spark";
import { Controls } from "./Controls";
import { callersOf, loadDetails, type PeerLink, peersOf } from "./details";
import { shortId, trafficOf, verdictOf } from "./model";
import { incidentHref, IncidentNote, nodeHref, Panel, Part } from "./Panel";
import { statesOf } from "./picture";

import { address, go, href, incidents, seesAll, type Shown } from "./store";
import { apart, bytes, percentage, rate, rounded, roundTrip } from "./units";
import { viewOf } from "./views";
import type { Details, Fact, FactTable, Figure } from "./wire";

const DETAILS_EVERY_MS = 2000;
/** Samples come every 15 s, so this much time between two of them means that some are missing. */
const SAMPLE_GAP_MS = 50_000;
const CHILDREN_SHOWN = 8;
const PEERS_SHOWN = 20;
/** These facts are shown as notes at the top. */
const NOTES = ["silent_since", "probe_blind_spots"];
const ENVIRONMENT = "docker_env_";

/** A value from a probe or a plugin. It is a link only if it says so and is a web address. */
function Value({ value, dataType, truncate }: Pick<Fact, "value" | "dataType" | "truncate">) {
  const url = dataType === "link" ? webAddress(value) : undefined;
  if (url)
    return (
      <a href={url} target="_blank" rel="noreferrer">
        {value}
      </a>
    );
  if (dataType === "duration" && Number(value) >= 0) return <>{duration(Number(value) * 1000)}</>;
  if (dataType === "datetime" && Date.parse(value)) return <time title={value}>{clock(Date.parse(value))}</time>;
  return <code title={truncate ? value : undefined}>{value.slice(0, truncate || undefined)}</code>;
}

const FactList = ({ facts }: { facts: Omit<Fact, "id">[] }) => (
  <dl class="facts">
    {facts.map((fact) => (
      <>
        <dt>{fact.label}</dt>
        <dd>
          <Value {...fact} />
        </dd>
      </>
    ))}
  </dl>
);

function TablePart({ table, open }: { table: FactTable; open: boolean }) {
  const { label, columns, truncationCount } = table;
  const rows = table.rows ?? [];
  return (
    <details class="part" open={open}>
      <summary>
        {label} <span class="dim">{number(rows.length)}</span>
      </summary>
      {columns?.length ? (
        <table class="free">
          <thead>
            <tr>
              {columns.map((column) => (
                <th>{column.label || column.id}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {rows.map(({ id, entries }) => (
              <tr key={id}>
                {columns.map((column) => (
                  <td>
                    <Value value={entries[column.id] ?? ""} dataType={column.dataType} />
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      ) : (
        <FactList facts={rows.map(({ entries: { label = "", value = "" } }) => ({ label, value }))} />
      )}
      {truncationCount ? <p class="dim">The probe left out {number(truncationCount)} more.</p> : null}
    </details>
  );
}

function printerOf({ id, format }: Figure): (value: number) => string {
  if (id.endsWith("_bytes_per_second")) return rate;
  return format === "filesize" ? bytes : format === "percent" ? percentage : rounded;
}

function FigurePart({ figure }: { figure: Figure }) {
  const { id, label, format, value, max = 0 } = figure;
  const print = printerOf(figure);
  const [amount, unit] = apart(print(value));
  // Scope gives a figure without a limit either its highest sample or 2^64 as its maximum.
  const limit = format === "filesize" && print === bytes && max > value && max < 2 ** 62 ? max : 0;
  const points = (figure.samples ?? []).map(({ date, value }) => ({ ms: Date.parse(date), value }));
  // A limit that is far away would press the line flat.
  const ceiling = format === "percent" ? max : limit;
  const isNear = points.some((point) => point.value > ceiling / 10);

  return (
    <div class={id.includes("failed") && value > 0 ? "bad" : "ok"}>
      <h3>{label}</h3>
      <p>
        {amount} <small>{[unit, limit && `of ${print(limit)}`].filter(Boolean).join(" ")}</small>
      </p>
      {points.length > 0 && (
        <Spark
          label={`${label} in the last minutes`}
          points={points}
          limit={isNear ? ceiling : 0}
          gapMs={SAMPLE_GAP_MS}
        />
      )}
    </div>
  );
}

function Peers({ title, peers, old }: { title: string; peers: PeerLink[]; old: boolean }) {
  if (peers.length === 0) return null;
  return (
    <table class="peers">
      <thead>
        <tr>
          <th>{title}</th>
          <th>Port</th>
          <th>Traffic</th>
          <th>Round trip</th>
        </tr>
      </thead>
      <tbody>
        {peers.slice(0, PEERS_SHOWN).map((peer) => {
          const traffic = trafficOf([peer]);
          const [state, words] = verdictOf(traffic);
          return (
            <tr key={peer.key}>
              <td title={peer.label}>
                <Mark state={old ? "off" : state} /> <a href={href({ node: peer.peer })}>{peer.label}</a>
              </td>
              <td class="dim">
                {peer.port}
                {peer.protocol === "udp" && "/udp"}
              </td>
              <td colSpan={state === "bad" ? 2 : 1} class={state}>
                <a href={href({ node: peer.from, to: peer.to })}>
                  {state === "bad" ? traffic.failure : state === "warn" ? rate(traffic.bytesPerSecond) : words}
                </a>
              </td>
              {state !== "bad" && <td>{peer.rtt_us ? roundTrip(peer.rtt_us) : ""}</td>}
            </tr>
          );
        })}
        {peers.length > PEERS_SHOWN && (
          <tr>
            <td colSpan={4} class="dim">
              The layout Table has {number(peers.length - PEERS_SHOWN)} more.
            </td>
          </tr>
        )}
      </tbody>
    </table>
  );
}

const commas = (items: Children[]) => items.map((item, i) => <Fragment key={i}>{[i > 0 && ", ", item]}</Fragment>);

/** The steps up to what holds the node, and down to what it holds. */
function Steps({ node }: { node: Details }) {
  const down = (node.children ?? []).map(({ topologyId, nodes }) => {
    const { one, many } = viewOf(topologyId);
    const options = topologyId === "processes" ? { unconnected: "show" } : undefined;
    const all = href({ view: topologyId, q: `parent:"${shortId(node.id)}"`, node: "", options: options ?? {} });
    return <a href={all}>{`${number(nodes.length)} ${nodes.length === 1 ? one : many}`}</a>;
  });
  const up = (node.parents ?? []).map(({ id, label, topologyId }) => (
    <>
      {viewOf(topologyId).one} <a href={nodeHref(topologyId, id)}>{label}</a>
    </>
  ));
  return (
    <p class="steps-line">
      {down.length > 0 && <>Has {commas(down)}. </>}
      {up.length > 0 && <>Belongs to {commas(up)}.</>}
    </p>
  );
}

function Parts({ node }: { node: Details }) {
  const [calls, callers] = [peersOf(node), callersOf(node)];
  const facts = node.metadata ?? [];
  const old = facts.some(({ id }) => id === "silent_since");
  const tables = (node.tables ?? []).filter(({ id, rows }) => rows?.length || id === ENVIRONMENT);
  return (
    <>
      {node.metrics?.length ? (
        <div class={`part figures ${old ? "old" : ""}`}>
          {node.metrics.map((figure) => (
            <FigurePart key={figure.id} figure={figure} />
          ))}
        </div>
      ) : null}
      {calls.length + callers.length > 0 && (
        <Part>
          <Peers title="Calls" peers={calls} old={old} />
          <Peers title="Called by" peers={callers} old={old} />
        </Part>
      )}
      {node.children?.map(({ label, topologyId, nodes }) => (
        <Part key={topologyId} title={label}>
          <p>
            {commas(
              nodes.slice(0, CHILDREN_SHOWN).map(({ id, label }) => <a href={nodeHref(topologyId, id)}>{label}</a>),
            )}
            {nodes.length > CHILDREN_SHOWN && ` and ${number(nodes.length - CHILDREN_SHOWN)} more`}
          </p>
        </Part>
      ))}
      {facts.length > 0 && (
        <Part>
          <FactList facts={facts.filter(({ id }) => !NOTES.includes(id))} />
        </Part>
      )}
      {tables.map((table) => (
        <TablePart key={table.id} table={table} open={![ENVIRONMENT, "image_table"].includes(table.id)} />
      ))}
    </>
  );
}

/** Returns null for a node that the app does not have, because that is an answer and no failure. */
const loadOrMiss = (view: string, id: string, at: number) =>
  loadDetails(view, id, at).catch((failure: unknown) => {
    if (failure instanceof Refusal && failure.status === 404) return null;
    throw failure;
  });

export function NodePanel({ data }: { data: Shown }) {
  const { view, node: id, at } = address.value;
  const { data: node, error } = usePolled(
    `${view} ${id} ${at}`,
    () => loadOrMiss(view, id, at),
    at ? 60_000 : DETAILS_EVERY_MS,
  );
  const summary = data.nodes.find((each) => each.id === id);
  const fact = (name: string) => node?.metadata?.find((each) => each.id === name)?.value;
  const [silentSince, blindSpots] = NOTES.map(fact);
  const broken = incidents.value?.incidents.filter(({ from, to }) =>
    [from, to].some((end) => shortId(end.id ?? "") === id),
  );
  return (
    <Panel
      title={node?.label || summary?.label || id}
      state={summary && statesOf(data.links)(summary)}
      onClose={() => go({ node: "" })}
    >
      <div class="inside">
        {node && <Steps node={node} />}
        {error && <Note state="bad">{error}</Note>}
        {node === null && (
          <Note state="off">
            {at ? "This node did not exist at that time." : "This node has gone. The slider may still show it."}
          </Note>
        )}
        {silentSince && (
          <Note state="off">
            Nothing has been heard of it since {clock(Date.parse(silentSince))}. All below is from then.
          </Note>
        )}
        {blindSpots && (
          <Note state="warn">
            <p>
              <b>The probe cannot see everything.</b> {blindSpots}
            </p>
          </Note>
        )}
        {broken?.slice(0, 2).map((incident) => (
          <IncidentNote key={incident.id} incident={incident}>
            <a href={incidentHref(incident, at)}>See what changed</a>
          </IncidentNote>
        ))}
        {node && !at && !summary?.pseudo && seesAll.value && <Controls node={node} />}
      </div>
      {node && <Parts node={node} />}
    </Panel>
  );
}
