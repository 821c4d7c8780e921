// The busiest and the throttled clients of each node.

import {get} from "./api.js";
import {choice, debounce, field, fill, h} from "./dom.js";
import {bytes, duration, rate} from "./format.js";
import {table} from "./table.js";
import {every} from "./topics.js";

const nameOf = text => h("bdi", {title: text}, text || "–");

export function showClients(place, _, signal) {
  const reload = () => list.reload();
  const search = h("input", {type: "search", placeholder: "Name or host  ( / )", oninput: debounce(reload)});
  const node = h("input", {placeholder: "all", oninput: debounce(reload)});
  const by = choice({onchange: reload}, [["", "client"], ["client-id", "client ID"], ["user", "user"], ["host", "host"]]);
  const throttled = choice({onchange: reload}, [["", "all"], ["1", "only throttled"]]);
  const missing = h("p.warning", {hidden: true, role: "status"});
  const list = table({
    signal, key: c => JSON.stringify([c.broker, c.client_id, c.user, c.host]), empty: "No matching clients.",
    async load(part) {
      const page = await get("clients", {...part, search: search.value, node: node.value, by: by.value, throttled: throttled.value}, signal);
      missing.hidden = !page.missing;
      missing.textContent = `The list is incomplete: ${page.missing}`;
      return page;
    },
    columns: [
      {name: "Client", kind: "main", cell: c => nameOf(c[by.value] ?? c.client_id)},
      {name: "User", kind: "broad.wide", cell: c => nameOf(c.user)},
      {name: "Host", kind: "broad.wide", cell: c => nameOf(c.host)},
      {name: "Node", kind: "number.short.wide", cell: c => String(c.broker)},
      {name: "Requests/s", kind: "number.wide", sort: "requests", cell: c => rate(c.requests_per_second)},
      {name: "In/s", kind: "number", sort: "in", cell: c => bytes(Math.round(c.bytes_in_per_second))},
      {name: "Out/s", kind: "number", sort: "out", cell: c => bytes(Math.round(c.bytes_out_per_second))},
      {name: "Throttle", kind: "number", sort: "throttle", cell: c => duration(c.throttle_ms || null)},
    ],
  });
  fill(place, h("h1", "Clients"),
    h("p.note", "Rates of the last 10 to 20 seconds. Throttle is the latest delay that a ", h("a", {href: "#/access/quotas"}, "quota"), " has imposed."),
    h("form.bar", {onsubmit: event => event.preventDefault()}, field("Search", search), field("Node", node), field("One row per", by), field("Show", throttled)),
    missing, list.element);
  reload();
  every(5000, () => list.refresh(), signal);
}
