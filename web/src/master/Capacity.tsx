import { amount, percent, share } from "../ui/format";
import { Bar, Gauge, Pane } from "../ui/parts";
import type { Column } from "../ui/Table";
import type { Capacity as Figures, Scalars } from "./wire";

export const RESOURCES = { cpus: "CPU", mem: "Memory", disk: "Disk", gpus: "GPU" };

function Gauges({ held, total, kind = "" }: { held: Scalars; total: Scalars; kind?: string }) {
  return Object.entries(RESOURCES).map(([name, title]) => {
    const [some, all] = [held[name] ?? 0, total[name] ?? 0];
    const value = (
      <>
        <b>{percent(share(some, all))}</b>, {amount(name, some)} of {amount(name, all)}
      </>
    );
    return all > 0 && <Gauge label={`${title}${kind}`} value={value} share={some / all} />;
  });
}

export const Capacity = ({ of }: { of: Figures }) => (
  <Pane title="Capacity" aside="allocated to tasks">
    <Gauges held={of.promised} total={of.total} />
    <Gauges held={of.slackTaken} total={of.slack} kind=", revocable" />
  </Pane>
);

/** Columns for CPU and memory, with a bar where `limit` has a bound. */
export function resourceColumns<Row>(held: (row: Row) => Scalars, limit?: (row: Row) => Scalars): Column<Row>[] {
  return (["cpus", "mem"] as const).map((name) => ({
    title: RESOURCES[name],
    wide: true,
    width: limit && { cpus: 15, mem: 20 }[name],
    value: (row) => held(row)[name] ?? 0,
    cell(row) {
      const [part, whole] = [held(row)[name] ?? 0, limit?.(row)[name]];
      if (whole === undefined) return amount(name, part);
      return (
        <>
          <Bar share={share(part, whole)} />
          {amount(name, part)} of {amount(name, whole)}
        </>
      );
    },
  }));
}
