/** The slider that goes back in time, over the traffic, the failures and the changes of that time. */
import { useEffect, useState } from "preact/hooks";
import { clock } from "../ui/format";
import { get } from "../ui/http";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { timestamp } from "./address";
import { api, zone } from "./api";
import { positionOf, stopAfter, stopAt, stopBefore } from "./stops";
import { address, go, href, incidents } from "./store";
import { moment } from "./units";
import type { Past } from "./wire";

const MINUTE_MS = 60_000;
const SPANS = {
  "15 min": 15 * MINUTE_MS,
  "1 hour": 60 * MINUTE_MS,
  "1 day": 1440 * MINUTE_MS,
  "30 days": 43_200 * MINUTE_MS,
};
const BARS = 120;
const BAR_HEIGHT = 26;
const FAILURE_HEIGHT = 8;
const GO_AFTER_MS = 150;
/** The words of a mark take about this share of the width, and a mark alone about that one. */
const ROOM = { words: 0.3, mark: 0.025 };
const ARROWS: Partial<Record<string, typeof stopBefore>> = {
  ArrowLeft: stopBefore,
  ArrowDown: stopBefore,
  ArrowRight: stopAfter,
  ArrowUp: stopAfter,
};

function Bars({ past, share }: { past: Past; share: (ms: number) => number }) {
  const most = Math.max(1, ...past.points.map((point) => point.bytes_per_second));
  const bottom = BAR_HEIGHT + FAILURE_HEIGHT + 1;
  return (
    <svg class="bars" viewBox={`0 0 ${BARS} ${bottom}`} preserveAspectRatio="none" aria-hidden>
      {past.points.map(({ time, bytes_per_second, failed }) => {
        const x = Math.min(BARS - 1, Math.floor(share(Date.parse(time)) * BARS));
        const height = 2 + ((BAR_HEIGHT - 2) * bytes_per_second) / most;
        return (
          <g key={time}>
            <rect x={x} y={bottom - height} width="0.7" height={height} />
            {failed > 0 && <rect class="failures" x={x} y={BAR_HEIGHT - height} width="0.7" height={FAILURE_HEIGHT} />}
          </g>
        );
      })}
    </svg>
  );
}

/** Shows the newest marks that have room, each with its words on its left if those have room too. */
function Marks({ past, share }: { past: Past; share: (ms: number) => number }) {
  let free = Infinity;
  return [...past.marks].reverse().map(({ time, state, text }) => {
    const at = share(Date.parse(time));
    if (at > free || at < 0) return null;
    const worded = at > ROOM.words;
    free = at - (worded ? ROOM.words : ROOM.mark);
    return (
      <p
        key={time + text}
        class="event"
        style={{ right: `${(1 - at) * 100}%` }}
        title={`${moment(Date.parse(time))}: ${text}`}
      >
        {worded && <span class="wide">{text}</span>}
        <Mark state={state} />
      </p>
    );
  });
}

/** Returns the moment that is most worth comparing with the present: just before the worst link broke, or 5 min ago. */
function telling(past: Past, first: number): number {
  const worst = incidents.value?.incidents[0];
  const before = worst ? Date.parse(worst.cause?.time ?? worst.since) - 1000 : Date.parse(past.now) - 5 * MINUTE_MS;
  return Math.max(first, Math.floor(before / past.interval_ms) * past.interval_ms);
}

function CompareLink({ past, first }: { past: Past; first: number }) {
  const { at, compare } = address.value;
  const other = at || telling(past, first);
  return (
    <a class="button" href={href(compare ? { compare: 0 } : { at: 0, compare: other, node: "" })}>
      {compare ? "Stop comparing" : `Compare with ${at ? "now" : clock(other)}`}
    </a>
  );
}

function Track({ past }: { past: Past }) {
  const [dragged, setDragged] = useState<number>();
  const [from, to] = [Date.parse(past.from), Date.parse(past.to)];
  const share = (ms: number) => (ms - from) / (to - from);
  const at = dragged ?? address.value.at;

  useEffect(() => {
    if (dragged === undefined) return;
    const timer = setTimeout(() => {
      go({ at: dragged }, address.value.at !== 0);
      setDragged(undefined);
    }, GO_AFTER_MS);
    return () => clearTimeout(timer);
  }, [dragged]);

  function onKeyDown(event: KeyboardEvent) {
    const nextStop = ARROWS[event.key];
    if (!nextStop || event.altKey || event.metaKey) return; // those belong to the browser's history
    event.preventDefault();
    setDragged(nextStop(past, at));
  }

  return (
    <div class="track">
      <Marks past={past} share={share} />
      <Bars past={past} share={share} />
      <input
        type="range"
        aria-label="Time"
        aria-valuetext={at ? moment(at) : "now"}
        min={positionOf(past, from)}
        max={positionOf(past, 0)}
        value={positionOf(past, at)}
        onInput={(event) => setDragged(stopAt(past, event.currentTarget.valueAsNumber))}
        onKeyDown={onKeyDown}
      />
      <p class="axis dim">
        {[0, 1, 2, 3].map((quarter) => (
          <span class={quarter > 0 ? "wide" : undefined}>{clock(from + ((to - from) * quarter) / 4)}</span>
        ))}
        <span>now</span>
      </p>
    </div>
  );
}

export function Slider() {
  const { at } = address.value;
  const [wanted, setWanted] = useState(SPANS["1 hour"]);
  const span = Object.values(SPANS).find((ms) => ms >= wanted && (!at || Date.now() - at <= ms)) ?? SPANS["30 days"];
  const ask = () => get<Past>(api("past", { from: timestamp(Date.now() - span), points: String(BARS), ...zone() }));
  const { data: past, error } = usePolled(`past ${span}`, ask, 5000);
  const first = past?.first && Date.parse(past.first);
  return (
    <div class="slider">
      <div>
        <p class="row">
          <Mark state={at ? "plan" : "ok"} />
          <b>{at ? moment(at) : `Now${past ? `, ${clock(Date.parse(past.now))}` : ""}`}</b>
          {at > 0 && <a href={href({ at: 0 })}>Back to now</a>}
          <select
            class="end"
            aria-label="Span of the slider"
            value={span}
            onChange={(event) => setWanted(Number(event.currentTarget.value))}
          >
            {Object.entries(SPANS).map(([label, ms]) => (
              <option value={ms}>{label}</option>
            ))}
          </select>
        </p>
        {past && first ? <CompareLink past={past} first={first} /> : null}
      </div>
      {past && first ? (
        <Track past={past} />
      ) : (
        <p class="dim">{error ?? (past && "The past begins with the first stored moment, within 15 s.")}</p>
      )}
      {past?.problem && <p class="problem">The past is not being kept: {past.problem}</p>}
    </div>
  );
}
