/** All agents at a glance: a few by name, many as a cell each by zone and rack. */
import { useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { byName, percent, share } from "../ui/format";
import { lost } from "../ui/live";
import { Mark, SHAPES } from "../ui/Mark";
import { Gauge } from "../ui/parts";
import { link } from "../ui/route";
import type { Agent } from "./model";

const NAMED_MAX = 8;
const LABEL_PX = 20;
const GAP_PX = 12;
const GROUP_PX_MIN = 64;
const MARK_PX_MIN = 11;
const RACKS_MAX = 60; // beyond that, by zone alone

interface Cell {
  agent: Agent;
  x: number;
  y: number;
}

const load = ({ promised, total }: Agent) =>
  Math.max(...["cpus", "mem"].map((name) => share(promised[name] ?? 0, total[name] ?? 0)));

function groupsOf(agents: Agent[], byRack = true): [string, Agent[]][] {
  const groups = new Map<string, Agent[]>();
  for (const agent of agents) {
    const name = `${agent.zone} ${(byRack && agent.attributes.rack) || ""}`.trim();
    if (!groups.has(name)) groups.set(name, []);
    groups.get(name)?.push(agent);
  }
  return byRack && groups.size > RACKS_MAX ? groupsOf(agents, false) : [...groups].sort(([a], [b]) => byName(a, b));
}

function layOut(agents: Agent[], width: number) {
  const pitch = Math.max(5, Math.min(32, Math.floor(Math.sqrt((width * 300) / agents.length))));
  const groups = groupsOf(agents);
  const cells: Cell[] = [];
  const labels: { text: string; x: number; y: number; span: number }[] = [];
  let [x, y, height] = [0, 0, 0];
  for (const [text, members] of groups) {
    const wanted = groups.length > 1 ? Math.ceil(Math.max(members.length / 8, GROUP_PX_MIN / pitch)) : Infinity;
    const columns = Math.max(1, Math.min(wanted, Math.floor(width / pitch)));
    if (x > 0 && x + columns * pitch > width) [x, y] = [0, height + GAP_PX];
    const top = text || groups.length > 1 ? y + LABEL_PX : y;
    labels.push({ text, x, y, span: columns * pitch });
    members.forEach((agent, i) =>
      cells.push({ agent, x: x + (i % columns) * pitch, y: top + Math.floor(i / columns) * pitch }),
    );
    height = Math.max(height, top + Math.ceil(members.length / columns) * pitch);
    x += columns * pitch + GAP_PX;
  }
  return { cells, labels, pitch, width, height };
}

/** A canvas cannot read light-dark(), so each token is resolved through the element's colour. */
function palette(element: HTMLElement): (token: string) => string {
  const known: Record<string, string> = {};
  const resolve = (token: string) => {
    element.style.color = `var(--${token})`;
    return getComputedStyle(element).color;
  };
  return (token) => (known[token] ??= resolve(token));
}

function paintMark(
  pen: CanvasRenderingContext2D,
  { agent, x, y }: Cell,
  side: number,
  colour: (token: string) => string,
) {
  const [state] = agent.status;
  const { fill, line, cut } = SHAPES[state];
  pen.save();
  pen.transform(side / 14, 0, 0, side / 14, x, y);
  pen.fillStyle = pen.strokeStyle = colour(`${state === "plan" ? "off" : state}-fill`);
  pen.fill(new Path2D(fill));
  pen.stroke(new Path2D(line));
  pen.strokeStyle = colour("sheet");
  pen.stroke(new Path2D(cut));
  pen.restore();
}

function paint(canvas: HTMLCanvasElement, layout: ReturnType<typeof layOut>, unknown: boolean, chosen?: Cell) {
  const pen = canvas.getContext("2d");
  if (!pen) return;
  const colour = palette(canvas);
  const side = layout.pitch - (layout.pitch > 8 ? 2 : 1);
  canvas.width = layout.width * devicePixelRatio;
  canvas.height = layout.height * devicePixelRatio;
  pen.scale(devicePixelRatio, devicePixelRatio);
  pen.lineWidth = 1.5;
  pen.font = `12px ${getComputedStyle(canvas).fontFamily}`;
  pen.fillStyle = colour("ink-3");
  for (const { text, x, y, span } of layout.labels) pen.fillText(text, x, y + GAP_PX, span);
  for (const { agent, x, y } of layout.cells) {
    pen.fillStyle = colour(
      unknown || agent.status[0] !== "ok" ? "well" : `load-${Math.min(4, Math.ceil(load(agent) * 4))}`,
    );
    pen.fillRect(x, y, side, side);
  }
  for (const cell of layout.cells)
    if (!unknown && cell.agent.status[0] !== "ok") paintMark(pen, cell, Math.max(side, MARK_PX_MIN), colour);
  pen.strokeStyle = colour("ink");
  if (chosen) pen.strokeRect(chosen.x + 1, chosen.y + 1, side - 2, side - 2);
}

function Cells({ agents }: { agents: Agent[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const [width, setWidth] = useState(0);
  const [index, setIndex] = useState(-1);
  const layout = useMemo(() => layOut(width ? agents : [], width), [agents, width]);
  const chosen = layout.cells[index];
  const unknown = lost.value;
  const open = () => chosen && (location.hash = link("agents", chosen.agent.id));

  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setWidth(entry?.contentRect.width ?? 0));
    if (canvas.current) observer.observe(canvas.current);
    return () => observer.disconnect();
  }, []);
  useLayoutEffect(() => {
    if (canvas.current) paint(canvas.current, layout, unknown, chosen);
  });

  function onPointer({ offsetX, offsetY }: PointerEvent) {
    const within = (at: number, from: number) => at >= from && at < from + layout.pitch;
    setIndex(layout.cells.findIndex(({ x, y }) => within(offsetX, x) && within(offsetY, y)));
  }

  function onKey(event: KeyboardEvent) {
    const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
    if (event.key === "Enter") open();
    if (!step) return;
    event.preventDefault();
    setIndex(Math.max(0, Math.min(index + step, agents.length - 1)));
  }

  return (
    <>
      <canvas
        ref={canvas}
        class="grid"
        role="img"
        aria-label="Agents by zone and rack. The Agents page has them as a table."
        tabIndex={0}
        onPointerMove={onPointer}
        onPointerDown={onPointer}
        onKeyDown={onKey}
        onClick={open}
      />
      <p class="dim">
        {chosen
          ? `${chosen.agent.name}: ${chosen.agent.status[1]}, ${percent(load(chosen.agent))} allocated`
          : "A cell for each agent. The stronger its colour, the more of its CPU or memory is allocated."}
      </p>
    </>
  );
}

const Named = ({ agent }: { agent: Agent }) => (
  <Gauge
    label={
      <>
        <Mark state={agent.status[0]} />
        <a href={link("agents", agent.id)}>{agent.name}</a>
      </>
    }
    value={`${percent(load(agent))} allocated`}
    share={load(agent)}
  />
);

export const Grid = ({ agents }: { agents: Agent[] }) =>
  agents.length > NAMED_MAX ? (
    <Cells agents={agents} />
  ) : (
    <>
      {agents.map((agent) => (
        <Named key={agent.id} agent={agent} />
      ))}
    </>
  );
