/** The connection to the leading master. Pages ask it for small parts of its state, and never for the whole. */
import { computed, signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { byName } from "../ui/format";
import { get, Refusal, send } from "../ui/http";
import { heard, now, poll } from "../ui/live";
import { apiUrl, inSite } from "../ui/place";
import { type Agent, agentOf } from "./model";
import type * as wire from "./wire";

/** A change shows within a second, if the master answers within a tenth of that. */
export const QUICK_MS = 400;
export const QUICK_REST_FACTOR = 4;
const SILENT_AFTER_MS = 10_000;

export const summary = signal<wire.Summary | undefined>(undefined);
const summaryAt = signal(Date.now());
export const isSilent = computed(() => now.value - summaryAt.value > SILENT_AFTER_MS);

export const masterUrl = (path: string) => apiUrl("master", path);

/** Returns the URL of a part of the outline. Empty parameters are left out. */
export function outlineUrl(part: string, parameters: Record<string, string | number | undefined> = {}): string {
  const given = Object.entries(parameters).flatMap(([name, value]) =>
    value ? [`${name}=${encodeURIComponent(value)}`] : [],
  );
  return masterUrl(`paddock/outline/${part}${given.length > 0 ? "?" : ""}${given.join("&")}`);
}

export const operator = <T>(type: string, fields?: object) =>
  send<T>("POST", masterUrl("api/v1"), { type, [type.toLowerCase()]: fields });

async function readSummary(): Promise<void> {
  try {
    summary.value = await get<wire.Summary>(outlineUrl("summary"));
    summaryAt.value = Date.now();
  } catch (error) {
    // A page may only talk to its own origin, so on a standby it moves to the leader.
    if (!inSite && error instanceof Refusal && error.status === 307) location.replace(`redirect${location.hash}`);
    throw error;
  }
}

/** Keeps the summary fresh, and returns the function that stops that. */
export function followSummary(onAnswer?: () => void): () => void {
  summaryAt.value = Date.now();
  return poll(() => readSummary().then(onAnswer), QUICK_MS, QUICK_REST_FACTOR);
}

export const connect = () => followSummary(heard);

const agents = signal<Agent[] | undefined>(undefined);
const agentsRevision = computed(() => summary.value?.agents.revision);

export const readAgents = async (parameters?: Record<string, string | number>) =>
  (await get<{ agents: wire.Agent[] }>(outlineUrl("agents", parameters))).agents.map(agentOf);

/** Returns all agents by name. A long list is read rarely, but at once when the state of an agent has changed. */
export function useAgents(): Agent[] | undefined {
  const revision = agentsRevision.value;
  useEffect(() => {
    if (revision === undefined) return;
    let wanted = true;
    const stop = poll(async () => {
      const all = await readAgents();
      if (wanted) agents.value = all.sort((a, b) => byName(a.name, b.name));
    }, QUICK_MS);
    return () => {
      wanted = false;
      stop();
    };
  }, [revision]);
  return agents.value;
}

export const readFrameworks = async (id?: string) =>
  (await get<{ frameworks: wire.Framework[] }>(outlineUrl("frameworks", { framework_id: id }))).frameworks;
