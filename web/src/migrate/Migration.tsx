/** One migration: its phases, both clusters, what must hold next, and the way back. */
import { Act, Field } from "../ui/Act";
import { count, duration } from "../ui/format";
import { get, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { Columns, type Happening, Head, Loading, Note, Pane, type Step, Steps, Timeline } from "../ui/parts";
import { may } from "../ui/rights";
import { API, LAST_PHASE, MARKS, nameOf, sentence, spaced, wayBack } from "./store";
import { Wings } from "./Wings";
import type { Conflicts, Migration, Phase, Report } from "./wire";

const EVENTS_SHOWN = 20;
const CONFLICTS_SHOWN = 50;

const order = (m: Migration, verb: string, body: object = {}) => send("POST", `${API}/${m.migration_id}/${verb}`, body);

function consequence({ source_cluster: source }: Migration, phase: number): string | undefined {
  return [
    `The target gets a copy of ${count(source.znodes ?? 0, "znode")}, and stays in step.`,
    "The phase waits until the target's masters stand for election.",
    "A master of the target becomes the leader. Tasks run on.",
    "The phase waits until the target's agents have registered.",
    `${count(source.tasks ?? 0, "task")} on ${count(source.agents ?? 0, "agent")} will be killed, for their frameworks to start them again.`,
    `The target takes the tree over. The source has ${count(source.connections ?? 0, "connection")} now.`,
  ][phase - 1];
}

function Acts({ m }: { m: Migration }) {
  const phase = m.next_phase;
  const halted =
    m.paused ||
    m.status === "failed" ||
    (m.status === "in_progress" && ["stopped", "failed"].includes(m.sync_metrics.state));
  const before = m.phases.filter(({ id, status }) => id < m.current_phase && status !== "skipped").at(-1)?.id ?? 0;
  const final = phase === LAST_PHASE && (m.mode === "client" || m.source_cluster.kind !== "Paddock");
  return (
    <>
      {halted && <Act label="Resume" run={() => order(m, "resume")} />}
      {!halted && m.status === "in_progress" && <Act label="Pause" run={() => order(m, "pause")} />}
      {m.current_phase > 0 && !m.rollback_obstacle && (
        <Act
          danger
          label="Go back"
          confirm="Roll back"
          run={(field) => order(m, "rollback", { to_phase: Number(field("phase")) })}
        >
          <p>
            Below phase 4, tasks on the target's agents are restarted on the source's. Phase 0 ends the sync
            {m.mode === "learner" && " and empties the target"}.
          </p>
          <Field name="phase" label="To phase" kind="number" initial={before} />
        </Act>
      )}
      {phase !== null && !halted && (
        <Act
          key={phase}
          main
          label={`Start phase ${phase}`}
          confirm={`Approve phase ${phase}`}
          typed={final ? m.migration_id : undefined}
          run={() => order(m, "advance", { phase, confirmed: true })}
        >
          <p>{consequence(m, phase)}</p>
        </Act>
      )}
    </>
  );
}

function Checks({ m }: { m: Migration }) {
  const checks = m.next_phase === null ? (m.phases[m.current_phase - 1]?.health_checks ?? []) : m.next_checks;
  return (
    <Pane
      title={m.next_phase === null ? `Checks of phase ${m.current_phase}` : `Before phase ${m.next_phase} may start`}
      aside={`${checks.filter((check) => check.passed).length} of ${checks.length} hold`}
    >
      {checks.map(({ name, passed, detail }) => (
        <p key={name} class="check">
          <Mark state={passed ? "done" : "warn"} />
          {spaced(name)}
          <span class="dim">{detail}</span>
        </p>
      ))}
    </Pane>
  );
}

function Held({ m }: { m: Migration }) {
  const { data } = usePolled(m.migration_id, () => get<Conflicts>(`${API}/${m.migration_id}/conflicts`));
  return (
    <Pane title="Conflicts" aside={count(m.sync_metrics.conflicts_held, "is held", "are held")}>
      {data?.conflicts.slice(0, CONFLICTS_SHOWN).map(({ path, detail }) => (
        <div key={path} class="row">
          <code>{path}</code>
          <span class="end dim">{detail}</span>
          {may("administer") &&
            ["source", "target"].map((side) => (
              <Act
                label={`Keep ${side}`}
                confirm={`Keep the ${side}'s version`}
                run={() => order(m, "conflicts", { resolve: path, with: side })}
              >
                <p>The other version of {path} is given up.</p>
              </Act>
            ))}
        </div>
      ))}
    </Pane>
  );
}

const step = ({ id, name, status, duration_seconds }: Phase): Step => ({
  state: MARKS[status],
  title: `${id} ${name}`,
  text: spaced(status) + (duration_seconds > 0 ? `, ${duration(duration_seconds * 1000)}` : ""),
});

const happening = ({ when, who, what, result }: Report["audit"][number]): Happening => ({
  ms: Date.parse(when),
  state: /^(done|accepted|completed|over|all checks hold)$/.test(result) ? "ok" : "warn",
  text: (
    <>
      {what}: {result} <span class="dim">{who}</span>
    </>
  ),
});

export function MigrationPage({ id }: { id: string }) {
  const { data: m, error } = usePolled(id, () => get<Report>(`${API}/${encodeURIComponent(id)}/report`));
  if (!m) return error ? <Head say="The migration cannot be shown." more={error} /> : <Loading />;
  return (
    <>
      <Head
        say={sentence(m)}
        more={
          <>
            <b>{nameOf(m)}</b>, in {m.mode} mode. {wayBack(m)}
          </>
        }
      >
        {may("administer") && <Acts m={m} />}
      </Head>
      {error && <Note state="bad">{error}</Note>}
      {m.alarms.map(({ message }) => (
        <Note state="bad">{message}</Note>
      ))}
      {m.alerts.map(({ message }) => (
        <Note state="warn">{message}</Note>
      ))}
      {m.waiting_for && <Note state={MARKS[m.status]}>{m.waiting_for}</Note>}
      <Pane title="Phases">
        <Steps steps={m.phases.map(step)} />
      </Pane>
      <Wings m={m} />
      <Columns
        side={
          <Pane title="What happened" aside={<button onClick={() => print()}>Print</button>}>
            <Timeline events={m.audit.slice(-EVENTS_SHOWN).reverse().map(happening)} />
          </Pane>
        }
      >
        {m.sync_metrics.conflicts_held > 0 && <Held m={m} />}
        <Checks m={m} />
        {m.notes.map((note) => (
          <p class="dim">{note}</p>
        ))}
      </Columns>
    </>
  );
}
