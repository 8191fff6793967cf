/** A button whose dialog changes a definition: the reader edits it, sees the difference, and then confirms. */
import type { ComponentChildren as Children } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { Dialog } from "./Act";
import { rebase } from "./diff";
import { Difference } from "./Difference";
import { FormAndJson, SchemaForm } from "./Form";
import { isTemporary, messageOf, Refusal } from "./http";
import { lost, refresh, retryDelay } from "./live";
import { Note } from "./parts";
import { type Fault, faultsInMessage, faultsOf, type Schema } from "./schema";

/** The state in which a change begins. It is read once when the dialog opens, and live data do not alter it. */
export interface Start<Value> {
  /** The definition as it is stored. It is missing for something new. */
  before?: Value;
  /** The definition that the dialog proposes. It is `before` unless given. */
  after?: Value;
  /** Identifies the stored state, so that the server can refuse the change with 412 if that state is gone. */
  version?: string;
}

export interface ChangeProps<Value> {
  label: string;
  /** The dialog's title and its last button, "Deploy shop/web". */
  confirm: string;
  main?: boolean;
  danger?: boolean;
  start: () => Start<Value> | Promise<Start<Value>>;
  /** Without a schema there is nothing to edit, and the dialog opens on the difference. */
  schema?: Schema;
  /** The label of the JSON beside the form. Without it the form stands alone, with the difference below it. */
  jsonLabel?: string;
  /** Replaces the difference between `before` and the edited value, for example by that of two rendered apps. */
  review?: (after: Value, start: Start<Value>) => Children | Promise<Children>;
  /** Finds the faults of single fields in a failure of `review` or `run`. By default it reads "/path: text" lines. */
  faultsIn?: (failure: unknown) => Fault[];
  run: (after: Value, start: Start<Value>) => Promise<unknown>;
  /** The consequences, shown with the difference. */
  children?: Children;
}

function ChangeDialog<Value>(props: ChangeProps<Value> & { onClose: () => void }) {
  const { confirm, schema, jsonLabel, onClose, faultsIn = (failure) => faultsInMessage(messageOf(failure)) } = props;
  const hasTwoSteps = schema !== undefined && (jsonLabel !== undefined || props.review !== undefined);
  const [start, setStart] = useState<Start<Value>>();
  const [draft, setDraft] = useState<Value>();
  const [review, setReview] = useState<{ view: Children }>();
  const [faults, setFaults] = useState<Fault[]>([]);
  const [error, setError] = useState("");
  /** The stored definition that the reader began with, once the server has said that it is stale. */
  const [stale, setStale] = useState<{ before?: Value }>();
  const [busy, setBusy] = useState(false);
  const element = useRef<HTMLFormElement>(null);
  const editing = schema !== undefined && !(hasTwoSteps && review);

  async function attempt(step: () => Promise<void>) {
    setBusy(true);
    setError("");
    try {
      await step();
    } catch (failure) {
      const found = schema ? faultsIn(failure) : [];
      setFaults(found);
      if (found.length > 0) setReview(undefined);
      setError(messageOf(failure));
    }
    setBusy(false);
  }

  async function show(from: Start<Value>, value: Value, reviewed: boolean) {
    const view = reviewed ? await props.review?.(value, from) : undefined;
    setStart(from);
    setDraft(value);
    setReview(reviewed ? { view } : undefined);
  }

  // The reader can do nothing until the first read succeeds, so the dialog repeats it.
  useEffect(() => {
    let isOpen = true;
    const load = (failures: number) =>
      attempt(async () => {
        try {
          const first = await props.start();
          await show(first, (first.after ?? first.before) as Value, !schema);
        } catch (failure) {
          if (isTemporary(failure)) setTimeout(() => isOpen && void load(failures + 1), retryDelay(failures + 1));
          throw failure;
        }
      });
    void load(0);
    return () => void (isOpen = false);
  }, []);

  // The first faulty field may be far down a long form.
  useEffect(() => element.current?.querySelector<HTMLElement>("[aria-invalid=true]")?.focus(), [faults]);

  /** After a stale edit, the reader's own changes are carried over to the newer definition and shown again. */
  async function apply(from: Start<Value>, value: Value) {
    try {
      await props.run(value, from);
      onClose();
      refresh();
    } catch (failure) {
      if (!(failure instanceof Refusal && failure.status === 412)) throw failure;
      const newer = await props.start();
      setStale({ before: from.before });
      await show(newer, (schema ? rebase(from.before, value, newer.before) : newer.after) as Value, true);
    }
  }

  function submit(from: Start<Value>) {
    const found = schema && editing ? faultsOf(schema, draft) : [];
    setFaults(found);
    if (found.length > 0) setError(found.map(({ path, text }) => `${path.slice(1)} ${text}.`).join("\n"));
    else void attempt(() => (editing && hasTwoSteps ? show(from, draft as Value, true) : apply(from, draft as Value)));
  }

  const form = schema && { schema, faults, value: draft, onChange: (value: unknown) => setDraft(value as Value) };
  return (
    <Dialog title={confirm} onClose={onClose}>
      <form
        ref={element}
        onSubmit={(event) => {
          event.preventDefault();
          if (start && !busy) submit(start);
        }}
      >
        {start && stale && (
          <Note state="warn">
            <p role="alert">Your change was refused, because somebody else changed this in the meantime:</p>
            <Difference label="The other change" before={stale.before} after={start.before} />
            <p>Below is your change to the newer definition. Check it and confirm it again.</p>
          </Note>
        )}
        {start &&
          form &&
          editing &&
          (jsonLabel ? <FormAndJson {...form} jsonLabel={jsonLabel} /> : <SchemaForm {...form} />)}
        {start && !(editing && hasTwoSteps) && (
          <>
            {review?.view ?? <Difference before={start.before} after={draft} />}
            {props.children}
          </>
        )}
        <div class="finish">
          {error && <Note state="bad">{error}</Note>}
          <div class="row">
            {hasTwoSteps && !editing && (
              <button type="button" onClick={() => setReview(undefined)}>
                Edit again
              </button>
            )}
            <button type="button" class="end" onClick={onClose}>
              Keep as it is
            </button>
            <button class={props.danger ? "danger" : "main"} disabled={busy || !start || lost.value}>
              {editing && hasTwoSteps ? "See the difference" : confirm}
            </button>
          </div>
        </div>
      </form>
    </Dialog>
  );
}

export function Change<Value>(props: ChangeProps<Value>) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <button class={props.main ? "main" : ""} disabled={lost.value} onClick={() => setOpen(true)}>
        {props.label}…
      </button>
      {open && <ChangeDialog {...props} onClose={() => setOpen(false)} />}
    </>
  );
}
