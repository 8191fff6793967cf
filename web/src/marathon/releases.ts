/** The scheduler's history of an app, a pod or a group. */
import { usePolled } from "../ui/live";
import { getIfThere } from "../ui/reading";
import { api } from "./store";

const POLL_MS = 2000;

export interface Changed {
  id: string;
  action?: string;
  from?: object;
  to?: { labels?: Record<string, string> };
}

export interface Release {
  version: string;
  author?: string | null;
  state: "running" | "succeeded" | "failed";
  rollback: boolean;
  partial: boolean;
  changes: Changed[];
}

export interface ReleaseList {
  /** The version to which a rollback returns. */
  previous?: string;
  /** The newest comes first. */
  history: Release[];
}

export const useReleases = (id: string) => usePolled(id, () => getIfThere<ReleaseList>(api("history", id)), POLL_MS);

/** Two versions often share a minute, so the time has seconds. */
export const moment = (version: string) =>
  new Date(version).toLocaleString("en-GB", {
    day: "numeric",
    month: "short",
    hour: "2-digit",
    minute: "2-digit",
    second: "2-digit",
  });
