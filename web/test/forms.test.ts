/** Schemas and differences, which need no browser. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { differences, nameOf, rebase } from "../src/ui/diff";
import { defaultsOf, faultsInMessage, faultsOf, type Schema, withMember } from "../src/ui/schema";

const SCHEMA: Schema = {
  definitions: { port: { type: "integer", minimum: 1, maximum: 65535 } },
  required: ["name", "service"],
  additionalProperties: false,
  properties: {
    name: { type: "string", pattern: "^[a-z]+$" },
    service: {
      properties: {
        cpus: { type: "number", minimum: 0, exclusiveMinimum: true, default: 0.5 },
        mode: { enum: ["fast", "safe"], default: "safe" },
        ports: { type: "array", items: { $ref: "#/definitions/port" } },
      },
    },
    labels: { type: "object", additionalProperties: { type: "string" } },
  },
};

const listed = (before: unknown, after: unknown) =>
  differences(before, after).map((edit) => [nameOf(edit), edit.before, edit.after]);

test("defaults are gathered from nested objects", () => {
  assert.deepEqual(defaultsOf(SCHEMA), { service: { cpus: 0.5, mode: "safe" } });
});

test("every fault is named at once, each with its path", () => {
  const value = { service: { cpus: 0, mode: "slow", ports: [80, 1.5, 70000] }, labels: { "a/b": 1 }, constructor: 1 };
  assert.deepEqual(
    faultsOf(SCHEMA, value).map(({ path, text }) => `${path} ${text}`),
    [
      "/name is required",
      "/service/cpus must be more than 0",
      '/service/mode must be one of "fast", "safe"',
      "/service/ports/1 must be a whole number",
      "/service/ports/2 must be at most 65535",
      "/labels/a~1b must be text",
      "/constructor is not a known setting",
    ],
  );
  assert.deepEqual(faultsOf(SCHEMA, { name: "web" }), []);
});

test("a schema that refers to itself, or has a foreign pattern, does no harm", () => {
  assert.deepEqual(faultsOf({ $ref: "#" }, 1), []);
  assert.equal(defaultsOf({ properties: { next: { $ref: "#" } } }), undefined);
  assert.deepEqual(faultsOf({ pattern: "(?<" }, "text"), []);
});

test("a member named __proto__ is an ordinary member", () => {
  assert.equal(JSON.stringify(withMember({}, "__proto__", { a: 1 })), '{"__proto__":{"a":1}}');
});

test("the lines of a refusal become faults", () => {
  assert.deepEqual(faultsInMessage("Object is not valid\n/healthChecks(0)/port: is too large"), [
    { path: "/healthChecks/0/port", text: "is too large" },
  ]);
});

test("a difference names members, and ignores their order and empty ones", () => {
  assert.deepEqual(listed({ a: 1, b: [], c: { d: 2 } }, { c: { d: 2 }, a: 1, e: null }), []);
  assert.deepEqual(
    listed({ mem: 32, args: ["a"], checks: [{ path: "/" }], user: "x" }, { mem: 64, args: ["a", "b"], env: { A: "" } }),
    [
      ["mem", 32, 64],
      ["args", ["a"], ["a", "b"]],
      ["checks[0].path", "/", undefined],
      ["user", "x", undefined],
      ["env.A", undefined, ""],
    ],
  );
  assert.deepEqual(listed({}, { ports: [{}] }), [["ports", undefined, [{}]]]);
});

test("an edit carried over to a newer definition keeps the other person's changes", () => {
  const base = { instances: 3, mem: 32, env: { A: "1", B: "2" } };
  assert.deepEqual(
    rebase(
      base,
      { instances: 3, mem: 64, env: { A: "1" } },
      { instances: 5, mem: 32, env: { A: "1", B: "2", C: "3" } },
    ),
    { instances: 5, mem: 64, env: { A: "1", C: "3" } },
  );
});
