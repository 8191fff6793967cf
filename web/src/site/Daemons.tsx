/** The masters, and the other daemons that control the cluster. */
import { Marked } from "../ui/Mark";
import { Head, Needs } from "../ui/parts";
import { link } from "../ui/route";
import type { Status } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import { troubles } from "./session";
import type { Daemon } from "./wire";

function statusOf({ state, role, problems }: Daemon): Status {
  if (state !== "ok") return ["bad", state === "silent" ? "does not answer" : "not ready"];
  return [problems > 0 ? "warn" : "ok", role === "leader" ? "leading" : role || "serving"];
}

const COLUMNS: Column<Daemon>[] = [
  { title: "Daemon", value: ({ kind, node }) => `${kind} on ${node}` },
  { title: "State", value: (daemon) => statusOf(daemon)[1], cell: (daemon) => <Marked status={statusOf(daemon)} /> },
  { title: "Address", wide: true, value: ({ host, port }) => (port === 0 ? host : `${host}:${port}`) },
  { title: "Version", wide: true, value: ({ version }) => version },
];

function mastersSentence(daemons: Daemon[]): string {
  const masters = daemons.filter(({ kind, state }) => kind === "master" && state === "ok");
  const leader = masters.find(({ role }) => role === "leader");
  const standbys = masters.length - 1;
  if (!leader) return "No master leads.";
  const rest = standbys === 0 ? "No other stands by" : standbys === 1 ? "One stands by" : `${standbys} stand by`;
  return `The master at ${leader.node}:${leader.port} leads. ${rest}.`;
}

export function Daemons() {
  const list = troubles.value;
  if (!list || list.pending.includes("daemons")) return <Head say="The daemons are being checked." />;
  const needs = list.troubles.filter(({ kind }) => ["cluster", "store", "daemon"].includes(kind));
  return (
    <>
      <Head say={mastersSentence(list.daemons)} />
      <Needs needs={needs.map((trouble) => ({ ...trouble, href: link(...trouble.page) }))} />
      <Table
        title="Daemons"
        rows={list.daemons}
        rowKey={({ kind, host, port }) => `${kind} ${host} ${port}`}
        columns={COLUMNS}
        chips={{ Masters: "daemon:master" }}
        empty="The gateway has found no daemon."
      />
    </>
  );
}
