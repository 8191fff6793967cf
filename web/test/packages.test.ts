import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { Tab } from "./browser";
import { Cluster } from "./cluster";

const SCHEMA = {
  properties: {
    word: { type: "string", default: "hello", description: "The <b>greeting</b>." },
    cpus: { type: "number", default: 0.01, multipleOf: 0.01 },
  },
};
const TEMPLATE = `{"id": "greeter", "cpus": {{cpus}}, "mem": 16, "cmd": "exec sleep 3600", "env": {"WORD": "{{word}}"},
  "paddock": {"notes": "It says {{word}}."} }`;

describe("the pages of packages", () => {
  const cluster = new Cluster();
  const repository = join(cluster.folder, "repository");
  let tab: Tab;

  const dialog = () => tab.page.getByRole("dialog");
  const set = (label: string, value: string) => dialog().getByRole("textbox", { name: label, exact: true }).fill(value);

  /** An update is refused while the last deployment runs. */
  const settled = async (word: string) => {
    await tab.shows(`It says ${word}.`);
    await tab.says("/greeter is running.");
    while (/deploying/.test(await cluster.paddock("package", "list"))) await tab.says("/greeter is running.");
  };

  before(async () => {
    tab = await Tab.open();
    await cluster.up("--masters", "1");
    mkdirSync(repository);
    writeFileSync(join(repository, "package.json"), JSON.stringify({ name: "greeter", version: "1.0" }));
    writeFileSync(join(repository, "config.json"), JSON.stringify(SCHEMA));
    writeFileSync(join(repository, "marathon.json.mustache"), TEMPLATE);
    await tab.page.goto(`${(await cluster.daemon("gateway")).url}/ui/#/packages`);
  });
  after(() => Promise.all([tab.close(), cluster.down()]));

  it("adds a repository", async () => {
    await tab.says("No package is installed.");
    await tab.press("Add…");
    await tab.fill("Name", "mine");
    await tab.fill("URL", `file://${repository}`);
    await tab.press("Add the repository");
    await tab.page.getByRole("link", { name: "greeter" }).waitFor();
    await tab.inspect("packages");
  });

  it("installs from a form, after the gateway's faults and its dry run", async () => {
    await tab.follow("greeter");
    await tab.press("Install…");
    await tab.shows("The <b>greeting</b>.");
    await set("cpus", "0.015");
    await tab.press("See the difference");
    await dialog().locator(".fault").getByText("must be a multiple of").waitFor();
    await set("cpus", "999");
    await tab.press("See the difference");
    await tab.shows("It does not fit the cluster now");
    await tab.press("Edit again");
    await set("cpus", "");
    await set("word", "one");
    await tab.press("See the difference");
    await tab.shows("It fits the cluster now");
    await tab.press("Install greeter");
    await settled("one");
    await tab.inspect("package-installed");
  });

  it("updates after the difference, rolls back, and uninstalls", async () => {
    await tab.press("Edit the options…");
    await set("word", "two");
    await tab.press("See the difference");
    await dialog().getByText("app.env.WORD").waitFor();
    await tab.press("Update /greeter");
    await settled("two");
    await tab.press("Roll back…");
    await dialog().getByText("app.env.WORD").waitFor();
    await tab.press("Roll /greeter back");
    await tab.shows("It says one.");
    await tab.press("Uninstall…");
    await tab.press("Uninstall /greeter");
    await tab.says("No package is installed.");
    assert.doesNotMatch(await cluster.paddock("app", "list"), /greeter/);
  });
});
