import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { totalmem } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { Tab } from "./browser";
import { Cluster } from "./cluster";
import { agent } from "./samples";
import { eventually } from "./troubles";

const MARKUP = "<b>bold</b>";
const TALKER = `printf '${MARKUP} \\033[31mgröße\\033[0m\\n'; echo trouble >&2; seq 100; while sleep 0.2; do echo more; done`;
// The reserve leaves no memory, so this agent evicts every revocable task at once.
const SHORT_AGENT = `--paddock.oversubscribe=cpus,mem
--paddock.revocableResources=cpus:3;mem:768
--paddock.oversubscribeReserve=${totalmem() - 4096}B
--paddock.usageInterval=500ms
--launcher=posix
`;

describe("the master's pages", () => {
  const cluster = new Cluster();
  let tab: Tab;

  before(async () => {
    tab = await Tab.open();
    mkdirSync(join(cluster.folder, "agent.1"));
    writeFileSync(join(cluster.folder, "agent.1/flags"), SHORT_AGENT);
    await cluster.up("--agents", "2");
  });
  after(() => Promise.all([tab.close(), cluster.down()]));

  it("move from a standby to the leader, and keep the place", async () => {
    await tab.page.goto(`${(await cluster.daemon("master", "standby")).url}/#/agents`, { waitUntil: "commit" });
    await tab.says("2 of 2 machines are connected.");
    assert.equal(tab.page.url(), `${(await cluster.daemon("master", "leading")).url}/#/agents`);
    await tab.inspect("agents");
  });

  it("show tasks and failures without a reload", async () => {
    await tab.follow("Overview");
    await tab.says("Nothing needs a look.");
    await cluster.paddock("run", "--detach", "--name", "talker", TALKER);
    await assert.rejects(cluster.paddock("run", "--name", "broken", "exit 7"));
    await tab.shows("1 task runs.");
    await tab.shows(/1 failure in the last hour.*status 7/);
    await tab.shows(/128.MiB of/);
    await tab.inspect("overview");
  });

  it("filter by keyboard, and keep the filter in the address", async () => {
    await tab.page.keyboard.type("gt");
    await tab.says("1 task runs.");
    await tab.inspect("tasks");
    await tab.page.keyboard.type("/state:running");
    await tab.page.reload();
    await tab.shows("1 of 2");
    await tab.page.keyboard.type("j\n");
    await tab.says("talker is running.");
  });

  it("follow a task's output as text, pause, and kill the task", async () => {
    await tab.shows(`${MARKUP} größe`);
    await tab.page.getByRole("log").evaluate((log) => log.scrollTo(0, 0));
    await tab.shows(/Paused, [1-9]\d* new line/);
    await tab.inspect("task");
    const download = await tab.page.getByRole("link", { name: "Download" }).evaluate((a: HTMLAnchorElement) => a.href);
    const answer = await fetch(download);
    assert.equal(answer.headers.get("Content-Type"), "application/octet-stream");
    assert.ok((await answer.text()).startsWith(MARKUP));
    await tab.press("stderr");
    await tab.shows("trouble");
    await tab.press("Kill…");
    await tab.press("Kill talker");
    await tab.says("talker has ended: killed.");
  });

  it("find an agent, drain it and take it back", async () => {
    await tab.page.keyboard.press("Control+k");
    await tab.fill("Name", "agent.2");
    await tab.page.keyboard.press("Enter");
    await tab.press("Drain…");
    await tab.inspect("drain");
    await tab.press("Drain agent.2");
    await tab.says("agent.2 is drained.");
    assert.match(await cluster.paddock("agents"), /agent\.2 .* drained/);
    await tab.press("Take tasks again");
    await tab.says("agent.2 is active.");
  });

  it("plan maintenance and call it off", async () => {
    await tab.press("Plan maintenance…");
    await tab.press("Plan maintenance of 127.0.0.1");
    await tab.says("1 machine is in the schedule");
    await tab.inspect("maintenance");
    await tab.press("Take down…");
    await tab.shows("2 agents will be shut down");
    await tab.press("Keep as it is");
    await tab.press("Call off");
    await tab.says("No maintenance is planned.");
  });

  it("set a quota, and show the master's refusal", async () => {
    await tab.follow("Roles");
    await tab.press("Limit a role…");
    await tab.fill("Role", "no role");
    await tab.fill("Cores", "1.5");
    await tab.press("Set the limits");
    await tab.page.getByRole("alert").waitFor();
    await tab.fill("Role", "dev");
    await tab.press("Set the limits");
    await tab.shows("0 of 1.5");
    await tab.inspect("roles");
  });

  it("show use, revocable resources and evictions", async () => {
    await assert.rejects(cluster.paddock("run", "--revocable", "--name", "guest", "sleep 600"), /short of memory/);
    await tab.follow("Utilisation");
    await tab.says(/Tasks use \d+.% of the cpus, and were allocated/);
    await tab.shows(/0.MiB of 768.MiB/);
    await tab.shows(/0 evictions for a higher priority and 1 for lack of memory/);
    await tab.inspect("utilisation");
    await tab.page.getByRole("link", { name: /^guest/ }).click();
    await tab.says("guest has ended: evicted.");
    await tab.follow("Overview");
    await tab.shows("CPU, revocable");
  });

  it("show a framework with the reasons for its offers", async () => {
    await tab.follow("Frameworks");
    await tab.follow("marathon");
    await tab.says("marathon is active.");
    await tab.shows("agent.1");
    await tab.inspect("framework");
  });

  it("say when the master is silent, and lead to the next one", async () => {
    const standby = await cluster.daemon("master", "standby");
    const failure = tab.page.waitForEvent("requestfailed", (request) => request.url().endsWith("summary"));
    process.kill((await cluster.daemon("master", "leading")).pid, "SIGKILL");
    await failure;
    await tab.page.clock.setSystemTime(Date.now() + 60_000);
    await tab.shows("No answer since");
    assert.ok(await tab.page.getByRole("button", { name: "Tear down" }).isDisabled());
    await eventually("the next leader", async () => (await cluster.daemon("master", "leading")).port === standby.port);
    await tab.follow(`127.0.0.1:${standby.port}`);
    await tab.page.waitForURL(`${standby.url}/**`);
    await tab.says("marathon is active.");
  });

  it("keep only the rows in sight of a large cluster in the document", async () => {
    const agents = Array.from({ length: 1000 }, (_, n) => agent(n));
    await tab.page.route("**/outline/agents", (route) => route.fulfill({ json: { agents } }));
    await tab.follow("Overview");
    await tab.page.getByRole("img", { name: /^Agents by zone/ }).waitFor();
    await tab.inspect("large");
    await tab.follow("Agents");
    await tab.shows(/^agent-0$/);
    await tab.page.locator(".window").evaluate((rows) => rows.scrollTo(0, rows.scrollHeight));
    await tab.shows(/^agent-999$/);
    assert.ok((await tab.page.getByRole("row").count()) < 60);
  });
});
