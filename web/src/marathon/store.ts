/** The scheduler's state, and the signals that the views read. The site is served at /ui/. */
import { batch, signal } from "@preact/signals";
import { byName } from "../ui/format";
import { get } from "../ui/http";
import { heard, poll } from "../ui/live";
import { apiUrl } from "../ui/place";
import { link } from "../ui/route";
import type { Status } from "../ui/state";
import type { App, Deployment, Info, Pod, Waiting } from "./wire";

const ENDED_KEPT = 20;

export const info = signal<Info | undefined>(undefined);
export const apps = signal<App[]>([]);
export const pods = signal<Pod[]>([]);
export const deployments = signal<Deployment[]>([]);
/** Those that this page saw end, the latest first. */
export const ended = signal<Deployment[]>([]);
export const queue = signal(new Map<string | undefined, Waiting>());

export const api = (kind: string, id = "") =>
  [apiUrl("marathon", "v2"), kind, ...id.split("/").filter(Boolean).map(encodeURIComponent)].join("/");
export const appLink = (id: string) => link("services", ...id.split("/").filter(Boolean));
export const shortName = (id: string) => id.replace(/^\//, "");
/** The beginning of the UUID in a task's id tells a service's instances apart. */
export const instanceName = (taskId: string) => /([0-9a-f]{8})-[0-9a-f]{4}-/.exec(taskId)?.[1] ?? taskId;
export const working = (app: App) => (app.healthChecks?.length ? app.tasksHealthy : app.tasksRunning);

export function appStatus(app: App): Status {
  if (app.tasksUnhealthy > 0) return ["warn", "unhealthy"];
  if (queue.value.has(app.id)) return ["warn", "waiting"];
  if (app.deployments.length > 0) return ["move", "deploying"];
  if (working(app) < app.instances) return ["move", "starting"];
  return app.instances === 0 ? ["plan", "suspended"] : ["ok", "running"];
}

async function outcomes(current: Deployment[]): Promise<Deployment[]> {
  const over = deployments.value.filter(({ id }) => !current.some((each) => each.id === id)).slice(0, ENDED_KEPT);
  const answers = await Promise.allSettled(over.map(({ id }) => get<Deployment>(api("deployments", id))));
  return answers.flatMap((answer) => (answer.status === "fulfilled" ? [answer.value] : []));
}

async function readAll(): Promise<void> {
  const [about, appList, podList, current, waiting] = await Promise.all([
    get<Info>(api("info")),
    get<{ apps: App[] }>(`${api("apps")}?embed=apps.counts&embed=apps.deployments`),
    get<Pod[]>(`${api("pods")}/::status`),
    get<Deployment[]>(`${api("deployments")}?embed=deployments.status`),
    get<{ queue: Waiting[] }>(api("queue")),
  ]);
  const over = await outcomes(current);
  batch(() => {
    info.value = about;
    apps.value = appList.apps.sort((a, b) => byName(a.id, b.id));
    pods.value = podList;
    deployments.value = current;
    ended.value = [...over, ...ended.value].slice(0, ENDED_KEPT);
    queue.value = new Map(waiting.queue.filter(({ count }) => count > 0).map((entry) => [entry.app?.id, entry]));
    heard();
  });
}

export const connect = () => poll(readAll);
