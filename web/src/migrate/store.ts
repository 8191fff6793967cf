/** The migrations, the token that opens them, and the words for their states. */
import { signal } from "@preact/signals";
import { count, duration, size } from "../ui/format";
import { extraHeaders, get, messageOf, Refusal } from "../ui/http";
import { heard, poll } from "../ui/live";
import { apiUrl, inSite } from "../ui/place";
import { me } from "../ui/rights";
import type { State } from "../ui/state";
import type { Migration, Progress } from "./wire";

export const API = apiUrl("migrate", "api/v1/migrations");
export const LAST_PHASE = 6;
export const MARKS: Record<Progress, State> = {
  pending: "off",
  in_progress: "move",
  completed: "done",
  failed: "bad",
  skipped: "off",
  rolled_back: "plan",
};

export const migrations = signal<Migration[] | undefined>(undefined);
export const locked = signal(false);
/** The gateway's reason why it reaches no zk-migrate, or "". */
export const absence = signal("");

export const readMigrations = async () => (await get<{ migrations: Migration[] }>(API)).migrations;

async function load(): Promise<void> {
  try {
    migrations.value = await readMigrations();
    locked.value = false;
    absence.value = "";
  } catch (error) {
    const status = error instanceof Refusal ? error.status : 0;
    if (inSite && status === 401) absence.value = "zk-migrate does not know the gateway's --migrate_token.";
    else if (inSite && status === 503) absence.value = messageOf(error);
    else if (status === 401) locked.value = true;
    else throw error;
  }
  heard();
}

/** The token is kept for this tab only. */
export async function signIn(token: string): Promise<void> {
  sessionStorage.setItem("token", token);
  extraHeaders.Authorization = `Bearer ${token}`;
  await load();
}

export function connect(): () => void {
  // The gateway has a token of its own, and the reader has logged in there.
  if (!inSite) extraHeaders.Authorization = `Bearer ${sessionStorage.getItem("token") ?? ""}`;
  if (!inSite || me.value?.migrations) return poll(load);
  absence.value = "Start zk-migrate serve, and name it with the gateway's flags --migrate and --migrate_token.";
  return poll(() => Promise.resolve(heard()));
}

export const nameOf = (m: Migration) => m.name ?? m.migration_id;
export const spaced = (name: string) => name.replaceAll("_", " ");

export function markOf(m: Migration): State {
  if (m.alarms.length > 0 || m.status === "failed") return "bad";
  if (m.alerts.length > 0) return "warn";
  return m.paused ? "plan" : MARKS[m.status];
}

function progress({ znodes_synced, bytes_transferred, seconds_left }: Migration["sync_metrics"]): string {
  const done = `${count(znodes_synced, "znode")} and ${size(bytes_transferred / 2 ** 20)} so far`;
  return seconds_left === null ? done : `${done}, about ${duration(seconds_left * 1000)} left`;
}

export function sentence(m: Migration): string {
  if (m.alarms.length > 0) return "Source and target have diverged.";
  if (m.paused) return `The migration is paused in phase ${m.current_phase}.`;
  if (m.rolling_back_to !== null)
    return `The way back to phase ${m.rolling_back_to} ${m.status === "failed" ? "has failed" : "has begun"}.`;
  if (m.status === "failed") return `Phase ${m.current_phase} has failed.`;
  if (m.status === "completed") return "The target has taken over.";
  if (m.status === "rolled_back") return "The migration was undone.";
  if (m.status === "pending") return "The migration has not started.";
  if (m.sync_metrics.state === "copying") return `The first copy is under way: ${progress(m.sync_metrics)}.`;
  if (m.next_phase === null) return `Phase ${m.current_phase} is under way.`;
  return `Phase ${m.current_phase} is done. Phase ${m.next_phase} ${
    m.next_checks.every((check) => check.passed) ? "may start" : "may not start yet"
  }.`;
}

export function wayBack(m: Migration): string {
  if (m.rollback_obstacle) return `There is no rollback: ${m.rollback_obstacle}.`;
  if (m.rollback_until) return `You can go back for another ${duration(Date.parse(m.rollback_until) - Date.now())}.`;
  return m.current_phase > 0 ? "The source owns the tree; you can go back to any earlier phase." : "";
}
