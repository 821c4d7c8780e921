// @ts-check
// Starts a cluster and Chromium for the tests of one file. CHROMIUM names the browser, and SHOTS a
// directory for screenshots.

const assert = require("node:assert/strict");
const path = require("node:path");
const {after, before} = require("node:test");
const {chromium} = require("playwright-core");
const {Cluster, password} = require("./cluster.cjs");

/** @typedef {import("playwright-core").Page} Page */

const laptop = {width: 1366, height: 650};
const phone = {width: 390, height: 800};
const cluster = new Cluster();

/** @type {import("playwright-core").Browser} */
let browser;

/** @type {Map<string, Promise<import("playwright-core").BrowserContext>>} */
const sessions = new Map();

before(async () => {
  const args = ["--disable-gpu", "--disable-quic", "--disable-background-networking", "--disable-component-update"];
  args.push("--renderer-process-limit=1"); // Starting a process for each tab would take most of the time.
  const executablePath = process.env.CHROMIUM || "/usr/bin/chromium";
  [browser] = await Promise.all([chromium.launch({executablePath, args}), cluster.start()]);
});

after(async () => {
  await browser?.close();
  cluster.stop();
});

/** @param {string} user */
async function logIn(user) {
  const context = await browser.newContext({viewport: laptop, timezoneId: "UTC", baseURL: `${cluster.nodes[0].url}/`});
  const response = await context.request.post("api/login", {
    headers: {"X-Odradek-Console": "1"},
    data: {user, password},
  });
  assert.ok(response.ok(), await response.text());
  return context;
}

/**
 * open opens a page of node 1 in a new tab, and waits for a text. The test fails if a script throws.
 * @param {import("node:test").TestContext} t
 * @param {string} hash
 * @param {string | RegExp} text
 */
async function open(t, hash, text, user = "admin") {
  const page = await (await sessions.getOrInsertComputed(user, logIn)).newPage();
  /** @type {Error[]} */
  const errors = [];
  page.on("pageerror", error => errors.push(error));
  t.after(async () => {
    await page.close();
    assert.deepEqual(errors, []);
  });
  await visit(page, hash, text);
  return page;
}

/**
 * visit navigates to a page, and waits for a text.
 * @param {Page} page
 * @param {string} hash
 * @param {string | RegExp} text
 */
async function visit(page, hash, text) {
  await page.evaluate(() => document.querySelector("main")?.replaceChildren()); // so that the old page can't match
  await page.goto(`#/${hash}`);
  await see(page, text);
}

/**
 * see waits until a text is visible. If it does not appear, the error shows what the page has instead.
 * @param {Page} page
 * @param {string | RegExp} text
 */
async function see(page, text, within = "body") {
  const found = page.locator(within).getByText(text).filter({visible: true}).first();
  await found.waitFor().catch(async () => {
    assert.fail(`${page.url()} does not show ${text}, but:\n${(await page.innerText("body")).slice(0, 1500)}`);
  });
  return found;
}

/**
 * inspect checks that a page fits the width of its window, and takes a screenshot.
 * @param {Page} page
 * @param {string} name
 */
async function inspect(page, name) {
  if (process.env.SHOTS)
    await page.screenshot({path: path.join(process.env.SHOTS, `${name.replaceAll("/", "-")}.png`)});
  const excess = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.ok(excess <= 0, `${name} is ${excess} pixels too wide`);
}

/** Each page, and data that it shows. */
const pages = {
  overview: "3 of 3",
  "overview/1": "advertised.listeners",
  topics: /[1-9]\d* B tiered/,
  "topics/orders": "order-599",
  "topics/dlq/letters": "1 letter",
  "topics/archive/partitions": /^[1-9]\d* B$/,
  "topics/orders/groups": "billing",
  "topics/orders/settings": "retention.ms",
  groups: "billing",
  "groups/billing": "600",
  clients: "odradek-console",
  schemas: "invoices-value",
  "schemas/invoices-value": '"Invoice"',
  moves: /of [\d.]+ MiB/,
  "access/users": "reader",
  "access/rules": "User:reader",
  "access/quotas": "20.0 MiB/s",
  changes: "create topic",
};

const staleNotice = /can't be reached.*from \d\d:\d\d:\d\d/;

module.exports = {cluster, inspect, open, pages, phone, see, staleNotice, visit};
