/** How many of an app's instances work. */
import type { App } from "./wire";

/** Only such an app's readiness can count outside a deployment, whose own pane shows the waits. */
const awaitsReadiness = ({ numbered, readinessChecks = [] }: App) =>
  readinessChecks.some(({ protocol }) => numbered || protocol === "COMMAND");

export const unreadyTasks = (app: App) =>
  awaitsReadiness(app)
    ? (app.readinessCheckResults ?? []).filter(({ ready }) => !ready).map(({ taskId }) => taskId)
    : [];

export const working = (app: App) =>
  Math.max(
    0,
    Math.min(
      app.healthChecks?.length ? app.tasksHealthy : Infinity,
      app.tasksRunning - new Set(unreadyTasks(app)).size,
    ),
  );
