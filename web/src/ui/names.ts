/** The one name under which each page shows a service, a job or a task. */

const SERVICE_TASK = /^(.+)\.(?:instance-|marathon-)([0-9a-f]{8})-[0-9a-f-]{27}(?:\.([^.]+)(?:\.\d+)?)?$/;
const JOB_TASK = /^(.+)_(\d{14}\w{5})\.[0-9a-f-]{36}$/;
const CHRONOS_TASK = /^ct:(\d+):\d+:([^:]+):/;

export interface Owner {
  kind: "service" | "job";
  /** "/mail/outbox" for a service, and "mail.cleanup" for a job. */
  id: string;
  /** The beginning of the instance's UUID, with the container in a pod; or the id of the job's run. */
  part: string;
}

/** Returns the service or job that the id of a task names, if it has the form that our scheduler gives. */
export function ownerOf(taskId: string): Owner | undefined {
  const [, service, instance, container = "_app"] = SERVICE_TASK.exec(taskId) ?? [];
  if (service && instance) {
    const part = container === "_app" ? instance : `${instance} ${container}`;
    return { kind: "service", id: `/${service.replaceAll("_", "/")}`, part };
  }
  const [, job, run] = JOB_TASK.exec(taskId) ?? [];
  if (job && run) return { kind: "job", id: job, part: run };
  const [, due, chronosJob] = CHRONOS_TASK.exec(taskId) ?? [];
  return due && chronosJob ? { kind: "job", id: chronosJob, part: due } : undefined;
}

export const serviceName = (id: string) => id.replace(/^\//, "");

/** Returns "shop/db-1", which the commands accept too. */
export const memberName = (appId: string, number: number) => `${serviceName(appId)}-${number}`;

/** Returns "mail/outbox 3f2a91c0" for an instance of a service, and otherwise the name that the framework gave. */
export function taskName(taskId: string, given = taskId): string {
  const owner = ownerOf(taskId);
  return owner ? `${serviceName(owner.id)} ${owner.part}` : given;
}
