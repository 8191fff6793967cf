/** A task's output. It follows the end, and stands still while the reader has scrolled up. */
import Anser from "anser";
import type { ComponentChildren as Children } from "preact";
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { count } from "./format";
import { get, Refusal } from "./http";
import { usePolled } from "./live";
import { Marked } from "./Mark";
import { Note, Pane } from "./parts";
import { apiUrl, inSite } from "./place";
import type { Status } from "./state";
import { type LineBuffer, Tail } from "./tail";

const NEAR_END_PX = 8;
const FOLLOW_EVERY_MS = 500;
const GLANCE_EVERY_MS = 3000; // for a stream that is hidden, or whose task has ended
const ANSI_CLASSES: Record<string, string> = {
  red: "bad",
  green: "ok",
  yellow: "warn",
  blue: "move",
  cyan: "ok",
  magenta: "move",
};

/** Returns an agent's URL. On a daemon's own port that daemon relays, and `base` leads to its root: "" or "../". */
export const agentUrl = (base: string, agentId: string) =>
  inSite
    ? apiUrl("gateway", `agent/${encodeURIComponent(agentId)}`)
    : `${base}paddock/agents/${encodeURIComponent(agentId)}`;

function coloured(text: string) {
  return Anser.ansiToJson(text, { use_classes: true, remove_empty: true }).map(({ content, fg }) =>
    fg ? <span class={ANSI_CLASSES[fg.replace(/^ansi-(bright-)?/, "")]}>{content}</span> : content,
  );
}

function useTail(url: string, everyMs: number) {
  const tail = useMemo(() => new Tail((offset, length) => get(`${url}&offset=${offset}&length=${length}`)), [url]);
  const { data: found, error } = usePolled(
    `${url} ${everyMs}`,
    async () => {
      try {
        await tail.advance();
        return true;
      } catch (failure) {
        if (failure instanceof Refusal && failure.status === 404) return false;
        throw failure;
      }
    },
    everyMs,
  );
  return {
    tail,
    isRead: found === true,
    error: found === false ? "The task has not started, or its sandbox is gone." : error,
  };
}

/** The lines that stand still, and how many lines the file had then. */
export type Pause = { lines: string[]; total: number } | undefined;

interface LinesProps {
  name: string;
  tail: LineBuffer;
  /** It is false until the text has arrived. */
  isRead?: boolean;
  find: string;
  wrap: boolean;
  /** The window shares the pane with the other stream. */
  half: boolean;
  pause: Pause;
  onPause: (pause: Pause) => void;
}

/** A window on the end of a text. It pauses when the reader scrolls up. */
export function Lines({ name, tail, isRead = true, find, wrap, half, pause, onPause }: LinesProps) {
  const { lines } = pause ?? tail;
  const text = useMemo(
    () => coloured(lines.filter((line) => line.toLowerCase().includes(find.toLowerCase())).join("\n")),
    [lines, find],
  );
  const view = useRef<HTMLDivElement>(null);

  useLayoutEffect(() => {
    if (!pause) view.current?.scrollTo({ top: view.current.scrollHeight });
  }, [text, pause, wrap, half]);

  function onScroll({ scrollHeight, scrollTop, clientHeight }: HTMLElement) {
    const atEnd = scrollHeight - scrollTop - clientHeight < NEAR_END_PX;
    onPause(atEnd ? undefined : (pause ?? { lines, total: tail.total }));
  }

  return (
    <>
      {half && (
        <p class="tools dim">
          {name}
          {isEmpty(tail) && (isRead ? " is empty" : " has not been read yet")}
        </p>
      )}
      <div
        ref={view}
        class={`window output ${wrap ? "wrap" : ""} ${half ? "half" : ""}`}
        role="log"
        aria-live="off"
        aria-label={name}
        tabIndex={0}
        hidden={half && isEmpty(tail)}
        onScroll={(event) => onScroll(event.currentTarget)}
      >
        {text}
      </div>
    </>
  );
}

const isEmpty = (tail: LineBuffer) => tail.total === 0 && !tail.lines[0];

function useStream(name: string, { agent, sandbox }: OutputProps, followed: boolean) {
  const file = `?path=${encodeURIComponent(`${sandbox}/${name}`)}`;
  const { tail, isRead, error } = useTail(`${agent}/files/read${file}`, followed ? FOLLOW_EVERY_MS : GLANCE_EVERY_MS);
  const [pause, onPause] = useState<Pause>(undefined);
  useLayoutEffect(() => onPause(undefined), [tail, followed]);
  return { name, tail, isRead, error, pause, onPause, download: `${agent}/files/download${file}` };
}

interface OutputProps {
  title?: string;
  agent: string;
  sandbox: string;
  /** The task has ended, so there is nothing to follow. */
  ended?: boolean;
  /** The task has failed. The pane then opens on the last lines of both streams. */
  failed?: boolean;
  /** The pane opens on both streams in any case. */
  both?: boolean;
  /** They stand above the pane's own tools. */
  children?: Children;
}

export function Output(props: OutputProps) {
  const { title = "Output", failed = false, ended = failed } = props;
  const [chosen, setChosen] = useState<string>();
  const [find, setFind] = useState("");
  const [wrap, setWrap] = useState(false);
  const choice = chosen ?? (failed || props.both ? "both" : "stdout");
  const stdout = useStream("stdout", props, !ended && choice !== "stderr");
  const stderr = useStream("stderr", props, !ended && choice !== "stdout");
  const shown = [stdout, stderr].filter(({ name }) => choice === name || choice === "both");
  const error = shown.find((stream) => stream.error)?.error;
  const held = shown.find(({ pause }) => pause);
  const status: Status = ended
    ? [failed ? "bad" : "plan", "The task has ended"]
    : held?.pause
      ? ["plan", `Paused, ${count(held.tail.total - held.pause.total, "new line")}`]
      : ["ok", "Following"];

  return (
    <Pane flush title={title} aside={!error && <Marked status={status} />}>
      {props.children}
      <div class="tools row">
        <input
          type="search"
          aria-label="Find in output"
          placeholder="Only lines with"
          onInput={(event) => setFind(event.currentTarget.value)}
        />
        {["stdout", "stderr", "both"].map((name) => (
          <button aria-label={name} aria-pressed={choice === name} onClick={() => setChosen(name)}>
            {name}
            {name === "stderr" && !isEmpty(stderr.tail) && ` (${count(stderr.tail.total || 1, "line")})`}
          </button>
        ))}
        <button aria-pressed={wrap} onClick={() => setWrap(!wrap)}>
          Wrap
        </button>
        <span class="end row">
          {shown.map(({ name, tail, download }) => (
            <a href={download} download={name}>
              Download{shown.length > 1 && ` ${name}`}
              {tail.cut && " with earlier lines"}
            </a>
          ))}
        </span>
      </div>
      {error && (
        <div class="inside">
          <Note state="off">{error}</Note>
        </div>
      )}
      {shown.map((stream) => (
        <Lines key={stream.name} {...stream} find={find} wrap={wrap} half={shown.length > 1} />
      ))}
    </Pane>
  );
}
