/** Debian's Chromium, headless, with the checks that every page has to pass. */
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import axe from "axe-core";
import { type Browser, chromium, type Page } from "playwright-core";

const WAIT_MS = Number(process.env.WAIT_MS ?? 120_000);
const WHEEL_MS = 2000;
const REPORTED_LETTERS = 1500;
const WIDE = { width: 1440, height: 900 };
const NARROW = { width: 400, height: 800 };

/** Each list ends wide and light, as a tab begins. */
const USUAL_LOOKS = [
  { name: "dark", colorScheme: "dark", viewport: NARROW },
  { name: "light", colorScheme: "light", viewport: WIDE },
] as const;
export const ALL_LOOKS = [
  { name: "narrow", colorScheme: "light", viewport: NARROW },
  { name: "dark", colorScheme: "dark", viewport: WIDE },
  { name: "light", colorScheme: "light", viewport: WIDE },
] as const;

export class Tab {
  private readonly faults: string[] = [];

  private constructor(
    private readonly browser: Browser,
    readonly page: Page,
  ) {
    page.setDefaultTimeout(WAIT_MS);
    page.on("pageerror", (error) => this.faults.push(error.stack ?? error.message));
    page.on("console", (line) => {
      if (line.text().includes("Content Security Policy")) this.faults.push(line.text());
    });
  }

  static async open(): Promise<Tab> {
    const browser = await chromium.launch({
      executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
      args: ["--disable-gpu", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
    });
    return new Tab(
      browser,
      await browser.newPage({ viewport: WIDE, reducedMotion: "reduce", ignoreHTTPSErrors: true }),
    );
  }

  close = () => this.browser.close();

  /** Returns the text of the open dialog, or else of the page, for the report of a failure. */
  async visibleText(): Promise<string> {
    const texts = await this.page
      .locator("main, dialog")
      .allInnerTexts()
      .catch(() => []);
    return (texts.at(-1) ?? "").replace(/\s+/g, " ").slice(0, REPORTED_LETTERS);
  }

  /** Waits until the page's sentence matches. */
  says = (name: string | RegExp) => this.page.getByRole("heading", { level: 1, name }).waitFor();
  shows = (text: string | RegExp) => this.page.getByText(text).first().waitFor();
  follow = (name: string) => this.page.getByRole("link", { name }).first().click();
  fill = (label: string, value: string) =>
    this.page
      .getByLabel(new RegExp(`\\b${label}\\b`))
      .and(this.page.locator("input, textarea"))
      .fill(value);

  /** Waits at most WHEEL_MS, because Chromium may never confirm the event. The caller must wait for the scrolling. */
  turnWheel = (pixels: number) => Promise.race([this.page.mouse.wheel(0, pixels), setTimeout(WHEEL_MS)]);

  /** A failure quotes the open dialog, which may say why its button is disabled. */
  async press(name: string): Promise<void> {
    try {
      await this.page.getByRole("button", { name, exact: true }).first().click();
    } catch (cause) {
      const [text = "(none is open)"] = await this.page.getByRole("dialog").allInnerTexts();
      throw new Error(`The button "${name}" cannot be pressed. The dialog says: ${text}`, { cause });
    }
  }

  /** No script error so far, nothing that axe objects to, no sideways scrolling, in each of the looks. */
  async inspect(name: string, looks: typeof USUAL_LOOKS | typeof ALL_LOOKS = USUAL_LOOKS): Promise<void> {
    const { page } = this;
    if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
    for (const { name: look, colorScheme, viewport } of looks) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(viewport);
      await page.locator("[aria-busy=true]").waitFor({ state: "detached" }); // a new width can start the map's layout
      const { violations } = await page.evaluate<axe.AxeResults>(
        "axe.run({ resultTypes: ['violations'], preload: false })",
      );
      if (process.env.SHOTS)
        await page.screenshot({ path: `${process.env.SHOTS}/${name}-${look}.png`, caret: "initial" });
      assert.deepEqual(
        violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`),
        [],
      );
      assert.ok(
        await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth),
        `${name} scrolls sideways`,
      );
    }
    assert.deepEqual(this.faults, []);
  }
}
