/** The number of a task that is a member of a numbered app. */
import { usePolled } from "../ui/live";
import { ownerOf } from "../ui/names";
import { apiUrl, inSite } from "../ui/place";
import { getIfThere } from "../ui/reading";
import { may } from "../ui/rights";
import type { WholeTask } from "./wire";

const NUMBER_LABEL = "paddock.number";
/** A task's number does not change, so only a failed request is repeated soon. */
const ASK_AGAIN_MS = 3_600_000;

/** The tasks that use the same volumes one after the other share this part of their ids. */
const instanceOf = (taskId: string) => taskId.split("._app.")[0];

async function askScheduler(appId: string, taskId: string): Promise<number | undefined> {
  const url = apiUrl("marathon", `v2/apps${appId.split("/").map(encodeURIComponent).join("/")}`);
  const answer = await getIfThere<{ app?: { tasks?: { id: string; number?: number }[] } }>(url);
  return answer?.app?.tasks?.find(({ id }) => instanceOf(id) === instanceOf(taskId))?.number;
}

/** A task of an earlier scheduler has no label, and only the gateway's site can ask the scheduler for its number. */
export function useMemberNumber(task?: WholeTask | null): number | undefined {
  const owner = task && ownerOf(task.id);
  const appId = owner?.kind === "service" ? owner.id : undefined;
  const label = task?.raw.labels?.labels?.filter(({ key }) => key === NUMBER_LABEL).at(-1)?.value ?? "";
  const labelled = appId && /^\d+$/.test(label) ? Number(label) : undefined;
  const mustAsk = task && appId && labelled === undefined && inSite && may("service_read", appId);
  const asked = usePolled(
    mustAsk ? task.id : "",
    async () => (mustAsk ? askScheduler(appId, task.id) : undefined),
    ASK_AGAIN_MS,
  );
  return labelled ?? asked.data;
}
