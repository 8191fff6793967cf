/** One service: its instances with their health and output, its versions, and what changes it. */
import { Act, Field } from "../ui/Act";
import { count, number, size, words } from "../ui/format";
import { get, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { agentUrl, Output } from "../ui/Output";
import { Age, Columns, Facts, Head, Note, Pane, Time } from "../ui/parts";
import { link, route } from "../ui/route";
import type { Status } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import { sandboxOf } from "../ui/tail";
import { DeploymentPane, Funnel } from "./Deployments";
import { api, appLink, appStatus, deployments, info, instanceName, queue, shortName, working } from "./store";
import { Waterfall } from "./Waterfall";
import type { App, Instance } from "./wire";

const VERSIONS_SHOWN = 6;
const DETAILS = "embed=app.tasks&embed=app.counts&embed=app.deployments&embed=app.lastTaskFailure";
const READ_ONLY = /^(version|versionInfo|tasks.*|taskStats|deployments|lastTaskFailure|readinessCheckResults)$/;

function instanceStatus({ state, healthCheckResults: results = [] }: Instance): Status {
  if (state !== "TASK_RUNNING") return [state === "TASK_UNREACHABLE" ? "off" : "move", words(state)];
  if (results.some(({ alive }) => !alive)) return ["warn", "unhealthy"];
  return ["ok", results.length > 0 ? "healthy" : "running"];
}

const outputLink = (app: App, task: string, agent: string) =>
  `${appLink(app.id)}?${new URLSearchParams({ task, agent })}`;

const columnsOf = (app: App): Column<Instance>[] => [
  {
    title: "Instance",
    value: ({ id }) => id,
    cell: ({ id, slaveId }) => (
      <a href={outputLink(app, id, slaveId)}>
        <code>{instanceName(id)}</code>
      </a>
    ),
  },
  {
    title: "State",
    value: (instance) => instanceStatus(instance)[1],
    cell: (instance) => <Marked status={instanceStatus(instance)} />,
  },
  { title: "Address", value: ({ host, ports = [] }) => (ports.length ? `${host}:${ports.join(",")}` : host) },
  {
    title: "Version",
    wide: true,
    value: ({ version }) => version,
    cell: ({ version }) => <Time ms={Date.parse(version)} />,
  },
  {
    title: "Age",
    wide: true,
    value: ({ startedAt = "" }) => startedAt,
    cell: ({ startedAt = "" }) => <Age ms={Date.parse(startedAt)} />,
  },
];

/** A change replaces a deployment under way only when the dialog has said so. */
const change = (app: App, method: string, rest: string, body?: unknown) =>
  send(method, `${api("apps", app.id)}${rest}force=${app.deployments.length > 0}`, body);
const Replaces = ({ app }: { app: App }) =>
  app.deployments.length > 0 ? <Note state="warn">This replaces the deployment that is under way.</Note> : null;

function Changes({ app }: { app: App }) {
  const name = shortName(app.id);
  const running = count(app.tasksRunning, "instance");
  const definition = Object.fromEntries(Object.entries(app).filter(([key]) => !READ_ONLY.test(key)));
  const remove = () => change(app, "DELETE", "?").then(() => (location.hash = link("services")));
  return (
    <>
      <Act
        main
        label="Scale"
        confirm={`Scale ${name}`}
        run={(field) => change(app, "PUT", "?", { instances: Number(field("instances")) })}
      >
        <Field kind="number" name="instances" label="Number of instances" initial={app.instances} />
        <Replaces app={app} />
      </Act>
      <Act
        label="Edit"
        confirm={`Deploy ${name}`}
        run={(field) => change(app, "PUT", "?partialUpdate=false&", JSON.parse(field("definition")))}
      >
        <Field kind="code" name="definition" label="Definition" initial={JSON.stringify(definition, null, 2)} />
        <Replaces app={app} />
      </Act>
      <Act label="Restart" confirm={`Restart ${name}`} run={() => change(app, "POST", "/restart?")}>
        <p>{running} will be replaced, as fast as its upgrade strategy allows.</p>
        <Replaces app={app} />
      </Act>
      <Act danger label="Remove" confirm={`Remove ${name}`} typed={name} run={remove}>
        <p>{running} will be killed. Its versions and persistent volumes are deleted.</p>
      </Act>
    </>
  );
}

function Versions({ app }: { app: App }) {
  const { data } = usePolled(app.version, () => get<{ versions: string[] }>(`${api("apps", app.id)}/versions`), 60_000);
  return (
    <Pane title="Versions">
      {[...(data?.versions ?? [])]
        .sort()
        .reverse()
        .slice(0, VERSIONS_SHOWN)
        .map((version) => (
          <div key={version} class="row">
            <Time ms={Date.parse(version)} />
            <div class="end">
              {version === app.version ? (
                "current"
              ) : (
                <Act label="Return" confirm="Return to this version" run={() => change(app, "PUT", "?", { version })}>
                  <p>The definition of {version} is deployed again, with its number of instances.</p>
                  <Replaces app={app} />
                </Act>
              )}
            </div>
          </div>
        ))}
    </Pane>
  );
}

function About({ app }: { app: App }) {
  const command = app.cmd ?? app.args?.join(" ");
  const ports = [
    ...(app.portDefinitions ?? []).map(({ port }) => port),
    ...(app.container?.portMappings ?? []).map(({ servicePort }) => servicePort),
  ];
  return (
    <Pane title="What it is">
      <Facts
        of={{
          Command: command && <code>{command}</code>,
          Image: app.container?.docker?.image,
          "Each may use": `${count(app.cpus, "core")}, ${size(app.mem)}`,
          "Service ports": ports.join(", "),
          Checks: app.healthChecks?.map(({ protocol, path = "" }) => `${protocol} ${path}`).join(", "),
          Constraints: app.constraints?.map((parts) => parts.join(" ")).join(", "),
        }}
      />
    </Pane>
  );
}

function LastFailure({ app }: { app: App }) {
  if (!app.lastTaskFailure) return null;
  const { timestamp, message, taskId, slaveId } = app.lastTaskFailure;
  return (
    <>
      Last failure at <Time ms={Date.parse(timestamp)} />: {message}{" "}
      {slaveId && <a href={outputLink(app, taskId, slaveId)}>See its output</a>}
    </>
  );
}

/** That of the instance in the address, else of the first, else of the last that failed. */
function InstanceOutput({ app }: { app: App }) {
  const { query } = route.value;
  const task = query.get("task") ?? app.tasks?.[0]?.id ?? app.lastTaskFailure?.taskId;
  const agent = query.get("agent") ?? app.tasks?.[0]?.slaveId ?? app.lastTaskFailure?.slaveId;
  if (!task || !agent) return null;
  return (
    <Output
      title={`Output of ${instanceName(task)}`}
      agent={agentUrl("../", agent)}
      sandbox={sandboxOf(info.value?.frameworkId ?? "", task)}
    />
  );
}

export function ServicePage({ ids }: { ids: string[] }) {
  const name = ids.join("/");
  const { data, error } = usePolled(name, () => get<{ app?: App }>(`${api("apps", name)}?${DETAILS}`));
  const app = data?.app;
  if (!app) return error ? <Head say={`${name} cannot be shown.`} more={error} /> : null;
  const deployment = deployments.value.find(({ affectedApps }) => affectedApps.includes(app.id));
  const waiting = queue.value.get(app.id);
  const hasChosenInstance = route.value.query.has("task");
  return (
    <>
      <Head
        say={`${name} is ${appStatus(app)[1]}: ${number(working(app))} of ${count(app.instances, "instance works", "instances work")}.`}
        more={<LastFailure app={app} />}
      >
        <Changes app={app} />
      </Head>
      {error && <Note state="bad">{error}</Note>}
      {deployment ? <DeploymentPane deployment={deployment} /> : waiting && <Funnel waiting={waiting} />}
      <Columns
        side={
          <>
            <About app={app} />
            <Versions app={app} />
          </>
        }
      >
        <Table
          title="Instances"
          rows={app.tasks ?? []}
          rowKey={({ id }) => id}
          columns={columnsOf(app)}
          empty="None is running."
        />
        {/* The output is tall, so it comes first only for a reader who has chosen an instance. */}
        {!hasChosenInstance && <Waterfall appId={app.id} />}
        <InstanceOutput app={app} />
        {hasChosenInstance && <Waterfall appId={app.id} />}
      </Columns>
    </>
  );
}
