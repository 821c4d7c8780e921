// The history of administrative changes.

import {fill, h} from "./dom.js";
import {time} from "./format.js";
import {list} from "./list.js";
import {showDetails} from "./table.js";

const kinds = ["topic", "group", "share-group", "broker", "cluster", "client-metrics", "acl", "user", "quota", "token", "subject"];

const textOf = text => h("bdi", text || "–");

// showChange shows a change whose row may be too small for it.
function showChange(c) {
  showDetails([`Change ${c.id}: ${c.title} `, h("bdi", c.name)],
    h("p", time(c.timeMs), " by ", h("bdi", [c.principal, c.address, c.clientId].filter(Boolean).join(" "))),
    h("p", h("bdi", c.values)),
    h("p.note", h("code", `odradek changes ${c.id}`), " lists all values."));
}

export function showHistory(place, _, signal) {
  const changes = list({
    signal, path: "history", key: c => String(c.id), open: showChange, none: "There are no changes that you may see.", noMatch: "No matching changes.",
    filters: [
      {name: "name", label: "Resource", type: "search", placeholder: "Exact name  ( / )"}, {name: "kind", label: "Kind", type: [["", "all"], ...kinds.map(each => [each, each])]},
      {name: "user", label: "User", type: "text"}, {name: "since", label: "From", type: "time"}, {name: "until", label: "To", type: "time"},
    ],
    columns: [
      {name: "ID", kind: "number.short", cell: c => String(c.id)},
      {name: "Time", kind: "when", cell: c => time(c.timeMs)},
      {name: "User", kind: "broad.wide", cell: c => textOf(c.principal)},
      {name: "Client", kind: "broad.roomy.wide", cell: c => textOf([c.address, c.clientId].filter(Boolean).join(" "))},
      {name: "Change", kind: "main", cell: c => textOf(`${c.title} ${c.name}`)},
      {name: "Values", kind: "main.wide", cell: c => textOf(c.values)},
    ],
  });
  fill(place, h("h1", "Changes"),
    h("p.note", "The latest changes first; select one to see it in full. To restore a deleted topic, a group's offsets, a setting or ACLs, run ", h("code", "odradek undo ID"), "."),
    changes.element);
}
