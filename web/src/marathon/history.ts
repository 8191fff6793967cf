/** Adds up the use of several instances over time. */
import type { History } from "../master/wire";

/** Agents measure at different moments, so each reading counts until the instance's next one. */
export function sumOf(histories: History[]): History {
  const step_ms = Math.max(0, ...histories.map((history) => history.step_ms));
  const readings = histories
    .flatMap(({ points }, instance) => points.map(([time, cpus, mem]) => ({ instance, time, cpus, mem })))
    .sort((a, b) => a.time - b.time);
  const latest = new Map<number, { cpus: number; mem: number }>();
  const steps = new Map<number, History["points"][number]>();
  const total = (name: "cpus" | "mem") => [...latest.values()].reduce((sum, each) => sum + each[name], 0);
  for (const reading of readings) {
    latest.set(reading.instance, reading);
    steps.set(Math.floor((reading.time * 1000) / step_ms), [reading.time, total("cpus"), total("mem")]);
  }
  return { step_ms, points: [...steps.values()] };
}
