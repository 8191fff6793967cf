/** Links between sections. On a daemon's own port, a link to a page that only the gateway's site has is plain text. */
import type { ComponentChildren as Children } from "preact";
import { agentName } from "./agents";
import { ownerOf, serviceName, taskName } from "./names";
import { link } from "./route";
import { hasPage } from "./section";

export const serviceHref = (id: string) => link("services", ...id.split("/").filter(Boolean));
export const projectHref = (id: string) => link("projects", ...id.split("/").filter(Boolean));
export const jobHref = (id: string) => link("jobs", id);
export const agentHref = (id: string) => link("agents", id);
/** The framework is needed only if two frameworks use the same id. */
export const taskHref = (id: string, framework?: string) => link("tasks", ...(framework ? [framework] : []), id);

export const To = ({ href, children }: { href: string; children: Children }) =>
  hasPage(href) ? <a href={href}>{children}</a> : <span>{children}</span>;

export const ServiceLink = ({ id }: { id: string }) => <To href={serviceHref(id)}>{serviceName(id)}</To>;
export const AgentLink = ({ id, name }: { id: string; name?: string }) => <To href={agentHref(id)}>{name ?? id}</To>;
/** Links to an agent of which the caller knows only the host name. */
export const HostLink = ({ id, host }: { id: string; host?: string }) => (
  <AgentLink id={id} name={agentName(id, host)} />
);
export const TaskLink = ({ id, name }: { id: string; name?: string }) => (
  <To href={taskHref(id)}>{taskName(id, name)}</To>
);

/** Links to the service or job that a task belongs to. */
export function OwnerLink({ taskId }: { taskId: string }) {
  const owner = ownerOf(taskId);
  if (!owner) return null;
  return owner.kind === "service" ? <ServiceLink id={owner.id} /> : <To href={jobHref(owner.id)}>{owner.id}</To>;
}
