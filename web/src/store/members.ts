/** The servers of the store, from the gateway's list of daemons. */
import { count } from "../ui/format";
import type { Status } from "../ui/state";

/** A smaller lag, in transactions, is normal. cli/status/health.h has the same limit. */
const LAG_MAX = 10_000;

export interface Daemon {
  kind: string;
  node: string;
  host: string;
  state: "ok" | "starting" | "silent";
  version: string;
  /** Sentences without their subject, such as "does not answer." */
  problems: string[];
  ports: { port: number }[];
  /** The server's answer to ZooKeeper's word "srvr". */
  srvr?: string;
}

export interface Member {
  name: string;
  status: Status;
  serves: boolean;
  leads: boolean;
  /** The number of transactions that it is behind the leader, if that is known. */
  lag?: number;
  znodes?: number;
  connections?: number;
  version: string;
  problems: string[];
}

const line = ({ srvr = "" }: Daemon, name: string) => new RegExp(`^${name}: (\\S+)`, "m").exec(srvr)?.[1];
const figure = (text?: string) => (text === undefined ? undefined : Number(text));
const leads = (daemon: Daemon) => daemon.state === "ok" && /^(leader|standalone)$/.test(line(daemon, "Mode") ?? "");

/** The servers do not answer at one moment, so a follower may seem ahead. Zxids of two epochs cannot be subtracted. */
function lagOf(daemon: Daemon, leader?: Daemon): number | undefined {
  const [own, lead] = [line(daemon, "Zxid"), leader && line(leader, "Zxid")];
  if (!own || !lead || BigInt(own) >> 32n !== BigInt(lead) >> 32n) return undefined;
  return Math.max(0, Number(BigInt(lead) - BigInt(own)));
}

function statusOf(daemon: Daemon, lag = 0): Status {
  if (daemon.state !== "ok") return ["bad", daemon.state === "silent" ? "no answer" : "does not serve"];
  if (lag > LAG_MAX) return ["warn", "far behind"];
  return [daemon.problems.length > 0 ? "warn" : "ok", leads(daemon) ? "leader" : (line(daemon, "Mode") ?? "serves")];
}

export function membersOf(daemons: Daemon[]): Member[] {
  const servers = daemons.filter(({ kind }) => kind === "store");
  const leader = servers.find(leads);
  return servers.map((daemon) => {
    const name = `${daemon.node || daemon.host}:${daemon.ports[0]?.port}`;
    const lag = lagOf(daemon, leader);
    return {
      name,
      status: statusOf(daemon, lag),
      serves: daemon.state === "ok",
      leads: daemon === leader,
      lag,
      znodes: figure(line(daemon, "Node count")),
      connections: figure(line(daemon, "Connections")),
      version: daemon.version,
      problems: daemon.problems.map((problem) => `${name} ${problem}`),
    };
  });
}

export function storeSentence(members: Member[]): string {
  const serving = members.filter(({ serves }) => serves).length;
  const behind = members.filter(({ lag = 0 }) => lag > LAG_MAX).length;
  if (!members.some((member) => member.leads)) return "The store does not serve: no server leads.";
  if (members.length === 1) return "The store serves, with one server.";
  if (serving < members.length) return `The store serves, with only ${serving} of ${members.length} servers.`;
  const lagging = behind > 0 ? ` ${count(behind, "is", "are")} far behind.` : "";
  return `The store serves, with all ${members.length} servers.${lagging}`;
}
