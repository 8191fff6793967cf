/** The page's rows of make bench-scope: the first picture and the frame rate, in Chromium without a GPU. */
import { Tab } from "../browser";
import { program } from "../cluster";
import { App, Program } from "./daemons";

const SIZES = (process.env.NODES ?? "1000,10000").split(",").map(Number);
const ROUNDS = Number(process.env.ROUNDS ?? 3);
const CONTAINERS_PER_PROBE = 10;
const GESTURE_MS = 5000;
const FIRST_PICTURE_MS = 2000;
const FRAMES_PER_SECOND = 30;

/** Runs in the page. Makes one step of the gesture in every frame, and returns the frames a second. */
function frameRate([gesture, ms]: readonly [string, number]): Promise<number> {
  const surface = document.querySelector(".surface") ?? document.body;
  const begin = performance.now();
  let frames = 0;
  return new Promise((resolve) => {
    const step = () => {
      const elapsed = performance.now() - begin;
      const at = { clientX: 650 + 100 * Math.sin(elapsed / 300), clientY: 500, pointerId: 1 };
      if (gesture === "pan") surface.dispatchEvent(new PointerEvent("pointermove", at));
      if (gesture === "zoom")
        surface.dispatchEvent(new WheelEvent("wheel", { ...at, deltaY: -15 * Math.sin(elapsed / 400) }));
      if (elapsed >= ms) return resolve((frames * 1000) / elapsed);
      frames++;
      requestAnimationFrame(step);
    };
    step();
  });
}

const tab = await Tab.open();
const { page } = tab;
const browser = await page.context().browser()?.newBrowserCDPSession();

/** Returns the CPU time that all of Chromium's processes have used. It explains a miss on a busy machine. */
async function cpuMs() {
  const processes = (await browser?.send("SystemInfo.getProcessInfo"))?.processInfo ?? [];
  return processes.reduce((sum, { cpuTime }) => sum + cpuTime * 1000, 0);
}

function row(what: string, value: string, cpu: number, target: string, met: boolean) {
  console.log(`| ${what} | ${value} | ${Math.round(cpu)} ms | ${target}${met ? "" : ", missed"} |`);
  if (!met) process.exitCode = 1;
}

async function measure(url: string, total: number) {
  const nodes = total.toLocaleString("en-US");
  await page.goto(`${url}/#/map?view=containers&layout=table`);
  await tab.says(new RegExp(`^${nodes} containers have [\\d,]{${nodes.length},} links`));

  const loads = [];
  for (let round = 0; round < ROUNDS; round++) {
    await page.goto(`${url}/licenses.txt`);
    const before = await cpuMs();
    await page.goto(`${url}/#/map?view=containers`, { waitUntil: "commit" });
    const drawn = await page.waitForFunction(() => document.querySelector("[data-drawn]") && performance.now());
    loads.push({ ms: Math.round(Number(await drawn.jsonValue())), cpu: (await cpuMs()) - before });
  }
  const { ms = NaN, cpu = NaN } = loads.sort((a, b) => a.ms - b.ms)[ROUNDS >> 1] ?? {};
  const items = await page.locator("[data-drawn]").getAttribute("data-drawn");
  row(
    `${nodes} containers as ${items} nodes: first picture`,
    `${ms} ms`,
    cpu,
    `${FIRST_PICTURE_MS} ms`,
    ms < FIRST_PICTURE_MS,
  );

  for (const [gesture, what] of Object.entries({ pan: "panning", zoom: "zooming", rest: "links moving" })) {
    await page.mouse.move(650, 500);
    if (gesture === "pan") await page.mouse.down();
    if (gesture === "rest") await tab.press("Fit");
    const before = await cpuMs();
    const rate = await page.evaluate(frameRate, [gesture, GESTURE_MS] as const);
    const each = ((await cpuMs()) - before) / ((rate * GESTURE_MS) / 1000);
    row(
      `the same, ${what}`,
      `${Math.round(rate)} frames/s`,
      each,
      String(FRAMES_PER_SECOND),
      rate >= FRAMES_PER_SECOND,
    );
    if (gesture === "pan") await page.mouse.up();
  }
  if (process.env.SHOTS) await page.screenshot({ path: `${process.env.SHOTS}/map-${total}.png` });
}

try {
  await page.emulateMedia({ reducedMotion: "no-preference" });
  await (await page.context().newCDPSession(page)).send("Network.setCacheDisabled", { cacheDisabled: true });
  console.log(
    "| the page, while all figures change every 2 s | result | CPU, or CPU a frame | target |\n|---|--:|--:|--:|",
  );
  for (const total of SIZES) {
    const app = new App("open");
    await app.start();
    const sizes = [total / CONTAINERS_PER_PROBE, CONTAINERS_PER_PROBE].map(String);
    const fleet = new Program(program("tests/services/scope/app/fleet"), [new URL(app.url).port, ...sizes]);
    await measure(app.url, total).finally(() => Promise.all([fleet.stop(), app.stop()]));
  }
} finally {
  await tab.close();
}
