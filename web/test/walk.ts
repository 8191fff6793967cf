/**
 * make site-walk: opens every page of the site's menu in a secure cluster that has troubles, and the first object of each.
 * Each is inspected in light, in dark and at 400 px, and no page may log an error. SHOTS=folder keeps the screenshots.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, describe, it } from "node:test";
import { ALL_LOOKS, Tab } from "./browser";
import { Cluster, program } from "./cluster";
import { type Ask, eventually, stageTroubles, TROUBLES } from "./troubles";

const PASSWORD = "a long password for the walk";
/** An instance of the failing service can end while its page asks for its usage, and Chromium logs every 404. */
const ENDED_CONTAINER = /status of 404 .*\/paddock\/usage\?container_id=/;
const JOB = { id: "mail.cleanup", run: { cmd: "echo no such folder >&2; exit 1", cpus: 0.01, mem: 32, disk: 0 } };

describe("every page of the site", () => {
  const cluster = new Cluster();
  const errors: string[] = [];
  let migrate: ChildProcess;
  let tab: Tab;
  let site = "";

  const ask: Ask = async (url, method = "GET", data = undefined) => {
    const answer = await tab.page.request.fetch(url, { method, data, headers: { Origin: site } });
    assert.ok(answer.ok(), `${method} ${url}: ${answer.status()} ${await answer.text()}`);
    return JSON.parse((await answer.text()) || "null") as never;
  };
  const menu = () => tab.page.getByRole("navigation", { name: "Pages" }).getByRole("link");
  const hrefs = (links: ReturnType<typeof menu>) =>
    links.evaluateAll((all) => all.map((link) => link.getAttribute("href") ?? ""));

  async function serveMigrations(): Promise<string> {
    writeFileSync(join(cluster.folder, "tokens"), "gateway s3cret\n");
    const flags = [`--token-file=${cluster.folder}/tokens`, `--state-dir=${cluster.folder}/migrations`];
    const { stderr } = (migrate = spawn(program("zk-migrate"), ["serve", "--listen=127.0.0.1:0", ...flags]));
    for await (const line of createInterface(stderr)) {
      const port = /port=(\d+)/.exec(line)?.[1];
      if (port) return `127.0.0.1:${port}`;
    }
    throw new Error("zk-migrate serve has ended");
  }

  async function logIn(user: string, password: string, place = "") {
    await tab.page.goto(`${site}/ui/${place}`);
    await tab.page.locator("input[name=uid]").fill(user);
    await tab.page.locator("input[type=password]").fill(password);
    await tab.page.keyboard.press("Enter");
    await tab.page.getByRole("link", { name: "Log out" }).waitFor();
    errors.length = 0; // the refusal that led to the login
  }

  /** Opens a page, waits until it has its sentence and no more parts arrive, and inspects it. */
  async function visit(href: string) {
    await tab.page.goto(`${site}/ui/${href}`);
    await tab.says(/./);
    let before = -1;
    await eventually(`${href} to settle`, async () => {
      await tab.page.waitForResponse(/troubles$/);
      const [last, parts] = [before, (before = await tab.page.locator("main .pane").count())];
      return parts === last;
    });
    assert.doesNotMatch((await tab.page.locator("h1").textContent()) ?? "", /no such page|has a fault|not answered/);
    await tab.inspect(href.replace(/^#\//, "").replace(/\W+/g, "-").slice(0, 60), ALL_LOOKS);
    const unexpected = errors.splice(0).filter((text) => !(href.includes("outbox") && ENDED_CONTAINER.test(text)));
    assert.deepEqual(unexpected, []);
  }

  before(async () => {
    mkdirSync(join(cluster.folder, "gateway.1"));
    writeFileSync(
      join(cluster.folder, "gateway.1/flags"),
      `--migrate=${await serveMigrations()}\n--migrate_token=s3cret\n`,
    );
    delete process.env.NO_PADDOCK_MAP; // The walk includes the map.
    const printed = await cluster.up("--secure", "--servers", "3", "--agents", "2");
    site = /https:\/\/[\d.:]+/.exec(printed)?.[0] ?? "";
    tab = await Tab.open();
    tab.page.on("console", (line) => line.type() === "error" && errors.push(`${line.text()} ${line.location().url}`));
    await logIn("admin", /password (\S+)/.exec(printed)?.[1] ?? "", "#/agents");
    assert.match(tab.page.url(), /#\/agents$/, "the login leads back to the page");
    await stageTroubles(site, ask);
    await ask(`${site}/service/metronome/v1/jobs`, "POST", JOB);
    await ask(`${site}/service/metronome/v1/jobs/${JOB.id}/runs`, "POST");
    const sides = { source: { zookeeper: "127.0.0.1:1" }, target: { zookeeper: "127.0.0.1:2" } };
    await ask(`${site}/migrate/api/v1/migrations`, "POST", { name: "barn", ...sides });
    await tab.follow("Overview");
    for (const text of [...Object.values(TROUBLES), /Its last run failed/]) await tab.shows(text);
  });
  after(async () => {
    migrate.kill();
    await Promise.all([tab.close(), cluster.down()]);
  });

  it("passes the inspection", async (test) => {
    const only = new RegExp(process.env.ONLY ?? "");
    for (const page of (await hrefs(menu())).filter((href) => only.test(href))) {
      await test.test(page, () => visit(page));
      const [first] = await hrefs(tab.page.locator(`main a[href^="${page}/"]`));
      if (first) await test.test(first, () => visit(first));
    }
  });

  it("passes it with a task's files and terminal, and with a failed task", async () => {
    const firstTask = async (filter: string) => {
      await tab.page.goto(`${site}/ui/#/tasks?tasks=${encodeURIComponent(filter)}`);
      const link = tab.page
        .getByRole("row", { name: filter.split(" ")[0] })
        .getByRole("link")
        .first();
      return (await link.getAttribute("href")) ?? "";
    };
    const running = await firstTask("shop/front state:running");
    await visit(`${running}?view=files`);
    await tab.press("Terminal");
    await tab.page.locator(".terminal-frame").getByText(/[$#]/).first().waitFor();
    await tab.inspect("terminal", ALL_LOOKS);
    await visit(await firstTask("mail/outbox state:failed"));
  });

  it("leads from a trouble to the manual, which has a search", async () => {
    await tab.follow("Overview");
    const needs = tab.page.getByRole("region", { name: "What needs a look" }).getByRole("listitem");
    await needs.filter({ hasText: "mail/outbox" }).getByRole("link", { name: "What to do" }).click();
    await tab.page.locator(":target").getByText("Why does my app not start?").waitFor();
    await tab.fill("Search", "lost majorit");
    const result = tab.page
      .getByRole("list", { name: "Results" })
      .getByRole("link", { name: /Recover from a lost majority/ });
    await result.waitFor();
    await tab.inspect("manual");
    await result.click();
    await tab.page.locator(":target").getByText("Recover from a lost majority").waitFor();
    await tab.page.goto(site);
  });

  it("shows a viewer of one group its troubles, and no action", async () => {
    await cluster.paddockWith(`${PASSWORD}\n`, "user", "add", "vera", "--role", "viewer:/shop", "--password-file", "-");
    await tab.follow("Log out");
    await logIn("vera", PASSWORD);
    await tab.says("2 things need a look.");
    assert.ok(!(await hrefs(menu())).includes("#/agents"));
    await tab.follow("Tasks");
    await tab.follow("shop/front");
    await tab.shows("Only an operator of /shop/front may read");
    assert.equal(await tab.page.locator("main").getByRole("button").count(), 0);
    assert.deepEqual(errors, []);
  });
});
