/** Every control of the map's page on the containers of a real Docker Engine, with a real probe and a plugin. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, afterEach, before, describe, it } from "node:test";
import { Tab } from "../browser";
import { program } from "../cluster";
import { App, loginOf, Program } from "./daemons";
import { Reader } from "./reader";
import { eventually } from "../troubles";

const { IMAGE = "", HOST_NAME = "" } = process.env;
const SERVER = "echo first words; echo hello > '/tmp/<b>.txt'; httpd; while sleep 1; do echo tick $((n += 1)); done";
const RUNNING = ["Output", "Terminal", "Restart…", "Pause…", "Stop…", "Files", "Definition"];

const docker = (...words: string[]) => execFileSync("docker", words, { encoding: "utf8" }).trim();
const inspect = (name: string, field: string) => docker("inspect", "-f", `{{.${field}}}`, name);
const becomes = (name: string, state: string) =>
  eventually(`${name} ${state}`, () => inspect(name, "State.Status") === state);

/** A plugin that gives the host a chart, a link, a table and a button that counts its presses. */
function plugin() {
  let presses = 0;
  return createServer((request, response) => {
    const timestamp = new Date().toISOString();
    const id = `${HOST_NAME};<host>`;
    const values = { manual: "https://wiki.example/fans", fan_left___speed: `<i>${presses}</i> presses` };
    const report = {
      Plugins: [{ id: "fans", label: "Fans", interfaces: ["reporter", "controller"], api_version: "1" }],
      Host: {
        nodes: {
          [id]: {
            latest: Object.fromEntries(Object.entries(values).map(([key, value]) => [key, { timestamp, value }])),
            metrics: { heat: { samples: [{ date: timestamp, value: 61 }], max: 100 } },
            latestControls: { spin: { timestamp, value: { dead: false } } },
          },
        },
        metadata_templates: { manual: { id: "manual", label: "Manual", from: "latest", dataType: "link" } },
        metric_templates: { heat: { id: "heat", label: "Heat", format: "percent" } },
        table_templates: {
          fan_: {
            id: "fan_",
            prefix: "fan_",
            label: "Fans",
            type: "multicolumn-table",
            columns: [{ id: "speed", label: "Speed" }],
          },
        },
        controls: { spin: { id: "spin", human: "Spin the fans", icon: "fa-fan" } },
      },
    };
    presses += Number(request.method === "POST");
    request.resume().on("end", () => response.end(JSON.stringify(request.method === "POST" ? {} : report)));
  });
}

describe("the map's page on a Docker host", () => {
  const app = new App();
  const fans = plugin();
  let probe: Program;
  let tab: Tab;
  let reader: Reader;

  function startProbe(...flags: string[]) {
    const common = [`--app=${app.url}`, `--app_credentials=${loginOf("probe")}`, `--plugins_dir=${app.folder}/plugins`];
    probe = new Program(program("paddock-probe"), [...common, ...flags]);
  }

  before(async () => {
    const run = (name: string, script: string, ...flags: string[]) =>
      docker("run", "-d", "--stop-timeout=0", `--name=${name}`, ...flags, IMAGE, "sh", "-c", script);
    run("web", SERVER, "-e", "COLOUR=green", "-e", "DB_PASSWORD=hunter2", "-l", "team=shop");
    run("client", `while :; do wget -qO- ${inspect("web", "NetworkSettings.IPAddress")}/etc/hosts; sleep 1; done`);
    for (const name of ["idle-1", "idle-2"]) run(name, "sleep 3600");
    mkdirSync(join(app.folder, "plugins"));
    fans.listen(join(app.folder, "plugins/fans.sock"));
    await app.start("--silent_after=10s");
    startProbe("--host_shell");
    reader = new Reader((tab = await Tab.open()));
    await app.open(tab, "operator");
  });
  afterEach(() => tab.page.evaluate(() => document.querySelector("dialog")?.close()));
  after(async () => {
    await Promise.all([tab.close(), probe.stop()]);
    fans.close();
    await app.stop();
  });

  it("draws the link between two containers, and shows the environment without its secret", async () => {
    await reader.choose("containers", "label:web");
    await reader.offers(...RUNNING);
    await reader
      .panel()
      .getByRole("row", { name: /client 80 [\d.]+.k?B\/s/ })
      .waitFor();
    await reader.panel().getByText("Environment variables").click();
    await reader.panel().getByText("green", { exact: true }).waitFor();
    assert.match(await reader.panel().innerText(), /DB_PASSWORD/);
    assert.doesNotMatch(await reader.panel().innerText(), /hunter2/);
    await tab.fill("Search", "");
    await tab.page.waitForURL((url) => !url.hash.includes("q="));
    await tab.follow("Flow");
    await tab.page.locator("[data-drawn]").waitFor();
    await reader.inspect("container");
  });

  it("follows the output, with its earlier lines", () =>
    reader.with("Output", async () => {
      await reader.readOutput();
      await reader.inspect("output");
    }));

  it("opens a terminal, and says when its shell ends", () =>
    reader.with("Terminal", async () => {
      await reader.useTerminal();
      await reader.inspect("terminal");
      await reader.type("exit", "The shell has ended.");
      await tab.press("Open again");
      await reader.type("echo again $((1 + 1))", "again 2");
    }));

  it("browses and downloads files, and shows the definition", async () => {
    await reader.with("Files", async () => {
      await tab.press("tmp/");
      assert.equal(await reader.download("<b>.txt"), "hello\n");
      await reader.inspect("files");
    });
    await reader.with("Definition", async () => {
      await reader.dialog().getByText("COLOUR=green").waitFor();
      assert.doesNotMatch(await reader.dialog().innerText(), /hunter2/);
    });
  });

  it("names who talks to a container before it stops, and starts it again", async () => {
    await reader.choose("containers", "label:web");
    await tab.press("Stop…");
    await reader.inspect("stop");
    await tab.press("Keep as it is");
    assert.equal(inspect("web", "State.Status"), "running");
    await reader.confirm("Stop", /client, with \d+ connections? to port 80/, "stopped until somebody starts it");
    await becomes("web", "exited");
    await tab.press("Start");
    await becomes("web", "running");
  });

  it("pauses, unpauses and restarts", async () => {
    await reader.offers(...RUNNING);
    await reader.confirm("Pause", "stand still");
    await becomes("web", "paused");
    await tab.press("Unpause");
    await becomes("web", "running");
    const started = inspect("web", "State.StartedAt");
    await reader.confirm("Restart", "start again");
    assert.notEqual(inspect("web", "State.StartedAt"), started);
  });

  it("stops and starts many, with one result for each", async () => {
    await reader.go({ view: "containers", q: "idle", stopped: "both", layout: "table" });
    await tab.press("Select all 2 nodes");
    await reader.confirm("Stop", "Nobody was seen talking to them");
    await tab.shows("Done for 2 of 2 nodes.");
    assert.deepEqual(await reader.panel().getByRole("listitem").allInnerTexts(), [
      " idle-1: exited",
      " idle-2: exited",
    ]);
    await reader.inspect("many");
    docker("rm", "idle-2");
    await tab.press("Start");
    await tab.shows("Done for 1 of 2 nodes.");
    await becomes("idle-1", "running");
    await tab.page.keyboard.press("Escape");
  });

  it("removes a container only when its name is typed", async () => {
    docker("stop", "idle-1");
    await reader.choose("containers", "label:idle-1");
    await tab.press("Remove…");
    await tab.fill("Type idle-1", "idle");
    await tab.press("Remove idle-1");
    await tab.shows("Type idle-1 to go on.");
    await tab.fill("Type idle-1", "idle-1");
    await tab.press("Remove idle-1");
    await eventually("idle-1 to go", () => docker("ps", "-aqf", "name=idle-1") === "");
  });

  it("shows a plugin's chart, link, table and button, and no shell on the host to an operator", async () => {
    await reader.choose("hosts", `label:${HOST_NAME}`);
    await reader.offers("Spin the fans");
    await reader.panel().getByRole("link", { name: "https://wiki.example/fans" }).waitFor();
    await reader.panel().locator(".figures > div", { hasText: "Heat" }).locator("svg").waitFor();
    await tab.press("Spin the fans");
    await reader.panel().getByRole("cell", { name: "<i>1</i> presses" }).waitFor();
    await reader.inspect("host");
  });

  it("gives an admin a shell on the host, and a viewer no control at all", async () => {
    await app.open(tab, "admin");
    await reader.choose("hosts", `label:${HOST_NAME}`);
    await reader.with("Shell on the host", () => reader.type("echo at $(hostname)", `at ${HOST_NAME}`));
    await app.open(tab, "viewer");
    await reader.choose("containers", "label:web");
    await reader.offers();
  });

  it("marks a probe that has gone, and says what its successor cannot see or do", async () => {
    await app.open(tab, "admin");
    await probe.stop();
    await reader.choose("containers", "label:web");
    await tab.shows("Nothing has been heard of it since");
    await reader.offers();
    await reader.inspect("silent");
    startProbe("--no-bpf", "--no-controls");
    await tab.shows("--no-controls");
    await reader.offers();
    await app.open(tab, "admin");
    await tab.follow("See what is missing");
    await reader
      .panel()
      .getByText(/The probe cannot see everything.*BPF/)
      .waitFor();
  });
});
