/** The jobs of both APIs, with those that need a person first. */
import { batch, signal } from "@preact/signals";
import { byName } from "../ui/format";
import { heard } from "../ui/live";
import { apiUrl } from "../ui/place";
import { link } from "../ui/route";
import { urgency } from "../ui/state";
import { readVerdicts, type Verdict } from "../ui/verdicts";
import { chronos } from "./chronos";
import { metronome } from "./metronome";
import { type Job, jobStatus } from "./model";

export const jobs = signal<Job[] | undefined>(undefined);
const verdicts = signal(new Map<string, Verdict>());

/** Both APIs may have a job of one name, and a verdict does not tell whose it is. */
export const verdictOf = (job: Job) => (job.last === "failed" || job.activity ? verdicts.value.get(job.id) : undefined);
export const statusOf = (job: Job) => jobStatus(job, verdictOf(job));
export const apiOf = (job: Job) => (job.chronos ? chronos : metronome);
export const jobLink = (job: Job) => link("jobs", job.id, ...(job.chronos ? ["chronos"] : []));

export const listJobs = async () => (await Promise.all([metronome.list(), chronos.list()])).flat();

export async function readAll(): Promise<void> {
  const [all, judged] = await Promise.all([listJobs(), readVerdicts(apiUrl("jobs", "v1/verdicts"))]);
  batch(() => {
    verdicts.value = judged;
    jobs.value = all.sort((a, b) => urgency(statusOf(b)) - urgency(statusOf(a)) || byName(a.id, b.id));
    heard();
  });
}
