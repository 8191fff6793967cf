/** The schedule is one document at the master: every change reads it anew and writes it back. */
import { Act, Field, type Fields } from "../ui/Act";
import { count, duration } from "../ui/format";
import { get, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Marked } from "../ui/Mark";
import { Head, Needs, Note, Time } from "../ui/parts";
import { may } from "../ui/rights";
import { link } from "../ui/route";
import { type Column, Table } from "../ui/Table";
import type { Agent } from "./model";
import { masterUrl, useAgents } from "./store";
import type { Machine, Window } from "./wire";

interface Entry {
  machine: Machine;
  down: boolean;
  startMs: number;
  durationMs?: number;
}

const keyOf = ({ hostname = "", ip = "" }: Machine) => `${hostname.toLowerCase()} ${ip}`;
const nameOf = ({ hostname, ip = "" }: Machine) => hostname ?? ip;
const machineOf = ({ host, ip }: Agent): Machine => ({ hostname: host, ip });
const readWindows = async () => (await get<{ windows?: Window[] }>(masterUrl("maintenance/schedule"))).windows ?? [];

async function readEntries(): Promise<Entry[]> {
  const [windows, status] = await Promise.all([
    readWindows(),
    get<{ down_machines?: Machine[] }>(masterUrl("maintenance/status")),
  ]);
  const down = new Set(status.down_machines?.map(keyOf));
  return windows.flatMap(({ machine_ids, unavailability: { start, duration } }) =>
    machine_ids.map((machine) => ({
      machine,
      down: down.has(keyOf(machine)),
      startMs: start.nanoseconds / 1e6,
      durationMs: duration && duration.nanoseconds / 1e6,
    })),
  );
}

/** Takes the machine out of its window, and into a new one if that is given. */
async function reschedule(machine: Machine, unavailability?: Window["unavailability"]) {
  const windows = (await readWindows())
    .map((window) => ({
      ...window,
      machine_ids: window.machine_ids.filter((other) => keyOf(other) !== keyOf(machine)),
    }))
    .filter((window) => window.machine_ids.length > 0);
  if (unavailability) windows.push({ machine_ids: [machine], unavailability });
  await send("POST", masterUrl("maintenance/schedule"), { windows });
}

export function PlanMaintenance({ agent }: { agent: Agent }) {
  const machine = machineOf(agent);
  const inAnHour = new Date(Date.now() + (60 - new Date().getTimezoneOffset()) * 60_000).toISOString().slice(0, 16);

  async function plan(field: Fields) {
    await reschedule(machine, {
      start: { nanoseconds: Date.parse(field("start")) * 1e6 },
      duration: { nanoseconds: Math.round(Number(field("minutes")) * 60e9) },
    });
    location.hash = link("maintenance");
  }

  return (
    <Act label="Plan maintenance" confirm={`Plan maintenance of ${nameOf(machine)}`} run={plan}>
      <p>Frameworks are asked to leave all agents of this machine by then. No task is killed until you take it down.</p>
      <Field kind="datetime-local" name="start" label="Start" initial={inAnHour} />
      <Field kind="number" name="minutes" label="Minutes" initial={60} />
    </Act>
  );
}

function Consequences({ machine }: { machine: Machine }) {
  const own = useAgents()?.filter((agent) => keyOf(machineOf(agent)) === keyOf(machine)) ?? [];
  const tasks = own.reduce((total, agent) => total + agent.tasks, 0);
  return (
    <p>
      {count(own.length, "agent")} will be shut down and {count(tasks, "task")} lost. No agent of the machine can
      register until you bring it up.
    </p>
  );
}

const NextStep = ({ machine, down }: Entry) =>
  down ? (
    <Act key="up" label="Bring up" run={() => send("POST", masterUrl("machine/up"), [machine])} />
  ) : (
    <Act
      danger
      label="Take down"
      confirm={`Take ${nameOf(machine)} down`}
      typed={nameOf(machine)}
      run={() => send("POST", masterUrl("machine/down"), [machine])}
    >
      <Consequences machine={machine} />
    </Act>
  );

const stateOf = ({ down }: Entry) => (down ? "down" : "planned");

const COLUMNS: Column<Entry>[] = [
  { title: "Machine", value: ({ machine }) => nameOf(machine) },
  { title: "State", wide: true, value: stateOf, cell: (entry) => <Marked status={["plan", stateOf(entry)]} /> },
  { title: "Start", wide: true, value: ({ startMs }) => startMs, cell: ({ startMs }) => <Time ms={startMs} /> },
  {
    title: "For",
    wide: true,
    value: ({ durationMs }) => durationMs ?? Infinity,
    cell: ({ durationMs }) => (durationMs ? duration(durationMs) : "no set time"),
  },
  { title: "Next", value: stateOf, cell: (entry) => may("administer") && <NextStep {...entry} /> },
  {
    title: "Plan",
    value: stateOf,
    cell: ({ machine, down }) => !down && may("administer") && <Act label="Call off" run={() => reschedule(machine)} />,
  },
];

function scheduleSentence(entries: Entry[]): string {
  const down = entries.filter((entry) => entry.down).length;
  if (entries.length === 0) return "No maintenance is planned.";
  const planned = `${count(entries.length, "machine is", "machines are")} in the schedule.`;
  return down > 0 ? `${planned} ${count(down, "is", "are")} down.` : planned;
}

export function Maintenance() {
  const { data: entries, error } = usePolled("maintenance", readEntries);
  const resting = useAgents()?.filter(({ status: [state] }) => state === "plan") ?? [];
  return (
    <>
      {error && <Note state="bad">The schedule cannot be read: {error}</Note>}
      {entries && (
        <>
          <Head
            say={scheduleSentence(entries)}
            more={resting.length > 0 && `${count(resting.length, "agent takes", "agents take")} no tasks.`}
          />
          <Needs
            needs={resting.map(({ id, name, status: [state, text] }) => ({
              state,
              name,
              text,
              href: link("agents", id),
            }))}
          />
          <Table
            title="Schedule"
            rows={entries}
            rowKey={({ machine }) => keyOf(machine)}
            columns={COLUMNS}
            empty={
              <>
                Open one of the <a href={link("agents")}>agents</a> to plan its maintenance, or to drain it now.
              </>
            }
          />
        </>
      )}
    </>
  );
}
