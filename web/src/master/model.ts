/** The master's rows as the views use them. No requests and no views here. */
import { words } from "../ui/format";
import type { State, Status } from "../ui/state";
import type * as wire from "./wire";

export interface Agent extends wire.Agent {
  status: Status;
  zone: string;
  attributes: Record<string, string>;
}

const AGENT_STATES: Partial<Record<string, State>> = { active: "ok", disconnected: "warn", lost: "bad" };

export function agentOf({ attributes = {}, ...row }: wire.Agent): Agent {
  const status = [AGENT_STATES[row.word] ?? "plan", row.word] as const;
  return { ...row, attributes, status, zone: row.zone ?? attributes.zone ?? "" };
}

const FRAMEWORK_STATES: Partial<Record<string, State>> = { active: "ok", disconnected: "warn", completed: "done" };

export const frameworkStatus = ({ word }: wire.Framework): Status => [FRAMEWORK_STATES[word] ?? "plan", word];

const TASK_STATES: Partial<Record<string, State>> = {
  TASK_STAGING: "move",
  TASK_STARTING: "move",
  TASK_RUNNING: "ok",
  TASK_KILLING: "move",
  TASK_UNREACHABLE: "off",
  TASK_UNKNOWN: "off",
  TASK_FINISHED: "done",
  TASK_GONE_BY_OPERATOR: "plan",
};

/** Returns the status of one step in a task's history. The master judges the task's present state (master/views/brief.c). */
export function stepStatus({ state, healthy, reason }: wire.TaskStatus): Status {
  if (state === "TASK_KILLED" && reason === "REASON_CONTAINER_PREEMPTED") return ["plan", "evicted"];
  if (state === "TASK_KILLED") return [healthy === false ? "bad" : "plan", "killed"];
  if (state === "TASK_RUNNING" && healthy === false) return ["warn", "unhealthy"];
  return [TASK_STATES[state] ?? "bad", words(state)];
}

export function sum(all: wire.Scalars[]): wire.Scalars {
  const total: wire.Scalars = {};
  for (const scalars of all) for (const name in scalars) total[name] = (total[name] ?? 0) + (scalars[name] ?? 0);
  return total;
}

/** Returns the ids of the task's container from the outermost on, or nothing if the task has not had one. */
export function containerOf({ statuses = [] }: wire.TaskDetails): string[] {
  const levels: string[] = [];
  const newest = statuses
    .map((status) => status.container_status?.container_id)
    .filter(Boolean)
    .at(-1);
  for (let id = newest; id; id = id.parent) levels.unshift(id.value);
  return levels;
}
