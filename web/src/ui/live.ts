/** Keeping data fresh, and knowing how old they are. */
import { computed, signal } from "@preact/signals";
import { useEffect, useState } from "preact/hooks";
import { messageOf } from "./http";

const LOST_AFTER_MS = 10_000;
const RETRY_MS_MAX = 30_000;
/** A question that took long is asked that many times more rarely, so that pages never load a large cluster. */
const REST_FACTOR = 10;

export const now = signal(Date.now());
setInterval(() => {
  if (!document.hidden) now.value = Date.now();
}, 1000);

/** When the site last heard from its daemon: it calls `heard` for that. */
export const heardAt = signal(Date.now());
export const heard = () => void (heardAt.value = Date.now());
export const lost = computed(() => now.value - heardAt.value > LOST_AFTER_MS);

/** The reason why the last poll failed, or "" after a success. */
export const lastFailure = signal("");

let attended = false;

/** Runs a section's `connect`. Until the result is called, only that section's answers count as a sign of life. */
export function attend(connect: () => () => void): () => void {
  const stop = connect();
  attended = true;
  lastFailure.value = "";
  return () => {
    attended = false;
    stop();
  };
}

/** Notes an answer of the gateway, which says nothing about the daemon behind a connected section. */
export const heardFromGateway = () => void (attended || heard());

export const retryDelay = (failures: number) =>
  Math.min(500 * 2 ** failures, RETRY_MS_MAX) * (0.75 + Math.random() / 4);

const sleepers = new Set<() => void>();

/** Makes every poll ask now, as after a change. */
export const refresh = () => sleepers.forEach((wake) => wake());
document.addEventListener("visibilitychange", refresh);

function rest(ms: number): Promise<void> {
  return new Promise((resolve) => {
    const wake = () => {
      clearTimeout(timer);
      sleepers.delete(wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    sleepers.add(wake);
  });
}

/** Runs `step` again and again while the tab is visible, with growing pauses after failures. Returns what stops it. */
export function poll(step: () => Promise<void>, everyMs = 1000, restFactor = REST_FACTOR): () => void {
  let stopped = false;
  void (async () => {
    for (let failures = 0; !stopped;) {
      const begin = performance.now();
      try {
        if (!document.hidden) await step();
        if (failures > 0) lastFailure.value = "";
        failures = 0;
      } catch (error) {
        if (!stopped) lastFailure.value = messageOf(error);
        failures++;
      }
      const costly = Math.min((performance.now() - begin) * restFactor, LOST_AFTER_MS / 2);
      await rest(failures ? retryDelay(failures) : Math.max(everyMs, costly));
    }
  })();
  return () => void (stopped = true);
}

/** The latest result of `load`, for as long as the component and `key` stay. Old data outlive an error. */
export function usePolled<T>(
  key: string,
  load: () => Promise<T>,
  everyMs?: number,
  restFactor?: number,
): { data?: T; error?: string } {
  const [result, setResult] = useState<{ key: string; data?: T; error?: string }>({ key });
  useEffect(() => {
    let wanted = true; // an answer for an earlier key may come after one for the present key
    const step = async () => {
      try {
        const data = await load();
        if (wanted) setResult({ key, data });
      } catch (error) {
        if (wanted) setResult((old) => ({ ...(old.key === key && old), key, error: messageOf(error) }));
        throw error;
      }
    };
    const stop = poll(step, everyMs, restFactor);
    return () => {
      wanted = false;
      stop();
    };
  }, [key]);
  return result.key === key ? result : {};
}
