/** The browser's half of make bench-site. Its arguments are a gateway's URL and the number of agents; it prints a table. */
import { Tab } from "./browser";
import { ask } from "./troubles";

const ROUNDS = 5;
const FIRST_VIEW_MS = 2000;
const CHANGE_MS = 1000;

const [site = "", agents = ""] = process.argv.slice(2);
const tab = await Tab.open();
const { page } = tab;
const rows = () => page.locator("tbody tr[aria-rowindex]");

/** Waits inside the page, frame by frame, since Playwright's own waiting pauses up to 500 ms between looks. */
const untilText = (selector: string, text: string) =>
  page.waitForFunction(
    ([where = "", what = ""]) => [...document.querySelectorAll(where)].some((each) => each.textContent?.includes(what)),
    [selector, text],
  );

/** `prepare` returns the act that is timed. */
async function measure(what: string, targetMs: number, prepare: (round: number) => Promise<() => Promise<unknown>>) {
  const times: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const act = await prepare(round);
    const begin = performance.now();
    await act();
    times.push(Math.round(performance.now() - begin));
  }
  times.sort((a, b) => a - b);
  console.log(`| ${what} | ${times[ROUNDS >> 1]} ms | ${times.at(-1)} ms | ${targetMs} ms |`);
}

const firstView = (what: string, path: string, isComplete: () => Promise<unknown>) =>
  measure(`first view of ${what}, with an empty cache`, FIRST_VIEW_MS, async () => {
    await page.goto("about:blank");
    return () => page.goto(`${site}/ui/#/${path}`, { waitUntil: "commit" }).then(isComplete);
  });

const operator = (type: string, fields: object) =>
  fetch(`${site}/mesos/api/v1`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ type, [type.toLowerCase()]: fields }),
  });

try {
  await (await page.context().newCDPSession(page)).send("Network.setCacheDisabled", { cacheDisabled: true });
  console.log("| | median | slowest | target |\n|---|--:|--:|--:|");
  await firstView("the overview", "overview", async () => {
    await untilText("h1", `of ${Number(agents).toLocaleString("en-US")} machines`);
    await page.waitForFunction(() => (document.querySelector("canvas")?.height ?? 0) > 0);
  });
  await firstView("the agents", "agents", () => untilText("tbody", "active"));
  await firstView("the tasks", "tasks", () => untilText("tbody", "running"));

  await measure("a filter of all tasks", CHANGE_MS, (round) => {
    const name = `node${Number(agents) - 1 - round}`;
    return Promise.resolve(async () => {
      await page.getByLabel("Filter tasks").fill(`agent:${name}`);
      await untilText("tbody tr", name);
    });
  });

  await page.goto("about:blank");
  await page.goto(`${site}/ui/#/tasks`);
  await measure("a task is killed, until its row says so", CHANGE_MS, async (round) => {
    const href = (await rows().nth(round).getByRole("link").first().getAttribute("href")) ?? "";
    const [frameworkId = "", taskId = ""] = href.split("/").slice(2).map(decodeURIComponent);
    return async () => {
      await fetch(`${site}/mesos/paddock/kill`, { method: "POST", body: new URLSearchParams({ frameworkId, taskId }) });
      await untilText(`tr:has(a[href="${href}"])`, "killed");
    };
  });

  const { agents: all } = await ask<{ agents: { id: string; name: string }[] }>(`${site}/mesos/paddock/outline/agents`);
  await page.goto(`${site}/ui/#/agents?agents=-state:active`);
  await page.getByLabel("Filter agents").waitFor();
  await measure("an agent is deactivated, until its row says so", CHANGE_MS, (round) =>
    Promise.resolve(async () => {
      await operator("DEACTIVATE_AGENT", { agent_id: { value: all[round]?.id } });
      await untilText(`tr:has(a[href="#/agents/${all[round]?.id}"])`, "deactivated");
    }),
  );

  await page.goto(`${site}/ui/#/overview`);
  await page.locator("canvas").waitFor();
  if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/large-overview.png` });
} finally {
  await tab.close();
}
