/** Stages six apps that need a person, and one that is well, through a gateway. */
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";

const PATIENCE_MS = Number(process.env.WAIT_MS ?? 180_000);
const SMALL = { cmd: "sleep 3600", cpus: 0.01, mem: 32 };
const CANARY = { ...SMALL, id: "/shop/cart", instances: 2, rollout: { strategy: "canary", approve: true } };
const CLOSED_PORT = {
  protocol: "TCP",
  intervalSeconds: 2,
  timeoutSeconds: 1,
  gracePeriodSeconds: 0,
  maxConsecutiveFailures: 0,
};
const CRASH = "echo opening the queue; echo 'FATAL: cannot connect' >&2; sleep 5; exit 3";

const APPS = [
  { ...SMALL, id: "/shop/front" },
  { ...SMALL, id: "/batch/cores", cpus: 4000 },
  { ...SMALL, id: "/batch/memory", mem: 40_000_000 },
  { ...SMALL, id: "/warehouse", constraints: [["rack", "CLUSTER", "b5"]] },
  { ...SMALL, id: "/shop/search", healthChecks: [CLOSED_PORT] },
  { ...SMALL, id: "/mail/outbox", cmd: CRASH, backoffSeconds: 1, backoffFactor: 1 },
  CANARY,
];

/** Each troubled app, with what the list must say of it. */
export const TROUBLES: Record<string, RegExp> = {
  "mail/outbox": /Failing: \d+ times in .*status 3/,
  "shop/search": /1 instance fails its health check/,
  "batch/cores": /1 instance waits.*4,?000 free cores/,
  "batch/memory": /1 instance waits.*memory/,
  warehouse: /1 instance waits.*rack/,
  "shop/cart": /waits for approval/,
};

/** Returns the first result of `look` that is neither undefined nor false. A failure counts as "not yet". */
export async function eventually<T>(
  what: string,
  look: () => Promise<T | undefined | false> | T | undefined | false,
): Promise<T> {
  let failure: unknown;
  for (const end = Date.now() + PATIENCE_MS; Date.now() < end; await setTimeout(250)) {
    const result = await Promise.resolve()
      .then(look)
      .catch((error: unknown) => void (failure = error));
    if (result !== undefined && result !== false) return result;
  }
  throw new Error(`waited in vain for ${what}`, { cause: failure });
}

export async function ask<T>(url: string, method = "GET", body?: object): Promise<T> {
  const answer = await fetch(url, {
    method,
    body: JSON.stringify(body),
    headers: { "Content-Type": "application/json" },
  });
  const text = await answer.text();
  assert.ok(answer.ok, `${method} ${url}: ${answer.status} ${text}`);
  return JSON.parse(text) as T;
}

export type Ask = typeof ask;

/** `request` may be one that carries a login. */
export async function stageTroubles(gateway: string, request: Ask = ask): Promise<void> {
  const apps = `${gateway}/marathon/v2/apps`;
  for (const app of APPS) await request(apps, "POST", app);
  await eventually("the canary's first version", async () => {
    const { app } = await request<{ app: { deployments: unknown[] } }>(`${apps}${CANARY.id}`);
    return app.deployments.length === 0;
  });
  await request(`${apps}${CANARY.id}`, "PUT", { env: { VERSION: "2" } });
}
