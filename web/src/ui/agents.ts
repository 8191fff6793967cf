/** The names of agents. The scheduler knows only their host names, which on a cluster of machines are addresses. */
import { signal } from "@preact/signals";
import { get } from "./http";
import { apiUrl, inSite } from "./place";

const ASK_AGAIN_MS = 30_000;

const known = signal(new Map<string, string>());
let askedAt = -Infinity;

async function read(): Promise<void> {
  askedAt = performance.now();
  const { agents } = await get<{ agents: { id: string; name: string }[] }>(apiUrl("master", "paddock/outline/agents"));
  known.value = new Map(agents.map(({ id, name }) => [id, name]));
}

/** Returns the master's name for the agent. It returns `host` until the master has answered, and outside the gateway's site. */
export function agentName(id: string, host = id): string {
  const name = known.value.get(id);
  if (!name && inSite && performance.now() - askedAt > ASK_AGAIN_MS) read().catch(() => undefined);
  return name ?? host;
}
