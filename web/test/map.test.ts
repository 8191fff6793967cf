/** The map's page on a real paddock-scope that gets made-up reports. map/controls.ts has real containers. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Tab } from "./browser";
import { App, type Container } from "./map/daemons";
import { eventually } from "./troubles";

const MARKUP = "<img src=x onerror=alert(1)>";
const WIKI = "https://wiki.example/front";
const CONTAINERS: Container[] = [
  {
    name: "front",
    ip: "10.9.0.1",
    calls: ["10.9.0.2"],
    cpu: 90,
    latest: { docker_label_team: "shop", wiki: WIKI, script: "javascript:alert(1)" },
  },
  { name: "store", ip: "10.9.0.2" },
  { name: MARKUP, ip: "10.9.0.3", calls: ["10.9.0.2"], latest: { [`docker_label_${MARKUP}`]: MARKUP } },
];
const linkTemplate = (id: string) => ({ [id]: { id, label: id, from: "latest", dataType: "link" } });
const TEMPLATES = { metadata_templates: { ...linkTemplate("wiki"), ...linkTemplate("script") } };

describe("the page of the map", () => {
  const [app, deserted] = [new App(), new App()];
  let tab: Tab;
  const drawn = (nodes: number) => tab.page.locator(`[data-drawn="${nodes}"]`).waitFor();
  const panel = (name: string) => tab.page.getByRole("heading", { level: 2, name, exact: true }).waitFor();

  before(async () => {
    tab = await Tab.open();
    tab.page.setDefaultTimeout(Number(process.env.WAIT_MS ?? 120_000));
    await Promise.all([app.start("--silent_after=1h"), deserted.start("--silent_after=1s")]);
  });
  after(() => Promise.all([tab.close(), app.stop(), deserted.stop()]));

  it("says how to start a probe, and then draws what it reports", async () => {
    await app.open(tab, "operator", "view=containers");
    await tab.says("No probe reports yet.");
    await tab.shows("paddock-probe --app=");
    await app.report("host-a", CONTAINERS, TEMPLATES);
    await tab.says("3 containers have 2 links. None is broken.");
    await drawn(3);
    await eventually("the page's report", async () =>
      /^scope_ui_render_time_ms [1-9]/m.test(await app.request("viewer", "/metrics")),
    );
  });

  it("goes from node to node by keys, and shows markup as text", async () => {
    const map = tab.page.getByRole("application");
    await map.press("ArrowRight");
    await tab.shows(`${MARKUP}, working`);
    await map.press("Enter");
    await panel(MARKUP);
    await tab.page.locator("dd").getByText(MARKUP).waitFor();
    assert.equal(await tab.page.locator("main img").count(), 0);
    await tab.inspect("map");
  });

  it("has a panel for a link, and links only to web addresses", async () => {
    await tab.follow("store");
    await panel("store");
    await tab.page.getByRole("row", { name: "front" }).getByRole("link").last().click();
    await panel("front → store");
    await tab.follow("front");
    await tab.shows("javascript:alert(1)");
    assert.deepEqual(await tab.page.locator("dd a").allInnerTexts(), [WIKI]);
  });

  it("steps up to the host and down to its containers", async () => {
    await tab.follow("host-a");
    await tab.says(/^1 host has/);
    await tab.follow("3 containers");
    await tab.says(/^3 containers have/);
  });

  it("searches, and finds a node under the pointer", async () => {
    await tab.fill("Search", "cpu>many");
    await tab.page
      .getByRole("alert")
      .getByText(/cpu>many/)
      .waitFor();
    await tab.fill("Search", "team:shop cpu>80 -store");
    await drawn(1);
    await tab.page.getByRole("application").click();
    await panel("front");
  });

  it("keeps the whole view in its address, and saves it by name", async () => {
    await tab.follow("Force");
    await tab.page.locator("[aria-current]", { hasText: "Force" }).waitFor();
    await tab.press("Zoom in");
    await tab.page.waitForURL(/camera=/);
    const address = tab.page.url();
    await tab.press("Saved views");
    await tab.press("Save this view…");
    await tab.fill("Name", "busy <b>");
    await tab.press("Save the view");
    await tab.page.getByRole("link", { name: "busy <b>" }).waitFor();

    await app.open(tab, "viewer");
    await tab.press("Saved views");
    await tab.page.getByRole("link", { name: "busy <b>" }).waitFor();
    await tab.follow("busy <b>");
    await panel("front");
    await tab.page.waitForURL((url) => url.href === address);
  });

  it("lets an operator select many and label them, and offers that to no viewer", async () => {
    await app.open(tab, "viewer", "view=containers&layout=table");
    await tab.says(/^3 containers have/);
    await tab.page.locator(".brand .dim:not(:empty)").waitFor(); // the name comes with the role
    assert.equal(await tab.page.getByRole("checkbox").count(), 0);

    await app.open(tab, "operator", "view=containers&layout=table");
    for (const name of ["front", "store"]) await tab.page.getByRole("checkbox", { name: `Select ${name}` }).check();
    await tab.press("Label…");
    await tab.fill("Labels", "tier=gold");
    await tab.press("Label 2 nodes");
    await tab.shows("Done for 2 of 2 nodes.");
    await tab.fill("Search", "tier:gold");
    await tab.says(/^2 containers have/);
  });

  it("cuts no name in its tables on a narrow screen", async () => {
    const long = "orders-and-inventory-postgresql-database";
    const worker = { name: "invoice-rendering-and-delivery-worker-eu", ip: "10.9.1.1", calls: ["10.9.1.2"] };
    await app.report("host-long", [worker, { name: long, ip: "10.9.1.2" }]);
    const wide = tab.page.viewportSize();
    await tab.page.setViewportSize({ width: 400, height: 800 });
    await app.open(tab, "viewer", "view=containers&layout=table");
    await tab.page.getByRole("region", { name: "Links" }).getByRole("cell", { name: long }).waitFor();
    const cut = await tab.page
      .getByRole("cell")
      .evaluateAll((cells) =>
        cells.filter((cell) => cell.scrollWidth > cell.clientWidth).map((cell) => cell.textContent),
      );
    assert.deepEqual(cut, []);
    if (wide) await tab.page.setViewportSize(wide);
  });

  it("marks the data of a silent probe as old", async () => {
    await deserted.report("host-b", CONTAINERS);
    await deserted.open(tab, "viewer", "view=containers&layout=table");
    await tab.says("1 probe is silent, so a part of the map is old.");
    await tab.shows("old data");
    await tab.follow("store");
    await tab.shows("Nothing has been heard of it since");
  });
});
