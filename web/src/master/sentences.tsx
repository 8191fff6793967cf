/** The sentences that several pages say about agents and tasks. */
import { count, number } from "../ui/format";
import type { Counts } from "./wire";

export const NO_AGENTS = (
  <>
    Agents appear here when they register: <code>paddock-agent --master=… --work_dir=…</code>
  </>
);

export const NO_TASKS = (
  <>
    Tasks appear here when they are launched: <code>paddock run 'echo hello'</code>
  </>
);

export function agentsSentence({ total, answering }: Counts["agents"]): string {
  if (total === 0) return "No agent is registered.";
  if (total === 1) return answering ? "The machine is connected." : "The machine is not connected.";
  return `${number(answering)} of ${number(total)} machines ${answering === 1 ? "is" : "are"} connected.`;
}

export function tasksSentence({ running, changing, unreachable }: Counts["tasks"]): string {
  const parts = [
    running > 0 ? count(running, "task runs", "tasks run") : "No task runs",
    changing > 0 && count(changing, "starts or stops", "start or stop"),
    unreachable > 0 && count(unreachable, "is unreachable", "are unreachable"),
  ];
  return `${parts.filter(Boolean).join(", ")}.`;
}

export const needsSentence = (needs: number) =>
  `${needs > 0 ? count(needs, "thing needs", "things need") : "Nothing needs"} a look.`;
