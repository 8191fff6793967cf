/** What a drain would do to the services on an agent, judged from the master's state. */
import type { Agent } from "./model";
import type { Framework, Task } from "./wire";

/** Frameworks with this label start replacements before a drain ends their tasks. */
const MOVES_LABEL = "paddock.moves_tasks";
/** With this label they ask that a drain ends no task without a replacement, unless a person says so. */
const KEEPS_LABEL = "paddock.keeps_tasks";
const WAIT_S = 60;
const WAIT_UNLIMITED_MS = 2 ** 31 - 1;
const NEEDS = ["cpus", "mem", "disk", "gpus"];

export interface Move {
  service: string;
  /** Why no replacement can start, if the master's state shows it. */
  obstacle?: string;
}

const hasLabel = (framework: Framework, label: string) =>
  framework.info.labels?.labels?.some(({ key }) => key === label);
const movesTasks = (framework: Framework) => hasLabel(framework, MOVES_LABEL);

/**
 * The seconds after which a drain kills a task that has no replacement; undefined if it never does. `budgeted` are the
 * services with a member on the agent that stops only while the other members are ready.
 */
export const defaultWait = (frameworks: Framework[], budgeted: string[] = []) =>
  budgeted.length > 0 || frameworks.some((framework) => hasLabel(framework, KEEPS_LABEL)) ? undefined : WAIT_S;

/** The wait of a drain, from the seconds that a person has typed, if any. */
export function waitMs(typed: string, frameworks: Framework[], budgeted: string[] = []) {
  const seconds = typed ? Math.ceil(Number(typed)) : defaultWait(frameworks, budgeted);
  return seconds === undefined ? WAIT_UNLIMITED_MS : seconds * 1000;
}

/** The live tasks of services, by instance: the tasks of a pod move together. */
function instancesOf(tasks: Task[], frameworks: Framework[]) {
  const moving = new Set(frameworks.filter(movesTasks).map(({ id }) => id));
  const instances = new Map<string, { service: string; tasks: Task[] }>();
  for (const task of tasks) {
    const [id, flat] = /^(.+)\.instance-[^.]+/.exec(task.id) ?? [];
    if (!id || !flat || task.ended || !moving.has(task.frameworkId)) continue;
    const instance = instances.get(id) ?? { service: flat.replaceAll("_", "/"), tasks: [] };
    instance.tasks.push(task);
    instances.set(id, instance);
  }
  return instances.values();
}

/** `own` are the tasks of the agent, and `others` the agents that could take them. */
export function planMoves(own: Task[], others: Agent[], frameworks: Framework[]): Move[] {
  const room = others
    .filter((agent) => agent.status[0] === "ok")
    .map((agent) => NEEDS.map((name) => (agent.total[name] ?? 0) - (agent.promised[name] ?? 0)));
  const moves = new Map<string, Move>();
  for (const { service, tasks } of instancesOf(own, frameworks)) {
    const move = moves.get(service) ?? { service };
    const needs = NEEDS.map((name) => tasks.reduce((total, task) => total + (task.resources[name] ?? 0), 0));
    const free = room.find((left) => needs.every((need, at) => need <= (left[at] ?? 0) + 1e-6));
    if (tasks.some((task) => task.persistent)) move.obstacle = "its persistent volume is on this agent";
    else if (!free) move.obstacle = "no other agent has room";
    else needs.forEach((need, at) => (free[at] = (free[at] ?? 0) - need));
    moves.set(service, move);
  }
  return [...moves.values()];
}
