/** The cores and memory that an app's instances really use, as their agents measure them. */
import { useRef } from "preact/hooks";
import { cpusBetween } from "../master/usage";
import type { ExecutorStatistics, Statistics } from "../master/wire";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { agentUrl } from "../ui/Output";
import type { Instance } from "./wire";

const AGENTS_ASKED = 20;
const POLL_MS = 3000;

/** Memory is in MiB. The cores are known from the second measurement on. */
export interface Use {
  cpus?: number;
  mem: number;
}

/** Returns the use of each instance by its id. An instance whose agent was not asked, or did not answer, is missing. */
export function useRealUse(appId: string, instances: Instance[]): Map<string, Use> {
  const latest = useRef(instances);
  const before = useRef(new Map<string, Statistics>());
  latest.current = instances;

  async function measure() {
    const ids = new Set(latest.current.map(({ id }) => id));
    const running = latest.current.filter(({ state }) => state === "TASK_RUNNING");
    const agents = [...new Set(running.map(({ slaveId }) => slaveId))].slice(0, AGENTS_ASKED);
    const answers = await Promise.allSettled(
      agents.map((agent) => get<ExecutorStatistics[]>(`${agentUrl("../", agent)}/monitor/statistics`)),
    );
    const samples = answers
      .flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []))
      .flatMap(({ executor_id: id, statistics }) => (ids.has(id) && statistics ? [[id, statistics] as const] : []));
    const earlier = before.current;
    before.current = new Map(samples);
    return new Map(
      samples.map(([id, now]) => {
        const old = earlier.get(id);
        return [id, { cpus: old && cpusBetween(old, now), mem: (now.mem_rss_bytes ?? 0) / 2 ** 20 }];
      }),
    );
  }

  return usePolled(appId, measure, POLL_MS).data ?? new Map<string, Use>();
}
