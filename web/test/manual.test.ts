/** The built manual, without a browser. walk.ts reads and searches it through a gateway. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { HELP } from "../src/site/help";
import { program } from "./cluster";

const site = program("web/site");
const files = new Map(readdirSync(site).map((name) => [name, readFileSync(join(site, name), "utf8")]));
const pages = [...files].filter(([name]) => /^manual\..*html$/.test(name));

function isDead(link: string, page = ""): boolean {
  const [name, anchor] = link.split("#");
  return !files.get(name || page)?.includes(anchor ? ` id="${anchor}"` : "");
}

test("every link and picture of the manual leads to a served file and heading", () => {
  const links = pages.flatMap(([page, html]) =>
    [...html.matchAll(/ (?:href|src)="(?!\w+:|\.\/")([^"]+)"/g)].map(([, link = ""]) => ({ page, link })),
  );
  assert.ok(links.length > 1000);
  assert.deepEqual(
    links.filter(({ page, link }) => isDead(link, page)),
    [],
  );
});

test("the help for every kind of trouble is a section of the manual", () => {
  assert.deepEqual(
    Object.values(HELP).filter((link) => isDead(link)),
    [],
  );
});

test("no file of the manual has a name that browsers keep across an upgrade", () => {
  assert.deepEqual(
    [...files.keys()].filter((name) => /^manual\..*-/.test(name)),
    [],
  );
});
