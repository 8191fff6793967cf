import { computed } from "@preact/signals";
import { Change } from "../ui/Change";
import { Difference } from "../ui/Difference";
import { byName, count, number, size } from "../ui/format";
import { get, send } from "../ui/http";
import { projectHref } from "../ui/links";
import { Head } from "../ui/parts";
import { may } from "../ui/rights";
import { link } from "../ui/route";
import type { Schema } from "../ui/schema";
import { hasPage } from "../ui/section";
import { type Column, Table } from "../ui/Table";
import { api, apps, shortName, working } from "./store";
import type { App, Pod } from "./wire";
import { workCell } from "./words";

interface Group {
  name: string;
  members: App[];
}

/** Each group that has a service in it or below it. */
export const groups = computed(() => {
  const all = new Map<string, Group>();
  for (const app of apps.value) {
    const parts = shortName(app.id).split("/");
    for (let depth = 1; depth < parts.length; depth++) {
      const name = parts.slice(0, depth).join("/");
      if (!all.has(name)) all.set(name, { name, members: [] });
      all.get(name)?.members.push(app);
    }
  }
  return [...all.values()].sort((a, b) => byName(a.name, b.name));
});

const total = (of: (app: App) => number) => (group: Group) => group.members.reduce((sum, app) => sum + of(app), 0);
const instances = total((app) => app.instances);
const cpus = total((app) => app.cpus * app.instances);
const mem = total((app) => app.mem * app.instances);

interface StoredGroup {
  version: string;
  apps?: App[];
  pods?: (Pod["spec"] & { id: string })[];
  groups?: StoredGroup[];
}

interface Scaling {
  scaleBy: number;
  instances: Record<string, number>;
}

/** Keeps 10 times 1.1 from being rounded up to 12. */
const ROUNDING = 1e-9;

const FACTOR: Schema = {
  required: ["scaleBy"],
  properties: { scaleBy: { type: "number", title: "Multiply the instances by", minimum: 0 } },
};

const sizesIn = ({ apps = [], pods = [], groups = [] }: StoredGroup): [string, number][] => [
  ...apps.map((app): [string, number] => [shortName(app.id), app.instances]),
  ...pods.map((pod): [string, number] => [shortName(pod.id), pod.scaling?.instances ?? 1]),
  ...groups.flatMap(sizesIn),
];

function Scale({ group }: { group: Group }) {
  const url = api("groups", group.name);
  async function start() {
    const stored = await get<StoredGroup>(url);
    const before = { scaleBy: 1, instances: Object.fromEntries(sizesIn(stored)) };
    return { before, after: { ...before, scaleBy: 2 }, version: stored.version };
  }
  function review({ scaleBy, instances }: Scaling) {
    const scaled = Object.entries(instances).map(
      ([name, n]) => [name, Math.max(0, Math.ceil(n * scaleBy - ROUNDING))] as const,
    );
    return <Difference before={{ instances }} after={{ instances: Object.fromEntries(scaled) }} />;
  }
  return may("service_update", group.name) ? (
    <Change<Scaling>
      label="Scale"
      confirm={`Scale ${group.name}`}
      schema={FACTOR}
      start={start}
      review={review}
      run={({ scaleBy }, { version }) => send("PUT", `${url}?ifVersion=${version}`, { scaleBy })}
    />
  ) : null;
}

/** A project has a page of its own, and any other group leads to its services. */
const hrefOf = ({ name, members }: Group) =>
  hasPage(projectHref(name)) && members.some(({ labels }) => labels?.PADDOCK_PROJECT === `/${name}`)
    ? projectHref(name)
    : `${link("services")}?${new URLSearchParams({ services: `service:${name}/` })}`;

const COLUMNS: Column<Group>[] = [
  {
    title: "Group",
    value: ({ name }) => name,
    cell: (group) => <a href={hrefOf(group)}>{group.name}</a>,
  },
  { title: "Services", wide: true, value: ({ members }) => members.length },
  {
    title: "Work",
    value: total(working),
    cell: (group) => workCell(total(working)(group), instances(group)),
  },
  { title: "CPU", wide: true, value: cpus, cell: (group) => number(cpus(group)) },
  { title: "Memory", wide: true, value: mem, cell: (group) => size(mem(group)) },
  { title: "Size", value: instances, cell: (group) => <Scale group={group} /> },
];

export const Groups = () => (
  <>
    <Head say={`${count(groups.value.length, "group holds", "groups hold")} services.`} />
    <Table
      title="Groups"
      rows={groups.value}
      rowKey={({ name }) => name}
      columns={COLUMNS}
      empty={
        <>
          A service with the id <code>shop/web</code> is in the group <code>shop</code>.
        </>
      }
    />
  </>
);
