/**
 * The times at which the slider stops: every multiple of the recording interval, and the start of every break, which
 * may lie wholly between two of those. Times are milliseconds since 1970, and 0 stands for the present.
 */
import type { Past } from "./wire";

type Period = Pick<Past, "first" | "from" | "to" | "interval_ms"> & { marks: { time: string; state: string }[] };

const breaksOf = ({ marks }: Period) =>
  marks.filter(({ state }) => state === "bad").map(({ time }) => Date.parse(time));

function clamp({ first, from, to }: Period, ms: number): number {
  return ms >= Date.parse(to) ? 0 : Math.max(ms, Date.parse(first ?? from));
}

/** The slider has one position for each interval. Its last position is the present. */
export function positionOf(period: Period, at: number): number {
  const last = Math.ceil(Date.parse(period.to) / period.interval_ms);
  return at ? Math.min(last - 1, Math.ceil(at / period.interval_ms)) : last;
}

/** Returns the stop for a position to which the slider was dragged. A break at that position takes precedence. */
export function stopAt(period: Period, position: number): number {
  const broke = breaksOf(period).find((ms) => positionOf(period, ms) === position);
  return clamp(period, broke ?? position * period.interval_ms);
}

export function stopBefore(period: Period, at: number): number {
  const start = at || Date.parse(period.to);
  const regular = (Math.ceil(start / period.interval_ms) - 1) * period.interval_ms;
  return clamp(period, Math.max(regular, ...breaksOf(period).filter((ms) => ms < start)));
}

export function stopAfter(period: Period, at: number): number {
  const regular = (Math.floor(at / period.interval_ms) + 1) * period.interval_ms;
  return at && clamp(period, Math.min(regular, ...breaksOf(period).filter((ms) => ms > at)));
}
