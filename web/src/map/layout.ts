/** Lays out a whole map. It takes up to a second, so the page calls it in a worker. The same input gives the same map. */
import { type EdgeLabel, Graph, type GraphLabel, layout as dagre, type NodeLabel } from "@dagrejs/dagre";
import { forceCollide, forceLink, forceManyBody, forceSimulation, forceX, forceY } from "d3-force";
import { bounds, boxAround, type Point } from "./geometry";
import { type Arrangement, CARD, COLUMN_STEP, type Layout, pairId, ROW_STEP, type Sketch } from "./places";

/** Beyond these sizes dagre needs seconds, and simple layers take its place. */
const DAGRE_NODES_MAX = 150;
const DAGRE_EDGES_MAX = 300;
/** The stage is about this much wider than it is high. */
const ASPECT = 1.6;
const STRETCH_MAX = 1.6;
/** From the last row of one project to the first row of the next. It leaves room for a frame's title. */
const PROJECT_STEP = ROW_STEP + 32;

/** Returns the number of rows in which `cards` cards fill the shape of the stage. */
const rowsFor = (cards: number) => Math.max(4, Math.ceil(Math.sqrt((cards * COLUMN_STEP) / ROW_STEP / ASPECT)));

function exactLayers(ids: string[], edges: Sketch["edges"], stretchMax: number): Arrangement {
  // Dagre keeps nodes as the keys of plain objects, so it gets numbers and not users' names.
  const numbers = new Map(ids.map((id, i) => [id, String(i)]));
  const key = (id: string) => numbers.get(id) ?? "";
  const graph = new Graph<GraphLabel, NodeLabel, EdgeLabel>();
  graph.setGraph({ rankdir: "LR", ranksep: COLUMN_STEP - CARD.width, nodesep: ROW_STEP - CARD.height, edgesep: 24 });
  for (const id of ids) graph.setNode(key(id), { ...CARD });
  for (const [from, to] of edges) graph.setEdge(key(from), key(to), {});
  dagre(graph);

  const places = new Map<string, Point>();
  for (const id of ids) {
    const { x = 0, y = 0 } = graph.node(key(id));
    places.set(id, { x, y });
  }
  const columns = new Set([...places.values()].map(({ x }) => Math.round(x)));
  const routes = new Map<string, Point[]>();
  for (const [from, to] of edges) {
    const passes = (graph.edge(key(from), key(to)).points ?? []).filter(({ x }) => columns.has(Math.round(x)));
    if (passes.length > 0) routes.set(pairId(from, to), passes);
  }

  // A wide and low map would leave most of the stage empty, so its rows move apart.
  const points = [...places.values(), ...[...routes.values()].flat()];
  const { left, top, right, bottom } = bounds(points.map((point) => boxAround(point, 0)));
  const stretch = Math.max(1, Math.min(stretchMax, (right - left) / ASPECT / (bottom - top || 1)));
  for (const point of points) point.y *= stretch;
  return { places, routes };
}

/** Layers by the distance from the nodes that nobody calls. A layer that is too tall takes several columns. */
function simpleLayers(ids: string[], edges: Sketch["edges"]): Arrangement {
  const callees = new Map(ids.map((id) => [id, [] as string[]]));
  for (const [from, to] of edges) callees.get(from)?.push(to);
  const called = new Set(edges.map(([, to]) => to));
  const waiting = new Set(ids);
  const layers: string[][] = [];

  function spread(roots: string[]) {
    for (let depth = 0, layer = roots.filter((id) => waiting.delete(id)); layer.length > 0; depth++) {
      (layers[depth] ??= []).push(...layer);
      layer = layer.flatMap((id) => callees.get(id) ?? []).filter((id) => waiting.delete(id));
    }
  }
  spread(ids.filter((id) => !called.has(id)));
  for (const id of waiting) spread([id]); // these call each other in circles

  const places = new Map<string, Point>();
  const rows = rowsFor(ids.length);
  let left = 0;
  for (const layer of layers) {
    const columns = Math.ceil(layer.length / rows);
    const top = Math.floor((rows - layer.length / columns) / 2);
    layer.forEach((id, i) =>
      places.set(id, { x: (left + (i % columns)) * COLUMN_STEP, y: (top + Math.floor(i / columns)) * ROW_STEP }),
    );
    left += columns;
  }
  return { places, routes: new Map() };
}

/** Callers stand left. Nodes without a link stand in rows below. */
function flow({ nodes, edges }: Sketch, framed = false): Arrangement {
  const ends = new Set(edges.flat());
  const linked = nodes.map(({ id }) => id).filter((id) => ends.has(id));
  const loose = nodes.filter(({ id }) => !ends.has(id));
  const exact = linked.length > 0 && linked.length <= DAGRE_NODES_MAX && edges.length <= DAGRE_EDGES_MAX;
  const arrangement = exact ? exactLayers(linked, edges, framed ? 1 : STRETCH_MAX) : simpleLayers(linked, edges);

  const taken = [...arrangement.places.values(), ...[...arrangement.routes.values()].flat()];
  const { left, right, bottom } = bounds(taken.map((place) => boxAround(place, 0)));
  const columns = Math.max(
    framed ? 2 : 3,
    Math.round((right - left) / COLUMN_STEP) + 1,
    Math.ceil(loose.length / rowsFor(loose.length)),
  );
  loose.forEach(({ id }, i) =>
    arrangement.places.set(id, {
      x: left + (i % columns) * COLUMN_STEP,
      y: bottom + (1 + Math.floor(i / columns)) * ROW_STEP,
    }),
  );
  return arrangement;
}

/** Lays out each project by itself, and stacks them in columns. The nodes of no project stand left of them. */
function flowByProject({ nodes, edges }: Sketch): Arrangement {
  const projects = [...new Set(nodes.flatMap(({ project }) => project ?? []))].sort();
  if (projects.length === 0) return flow({ nodes, edges });
  const whole: Arrangement = { places: new Map(), routes: new Map() };

  function blockOf(project?: string) {
    const own = nodes.filter((node) => node.project === project);
    const ids = new Set(own.map(({ id }) => id));
    const { places, routes } = flow(
      { nodes: own, edges: edges.filter((ends) => ends.every((id) => ids.has(id))) },
      true,
    );
    const points = [...places.values(), ...[...routes.values()].flat()];
    const { left, top, right, bottom } = bounds(points.map((point) => boxAround(point, 0)));
    const put = (x: number, y: number) => {
      const moved = (point: Point) => ({ x: point.x - left + x, y: point.y - top + y });
      places.forEach((place, id) => whole.places.set(id, moved(place)));
      routes.forEach((route, id) => whole.routes.set(id, route.map(moved)));
    };
    return { width: right - left + COLUMN_STEP, height: bottom - top + PROJECT_STEP, put };
  }

  const blocks = projects.map(blockOf);
  const area = blocks.reduce((sum, { width, height }) => sum + width * height, 0);
  const heightMax = Math.max(5 * PROJECT_STEP, Math.sqrt(area));
  let [x, y, right, bottom] = [0, 0, 0, 0];
  for (const { width, height, put } of blocks) {
    if (y > 0 && y + height / 2 > heightMax) [x, y] = [right, 0];
    put(x, y);
    y += height;
    [right, bottom] = [Math.max(right, x + width), Math.max(bottom, y)];
  }
  const rest = blockOf();
  rest.put(-rest.width, (bottom - rest.height) / 2);
  return whole;
}

function force({ nodes, edges }: Sketch): Arrangement {
  const bodies = nodes.map((node) => ({ ...node, x: NaN, y: NaN }));
  type Body = (typeof bodies)[number];
  const small = nodes.length <= DAGRE_NODES_MAX;
  const springs = forceLink<Body, { source: string | Body; target: string | Body }>(
    edges.map(([source, target]) => ({ source, target })),
  )
    .id(({ id }) => id)
    .distance(({ source, target }) => (source as Body).radius + (target as Body).radius + (small ? 90 : 60));
  const ticks = small ? 200 : 40;
  const simulation = forceSimulation(bodies)
    .stop()
    .alphaDecay(1 - 0.01 ** (1 / ticks))
    .force("links", springs)
    .force(
      "apart",
      forceManyBody<Body>()
        .strength(({ radius }) => -0.4 * radius ** 2)
        .theta(small ? 0.9 : 1.5),
    )
    .force("x", forceX().strength(0.1 / ASPECT))
    .force("y", forceY().strength(0.1 * Math.sqrt(ASPECT)));
  simulation.tick((ticks * 3) / 4); // collisions are costly, and they matter only at the end
  simulation.force("room", forceCollide<Body>(({ radius }) => radius).iterations(small ? 2 : 1)).tick(ticks / 4);
  return { places: new Map(bodies.map(({ id, x, y }) => [id, { x, y }])), routes: new Map() };
}

export const arrange = (layout: Layout, sketch: Sketch) => (layout === "flow" ? flowByProject(sketch) : force(sketch));
