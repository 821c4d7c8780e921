// @ts-check
// The browser tests that CI runs on every change. Most of their time is spent waiting for the page
// to poll, so those that are independent run concurrently.

const assert = require("node:assert/strict");
const {describe, test} = require("node:test");
const {invoiceSchema, longName} = require("./cluster.cjs");
const {cluster, inspect, open, pages, see, staleNotice, visit} = require("./harness.cjs");

/** @typedef {import("playwright-core").Page} Page */

/** @type {(page: Page, name: string) => Promise<void>} */
const press = (page, name) => page.getByRole("button", {name, exact: true}).last().click();

describe("with a running cluster", {concurrency: 4}, () => {
  test("a deleted topic or group is shown as deleted", async t => {
    await cluster.run("topic create doomed");
    await cluster.run("group --reset-offsets --group doomed --topic doomed --to-earliest --execute");
    const tabs = [await open(t, "topics/doomed", "healthy"), await open(t, "groups/doomed", "Next offset")];
    await cluster.run("group --delete --group doomed");
    await cluster.run("topic delete doomed --yes");
    for (const page of tabs) {
      await see(page, "was deleted");
      assert.doesNotMatch(await page.innerText("main"), /healthy|Lag|Produce/);
    }
  });

  test("a refresh keeps the focus on the same control of the same row", async t => {
    const page = await open(t, "groups/billing", "Next offset");
    const skip = page.getByRole("button", {name: "Skip"}).nth(1);
    await skip.focus();
    await page.waitForResponse(/api\/group\?/);
    await skip.evaluate(() => new Promise(requestAnimationFrame));
    assert.ok(await skip.evaluate(button => button === document.activeElement));
  });

  test("an error goes away when polling works again", async t => {
    const page = await open(t, "moves", "bulk");
    await page.route("**/api/**", route => route.abort());
    const error = await see(page, staleNotice);
    await page.unrouteAll();
    await error.waitFor({state: "hidden"});
  });

  test("a double-click or a second Enter deletes nothing", async t => {
    const page = await open(t, "topics/dlq/settings", "retention.ms");
    await press(page, "Delete records");
    await page.locator("dialog select").selectOption("all");
    await page.getByText("Show what will change").dblclick();
    await see(page, "1 record deleted");
    await page.keyboard.press("Enter");
    assert.ok(await page.getByRole("button", {name: "Delete", exact: true}).isDisabled());
    assert.match(await cluster.run("consume dlq --from-beginning --max-messages 1"), /failed/);
  });

  test("the list, its next page and the export share the submitted search", async t => {
    const page = await open(t, "topics/orders?text=web", "Older records");
    const read = async () => (await page.innerText("output")).match(/(\d+) records found in (\d+) of (\d+)/)?.slice(1);
    await page.fill("[type=search]", "Brno");
    await page.selectOption("select >> nth=0", "oldest");
    const request = page.waitForRequest("**/api/records");
    const before = await read();
    await press(page, "Older records");
    assert.deepEqual(
      [(await request).postDataJSON().from, (await request).postDataJSON().filter.text],
      ["newest", "web"],
    );
    await page.getByText("Stop").waitFor({state: "hidden"});
    const [found, searched, total] = ((await read()) ?? []).map(Number);
    assert.ok(found > Number(before?.[0]) && searched === found && total === 600, `${before}, then ${await read()}`);
    assert.match((await page.getByText("Export").getAttribute("href")) ?? "", /newest.*web/);
  });

  test("a search reports invalid partitions, and finds an element of an array", async t => {
    const page = await open(t, "topics/orders?partition=2-4&field=tags&equals=promo+", "with commas between them");
    await page.fill("[name=partition][aria-invalid]", "0, 1");
    await page.keyboard.press("Enter");
    await see(page, "1 record found in 400 of 400");
    const time = await see(page, "2026-12-30 12:00:07");
    assert.ok(
      await time.evaluate(
        e => e.getBoundingClientRect().right <= (e.closest("td")?.getBoundingClientRect().right ?? 0),
      ),
    );
  });

  test("a late response does not replace the selected record", async t => {
    const page = await open(t, "topics/orders", "order-599");
    /** @type {PromiseWithResolvers<import("playwright-core").Route>} */
    const delayed = Promise.withResolvers();
    await page.route("**/api/record?*", delayed.resolve, {times: 1});
    await page.getByText("order-599").click();
    const route = await delayed.promise;
    const response = await route.fetch();
    await page.keyboard.press("ArrowDown");
    await see(page, "order-598", "aside");
    await route.fulfill({response});
    await page.evaluate(() => fetch("api/session").then(later => later.text()));
    assert.match(await page.innerText("aside"), /order-598/);
  });

  test("following shows a record that the page produces, and counts a burst", async t => {
    await cluster.run("topic create clicks");
    const page = await open(t, "topics/clicks?text=hit", "No more records");
    await page.selectOption("select >> nth=0", "live");
    await see(page, "Waiting for new records");
    await press(page, "Produce a record");
    await page.fill("dialog textarea >> nth=1", "first hit");
    await press(page, "Show what will change");
    await press(page, "Produce");
    await see(page, "first hit", "main");
    await cluster.run("produce clicks", [...Array(80).fill("hit"), ...Array(900).fill("miss")]);
    await see(page, /81 records so far$/);
  });

  test("filters are in the URL, and no match is not the same as nothing", async t => {
    const page = await open(t, "access/quotas?search=nobody", "No matching quotas");
    await page.goto("#/changes");
    await page.getByLabel("Kind").selectOption("acl");
    await page.waitForURL(/#\/changes\?kind=acl$/);
    await page.reload();
    await see(page, "create acl");
    await see(page, /^From$/);
    assert.doesNotMatch(await page.innerText("tbody"), /create topic/);
  });

  test("a form's error is at its field and in view, and Back closes the form", async t => {
    const page = await open(t, "topics", "invoices");
    await page.getByText("invoices").click();
    await press(page, "Produce a record");
    assert.equal(await page.getByLabel("Format of the Value").inputValue(), "schema");
    assert.ok(await page.getByLabel("Protobuf message of the Value").isHidden());
    await page.getByLabel("Format of the Key").selectOption("json");
    await press(page, "Show what will change");
    const box = await (await see(page, "The key is not valid JSON")).boundingBox();
    assert.ok(box && box.y > 20 && box.y + box.height < 630, `the error is at ${box?.y}`);
    assert.equal(await page.locator(":focus").getAttribute("name"), "key");
    await inspect(page, "form-error");
    await page.goBack();
    await page.locator("dialog").waitFor({state: "detached"});
  });

  test("an incompatible schema is explained briefly", async t => {
    const page = await open(t, "schemas/invoices-value", "New version");
    await press(page, "New version");
    await page.fill("dialog textarea >> nth=0", JSON.stringify(invoiceSchema({name: "currency", type: "string"})));
    await press(page, "Show what will change");
    const error = await see(page, /'currency'.*has no default value/);
    assert.doesNotMatch(await error.innerText(), /errorType|oldSchema/);
    await inspect(page, "schema-error");
  });

  test("a row that is cut off opens in full", async t => {
    const page = await open(t, "access/rules?search=logistics", "with the prefix");
    await page.locator("tbody").getByText("User:reader").click();
    await see(page, longName, "dialog");
    await inspect(page, "row-details");
  });

  test("a restricted user sees only what is permitted, and learns what is missing", async t => {
    const page = await open(t, "topics", "orders", "reader");
    assert.deepEqual(await page.locator("tbody a").allTextContents(), ["orders"]);
    for (const [hash, text] of Object.entries({
      overview: "Describe on the cluster",
      "topics/dlq": "Describe on topic dlq",
      "groups/billing": "Next offset",
      "topics/orders/settings": "DescribeConfigs on topic orders",
    })) {
      await visit(page, hash, text);
    }
    await press(page, "Delete topic");
    await see(page, "Delete on topic orders", "dialog");
  });
});

test("each page shows its data, and nothing as known once its node is killed", async t => {
  const page = await open(t, "groups", "billing");
  for (const [hash, text] of Object.entries(pages)) {
    await visit(page, hash, text);
    await inspect(page, hash);
  }
  await visit(page, "topics/orders/groups", "billing");
  cluster.nodes[0].child.kill("SIGKILL");
  await see(page, staleNotice);
  await see(page, "unknown", ".figures");
  for (const hash of Object.keys(pages)) {
    await visit(page, hash, /can't be reached\.$/);
    assert.doesNotMatch(await page.innerText("main"), /healthy|There are no|No \w+ is/, hash);
  }
});
