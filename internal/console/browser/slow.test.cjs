// @ts-check
// The browser tests that wait for timeouts, or repeat what the quick ones do in other conditions.

const assert = require("node:assert/strict");
const {test} = require("node:test");
const {cluster, inspect, open, pages, phone, see, visit} = require("./harness.cjs");

test("each page and the whole navigation fit a phone", async t => {
  const page = await open(t, "groups", "billing");
  await page.setViewportSize(phone);
  for (const [hash, text] of Object.entries(pages)) {
    await visit(page, hash, text);
    await inspect(page, `${hash}-phone`);
    const ends = await page.locator("nav a").evaluateAll(all => all.map(link => link.getBoundingClientRect().right));
    assert.ok(Math.max(...ends) <= phone.width, `${hash}: a link ends at ${Math.max(...ends)}`);
  }
});

test("each page shows a restricted user data, or the missing permission", async t => {
  const page = await open(t, "groups", "billing", "reader");
  for (const [hash, text] of Object.entries({
    ...pages,
    overview: "Describe on the cluster",
    "overview/1": "DescribeConfigs on the cluster",
    topics: /^orders$/,
    "topics/dlq/letters": "Describe on topic dlq",
    "topics/archive/partitions": "Describe on topic archive",
    "topics/orders/settings": "DescribeConfigs on topic orders",
    clients: "DescribeConfigs on the cluster",
    schemas: "no subjects that you may see",
    "schemas/invoices-value": /denied operation \w+ on/,
    moves: "Describe on the cluster",
    "access/users": "Describe on the cluster",
    "access/rules": "Describe on the cluster",
    "access/quotas": "DescribeConfigs on the cluster",
  })) {
    await visit(page, hash, text);
    await inspect(page, `${hash}-restricted`);
  }
});

test("a move can be cancelled", async t => {
  const page = await open(t, "moves", "bulk");
  await page.getByRole("button", {name: "Cancel"}).click();
  await page.getByRole("button", {name: "Cancel the move"}).click();
  await see(page, "No partition is being moved");
});

test("a page doubts its values while its node hangs", async t => {
  const page = await open(t, "topics/orders", "healthy");
  cluster.nodes[0].child.kill("SIGSTOP");
  const error = await see(page, "does not respond").finally(() => cluster.nodes[0].child.kill("SIGCONT"));
  await error.waitFor({state: "hidden"});
  await see(page, "healthy");
});

test("without a quorum, no topic is healthy and no error is raw", async t => {
  for (const {child} of cluster.nodes.slice(1)) child.kill("SIGKILL");
  for (const [hash, text] of Object.entries({
    overview: "metadata quorum lost",
    topics: "without a leader",
    "topics/orders": "without a leader",
    "topics/bulk/partitions": /^none$/,
    "groups/billing": /The overview shows|^–$/,
    groups: "The overview shows",
    moves: "The overview shows",
    clients: "The overview shows",
  })) {
    await t.test(hash, async t => {
      const page = await open(t, hash, text);
      await inspect(page, `${hash}-no-quorum`);
      if (hash !== "overview") assert.doesNotMatch(await page.innerText("main"), /healthy|dial|[A-Z]{3}_[A-Z]{3}/);
    });
  }
});
