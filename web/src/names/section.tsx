/** The page of the DNS names of tasks, and of the addresses that the balancer serves. */
import { byName, count } from "../ui/format";
import { get } from "../ui/http";
import { OwnerLink, ServiceLink } from "../ui/links";
import { usePolled } from "../ui/live";
import { Head, Loading, Note, Pane } from "../ui/parts";
import { apiUrl } from "../ui/place";
import type { Section } from "../ui/section";
import { type Column, Table } from "../ui/Table";
import { addressOf, type Entry, isLoopback, KINDS, readEntries } from "./entries";

const POLL_MS = 5000;

interface Name {
  name: string;
  type: string;
  answers: Set<string>;
  taskId: string;
}

interface Enumeration {
  frameworks: { tasks: { id: string; records: { name: string; host: string; rtype: string }[] }[] }[];
}

/** The DNS server lists the records task by task, and the page has one row for each name and type. */
async function readNames(): Promise<Name[]> {
  const { frameworks } = await get<Enumeration>(apiUrl("dns", "v1/enumerate"));
  const names = new Map<string, Name>();
  for (const task of frameworks.flatMap(({ tasks }) => tasks))
    for (const { name, host, rtype } of task.records) {
      const key = `${name} ${rtype}`;
      if (!names.has(key))
        names.set(key, { name: name.replace(/\.$/, ""), type: rtype, answers: new Set(), taskId: task.id });
      names.get(key)?.answers.add(host);
    }
  return [...names.values()].sort((a, b) => byName(a.type, b.type) || a.name.length - b.name.length);
}

const ENTRY_COLUMNS: Column<Entry>[] = [
  { title: "Service", value: ({ app }) => app.slice(1), cell: ({ app }) => <ServiceLink id={app} /> },
  { title: "Address", value: addressOf, cell: (entry) => <code title={addressOf(entry)}>{addressOf(entry)}</code> },
  {
    title: "Kind",
    wide: true,
    value: (entry) => (isLoopback(entry) ? "Only on the balancer's machine" : KINDS[entry.kind]),
  },
  { title: "Tasks", wide: true, value: ({ servers }) => servers },
];

const NAME_COLUMNS: Column<Name>[] = [
  { title: "Name", value: ({ name }) => name, cell: ({ name }) => <code title={name}>{name}</code> },
  { title: "Answers", value: ({ answers }) => [...answers].join(", ") },
  { title: "Type", wide: true, value: ({ type }) => type },
  { title: "Owner", wide: true, value: ({ taskId }) => taskId, cell: ({ taskId }) => <OwnerLink taskId={taskId} /> },
];

const Silent = ({ title, error }: { title: string; error: string }) => (
  <Pane title={title}>
    <Note state="bad">{error}</Note>
  </Pane>
);

function Names() {
  const names = usePolled("names", readNames, POLL_MS);
  const balancer = usePolled("entries", readEntries, POLL_MS);
  if (!(names.data ?? names.error) || !(balancer.data ?? balancer.error)) return <Loading />;
  const { entries = [], problems = [] } = balancer.data ?? {};
  const services = new Set(entries.map(({ app }) => app)).size;
  const sentences = [
    names.error ? "No DNS server answers." : `DNS has ${count(names.data?.length ?? 0, "name")} for tasks.`,
    balancer.error
      ? "No balancer answers."
      : `The balancer serves ${services ? count(services, "service") : "no service"}.`,
    !balancer.error && problems.length > 0 ? `It has left out ${count(problems.length, "setting")}.` : "",
  ];
  return (
    <>
      <Head say={sentences.join(" ").trim()} />
      {!balancer.error && problems.map((problem) => <Note state="warn">{problem}.</Note>)}
      {balancer.error ? (
        <Silent title="Balancer" error={balancer.error} />
      ) : (
        <Table
          title="Balancer"
          rows={entries}
          rowKey={(entry) => `${entry.app} ${addressOf(entry)}`}
          columns={ENTRY_COLUMNS}
          empty={
            <>
              The balancer serves the healthy tasks of each service whose label <code>HAPROXY_GROUP</code> names its
              group.
            </>
          }
        />
      )}
      {names.error ? (
        <Silent title="Names" error={names.error} />
      ) : (
        <Table
          title="Names"
          rows={names.data ?? []}
          rowKey={({ name, type }) => `${name} ${type}`}
          columns={NAME_COLUMNS}
          chips={{ Addresses: "type:a", Ports: "type:srv" }}
          empty="Each running task gets a name, such as web.shop.marathon.mesos."
        />
      )}
    </>
  );
}

export const section: Section = { pages: [{ path: "names", title: "Names and balancer", List: Names }] };
