/** The logic of the sections that needs no browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { sumOf } from "../src/marathon/history";
import { causeOf, headline, statusOfVerdict, workText } from "../src/marathon/words";
import { type Daemon, membersOf, storeSentence } from "../src/store/members";
import { isOrphan, type Resource, statusOf, volumeName, volumesOf, withRecords } from "../src/volumes/model";

const UUID = "3f2a91c0-0000-4000-8000-000000000000";

test("the number of working instances is told in ordinary words", () => {
  assert.equal(workText(6, 4), "6 instances work, and 4 are wanted");
  assert.equal(workText(0, 1), "its one instance does not work");
  assert.equal(workText(0, 3), "none of its 3 instances works");
  assert.equal(workText(1, 3), "1 of 3 instances works");
});

test("a failing service's headline does not change between two crashes", () => {
  const verdict = { id: "/a", state: "bad", word: "failing", text: "Failing: 7 times in 3 min. Status 3." } as const;
  for (const working of [0, 1])
    assert.equal(headline("a", statusOfVerdict(verdict), working, 1), "a is failing: 7 times in 3 min.");
  assert.equal(causeOf(verdict), "Status 3.");
});

function server(port: number, mode?: string, zxid?: string): Daemon {
  const known = { kind: "store", node: "", host: "h", version: "", problems: [], ports: [{ port }] };
  return mode ? { ...known, state: "ok", srvr: `Zxid: ${zxid}\nMode: ${mode}\n` } : { ...known, state: "silent" };
}

test("a server's lag is known only within the leader's epoch", () => {
  const members = membersOf([
    server(1, "leader", "0x200010000"),
    server(2, "follower", "0x200000000"),
    server(3, "follower", "0x200010001"),
    server(4, "observer", "0x1ffffffff"),
  ]);
  assert.deepEqual(
    members.map(({ lag }) => lag),
    [0, 65_536, 0, undefined],
  );
  assert.equal(storeSentence(members), "The store serves, with all 4 servers. 1 is far behind.");
  assert.equal(storeSentence(membersOf([server(1), server(2)])), "The store does not serve: no server leads.");
});

function volume(id: string, maker?: string): Resource {
  const labels = [
    { key: "marathon_framework_id", value: maker },
    { key: "marathon_task_id", value: `shop_db.instance-${UUID}` },
  ];
  return { disk: { persistence: { id } }, reservations: [{ role: "data", labels: maker ? { labels } : undefined }] };
}

test("a volume is an orphan if no registered framework can get it", () => {
  const reserved_resources_full = {
    data: [volume(`shop_db#data#${UUID}`, "now"), volume("of-an-old-marathon", "before"), volume("by-role"), {}],
    retired: [volume("left")],
  };
  const frameworks = [{ framework_info: { id: { value: "now" }, name: "marathon", roles: ["data/shop"] } }];
  assert.deepEqual(
    volumesOf([{ id: "a", hostname: "h", reserved_resources_full }], frameworks).map((each) => [
      volumeName(each),
      each.service?.id,
      isOrphan(each),
    ]),
    [
      ["shop/db data 3f2a91c0", "/shop/db", false],
      ["of-an-old-marathon", undefined, true],
      ["by-role", undefined, false],
      ["left", undefined, true],
    ],
  );
});

test("the scheduler's records give volumes their states, and add those of absent agents", () => {
  const data = ["unknown", "set aside", "kept"].map((id) => volume(id, "now"));
  const listed = volumesOf([{ id: "a", hostname: "h", reserved_resources_full: { data } }], []);
  const records = ["unknown", "set aside", "kept", "lost", "in use"].map((state) => ({
    id: state,
    state,
    owner: "/db",
    instance: UUID,
    agentId: "b",
    host: "gone",
  }));
  assert.deepEqual(
    withRecords(listed, records, "now").map((each) => `${statusOf(each).join(" ")} on ${each.agent.hostname}`),
    ["warn unknown on h", "off set aside on h", "plan kept on h", "bad lost on gone", "warn away on gone"],
  );
});

test("the use of instances adds up although their agents measure at different moments", () => {
  const steady = (mem: number, ...times: number[]) => ({
    step_ms: 10_000,
    points: times.map((time): [number, number, number] => [time, 1, mem]),
  });
  assert.deepEqual(
    sumOf([steady(100, 1, 11, 21, 31), steady(50, 19, 30)]).points.map(([, , mem]) => mem),
    [100, 150, 150, 150],
  );
  assert.deepEqual(sumOf([]).points, []);
});
