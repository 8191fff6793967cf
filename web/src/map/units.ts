/** The figures of the map as the page writes them. Traffic counts in powers of 1,000 and memory in powers of 1,024. */
import { number } from "../ui/format";

const THIN = "\u202f";

/** Keeps two or three digits. */
export const rounded = (value: number) =>
  number(Math.abs(value) < 10 ? Number(value.toPrecision(2)) : Math.round(value));

function scaled(value: number, base: number, units: string[]): string {
  const step = Math.min(Math.floor(Math.log(Math.max(value, 1)) / Math.log(base) + 1e-9), units.length - 1);
  return `${rounded(value / base ** step)}${THIN}${units[step]}`;
}

export const bytes = (value: number) => scaled(value, 1024, ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]);
export const rate = (bytesPerSecond: number) => scaled(bytesPerSecond, 1000, ["B/s", "kB/s", "MB/s", "GB/s", "TB/s"]);
export const percentage = (value: number) => `${rounded(value)}${THIN}%`;
export const roundTrip = (microseconds: number) => `${rounded(microseconds / 1000)}${THIN}ms`;

/** Splits "2.9 MB/s" into its number and its unit. */
export const apart = (text: string) => text.split(THIN) as [value: string, unit?: string];

/** Returns "02:41:15" in the reader's zone. The past has steps of 15 s, which minutes alone would hide. */
export function moment(ms: number): string {
  const date = new Date(ms);
  const day = date.toDateString() === new Date().toDateString() ? {} : ({ day: "numeric", month: "short" } as const);
  return date.toLocaleString("en-GB", { ...day, hour: "2-digit", minute: "2-digit", second: "2-digit" });
}
