/** The menu of the gateway's site. Each section is loaded when one of its pages is opened or searched. */
import { may, maySomewhere } from "../ui/rights";
import type { Entry } from "../ui/section";

const master = () => import("../master/section");
const marathon = () => import("../marathon/section");
const map = () => import("../map/section");

const seesCluster = () => may("view");
const seesServices = () => maySomewhere("service_read");

export const MENU: Entry[] = [
  { path: "overview", title: "Overview", load: master, shown: seesCluster },
  { path: "services", title: "Services", load: marathon, shown: seesServices },
  { path: "groups", title: "Groups", load: marathon, shown: seesServices },
  { path: "deployments", title: "Deployments", load: marathon, shown: seesServices },
  { path: "tasks", title: "Tasks", load: master, shown: () => maySomewhere("view") },

  { path: "agents", title: "Agents", load: master, shown: seesCluster, gap: true },
  { path: "frameworks", title: "Frameworks", load: master, shown: seesCluster },
  { path: "roles", title: "Roles and quotas", load: master, shown: seesCluster },
  { path: "map", title: "Map", load: map, shown: seesCluster },
  { path: "utilisation", title: "Utilisation", load: master, shown: seesCluster },
  { path: "maintenance", title: "Maintenance", load: master, shown: seesCluster },
];
