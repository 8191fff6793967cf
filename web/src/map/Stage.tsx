/** The drawn map, with its zoom and its keys. */
import type { ComponentChildren as Children } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { count } from "../ui/format";
import { send } from "../ui/http";
import { lost } from "../ui/live";
import { SHAPES } from "../ui/Mark";
import { Note } from "../ui/parts";
import { api } from "./api";
import { type Camera, pan, parseCamera, printCamera, reveal, toMap, zoomAt } from "./camera";
import type { Point } from "./geometry";
import { watchGestures } from "./gestures";
import type { Item, Picture } from "./picture";
import { type Layout, pairId } from "./places";
import { hit, neighbour } from "./scene";
import { address, go, mayAct, pick, picked } from "./store";
import { useScene } from "./useScene";
import { Viewer } from "./viewer";

const ZOOM_STEP = 1.4;
const PAN_STEP_PX = 80;
const REACH_PX = 6;
/** Browsers limit how often a page may change its address, so the camera is written there only when it rests. */
const ADDRESS_AFTER_MS = 400;
const DIRECTIONS: Record<string, Point> = {
  ArrowLeft: { x: -1, y: 0 },
  ArrowRight: { x: 1, y: 0 },
  ArrowUp: { x: 0, y: -1 },
  ArrowDown: { x: 0, y: 1 },
};

const describe = ({ label, state, group, count: members, note, figure }: Item) =>
  [label, group && `a group of ${count(members, "node")}`, SHAPES[state].word, note || figure]
    .filter(Boolean)
    .join(", ");

function activate(item: Item, picking: boolean) {
  if (item.group) go({ open: [...address.value.open, item.id] });
  else if (!picking) go({ node: item.id });
  else if (mayAct.value && !item.outside) pick([item]);
}

/** The app exports this time as scope_ui_render_time_ms. The reader loses nothing if the request fails. */
const reportRenderTime = (ms: number) =>
  void send("POST", api("render-time"), { ms: Math.round(ms) }).catch(() => undefined);

interface StageProps {
  picture: Picture;
  layout: Layout;
  /** A change of the subject starts a new layout. */
  subject: string;
  /** They stand beside the buttons of the zoom. */
  children: Children;
}

export function Stage({ picture, layout, subject, children }: StageProps) {
  const { scene, error } = useScene(picture, layout, subject);
  const { node, to, camera } = address.value;
  const [cursor, setCursor] = useState("");
  const surface = useRef<HTMLDivElement>(null);
  const viewer = useRef<Viewer>(null);
  const latest = useRef({ scene, written: "", timer: 0 });
  const atCursor = scene?.shapes.find(({ item }) => item.id === cursor);
  latest.current.scene = scene;

  function move(next: Camera) {
    const view = viewer.current;
    if (!view) return;
    view.move(next);
    clearTimeout(latest.current.timer);
    latest.current.timer = window.setTimeout(() => {
      latest.current.written = printCamera(next, view.size);
      go({ camera: latest.current.written }, true);
    }, ADDRESS_AFTER_MS);
  }

  function zoom(factor: number) {
    const view = viewer.current;
    if (view) move(zoomAt(view.camera, { x: view.size.width / 2, y: view.size.height / 2 }, factor));
  }

  function showAll() {
    clearTimeout(latest.current.timer);
    viewer.current?.aim(() => undefined);
    go({ camera: "" }, true);
  }

  useLayoutEffect(() => {
    const element = surface.current;
    const [map, dots] = element?.querySelectorAll("canvas") ?? [];
    if (!element || !map || !dots) return;
    const view = (viewer.current = new Viewer(element, map, dots, reportRenderTime));
    const under = (at: Point) => {
      const { scene } = latest.current;
      return scene ? hit(scene, toMap(view.camera, at), REACH_PX / view.camera.zoom) : {};
    };
    const stopGestures = watchGestures(element, {
      camera: () => view.camera,
      move,
      hover(at) {
        const { item, edge } = under(at);
        element.title = item ? describe(item) : (edge?.words ?? "");
        element.style.cursor = item || edge ? "pointer" : "";
      },
      click(at, { shiftKey, ctrlKey, metaKey }) {
        const { item, edge } = under(at);
        setCursor("");
        if (item) activate(item, shiftKey || ctrlKey || metaKey);
        else if (edge || address.value.node) go({ node: edge?.link.from ?? "", to: edge?.link.to ?? "" });
      },
    });
    return () => {
      clearTimeout(latest.current.timer);
      stopGestures();
      view.close();
    };
  }, []);

  useLayoutEffect(() => {
    if (camera && camera === latest.current.written) return;
    clearTimeout(latest.current.timer);
    latest.current.written = "";
    viewer.current?.aim((size) => parseCamera(camera, size));
  }, [camera, layout, subject]);

  useLayoutEffect(() => {
    const chosen = to ? pairId(node, to) : node;
    viewer.current?.show(scene, { chosen, cursor, picked: new Set(picked.value.keys()), lost: lost.value });
  }, [scene, node, to, cursor, picked.value, lost.value]);

  function step(direction: Point, panning: boolean) {
    const view = viewer.current;
    if (!view || !scene) return;
    if (panning) return move(pan(view.camera, -direction.x * PAN_STEP_PX, -direction.y * PAN_STEP_PX));
    const start = scene.shapes.find(({ item }) => item.id === node) ?? scene.shapes[0];
    const next = atCursor ? neighbour(scene, atCursor.at, direction) : start;
    if (!next) return;
    setCursor(next.item.id);
    const moved = reveal(view.camera, next.box, view.size);
    if (moved.x !== view.camera.x || moved.y !== view.camera.y) move(moved);
  }

  function onKey(event: KeyboardEvent) {
    const direction = DIRECTIONS[event.key];
    const actions: Record<string, () => void> = {
      "+": () => zoom(ZOOM_STEP),
      "=": () => zoom(ZOOM_STEP),
      "-": () => zoom(1 / ZOOM_STEP),
      "0": showAll,
      Enter: () => atCursor && activate(atCursor.item, false),
      " ": () => atCursor && activate(atCursor.item, true),
    };
    const action = direction ? () => step(direction, event.shiftKey) : actions[event.key];
    if (!action || event.ctrlKey || event.metaKey || event.altKey) return;
    event.preventDefault();
    action();
  }

  return (
    <div class="stage">
      <div
        ref={surface}
        class="surface"
        role="application"
        aria-label="The map. Arrow keys go from node to node, and Enter opens one. The layout Table has the same as text."
        aria-busy={!scene}
        tabIndex={0}
        onKeyDown={onKey}
        onBlur={() => setCursor("")}
      >
        <canvas />
        <canvas />
      </div>
      {error && <Note state="bad">{error}</Note>}
      <div class="zoom row">
        <button aria-label="Zoom in" onClick={() => zoom(ZOOM_STEP)}>
          +
        </button>
        <button aria-label="Zoom out" onClick={() => zoom(1 / ZOOM_STEP)}>
          −
        </button>
        <button onClick={showAll}>Fit</button>
        {children}
        <span role="status">{atCursor && describe(atCursor.item)}</span>
      </div>
    </div>
  );
}
