/** Takes the manual's screenshots of a real cluster, into the directory that the first argument names. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { Tab } from "./browser";
import { Cluster } from "./cluster";

const WIDTH = 1280;
const CHECK = { protocol: "COMMAND", command: { value: "true" }, delaySeconds: 0, intervalSeconds: 30 };
const APPS = [
  { id: "/shop/front", instances: 3, cpus: 0.1, mem: 512 },
  { id: "/shop/cart", instances: 2, cpus: 0.1, mem: 256 },
  { id: "/shop/search", instances: 2, cpus: 0.15, mem: 1024 },
  { id: "/mail/outbox", instances: 1, cpus: 0.05, mem: 128 },
  { id: "/reports", instances: 1, cpus: 0.1, mem: 512 },
].map((app) => ({ ...app, cmd: "sleep 600", healthChecks: [CHECK] }));

const cluster = new Cluster();
const tab = await Tab.open();

async function shoot(name: string, height: number, daemon: { url: string }, text: string | RegExp, last = "main") {
  await tab.page.setViewportSize({ width: WIDTH, height });
  await tab.page.goto(daemon.url);
  await tab.shows(text);
  await tab.page.waitForSelector(last);
  await tab.page.screenshot({ path: join(process.argv[2] ?? ".", `${name}.png`) });
}

try {
  await cluster.up("--agents", "3", "--servers", "3");
  const file = join(cluster.folder, "apps.json");
  writeFileSync(file, JSON.stringify(APPS));
  await cluster.paddock("app", "deploy", "--wait", "60s", file);
  await shoot("overview", 560, await cluster.daemon("gateway"), /Nothing needs a look/, "a[href*='agents/']");
  await shoot("services", 440, { url: `${(await cluster.daemon("gateway")).url}/ui/#/services` }, "reports");
} finally {
  await Promise.all([tab.close(), cluster.down()]);
}
