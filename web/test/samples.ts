/** Made-up rows of the master's outline. */
import type { Agent, Task } from "../src/master/wire";

export const agent = (n: number): Agent => ({
  id: `S${n}`,
  name: `agent-${n}`,
  word: n === 417 ? "lost" : "active",
  attributes: { rack: `r${Math.floor(n / 40)}` },
  registered: 0,
  tasks: 0,
  total: { cpus: 16 },
  promised: { cpus: (n * n) % 17 },
  slack: {},
  slackTaken: {},
});

export const task = (id: string, cpus: number, persistent = false): Task => ({
  id,
  name: id,
  mark: "ok",
  word: "running",
  ended: false,
  frameworkId: "F",
  framework: "marathon",
  detached: false,
  agentId: "S0",
  agent: "agent-0",
  started: 0,
  resources: { cpus },
  persistent,
  role: "",
});
