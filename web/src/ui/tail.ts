/** The end of a growing file in a sandbox, as lines. */

export const LINES_MAX = 20_000;
const PIECE_BYTES = 65_536; // the most that an agent gives at once
const BACKLOG_BYTES = 512 * 1024;
const LINE_LENGTH_MAX = 10_000;

/** A task's own folder, by the agent's virtual path. */
export function sandboxOf(frameworkId: string, executorId: string, taskInGroup?: string): string {
  return `/frameworks/${frameworkId}/executors/${executorId}/runs/latest${taskInGroup ? `/tasks/${taskInGroup}` : ""}`;
}

/** The agent's /files/read; offset -1 asks for the size. */
export type Read = (offset: number, length: number) => Promise<{ data: string; offset: number }>;

/** The last lines of a text that arrives in pieces. */
export class LineBuffer {
  /** The last one is still open, and may be empty. */
  lines = [""];
  /** How many lines have ended, kept or not. */
  total = 0;
  /** Whether the text has more than `lines`. */
  cut = false;

  add(text: string): void {
    const fresh = `${this.lines.at(-1)}${text}`.split(/\r?\n/).map((line) => line.slice(0, LINE_LENGTH_MAX));
    this.total += fresh.length - 1;
    this.lines = this.lines.slice(0, -1).concat(fresh).slice(-LINES_MAX);
    this.cut ||= this.lines.length === LINES_MAX;
  }
}

export class Tail extends LineBuffer {
  private offset = 0;

  constructor(private readonly read: Read) {
    super();
  }

  /** Reads what is new, and tells whether there was something. */
  async advance(): Promise<boolean> {
    const size = (await this.read(-1, 0)).offset;
    if (size === this.offset) return false;
    if (size < this.offset) this.offset = 0; // rotated
    if (size - this.offset > BACKLOG_BYTES) {
      this.offset = size - BACKLOG_BYTES;
      this.lines = [""];
      this.cut = true;
    }
    while (this.offset < size) {
      // The text's length says nothing about bytes that are not UTF-8, so the offset goes by what was asked for.
      const length = Math.min(size - this.offset, PIECE_BYTES);
      this.add((await this.read(this.offset, length)).data);
      this.offset += length;
    }
    return true;
  }
}
