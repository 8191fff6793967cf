/** The pages of agents, tasks, frameworks and roles. */
import type { Section } from "../ui/section";
import { isTrouble, type Status } from "../ui/state";
import { AgentPage, Agents } from "./Agents";
import { FrameworkPage, Frameworks, subscribed } from "./Frameworks";
import { Maintenance } from "./Maintenance";
import { Overview } from "./Overview";
import { Roles } from "./Roles";
import { agents, cluster, connect, liveTasks } from "./store";
import { TaskPage, Tasks } from "./Tasks";
import { Utilisation } from "./Utilisation";

const badge = (list: { readonly value: { status: Status }[] }) => ({
  count: () => list.value.length,
  trouble: () => list.value.some(({ status }) => isTrouble(status)),
});

export const section: Section = {
  connect,
  ready: () => cluster.value.ready,
  pages: [
    { path: "overview", title: "Overview", List: Overview },
    { path: "agents", title: "Agents", List: Agents, Detail: AgentPage, ...badge(agents) },
    { path: "tasks", title: "Tasks", List: Tasks, Detail: TaskPage, ...badge(liveTasks) },
    { path: "frameworks", title: "Frameworks", List: Frameworks, Detail: FrameworkPage, ...badge(subscribed) },
    { path: "roles", title: "Roles and quotas", List: Roles },
    { path: "utilisation", title: "Utilisation", List: Utilisation },
    { path: "maintenance", title: "Maintenance", List: Maintenance },
  ],
};
