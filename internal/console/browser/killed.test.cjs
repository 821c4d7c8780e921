// @ts-check
// All pages are open while their node is killed. That needs too many tabs for the quick tests.

const assert = require("node:assert/strict");
const {test} = require("node:test");
const {cluster, inspect, open, pages, see, staleNotice} = require("./harness.cjs");

test("each open page states the age of its values once its node is killed", async t => {
  const tabs = new Map();
  for (const [hash, text] of Object.entries(pages)) tabs.set(hash, await open(t, hash, text));
  cluster.nodes[0].child.kill("SIGKILL");
  for (const [hash, page] of tabs) {
    await see(page, staleNotice);
    await page.locator(".state.good").first().waitFor({state: "detached"});
    assert.doesNotMatch(await page.innerText("main"), /healthy|No problems/, hash);
    await inspect(page, `${hash}-killed`);
  }
});
