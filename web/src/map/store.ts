/** The page's data. They follow the address: live over a WebSocket, or as they were at a moment of the past. */
import { computed, effect, signal, untracked } from "@preact/signals";
import { get, messageOf, Refusal } from "../ui/http";
import { heard, lastFailure, poll, retryDelay } from "../ui/live";
import { socketUrl } from "../ui/place";
import { route } from "../ui/route";
import { type Address, changed, parseAddress, printAddress, requestOf, timestamp } from "./address";
import { api, zone } from "./api";
import { Model, type Snapshot } from "./model";
import { PLATFORM, platformOf } from "./platform";
import type { About, Incidents, MapMessage } from "./wire";

/** A large map is drawn more rarely than a small one. */
const DRAW_EVERY_MS = { least: 250, perNode: 0.75, most: 2000 };
/** The app sends at least every 2 s, so a socket that is silent for this long is dead. */
const SILENCE_MS = 8000;
const RETRY_MS_MAX = 4000;
const ABOUT_EVERY_MS = 3000;

export const address = computed(() => parseAddress(route.value.query));
export const href = (change: Partial<Address>) =>
  `#/map?${printAddress(changed(address.value, change))}`.replace(/\?$/, "");

/** Goes to a changed address. With `replace`, the browser's Back button skips the present one. */
export function go(change: Partial<Address>, replace = false): void {
  history[replace ? "replaceState" : "pushState"](null, "", href(change));
  dispatchEvent(new HashChangeEvent("hashchange"));
}

export interface Shown extends Snapshot {
  view: string;
  at: number;
  /** It names the view, its options and the search, but not the time. */
  subject: string;
}

/** The latest data. They stay until those of a new address are there. */
export const shown = signal<Shown | undefined>(undefined);
/** The app's sentence if it refuses the address, as it does for a bad search or a moment that it has not kept. */
export const refusal = signal("");
export const about = signal<About | undefined>(undefined);
export const incidents = signal<Incidents | undefined>(undefined);
/** The nodes that the reader has selected, with their labels. */
export const picked = signal<ReadonlyMap<string, string>>(new Map());

const NONE = new Set<string>();
const foldsPlatform = computed(() => !address.value.q && !address.value.group && shown.value?.view === "services");
const shownNodes = computed(() => shown.value?.nodes ?? []);
const shownLinks = computed(() => shown.value?.links ?? []);
/** The ids of the platform's nodes. A search, another view or another grouping treats them like all others. */
export const platform = computed(() => (foldsPlatform.value ? platformOf(shownNodes.value, shownLinks.value) : NONE));
/** The same ids, unless the reader has opened the platform or chosen a part of it. */
export const folded = computed(() =>
  address.value.open.includes(PLATFORM) || platform.value.has(address.value.node) ? NONE : platform.value,
);

/** The past, saved views and options belong to the whole cluster, so a team has none of them. */
export const seesAll = computed(() => about.value !== undefined && about.value.role !== "team");

/** Whether the reader may select many nodes and change them. The past cannot be changed. */
export const mayAct = computed(() => seesAll.value && about.value?.role !== "viewer" && !address.value.at);

export function pick(nodes: { id: string; label: string }[]): void {
  const next = new Map(picked.value);
  const all = nodes.every(({ id }) => next.has(id));
  for (const { id, label } of nodes) void (all ? next.delete(id) : next.set(id, label));
  picked.value = next;
}

const isFinal = (failure: unknown) => failure instanceof Refusal && [400, 403, 404].includes(failure.status);

/** The app sends a large message as a binary frame of gzip. */
async function unpack(frame: string | Blob): Promise<MapMessage> {
  const text =
    typeof frame === "string"
      ? frame
      : await new Response(frame.stream().pipeThrough(new DecompressionStream("gzip"))).text();
  return JSON.parse(text) as MapMessage;
}

function follow(wanted: Address): () => void {
  const query = `${requestOf(wanted)}&compact=true`;
  const model = new Model();
  let socket: WebSocket | undefined;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let drawTimer: ReturnType<typeof setTimeout> | undefined;
  let drawAt = 0;
  let failures = 0;
  let stopped = false;

  function draw() {
    const snapshot = model.snapshot();
    drawTimer = undefined;
    if (stopped || !snapshot) return;
    const { least, perNode, most } = DRAW_EVERY_MS;
    drawAt = performance.now() + Math.min(most, Math.max(least, snapshot.nodes.length * perNode));
    shown.value = { ...snapshot, view: wanted.view, at: wanted.at, subject: requestOf({ ...wanted, at: 0 }) };
    refusal.value = lastFailure.value = "";
  }

  function take(message: MapMessage) {
    heard();
    model.apply(message);
    drawTimer ??= setTimeout(draw, drawAt - performance.now());
  }

  function hangUp() {
    clearTimeout(timer);
    if (socket) socket.onmessage = socket.onclose = null;
    socket?.close();
    socket = undefined;
  }

  /** Asks once. A refused WebSocket does not tell the page why, so this also finds the reason for that. */
  async function ask() {
    hangUp();
    try {
      const message = await get<MapMessage>(`${api("map")}?${query}`);
      if (stopped) return;
      take({ ...message, reset: true });
      if (wanted.at) return;
    } catch (failure) {
      if (stopped) return;
      (isFinal(failure) ? refusal : lastFailure).value = messageOf(failure);
    }
    timer = setTimeout(start, Math.min(retryDelay(++failures), RETRY_MS_MAX));
  }

  function start() {
    hangUp();
    if (document.hidden) return;
    if (wanted.at) return void ask();
    const opened = (socket = new WebSocket(socketUrl("scope", `api/map/ws?${query}&gzip=true`)));
    let taken = Promise.resolve(); // unpacking takes time, and the messages must keep their order
    timer = setTimeout(() => void ask(), SILENCE_MS);
    socket.onclose = () => void ask();
    socket.onmessage = ({ data }: MessageEvent<string | Blob>) => {
      failures = 0;
      clearTimeout(timer);
      timer = setTimeout(() => void ask(), SILENCE_MS);
      taken = taken
        .then(() => unpack(data))
        .then((message) => void (socket === opened && take(message)))
        .catch(() => opened.close());
    };
  }

  document.addEventListener("visibilitychange", start);
  start();
  return () => {
    stopped = true;
    document.removeEventListener("visibilitychange", start);
    hangUp();
  };
}

function followIncidents(at: number): () => void {
  let stopped = false;
  const stop = poll(
    async () => {
      const answer = await get<Incidents>(api("incidents", { timestamp: timestamp(at), ...zone() })).catch(
        () => undefined,
      );
      if (!stopped) incidents.value = answer;
    },
    at ? 60_000 : 1000,
  );
  return () => {
    stopped = true;
    stop();
  };
}

export function connect(): () => void {
  const request = computed(() => requestOf(address.value));
  const at = computed(() => address.value.at);
  const choice = computed(() => `${address.value.view} ${address.value.node}`);
  const stops = [
    effect(() => (request.value ? untracked(() => follow(address.value)) : undefined)),
    effect(() => followIncidents(at.value)),
    effect(() => void (choice.value && (picked.value = new Map()))), // another view or node ends a selection
    poll(async () => {
      about.value = await get<About>(api(""));
      // A live map counts as fresh only while its own messages arrive.
      if (address.value.at || refusal.value) heard();
    }, ABOUT_EVERY_MS),
  ];
  return () => {
    stops.forEach((stop) => stop());
    shown.value = incidents.value = undefined;
  };
}
