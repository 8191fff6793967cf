/** Where nodes stand. A node keeps its place for as long as it is shown, and a new node gets a free one. */
import { bounds, type Box, boxAround, centre, contains, distance, type Point } from "./geometry";

export type Layout = "flow" | "force";

export const CARD = { width: 120, height: 54 };
export const COLUMN_STEP = CARD.width + 76;
export const ROW_STEP = CARD.height + 32;
/** In the force layout a node and its name take a circle of this radius. */
export const NODE_ROOM = 40;

/** The places of so many nodes that have gone are kept, for the case that they come back. */
const FORMER_PLACES_MAX = 5000;
const GOLDEN_ANGLE = Math.PI * (3 - Math.sqrt(5));
const CELL = 256;

/** As much of a map as a layout needs. An edge joins two different nodes of the sketch. */
export interface Sketch {
  /** `origin` is the group out of which the node has come. */
  nodes: { id: string; radius: number; origin?: string; project?: string }[];
  edges: [from: string, to: string][];
}

export interface Arrangement {
  places: Map<string, Point>;
  /** By pairId: where an edge passes the columns between its ends. */
  routes: Map<string, Point[]>;
}

export const pairId = (from: string, to: string) => `${from}\n${to}`;

/** Returns the box around the places of each project's nodes. */
export function projectBoxes(nodes: { id: string; project?: string }[], boxOf: (id: string) => Box | undefined) {
  const boxes = new Map<string, Box>();
  for (const { id, project } of nodes) {
    const box = project ? boxOf(id) : undefined;
    if (project && box) boxes.set(project, bounds([box, boxes.get(project) ?? box]));
  }
  return boxes;
}

/** The occupied places, in a grid that finds a place's neighbours quickly. */
class Ground {
  private readonly cells = new Map<string, (Point & { radius: number })[]>();

  /** No place within one of the `frames` is free. */
  constructor(
    private readonly layout: Layout,
    private readonly frames: Box[],
  ) {}

  private cellsOf(place: Point, radius: number): string[] {
    const { left, top, right, bottom } = boxAround(place, this.layout === "flow" ? COLUMN_STEP : 2 * radius);
    const keys = [];
    for (let x = Math.floor(left / CELL); x * CELL <= right; x++)
      for (let y = Math.floor(top / CELL); y * CELL <= bottom; y++) keys.push(`${x},${y}`);
    return keys;
  }

  take(place: Point, radius: number): void {
    for (const key of this.cellsOf(place, radius))
      this.cells.set(key, [...(this.cells.get(key) ?? []), { ...place, radius }]);
  }

  isFree(place: Point, radius: number): boolean {
    if (this.frames.some((frame) => contains(frame, place))) return false;
    const collides = (other: Point & { radius: number }) =>
      this.layout === "flow"
        ? Math.abs(other.x - place.x) < CARD.width + 8 && Math.abs(other.y - place.y) < CARD.height + 8
        : distance(other, place) < (other.radius + radius) * 0.8;
    return !this.cellsOf(place, radius).some((key) => this.cells.get(key)?.some(collides));
  }

  /** Searches up and down the column in the flow layout, and along a spiral in the force layout. */
  nearestFree(wish: Point, radius: number): Point {
    for (let n = 0; ; n++) {
      const reach = radius * Math.sqrt(n);
      const place =
        this.layout === "flow"
          ? { x: wish.x, y: wish.y + Math.ceil(n / 2) * (n % 2 ? ROW_STEP : -ROW_STEP) }
          : { x: wish.x + reach * Math.cos(n * GOLDEN_ANGLE), y: wish.y + reach * Math.sin(n * GOLDEN_ANGLE) };
      if (this.isFree(place, radius)) return place;
    }
  }
}

export class Places {
  /** The places of the nodes in the latest sketch. */
  shown = new Map<string, Point>();
  routes = new Map<string, Point[]>();
  /** Places are computed for cards of the size CARD. The scene stretches them for this size, which only grows. */
  card = CARD;
  private readonly former = new Map<string, Point>();

  constructor(
    readonly layout: Layout,
    arrangement?: Arrangement,
  ) {
    if (arrangement) ({ places: this.shown, routes: this.routes } = arrangement);
  }

  /** Tells whether so little of the sketch has a place that a new layout is better than placing one node at a time. */
  isStrange({ nodes }: Sketch): boolean {
    // A frame that grew to hold a new node could cover others.
    if (this.layout === "flow" && nodes.some(({ id, project }) => project && !this.shown.has(id))) return true;
    const knows = (id = "") => this.shown.has(id) || this.former.has(id);
    const known = nodes.filter(({ id, origin }) => knows(id) || knows(origin)).length;
    return nodes.length > 0 && (known === 0 || (nodes.length - known > 20 && known < nodes.length / 4));
  }

  /** Gives every node of the sketch a place, and moves none that has one. */
  follow(sketch: Sketch): void {
    const before = this.shown;
    this.shown = new Map();
    for (const { id } of sketch.nodes) {
      const place = before.get(id);
      if (place) this.shown.set(id, place);
    }
    for (const [id, place] of before) if (!this.shown.has(id)) this.former.set(id, place);
    if (this.shown.size < sketch.nodes.length) this.placeNew(sketch);
    for (const id of this.former.keys()) {
      if (this.former.size <= FORMER_PLACES_MAX) break;
      this.former.delete(id);
    }
  }

  private placeNew({ nodes, edges }: Sketch): void {
    const frames = projectBoxes(this.layout === "flow" ? nodes : [], (id) => {
      const place = this.shown.get(id);
      return place && boxAround(place, 1.5 * COLUMN_STEP, 2.5 * ROW_STEP);
    });
    const ground = new Ground(this.layout, [...frames.values()]);
    const fresh = new Map<string, { callers: string[]; callees: string[] }>();
    for (const { id, radius } of nodes) {
      const place = this.shown.get(id);
      if (place) ground.take(place, radius);
      else fresh.set(id, { callers: [], callees: [] });
    }
    for (const [from, to] of edges) {
      fresh.get(from)?.callees.push(to);
      fresh.get(to)?.callers.push(from);
    }
    const spare = this.sparePlaces(ground);
    for (const { id, radius, origin = "" } of nodes) {
      const peers = fresh.get(id);
      if (!peers) continue;
      const wish = this.former.get(id) ?? this.former.get(origin) ?? this.beside(peers) ?? spare.next().value;
      const place = ground.nearestFree(wish, radius);
      ground.take(place, radius);
      this.shown.set(id, place);
      this.former.delete(id);
    }
  }

  /** Returns a place right of the callers or left of the callees, if one of them has a place. */
  private beside(peers: { callers: string[]; callees: string[] }): Point | undefined {
    const placed = (ids: string[]) => ids.flatMap((id) => this.shown.get(id) ?? []);
    const [callers, callees] = [placed(peers.callers), placed(peers.callees)];
    if (callers.length + callees.length === 0) return undefined;
    const middle = centre([...callers, ...callees]);
    if (this.layout === "force") return middle;
    const { left, right } = bounds((callers.length > 0 ? callers : callees).map((place) => boxAround(place, 0)));
    return { x: callers.length > 0 ? right + COLUMN_STEP : left - COLUMN_STEP, y: middle.y };
  }

  /** Yields places for nodes without links: the free ones of the last row, and then the rows below it. */
  private *sparePlaces(ground: Ground): Generator<Point, never> {
    const { left, right, bottom } = bounds([...this.shown.values()].map((place) => boxAround(place, 0)));
    const step = this.layout === "flow" ? COLUMN_STEP : 3 * NODE_ROOM;
    const columns = Math.max(3, Math.round((right - left) / step) + 1);
    for (let n = 0; ; n++) {
      const place = { x: left + (n % columns) * step, y: bottom + Math.floor(n / columns) * ROW_STEP };
      if (ground.isFree(place, NODE_ROOM)) yield place;
    }
  }
}
