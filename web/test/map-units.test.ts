/** The logic of the map that needs no browser: addresses, groups, layouts, places and pictures. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { changed, parseAddress, printAddress, requestOf } from "../src/map/address";
import { fit, parseCamera, printCamera, toMap, toScreen, zoomAt } from "../src/map/camera";
import { boxAround, distance, overlap, type Point } from "../src/map/geometry";
import { fold, FOLD_ABOVE, naturalGrouping, OPEN_MEMBERS_MAX } from "../src/map/groups";
import { parseLabels } from "../src/map/labels";
import { arrange } from "../src/map/layout";
import { Model, shortId } from "../src/map/model";
import { overlay, pictureOf } from "../src/map/picture";
import { CARD, NODE_ROOM, Places, type Sketch } from "../src/map/places";
import { appTrouble, linksBeside, PLATFORM, platformOf } from "../src/map/platform";
import { hit, middleOf, neighbour, sceneOf, sketchOf } from "../src/map/scene";
import { positionOf, stopAfter, stopAt, stopBefore } from "../src/map/stops";
import type { MapMessage, WireLink, WireNode } from "../src/map/wire";

const node = (id: string, more: Partial<WireNode> = {}): WireNode => ({
  id,
  label: id,
  kind: "container",
  state: "ok",
  ...more,
});
const link = (from: string, to: string, more: Partial<WireLink> = {}): WireLink => ({
  from,
  to,
  port: 80,
  protocol: "tcp",
  count: 1,
  ...more,
});
const many = (n: number, more: (i: number) => Partial<WireNode> = () => ({})) =>
  Array.from({ length: n }, (_, i) => node(`n${i}`, more(i)));
const address = (query: string) => parseAddress(new URLSearchParams(query));
const picture = (nodes: WireNode[], links: WireLink[]) => pictureOf(fold(nodes, "none", []).parts, links, "cpu");

/** Reads "a>b b>c d" as two edges and a node without links. */
function sketch(text: string): Sketch {
  const terms = text.split(" ").map((term) => term.split(">"));
  return {
    nodes: [...new Set(terms.flat())].map((id) => ({ id, radius: NODE_ROOM })),
    edges: terms.filter((ends) => ends.length === 2) as Sketch["edges"],
  };
}

function assertApart(places: Map<string, Point>) {
  const cards = [...places].map(([id, at]) => ({ id, box: boxAround(at, CARD.width, CARD.height) }));
  for (const a of cards) for (const b of cards) assert.ok(a === b || !overlap(a.box, b.box), `${a.id} covers ${b.id}`);
}

const xOf = (places: Map<string, Point>, id: string) => places.get(id)?.x ?? NaN;

test("an address holds the whole view, and leaves out the defaults", () => {
  const whole = address(
    "view=containers&q=cpu>80+-kind:%22a%26b%22&layout=force&group=host&open=host=a&open=host=b&metric=net&node=a;<host>" +
      "&to=b&at=2026-12-26T02:43:00Z&compare=2026-12-26T02:00:15Z&camera=1,2,0.5&stopped=both&nodes-by=-CPU",
  );
  assert.equal(whole.q, 'cpu>80 -kind:"a&b"');
  assert.equal([...new URLSearchParams(printAddress(whole))].length, 14);
  assert.deepEqual(address(printAddress(whole)), whole);
  assert.equal(printAddress(address("view=services&metric=cpu&q=")), "");
  assert.equal(
    requestOf(address("layout=table&stopped=both&at=2026-12-26T03:43:00+01:00")),
    "view=services&stopped=both&timestamp=2026-12-26T02%3A43%3A00Z",
  );
});

test("values that were edited into nonsense give the defaults", () => {
  assert.deepEqual(address("layout=round&metric=toString&group=1&at=yesterday"), address(""));
  for (const text of ["", "1,2", "a,b,c", "1,2,0", "1,2,1e9"])
    assert.equal(parseCamera(text, { width: 9, height: 9 }), undefined);
});

test("another view forgets the node and the groups, but keeps the search and the time", () => {
  const before = address(
    "view=containers&q=shop&node=a&to=b&group=host&open=x&camera=1,2,1&stopped=both&at=2026-12-26T02:43:00Z",
  );
  assert.deepEqual(changed(before, { view: "hosts" }), address("view=hosts&q=shop&at=2026-12-26T02:43:00Z"));
  assert.deepEqual(changed(before, { node: "c" }), { ...before, node: "c", to: "" });
});

test("a container is the same node by its whole id and by its short one", () => {
  assert.equal(address(`node=${"ab".repeat(32)};<container>`).node, "abababababab;<container>");
  assert.equal(shortId(`${"ab".repeat(32)};<host>`), `${"ab".repeat(32)};<host>`);
});

test("a zoom keeps the point under the pointer, and a link shows the same middle in another window", () => {
  const [small, large] = [
    { width: 400, height: 300 },
    { width: 1000, height: 800 },
  ];
  const camera = fit({ left: 0, top: 0, right: 3680, bottom: 100 }, small);
  assert.deepEqual(toScreen(camera, { x: 3680, y: 50 }), { x: 384, y: 150 });
  const zoomed = zoomAt(camera, { x: 30, y: 40 }, 5);
  assert.ok(distance(toMap(zoomed, { x: 30, y: 40 }), toMap(camera, { x: 30, y: 40 })) < 1e-6);
  const shared = parseCamera(printCamera(zoomed, small), large) ?? camera;
  assert.ok(distance(toMap(shared, { x: 500, y: 400 }), toMap(zoomed, { x: 200, y: 150 })) < 1);
});

test("the model follows changes, and a heartbeat leaves its lists as they are", () => {
  const empty: MapMessage = { time: "", total: 0, counts: {}, probes: { total: 1, silent: 0 }, nodes: [], links: [] };
  const model = new Model();
  model.apply({
    ...empty,
    reset: true,
    nodes: [node("a"), node("b")],
    links: [link("a", "b"), link("a", "b", { port: 81 })],
  });
  const first = model.snapshot();
  model.apply({ ...empty, total: 7 });
  assert.equal(model.snapshot()?.nodes, first?.nodes);
  assert.equal(model.snapshot()?.total, 7);
  model.apply({ ...empty, nodes: [node("a", { cpu: 3 })], gone_nodes: ["b"], gone_links: [link("a", "b")] });
  assert.deepEqual(model.snapshot()?.nodes, [node("a", { cpu: 3 })]);
  assert.deepEqual(model.snapshot()?.links, [link("a", "b", { port: 81 })]);
  model.apply({ ...empty, reset: true });
  assert.deepEqual(model.snapshot()?.nodes, []);
});

test("a large map folds by a key that makes groups, and does not flicker at the limit", () => {
  const nodes = many(FOLD_ABOVE + 1, (i) => ({ image: "one", host: `h${i % 50}` }));
  assert.equal(naturalGrouping(nodes.slice(1), "none"), "none");
  assert.equal(naturalGrouping(nodes, "none"), "host");
  assert.equal(naturalGrouping(nodes.slice(100), "host"), "host");
  assert.equal(naturalGrouping(nodes.slice(500), "host"), "none");
  assert.equal(naturalGrouping(many(2000), "none"), "name");
});

test("a group opens into its members, a large one into ranges, and the chosen node is always shown", () => {
  const nodes = [...many(1003, (i) => ({ host: i < 3 ? "small" : "large" })), node("internet", { pseudo: true })];
  const ids = (open: string[], chosen?: string) =>
    fold(nodes, "host", open, chosen).parts.map((part) => ("node" in part ? part.node : part.group).id);
  assert.deepEqual(ids([]), ["internet", "host=small", "host=large"]);
  assert.deepEqual(ids(["host=small"]), ["internet", "n0", "n1", "n2", "host=large"]);
  assert.equal(ids(["host=large"]).length, 2 + 1000 / OPEN_MEMBERS_MAX);
  assert.equal(ids([], "n777").length, 2 + 9 + OPEN_MEMBERS_MAX);
  assert.ok(ids([], "n777").includes("n777"));
});

test("a closed group shows its members' trouble and their links to others", () => {
  const nodes = [node("a", { host: "x" }), node("b", { host: "x" }), node("c", { host: "y" })];
  const links = [
    link("a", "b"),
    link("a", "c", { bytes_sent: 150 }),
    link("b", "c", { failed: 30, failure: "refused" }),
  ];
  const { items, edges } = pictureOf(fold(nodes, "host", []).parts, links, "cpu");
  assert.deepEqual(
    items.map(({ label, state, count }) => `${label} ${state} ${count}`),
    ["x warn 2", "y warn 1"],
  );
  assert.deepEqual(
    edges.map(({ from, to, words, link }) => [from, to, words, link.from]),
    [["host=x", "host=y", "refused, 2/s", "b"]],
  );
});

test("the data of a silent probe are marked as old, also on its links", () => {
  const silent = node("a", { state: "unknown", silent_since: "2026-12-26T02:43:00Z" });
  const { items, edges } = picture(
    [silent, node("b")],
    [link("a", "b", { bytes_sent: 9000, silent_since: silent.silent_since })],
  );
  assert.match(`${items[0]?.state} ${items[0]?.note}`, /^off silent since/);
  assert.deepEqual([edges[0]?.old, edges[0]?.words], [true, ""]);
});

test("a process is drawn with the name of its program, and a service with its whole name", () => {
  const { items } = picture([node("/usr/bin/nginx", { kind: "process" }), node("shop/web", { kind: "app" })], []);
  assert.deepEqual(
    items.map(({ label }) => label),
    ["nginx", "shop/web"],
  );
});

test("a comparison brings back what has gone", () => {
  const gone = { ...link("a", "b"), from_label: "a", to_label: "b" };
  const { nodes, links, differences } = overlay([node("a"), node("c")], [], {
    ...{ from: "", to: "", changes: [] },
    nodes: { added: [node("c")], removed: [node("b")], changed: [] },
    links: { added: [], removed: [gone], broke: [], mended: [] },
  });
  const { items, edges } = pictureOf(fold(nodes, "none", []).parts, links, "cpu", differences);
  assert.deepEqual(
    items.map(({ id, state, note }) => `${id} ${state} ${note}`),
    ["a ok ", "b off gone", "c move new"],
  );
  assert.deepEqual([edges[0]?.old, edges[0]?.words], [true, "gone"]);
});

test("in the flow layout callers stand left, and no card covers another", () => {
  const tree = Array.from({ length: 400 }, (_, i) => `n${Math.floor(i / 7)}>n${i + 1}`).join(" ");
  for (const text of ["a>b b>__proto__ a>__proto__ x>b alone", tree]) {
    const { nodes, edges } = sketch(text);
    const { places } = arrange("flow", { nodes, edges });
    assert.equal(places.size, nodes.length);
    for (const [from, to] of edges) assert.ok(xOf(places, from) < xOf(places, to), `${from} is not left of ${to}`);
    assertApart(places);
  }
  const ring = Array.from({ length: 200 }, (_, i) => `n${i}>n${(i + 1) % 200}`).join(" ");
  for (const text of ["a>b b>a", "a b c d e", ring])
    assert.equal(arrange("flow", sketch(text)).places.size, sketch(text).nodes.length);
});

test("the force layout is the same each time, and keeps discs apart", () => {
  const star = sketch(Array.from({ length: 60 }, (_, i) => `hub>n${i}`).join(" "));
  const { places } = arrange("force", star);
  assert.deepEqual(arrange("force", star).places, places);
  for (const a of places.values()) for (const b of places.values()) assert.ok(a === b || distance(a, b) > NODE_ROOM);
});

for (const layout of ["flow", "force"] as const)
  test(`nodes of the ${layout} layout keep their places while others come and go`, () => {
    const places = new Places(layout, arrange(layout, sketch("a>b b>c a>d")));
    const first = new Map(places.shown);
    places.follow(sketch("a>b b>c a>d b>e f>a g h i j"));
    for (const [id, at] of first) assert.deepEqual(places.shown.get(id), at);
    if (layout === "flow") {
      assertApart(places.shown);
      assert.ok(xOf(places.shown, "f") < xOf(first, "a") && xOf(first, "b") < xOf(places.shown, "e"));
    }
    places.follow(sketch("a>b"));
    assert.equal(places.shown.size, 2);
    places.follow(sketch("a>b b>c a>d"));
    assert.deepEqual(places.shown, first);
    assert.deepEqual([places.isStrange(sketch("a x y")), places.isStrange(sketch("x y"))], [false, true]);
  });

test("the pointer and the arrow keys find nodes and links, and a long link goes around the cards", () => {
  const shown = picture([node("a"), node("b"), node("c")], [link("a", "b"), link("b", "c"), link("a", "c")]);
  const scene = sceneOf(shown, new Places("flow", arrange("flow", sketchOf(shown))));
  for (const { item, at } of scene.shapes) assert.equal(hit(scene, at, 5).item, item);
  for (const line of scene.lines) assert.equal(hit(scene, middleOf(line), 5).edge, line.edge);
  assert.deepEqual(hit(scene, { x: -500, y: 0 }, 5), { edge: undefined });
  const start = scene.shapes[0]?.at ?? { x: 0, y: 0 };
  assert.equal(neighbour(scene, start, { x: 1, y: 0 })?.item.id, "b");
  assert.equal(neighbour(scene, start, { x: -1, y: 0 }), undefined);
});

test("labels are read as people type them", () => {
  assert.deepEqual(parseLabels('team=pay, tier:api note="two words" -old url=http://a'), {
    set: { team: "pay", tier: "api", note: "two words", url: "http://a" },
    remove: ["old"],
  });
  assert.throws(() => parseLabels("team"), /team is not a label. Write name=value/);
});

test("the slider stops at every break, also between two of its regular stops", () => {
  const time = (seconds: number) => new Date(seconds * 1000).toISOString();
  const marks = [33, 40, 62].map((seconds) => ({ time: time(seconds), state: "bad" }));
  marks.push({ time: time(35), state: "ok" });
  const period = { from: time(1), first: time(20), to: time(70), interval_ms: 15_000, marks };
  const walk = (next: typeof stopBefore, at: number) => Array.from({ length: 8 }, () => (at = next(period, at)) / 1000);

  assert.deepEqual(walk(stopBefore, 0), [62, 60, 45, 40, 33, 30, 20, 20]);
  assert.deepEqual(walk(stopAfter, 20_000), [30, 33, 40, 45, 60, 62, 0, 0]);
  const dragged = [1, 2, 3, 4, 5].map((position) => stopAt(period, position));
  assert.deepEqual(dragged, [20_000, 30_000, 33_000, 62_000, 0]);
  const positions = dragged.map((at) => positionOf(period, at));
  assert.deepEqual(positions, [2, 2, 3, 4, 5]);
});

test("the platform is one group beside the services, and hides no broken link", () => {
  const daemons = [node("agent", { kind: "process" }), node("m1", { kind: "host" })];
  const outside = ["ntp", "bank"].map((id) => node(id, { kind: "address", pseudo: true }));
  const nodes = [node("web", { kind: "app" }), ...daemons, ...outside];
  const links = [link("web", "agent"), link("web", "m1", { failed: 2 }), link("m1", "ntp"), link("web", "bank")];
  const platform = platformOf(nodes, links);
  const labels = (open: string[]) =>
    pictureOf(fold(nodes, "none", open, "", platform).parts, links, "cpu").items.map(({ label }) => label);
  assert.deepEqual(labels([]), ["bank", "Platform", "web"]);
  assert.deepEqual(labels([PLATFORM]), ["agent", "bank", "m1", "ntp", "web"]);
  assert.deepEqual(
    linksBeside(platform, links).map(({ to }) => to),
    ["m1", "bank"],
  );
  assert.equal(platformOf(daemons, []).size, 0);
});

test("the map names a service that is down, also during its deployment", () => {
  const updating = node("api", { kind: "app", state: "move", status: "2 of 2 running, deploying" });
  const degraded = node("cache", { kind: "app", state: "warn", status: "1 of 2 running" });
  const down = node("db", { kind: "app", state: "move", status: "0 of 1 running, deploying" });
  assert.equal(appTrouble([updating]), "");
  assert.equal(appTrouble([updating, degraded]), "cache is degraded: 1 of 2 running.");
  assert.equal(appTrouble([degraded, down]), "db is down: 0 of 1 running, deploying. 1 more service needs a look.");
});
