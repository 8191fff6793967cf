/** The address holds the whole view: #/map?view=containers&q=cpu>80&node=ID. Defaults are left out. */
import type { Grouping } from "./groups";
import { GROUP_KEYS, type Metric, METRICS, shortId } from "./model";
import type { Layout } from "./places";

/** The options of Scope's views. They go to the app as they are. */
const OPTIONS = ["system", "stopped", "pseudo", "unconnected", "namespace"];

/** The parameters in which ui/Table.tsx keeps the order of the two tables. */
const ORDERS = ["nodes-by", "links-by"];
const FIRST_VIEW = "services";

export interface Address {
  view: string;
  options: Record<string, string>;
  q: string;
  /** "" lets the page choose by the size of the map. So does an empty `group`. */
  layout: Layout | "table" | "";
  group: Grouping | "";
  open: string[];
  orders: Record<string, string>;
  metric: Metric;
  /** The chosen node. With `to`, the link from this node to that one is chosen. */
  node: string;
  to: string;
  /** The moment that is shown, in milliseconds since 1970; 0 is now. */
  at: number;
  /** The moment with which it is compared, or 0. */
  compare: number;
  /** See printCamera. "" shows the whole map. */
  camera: string;
}

const oneOf = <T extends string>(allowed: readonly T[], text: string | null) => allowed.find((each) => each === text);
const timeOf = (text: string | null) => Date.parse(text?.replace(/ (?=\d\d:\d\d$)/, "+") ?? "") || 0;
export const timestamp = (ms: number) => (ms ? new Date(ms).toISOString().replace(".000", "") : "");

/** Takes the default for every value that it does not understand, because people edit addresses by hand. */
export const parseAddress = (query: URLSearchParams): Address => ({
  view: query.get("view") || FIRST_VIEW,
  options: Object.fromEntries([...query].filter(([name]) => OPTIONS.includes(name))),
  q: query.get("q") ?? "",
  layout: oneOf(["flow", "force", "table"], query.get("layout")) ?? "",
  group: oneOf([...GROUP_KEYS, "name", "none"], query.get("group")) ?? "",
  open: query.getAll("open"),
  orders: Object.fromEntries([...query].filter(([name]) => ORDERS.includes(name))),
  metric: oneOf(Object.keys(METRICS) as Metric[], query.get("metric")) ?? "cpu",
  node: shortId(query.get("node") ?? ""),
  to: shortId(query.get("to") ?? ""),
  at: timeOf(query.get("at")),
  compare: timeOf(query.get("compare")),
  camera: query.get("camera") ?? "",
});

export function printAddress({ view, options, orders, open, metric, at, compare, ...plain }: Address): string {
  const entries = [
    ...Object.entries({
      view: view === FIRST_VIEW ? "" : view,
      ...plain,
      ...options,
      ...orders,
      metric: metric === "cpu" ? "" : metric,
    }),
    ...open.map((id) => ["open", id]),
    ["at", timestamp(at)],
    ["compare", timestamp(compare)],
  ];
  return String(new URLSearchParams(entries.filter(([, value]) => value)));
}

/** Applies a change, and forgets what the change makes meaningless. */
export function changed(before: Address, change: Partial<Address>): Address {
  const differs = (name: keyof Address) => name in change && change[name] !== before[name];
  const forgotten: Partial<Address> = {
    ...(differs("view") && { node: "", to: "", options: {}, group: "" }),
    ...((differs("view") || differs("group")) && { open: [] }),
    ...((["view", "group", "layout", "q"] as const).some(differs) && { camera: "" }),
    ...("node" in change && { to: "" }),
  };
  return { ...before, ...forgotten, ...change };
}

/** Returns the query with which the app is asked for the view. */
export function requestOf({ view, options, q, at }: Address): string {
  return String(
    new URLSearchParams(Object.entries({ view, ...options, q, timestamp: timestamp(at) }).filter(([, v]) => v)),
  );
}
