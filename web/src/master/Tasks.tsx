/** Lists of tasks. The master filters and sorts them, and the page holds one part at a time. */
import { useRef } from "preact/hooks";
import { count } from "../ui/format";
import { get } from "../ui/http";
import { AgentLink, taskHref } from "../ui/links";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { taskName } from "../ui/names";
import { Age, Head, Note } from "../ui/parts";
import { type Column, PAGE_ROWS, Table, tableView } from "../ui/Table";
import { resourceColumns } from "./Capacity";
import { NO_TASKS, tasksSentence } from "./sentences";
import { operator, outlineUrl, QUICK_MS, QUICK_REST_FACTOR, summary } from "./store";
import type { Task, TaskPage } from "./wire";

const TITLE = "Tasks";

/** Nobody acknowledges the end of a detached task, so its framework has to go with it. */
export async function releaseDetached(ending: Task[]): Promise<void> {
  for (const { detached, frameworkId } of ending)
    if (detached) await operator("TEARDOWN", { framework_id: { value: frameworkId } });
}

/** The titles are the names of the master's columns. */
const COLUMNS: Column<Task>[] = [
  {
    title: "Task",
    value: (task) => task.id,
    cell: ({ id, name, frameworkId }) => (
      <a href={taskHref(id, frameworkId)} title={id}>
        {taskName(id, name || id)}
      </a>
    ),
  },
  { title: "State", value: (task) => task.word, cell: ({ mark, word }) => <Marked status={[mark, word]} /> },
  {
    title: "Agent",
    wide: true,
    value: (task) => task.agent,
    cell: (task) => <AgentLink id={task.agentId} name={task.agent} />,
  },
  { title: "Framework", wide: true, value: (task) => task.framework },
  { title: "Role", wide: true, value: (task) => task.role },
  ...resourceColumns<Task>((task) => task.resources),
  { title: "Age", wide: true, value: (task) => -task.started, cell: (task) => <Age ms={task.started} /> },
];

/** Returns the latest answer. It stays while the answer to another filter is on its way. */
function useTaskPage(scope: Record<string, string>) {
  const { query, order, offset } = tableView(TITLE);
  const url = outlineUrl("tasks", { ...scope, q: query, order, offset, limit: PAGE_ROWS });
  const { data, error } = usePolled(url, () => get<TaskPage>(url), QUICK_MS, QUICK_REST_FACTOR);
  const last = useRef<(TaskPage & { url: string }) | undefined>(undefined);
  if (data) last.current = { ...data, url };
  return { page: last.current, error };
}

/** `without` is the column that the page around the table makes needless. */
const TaskRows = ({ page, error, without }: ReturnType<typeof useTaskPage> & { without?: string }) => (
  <>
    {error && <Note state="bad">The tasks cannot be read: {error}</Note>}
    {page && (
      <Table
        title={TITLE}
        rows={page.tasks}
        paged={{ total: page.live + page.ended, matched: page.matched, view: page.url }}
        rowKey={(task) => `${task.frameworkId}/${task.id}/${task.started}`}
        columns={COLUMNS.filter(({ title }) => !without || (title !== without && title !== "Role"))}
        chips={{ Running: "state:running", Failed: "state:failed" }}
        empty={NO_TASKS}
      />
    )}
  </>
);

export const TaskTable = ({ scope, without }: { scope: Record<string, string>; without: string }) => (
  <TaskRows {...useTaskPage(scope)} without={without} />
);

export function Tasks() {
  const { page, error } = useTaskPage({});
  return (
    <>
      {summary.value && (
        <Head
          say={tasksSentence(summary.value.tasks)}
          more={page && `${page.ended > 0 ? count(page.ended, "has", "have") : "None has"} ended recently.`}
        />
      )}
      <TaskRows page={page} error={error} />
    </>
  );
}
