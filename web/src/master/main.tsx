/** The master's site. */
import { link, webAddress } from "../ui/route";
import { mount } from "../ui/Shell";
import { isTrouble, type Status } from "../ui/state";
import { AgentPage, Agents } from "./Agents";
import { FrameworkPage, Frameworks, subscribed } from "./Frameworks";
import { Maintenance } from "./Maintenance";
import { Overview } from "./Overview";
import { Roles } from "./Roles";
import { agents, cluster, clusterName, connect, liveTasks, taskLink } from "./store";
import { TaskPage, Tasks } from "./Tasks";
import { Utilisation } from "./Utilisation";

const badge = (list: { readonly value: { status: Status }[] }) => ({
  count: () => list.value.length,
  trouble: () => list.value.some(({ status }) => isTrouble(status)),
});

connect();
mount({
  name: () => clusterName.value,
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
  targets: () => [
    ...agents.value.map(({ id, name }) => ({ kind: "agent", name, href: link("agents", id) })),
    ...subscribed.value.map(({ id, info }) => ({ kind: "framework", name: info.name, href: link("frameworks", id) })),
    ...liveTasks.value.map((task) => ({ kind: "task", name: task.id, href: taskLink(task) })),
  ],
  neighbours: () =>
    subscribed.value.flatMap(({ info }) => {
      const href = info.name === "marathon" && webAddress(info.webui_url);
      return href ? [{ kind: "site", name: "Services", href }] : [];
    }),
});
