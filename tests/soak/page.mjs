#!/usr/bin/env node
// Uses the status page of a real cluster in headless Chromium: live figures, a killed OSD, keyboard, small screens,
// no script, a monitor that hangs, no quorum, and the token. Each state is checked by axe-core, light and dark.
//
//   tests/soak/page.mjs [--shots DIR] [--modules DIR]
//
// Needs Node.js 26, npm and chromium. Installs playwright-core and axe-core into --modules (default: a temporary
// folder). Screenshots at 400 and 1,400 pixels go to --shots: look at them. Takes about three minutes.

import assert from "node:assert/strict";
import {execFileSync, spawn} from "node:child_process";
import fs from "node:fs";
import {createRequire} from "node:module";
import os from "node:os";
import path from "node:path";
import {setTimeout as sleep} from "node:timers/promises";
import {fileURLToPath} from "node:url";
import {parseArgs} from "node:util";

const here = path.dirname(fileURLToPath(import.meta.url));
const binary = process.env.FASTBLOCK_BINARY ?? path.join(here, "..", "..", "out", "fastblock");
const {values: options} = parseArgs({options: {shots: {type: "string"}, modules: {type: "string"}}});
const folder = fs.mkdtempSync(path.join(os.tmpdir(), "fbpage")), dir = path.join(folder, "c");
const modules = path.resolve(options.modules ?? path.join(folder, "npm"));
const shots = options.shots ?? fs.mkdtempSync(path.join(os.tmpdir(), "fbshots"));
const config = path.join(dir, "fastblock.toml");
const hostile = "<img src=x onerror=alert(1)>\"&";
const children = [], complaints = [];

const run = (program, ...words) => execFileSync(program, words, {encoding: "utf8", stdio: ["ignore", "pipe", "pipe"]});
const cli = (...words) => run(binary, ...words, "--config", config);
const vstart = () => JSON.parse(run(binary, "vstart", "--dir", dir, "--mons", "3", "--osds", "6", "--size", "1G",
  "--pgs", "16", "--no-bench", "--detach", "--nbd-port", "0", "--json"));
const pidOf = server => parseInt(fs.readFileSync(path.join(dir, "pids", `${server}.pid`), "utf8"));
const headline = page => page.locator("h1:visible").innerText();
const shows = (page, selector, text) => page.locator(selector, {hasText: text}).first().waitFor({timeout: 60_000});

function load(image, ...how) {
  children.push(spawn(binary, ["bench", "rw", image, ...how, "--poll", "sleep", "--time", "400", "--config", config],
    {stdio: "ignore"}));
}

// Opens a page that notes every error in its console, every dialog, and every request to another address.
async function open(browser, url, settings = {}) {
  const context = await browser.newContext({viewport: {width: 1400, height: 900}, ...settings});
  const page = await context.newPage();
  page.on("console", line => ["error", "warning"].includes(line.type()) && complaints.push(line.text()));
  page.on("pageerror", error => complaints.push(error.message));
  page.on("dialog", () => complaints.push("a name ran as a script"));
  page.on("request", request => request.url() === url || complaints.push(`request to ${request.url()}`));
  await page.goto(url);
  return page;
}

async function inspect(page, name, axe) {
  await page.evaluate(axe);
  for (const colorScheme of ["dark", "light"]) {
    for (const width of [400, 1400]) {
      await page.emulateMedia({colorScheme});
      await page.setViewportSize({width, height: 900});
      await page.screenshot({path: path.join(shots, `${name}-${width}-${colorScheme}.png`), fullPage: true});
      const found = await page.evaluate(async () => (await axe.run({preload: false})).violations
        .map(rule => `${rule.id}: ${rule.nodes.map(node => node.html).join(" | ")}`));
      assert.deepEqual(found, [], `axe-core: ${name}, ${width} pixels, ${colorScheme}`);
      assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is too wide`);
    }
  }
  assert.deepEqual(complaints, []);
  console.log(`${name}: "${await headline(page)}"; nothing from axe-core or in the console`);
}

async function check(browser, axe) {
  const urls = vstart().metrics, pageOf = mon => urls[`mon.${mon}`].replace("metrics", "");
  for (const [host, osds] of [["store-a", "01"], ["store-b", "23"], ["store-c", "45"]]) {
    cli("osd", "move", ...osds, "--host", host);
  }
  for (const image of ["vol/postgres", "vol/web-frontend-07-root"]) cli("image", "create", image, "--size", "128M");
  load("vol/postgres", "--rw", "randrw", "--qd", "2");
  load("vol/web-frontend-07-root", "--rw", "randwrite", "--qd", "1");
  const leader = JSON.parse(cli("status", "--json")).mons.find(mon => mon.leader).id, follower = (leader + 1) % 3;
  const page = await open(browser, pageOf(follower));
  await shows(page, "h1", "Healthy");

  const seen = new Set(), row = page.locator("#volumes tr", {hasText: "vol/postgres"});
  for (let i = 0; seen.size < 3; i++) {
    assert.ok(i < 60, "the figures do not move");
    seen.add(await row.innerText());
    await sleep(500);
  }
  console.log("figures move:", [...seen].map(text => text.replace(/\s+/g, " ")));

  await page.keyboard.press("Tab");
  await page.keyboard.press("Enter");
  const keepsPlace = async () => assert.deepEqual(await page.evaluate(() =>
    [document.activeElement.id, document.getElementById("host-0").open]), ["fold-0", true]);
  await sleep(2500);
  await keepsPlace();
  await inspect(page, "healthy", axe);

  const killed = Date.now();
  process.kill(pidOf("osd.5"), "SIGKILL");
  await shows(page, "#host-4[open] tr", /osd\.5\s*down/);
  const took = Date.now() - killed;
  console.log(`a killed OSD appears on the page of a follower after ${took} ms`);
  assert.ok(took < 5000);
  await keepsPlace(); // although the troubled host has moved to the top
  await inspect(page, "osd-down", axe);

  cli("osd", "out", "5");
  await shows(page, "section", "to copy");
  await inspect(page, "recovery", axe);

  for (const osd of [1, 2, 3]) process.kill(pidOf(`osd.${osd}`), "SIGKILL");
  cli("osd", "move", "1", "--host", hostile);
  await shows(page, "#volumes td", "stalled");
  await shows(page, "summary", hostile);
  await inspect(page, "error", axe);
  for (const child of children) child.kill("SIGKILL");
  cli("osd", "move", "1", "--host", "store-a");
  vstart();
  await shows(page, "h1", "Healthy");

  const plain = await open(browser, pageOf(follower), {javaScriptEnabled: false});
  await plain.waitForEvent("load", {timeout: 30_000}); // it reloads by itself
  assert.match(await headline(plain), /Healthy/);
  // Playwright waits for a reload that hangs, so this copy stands for the page that a browser shows meanwhile.
  const still = await (await browser.newContext({javaScriptEnabled: false})).newPage();
  await still.setContent((await plain.content()).replace(/<noscript>.*<\/noscript>/, ""));
  await plain.close();
  process.kill(pidOf(`mon.${follower}`), "SIGSTOP");
  await shows(page, "h1:visible", "No answer");
  assert.match(await page.title(), /No answer/);
  await inspect(page, "monitor-hangs", axe);
  await sleep(21_000);
  assert.match(await headline(still), /No answer/);
  console.log("without script: the page reloads, and one that is not reloaded says that it is old");
  process.kill(pidOf(`mon.${follower}`), "SIGCONT");
  await shows(page, "h1:visible", "Healthy");

  // The host is folded only if a refresh has seen it troubled, and a later one sound.
  if (await page.locator("#host-0[open]").count() === 0) await page.keyboard.press("Enter");
  await keepsPlace();
  for (const mon of [0, 1, 2]) if (mon !== follower) process.kill(pidOf(`mon.${mon}`), "SIGKILL");
  await shows(page, "h1", "No quorum");
  await inspect(page, "no-quorum", axe);

  const token = "0123456789abcdef0123", file = path.join(folder, "token");
  fs.writeFileSync(file, token, {mode: 0o600});
  const settings = fs.readFileSync(config, "utf8"), line = `[mon]\nmetrics_token_file = "${file}"\n`;
  fs.writeFileSync(config, /^\[mon\]$/m.test(settings) ? settings.replace(/^\[mon\]\n/m, line) : settings + line);
  const guarded = vstart().metrics[`mon.${leader}`].replace("metrics", "");
  assert.equal((await fetch(guarded)).status, 401);
  await shows(page, "h1:visible", "Healthy");
  await keepsPlace();
  await page.close();
  const known = await open(browser, guarded, {httpCredentials: {username: "any", password: token}});
  await sleep(7000);
  await shows(known, "h1:visible", "Healthy");
  assert.deepEqual(complaints, []);
  console.log("with a token: 401 without it, and the page stays live with it");
}

fs.mkdirSync(shots, {recursive: true});
fs.mkdirSync(modules, {recursive: true});
run("npm", "install", "--prefix", modules, "--ignore-scripts", "--no-audit", "--no-fund", "playwright-core@1",
  "axe-core@4");
const require = createRequire(path.join(modules, "index.js"));
const browser = await require("playwright-core").chromium.launch({
  executablePath: run("sh", "-c", "command -v chromium").trim(),
  args: ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update"],
});
try {
  await check(browser, require("axe-core").source);
} finally {
  await browser.close();
  for (const child of children) child.kill("SIGKILL");
  for (const mon of [0, 1, 2]) {
    try { process.kill(pidOf(`mon.${mon}`), "SIGCONT"); } catch { /* it does not run */ }
  }
  run(binary, "vstart", "stop", "--dir", dir);
}
fs.rmSync(folder, {recursive: true});
console.log(`passed; screenshots are in ${shots}`);
