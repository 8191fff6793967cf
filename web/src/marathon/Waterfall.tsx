/** The steps of a service's last deployments on one time axis, which shows where their time went. */
import { useState } from "preact/hooks";
import { count, duration } from "../ui/format";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { Pane, Time } from "../ui/parts";
import type { State } from "../ui/state";
import { api, instanceName, shortName } from "./store";
import "./waterfall.css";

interface Span {
  name: string;
  spanId: string;
  startMs: number;
  durationMs: number;
  ended: boolean;
  appId?: string;
  instanceId?: string;
  host?: string;
  note?: string;
  error?: string;
}

interface Trace {
  deploymentId: string;
  traceId: string;
  startedAt: string;
  durationMs: number;
  state: "running" | "succeeded" | "failed";
  reason: string | null;
  partial: boolean;
  spans: Span[];
  longestSpanId: string | null;
  omittedSpans: number;
}

const TRACES_SHOWN = 5;
const ROWS_AT_FIRST = 24;
const POLL_MS = 2000;
const MARKS: Record<Trace["state"], State> = { running: "move", succeeded: "ok", failed: "bad" };
const OUTCOMES = { running: "has run for", succeeded: "took", failed: "failed after" };

function elapsed(ms: number): string {
  if (ms < 1000) return `${ms}\u202fms`;
  return ms < 120_000 ? `${(ms / 1000).toFixed(1)}\u202fs` : duration(ms);
}

function Summary({ trace }: { trace: Trace }) {
  const longest = trace.spans.find(({ spanId }) => spanId === trace.longestSpanId);
  return (
    <p>
      This deployment {OUTCOMES[trace.state]} {elapsed(trace.durationMs)}.{" "}
      {longest && (
        <>
          Its longest step is <b>{longest.name}</b>: {elapsed(longest.durationMs)}
          {longest.host && ` on ${longest.host}`}.{" "}
        </>
      )}
      {trace.reason} {trace.partial && "Another scheduler led when it began, so its first steps are missing."}
    </p>
  );
}

function Row(props: { span: Span; subject: string; isFirst: boolean; isLongest: boolean; totalMs: number }) {
  const { span, totalMs } = props;
  const state: State = span.error ? "bad" : !span.ended ? "move" : "ok";
  const place = { left: `${(span.startMs / totalMs) * 100}%`, width: `${(span.durationMs / totalMs) * 100}%` };
  const remark = [span.error, span.note].filter(Boolean).join(" ");
  return (
    <li class={`${state} ${props.isFirst ? "first" : ""} ${props.isLongest ? "longest" : ""}`}>
      <code title={span.host}>{props.isFirst && props.subject}</code>
      <span class="step">
        {span.name} {state !== "ok" && <Mark state={state} />}
      </span>
      <span class="track" title={`It begins at ${elapsed(span.startMs)}.`}>
        <i style={place} />
      </span>
      <span class="took">
        {elapsed(span.durationMs)}
        {!span.ended && " so far"}
      </span>
      {remark && <span class="remark dim">{remark}</span>}
    </li>
  );
}

function Rows({ trace, appId }: { trace: Trace; appId: string }) {
  const [showsAll, setShowsAll] = useState(false);
  // A balancer's step may end after the deployment.
  const totalMs = Math.max(1, trace.durationMs, ...trace.spans.map((span) => span.startMs + span.durationMs));
  const first = new Set(trace.spans.filter((span) => (span.appId ?? appId) === appId).slice(0, ROWS_AT_FIRST));
  const shown = trace.spans.filter((span) => showsAll || first.has(span) || span.spanId === trace.longestSpanId);
  const subjects = shown.map(({ appId: own = appId, instanceId = "" }) =>
    `${own === appId ? "" : shortName(own)} ${instanceName(instanceId)}`.trim(),
  );
  return (
    <>
      <ol class="waterfall">
        {shown.map((span, k) => (
          <Row
            key={span.spanId}
            span={span}
            subject={subjects[k] ?? ""}
            isFirst={subjects[k] !== subjects[k - 1]}
            isLongest={span.spanId === trace.longestSpanId}
            totalMs={totalMs}
          />
        ))}
      </ol>
      <div class="row dim">
        {shown.length < trace.spans.length && (
          <button onClick={() => setShowsAll(true)}>Show all {count(trace.spans.length, "step")}</button>
        )}
        {trace.omittedSpans > 0 && `${count(trace.omittedSpans, "more step is", "more steps are")} left out.`}
        <span class="end">
          Trace <code>{trace.traceId}</code>
        </span>
      </div>
    </>
  );
}

export function Waterfall({ appId }: { appId: string }) {
  const { data } = usePolled(appId, () => get<{ traces: Trace[] }>(api("traces", appId)), POLL_MS);
  const [chosenId, choose] = useState("");
  const traces = data?.traces.slice(0, TRACES_SHOWN) ?? [];
  const trace = traces.find(({ deploymentId }) => deploymentId === chosenId) ?? traces[0];
  if (!trace) return null;
  return (
    <Pane title="Last deployments">
      <div class="stack traces">
        <div class="row">
          {traces.map((each) => (
            <button key={each.deploymentId} aria-pressed={each === trace} onClick={() => choose(each.deploymentId)}>
              <Mark state={MARKS[each.state]} /> <Time ms={Date.parse(each.startedAt)} />, {elapsed(each.durationMs)}
            </button>
          ))}
        </div>
        <Summary trace={trace} />
        <Rows key={trace.deploymentId} trace={trace} appId={appId} />
      </div>
    </Pane>
  );
}
