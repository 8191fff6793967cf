import { Change } from "../ui/Change";
import { count } from "../ui/format";
import { Marked } from "../ui/Mark";
import { Age, Head, Needs, Time } from "../ui/parts";
import { maySomewhere } from "../ui/rights";
import { link } from "../ui/route";
import { isTrouble } from "../ui/state";
import { type Column, Table } from "../ui/Table";
import { createJob, type Definition, NEW_JOB } from "./metronome";
import type { Job } from "./model";
import { jobLink, jobs, readAll, statusOf, verdictOf } from "./store";

const EXAMPLE = { id: "report", run: { cmd: "date", cpus: 0.1, mem: 32, disk: 0 } };

const COLUMNS: Column<Job>[] = [
  { title: "Job", value: ({ id }) => id, cell: (job) => <a href={jobLink(job)}>{job.id}</a> },
  { title: "State", value: (job) => statusOf(job)[1], cell: (job) => <Marked status={statusOf(job)} /> },
  { title: "When", value: ({ when }) => when },
  { title: "Ended", wide: true, value: ({ lastMs = 0 }) => -lastMs, cell: ({ lastMs }) => <Age ms={lastMs} /> },
  {
    title: "Next",
    wide: true,
    value: ({ nextMs = Number.MAX_SAFE_INTEGER }) => nextMs,
    cell: ({ nextMs }) => nextMs && <Time ms={nextMs} />,
  },
];

async function create(definition: Definition) {
  const { id } = await createJob(definition);
  await readAll().catch(() => undefined); // The job exists, and a later look will list it.
  location.hash = link("jobs", id);
}

function sentence(all: Job[], troubled: number): string {
  const running = all.filter(({ activity }) => activity === "running").length;
  if (all.length === 0) return "There is no job yet.";
  const look = troubled > 0 ? `${count(troubled, "needs", "need")} a look.` : "None needs a look.";
  const now = running > 0 ? `, and ${count(running, "runs", "run")} now` : "";
  return `There ${all.length === 1 ? "is" : "are"} ${count(all.length, "job")}${now}. ${look}`;
}

export function Jobs() {
  const all = jobs.value ?? [];
  const needs = all
    .filter((job) => isTrouble(statusOf(job)))
    .map((job) => ({
      state: statusOf(job)[0],
      name: job.id,
      href: jobLink(job),
      text: verdictOf(job)?.text ?? "Its last run failed.",
    }));
  return (
    <>
      <Head say={sentence(all, needs.length)}>
        {maySomewhere("job_create") && (
          <Change<Definition>
            main
            label="New job"
            confirm="Add the job"
            schema={NEW_JOB}
            jsonLabel="Definition"
            start={() => ({ after: EXAMPLE })}
            run={create}
          />
        )}
      </Head>
      <Needs needs={needs} />
      <Table
        title="Jobs"
        rows={all}
        rowKey={jobLink}
        columns={COLUMNS}
        chips={{ Failed: "state:fail", Running: "state:running" }}
        empty={
          <>
            A job runs a command on a schedule or on request. Add one with New job, or with{" "}
            <code>paddock job add report date --cron @daily</code>
          </>
        }
      />
    </>
  );
}
