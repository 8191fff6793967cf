/** The last hour of real use, of one container or of all tasks of an agent. The agent keeps the figures. */
import { amount, clock } from "../ui/format";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { agentUrl } from "../ui/Output";
import { Pane } from "../ui/parts";
import { Spark } from "../ui/Spark";
import { RESOURCES } from "./Capacity";
import type { History, Scalars } from "./wire";

const READ_EVERY_MS = 2000;
const GAP_STEPS = 3; // so many steps without a point break the line

export const UseCharts = ({ history, limits, reserved }: { history: History; limits: Scalars; reserved?: boolean }) =>
  (["cpus", "mem"] as const).map((name) => {
    const points = history.points.map(([time, cpus, mem]) => ({ ms: time * 1000, value: { cpus, mem }[name] }));
    const [last, limit] = [points.at(-1)?.value ?? 0, limits[name] ?? 0];
    return (
      <div>
        <p class="row">
          {RESOURCES[name]}
          <span class="end">
            <b>{amount(name, last)}</b> of {amount(name, limit)}
            {name === "cpus" && reserved && " reserved"}
          </span>
        </p>
        <Spark
          label={`${RESOURCES[name]} over time`}
          points={points}
          limit={limit}
          gapMs={history.step_ms * GAP_STEPS}
        />
      </div>
    );
  });

export function RealUse({ agentId, container, limits }: { agentId: string; container?: string; limits: Scalars }) {
  const query = container === undefined ? "" : `?container_id=${encodeURIComponent(container)}`;
  const url = `${agentUrl("", agentId)}/paddock/usage${query}`;
  const { data, error } = usePolled(url, () => get<History>(url), READ_EVERY_MS);
  const [first] = data?.points ?? [];
  return (
    <Pane title="Usage" aside={first && `since ${clock(first[0] * 1000)}`}>
      {data && first && <UseCharts history={data} limits={limits} />}
      {data && !first && <p class="dim">The agent is taking its first readings.</p>}
      {error && <p class="dim">The agent gives no figures: {error}</p>}
    </Pane>
  );
}
