/** Points, boxes and lines, in the units of the map: pixels at a zoom of 1. */

export interface Point {
  x: number;
  y: number;
}

export interface Box {
  left: number;
  top: number;
  right: number;
  bottom: number;
}

const CURVE_STEPS = 14;

export const distance = (a: Point, b: Point) => Math.hypot(a.x - b.x, a.y - b.y);

export const between = (a: Point, b: Point, share: number): Point => ({
  x: a.x + (b.x - a.x) * share,
  y: a.y + (b.y - a.y) * share,
});

export const boxAround = ({ x, y }: Point, width: number, height = width): Box => ({
  left: x - width / 2,
  top: y - height / 2,
  right: x + width / 2,
  bottom: y + height / 2,
});

export const overlap = (a: Box, b: Box) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom;

export const contains = (box: Box, { x, y }: Point) =>
  x >= box.left && x <= box.right && y >= box.top && y <= box.bottom;

/** Returns the smallest box that holds all `boxes`, or an empty one at the origin. */
export function bounds(boxes: Box[]): Box {
  const all = { ...(boxes[0] ?? boxAround({ x: 0, y: 0 }, 0)) };
  for (const box of boxes) {
    all.left = Math.min(all.left, box.left);
    all.top = Math.min(all.top, box.top);
    all.right = Math.max(all.right, box.right);
    all.bottom = Math.max(all.bottom, box.bottom);
  }
  return all;
}

export function centre(points: Point[]): Point {
  const mean = (axis: keyof Point) => points.reduce((sum, point) => sum + point[axis], 0) / points.length;
  return { x: mean("x"), y: mean("y") };
}

/** Returns points along a cubic Bézier curve, without its start. */
export function curve(a: Point, b: Point, c: Point, d: Point): Point[] {
  return Array.from({ length: CURVE_STEPS }, (_, step) => {
    const t = (step + 1) / CURVE_STEPS;
    const middle = between(b, c, t);
    return between(between(between(a, b, t), middle, t), between(middle, between(c, d, t), t), t);
  });
}

/** Calls `visit` for each straight piece of a line. */
function eachPiece(line: Point[], visit: (from: Point, to: Point) => void): void {
  line.forEach((to, i) => i > 0 && visit(line[i - 1] ?? to, to));
}

export function lengthOf(line: Point[]): number {
  let length = 0;
  eachPiece(line, (from, to) => (length += distance(from, to)));
  return length;
}

/** Returns points on the line: the first at the distance `first` from its start, and then one at every `gap`. */
export function along(line: Point[], first: number, gap = Infinity): Point[] {
  const points: Point[] = [];
  let next = first;
  eachPiece(line, (from, to) => {
    const length = distance(from, to);
    for (; next < length; next += gap) points.push(between(from, to, next / length));
    next -= length;
  });
  return points;
}

export function distanceToLine(point: Point, line: Point[]): number {
  let least = Infinity;
  eachPiece(line, (from, to) => {
    const dot = (point.x - from.x) * (to.x - from.x) + (point.y - from.y) * (to.y - from.y);
    const share = Math.min(1, Math.max(0, dot / (distance(from, to) ** 2 || 1)));
    least = Math.min(least, distance(point, between(from, to, share)));
  });
  return least;
}
