/** The addresses at which the balancer serves apps. */
import { get } from "../ui/http";
import { apiUrl } from "../ui/place";
import { me } from "../ui/rights";

export interface Entry {
  app: string;
  kind: "port" | "vip" | "host";
  /** It is missing for a port on all addresses of the balancer's machine. */
  host?: string;
  port: number;
  path: string;
  servers: number;
}

export const KINDS = { port: "Service port", vip: "Virtual IP", host: "Host name" };

export const readEntries = () =>
  get<{ entries: Entry[]; problems: string[] }>(apiUrl("gateway", "balancer/v1/entries"));

const isLocal = (host: string) => /^(127\.|localhost$|\[?::1\]?$)/.test(host);
const inBrackets = (host: string) => (/^[^[].*:/.test(host) ? `[${host}]` : host);

/** Returns the host of a balancer, and prefers the one by which the reader has reached the site. */
export function balancerHost(): string {
  const hosts = (me.value?.balancers ?? []).map((host) => (isLocal(host) ? location.hostname : inBrackets(host)));
  return hosts.includes(location.hostname) ? location.hostname : (hosts[0] ?? location.hostname);
}

/** Returns whether the entry answers only on the balancer's own machine, while the reader is elsewhere. */
export const isOutOfReach = ({ host = "" }: Entry) => isLocal(host) && !isLocal(location.hostname);

/** A host name may bring its own port. Port 0 means that the balancer serves host names only with TLS. */
export function addressOf({ kind, host, port, path }: Entry): string {
  if (kind !== "host") return `${host ? inBrackets(host) : balancerHost()}:${port}`;
  if (port === 0) return `https://${host}${path}`;
  return `http://${host}${port === 80 || host?.includes(":") ? "" : `:${port}`}${path}`;
}

/** The balancer serves a named VIP on a loopback address, which a container with a network of its own cannot reach. */
export const isLoopback = ({ kind, host = "" }: Entry) => kind === "vip" && host.startsWith("127.");
