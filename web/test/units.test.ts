/** The logic that needs no browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { App } from "../src/marathon/wire";
import { working } from "../src/marathon/working";
import { agentOf } from "../src/master/model";
import { planMoves, waitMs } from "../src/master/moves";
import { RecordReader } from "../src/master/records";
import { size } from "../src/ui/format";
import { taskName } from "../src/ui/names";
import { filterRows, holdRows, sortRows } from "../src/ui/rows";
import { LINES_MAX, Tail } from "../src/ui/tail";
import { agent, task } from "./samples";

const ROWS = ["web-10 active", "web-9 inactive", "db:5432 lost"];
const COLUMNS = ["Name", "State"].map((title, i) => ({ title, value: (row: string) => row.split(" ")[i] ?? "" }));

test("a filter takes columns, negations and free text", () => {
  assert.deepEqual(filterRows(ROWS, COLUMNS, "state:active"), ["web-10 active"]);
  assert.deepEqual(filterRows(ROWS, COLUMNS, " WEB  -state:active"), ["web-9 inactive"]);
  assert.deepEqual(filterRows(ROWS, COLUMNS, "db:54"), ["db:5432 lost"]);
  assert.deepEqual(filterRows(ROWS, COLUMNS, ".*("), []);
});

test("names sort by the numbers in them", () => {
  assert.deepEqual(sortRows(ROWS, COLUMNS, "Name"), [...ROWS].reverse());
  assert.deepEqual(sortRows(ROWS, COLUMNS, "-Name"), ROWS);
});

test("held rows keep their places and take new data", () => {
  const held = holdRows(["a1", "b1"], ["c1", "b2"], (row) => row.charAt(0));
  assert.deepEqual(held, { rows: ["a1", "b2"], gone: new Set(["a1"]), waiting: 1 });
});

test("sizes take the unit that fits", () => {
  assert.deepEqual(
    [0, 1023, 1536, 2 ** 20].map((mib) => size(mib).replace(/\s/, " ")),
    ["0 MiB", "1,023 MiB", "1.5 GiB", "1 TiB"],
  );
});

test("a tail counts bytes, joins open lines, follows a rotation and stays bounded", async () => {
  let file = Buffer.from("größe\r\nha");
  const tail = new Tail((offset, length) =>
    Promise.resolve({
      offset: offset < 0 ? file.length : offset,
      data: file.subarray(offset, offset + length).toString(),
    }),
  );
  await tail.advance();
  file = Buffer.concat([file, Buffer.from("lf\n")]);
  await tail.advance();
  file = Buffer.from("new\n");
  await tail.advance();
  assert.deepEqual(tail.lines, ["größe", "half", "new", ""]);
  file = Buffer.from("line\n".repeat(500_000));
  await tail.advance();
  assert.deepEqual([tail.lines.length, tail.cut], [LINES_MAX, true]);
});

test("a task has the name of its service or job", () => {
  const uuid = "3f2a91c0-0000-4000-8000-0123456789ab";
  assert.deepEqual(
    [`mail_outbox.instance-${uuid}._app.1`, `a_pod.instance-${uuid}.web.2`, `a.b_20261226084500quipp.${uuid}`, "x"].map(
      (id) => taskName(id, "given"),
    ),
    ["mail/outbox 3f2a91c0", "a/pod 3f2a91c0 web", "a.b 20261226084500quipp", "given"],
  );
});

test("records are joined across pieces, and other streams are refused", () => {
  const reader = new RecordReader();
  const bytes = Buffer.from("7\ngröße2\nab");
  assert.deepEqual(
    [...bytes].flatMap((byte) => reader.add(Uint8Array.of(byte))),
    ["größe", "ab"],
  );
  assert.throws(() => reader.add(Buffer.from("<html>\n")), /not RecordIO/);
});

test("a drain has no time limit where the scheduler asks for that", () => {
  const info = { name: "marathon", user: "u", labels: { labels: [{ key: "paddock.keeps_tasks" }] } };
  const strict = (typed: string) => waitMs(typed, [{ id: "F", word: "active", tasks: 5, held: {}, info }]);
  assert.deepEqual([waitMs("", []), strict(""), strict("0"), strict("5")], [60_000, 2 ** 31 - 1, 0, 5000]);
  assert.deepEqual([waitMs("", [], ["/db"]), waitMs("5", [], ["/db"])], [2 ** 31 - 1, 5000]);
});

test("a drain names the services that cannot move", () => {
  const info = { name: "marathon", user: "u", labels: { labels: [{ key: "paddock.moves_tasks" }] } };
  const tasks = [
    task("shop_web.instance-1._app.1", 10),
    task("pod.instance-2.a.1", 3),
    task("pod.instance-2.b.1", 3),
    task("db.instance-3._app.1", 1, true),
    task("no-service", 1),
  ];
  const others = [agentOf(agent(1))]; // 15 free cpus
  assert.deepEqual(planMoves(tasks, others, [{ id: "F", word: "active", tasks: 5, held: {}, info }]), [
    { service: "shop/web" },
    { service: "pod", obstacle: "no other agent has room" },
    { service: "db", obstacle: "its persistent volume is on this agent" },
  ]);
});

test("a member that is not ready does not count as working", () => {
  const results = [
    { taskId: "a", ready: true },
    { taskId: "b", ready: false },
  ];
  const app = { tasksRunning: 3, readinessChecks: [{ protocol: "HTTP" }], readinessCheckResults: results } as App;
  assert.deepEqual([working({ ...app, numbered: true }), working(app)], [2, 3]);
});
