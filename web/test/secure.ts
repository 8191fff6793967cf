/** The gateway's site on a cluster of `paddock up --secure`, in a browser that has logged in. */
import assert from "node:assert/strict";
import { Tab } from "./browser";
import { Cluster } from "./cluster";

export class SecureSite {
  private constructor(
    private readonly tab: Tab,
    private readonly origin: string,
  ) {}

  static async open(cluster: Cluster, tab: Tab, ...flags: string[]): Promise<SecureSite> {
    const printed = await cluster.up("--secure", "--masters", "1", ...flags);
    const password = /user admin, password (\S+)/.exec(printed)?.[1];
    const origin = /^(?:the site|gateway) +(https:\/\/[\d.:]+)/m.exec(printed)?.[1];
    assert.ok(password && origin, printed);
    const site = new SecureSite(tab, origin);
    await site.logIn("admin", password);
    return site;
  }

  async logIn(user: string, password: string): Promise<void> {
    const { page } = this.tab;
    await page.goto(`${this.origin}/acs/api/v1/auth/login.html?next=${encodeURIComponent("/ui/#/services")}`);
    await this.tab.fill("User", user);
    await this.tab.fill("Password", password);
    await this.tab.press("Log in");
    await page.getByRole("link", { name: "Log out" }).waitFor();
  }

  /** Opens a page such as "services/shop/web". The pointer leaves first, because a table under it keeps its rows. */
  async go(path: string): Promise<void> {
    await this.tab.page.mouse.move(0, 0);
    await this.tab.page.goto(`${this.origin}/ui/#/${path}`);
  }

  /** Sends a request with the browser's login, outside the page, so that a refusal is no error of the page. */
  async call(method: string, path: string, body?: object): Promise<{ status: number; text: string }> {
    const cookies = await this.tab.page.context().cookies();
    const token = cookies.find(({ name }) => name.endsWith("dcos-acs-auth-cookie"))?.value;
    const answer = await this.tab.page.request.fetch(`${this.origin}${path}`, {
      method,
      data: body,
      headers: { Authorization: `token=${token}` },
      timeout: 120_000,
    });
    return { status: answer.status(), text: await answer.text() };
  }

  /** Like `call`, for a request that must succeed. Returns its JSON. */
  async ask<T>(method: string, path: string, body?: object): Promise<T> {
    const { status, text } = await this.call(method, path, body);
    assert.ok(status < 300, `${method} ${path}: ${status} ${text}`);
    return (text ? JSON.parse(text) : undefined) as T;
  }
}
