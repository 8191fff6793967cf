/** Gives each item and edge of a picture its shape, and finds what lies at a point. */
import type { Size } from "./camera";
import { cardFor } from "./cards";
import {
  along,
  between,
  bounds,
  type Box,
  boxAround,
  contains,
  curve,
  distance,
  distanceToLine,
  lengthOf,
  type Point,
} from "./geometry";
import type { Edge, Item, Picture } from "./picture";
import { CARD, COLUMN_STEP, type Layout, NODE_ROOM, type Places, projectBoxes, ROW_STEP, type Sketch } from "./places";

const LINK_GAP = 2;
export const FRAME = { margin: 12, title: 22 };
const DISC_RADIUS = { idle: 11, full: 20 };

export interface Shape {
  item: Item;
  at: Point;
  box: Box;
  /** The radius of its disc in the force layout. */
  radius: number;
}

export interface Line {
  edge: Edge;
  points: Point[];
  box: Box;
  /** The edge does not run from left to right, so it needs an arrow to show its direction. */
  arrow: boolean;
}

export interface Scene {
  layout: Layout;
  shapes: Shape[];
  lines: Line[];
  /** The frame of each project, by its group. Only the flow layout has frames. */
  frames: Map<string, Box>;
  box: Box;
}

/** A group takes the room that its members need when it opens, up to a limit. */
const roomOf = (item: Item) => (item.group ? NODE_ROOM * Math.sqrt(Math.min(item.count, 25) * 0.5 + 0.5) : NODE_ROOM);

export const sketchOf = ({ items, edges }: Picture): Sketch => ({
  nodes: items.map((item) => ({ id: item.id, radius: roomOf(item), origin: item.origin, project: item.project })),
  // The order does not depend on the traffic, so two readers of the same map get the same layout.
  edges: [...edges].sort((a, b) => (a.id < b.id ? -1 : 1)).map(({ from, to }) => [from, to]),
});

/** A card in a frame does not repeat the name of its project. */
export const cardName = ({ label, project }: Pick<Item, "label" | "project">) =>
  project ? label.slice(project.length) : label;

function shapeOf(item: Item, at: Point, layout: Layout, card: Size): Shape {
  const { idle, full } = DISC_RADIUS;
  const radius = item.group ? roomOf(item) * 0.6 : idle + (full - idle) * Math.sqrt(item.load);
  const box = layout === "flow" ? boxAround(at, card.width, card.height) : boxAround(at, 2 * radius);
  return { item, at, box, radius };
}

interface Span {
  edge: Edge;
  from: Shape;
  to: Shape;
  passes: Point[];
  /** How far below the middle of the card the edge leaves and arrives. */
  offsets: { from: number; to: number };
}

/** Lets the edges at one side of a card lie side by side, in the order of where they go. */
function spreadEnds(spans: Span[], end: "from" | "to"): void {
  const sides = new Map<Shape, Span[]>();
  for (const span of spans) (sides.get(span[end]) ?? sides.set(span[end], []).get(span[end]))?.push(span);
  const far = (span: Span) =>
    (end === "from" ? (span.passes[0] ?? span.to.at) : (span.passes.at(-1) ?? span.from.at)).y;
  for (const side of sides.values()) {
    const total = side.reduce((sum, { edge }) => sum + edge.width + LINK_GAP, 0);
    const squeeze = Math.min(1, (CARD.height - 12) / total);
    let top = -total / 2;
    for (const span of side.sort((a, b) => far(a) - far(b))) {
      span.offsets[end] = (top + (span.edge.width + LINK_GAP) / 2) * squeeze;
      top += span.edge.width + LINK_GAP;
    }
  }
}

function flowPoints({ from, to, passes, offsets }: Span): Point[] {
  const width = from.box.right - from.box.left;
  const direction = Math.sign(Math.round((to.at.x - from.at.x) / width));
  const side = (at: Point, sign: number, down = 0) => ({ x: at.x + (sign * width) / 2, y: at.y + down });
  if (direction === 0) {
    const [start, end] = [side(from.at, 1, offsets.from), side(to.at, 1, offsets.to)];
    const x = Math.max(start.x, end.x) + (COLUMN_STEP - CARD.width) * (start.y < end.y ? 0.5 : 0.8);
    return [start, ...curve(start, { x, y: start.y }, { x, y: end.y }, end)];
  }
  const points = [side(from.at, direction, offsets.from)];
  const bendTo = (end: Point) => {
    const start = points.at(-1) ?? end;
    const x = (start.x + end.x) / 2;
    points.push(...curve(start, { x, y: start.y }, { x, y: end.y }, end));
  };
  for (const pass of passes) {
    bendTo(side(pass, -direction));
    points.push(side(pass, direction));
  }
  bendTo(side(to.at, -direction, offsets.to));
  return points;
}

/** Runs from rim to rim, a little to the right of the middle, so that an edge and its reverse are both seen. */
function forcePoints({ from, to }: Span): Point[] {
  const length = distance(from.at, to.at) || 1;
  const aside = { x: ((from.at.y - to.at.y) / length) * 3, y: ((to.at.x - from.at.x) / length) * 3 };
  return [from.radius / length, 1 - to.radius / length]
    .map((share) => between(from.at, to.at, share))
    .map(({ x, y }) => ({ x: x + aside.x, y: y + aside.y }));
}

/** Leaves out the items that have no place. */
export function sceneOf({ items, edges }: Picture, places: Places): Scene {
  const { layout } = places;
  const card = layout === "flow" ? (places.card = cardFor(items.map(cardName), places.card)) : CARD;
  const stretched = ({ x, y }: Point) => ({
    x: x * (1 + (card.width - CARD.width) / COLUMN_STEP),
    y: y * (1 + (card.height - CARD.height) / ROW_STEP),
  });
  const shapes = new Map<string, Shape>();
  for (const item of items) {
    const at = places.shown.get(item.id);
    if (at) shapes.set(item.id, shapeOf(item, stretched(at), layout, card));
  }
  const spans = edges.flatMap((edge): Span[] => {
    const [from, to] = [shapes.get(edge.from), shapes.get(edge.to)];
    const passes = places.routes.get(edge.id)?.map(stretched) ?? [];
    return from && to ? [{ edge, from, to, passes, offsets: { from: 0, to: 0 } }] : [];
  });
  if (layout === "flow") for (const end of ["from", "to"] as const) spreadEnds(spans, end);
  const lines = spans.map((span): Line => {
    const points = layout === "flow" ? flowPoints(span) : forcePoints(span);
    const box = bounds([span.from.at, span.to.at, ...span.passes].map((point) => boxAround(point, 0)));
    box.right += layout === "flow" && box.right - box.left < CARD.width ? card.width / 2 + COLUMN_STEP * 0.3 : 0;
    return { edge: span.edge, points, box, arrow: layout === "force" || span.to.at.x < span.from.at.x + CARD.width };
  });
  const room = ({ item, at, box }: Shape) => (layout === "flow" ? box : boxAround(at, 2.4 * roomOf(item)));
  const frames = projectBoxes(layout === "flow" ? items : [], (id) => {
    const at = shapes.get(id)?.at;
    const { margin, title } = FRAME;
    return at && boxAround({ x: at.x, y: at.y - title / 2 }, card.width + 2 * margin, card.height + 2 * margin + title);
  });
  const box = bounds([...frames.values(), ...[...shapes.values()].map(room), ...lines.map((line) => line.box)]);
  return { layout, shapes: [...shapes.values()], lines, frames, box };
}

export const middleOf = ({ points }: Line): Point =>
  along(points, lengthOf(points) / 2)[0] ?? points[0] ?? { x: 0, y: 0 };

/** Returns the item at the point, or else the nearest edge within `reach`. */
export function hit({ shapes, lines }: Scene, point: Point, reach: number): { item?: Item; edge?: Edge } {
  const shape = shapes.find(({ box, at }) => contains(box, point) || distance(at, point) < reach);
  if (shape) return { item: shape.item };
  let nearest: Edge | undefined;
  let least = reach;
  for (const { edge, points } of lines) {
    const away = distanceToLine(point, points) - edge.width / 2;
    if (away < least) [nearest, least] = [edge, away];
  }
  return { edge: nearest };
}

/** Returns the shape to which an arrow key leads: the nearest one in that direction, and straight ahead if possible. */
export function neighbour({ shapes }: Scene, from: Point, direction: Point): Shape | undefined {
  let best: Shape | undefined;
  let least = Infinity;
  for (const shape of shapes) {
    const [x, y] = [shape.at.x - from.x, shape.at.y - from.y];
    const ahead = x * direction.x + y * direction.y;
    const cost = ahead + 3 * Math.abs(x * direction.y - y * direction.x);
    if (ahead > 0 && cost < least) [best, least] = [shape, cost];
  }
  return best;
}
