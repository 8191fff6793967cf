/** What tasks were allocated, what they really use, what runs in the slack between the two, and who was evicted. */
import { useRef } from "preact/hooks";
import { amount, count, number, percent, share } from "../ui/format";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { taskName } from "../ui/names";
import { agentUrl } from "../ui/Output";
import { Age, Head, Loading, Note } from "../ui/parts";
import { link } from "../ui/route";
import { isTrouble } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import { RESOURCES } from "./Capacity";
import { type Agent, sum } from "./model";
import { masterUrl, useAgents } from "./store";
import { usageBetween } from "./usage";
import type { Eviction, Evictions, ExecutorStatistics, Scalars } from "./wire";

/** The master relays one request for each agent, so a large cluster is measured only in part. */
const MEASURED_MAX = 100;
const MEASURE_EVERY_MS = 3000;
const CAUSES: Partial<Record<string, string>> = { priority: "a higher priority", memory: "lack of memory" };

interface Row {
  agent: Agent;
  used?: Scalars;
}

function useMeasured(agents: Agent[]): Map<string, Scalars> {
  const latest = useRef(agents);
  latest.current = agents;
  const previous = useRef(new Map<string, ExecutorStatistics[]>());

  async function measure({ id }: Agent): Promise<[string, Scalars]> {
    const now = await get<ExecutorStatistics[]>(`${agentUrl("", id)}/monitor/statistics`);
    const used = usageBetween(previous.current.get(id), now);
    previous.current.set(id, now);
    return [id, used];
  }

  async function measureAll() {
    const answering = latest.current.filter((agent) => !isTrouble(agent.status)).slice(0, MEASURED_MAX);
    const results = await Promise.allSettled(answering.map(measure));
    return new Map(results.flatMap((result) => (result.status === "fulfilled" ? [result.value] : [])));
  }

  return usePolled(`use ${agents.length > 0}`, measureAll, MEASURE_EVERY_MS).data ?? new Map<string, Scalars>();
}

const partOf = (name: string, part = 0, whole = 0) => `${amount(name, part)} of ${amount(name, whole)}`;

const amountColumns = (name: "cpus" | "mem"): Column<Row>[] => [
  {
    title: `${RESOURCES[name]} allocated`,
    width: name === "mem" ? 17 : undefined,
    wide: true,
    value: ({ agent }) => agent.promised[name] ?? 0,
    cell: ({ agent }) => partOf(name, agent.promised[name], agent.total[name]),
  },
  {
    title: `${RESOURCES[name]} used`,
    value: ({ used }) => used?.[name] ?? -1,
    cell: ({ used }) => (used?.[name] === undefined ? "…" : amount(name, used[name])),
  },
  {
    title: `${RESOURCES[name]} revocable`,
    width: name === "mem" ? 17 : undefined,
    wide: true,
    value: ({ agent }) => agent.slack[name] ?? 0,
    cell: ({ agent }) => (agent.slack[name] ? partOf(name, agent.slackTaken[name], agent.slack[name]) : "none"),
  },
];

const AGENT_COLUMNS: Column<Row>[] = [
  {
    title: "Agent",
    width: 22,
    value: ({ agent }) => agent.name,
    cell: ({ agent }) => <a href={link("agents", agent.id)}>{agent.name}</a>,
  },
  ...amountColumns("cpus"),
  ...amountColumns("mem"),
];

const evictionColumns = (agents: Agent[]): Column<Eviction>[] => [
  {
    title: "Task",
    value: (each) => each.task_id,
    cell: (each) => <a href={link("tasks", each.framework_id, each.task_id)}>{taskName(each.task_id)}</a>,
  },
  { title: "Cause", value: (each) => CAUSES[each.cause] ?? each.cause },
  { title: "Agent", wide: true, value: (each) => agents.find(({ id }) => id === each.agent_id)?.name ?? each.agent_id },
  { title: "Message", wide: true, value: (each) => each.message },
  { title: "Age", wide: true, value: (each) => -each.time, cell: (each) => <Age ms={each.time * 1000} /> },
];

function usageSentence(rows: Row[]): string {
  const measured = rows.filter((row) => row.used?.cpus !== undefined);
  const cpusOf = (amounts: (row: Row) => Scalars | undefined) => sum(measured.map((row) => amounts(row) ?? {})).cpus;
  const total = cpusOf((row) => row.agent.total) ?? 0;
  const part = (amounts: (row: Row) => Scalars | undefined) => percent(share(cpusOf(amounts) ?? 0, total));
  if (measured.length === 0) return rows.length > 0 ? "The agents are being measured." : "No agent is registered.";
  const where = measured.length < rows.length ? ` on ${number(measured.length)} of ${number(rows.length)} agents` : "";
  return `Tasks use ${part((row) => row.used)} of the cpus${where}, and were allocated ${part((row) => row.agent.promised)}.`;
}

function evictionsSentence({ counts, places = [] }: Evictions): string {
  const ending = places.reduce((total, place) => total + (place.victims?.length ?? 0), 0);
  const past = `This master has seen ${count(counts.priority, "eviction")} for a higher priority and ${number(counts.memory)} for lack of memory.`;
  return ending > 0 ? `${past} ${count(ending, "task is", "tasks are")} being evicted.` : past;
}

export function Utilisation() {
  const agents = useAgents();
  const used = useMeasured(agents ?? []);
  const { data, error } = usePolled(
    "evictions",
    () => get<Evictions>(masterUrl("paddock/evictions")),
    MEASURE_EVERY_MS,
  );
  if (!agents) return <Loading />;
  const rows = agents.map((agent) => ({ agent, used: used.get(agent.id) }));
  return (
    <>
      <Head say={usageSentence(rows)} more={data && evictionsSentence(data)} />
      {error && <Note state="bad">The evictions cannot be read: {error}</Note>}
      <div class="stack">
        <Table
          title="Use"
          rows={rows}
          rowKey={({ agent }) => agent.id}
          columns={AGENT_COLUMNS}
          empty="Agents appear here when they register."
        />
        <Table
          title="Evictions"
          rows={data?.evictions ?? []}
          rowKey={(each) => `${each.framework_id}/${each.task_id}/${each.time}`}
          columns={evictionColumns(agents)}
          empty="A task appears here when it gives way to a higher priority, or to a service that needs its memory."
        />
      </div>
    </>
  );
}
