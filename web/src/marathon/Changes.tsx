/** The buttons that change an app or a pod, and its versions. Each change names the version that its author saw. */
import { Act } from "../ui/Act";
import { Change, type Start } from "../ui/Change";
import { differences } from "../ui/diff";
import { count } from "../ui/format";
import { get, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Note, Pane } from "../ui/parts";
import { may } from "../ui/rights";
import { link } from "../ui/route";
import { APP, INSTANCES, POD, settingsOf } from "./definition";
import { moment, useReleases } from "./releases";
import { api, deploymentOf, readAll, shortName, verdicts } from "./store";
import type { Definition } from "./wire";

const VERSIONS_SHOWN = 6;
const NAMES_SHOWN = 3;

export interface Subject {
  kind: "apps" | "pods";
  id: string;
  version: string;
  running: number;
}

/** A change replaces a deployment under way only when the dialog has said so. */
function change({ kind, id }: Subject, method: string, query: Record<string, string>, body?: unknown, rest = "") {
  const force = String(deploymentOf(id) !== undefined);
  return send(method, `${api(kind, id)}${rest}?${new URLSearchParams({ ...query, force })}`, body);
}

const replace = (subject: Subject, definition: Definition, { version = "" }: Start<Definition>) =>
  change(subject, "PUT", { partialUpdate: "false", ifVersion: version }, definition);

const Replaces = ({ id }: { id: string }) =>
  deploymentOf(id) ? <Note state="warn">This replaces the deployment that is under way.</Note> : null;

async function readStored({ kind, id }: Subject): Promise<Start<Definition>> {
  const answer = await get<{ app?: { version: string }; version: string }>(api(kind, id));
  const stored = answer.app ?? answer;
  await readAll(); // The dialog must know of the deployment that this version has begun.
  return { before: settingsOf(stored), version: stored.version };
}

const Scale = ({ subject, main }: { subject: Subject; main: boolean }) => (
  <Change<Definition>
    main={main}
    label="Scale"
    confirm={`Scale ${shortName(subject.id)}`}
    schema={{ required: ["instances"], properties: { instances: INSTANCES } }}
    start={() => readStored(subject)}
    run={({ instances }, { version = "" }) => change(subject, "PUT", { ifVersion: version }, { instances })}
  >
    <Replaces id={subject.id} />
  </Change>
);

export function Changes({ subject }: { subject: Subject }) {
  const { kind, id } = subject;
  const name = shortName(id);
  const running = count(subject.running, "instance");
  const updates = may("service_update", id);
  const isBroken = /^(failing|unhealthy|stalled)$/.test(verdicts.value.get(id)?.word ?? "");
  const remove = () => change(subject, "DELETE", {}).then(() => (location.hash = link("services")));
  return (
    <>
      {updates && isBroken && <RollBack subject={subject} />}
      {updates && kind === "apps" && <Scale subject={subject} main={!isBroken} />}
      {updates && (
        <Change<Definition>
          label="Edit"
          confirm={`Deploy ${name}`}
          schema={kind === "apps" ? APP : POD}
          jsonLabel="Definition"
          start={() => readStored(subject)}
          run={(definition, start) => replace(subject, definition, start)}
        >
          <Replaces id={id} />
        </Change>
      )}
      {updates && kind === "apps" && (
        <Act label="Restart" confirm={`Restart ${name}`} run={() => change(subject, "POST", {}, undefined, "/restart")}>
          <p>No setting changes. {running} will be replaced, as fast as the upgrade strategy allows.</p>
          <Replaces id={id} />
        </Act>
      )}
      {may("service_delete", id) && (
        <Act danger label="Remove" confirm={`Remove ${name}`} typed={name} run={remove}>
          <p>{running} will be killed. Its versions and persistent volumes are deleted.</p>
        </Act>
      )}
    </>
  );
}

interface Version {
  version: string;
  settings: Definition;
}

const versionsUrl = ({ kind, id }: Subject) => `${api(kind, id)}${kind === "apps" ? "/" : "::"}versions`;

/** Reads one version more than is shown, so that the oldest one shown has a predecessor. */
async function readVersions(subject: Subject): Promise<Version[]> {
  const url = versionsUrl(subject);
  const listed = await get<string[] | { versions: string[] }>(url);
  const newest = (Array.isArray(listed) ? listed : listed.versions).sort().reverse();
  return Promise.all(
    newest.slice(0, VERSIONS_SHOWN + 1).map(async (version) => ({
      version,
      settings: settingsOf(await get<object>(`${url}/${version}`)),
    })),
  );
}

function summary({ settings }: Version, older?: Version): string {
  if (!older) return "oldest";
  const names = [...new Set(differences(older.settings, settings).map(({ keys }) => keys[0]))];
  const more = names.length > NAMES_SHOWN ? ` and ${names.length - NAMES_SHOWN} more` : "";
  return names.length === 0 ? "restart" : `${names.slice(0, NAMES_SHOWN).join(", ")}${more}`;
}

const Return = ({ subject, to, main }: { subject: Subject; to: string; main?: boolean }) => (
  <Change<Definition>
    main={main}
    label={main ? "Roll back" : "Return"}
    confirm="Return to this version"
    start={async () => ({
      ...(await readStored(subject)),
      after: settingsOf(await get<object>(`${versionsUrl(subject)}/${to}`)),
    })}
    run={(definition, start) =>
      subject.kind === "apps"
        ? change(subject, "PUT", { ifVersion: start.version ?? "" }, { version: to })
        : replace(subject, definition, start)
    }
  >
    <p>The definition of {moment(to)} is deployed again.</p>
    <Replaces id={subject.id} />
  </Change>
);

/** Offers the last version that was deployed with success before the present settings, if there is one. */
function RollBack({ subject }: { subject: Subject }) {
  const previous = useReleases(subject.id).data?.previous;
  return previous ? <Return key={previous} main subject={subject} to={previous} /> : null;
}

export function Versions({ subject }: { subject: Subject }) {
  const { data: versions = [] } = usePolled(subject.version, () => readVersions(subject), 60_000);
  return (
    <Pane title="Versions">
      {versions.slice(0, VERSIONS_SHOWN).map((each, i) => (
        <div key={each.version} class="row">
          <div>
            <time title={each.version}>{moment(each.version)}</time>
            <p class="dim">{summary(each, versions[i + 1])}</p>
          </div>
          <div class="end">
            {each.version === subject.version
              ? "current"
              : may("service_update", subject.id) && <Return subject={subject} to={each.version} />}
          </div>
        </div>
      ))}
    </Pane>
  );
}
