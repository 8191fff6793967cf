/** Finds places for a picture: a whole layout in the worker at first, and after that only places for what is new. */
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import type { Picture } from "./picture";
import { type Arrangement, type Layout, Places } from "./places";
import { type Scene, sceneOf, sketchOf } from "./scene";
import workerUrl from "./worker.ts?worker";

const newWorker = () => new Worker(workerUrl, { type: "module" });
/** One worker waits for the next layout. The first one loads its script while the first data are on their way. */
let idle: Worker | undefined = newWorker();

/** A change of `subject` starts a new layout. There is no scene while the worker computes it. */
export function useScene(picture: Picture, layout: Layout, subject: string): { scene?: Scene; error?: string } {
  const key = `${layout} ${subject}`;
  const [done, setDone] = useState({ key, places: new Places(layout), round: 0 });
  const [error, setError] = useState("");
  const sketch = useMemo(() => sketchOf(picture), [picture]);
  const needed = done.key !== key || done.places.isStrange(sketch);

  // A plain effect would start the worker only after the browser has laid out and painted the rest of the page.
  useLayoutEffect(() => {
    if (!needed) return;
    const worker = idle ?? newWorker();
    let busy = true;
    idle = undefined;
    worker.onmessage = ({ data }: MessageEvent<Arrangement>) => {
      [busy, idle] = [false, worker];
      setDone({ key, places: new Places(layout, data), round: done.round + 1 });
      setError("");
    };
    worker.onerror = () => setError("The layout failed. Use the table, or load the page again.");
    worker.postMessage([layout, sketch]);
    return () => void (busy && worker.terminate());
  }, [key, needed, done.round]);

  const scene = useMemo(() => {
    if (needed) return undefined;
    done.places.follow(sketch);
    return sceneOf(picture, done.places);
  }, [picture, done, needed]);
  return { scene, error };
}
