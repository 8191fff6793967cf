/** A real paddock-scope and real probes for the tests of the map's page, and reports in Scope's form. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Tab } from "../browser";
import { program } from "../cluster";
import { eventually } from "../troubles";

const ROLES = ["viewer", "operator", "admin", "probe"] as const;
export type Role = (typeof ROLES)[number];

/** Each login is named after its role. */
export const loginOf = (role: Role) => `${role}:password-of-${role}`;
const authorization = (role: Role) => ({ Authorization: `Basic ${Buffer.from(loginOf(role)).toString("base64")}` });

export class Program {
  log = "";
  readonly child: ChildProcess;
  private readonly exit: Promise<unknown>;

  constructor(path: string, words: string[]) {
    this.child = spawn(path, words, { stdio: ["ignore", "pipe", "pipe"] });
    this.exit = once(this.child, "close");
    for (const stream of [this.child.stdout, this.child.stderr])
      stream?.on("data", (text) => (this.log += String(text)));
  }

  async stop(): Promise<void> {
    this.child.kill("SIGTERM");
    await this.exit;
    assert.equal(this.child.exitCode ?? 0, 0, this.log);
  }
}

export class App {
  readonly folder = mkdtempSync(join(tmpdir(), "paddock-map-"));
  url = "";
  private daemon?: Program;

  /** An app with logins has one for each role. */
  constructor(private readonly access: "open" | "logins" = "logins") {}

  /** Starts the app on a free port. */
  async start(...flags: string[]): Promise<void> {
    const logins = join(this.folder, "logins");
    writeFileSync(logins, ROLES.map((role) => `${loginOf(role).replace(":", " ")} ${role}\n`).join(""), {
      mode: 0o600,
    });
    const words = ["--http_port=0", `--work_dir=${join(this.folder, "app")}`, ...flags];
    if (this.access === "logins") words.push(`--credentials=${logins}`);
    const daemon = (this.daemon = new Program(program("paddock-scope"), words));
    const port = await eventually("the app's port", () => /scope\.start .*port=(\d+)\s/.exec(daemon.log)?.[1]).catch(
      () => assert.fail(daemon.log),
    );
    this.url = `http://127.0.0.1:${port}`;
  }

  async stop(): Promise<void> {
    await this.daemon?.stop();
    rmSync(this.folder, { recursive: true, force: true });
  }

  async request(role: Role, path: string, body?: unknown, headers = {}): Promise<string> {
    const response = await fetch(`${this.url}${path}`, {
      method: body === undefined ? "GET" : "POST",
      headers: { ...authorization(role), "Content-Type": "application/json", ...headers },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    assert.ok(response.ok, `${path}: ${response.status} ${text}`);
    return text;
  }

  report = (host: string, containers: Container[], more = {}) =>
    this.request("probe", "/api/report", reportOf(host, containers, more), { "X-Scope-Probe-ID": host });

  /** Loads the page anew. The browser answers the app's challenge and keeps the login, as it does for a reader. */
  async open(tab: Tab, role: Role, query = ""): Promise<void> {
    await tab.page.goto(`${this.url.replace("//", `//${loginOf(role)}@`)}/api`);
    await tab.page.goto(`${this.url}/#/map?${query}`);
  }
}

export interface Container {
  name: string;
  ip: string;
  /** The addresses that it calls, on port 80. */
  calls?: string[];
  cpu?: number;

  latest?: Record<string, string>;
}

/** `more` is added to the topology Container, for templates. */
function reportOf(host: string, containers: Container[], more: object) {
  const timestamp = new Date().toISOString();
  const latest = (values: Record<string, string>) =>
    Object.fromEntries(
      Object.entries({ host_node_id: `${host};<host>`, ...values }).map(([key, value]) => [key, { timestamp, value }]),
    );
  const topology = (name: string, nodes: { id: string }[]) => ({
    nodes: Object.fromEntries(nodes.map((node) => [node.id, { topology: name, ...node }])),
  });
  const containerNodes = containers.map(({ name, ip, cpu = 1, latest: extra }) => {
    const id = createHash("sha256").update(name).digest("hex");
    const own = { docker_container_id: id, docker_container_name: name, docker_image_name: "shop/app" };
    return {
      id: `${id};<container>`,
      latest: latest({ ...own, docker_container_state: "running", ...extra }),
      sets: { docker_container_ips_with_scopes: [`;${ip}`] },
      parents: { host: [`${host};<host>`] },
      metrics: { docker_cpu_total_usage: { samples: [{ date: timestamp, value: cpu }], max: 100 } },
    };
  });
  const endpoints = containers.flatMap(({ ip, calls = [] }) =>
    calls.map((callee, i) => ({ id: `;${ip};${40_000 + i}`, adjacency: [`;${callee};80`] })),
  );
  const hostNode = { id: `${host};<host>`, latest: latest({ host_name: host }) };
  return {
    Host: topology("host", [hostNode]),
    Container: { ...topology("container", containerNodes), ...more },
    Endpoint: topology("endpoint", endpoints),
  };
}
