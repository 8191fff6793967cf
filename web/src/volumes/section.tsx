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
import { type Column, Table } from "../ui/Table";
import { type ExternalVolume, ExternalVolumes } from "./External";
import {
  type Agent,
  type Framework,
  fromRecords,
  isOrphan,
  type Recorded,
  statusOf,
  type Volume,
  volumeName,
  volumesOf,
  withRecords,
} from "./model";

const POLL_MS = 3000;

async function readRecords(): Promise<Recorded[]> {
  const list = await getIfThere<{ persistent?: Recorded[]; unknown?: Recorded[] }>(apiUrl("marathon", "v2/volumes"));
  return [...(list?.persistent ?? []), ...(list?.unknown ?? [])];
}

/** `scheduler` is the framework id of the cluster's own scheduler of services, if that answers. */
async function read(): Promise<{ volumes: Volume[]; scheduler?: string }> {
  if (!may("view")) {
    const { frameworkId = "" } = await get<{ frameworkId?: string }>(apiUrl("marathon", "v2/info"));
    return { volumes: fromRecords(await readRecords(), frameworkId), scheduler: frameworkId };
  }
  const [{ slaves }, { get_frameworks }] = await Promise.all([
    get<{ slaves: Agent[] }>(apiUrl("master", "slaves")),
    send<{ get_frameworks: { frameworks?: Framework[] } }>("POST", apiUrl("master", "api/v1"), {
      type: "GET_FRAMEWORKS",
    }),
  ]);
  const listed = volumesOf(slaves, get_frameworks.frameworks ?? []);
  const info = await get<{ frameworkId?: string }>(apiUrl("marathon", "v2/info")).catch(() => undefined);
  const scheduler = info?.frameworkId;
  const volumes = (scheduler ? withRecords(listed, await readRecords(), scheduler) : listed).sort(
    (a, b) => Number(isOrphan(b)) - Number(isOrphan(a)) || byName(volumeName(a), volumeName(b)),
  );
  return { volumes, scheduler };
}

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

function remove(volume: Volume) {
  if (volume.state === "unknown")
    return send("DELETE", apiUrl("marathon", `v2/volumes/unknown?id=${encodeURIComponent(volume.id)}`));
  return volume.service ? wipe(volume.id, volume.service) : destroy(volume);
}

function Delete({ volume, scheduler }: { volume: Volume; scheduler?: string }) {
  const { service, frameworks, agent, role } = volume;
  const allowed = service ? service.frameworkId === scheduler && may("service_update", service.id) : may("administer");
  const isPresent = volume.recordOnly ? volume.state === "kept" : volume.resource;
  if (volume.inUse || !isPresent || !allowed) return null;
  return (
    <Act danger label="Delete" confirm="Delete the volume" typed={volumeName(volume)} run={() => remove(volume)}>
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
  const inState = (word: string) => volumes.filter(({ state }) => state === word).length;
  const troubled = ["lost", "unknown"]
    .filter((word) => inState(word) > 0)
    .map((word) => ` ${count(inState(word), "is", "are")} ${word}.`);
  return (
    <>
      <Head
        say={persistent + troubled.join("") + outside}
        more={
          may("view")
            ? "A volume cannot be deleted here while it is in use, or while its agent is away."
            : "These are the volumes of your groups. Only those of removed services can be deleted here."
        }
      />
      <Outdated error={error} />
      <Table
        title="Volumes"
        rows={volumes}
        rowKey={({ agent, role, id }) => `${agent.id} ${role} ${id}`}
        columns={columnsOf(scheduler).filter(({ title }) => title !== "Role" || may("view"))}
        chips={{ Orphans: "state:orphan", Unused: "-state:in" }}
        empty="A service gets one when its container has a volume with a persistent size."
      />
      {inState("lost") > 0 && (
        <Note state="bad">
          The machine of a lost volume was given up. <code>paddock backups restore REPOSITORY --only APP</code> restores
          a backup, and <code>paddock volume start-empty APP</code> starts without the data.
        </Note>
      )}
      {inState("unknown") + inState("set aside") > 0 && (
        <Note state="warn">
          No task gets a volume that is unknown or set aside. <code>paddock volume use NAME</code> starts its service on
          that data.
        </Note>
      )}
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
