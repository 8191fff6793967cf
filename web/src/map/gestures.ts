/** Turns the pointer and the wheel into moves of the camera, and into clicks. */
import { type Camera, pan, zoomAt } from "./camera";
import { centre, distance, type Point } from "./geometry";

/** A pointer that moves less than this between press and release has clicked. */
const CLICK_PX = 4;
const WHEEL_PX_PER_DOUBLING = 400;
const WHEEL_PX_PER_LINE = 33;

export interface GestureTarget {
  camera: () => Camera;
  move: (camera: Camera) => void;
  click: (at: Point, event: PointerEvent) => void;
  hover: (at: Point) => void;
}

/** Listens on `element` until the returned function is called. Points are relative to the element. */
export function watchGestures(element: HTMLElement, target: GestureTarget): () => void {
  const listeners = new AbortController();
  const options = { signal: listeners.signal, passive: false };
  const pressed = new Map<number, Point>();
  let travelled = 0;

  function pointOf({ clientX, clientY }: MouseEvent): Point {
    const { left, top } = element.getBoundingClientRect();
    return { x: clientX - left, y: clientY - top };
  }

  function onDown(event: PointerEvent) {
    if (event.button !== 0) return;
    if (pressed.size === 0) travelled = 0;
    pressed.set(event.pointerId, pointOf(event));
    element.setPointerCapture(event.pointerId);
  }

  function onMove(event: PointerEvent) {
    if (!pressed.has(event.pointerId)) return target.hover(pointOf(event));
    const before = [...pressed.values()];
    const after = [...pressed.set(event.pointerId, pointOf(event)).values()];
    const [from, to] = [centre(before), centre(after)];
    const spread = ([a, b]: Point[]) => (a && b ? distance(a, b) || 1 : 1); // two fingers zoom
    travelled += distance(from, to);
    if (travelled < CLICK_PX) return;
    target.move(zoomAt(pan(target.camera(), to.x - from.x, to.y - from.y), to, spread(after) / spread(before)));
  }

  function onUp(event: PointerEvent) {
    if (pressed.delete(event.pointerId) && event.type === "pointerup" && travelled < CLICK_PX)
      target.click(pointOf(event), event);
  }

  function onWheel(event: WheelEvent) {
    event.preventDefault();
    const pixels = event.deltaY * (event.deltaMode === WheelEvent.DOM_DELTA_PIXEL ? 1 : WHEEL_PX_PER_LINE);
    target.move(zoomAt(target.camera(), pointOf(event), 2 ** (-pixels / WHEEL_PX_PER_DOUBLING)));
  }

  element.addEventListener("pointerdown", onDown, options);
  element.addEventListener("pointermove", onMove, options);
  element.addEventListener("pointerup", onUp, options);
  element.addEventListener("pointercancel", onUp, options);
  element.addEventListener("wheel", onWheel, options);
  return () => listeners.abort();
}
