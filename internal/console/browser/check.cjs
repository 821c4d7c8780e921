// Tests the console in a browser, with mouse and keyboard: node check.cjs URL OUTDIR SICK_URL. The
// script "run" starts the nodes for it. The test fails if the page logs an error, contacts another
// host, executes anything in records or names, or has a control that does not work.
const assert = require("node:assert/strict");
const fs = require("node:fs");
const path = require("node:path");
const {chromium} = require("playwright-core");

const [url, out, sickURL] = process.argv.slice(2);
const quiet = ["--no-sandbox", "--disable-gpu", "--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"];

async function visit(browser, user, options = {}) {
  const context = await browser.newContext({viewport: {width: 1360, height: 860}, colorScheme: "light", ...options});
  const page = await context.newPage();
  const problems = [];
  page.on("console", m => { if (["error", "warning"].includes(m.type()) && !m.text().includes("status of 4")) problems.push(m.text()); });
  page.on("pageerror", e => problems.push(String(e)));
  page.on("dialog", d => { problems.push(`a script in the data was executed: ${d.message()}`); d.dismiss(); });
  page.on("request", r => { if (!r.url().startsWith(url) && !r.url().startsWith("data:")) problems.push("request to " + r.url()); });
  await page.goto(url);
  if (user) await logIn(page, user, "sesame");
  return {page, problems, close: () => context.close()};
}

async function logIn(page, user, password) {
  await page.fill("[name=username]", user);
  await page.fill("[name=password]", password);
  await page.keyboard.press("Enter");
}

const go = async (page, hash, text) => {
  await page.evaluate(to => { location.hash = to; }, hash);
  await page.getByText(text).first().waitFor();
};
const shot = (page, name) => page.screenshot({path: path.join(out, `console-${name}.png`)});
const confirm = async (page, button) => {
  await page.click("dialog >> text=Show what will change");
  await page.click(`dialog >> button:text-is("${button}")`);
};

async function useLogin(browser) {
  const {page, problems, close} = await visit(browser);
  await logIn(page, "admin", "open");
  await page.getByText("password is wrong").waitFor();
  await shot(page, "login");
  await logIn(page, "reader", "sesame");
  await page.getByRole("alert").getByText("Describe on the cluster").waitFor();
  await go(page, "#/topics", "orders");
  assert.equal(await page.locator("tbody a").count(), 1, "a user sees only the permitted topic");
  await page.click("text=Log out");
  await page.locator("[name=password]").waitFor();
  assert.deepEqual(problems, []);
  await close();
}

// useProvider logs in at an identity provider, which is another site, and returns to the original page.
async function useProvider(browser) {
  const {page, problems, close} = await visit(browser);
  const logInThere = () => page.getByRole("button", {name: "Log in with localhost:"}).press("Enter");
  await page.goto(url + "?state=x&code=y#/groups");
  await page.getByText("This login was not started in this browser").waitFor();
  await go(page, "#/topics/orders?from=oldest", "Log in with");
  await logInThere();
  await page.getByText("order-1").first().waitFor();
  assert.equal(page.url(), url + "#/topics/orders?from=oldest");
  await page.getByText("tester").waitFor();
  await page.context().clearCookies();
  await go(page, "#/groups", "your session has ended");
  await logInThere();
  await page.getByRole("heading", {name: "Groups"}).waitFor();
  assert.deepEqual(problems.map(c => c.replace(/\d+\/authorize\?.*/, "")), Array(2).fill("request to http://localhost:"), "only the identity provider is contacted");
  await close();
}

async function useRecords(page) {
  await go(page, "#/topics", "payments");
  await page.keyboard.press("/");
  await page.keyboard.type("pay");
  await page.locator("tbody a").nth(1).waitFor({state: "detached"});
  await page.locator("tbody a").first().focus();
  await page.keyboard.press("Enter");
  await page.getByText("<script>alert(1)</script>").waitFor();
  await page.getByText("<img src=x onerror=alert(2)>").click();
  await page.locator("aside pre").getByText("<img src=x onerror=alert(2)>").waitFor();
  await page.keyboard.press("ArrowDown");
  await page.keyboard.press("Escape");
  await page.locator("aside").waitFor({state: "hidden"});

  await go(page, "#/topics/orders", "order-3999");
  await page.selectOption("select >> nth=1", "field");
  await page.fill("main input[type=search]", "customer.city");
  await page.fill("input[placeholder=value]", "København");
  await page.click("main >> button:text-is('Search')");
  await page.getByText(/found in/).waitFor();
  const values = await page.locator("tbody td:nth-child(5)").allTextContents();
  assert.ok(values.length > 20 && values.every(v => v.includes("København")), "a field is found");
  await page.locator("tbody tr[tabindex]").nth(2).click();
  await page.locator("aside .json-name").first().waitFor();
  await shot(page, "records");
}

// useDecoded finds and exports a record by a decoded value, and checks the order of right-to-left text.
async function useDecoded(page) {
  await go(page, "#/topics/invoices?text=24.96", "1 record found");
  await page.getByText(/1 record not decoded.*schema 99/).waitFor();
  await page.locator("tbody tr[tabindex]").click();
  await page.locator("aside pre").getByText("2026-03-01").waitFor();
  for (const where of ["tbody td:nth-child(5)", "aside pre"]) {
    const left = async word => (await page.locator(`${where} bdi`).getByText(word, {exact: true}).boundingBox()).x;
    assert.ok(await left("שם") < await left("דוד"), `${where}: a name stands to the left of its value`);
  }
  await shot(page, "decoded");
  const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", {name: "Export"}).click()]);
  assert.equal(download.suggestedFilename(), "invoices.jsonl");
  assert.equal(JSON.parse(JSON.parse(fs.readFileSync(await download.path(), "utf8")).value).total, 24.96);
  await page.click("text=Produce one like this");
  await confirm(page, "Produce");
  await page.getByText("2 records found").waitFor();
  await page.selectOption("dialog select >> nth=1", "text");
  await page.locator("dialog textarea").nth(1).evaluate(area => { area.hidden = true; area.value = "x".repeat(5 << 20); });
  await page.click("dialog >> text=Show what will change");
  await page.getByText("The console accepts up to 4 MiB").waitFor();
  await page.click("dialog >> text=Cancel");
}

// useCopies checks that a copy differs from its original only in what was edited.
async function useCopies(page) {
  const copy = async (text, edit) => {
    await go(page, `#/topics/ledger?text=${text}`, "1 record found");
    await page.locator("tbody tr[tabindex]").click();
    await page.click("text=Produce one like this");
    await edit();
    await shot(page, "copy");
    await confirm(page, "Produce");
    await page.getByText("2 records found").waitFor();
    await page.click("dialog >> text=Cancel");
    const [download] = await Promise.all([page.waitForEvent("download"), page.getByRole("link", {name: "Export"}).click()]);
    return fs.readFileSync(await download.path(), "utf8").trim().split("\n").map(line => JSON.parse(line)).map(({partition, key, value, headers}) => ({partition, key, value, headers}));
  };
  const [bob, tombstone] = await copy("12345", () => page.getByLabel("Format of the Value").selectOption("null"));
  assert.deepEqual(tombstone, {...bob, value: null});
  const lines = page.getByPlaceholder("name: value");
  const [ann, extended] = await copy("Ann", async () => lines.fill(`retry: 1\n${await lines.inputValue()}`));
  assert.deepEqual(extended, {...ann, headers: [{key: "retry", value: "1"}, ...ann.headers]});
}

async function useTransactions(page) {
  await go(page, "#/topics/ledger", "declined");
  assert.deepEqual(await page.locator("tbody td", {hasText: "aborted"}).allTextContents(), ["aborted declined"]);
  await page.getByText("declined").click();
  await page.locator("aside").getByText("Its transaction was aborted").waitFor();
  await shot(page, "aborted");
}

// useTimeLink opens a link from another time zone.
async function useTimeLink(page) {
  const open = timezoneId => visit(page.context().browser(), "admin", {timezoneId});
  const [tokyo, lima] = [await open("Asia/Tokyo"), await open("America/Lima")];
  await go(tokyo.page, "#/topics/ledger?from=time&time=nonsense", "The time must be");
  await go(tokyo.page, "#/topics/ledger?from=time", "Time (Asia/Tokyo)");
  await tokyo.page.getByLabel("Time (Asia/Tokyo)").fill("2020-09-13T22:00");
  await tokyo.page.click("main >> button:text-is('Search')");
  await go(lima.page, await tokyo.page.evaluate(() => location.hash), "Bob");
  assert.equal(await lima.page.getByLabel("Time (America/Lima)").inputValue(), "2020-09-13T08:00");
  assert.equal(await lima.page.locator("tbody time", {hasText: "2020-"}).count(), 1, "only the later record of that day is shown");
  for (const {problems, close} of [tokyo, lima]) {
    assert.deepEqual(problems, []);
    await close();
  }
}

// useDetails follows the links to a topic's groups and to a node's configuration.
async function useDetails(page) {
  await go(page, "#/topics/orders", "order-");
  await page.click(".tabs >> text=Groups");
  await page.locator("tbody").getByText("4,000").waitFor();
  assert.deepEqual(await page.locator("tbody a").allTextContents(), ["billing"]);
  await go(page, "#/overview", "Metadata quorum");
  await page.getByRole("link", {name: "Node 1"}).click();
  await page.getByLabel("Only those that are set").check();
  await page.getByText("super.users", {exact: true}).waitFor();
  assert.ok(!(await page.locator("main").textContent()).includes("sesame"), "passwords are hidden");
}

// useLive produces a record while the live view is open.
async function useLive(page) {
  await go(page, "#/topics/clicks", "0 records");
  await page.selectOption("select >> nth=0", "live");
  await page.getByText("Waiting for new records").waitFor();
  await page.click("main >> button:text-is('Produce a record')");
  await page.fill("dialog textarea >> nth=1", "a click");
  await confirm(page, "Produce");
  await page.getByText("Done: Produce a record").waitFor();
  await page.click("dialog >> text=Cancel");
}

async function useChanges(page) {
  await go(page, "#/topics", "wide");
  await page.click("text=Create topic");
  await page.fill("dialog input >> nth=0", "made-here");
  await page.keyboard.press("Enter");
  await page.getByText("Create topic made-here").waitFor();
  await page.locator("dialog button.primary:enabled").waitFor();
  await page.keyboard.press("Enter"); // A second Enter confirms nothing.
  await page.click("dialog >> text=Cancel");
  await page.reload();
  await page.getByText("wide").waitFor();
  assert.equal(await page.getByText("made-here").count(), 0, "a preview changes nothing");
  await page.click("text=Create topic");
  await page.fill("dialog input >> nth=0", "made-here");
  await confirm(page, "Create");
  await page.locator("tbody").getByText("made-here").waitFor();
  await go(page, "#/topics/made-here/settings", "retention.ms");
  await page.click("text=Delete topic");
  await page.getByLabel("type the topic's name").fill("made");
  await page.keyboard.press("Enter");
  await page.getByLabel("type the topic's name").fill("made-here");
  await page.click("dialog >> button:text-is('Delete')");
  await page.locator("tbody").getByText("orders").waitFor();
  await go(page, "#/groups", "billing");
  await page.getByText("<img src=x onerror=alert(3)>").click();
  await page.click("text=Set offsets");
  await page.selectOption("dialog select", "latest");
  await confirm(page, "Set offsets");
  await page.locator("dialog").waitFor({state: "detached"});
  await go(page, "#/groups/billing", "Next offset");
  await page.click("text=Set offsets");
  await page.selectOption("dialog select", "shift");
  await page.fill("dialog [name=offset]", "250");
  await page.click("dialog >> text=Show what will change");
  await page.getByText("250 records skipped").first().waitFor();
  await shot(page, "preview");
  await page.click("dialog >> text=Cancel");
}

// useSkip finds the group with the largest lag, and skips one record in one of its partitions.
async function useSkip(page) {
  await go(page, "#/groups", "Search");
  await page.getByRole("button", {name: "Lag"}).click();
  await page.locator("tbody tr:first-child").getByText("billing").click();
  await page.locator("tbody tr", {has: page.locator("td:nth-child(2) :text-is('0')")}).getByRole("button", {name: "Skip"}).click();
  await shot(page, "skip");
  await page.click("dialog >> text=Show what will change");
  await page.getByText("The group will skip 1 record.").waitFor();
  assert.deepEqual(await page.locator("dialog tbody th").allTextContents(), ["orders, partition 0"]);
  await page.click("dialog >> button:text-is('Set offsets')");
  await page.locator("dl.figures").getByText("3,999").waitFor();
}

// useLetters sends back one of several dead letters.
async function useLetters(page) {
  const states = () => page.locator("tbody .state").allTextContents();
  await go(page, "#/topics/dlq/letters", "4 letters");
  assert.deepEqual(await states(), ["ready", "duplicate", "ready", "unsendable"]);
  await page.getByRole("button", {name: "Select all"}).click();
  await page.getByLabel("Select letter 0:2").uncheck();
  await page.getByRole("button", {name: "Send back"}).click();
  await page.getByText(/will see these records again.*billing/).waitFor();
  await shot(page, "letters");
  await page.click("dialog >> button:text-is('Send back')");
  await page.getByText("2 letters").waitFor();
  await page.getByLabel("Also those already sent").check();
  await page.getByText("4 letters").waitFor();
  assert.deepEqual(await states(), ["sent", "sent", "ready", "unsendable"]);
}

// useHistory finds the changes of useChanges, and filters them.
async function useHistory(page) {
  await go(page, "#/changes", "delete topic made-here");
  await page.getByText("delete topic made-here").click();
  await page.locator("dialog").getByText("partitions: ").waitFor();
  await page.locator("dialog").getByRole("button", {name: "Close"}).click();
  await page.locator("dialog").waitFor({state: "detached"});
  await page.getByLabel("Kind").selectOption("group");
  await page.getByText("delete topic made-here").waitFor({state: "detached"});
  await page.locator("tbody tr", {hasText: "odradek-console"}).getByText("reset-offsets group <img src=x onerror=alert(3)>").waitFor();
  await page.getByLabel("Resource").fill("absent");
  await page.getByText("No matching changes").waitFor();
}

// seeSickNode visits another cluster, in which the disk of node 3 hangs.
async function seeSickNode(browser) {
  const page = await browser.newPage();
  await page.goto(sickURL);
  await page.getByText(/node 3 is demoted: the disk of .* does not respond/).waitFor();
  await page.getByRole("row", {name: "Node 3"}).getByText("disk stalled").waitFor();
  await see(page, "sick-node");
  await page.close();
}

// useClients finds the console's own requests among the clients, and filters them.
async function useClients(page) {
  await go(page, "#/clients", "Requests/s");
  await page.getByRole("button", {name: "Requests/s"}).click();
  await page.getByLabel("One row per").selectOption("user");
  await page.locator("tbody td:first-child").getByText("admin", {exact: true}).waitFor();
  await page.getByLabel("Show").selectOption("only throttled");
  await page.getByText("No matching clients").waitFor();
}

// useSchemas registers two versions of a schema, and checks their diff.
async function useSchemas(page) {
  const schema = fields => JSON.stringify({type: "record", name: "Order", fields});
  const id = {name: "id", type: "long"}, city = {name: "city", type: "string", default: "<b>Praha</b>"};
  await go(page, "#/schemas", "Register a schema");
  await page.click("text=Register a schema");
  await page.fill("dialog input", "orders-value");
  await page.fill("dialog textarea", schema([id]));
  await confirm(page, "Register");
  await page.locator("tbody").getByText("orders-value").click();
  await page.click("text=New version");
  await page.fill("dialog textarea", schema([id, city]));
  await confirm(page, "Register");
  await page.locator("ins").getByText("<b>Praha</b>").waitFor();
  const [first, second] = await page.locator("ins").evaluateAll(all => all.map(e => e.getBoundingClientRect().top));
  assert.ok(second > first, "each added line is rendered separately");
  await shot(page, "schema");

  const cart = more => JSON.stringify({type: "record", name: "Cart", fields: [{name: "order", type: "Order"}, ...more]});
  await go(page, "#/schemas", "Register a schema");
  await page.click("text=Register a schema");
  await page.fill("dialog input", "carts-value");
  await page.fill("dialog textarea", cart([]));
  await page.getByLabel("References").fill("Order=orders-value:2");
  await confirm(page, "Register");
  await page.locator("tbody").getByText("carts-value").click();
  await page.click("text=New version");
  await page.fill("dialog textarea", cart([city]));
  await confirm(page, "Register");
  await page.locator("ins").first().waitFor();
  await page.getByText("orders-value 2").waitFor();
}

// useLongList scrolls to the end of a list that is only partly rendered.
async function useLongList(page) {
  await go(page, "#/topics/wide/partitions", "Replicas on nodes");
  await page.locator("tbody a").first().waitFor();
  assert.ok(await page.locator("tbody tr").count() < 100, "only rows in view are in the page");
  await page.evaluate(() => scrollTo(0, document.documentElement.scrollHeight));
  await page.locator("tbody a").getByText("399", {exact: true}).waitFor();
}

// useOverview checks that findings follow the cluster, and that the page stops showing a state that it can't confirm.
async function useOverview(browser) {
  const {page, close} = await visit(browser, "admin");
  const state = text => page.locator("dl.figures .state").getByText(text, {exact: true}).waitFor();
  await state("healthy");
  await page.route("**/api/findings?*", route => route.fulfill({json: [{urgency: "critical", finding: "a new finding", remedy: "none"}]}));
  await page.getByText("a new finding").waitFor();
  await state("critical findings");
  await page.unrouteAll();
  for (const [fail, reason] of [[route => route.abort(), "can't be reached"], [() => {}, "does not respond"]]) {
    await state("healthy");
    await page.route("**/api/**", fail);
    await state("unknown");
    await page.getByText(reason).waitFor();
    assert.equal(await page.locator(".state.good").count(), 0, "nothing is shown as good while the node is unreachable");
    await page.unrouteAll();
  }
  await close();
}

const pages = {overview: "Metadata quorum", topics: "orders", "topics/orders": "order-", "topics/orders/settings": "retention.ms", "topics/orders/groups": "billing", "topics/dlq/letters": "unsendable", "overview/1": "log.dirs", groups: "billing", "groups/billing": "Next offset", changes: "made-here", clients: "In/s", schemas: "Register", moves: "No partition", "access/users": "reader", "access/rules": "User:reader", "access/quotas": "There are no quotas"};

const looks = {light: {}, dark: {colorScheme: "dark"}, narrow: {viewport: {width: 390, height: 800}, colorScheme: "dark"}};

// see takes a screenshot, and checks that the page fits the viewport's width.
async function see(page, name) {
  await shot(page, name);
  const wide = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  assert.ok(wide <= 0, `${name}: the page is ${wide} too wide`);
}

// seeAll visits every page in light and dark mode, and on a narrow screen.
async function seeAll(browser) {
  for (const [name, options] of Object.entries(looks)) {
    const {page, problems, close} = await visit(browser, null, options);
    await page.locator("[name=password]").waitFor();
    await see(page, `login-${name}`);
    await logIn(page, "admin", "sesame");
    await page.locator("nav").first().waitFor();
    for (const [hash, text] of Object.entries(pages)) {
      await go(page, `#/${hash}`, text);
      await page.waitForTimeout(hash === "overview" ? 2500 : 300); // findings take a second or more
      await see(page, `${hash.replaceAll("/", "-")}-${name}`);
    }
    assert.deepEqual(problems, [], name);
    await close();
  }
}

(async () => {
  const browser = await chromium.launch({executablePath: process.env.CHROMIUM || "/usr/bin/chromium", args: quiet});
  try {
    await seeSickNode(browser);
    await useLogin(browser);
    await useProvider(browser);
    await useOverview(browser);
    console.log("good: seeSickNode, useLogin, useProvider, useOverview");
    const {page, problems, close} = await visit(browser, "admin");
    await page.getByText("Metadata quorum").waitFor();
    for (const use of [useRecords, useDecoded, useCopies, useTransactions, useTimeLink, useDetails, useLive, useChanges, useHistory, useSkip, useLetters, useClients, useSchemas, useLongList]) {
      await use(page).catch(async e => { await shot(page, "failure"); throw e; });
      assert.deepEqual(problems, [], use.name);
      console.log("good:", use.name);
    }
    await close();
    await seeAll(browser);
    console.log("good: all pages, light, dark and narrow");
  } finally {
    await browser.close();
  }
})().catch(e => { console.error(e); process.exit(1); });
