// The history of administrative changes.

import {get} from "./api.js";
import {choice, debounce, field, fill, h} from "./dom.js";
import {timeInput} from "./fields.js";
import {time} from "./format.js";
import {table} from "./table.js";

const kinds = ["topic", "group", "share-group", "broker", "cluster", "client-metrics", "acl", "user", "quota", "token", "subject"];

const textOf = text => h("bdi.lines", {title: text}, text || "–");

// showChange shows a change whose row may be too small for it.
function showChange(c) {
  const dialog = h("dialog", {onclose: () => dialog.remove()},
    h("h2", `Change ${c.id}: ${c.action} ${c.kind} `, h("bdi", c.name)),
    h("p.whole", time(c.timeMs), " by ", h("bdi", [c.principal, c.address, c.clientId].filter(Boolean).join(" "))),
    h("p.whole", h("bdi", c.values)),
    h("p.note", h("code", `odradek changes ${c.id}`), " lists all values."),
    h("div.buttons", h("button", {type: "button", onclick: () => dialog.close()}, "Close")));
  document.body.append(dialog);
  dialog.showModal();
}

export function showHistory(place, _, signal) {
  const reload = () => list.reload();
  const name = h("input", {type: "search", placeholder: "Exact name  ( / )", oninput: debounce(reload)});
  const kind = choice({onchange: reload}, [["", "all"], ...kinds.map(each => [each, each])]);
  const user = h("input", {type: "text", oninput: debounce(reload)});
  const [since, until] = ["since", "until"].map(each => timeInput(each, ""));
  since.input.onchange = until.input.onchange = reload;
  const list = table({
    signal, key: c => String(c.id), open: showChange, empty: "No matching changes.",
    load: part => get("history", {...part, name: name.value, kind: kind.value, user: user.value, since: since.read(), until: until.read()}, signal),
    columns: [
      {name: "ID", kind: "number.short", cell: c => String(c.id)},
      {name: "Time", kind: "broad.wide", cell: c => time(c.timeMs)},
      {name: "User", kind: "broad.wide", cell: c => textOf(c.principal)},
      {name: "Client", kind: "broad.wide", cell: c => textOf([c.address, c.clientId].filter(Boolean).join(" "))},
      {name: "Change", kind: "main", cell: c => textOf(`${c.action} ${c.kind} ${c.name}`)},
      {name: "Values", kind: "main.wide", cell: c => textOf(c.values)},
    ],
  });
  fill(place, h("h1", "Changes"),
    h("p.note", "The latest changes first; select one to see it in full. To restore a deleted topic, a group's offsets, a setting or ACLs, run ", h("code", "odradek undo ID"), "."),
    h("form.bar", {onsubmit: event => event.preventDefault()}, field("Resource", name), field("Kind", kind), field("User", user), field("From", since.input), field("To", until.input)),
    list.element);
  reload();
}
