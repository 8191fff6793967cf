/** The page of persistent and external volumes. */
import type { App } from "../marathon/wire";
import { Act } from "../ui/Act";
import { agentName } from "../ui/agents";
import { byName, count, size } from "../ui/format";
import { get, send } from "../ui/http";
import { HostLink, ServiceLink, To } from "../ui/links";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { Head, Note } from "../ui/parts";
import { apiUrl } from "../ui/place";
import { getIfThere, Outdated, Unread } from "../ui/reading";
import { may } from "../ui/rights";
import { link } from "../ui/route";
import type { Section } from "../ui/section";
import type { Status } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import { type ExternalVolume, ExternalVolumes } from "./External";
import { type Agent, type Framework, isOrphan, type Volume, volumeName, volumesOf } from "./model";

const POLL_MS = 3000;

/** A volume's id names the service that made it. Only the scheduler knows whether another has taken it since. */
async function correctOwners(volumes: Volume[]) {
  const list = await getIfThere<{ persistent?: { id: string; owner: string; instance: string }[] }>(
    apiUrl("marathon", "v2/volumes"),
  );
  const owners = new Map(list?.persistent?.map(({ id, owner, instance }) => [id, { id: owner, instance }]));
  for (const { id, service } of volumes) if (service) Object.assign(service, owners.get(id));
}

/** `scheduler` is the framework id of the cluster's own scheduler of services, if that answers. */
async function read(): Promise<{ volumes: Volume[]; scheduler?: string }> {
  const [{ slaves }, { get_frameworks }] = await Promise.all([
    get<{ slaves: Agent[] }>(apiUrl("master", "slaves")),
    send<{ get_frameworks: { frameworks?: Framework[] } }>("POST", apiUrl("master", "api/v1"), {
      type: "GET_FRAMEWORKS",
    }),
  ]);
  const volumes = volumesOf(slaves, get_frameworks.frameworks ?? []).sort(
    (a, b) => Number(isOrphan(b)) - Number(isOrphan(a)) || byName(volumeName(a), volumeName(b)),
  );
  const info = volumes.some(({ service }) => service)
    ? await get<{ frameworkId?: string }>(apiUrl("marathon", "v2/info")).catch(() => undefined)
    : undefined;
  if (info) await correctOwners(volumes);
  return { volumes, scheduler: info?.frameworkId };
}

const statusOf = (volume: Volume): Status =>
  volume.inUse ? ["ok", "in use"] : isOrphan(volume) ? ["warn", "orphan"] : ["plan", "unused"];

/** The scheduler must forget the instance, because it would otherwise wait for the volume for ever. */
async function wipe(volumeId: string, { id, instance }: NonNullable<Volume["service"]>) {
  const path = id.split("/").map(encodeURIComponent).join("/");
  const app = (await getIfThere<{ app: App }>(apiUrl("marathon", `v2/apps${path}?embed=app.tasks`)))?.app;
  if (!app)
    return send("DELETE", apiUrl("marathon", `v2/pods${path}::instances/${encodeURIComponent(instance)}?wipe=true`));
  const task = app.tasks?.find(({ localVolumes }) => localVolumes?.some((each) => each.persistenceId === volumeId));
  if (!task) throw new Error("The scheduler has given this volume up already, and will delete it by itself.");
  if (/STAGING|STARTING|RUNNING/.test(task.state)) throw new Error("A task uses this volume now.");
  return send("POST", apiUrl("marathon", "v2/tasks/delete?wipe=true"), { ids: [task.id] });
}

const destroy = ({ agent, resource }: Volume) =>
  send(
    "POST",
    apiUrl("master", "destroy-volumes"),
    new URLSearchParams({ slaveId: agent.id, volumes: JSON.stringify([resource]) }),
  );

function Delete({ volume, scheduler }: { volume: Volume; scheduler?: string }) {
  const { service, frameworks, agent, role } = volume;
  const allowed = service ? service.frameworkId === scheduler && may("service_update", service.id) : may("administer");
  if (volume.inUse || !allowed) return null;
  return (
    <Act
      danger
      label="Delete"
      confirm="Delete the volume"
      typed={volumeName(volume)}
      run={() => (service ? wipe(volume.id, service) : destroy(volume))}
    >
      <p>
        All files of this volume of {size(volume.size)} on {agentName(agent.id, agent.hostname)} are deleted.{" "}
        {service
          ? "So are the other volumes of its instance. An instance that takes its place starts with empty ones."
          : `The disk stays reserved for the role ${role}.`}
      </p>
      {!service && frameworks.length > 0 && (
        <Note state="warn">{frameworks.map(({ name }) => name).join(" or ")} may still count on it.</Note>
      )}
    </Act>
  );
}

function Owner({ volume: { service, frameworks, role }, scheduler }: { volume: Volume; scheduler?: string }) {
  const [first] = frameworks;
  if (service && service.frameworkId === scheduler) return <ServiceLink id={service.id} />;
  if (first && frameworks.length === 1) return <To href={link("frameworks", first.id.value)}>{first.name}</To>;
  return <>{first ? `role ${role}` : "nobody"}</>;
}

const columnsOf = (scheduler?: string): Column<Volume>[] => [
  { title: "Volume", value: volumeName, cell: (volume) => <span title={volume.id}>{volumeName(volume)}</span> },
  { title: "State", value: (volume) => statusOf(volume)[1], cell: (volume) => <Marked status={statusOf(volume)} /> },
  {
    title: "Owner",
    wide: true,
    value: ({ service, frameworks }) => service?.id.slice(1) ?? frameworks.map(({ name }) => name).join(" "),
    cell: (volume) => <Owner volume={volume} scheduler={scheduler} />,
  },
  { title: "Role", wide: true, value: ({ role }) => role },
  {
    title: "Agent",
    wide: true,
    value: ({ agent }) => `${agentName(agent.id, "")} ${agent.hostname}`,
    cell: ({ agent }) => <HostLink id={agent.id} host={agent.hostname} />,
  },
  { title: "Size", wide: true, value: (volume) => volume.size, cell: (volume) => size(volume.size) },
  { title: "Action", value: () => "", cell: (volume) => <Delete volume={volume} scheduler={scheduler} /> },
];

/** An earlier scheduler has no list of external volumes, and a cluster may have no scheduler. */
const readExternal = async () =>
  (await getIfThere<{ volumes: ExternalVolume[] }>(apiUrl("marathon", "v2/volumes")))?.volumes ?? [];

function Volumes() {
  const { data: external = [], error: externalError } = usePolled("external volumes", readExternal, POLL_MS);
  const { data, error } = usePolled("volumes", read, POLL_MS);
  if (!data) return <Unread what="The volumes" error={error} />;
  const { volumes, scheduler } = data;
  const total = size(volumes.reduce((sum, volume) => sum + volume.size, 0));
  const orphans = volumes.filter(isOrphan).length;
  const lonely = orphans > 0 ? ` ${count(orphans, "has", "have")} no owner.` : "";
  const persistent =
    volumes.length > 0
      ? `${count(volumes.length, "volume takes", "volumes take")} ${total}.${lonely}`
      : "There is no persistent volume.";
  const outside = external.length > 0 ? ` ${count(external.length, "volume is", "volumes are")} external.` : "";
  return (
    <>
      <Head
        say={persistent + outside}
        more="A volume that is in use cannot be deleted. Persistent ones of an unreachable agent are not listed."
      />
      <Outdated error={error} />
      <Table
        title="Volumes"
        rows={volumes}
        rowKey={({ agent, role, id }) => `${agent.id} ${role} ${id}`}
        columns={columnsOf(scheduler)}
        chips={{ Orphans: "state:orphan", Unused: "-state:in" }}
        empty="A service gets one when its container has a volume with a persistent size."
      />
      {externalError && <Note state="warn">The external volumes cannot be read now. {externalError}</Note>}
      {external.length > 0 && (
        <>
          <ExternalVolumes volumes={external} />
          <p>
            <code>paddock volume rm NAME</code> deletes an orphan. <code>paddock volume list</code> also shows the
            external volumes of other frameworks.
          </p>
        </>
      )}
    </>
  );
}

export const section: Section = { pages: [{ path: "volumes", title: "Volumes", List: Volumes }] };
