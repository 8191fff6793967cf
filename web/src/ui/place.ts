/** Where the page runs: in the gateway's site, or on a daemon's own port. */

/** Returns the folder of web/src whose main.tsx was loaded. build.js writes it into index.html. */
export const siteName = typeof document === "undefined" ? "" : (document.documentElement.dataset.site ?? "");
export const inSite = siteName === "site";

/** The gateway's prefix for each daemon, and the way from the daemon's own pages to its root. */
const BASES = {
  gateway: { prefix: "", own: "../" },
  master: { prefix: "mesos/", own: "" },
  marathon: { prefix: "marathon/", own: "../" },
  jobs: { prefix: "service/metronome/", own: "../" },
  dns: { prefix: "mesos_dns/", own: "" },
  scope: { prefix: "scope/", own: "" },
  migrate: { prefix: "migrate/", own: "" },
};

export type Daemon = keyof typeof BASES;

/** Returns the relative URL of a daemon's route, which is given without its first slash: apiUrl("marathon", "v2/apps"). */
export const apiUrl = (daemon: Daemon, path: string) =>
  `${inSite ? `../${BASES[daemon].prefix}` : BASES[daemon].own}${path}`;

export const socketUrl = (daemon: Daemon, path: string) =>
  new URL(apiUrl(daemon, path), location.href.replace(/^http/, "ws")).href;
