/** A figure over time, drawn from zero and without axes. Its numbers belong beside it. */

const [WIDTH, HEIGHT, MARGIN] = [300, 56, 2];

interface SparkProps {
  label: string;
  /** The oldest comes first. */
  points: { ms: number; value: number }[];
  /** It is drawn as a dashed line. */
  limit?: number;
  /** Points that lie further apart are not joined. */
  gapMs?: number;
}

export function Spark({ label, points, limit = 0, gapMs = Infinity }: SparkProps) {
  const [from, to] = [points[0]?.ms ?? 0, points.at(-1)?.ms ?? 0];
  const top = Math.max(limit, ...points.map(({ value }) => value)) || 1;
  const x = (ms: number) => (to > from ? MARGIN + ((ms - from) / (to - from)) * (WIDTH - 2 * MARGIN) : WIDTH - MARGIN);
  const y = (value: number) => HEIGHT - MARGIN - (value / top) * (HEIGHT - 2 * MARGIN);
  const runs: string[][] = [];
  points.forEach(({ ms, value }, at) => {
    if (at === 0 || ms - (points[at - 1]?.ms ?? ms) > gapMs) runs.push([]);
    runs.at(-1)?.push(`${x(ms).toFixed(1)} ${y(value).toFixed(1)}`);
  });
  // "h0" gives a point without neighbours a line of no length, which the round cap shows as a dot.
  const line = runs.map((run) => `M${run.join("L")}h0`);
  const area = runs.map((run) => `M${run.join("L")}V${y(0)}H${run[0]?.split(" ")[0]}z`);
  return (
    <svg class="spark" viewBox={`0 0 ${WIDTH} ${HEIGHT}`} preserveAspectRatio="none" role="img" aria-label={label}>
      <path class="ground" d={`M0 ${y(0)}H${WIDTH}`} />
      {limit > 0 && <path class="limit" d={`M0 ${y(limit)}H${WIDTH}`} />}
      <path class="area" d={area.join("")} />
      <path d={line.join("")} />
    </svg>
  );
}
