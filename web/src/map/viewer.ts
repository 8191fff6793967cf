/** Keeps the two canvases of the stage up to date: the map itself, and the dots that move on it. */
import { type Camera, fit, sight, type Size } from "./camera";
import { contains } from "./geometry";
import { type Emphasis, Painter, paletteOf } from "./paint";
import type { Scene } from "./scene";

/** A scene with more shapes and lines than this is moved as a picture, and drawn again when the camera rests. */
const DIRECT_MAX = 300;
const REST_MS = 150;
const DOT_FRAME_MS = 30;
/** The buttons of the zoom take this much of the bottom of the stage. */
const BUTTONS_PX = 36;

export class Viewer {
  size: Size = { width: 0, height: 0 };
  private readonly openedAt = performance.now();
  private scene?: Scene;
  private emphasis?: Emphasis;
  private painter?: Painter;
  private palette;
  /** Returns the camera that the reader chose. Until there is one, the whole scene is shown. */
  private chosenCamera: (size: Size) => Camera | undefined = () => undefined;
  private fitted?: Camera;
  private stale = false;
  private movedAt = -Infinity;
  private dottedAt = -Infinity;
  private frame = 0;
  private readonly calm = matchMedia("(prefers-reduced-motion: reduce)");
  private readonly listeners = new AbortController();
  private readonly observers: { disconnect: () => void }[];

  constructor(
    private readonly element: HTMLElement,
    private readonly map: HTMLCanvasElement,
    private readonly dots: HTMLCanvasElement,
    private readonly onFirstPicture: (afterMs: number) => void,
  ) {
    this.palette = paletteOf(element);
    const restyle = () => {
      this.palette = paletteOf(element);
      this.invalidate();
    };
    const resized = new ResizeObserver(() => {
      this.size = { width: element.clientWidth, height: element.clientHeight };
      this.fitted = undefined;
      this.invalidate();
    });
    const themed = new MutationObserver(restyle);
    resized.observe(element);
    themed.observe(document.documentElement, { attributeFilter: ["data-theme"] });
    this.observers = [resized, themed];
    const { signal } = this.listeners;
    matchMedia("(prefers-color-scheme: dark)").addEventListener("change", restyle, { signal });
    this.calm.addEventListener("change", restyle, { signal });
    document.fonts.addEventListener("loadingdone", restyle, { signal });
  }

  close(): void {
    cancelAnimationFrame(this.frame);
    this.listeners.abort();
    this.observers.forEach((observer) => observer.disconnect());
  }

  get camera(): Camera {
    return this.chosenCamera(this.size) ?? this.wholeCamera() ?? { x: 0, y: 0, zoom: 1 };
  }

  /** Shows the whole scene. The camera moves only if something would be out of sight, so that nodes keep their places. */
  private wholeCamera(): Camera | undefined {
    if (!this.scene) return undefined;
    const { box } = this.scene;
    const room = { ...this.size, height: this.size.height - BUTTONS_PX };
    const seen = this.fitted && sight(this.fitted, room);
    if (!seen || !contains(seen, { x: box.left, y: box.top }) || !contains(seen, { x: box.right, y: box.bottom }))
      this.fitted = fit(box, room);
    return this.fitted;
  }

  show(scene: Scene | undefined, emphasis: Emphasis): void {
    [this.scene, this.emphasis] = [scene, emphasis];
    if (!scene) this.fitted = undefined;
    this.invalidate();
  }

  aim(camera: (size: Size) => Camera | undefined): void {
    [this.chosenCamera, this.fitted] = [camera, undefined];
    this.invalidate();
  }

  /** Follows a gesture of the reader. */
  move(camera: Camera): void {
    this.movedAt = performance.now();
    this.aim(() => camera);
  }

  private invalidate(): void {
    this.stale = true;
    this.frame ||= requestAnimationFrame(this.step);
  }

  private readonly step = (timeMs: number) => {
    const { scene, emphasis, painter, camera } = this;
    this.frame = 0;
    if (!scene || !emphasis || this.size.width === 0) return;
    const heavy = scene.shapes.length + scene.lines.length > DIRECT_MAX;
    let again = true;
    if (heavy && painter && performance.now() - this.movedAt < REST_MS) this.shift(painter.camera, camera);
    else {
      if (this.stale) this.paint(new Painter(scene, camera, this.size, this.palette, emphasis));
      this.dots.hidden = this.calm.matches;
      if (this.calm.matches) again = false;
      else if (timeMs - this.dottedAt >= DOT_FRAME_MS) {
        this.dottedAt = timeMs;
        again = this.painter?.paintDots(this.dots, timeMs) ?? false;
      }
    }
    if (again) this.frame = requestAnimationFrame(this.step);
  };

  private paint(painter: Painter): void {
    painter.paint(this.map);
    if (!this.painter) this.onFirstPicture(performance.now() - this.openedAt);
    this.map.style.transform = "";
    this.element.dataset.drawn = String(this.scene?.shapes.length);
    [this.painter, this.stale, this.dottedAt] = [painter, false, -Infinity];
  }

  /** Makes the picture that was drawn for one camera look as if it were drawn for another. */
  private shift(drawn: Camera, wanted: Camera): void {
    const scale = wanted.zoom / drawn.zoom;
    this.map.style.transform = `translate(${wanted.x - drawn.x * scale}px, ${wanted.y - drawn.y * scale}px) scale(${scale})`;
    this.dots.hidden = true;
  }
}
