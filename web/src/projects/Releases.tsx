/** A project's releases, and the way back to one. */
import { useState } from "preact/hooks";
import { setProjectJobs, type ProjectJob } from "../jobs/metronome";
import { settingsOf } from "../marathon/definition";
import { type Changed, moment, type Release, type ReleaseList } from "../marathon/releases";
import { api, deployments, subjectsOf } from "../marathon/store";
import type { Definition } from "../marathon/wire";
import { Dialog } from "../ui/Act";
import { Change, type Start } from "../ui/Change";
import { Difference } from "../ui/Difference";
import { get, messageOf, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { serviceName } from "../ui/names";
import { Note, Pane } from "../ui/parts";
import { may } from "../ui/rights";
import type { Status } from "../ui/state";
import { nameWithin } from "./model";

const RELEASES_AT_FIRST = 4;
const NAMES_SHOWN = 3;

const readRecord = (id: string) => get<{ version: string; release?: { jobs?: ProjectJob[] } }>(api("releases", id));

/** A service that comes or goes is one line, and not a line for each of its settings. */
function sidesOf(project: string, changes: Changed[]): Start<Definition> {
  const sides = { before: {} as Definition, after: {} as Definition };
  for (const { id, action, from, to } of changes) {
    const name = id === project ? "(project)" : nameWithin(project, id);
    if (from && to && !to.labels?.PADDOCK_VOLUMES_KEPT)
      [sides.before[name], sides.after[name]] = [settingsOf(from), settingsOf(to)];
    else if (id !== project) sides[from || action === "removed" ? "before" : "after"][name] = "the whole service";
  }
  return sides;
}

/** As in `paddock app rollback --group`, the scheduler restores the services and the client the jobs. */
export function RollBack({ id, version, label, main }: { id: string; version: string; label: string; main?: boolean }) {
  const url = `${api("groups", id)}?keepVolumes=true&force=true`;

  // The dialog keeps its target, although "the previous release" may become another one while it is open.
  async function start() {
    const present = await readRecord(id);
    const { changes } = await send<{ changes: Changed[] }>("PUT", `${url}&dryRun=true&definitions=true`, { version });
    return {
      after: { target: version, had: present.release?.jobs, ...sidesOf(id, changes) },
      version: present.version,
    };
  }
  type Plan = Awaited<ReturnType<typeof start>>["after"];

  async function run({ target, had }: Plan, { version: seen = "" }: Start<Plan>) {
    await send("PUT", `${url}&ifVersion=${seen}`, { version: target });
    try {
      const jobs = (await readRecord(id)).release?.jobs ?? [];
      if (jobs.length > 0 || had?.length) await setProjectJobs(id, jobs);
    } catch (failure) {
      const cure = `Run paddock app rollback --group ${serviceName(id)} ${target}`;
      throw new Error(`The services go back, but the jobs do not. ${messageOf(failure)}\n${cure}`, { cause: failure });
    }
  }

  const review = ({ target, before, after }: Plan) => (
    <>
      <p>
        The services, config files and jobs of {moment(target)} are deployed again. Volumes keep their present data,
        secrets keep their present values, and no migration is undone.
      </p>
      <Difference masked before={before} after={after} />
    </>
  );

  if (!may("service_update", id)) return null;
  return (
    <Change<Plan> main={main} label={label} confirm="Roll back the project" start={start} review={review} run={run}>
      {deployments.value.flatMap(subjectsOf).some((subject) => subject.startsWith(`${id}/`)) && (
        <Note state="warn">This replaces the deployment that is under way.</Note>
      )}
    </Change>
  );
}

function ReleaseDialog({ id, version, onClose }: { id: string; version: string; onClose: () => void }) {
  const url = `${api("history", id)}?version=${encodeURIComponent(version)}`;
  const { data, error } = usePolled(url, () => get<ReleaseList>(url), 60_000);
  const { before, after } = sidesOf(id, data?.history[0]?.changes ?? []);
  return (
    <Dialog title={`The release of ${moment(version)}`} onClose={onClose}>
      {data ? <Difference masked before={before} after={after} /> : error && <Note state="bad">{error}</Note>}
      <div class="row">
        <button class="end" onClick={onClose}>
          Close
        </button>
      </div>
    </Dialog>
  );
}

function statusOf({ state, rollback, partial }: Release): Status {
  if (state === "running") return ["move", rollback ? "being rolled back" : "being deployed"];
  if (state === "failed") return ["bad", "failed, begun"];
  return ["done", rollback ? "rolled back" : partial ? "prepared for a migration" : "deployed"];
}

/** Returns "changed web, db; added cache". */
function summaryOf(project: string, { changes }: Release): string {
  const services = changes.filter(({ id }) => id !== project);
  const parts = [...new Set(services.map(({ action }) => action))].map((action) => {
    const names = services.filter((each) => each.action === action).map(({ id }) => nameWithin(project, id));
    const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : "";
    return `${action} ${names.slice(0, NAMES_SHOWN).join(", ")}${more}`;
  });
  return parts.join("; ") || "changed no service";
}

export function Releases({ id, releases: { history } }: { id: string; releases: ReleaseList }) {
  const [all, setAll] = useState(false);
  const [opened, setOpened] = useState("");
  const shown = all ? history : history.slice(0, RELEASES_AT_FIRST);
  return (
    <Pane
      flush
      title="Releases"
      aside={shown.length < history.length && <button onClick={() => setAll(true)}>Show earlier</button>}
    >
      <ol class="entries">
        {shown.map((release, i) => {
          const { version, author, state, partial } = release;
          const [mark, word] = statusOf(release);
          return (
            <li key={version}>
              <Mark state={mark} />
              <div>
                <p class="row">
                  <time title={version}>{moment(version)}</time>
                  {i === 0 && <span class="end dim">current</span>}
                </p>
                <p>
                  {word} by {author ?? "the scheduler"}
                </p>
                <p class="dim">{summaryOf(id, release)}</p>
                <div class="row actions">
                  <button onClick={() => setOpened(version)}>Difference</button>
                  {i > 0 && state === "succeeded" && !partial && <RollBack id={id} version={version} label="Return" />}
                </div>
              </div>
            </li>
          );
        })}
      </ol>
      {history.length === 0 && <p class="tools">The scheduler has kept no release of this project.</p>}
      {opened && <ReleaseDialog id={id} version={opened} onClose={() => setOpened("")} />}
    </Pane>
  );
}
