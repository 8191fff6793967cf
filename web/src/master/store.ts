/** The connection to the master, and the signals that the views read. */
import { computed, signal } from "@preact/signals";
import { byName } from "../ui/format";
import { get, send } from "../ui/http";
import { heard, poll } from "../ui/live";
import { apiUrl, socketUrl } from "../ui/place";
import { link } from "../ui/route";
import { Model, type Task } from "./model";
import type * as wire from "./wire";

const DRAW_EVERY_MS = 250;

const model = new Model();
let changed = false;
let socket: WebSocket | undefined;
let subscribed = false;

/** A new wrapper for each drawing, so that what reads it is drawn again. */
export const cluster = signal({ model, ready: false });
export const clusterName = signal("");
export const unreachableCount = signal(0);

export const tasks = computed(() => [...cluster.value.model.tasks.values()].reverse());
export const liveTasks = computed(() => tasks.value.filter((task) => !task.ended));
export const agents = computed(() => [...cluster.value.model.agents.values()].sort((a, b) => byName(a.name, b.name)));
export const frameworks = computed(() => [...cluster.value.model.frameworks.values()].reverse());

export const agentName = (id: string) => model.agents.get(id)?.name ?? id;
export const frameworkName = (id: string) => model.frameworks.get(id)?.info.name ?? id;
export const taskLink = (task: Task) => link("tasks", task.raw.framework_id.value, task.id);

export const operator = <T>(type: string, fields?: object) =>
  send<T>("POST", apiUrl("master", "api/v1"), { type, [type.toLowerCase()]: fields });

function draw(): void {
  if (!changed || !subscribed || document.hidden) return;
  changed = false;
  cluster.value = { model, ready: true };
}

function subscribe(): void {
  socket = new WebSocket(socketUrl("master", "paddock/events"));
  socket.onmessage = ({ data }: MessageEvent<string>) => {
    const event = JSON.parse(data) as wire.Event;
    model.apply(event);
    changed = subscribed = true;
    if (!event.subscribed) return;
    heard();
    draw();
  };
  socket.onclose = () => {
    socket = undefined;
    subscribed = false;
  };
}

/** A page may only talk to its own origin, so on a standby it moves to the leader. */
async function goToLeader(): Promise<void> {
  const answer = await fetch("redirect", { redirect: "manual" });
  if (answer.type === "opaqueredirect") location.replace(`redirect${location.hash}`);
}

async function checkMaster(): Promise<void> {
  const metrics = await get<wire.Scalars>(apiUrl("master", "metrics/snapshot"));
  if (!metrics["master/elected"]) return goToLeader();
  unreachableCount.value = metrics["master/slaves_unreachable"] ?? 0;
  if (!socket) subscribe();
  if (subscribed) heard();
}

async function readAgents(): Promise<void> {
  if (!subscribed) return;
  model.setAgents((await operator<{ get_agents: wire.Agents }>("GET_AGENTS")).get_agents);
  changed = true;
}

export function connect(): () => void {
  const stops = [poll(checkMaster), poll(readAgents)];
  const timer = setInterval(draw, DRAW_EVERY_MS);
  get<{ flags: { cluster?: string } }>(apiUrl("master", "flags")).then(
    ({ flags }) => (clusterName.value = flags.cluster ?? ""),
    () => undefined, // the reader may not be allowed to see flags
  );
  return () => {
    stops.forEach((stop) => stop());
    clearInterval(timer);
    socket?.close();
  };
}
