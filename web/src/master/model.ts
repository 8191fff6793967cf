/** The cluster as the operator's event stream tells it. No requests and no views here. */
import { words } from "../ui/format";
import type { State, Status } from "../ui/state";
import type * as wire from "./wire";

export const ENDED_TASKS_MAX = 10_000;
const STATUSES_MAX = 20;

export interface Task {
  key: string;
  id: string;
  status: Status;
  ended: boolean;
  resources: wire.Scalars;
  startedMs: number;
  changedMs: number;
  raw: wire.Task;
}
export interface Agent {
  id: string;
  name: string;
  zone: string;
  attributes: Record<string, string>;
  status: Status;
  total: wire.Scalars;
  promised: wire.Scalars;
  /** The revocable resources, and the part of them that tasks hold. The two fields above leave them out. */
  slack: wire.Scalars;
  slackTaken: wire.Scalars;
  raw: wire.Agent;
}
export interface Framework {
  id: string;
  status: Status;
  info: wire.Framework["framework_info"];
}

const LIVE_STATES: Record<string, State> = {
  TASK_STAGING: "move",
  TASK_STARTING: "move",
  TASK_RUNNING: "ok",
  TASK_KILLING: "move",
  TASK_UNREACHABLE: "off",
  TASK_UNKNOWN: "off",
};

export function taskStatus(state: string, healthy?: boolean, reason?: string): Status {
  if (state === "TASK_KILLED" && reason === "REASON_CONTAINER_PREEMPTED") return ["done", "evicted"];
  if (state === "TASK_RUNNING" && healthy === false) return ["warn", "unhealthy"];
  const asAsked = state === "TASK_FINISHED" || (state === "TASK_KILLED" && healthy !== false);
  return [LIVE_STATES[state] ?? (asAsked ? "done" : "bad"), words(state)];
}

export function sum(all: wire.Scalars[]): wire.Scalars {
  const total: wire.Scalars = {};
  for (const scalars of all) for (const name in scalars) total[name] = (total[name] ?? 0) + (scalars[name] ?? 0);
  return total;
}

const scalarsOf = (resources: wire.Resource[] = []) =>
  sum(resources.map(({ name, scalar }) => ({ [name]: scalar?.value })));

const ordinaryOf = (all?: wire.Resource[]) => scalarsOf(all?.filter(({ revocable }) => !revocable));
const revocableOf = (all?: wire.Resource[]) => scalarsOf(all?.filter(({ revocable }) => revocable));

export const taskKey = (frameworkId: string, taskId: string) => `${frameworkId}/${taskId}`;

function taskOf(raw: wire.Task): Task {
  const last = raw.statuses?.at(-1);
  return {
    key: taskKey(raw.framework_id.value, raw.task_id.value),
    id: raw.task_id.value,
    status: taskStatus(raw.state, last?.healthy, last?.reason),
    ended: !(raw.state in LIVE_STATES),
    resources: scalarsOf(raw.resources),
    startedMs: (raw.statuses?.[0]?.timestamp ?? 0) * 1000,
    changedMs: (last?.timestamp ?? 0) * 1000,
    raw,
  };
}

function agentStatus({ drain_info, deactivated, active }: wire.Agent): Status {
  if (drain_info) return ["plan", words(drain_info.state)];
  if (deactivated) return ["plan", "deactivated"];
  return active ? ["ok", "active"] : ["warn", "disconnected"];
}

function agentOf(raw: wire.Agent): Agent {
  const info = raw.agent_info;
  const attributes = Object.fromEntries(
    (info.attributes ?? []).map(({ name, text, scalar }) => [name, String((text ?? scalar)?.value ?? "")]),
  );
  return {
    id: info.id.value,
    name: attributes.name ?? info.hostname,
    zone: info.domain?.fault_domain?.zone.name ?? attributes.zone ?? "",
    attributes,
    status: agentStatus(raw),
    total: ordinaryOf(raw.total_resources),
    promised: ordinaryOf(raw.allocated_resources),
    slack: revocableOf(raw.total_resources),
    slackTaken: revocableOf(raw.allocated_resources),
    raw,
  };
}

/** `paddock run --detach` leaves its framework without a connection on purpose. */
export const DETACHED = "paddock-run-detached";

function frameworkStatus({ framework_info, connected, active }: wire.Framework): Status {
  if (!connected) return framework_info.name === DETACHED ? ["plan", "detached"] : ["warn", "disconnected"];
  return active ? ["ok", "active"] : ["plan", "inactive"];
}

export class Model {
  /** In the order of their starts. */
  readonly tasks = new Map<string, Task>();
  readonly agents = new Map<string, Agent>();
  readonly frameworks = new Map<string, Framework>();
  private readonly ended = new Set<string>();

  apply(event: wire.Event): void {
    const framework = (event.framework_added ?? event.framework_updated)?.framework;
    if (event.subscribed) this.load(event.subscribed.get_state);
    if (event.task_added) this.putTask(taskOf(event.task_added.task));
    if (event.task_updated) this.updateTask(event.task_updated);
    if (event.agent_added) this.putAgents({ agents: [event.agent_added.agent] });
    if (event.agent_removed) this.removeAgent(event.agent_removed.agent_id.value);
    if (framework) this.putFramework(framework, frameworkStatus(framework));
    if (event.framework_removed) this.putFramework(event.framework_removed, ["done", "completed"]);
  }

  /** The whole list: the stream has no event for an agent that drains, disconnects or fills up. */
  setAgents(list: wire.Agents): void {
    const present = this.putAgents(list);
    for (const id of this.agents.keys()) if (!present.has(id)) this.removeAgent(id);
  }

  private putAgents({ agents = [], recovered_agents = [] }: wire.Agents): Set<string> {
    const awaited = recovered_agents.map((agent_info) => ({ agent_info, version: "", active: false }));
    const all = [...awaited, ...agents].map(agentOf);
    for (const agent of all) this.agents.set(agent.id, agent);
    return new Set(all.map(({ id }) => id));
  }

  private removeAgent(id: string): void {
    const agent = this.agents.get(id);
    if (agent?.status[0] === "plan") this.agents.delete(id);
    else if (agent)
      this.agents.set(id, { ...agent, status: ["bad", "lost"], total: {}, promised: {}, slack: {}, slackTaken: {} });
  }

  private load({ get_tasks = {}, get_frameworks = {}, get_agents = {} }: wire.Snapshot): void {
    const { tasks = [], unreachable_tasks = [], completed_tasks = [] } = get_tasks;
    const start = (task: Task) => task.startedMs || Number.MAX_SAFE_INTEGER;
    for (const each of [this.tasks, this.agents, this.frameworks, this.ended]) each.clear();
    for (const task of [...completed_tasks, ...unreachable_tasks, ...tasks]
      .map(taskOf)
      .sort((a, b) => start(a) - start(b)))
      this.putTask(task);
    for (const framework of get_frameworks.completed_frameworks ?? [])
      this.putFramework(framework, ["done", "completed"]);
    for (const framework of get_frameworks.frameworks ?? []) this.putFramework(framework, frameworkStatus(framework));
    this.putAgents(get_agents);
  }

  private putFramework({ framework_info: info }: Pick<wire.Framework, "framework_info">, status: Status): void {
    this.frameworks.set(info.id.value, { id: info.id.value, status, info });
  }

  private updateTask({ framework_id, status, state }: NonNullable<wire.Event["task_updated"]>): void {
    const old = this.tasks.get(taskKey(framework_id.value, status.task_id.value));
    if (!old) return;
    const statuses = [...(old.raw.statuses ?? []), status];
    statuses.splice(1, statuses.length - STATUSES_MAX); // the first tells when it started
    this.putTask(taskOf({ ...old.raw, state, statuses }));
  }

  private putTask(task: Task): void {
    this.tasks.set(task.key, task);
    if (task.ended) this.ended.add(task.key);
    else this.ended.delete(task.key);
    for (const oldest of this.ended) {
      if (this.ended.size <= ENDED_TASKS_MAX) break;
      this.ended.delete(oldest);
      this.tasks.delete(oldest);
    }
  }
}
