import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Tab } from "./browser";
import { Cluster } from "./cluster";

const CHECK = {
  protocol: "COMMAND",
  command: { value: "true" },
  delaySeconds: 0,
  intervalSeconds: 30,
  timeoutSeconds: 20,
};
const APP = { id: "/shop/web", cmd: "echo edition $((0 + 1)); sleep 600", cpus: 0.1, mem: 32, healthChecks: [CHECK] };

describe("the pages of services", () => {
  const cluster = new Cluster();
  let tab: Tab;

  async function edit(changes: object) {
    await tab.press("Edit…");
    const shown = JSON.parse(await tab.page.getByLabel("Definition").inputValue()) as object;
    await tab.fill("Definition", JSON.stringify({ ...shown, ...changes }));
    await tab.press("See the difference");
    await tab.press("Deploy shop/web");
  }

  before(async () => {
    tab = await Tab.open();
    await cluster.up("--masters", "1");
  });
  after(() => Promise.all([tab.close(), cluster.down()]));

  it("are linked from the master's", async () => {
    await tab.page.goto((await cluster.daemon("master")).url);
    await tab.follow("Services");
    await tab.says("There is no service yet.");
  });

  it("name the faulty field, then deploy, with health and output", async () => {
    await tab.press("New service…");
    await tab.fill("Definition", JSON.stringify({ ...APP, id: "Shop Web" }));
    await tab.press("See the difference");
    await tab.press("Deploy");
    assert.match(await tab.page.getByRole("alert").innerText(), /\/id: /);
    assert.equal(await tab.page.getByLabel(/^Name$/).getAttribute("aria-invalid"), "true");
    await tab.fill("Definition", JSON.stringify(APP));
    await tab.press("See the difference");
    await tab.press("Deploy");
    await tab.says("shop/web is running: its one instance works.");
    await tab.shows("healthy");
    await tab.shows("edition 1");
    await tab.page.getByRole("img", { name: "Memory over time" }).waitFor();
  });

  it("scale and edit", async () => {
    await tab.press("Scale…");
    await tab.fill("Number of instances", "2");
    await tab.press("Scale shop/web");
    await tab.says("is running: 2 of 2");
    await edit({ cmd: "echo edition $((1 + 1)); sleep 600" });
    await tab.shows("edition 2");
    await tab.says("is running: 2 of 2");
    await tab.inspect("service");
  });

  it("show where the last deployments spent their time", async () => {
    const pane = tab.page.getByRole("region", { name: "Last deployments" });
    await pane.getByText("This deployment took").waitFor();
    await pane.getByText("stop", { exact: true }).first().waitFor();
    await pane.locator("button[aria-pressed]").nth(2).click();
    await pane.getByText("stop", { exact: true }).first().waitFor({ state: "detached" });
    const steps = (await pane.locator(".step").allInnerTexts()).map((text) => text.trim());
    assert.deepEqual(steps.slice(0, 6), ["request", "stored", "offer", "launch", "start", "health check"]);
  });

  it("say what a deployment waits for, pause it and go back", async () => {
    await edit({ cpus: 5000 });
    await tab.shows("with enough cores");
    await tab.follow("Services");
    await tab.says("The one service");
    await tab.inspect("services");
    await tab.follow("Deployments");
    await tab.says("1 deployment is");
    await tab.press("Pause");
    await tab.press("Resume");
    await tab.press("Go back…");
    await tab.press("Go back");
    await tab.says("No deployment is under way.");
  });

  it("lead from a group to its service, and remove it only by its name", async () => {
    await tab.follow("Groups");
    await tab.says("1 group holds");
    await tab.inspect("groups");
    await tab.follow("shop");
    await tab.follow("shop/web");
    await tab.press("Remove…");
    await tab.fill("Type shop/web", "yes");
    await tab.press("Remove shop/web");
    await tab.shows("Type shop/web to go on.");
    await tab.fill("Type shop/web", "shop/web");
    await tab.press("Remove shop/web");
    await tab.says("There is no service yet.");
  });
});
