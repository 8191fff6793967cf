/** A real cluster by `paddock up`, in a temporary folder. */
import { execFile } from "node:child_process";
import { mkdtempSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { eventually } from "./troubles";

interface Daemon {
  kind: string;
  id: number;
  state: string;
  pid: number;
  port: number;
}

export const program = (name: string) => join(process.env.BUILD ?? "../build", name);

export class Cluster {
  readonly folder = mkdtempSync(join(tmpdir(), "paddock-web-"));

  /** `engine` is the socket of the Docker Engine that the agents use. Without it they use none. */
  constructor(private readonly engine?: string) {}

  /** Runs `paddock` with that standard input, and fails unless its exit status is 0. */
  async paddockWith(input: string, ...words: string[]): Promise<string> {
    const env = { ...process.env, MESOS_DOCKER_SOCKET: this.engine ?? join(this.folder, "no-engine") };
    const patience = ["status", "down", "exec"].includes(words[0] ?? "") ? [] : ["--timeout=120s"];
    const run = promisify(execFile)(program("paddock"), ["--dir", this.folder, ...patience, ...words], { env });
    run.child.stdin?.on("error", () => undefined).end(input);
    return (await run).stdout;
  }

  paddock = (...words: string[]) => this.paddockWith("", ...words);

  /** Runs `paddock` whatever its exit status. */
  outcome = (...words: string[]) =>
    this.paddock(...words).then(
      (stdout) => ({ stdout, code: 0 }),
      (failure: { stdout: string; code: number }) => failure,
    );

  /** On a block of ports that neither the defaults nor other tests use. */
  async up(...flags: string[]): Promise<string> {
    const servers = flags.includes("--servers") ? [] : ["--servers", "1"];
    for (let base = 7001; ; base += 1000) {
      try {
        return await this.paddock("up", ...servers, "--base-port", String(base), ...flags);
      } catch (error) {
        if (!String(error).includes("give another --base-port")) throw error;
      }
    }
  }

  down = () => this.paddock("down", "--wipe");

  /** Waits for such a daemon, since on a loaded machine `paddock status` may find one silent. */
  daemon(kind: string, state?: string): Promise<Daemon & { url: string }> {
    return eventually(`a ${kind} that is ${state ?? "listed"}`, async () => {
      const { daemons } = JSON.parse((await this.outcome("status", "--json")).stdout) as { daemons: Daemon[] };
      const found = daemons.find((daemon) => daemon.kind === kind && daemon.state === (state ?? daemon.state));
      return found && { ...found, url: `http://127.0.0.1:${found.port}` };
    });
  }
}
