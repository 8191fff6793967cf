/** A figure's recent course, from zero and without axes. A gap in the data is a gap in the line. */
import type { Sample } from "./wire";

const WIDTH = 140;
const HEIGHT = 30;
const MARGIN = 3;
/** Samples come every 15 s, so this much time between two of them means that some are missing. */
const GAP_MS = 50_000;
const SPAN_MS_MIN = 60_000;

/** Draws `limit` as a dashed line if the figure comes near enough for both to be seen. */
export function Sparkline({ samples, limit = 0 }: { samples: Sample[]; limit?: number }) {
  const points = samples.map(({ date, value }) => ({ ms: Date.parse(date), value }));
  const last = points.at(-1);
  if (!last) return null;
  const span = Math.max(SPAN_MS_MIN, last.ms - (points[0] ?? last).ms);
  const highest = Math.max(...points.map(({ value }) => value));
  const limited = limit >= highest && highest > limit / 10;
  const top = limited ? limit : highest * 1.2 || 1;
  const x = (ms: number) => ((WIDTH - MARGIN) * (1 - (last.ms - ms) / span)).toFixed(1);
  const y = (value: number) => (HEIGHT - 1 - (Math.max(value, 0) / top) * (HEIGHT - MARGIN)).toFixed(1);

  const runs: (typeof points)[] = [];
  points.forEach((point, i) => {
    if (point.ms - (points[i - 1]?.ms ?? -Infinity) > GAP_MS) runs.push([]);
    runs.at(-1)?.push(point);
  });
  const line = (run: typeof points) => `M${run.map(({ ms, value }) => `${x(ms)} ${y(value)}`).join("L")}`;
  const area = (run: typeof points) => `${line(run)}V${HEIGHT}H${x((run[0] ?? last).ms)}z`;
  return (
    <svg class="sparkline" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} aria-hidden>
      <path class="area" d={runs.map(area).join("")} />
      <path d={runs.map(line).join("")} />
      {limited && <path class="limit" d={`M0 ${y(limit)}H${WIDTH}`} />}
      <circle cx={x(last.ms)} cy={y(last.value)} r="2.4" />
    </svg>
  );
}
