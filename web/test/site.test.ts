import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { Tab } from "./browser";
import { Cluster } from "./cluster";
import { ask, eventually, stageTroubles, TROUBLES } from "./troubles";

interface Status {
  servers: { pid: number; port: number; mode: string }[];
  troubles: { name: string; state: string; text: string }[];
}

interface App {
  tasks: { id: string; state: string }[];
  lastTaskFailure?: { taskId: string };
}

describe("the gateway's site", () => {
  const cluster = new Cluster();
  let tab: Tab;
  let site = "";

  const needs = () => tab.page.getByRole("region", { name: "What needs a look" }).getByRole("listitem");
  const status = async () => JSON.parse((await cluster.outcome("status", "--json")).stdout) as Status;
  const app = async (id: string) =>
    (await ask<{ app: App }>(`${site}/marathon/v2/apps/${id}?embed=app.tasks&embed=app.lastTaskFailure`)).app;

  /** Waits until `paddock status` names all troubles, and ends with that status. */
  const statusNames = (troubles: Record<string, RegExp>, exitStatus: number) =>
    eventually("the troubles in paddock status", async () => {
      const { stdout, code } = await cluster.outcome("status");
      for (const [name, text] of Object.entries(troubles))
        assert.match(stdout, new RegExp(` ${name} .*${text.source}`));
      assert.equal(code, exitStatus, stdout);
      return true;
    });

  before(async () => {
    tab = await Tab.open();
    const printed = await cluster.up("--servers", "3", "--agents", "1", "--no-map");
    site = /http:\/\/[\d.:]+/.exec(printed)?.[0] ?? "";
    await tab.page.goto(site);
  });
  after(() => Promise.all([tab.close(), cluster.down()]));

  it("is the first address that paddock up prints, and finds a new cluster well", async () => {
    assert.equal(site, (await cluster.daemon("gateway")).url);
    await tab.says("The machine is connected. Nothing needs a look.");
  });

  it("names six troubled apps, as paddock status does with exit status 0", async () => {
    await stageTroubles(site);
    for (const [name, text] of Object.entries(TROUBLES))
      await needs().filter({ hasText: name }).filter({ hasText: text }).waitFor();
    await tab.says("6 things need a look.");
    await statusNames(TROUBLES, 0);
  });

  it("lists what runs, and counts only the troubles beside a mark in the menu", async () => {
    await tab.page.getByRole("region", { name: "Services" }).getByRole("link", { name: "shop/front" }).waitFor();
    await tab.page
      .getByRole("navigation")
      .getByRole("link", { name: /^Services.* 6$/ })
      .waitFor();
  });

  it("calls an app failing while it runs between two crashes", async () => {
    const running = async () => (await app("mail/outbox")).tasks.find(({ state }) => state === "TASK_RUNNING")?.id;
    const troubles = await eventually("a list that was made while one task ran", async () => {
      const [first, list, second] = [await running(), await status(), await running()];
      return first !== undefined && first === second && list.troubles;
    });
    assert.equal(troubles.find(({ name }) => name === "mail/outbox")?.state, "bad");
  });

  it("puts a dead server of the store first", async () => {
    const follower = await eventually("a follower", async () =>
      (await status()).servers.find(({ mode }) => mode === "follower"),
    );
    process.kill(follower.pid, "SIGKILL");
    const name = `store 127.0.0.1:${follower.port}`;
    await needs().first().filter({ hasText: name }).waitFor();
    await tab.says("7 things need a look.");
    await statusNames({ ...TROUBLES, [name]: /The store has 2 of its 3 servers/ }, 1);
    await eventually("the same order on the page and in paddock status", async () => {
      const shown = await needs().locator(":scope > :is(a, b)").allTextContents();
      assert.deepEqual(
        shown,
        (await status()).troubles.map((trouble) => trouble.name),
      );
      return true;
    });
    await tab.inspect("site-overview");
  });

  it("opens a failed task on both of its streams, and links to its service", async () => {
    await tab.page.goto(`${site}/ui/#/tasks/${(await app("mail/outbox")).lastTaskFailure?.taskId}`);
    await tab.says(/^mail\/outbox \w{8} has ended: failed/);
    await tab.page.getByRole("log", { name: "stdout" }).getByText("opening the queue").waitFor();
    await tab.page.getByRole("log", { name: "stderr" }).getByText("FATAL: cannot connect").waitFor();
    await tab.follow("mail/outbox");
    await tab.page.waitForURL(/#\/services\/mail\/outbox$/);
  });

  it("finds a service and its task with one search", async () => {
    await tab.page.keyboard.press("Control+k");
    await tab.fill("Name", "/Shop/front");
    const found = tab.page.getByRole("dialog").getByRole("link");
    await found.filter({ hasText: /^shop\/front\s*service$/ }).waitFor();
    await found.filter({ hasText: /^shop\/front \w{8}\s*task$/ }).click();
    await tab.says(/^shop\/front \w{8} is running/);
  });

  it("gives a task a terminal, its files and its real use", async () => {
    await tab.page.getByRole("img", { name: "Memory over time" }).waitFor();
    await tab.press("Terminal");
    const screen = tab.page.locator(".terminal-frame");
    await screen.getByText(/[$#]/).first().waitFor();
    await eventually("the shell's answer", async () => {
      await screen.click();
      await tab.page.keyboard.type(
        'mkdir -p "$MESOS_SANDBOX/notes"; cd "$MESOS_SANDBOX/notes"; echo $((6 * 7))x | tee sum\n',
      );
      await screen.getByText("42x").first().waitFor({ timeout: 10_000 });
      return true;
    });
    await tab.page.keyboard.type("exit\n");
    await tab.shows("The shell has ended.");
    await tab.press("Files");
    await tab.follow("notes/");
    await tab.follow("sum");
    await tab.page.getByRole("region", { name: "Contents of sum" }).getByText("42x").waitFor();
    await tab.follow("agent.1");
    await tab.page.getByRole("img", { name: "CPU over time" }).waitFor();
    await tab.shows(/Paddock \d+\.\d+/);
  });

  it("goes on when the leading master dies", async () => {
    const [leader, standby] = [await cluster.daemon("master", "leading"), await cluster.daemon("master", "standby")];
    process.kill(leader.pid, "SIGKILL");
    await tab.follow("Daemons");
    await tab.says(`The master at 127.0.0.1:${standby.port} leads.`);
    await needs()
      .filter({ hasText: `master 127.0.0.1:${leader.port}` })
      .waitFor();
    await tab.follow("Tasks");
    await tab.page.getByRole("row", { name: /shop\/front.*running/ }).waitFor();
  });

  it("is not needed by paddock status", async () => {
    const gateway = await cluster.daemon("gateway");
    await tab.page.goto("about:blank");
    process.kill(gateway.pid, "SIGKILL");
    await statusNames({ ...TROUBLES, [`gateway 127.0.0.1:${gateway.port}`]: /is down/ }, 1);
  });
});
