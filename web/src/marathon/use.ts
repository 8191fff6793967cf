/** The cores and memory that an app's instances have used in the last hour, as their agents keep them. */
import { useRef } from "preact/hooks";
import type { History } from "../master/wire";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { agentUrl } from "../ui/Output";
import type { Instance } from "./wire";

const INSTANCES_ASKED = 20;
const POLL_MS = 5000;

/** Returns the use of each instance by its id. An instance whose agent was not asked, or did not answer, is missing. */
export function useRealUse(instances: Instance[]): Map<string, History> {
  const running = instances.filter(({ state }) => state === "TASK_RUNNING").slice(0, INSTANCES_ASKED);
  const containers = useRef(new Map<string, string | undefined>()).current;
  const last = useRef(new Map<string, History>());

  async function read({ id, slaveId }: Instance): Promise<[string, History][]> {
    const agent = agentUrl("../", slaveId);
    if (!containers.get(id)) {
      const all = await get<{ executor_id: string; container_id: string }[]>(`${agent}/containers`);
      containers.set(id, all.find(({ executor_id }) => executor_id === id)?.container_id);
    }
    const container = containers.get(id);
    if (!container) return [];
    return [[id, await get<History>(`${agent}/paddock/usage?container_id=${encodeURIComponent(container)}`)]];
  }

  const readAll = async () => new Map((await Promise.all(running.map((each) => read(each).catch(() => [])))).flat());
  return (last.current = usePolled(running.map(({ id }) => id).join(), readAll, POLL_MS).data ?? last.current);
}
