/** The panel of all links from one node to another. */
import { number } from "../ui/format";
import { Marked } from "../ui/Mark";
import { Facts, Note } from "../ui/parts";
import { linkId, shortId, trafficOf, verdictOf } from "./model";
import { Changes, IncidentNote, Panel, Part } from "./Panel";
import { address, go, href, incidents, type Shown } from "./store";
import { rate, roundTrip } from "./units";
import { type Incident, WINDOW_SECONDS } from "./wire";

export function LinkPanel({ data }: { data: Shown }) {
  const { node: from, to } = address.value;
  const [caller, callee] = [from, to].map((id) => data.nodes.find((node) => node.id === id));
  const links = data.links.filter((link) => link.from === from && link.to === to).sort((a, b) => a.port - b.port);
  const old = links.some((link) => link.silent_since);

  // An incident names services, so in a finer view it is found by the services of both ends.
  const isEnd = (party: Incident["from"], id: string, service?: string) =>
    shortId(party.id ?? "") === id || party.label === service;
  const known = [...(incidents.value?.incidents ?? []), ...(incidents.value?.recent ?? [])];
  const incident = known.find((each) => isEnd(each.from, from, caller?.service) && isEnd(each.to, to, callee?.service));
  const [fromLabel, toLabel] = [
    caller?.label ?? incident?.from.label ?? from,
    callee?.label ?? incident?.to.label ?? to,
  ];

  return (
    <Panel
      title={`${fromLabel} → ${toLabel}`}
      state={old || links.length === 0 ? "off" : verdictOf(trafficOf(links))[0]}
      onClose={() => go({ node: "" })}
    >
      <div class="inside">
        <p class="steps-line">
          <a href={href({ node: from })}>{fromLabel}</a> calls <a href={href({ node: to })}>{toLabel}</a>. The figures
          are those of {WINDOW_SECONDS} s.
        </p>
        {incident && <IncidentNote incident={incident} />}
        {old && <Note state="off">The probe that saw this link is silent, so these figures are old.</Note>}
        {links.length === 0 && <Note state="off">No traffic was seen between the two in that time.</Note>}
      </div>
      {incident && (
        <Part title="What changed just before">
          {incident.changes?.length ? <Changes changes={incident.changes} /> : <p>No change to either end was seen.</p>}
        </Part>
      )}
      {links.map((link) => (
        <Part key={linkId(link)} title={`Port ${link.port}, ${link.protocol.toUpperCase()}`}>
          <Facts
            of={{
              State: <Marked status={old ? ["off", "old data"] : verdictOf(trafficOf([link]))} />,
              Service: link.service,
              Through: link.via,
              Connections: number(link.count ?? 0),
              Sent: link.bytes_sent && rate(link.bytes_sent / WINDOW_SECONDS),
              Received: link.bytes_received && rate(link.bytes_received / WINDOW_SECONDS),
              "Round trip": link.rtt_us ? roundTrip(link.rtt_us) : undefined,
              Retransmits: link.retransmits && number(link.retransmits),
              "Failed connects": link.failed ? `${number(link.failed)}, ${link.failure}` : undefined,
            }}
          />
        </Part>
      ))}
    </Panel>
  );
}
