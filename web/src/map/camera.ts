/** The part of the map that is in sight. A point of the map is on the screen at point * zoom + offset. */
import type { Box, Point } from "./geometry";

const ZOOM_MIN = 0.01;
const ZOOM_MAX = 4;
const MARGIN_PX = 16;

export interface Camera extends Point {
  zoom: number;
}

export interface Size {
  width: number;
  height: number;
}

export const toMap = (camera: Camera, { x, y }: Point): Point => ({
  x: (x - camera.x) / camera.zoom,
  y: (y - camera.y) / camera.zoom,
});

export const toScreen = (camera: Camera, { x, y }: Point): Point => ({
  x: x * camera.zoom + camera.x,
  y: y * camera.zoom + camera.y,
});

export const pan = (camera: Camera, x: number, y: number): Camera => ({ ...camera, x: camera.x + x, y: camera.y + y });

/** Zooms so that the point `at` of the screen shows the same as before. */
export function zoomAt(camera: Camera, at: Point, factor: number): Camera {
  const zoom = Math.min(ZOOM_MAX, Math.max(ZOOM_MIN, camera.zoom * factor));
  const fixed = toMap(camera, at);
  return { zoom, x: at.x - fixed.x * zoom, y: at.y - fixed.y * zoom };
}

/** Shows all of `box` in the middle of the screen, but never larger than its natural size. */
export function fit(box: Box, { width, height }: Size): Camera {
  const scale = (room: number, needed: number) => (room - 2 * MARGIN_PX) / Math.max(needed, 1);
  const zoom = Math.max(ZOOM_MIN, Math.min(1, scale(width, box.right - box.left), scale(height, box.bottom - box.top)));
  return { zoom, x: (width - (box.left + box.right) * zoom) / 2, y: (height - (box.top + box.bottom) * zoom) / 2 };
}

/** Returns the part of the map that the screen shows. */
export function sight(camera: Camera, { width, height }: Size): Box {
  const from = toMap(camera, { x: 0, y: 0 });
  const to = toMap(camera, { x: width, y: height });
  return { left: from.x, top: from.y, right: to.x, bottom: to.y };
}

/** Pans by the least distance that brings `box` into sight. */
export function reveal(camera: Camera, box: Box, size: Size): Camera {
  const seen = sight(camera, size);
  const margin = MARGIN_PX / camera.zoom;
  const shift = (before: number, after: number) => (before > 0 ? before + margin : after < 0 ? after - margin : 0);
  return pan(
    camera,
    shift(seen.left - box.left, seen.right - box.right) * camera.zoom,
    shift(seen.top - box.top, seen.bottom - box.bottom) * camera.zoom,
  );
}

/** Returns the form in which an address holds a camera, "X,Y,ZOOM". X and Y are the middle, so any window fits. */
export function printCamera(camera: Camera, { width, height }: Size): string {
  const { x, y } = toMap(camera, { x: width / 2, y: height / 2 });
  return `${Math.round(x)},${Math.round(y)},${Number(camera.zoom.toPrecision(3))}`;
}

export function parseCamera(text: string, { width, height }: Size): Camera | undefined {
  const [x = NaN, y = NaN, zoom = NaN] = text.split(",").map(Number);
  if (!Number.isFinite(x + y) || !(zoom >= ZOOM_MIN && zoom <= ZOOM_MAX)) return undefined;
  return { zoom, x: width / 2 - x * zoom, y: height / 2 - y * zoom };
}
