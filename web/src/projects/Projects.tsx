import { count } from "../ui/format";
import { projectHref } from "../ui/links";
import { Marked } from "../ui/Mark";
import { serviceName } from "../ui/names";
import { Blocks, Head } from "../ui/parts";
import { isTrouble, type State } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import { contentsOf, type Project } from "./model";
import { projects } from "./store";

function MemberBlocks({ members }: Project) {
  const counts: Partial<Record<State, number>> = {};
  for (const [state] of members.map(({ status }) => status)) counts[state] = (counts[state] ?? 0) + 1;
  return <Blocks counts={counts} />;
}

const COLUMNS: Column<Project>[] = [
  {
    title: "Project",
    width: 55,
    value: ({ id }) => serviceName(id),
    cell: ({ id }) => (
      <a href={projectHref(id)} title={serviceName(id)}>
        {serviceName(id)}
      </a>
    ),
  },
  { title: "State", value: ({ status }) => status[1], cell: ({ status }) => <Marked status={status} /> },
  { title: "Contents", wide: true, value: contentsOf },
  { title: "Health", wide: true, value: ({ members }) => members.length, cell: MemberBlocks },
];

function sentence(all: Project[]): string {
  const troubled = all.filter(({ status }) => isTrouble(status)).length;
  if (all.length === 0) return "There is no project yet.";
  const look = troubled > 0 ? count(troubled, "needs", "need") : "None needs";
  return `There ${all.length === 1 ? "is" : "are"} ${count(all.length, "project")}. ${look} a look.`;
}

export const Projects = () => (
  <>
    <Head say={sentence(projects.value)} />
    <Table
      brief
      title="Projects"
      rows={projects.value}
      rowKey={({ id }) => id}
      columns={COLUMNS}
      empty={
        <>
          <code>paddock apply compose.yaml</code> makes one of the services, jobs and volumes of a Compose file.
        </>
      }
    />
  </>
);
