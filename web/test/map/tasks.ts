/** The map as a section of a secure cluster's site: tasks of both containerizers, roles, a broken link and the past. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { parseAddress } from "../../src/map/address";
import type { Past } from "../../src/map/wire";
import { Tab } from "../browser";
import { Cluster } from "../cluster";
import { Reader } from "./reader";
import { eventually } from "../troubles";

const SMALL = { cpus: 0.05, mem: 64, taskKillGracePeriodSeconds: 1 };
const TICKER = "echo first words; while sleep 1; do echo tick $((n += 1)); done";
const CONTAINERS = { mesos: undefined, docker: { type: "DOCKER", docker: { image: process.env.IMAGE } } };
const payments = (port: number) => ({ ...SMALL, id: "/payments", cmd: `exec busybox httpd -f -p ${port} -h /etc` });
const checkout = {
  ...SMALL,
  id: "/checkout",
  cmd: "while sleep 0.3; do busybox wget -qO- 127.0.0.1:18443/passwd >/dev/null 2>&1; done",
};

describe("the map in the site of a secure cluster", () => {
  const cluster = new Cluster("/var/run/docker.sock");
  const passwords = new Map<string, string>();
  let site = "";
  let tab: Tab;
  let reader: Reader;

  async function deploy(...apps: object[]) {
    const file = join(cluster.folder, "apps.json");
    writeFileSync(file, JSON.stringify(apps));
    await cluster.paddock("app", "deploy", "--wait", "120s", file);
  }

  async function logIn(user: string) {
    // An open page would notice the missing cookie, and go to the login by itself.
    await tab.page.goto("about:blank");
    await tab.page.context().clearCookies();
    await tab.page.goto(`${site}/ui/`);
    await tab.page.locator("input[name=uid]").fill(user);
    await tab.page.locator("input[type=password]").fill(passwords.get(user) ?? "");
    await tab.page.keyboard.press("Enter");
    await tab.page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name: "Map" }).click();
  }

  async function runningTask(app: string) {
    const answer = await tab.page.request.get(`${site}/marathon/v2/apps/${app}/tasks`);
    const { tasks } = (await answer.json()) as { tasks: { id: string; state: string }[] };
    return tasks.find(({ state }) => state === "TASK_RUNNING")?.id;
  }

  before(async () => {
    reader = new Reader((tab = await Tab.open()));
    site = /https:\/\/[\d.:]+/.exec(await cluster.up("--secure", "--masters", "1", "--agents", "1"))?.[0] ?? "";
    for (const role of ["operator", "viewer"]) {
      passwords.set(role, `a long password for the ${role}`);
      const file = join(cluster.folder, `${role}.password`);
      writeFileSync(file, passwords.get(role) ?? "", { mode: 0o600 });
      await cluster.paddock("user", "add", role, "--role", role, "--password-file", file);
    }
    const tickers = Object.entries(CONTAINERS).map(([name, container]) => ({
      ...SMALL,
      id: `/on-${name}`,
      cmd: TICKER,
      container,
    }));
    await deploy(payments(18443), ...tickers);
    await deploy(checkout);
    await logIn("operator");
  });
  afterEach(() => tab.page.evaluate(() => document.querySelector("dialog")?.close()));
  after(() => Promise.all([tab.close(), cluster.down()]));

  for (const containerizer of Object.keys(CONTAINERS)) {
    const app = `on-${containerizer}`;
    const choose = async () => {
      const task = await eventually("a task", () => runningTask(app));
      await reader.choose("containers", `mesos_task_id:${task}`);
      return task;
    };

    it(`shows output, terminal, files and definition of a task of the ${containerizer} containerizer`, async () => {
      await choose();
      await reader.offers("Output", "Terminal", "Restart…", "Stop…", "Files", "Definition");
      await reader.with("Output", () => reader.readOutput());
      await reader.with("Terminal", () => reader.useTerminal());
      await reader.with("Files", async () => assert.match(await reader.download("stdout"), /first words/));
      await reader.with("Definition", () => reader.dialog().getByText("first words").waitFor());
    });

    it(`stops and restarts a task of the ${containerizer} containerizer through Marathon`, async () => {
      for (const control of ["Stop", "Restart"]) {
        const task = await choose();
        await reader.confirm(control, "Marathon will start another.");
        await eventually("another task", async () => ((await runningTask(app)) ?? task) !== task);
      }
    });
  }

  it("opens with the link that broke, and with what changed before it", async () => {
    await reader.go({ layout: "table" });
    await tab.page.getByRole("row", { name: /checkout payments 18443/ }).waitFor();
    await tab.page.getByRole("slider").waitFor();
    await deploy(payments(19443));
    await reader.go({});
    await tab.says(/^checkout cannot reach payments\./);
    await tab.shows(/Refused since \d\d:\d\d, when payments .* it listens on port 19443 now/);
    await reader.inspect("broken");
    await tab.follow("Show the link");
    await reader.panel().getByRole("heading", { name: "checkout → payments" }).waitFor();
    await reader.inspect("link");
  });

  it("compares two moments, and still shows the broken link after its repair", async () => {
    await tab.follow("Compare with");
    await tab.shows("Links that broke");
    await reader.inspect("compare");
    await tab.follow("Stop comparing");
    await tab.page.locator(".failures").first().waitFor();
    await deploy(payments(18443));
    await tab.shows("Resolved within the hour");

    // The break may be shorter than one step of the slider, so the slider must stop at its exact time.
    const { marks } = (await (await tab.page.waitForResponse(/\/api\/past\?/)).json()) as Past;
    const broke = Date.parse(marks.filter(({ text }) => text === "checkout cannot reach payments").pop()?.time ?? "");
    const slider = tab.page.getByRole("slider");
    const shownTime = () => parseAddress(new URLSearchParams(tab.page.url().split("?")[1])).at || Infinity;
    while (shownTime() > broke) {
      const later = shownTime();
      await slider.press("ArrowLeft");
      await eventually("the slider to move", () => shownTime() < later);
    }
    assert.equal(shownTime(), broke);
    await tab.shows(`This is the map of ${await slider.getAttribute("aria-valuetext")}.`);
    await tab.page.getByRole("heading", { name: "checkout cannot reach payments." }).waitFor();
    await reader.inspect("past");
    await tab.follow("Back to now");
    await tab.shows("Resolved within the hour");
  });

  it("offers a viewer no control", async () => {
    await logIn("viewer");
    await reader.choose("containers", `mesos_task_id:${await eventually("a task", () => runningTask("on-mesos"))}`);
    await reader.offers();
    assert.equal(await tab.page.getByRole("checkbox").count(), 0);
  });
});
