/** The app's views, and what the page calls them. */

interface View {
  title: string;
  /** The words for one node and for several. */
  one: string;
  many: string;
  /** The view under whose tab this one is offered. */
  tab?: string;
}

export const VIEWS: Record<string, View> = {
  services: { title: "Services", one: "service", many: "services" },
  containers: { title: "Containers", one: "container", many: "containers" },
  processes: { title: "Processes", one: "process", many: "processes" },
  pods: { title: "Pods", one: "pod", many: "pods" },
  hosts: { title: "Hosts", one: "host", many: "hosts" },
  tasks: { title: "Tasks", one: "task", many: "tasks", tab: "services" },
  frameworks: { title: "Frameworks", one: "framework", many: "frameworks", tab: "services" },
  "containers-by-image": { title: "Images", one: "image", many: "images", tab: "containers" },
  "containers-by-hostname": { title: "Host names", one: "host name", many: "host names", tab: "containers" },
  "processes-by-name": { title: "Programs", one: "program", many: "programs", tab: "processes" },
  "kube-controllers": { title: "Controllers", one: "controller", many: "controllers", tab: "pods" },
};

export const TABS = Object.keys(VIEWS).filter((view) => !VIEWS[view]?.tab);

export const viewOf = (view: string): View =>
  (Object.hasOwn(VIEWS, view) && VIEWS[view]) || { title: view, one: "node", many: "nodes" };
