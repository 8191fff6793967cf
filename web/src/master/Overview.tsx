/** The overview of a master's own site, and the panes that the gateway's overview shares with it. */
import { count } from "../ui/format";
import { get } from "../ui/http";
import { taskHref } from "../ui/links";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { Columns, Head, Needs, Pane, Timeline } from "../ui/parts";
import { link } from "../ui/route";
import { Capacity } from "./Capacity";
import { Grid } from "./Grid";
import { agentsSentence, needsSentence, NO_AGENTS, tasksSentence } from "./sentences";
import { masterUrl, outlineUrl, QUICK_MS, summary, useAgents } from "./store";
import type { Changes, Verdict } from "./wire";

export function AgentsPane() {
  const agents = useAgents();
  const legend = (
    <>
      <Marked status={["plan", "draining"]} />
      <Marked status={["warn", "disconnected"]} />
      <Marked status={["bad", "lost"]} />
    </>
  );
  return (
    <Pane title="Agents" aside={legend}>
      {agents && (agents.length > 0 ? <Grid agents={agents} /> : <p>{NO_AGENTS}</p>)}
    </Pane>
  );
}

export function LastHour() {
  const { data } = usePolled("changes", () => get<Changes>(outlineUrl("changes")));
  const events = data?.changes.map((change) => ({
    ms: change.time,
    state: change.mark,
    text: (
      <>
        <a href={taskHref(change.id, change.frameworkId)}>{change.name}</a> {change.word}
        {change.count > 1 && `, ${count(change.count, "task")}`}
      </>
    ),
  }));
  return (
    <Pane title="Last hour" aside={<a href={link("tasks")}>All tasks</a>}>
      {events && (events.length > 0 ? <Timeline events={events} /> : <p>No task has started or ended.</p>)}
    </Pane>
  );
}

const hrefOf = ({ kind, id, frameworkId }: Verdict) =>
  kind === "task" ? taskHref(id, frameworkId) : link(`${kind}s`, id);

export function Overview() {
  const url = masterUrl("paddock/verdicts");
  const { data } = usePolled(url, () => get<{ verdicts: Verdict[]; more: number }>(url), QUICK_MS);
  const all = summary.value;
  if (!all || !data) return null;
  const needs = data.verdicts
    .map((verdict) => ({ ...verdict, href: hrefOf(verdict) }))
    .sort((a, b) => Number(b.state === "bad") - Number(a.state === "bad"));
  return (
    <>
      <Head
        say={`${agentsSentence(all.agents)} ${needsSentence(needs.length + data.more)}`}
        more={`${tasksSentence(all.tasks)} This master knows only agents and tasks; the gateway's site also checks services and the store.`}
      />
      <Needs needs={needs} more={data.more} />
      <Columns side={<Capacity of={all} />}>
        <AgentsPane />
        <LastHour />
      </Columns>
    </>
  );
}
