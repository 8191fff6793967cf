/** Real use, from two answers of an agent's /monitor/statistics. */
import { share } from "../ui/format";
import type { ExecutorStatistics, Scalars, Statistics } from "./wire";

const busySeconds = (sample: Statistics) => (sample.cpus_user_time_secs ?? 0) + (sample.cpus_system_time_secs ?? 0);
const keyOf = (executor: ExecutorStatistics) => `${executor.framework_id}/${executor.executor_id}`;

export const cpusBetween = (before: Statistics, after: Statistics) =>
  Math.max(0, share(busySeconds(after) - busySeconds(before), after.timestamp - before.timestamp));

/** The sum over an agent's executors, with memory in MiB. Without an earlier answer the cpus are not known. */
export function usageBetween(before: ExecutorStatistics[] | undefined, after: ExecutorStatistics[]): Scalars {
  const earlier = new Map(before?.map((executor) => [keyOf(executor), executor.statistics]));
  let [cpus, mem] = [0, 0];
  for (const executor of after) {
    const [old, now] = [earlier.get(keyOf(executor)), executor.statistics];
    if (old && now) cpus += cpusBetween(old, now);
    mem += (now?.mem_rss_bytes ?? 0) / 2 ** 20;
  }
  return { cpus: before && cpus, mem };
}
