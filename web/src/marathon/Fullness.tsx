/** How full the persistent volumes of a service are. Only the gateway's site can ask the agents for that. */
import { percent, size } from "../ui/format";
import { get } from "../ui/http";
import { HostLink } from "../ui/links";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { apiUrl, inSite } from "../ui/place";
import type { Status } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import type { Instance } from "./wire";

const POLL_MS = 5000;
const NEARLY_FULL = 0.85; // as in the alert VolumeNearlyFull
const MIB = 2 ** 20;

interface Usage {
  id: string;
  size_bytes: number;
  used_bytes?: number;
}

interface Row {
  id: string;
  task: Instance;
  usage?: Usage;
}

/** The volumes of an agent that does not answer are shown as not measured. */
const read = (agentId: string) =>
  get<{ volumes: Usage[] }>(apiUrl("gateway", `agent/${encodeURIComponent(agentId)}/paddock/volumes/persistent`)).then(
    ({ volumes }) => volumes,
    (): Usage[] => [],
  );

const shareOf = ({ usage }: Row) => (usage?.used_bytes ?? 0) / (usage?.size_bytes ?? 1);

export function fullnessOf(usage?: Usage): Status {
  if (usage?.used_bytes === undefined) return ["plan", "not measured"];
  const share = usage.used_bytes / usage.size_bytes;
  return [share >= NEARLY_FULL ? "warn" : "ok", `${percent(share)} of ${size(usage.size_bytes / MIB)}`];
}

export function useUsages(agentIds: string[]): Usage[] {
  const agents = inSite ? [...new Set(agentIds)] : [];
  return usePolled(agents.join(), async () => (await Promise.all(agents.map(read))).flat(), POLL_MS).data ?? [];
}

const COLUMNS: Column<Row>[] = [
  { title: "Volume", value: ({ id }) => id, cell: ({ id }) => <span title={id}>{id.split("#")[1] ?? id}</span> },
  {
    title: "Agent",
    value: ({ task }) => task.host,
    cell: ({ task }) => <HostLink id={task.slaveId} host={task.host} />,
  },
  { title: "Used", value: shareOf, cell: (row) => <Marked status={fullnessOf(row.usage)} /> },
];

export function Fullness({ tasks }: { tasks: Instance[] }) {
  const volumes = tasks.flatMap((task) => (task.localVolumes ?? []).map(({ persistenceId: id }) => ({ id, task })));
  const data = useUsages(volumes.map(({ task }) => task.slaveId));
  if (!inSite || volumes.length === 0) return null;
  const rows: Row[] = volumes.map((volume) => ({ ...volume, usage: data.find(({ id }) => id === volume.id) }));
  return <Table brief title="Volumes" rows={rows} rowKey={({ id }) => id} columns={COLUMNS} empty="" />;
}
