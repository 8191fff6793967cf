import { Change } from "../ui/Change";
import { count, number, size } from "../ui/format";
import { send } from "../ui/http";
import { Marked } from "../ui/Mark";
import { Age, Blocks, Head, type Need, Needs } from "../ui/parts";
import { maySomewhere } from "../ui/rights";
import { link } from "../ui/route";
import { isTrouble, type Status, urgency } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import { NEW_APP } from "./definition";
import { DeploymentPane } from "./Deployments";
import {
  api,
  appLink,
  apps,
  appStatus,
  deployments,
  podStatus,
  podWanted,
  podWorking,
  pods,
  readAll,
  shortName,
  verdicts,
  working,
} from "./store";
import type { App, Definition, Pod } from "./wire";
import { workCell } from "./words";

const DEPLOYMENTS_SHOWN = 2;
const EXAMPLE = { id: "hello", cmd: "while sleep 1; do date; done", cpus: 0.1, mem: 32, instances: 2 };

function InstanceBlocks({ app }: { app: App }) {
  const there = app.tasksRunning + app.tasksStaged;
  return (
    <Blocks
      counts={{
        ok: working(app),
        move: there - working(app) - app.tasksUnhealthy,
        bad: app.tasksUnhealthy,
        off: app.instances - there,
      }}
    />
  );
}

/** A narrow column may cut "failing: 7 times in 3 min", so the tip has all of it. */
const StateCell = ({ status }: { status: Status }) => (
  <span title={status[1]}>
    <Marked status={status} />
  </span>
);

const APP_COLUMNS: Column<App>[] = [
  {
    title: "Service",
    value: (app) => shortName(app.id),
    cell: (app) => (
      <a href={appLink(app.id)} title={shortName(app.id)}>
        {shortName(app.id)}
      </a>
    ),
  },
  {
    title: "State",
    width: 24,
    value: (app) => appStatus(app)[1],
    cell: (app) => <StateCell status={appStatus(app)} />,
  },
  { title: "Instances", wide: true, value: (app) => app.instances, cell: (app) => <InstanceBlocks app={app} /> },
  { title: "Ready", value: working, cell: (app) => workCell(working(app), app.instances) },
  { title: "CPU", wide: true, value: (app) => app.cpus },
  { title: "Memory", wide: true, value: (app) => app.mem, cell: (app) => size(app.mem) },
  {
    title: "Changed",
    wide: true,
    value: (app) => -Date.parse(app.version),
    cell: (app) => <Age ms={Date.parse(app.version)} />,
  },
];

const POD_COLUMNS: Column<Pod>[] = [
  { title: "Pod", value: (pod) => shortName(pod.id), cell: (pod) => <a href={appLink(pod.id)}>{shortName(pod.id)}</a> },
  { title: "State", value: (pod) => podStatus(pod)[1], cell: (pod) => <StateCell status={podStatus(pod)} /> },
  { title: "Ready", value: podWorking, cell: (pod) => workCell(podWorking(pod), podWanted(pod)) },
  { title: "Containers", wide: true, value: (pod) => pod.spec.containers.map(({ name }) => name).join(", ") },
];

async function create(definition: Definition) {
  const { id } = await send<{ id: string }>("POST", api("containers" in definition ? "pods" : "apps"), definition);
  await readAll().catch(() => undefined); // The service exists, and a later look will list it.
  location.hash = appLink(id);
}

const needOf = (id: string, [state]: Status): Need => ({
  state,
  name: shortName(id),
  href: appLink(id),
  text: verdicts.value.get(id)?.text ?? "An instance fails its health check.",
});

function sentence(states: Status[]): string {
  const asAsked = states.filter(([state]) => ["ok", "plan", "done"].includes(state)).length;
  const troubled = states.filter(isTrouble).length;
  const look = troubled > 0 ? ` ${count(troubled, "needs", "need")} a look.` : "";
  if (states.length === 0) return "There is no service yet.";
  if (states.length === 1)
    return `The one service ${asAsked ? "runs as asked" : troubled ? "needs a look" : "is changing"}.`;
  return `${number(asAsked)} of ${number(states.length)} services ${asAsked === 1 ? "runs" : "run"} as asked.${look}`;
}

export function Services() {
  const all = [
    ...apps.value.map((app) => ({ id: app.id, status: appStatus(app) })),
    ...pods.value.map((pod) => ({ id: pod.id, status: podStatus(pod) })),
  ];
  const needs = all
    .filter(({ status }) => isTrouble(status))
    .sort((a, b) => urgency(b.status) - urgency(a.status))
    .map(({ id, status }) => needOf(id, status));
  // The deployments that wait for a person come first, and none of them is left out.
  const shown = deployments.value.filter(({ state }, i) => state !== "running" || i < DEPLOYMENTS_SHOWN);
  const hidden = deployments.value.length - shown.length;
  return (
    <>
      <Head say={sentence(all.map(({ status }) => status))}>
        {maySomewhere("service_create") && (
          <Change<Definition>
            main
            label="New service"
            confirm="Deploy"
            schema={NEW_APP}
            jsonLabel="Definition"
            start={() => ({ after: EXAMPLE })}
            run={create}
          />
        )}
      </Head>
      <Needs needs={needs} />
      <Table
        title="Services"
        rows={apps.value}
        rowKey={(app) => app.id}
        columns={APP_COLUMNS}
        chips={{ "Not as asked": "-state:running -state:suspended -state:finished" }}
        empty={
          <>
            Start one with New service, or with <code>paddock apply compose.yaml</code>
          </>
        }
      />
      {pods.value.length > 0 && (
        <Table title="Pods" rows={pods.value} rowKey={(pod) => pod.id} columns={POD_COLUMNS} empty="" />
      )}
      {shown.map((deployment) => (
        <DeploymentPane key={deployment.id} deployment={deployment} />
      ))}
      {hidden > 0 && (
        <p>
          <a href={link("deployments")}>{count(hidden, "more deployment is", "more deployments are")} under way.</a>
        </p>
      )}
    </>
  );
}
