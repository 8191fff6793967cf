/**
 * Takes the manual's screenshots of examples/shop, into the directory that the first argument names. With SHOTS=directory it
 * also keeps those pages in every look, with the shop healthy and broken. tests/docs/pictures.py provides the images.
 */
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ALL_LOOKS, Tab } from "./browser";
import { Cluster } from "./cluster";
import { ask } from "./troubles";

const VISIT_EVERY_MS = 3000;
/** For each picture: its page, its height, and the part that arrives last. */
const PAGES = [
  { name: "overview", path: "overview", height: 640, last: ".tiles" },
  { name: "map", path: "map", height: 760, last: "[data-drawn]" },
  { name: "services", path: "services/shop/db", height: 900, last: "[role=log]:not(:empty)" },
];

const cluster = new Cluster();
const tab = await Tab.open();
const visitor = setInterval(
  () =>
    void fetch("http://127.0.0.1:3000")
      .then((page) => page.text())
      .catch(() => ""),
  VISIT_EVERY_MS,
);

async function ship() {
  const shop = join(cluster.folder, "shop");
  const file = join(shop, "compose.yaml");
  cpSync("../examples/shop", shop, { recursive: true });
  writeFileSync(
    file,
    readFileSync(file, "utf8")
      .replace(/(image: .*):\d+$/gm, "$1")
      .replace(", https: true", ""),
  );
  writeFileSync(join(shop, ".env"), "DB_PASSWORD=for the pictures\n");
  await cluster.paddock("apply", shop);
}

async function shoot(site: string, state: "healthy" | "broken") {
  for (const { name, path, height, last } of PAGES) {
    await tab.page.goto(`${site}/ui/#/${path}`);
    await tab.page.locator(last).first().waitFor();
    for (const { name: look, colorScheme, viewport } of process.env.SHOTS ? ALL_LOOKS : []) {
      await tab.page.emulateMedia({ colorScheme });
      await tab.page.setViewportSize(viewport);
      if (look !== "narrow") await tab.page.locator(last).first().waitFor();
      await tab.page.screenshot({ path: `${process.env.SHOTS}/${name}-${state}-${look}.png` });
    }
    if (state === "broken") continue;
    await tab.page.setViewportSize({ width: 1280, height });
    await tab.page
      .locator(name === "services" ? ".spark" : last)
      .first()
      .waitFor();
    await tab.page.screenshot({ path: join(process.argv[2] ?? ".", `${name}.png`) });
  }
}

try {
  await cluster.up("--network", "--masters", "1", "--agents", "1");
  await ship();
  const site = (await cluster.daemon("gateway")).url;
  await tab.page.goto(`${site}/ui/#/map?layout=table`);
  await tab.page
    .getByRole("row", { name: /api in shop cache in shop/ })
    .first()
    .waitFor();
  await tab.says(/None is broken/);
  await shoot(site, "healthy");
  if (process.env.SHOTS) {
    await ask(`${site}/marathon/v2/apps/shop/db`, "PUT", { args: ["postgres", "-c", "max_connections=many"] });
    await ask(`${site}/marathon/v2/apps/shop/cache`, "PUT", { instances: 0 });
    await tab.says(/shop\/db is failing: [4-9] times/);
    await shoot(site, "broken");
  }
} finally {
  clearInterval(visitor);
  await Promise.all([tab.close(), cluster.down()]);
}
