// The busiest and the throttled clients of each node.

import {fill, h} from "./dom.js";
import {searchFilter} from "./filters.js";
import {bytes, duration, rate} from "./format.js";
import {list} from "./list.js";

const nameOf = text => h("bdi", {title: text}, text || "–");

export function showClients(place, _, signal) {
  const clients = list({
    signal, path: "clients", key: c => JSON.stringify([c.broker, c.client_id, c.user, c.host]), none: "No client is active.", noMatch: "No matching clients.",
    filters: [
      searchFilter("Name or host"), {name: "node", label: "Nodes", type: "text", placeholder: "all"},
      {name: "by", label: "One row per", type: [["", "client"], ["client-id", "client ID"], ["user", "user"], ["host", "host"]], hidesNothing: true},
      {name: "throttled", label: "Show", type: [["", "all"], ["1", "only throttled"]]},
    ],
    columns: [
      {name: "Client", kind: "main", cell: c => nameOf(c[clients.filters().by] ?? c.client_id)},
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
    clients.element);
}
