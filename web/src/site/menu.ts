/** The menu of the gateway's site. Each section is loaded when one of its pages is opened or searched. */
import { may, maySomewhere, me } from "../ui/rights";
import type { Entry } from "../ui/section";

const site = () => import("./section");
const master = () => import("../master/section");
const marathon = () => import("../marathon/section");
const store = () => import("../store/section");
const map = () => import("../map/section");

const seesCluster = () => may("view");
const isAdmin = () => may("administer");
/** An open cluster has no users and no audit trail. */
const managesUsers = () => isAdmin() && me.value?.secure === true;
const seesServices = () => maySomewhere("service_read");

const group = (heading: string, entries: Entry[]) => entries.map((entry) => ({ ...entry, heading }));

export const MENU: Entry[] = [
  { path: "overview", title: "Overview", load: site },
  { path: "map", title: "Map", load: map, shown: () => maySomewhere("view") },
  ...group("Applications", [
    { path: "projects", title: "Projects", load: () => import("../projects/section"), shown: seesServices },
    { path: "services", title: "Services", load: marathon, shown: seesServices },
    { path: "jobs", title: "Jobs", load: () => import("../jobs/section"), shown: () => maySomewhere("job_read") },
    { path: "groups", title: "Groups", load: marathon, shown: seesServices },
    { path: "deployments", title: "Deployments", load: marathon, shown: seesServices },
    { path: "tasks", title: "Tasks", load: master, shown: () => maySomewhere("view") },
    { path: "volumes", title: "Volumes", load: () => import("../volumes/section"), shown: seesServices },
    { path: "names", title: "Names and balancer", load: () => import("../names/section"), shown: seesServices },
    { path: "packages", title: "Packages", load: () => import("../packages/section"), shown: seesServices },
  ]),
  ...group("Cluster", [
    { path: "agents", title: "Agents", load: master, shown: seesCluster },
    { path: "utilisation", title: "Utilisation", load: master, shown: seesCluster },
    { path: "maintenance", title: "Maintenance", load: master, shown: seesCluster },
    { path: "frameworks", title: "Frameworks", load: master, shown: seesCluster },
    { path: "roles", title: "Roles and quotas", load: master, shown: seesCluster },
  ]),
  ...group("Security", [
    {
      path: "secrets",
      title: "Secrets",
      load: () => import("../secrets/section"),
      shown: () => maySomewhere("secret_list"),
    },
    { path: "users", title: "Users", load: () => import("../users/section"), shown: managesUsers },
    { path: "audit", title: "Audit trail", load: () => import("../audit/section"), shown: managesUsers },
  ]),
  ...group("Platform", [
    { path: "store", title: "Store", load: store, shown: seesCluster },
    { path: "znodes", title: "Znodes", load: store, shown: isAdmin, below: "store" },
    { path: "daemons", title: "Daemons", load: site, shown: seesCluster },
    { path: "migrations", title: "Migrations", load: () => import("../migrate/section"), shown: seesCluster },
  ]),
];
