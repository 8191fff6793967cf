import { useRef } from "preact/hooks";
import { Act } from "../ui/Act";
import { count, number, share, size, words } from "../ui/format";
import { get, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { agentUrl, Output } from "../ui/Output";
import { Age, Columns, Facts, Gauge, Head, Pane, Timeline } from "../ui/parts";
import { link } from "../ui/route";
import { type Column, Table } from "../ui/Table";
import { sandboxOf } from "../ui/tail";
import { resourceColumns } from "./Capacity";
import { type Task, taskKey, taskStatus } from "./model";
import { agentName, cluster, frameworkName, liveTasks, operator, taskLink, tasks } from "./store";
import { cpusBetween } from "./usage";
import type { ExecutorStatistics, Statistics } from "./wire";

export const NO_TASKS = (
  <>
    Tasks appear here when they are launched: <code>paddock run 'echo hello'</code>
  </>
);

export function tasksSentence(): string {
  const running = liveTasks.value.filter((task) => task.raw.state === "TASK_RUNNING").length;
  const changing = liveTasks.value.filter((task) => task.status[0] === "move").length;
  return `${count(running, "task runs", "tasks run")}${changing ? `, ${count(changing, "starts or stops", "start or stop")}` : ""}.`;
}

/** Nobody acknowledges the end of a detached task, so its framework has to go with it. */
export async function releaseDetached(ending: Task[]): Promise<void> {
  for (const {
    raw: { framework_id },
  } of ending) {
    if (cluster.value.model.frameworks.get(framework_id.value)?.status[1] === "detached")
      await operator("TEARDOWN", { framework_id });
  }
}

const roleOf = (task: Task) => task.raw.resources?.[0]?.allocation_info?.role ?? "";
const executorOf = (task: Task) => task.raw.executor_id?.value || task.id;

const COLUMNS: Column<Task>[] = [
  {
    title: "Task",
    value: (task) => `${task.raw.name} ${task.id}`,
    cell: (task) => (
      <>
        <a href={taskLink(task)}>{task.raw.name || task.id}</a> <code class="dim">{task.id}</code>
      </>
    ),
  },
  { title: "State", value: (task) => task.status[1], cell: (task) => <Marked status={task.status} /> },
  { title: "Agent", value: (task) => agentName(task.raw.agent_id.value) },
  { title: "Framework", wide: true, value: (task) => frameworkName(task.raw.framework_id.value) },
  { title: "Role", wide: true, value: roleOf },
  ...resourceColumns<Task>((task) => task.resources),
  { title: "Age", wide: true, value: (task) => -task.startedMs, cell: (task) => <Age ms={task.startedMs} /> },
];

/** `without`: the column that the page around it makes needless. */
export const TaskTable = ({ rows, without }: { rows: Task[]; without?: string }) => (
  <Table
    title="Tasks"
    rows={rows}
    rowKey={(task) => task.key}
    columns={COLUMNS.filter(({ title }) => !without || (title !== without && title !== "Role"))}
    chips={{ Running: "state:running", Failed: "state:failed" }}
    empty={NO_TASKS}
  />
);

export const Tasks = () => (
  <>
    <Head say={tasksSentence()} more={`${count(tasks.value.length - liveTasks.value.length, "has", "have")} ended.`} />
    <TaskTable rows={tasks.value} />
  </>
);

function Usage({ task }: { task: Task }) {
  const previous = useRef<Statistics | undefined>(undefined);
  const { cpus = 0, mem = 0 } = task.resources;
  const { data, error } = usePolled(
    task.key,
    async () => {
      const all = await get<ExecutorStatistics[]>(`${agentUrl("", task.raw.agent_id.value)}/monitor/statistics`);
      const before = previous.current;
      const sample = all.find(
        (each) => each.framework_id === task.raw.framework_id.value && each.executor_id === executorOf(task),
      )?.statistics;
      previous.current = sample;
      return (
        sample && {
          mem: (sample.mem_rss_bytes ?? 0) / 2 ** 20,
          cpus: before && cpusBetween(before, sample),
        }
      );
    },
    2000,
  );
  return (
    <Pane title="In use">
      <Gauge
        label="CPU"
        value={`${data?.cpus === undefined ? "…" : number(data.cpus)} of ${number(cpus)}`}
        share={share(data?.cpus ?? 0, cpus)}
      />
      <Gauge
        label="Memory"
        value={`${data ? size(data.mem) : "…"} of ${size(mem)}`}
        share={share(data?.mem ?? 0, mem)}
      />
      {error && <p class="dim">The agent gives no figures: {error}</p>}
    </Pane>
  );
}

function About({ task }: { task: Task }) {
  const { agent_id, framework_id, container, resources = [], statuses = [] } = task.raw;
  const ports = resources.flatMap(({ name, ranges }) => (name === "ports" && ranges?.range) || []);
  const events = statuses.map(({ state, healthy, timestamp = 0, message, reason = "" }) => {
    const [mark, word] = taskStatus(state, healthy, reason);
    return {
      ms: timestamp * 1000,
      state: mark,
      text: (
        <>
          <b>{word}</b> {message ?? words(reason)}
        </>
      ),
    };
  });
  return (
    <>
      {task.raw.state === "TASK_RUNNING" && <Usage task={task} />}
      <Pane title="What it is">
        <Facts
          of={{
            Framework: <a href={link("frameworks", framework_id.value)}>{frameworkName(framework_id.value)}</a>,
            Agent: <a href={link("agents", agent_id.value)}>{agentName(agent_id.value)}</a>,
            Role: roleOf(task),
            "May use": `${count(task.resources.cpus ?? 0, "core")}, ${size(task.resources.mem ?? 0)}`,
            Revocable: resources.flatMap(({ name, revocable }) => (revocable ? [name] : [])).join(", "),
            Ports: ports.map(({ begin, end }) => (begin === end ? begin : `${begin}-${end}`)).join(", "),
            Image: container?.docker?.image ?? container?.mesos?.image?.docker?.name,
            Id: <code>{task.id}</code>,
          }}
        />
      </Pane>
      <Pane title="History">
        <Timeline events={events.reverse()} />
      </Pane>
    </>
  );
}

export function TaskPage({ ids: [frameworkId = "", taskId = ""] }: { ids: string[] }) {
  const task = cluster.value.model.tasks.get(taskKey(frameworkId, taskId));
  if (!task)
    return <Head say="The master does not know this task." more="It keeps only the latest of those that have ended." />;
  const { name, agent_id, statuses = [] } = task.raw;
  const inGroup = statuses.some((status) => status.container_status?.container_id?.parent);
  const kill = async () => {
    await send("POST", "paddock/kill", new URLSearchParams({ frameworkId, taskId }));
    await releaseDetached([task]);
  };
  return (
    <>
      <Head say={`${name} ${task.ended ? "has ended:" : "is"} ${task.status[1]}.`} more={statuses.at(-1)?.message}>
        {!task.ended && (
          <Act danger label="Kill" confirm={`Kill ${name}`} run={kill}>
            <p>The task gets its grace period to end. Its framework may start another in its place.</p>
          </Act>
        )}
      </Head>
      <Columns side={<About task={task} />}>
        <Output
          agent={agentUrl("", agent_id.value)}
          sandbox={sandboxOf(frameworkId, executorOf(task), inGroup ? taskId : undefined)}
        />
      </Columns>
    </>
  );
}
