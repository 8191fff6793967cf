/** The panel of a selection: stop, start or label all of its nodes, with one result for each. */
import { useState } from "preact/hooks";
import { Act, Field } from "../ui/Act";
import { explainRefusal } from "../ui/explain";
import { byName, count, number } from "../ui/format";
import { get, send } from "../ui/http";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { Note } from "../ui/parts";
import { api } from "./api";
import { Callers, loadOffer, QUESTIONS } from "./Controls";
import { callersOf, loadDetails } from "./details";
import { parseLabels } from "./labels";
import { shortId } from "./model";
import { Panel, Part } from "./Panel";
import { picked, type Shown } from "./store";
import type { MapMessage, Results } from "./wire";

/** The most nodes that the app takes in one batch. */
const BATCH_MAX = 500;
/** The dialog asks the app what a stop means for at most so many of the nodes. */
const ASKED_MAX = 20;
const STOP = "docker_stop_container";

/** The routes that change nodes take whole ids. A node that has gone keeps its short one, and gets a result that says so. */
async function wholeIds(view: string, ids: string[]): Promise<string[]> {
  if (!ids.some((id) => id.endsWith(";<container>"))) return ids;
  const { nodes } = await get<MapMessage>(api("map", { view, stopped: "both", system: "all" }));
  const whole = new Map(nodes.map(({ id }) => [shortId(id), id]));
  return ids.map((id) => whole.get(id) ?? id);
}

/** Says what follows a stop, and who talks to the nodes. The details are used because a search hides links too. */
function Consequences({ ids, data }: { ids: string[]; data: Shown }) {
  const asked = ids.slice(0, ASKED_MAX);
  const ask = async (id: string) => {
    const node = await loadDetails(data.view, id);
    const stop = (await loadOffer(node.id)).controls.find((control) => control.id === STOP);
    return {
      callers: callersOf(node),
      says: stop ? (stop.consequence ?? QUESTIONS[STOP]?.says) : "It cannot be stopped now.",
    };
  };
  const { data: answers, error } = usePolled(asked.join(), () => Promise.all(asked.map(ask)), 10_000);
  if (!answers) return <p>{error ?? "The effects of this stop are loading."}</p>;
  const sentences = [...new Set(answers.map(({ says }) => says))];
  return (
    <>
      {sentences.map((sentence) => (
        <p>
          <b>{count(answers.filter(({ says }) => says === sentence).length, "node")}:</b> {sentence}
        </p>
      ))}
      <Callers
        callers={answers.flatMap(({ callers }) => callers).filter(({ peer }) => !ids.includes(peer))}
        object="them"
      />
      {ids.length > asked.length && <p>This was asked for the first {ASKED_MAX} nodes of the selection.</p>}
    </>
  );
}

const wordsOf = ({ status, error, state = "labelled" }: Results["results"][number]) =>
  error ? explainRefusal(status, error) : state;

export function ManyPanel({ data }: { data: Shown }) {
  const [last, setLast] = useState<{ selection: unknown; outcome: Results }>();
  const selection = picked.value;
  const outcome = last?.selection === selection ? last.outcome : undefined;
  const ids = [...selection.keys()];
  const listed = [...selection].slice(0, BATCH_MAX).sort(([, a], [, b]) => byName(a, b));
  const nodes = count(ids.length, "node");
  const results = new Map(outcome?.results.map((result) => [shortId(result.id), result]));
  const failed = outcome?.results.filter(({ status }) => status >= 300).length ?? 0;

  async function run(route: string, body: object) {
    setLast(undefined);
    const nodes = await wholeIds(data.view, ids);
    setLast({ selection, outcome: await send<Results>("POST", api(route), { ...body, nodes }) });
  }

  return (
    <Panel title={`${nodes} selected`} onClose={() => (picked.value = new Map())}>
      <div class="inside">
        {ids.length > BATCH_MAX ? (
          <Note state="warn">
            At most {BATCH_MAX} nodes can be changed at once. Narrow the search, and select again.
          </Note>
        ) : (
          <div class="row" role="group" aria-label="Controls">
            <Act label="Stop" confirm={`Stop ${nodes}`} danger run={() => run("batch", { action: "stop" })}>
              <Consequences ids={ids} data={data} />
            </Act>
            <Act label="Start" run={() => run("batch", { action: "start" })} />
            <Act
              label="Label"
              confirm={`Label ${nodes}`}
              run={async (field) => run("tags", parseLabels(field("labels")))}
            >
              <Field name="labels" label="Labels, such as team=pay. -team takes one away" />
              <p>
                The map keeps these labels and searches them. Docker cannot change the labels of a container, so it does
                not show them.
              </p>
            </Act>
          </div>
        )}
        <p role="status">
          {outcome &&
            `Done for ${number(outcome.results.length - failed)} of ${count(outcome.results.length, "node")}. ${outcome.note ?? ""}`}
        </p>
      </div>
      <Part>
        <ul class="results">
          {listed.map(([id, label]) => {
            const result = results.get(id);
            return (
              <li key={id}>
                {result && <Mark state={result.status < 300 ? "done" : "bad"} />} {label}
                {result && <span class="dim">: {wordsOf(result)}</span>}
              </li>
            );
          })}
        </ul>
      </Part>
    </Panel>
  );
}
