/** The table of external volumes, as the scheduler of services lists them. */
import { size } from "../ui/format";
import { HostLink, ServiceLink } from "../ui/links";
import { Marked } from "../ui/Mark";
import type { Status } from "../ui/state";
import { type Column, Table } from "../ui/Table";

export interface ExternalVolume {
  name: string;
  driver?: string;
  /** GiB */
  size?: number;
  /** The app that has the volume, or had it last. */
  owner: string;
  /** Where the volume is, or was last mounted. */
  agentId?: string;
  host?: string;
  state: "in use" | "unused" | "orphan";
  apps: string[];
  tasks: { state: string }[];
}

const MIB_PER_GIB = 1024;

function statusOf({ state, tasks }: ExternalVolume): Status {
  if (tasks.some((task) => task.state === "TASK_UNREACHABLE")) return ["warn", "held by an unreachable task"];
  return [state === "in use" ? "ok" : state === "orphan" ? "warn" : "plan", state];
}

const COLUMNS: Column<ExternalVolume>[] = [
  { title: "Volume", value: ({ name }) => name },
  { title: "State", value: (volume) => statusOf(volume)[1], cell: (volume) => <Marked status={statusOf(volume)} /> },
  {
    title: "Owner",
    wide: true,
    value: ({ owner }) => owner.slice(1),
    cell: ({ owner, apps }) => (apps.includes(owner) ? <ServiceLink id={owner} /> : `was ${owner.slice(1)}`),
  },
  { title: "Driver", wide: true, value: ({ driver }) => driver ?? "" },
  {
    title: "Agent",
    wide: true,
    value: ({ host }) => host ?? "",
    cell: ({ agentId, host }) => (agentId && host ? <HostLink id={agentId} host={host} /> : ""),
  },
  {
    title: "Size",
    wide: true,
    value: (volume) => volume.size ?? 0,
    cell: (volume) => (volume.size ? size(volume.size * MIB_PER_GIB) : ""),
  },
];

export const ExternalVolumes = ({ volumes }: { volumes: ExternalVolume[] }) => (
  <Table
    title="External"
    rows={volumes}
    rowKey={({ name }) => name}
    columns={COLUMNS}
    chips={{ Orphans: "state:orphan" }}
    empty="A service gets one when its container has a volume with an external name."
  />
);
