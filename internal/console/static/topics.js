import {get} from "./api.js";
import {changeButton} from "./change.js";
import {field, fill, h, debounce} from "./dom.js";
import {textInput} from "./fields.js";
import {bytes, count, number, rate} from "./format.js";
import {table} from "./table.js";

export const linkTo = (topic, ...rest) => `#/topics/${[topic, ...rest].map(encodeURIComponent).join("/")}`;

// every calls fn periodically while the page is visible. Calls never overlap.
export function every(ms, fn, signal) {
  let busy = false;
  const timer = setInterval(async () => {
    if (document.hidden || busy) return;
    busy = true;
    await fn();
    busy = false;
  }, ms);
  signal.addEventListener("abort", () => clearInterval(timer));
}

// stateOf summarizes the health of a topic's partitions.
export function stateOf({offline, lacking}) {
  if (offline > 0) return h("span.state.bad", `${count(offline, "partition")} without a leader`);
  if (lacking > 0) return h("span.state.unsure", `${count(lacking, "partition")} under-replicated`);
  return h("span.state.good", "healthy");
}

// growth returns the records produced per second between two responses.
export const growth = (row, before) => before && before.ms > 0 && before.row.end >= 0 && row.end >= 0 ? (row.end - before.row.end) * 1000 / before.ms : null;

export function showTopics(place, _, signal) {
  const search = h("input", {type: "search", placeholder: "Name  ( / )", oninput: debounce(() => list.reload())});
  const internal = h("input", {type: "checkbox", onchange: () => list.reload()});
  const list = table({
    signal, key: topic => topic.name, empty: "No matching topics, or you lack permission to see them.",
    load: part => get("topics", {...part, search: search.value, internal: internal.checked}, signal),
    columns: [
      {name: "Topic", kind: "main", cell: topic => h("a", {href: linkTo(topic.name), title: topic.name}, topic.name)},
      {name: "Partitions", kind: "number", sort: "partitions", cell: topic => number(topic.partitions)},
      {name: "Replicas", kind: "number.wide", cell: topic => number(topic.replicas)},
      {name: "Size", kind: "number", sort: "bytes", cell: topic => bytes(topic.bytes) + (isTiered(topic) ? ` (${bytes(topic.tieredBytes)} tiered)` : "")},
      {name: "Records", kind: "number.wide", cell: topic => number(topic.records)},
      {name: "Per second", kind: "number.wide", cell: (topic, before) => rate(growth(topic, before))},
      {name: "State", kind: "wide", sort: "lacking", cell: stateOf},
    ],
  });
  fill(place, h("h1", "Topics"), h("form.bar", {onsubmit: event => event.preventDefault()}, field("Search", search), field("Internal topics", internal), h("span.end", changeButton("Create topic", () => createTopic(() => list.reload())))), list.element);
  list.reload();
  every(5000, () => list.refresh(), signal);
}

function createTopic(done) {
  const name = h("input", {required: true, spellcheck: "false", pattern: "[a-zA-Z0-9._\\-]+", title: "Letters, digits, dots, hyphens and underscores"});
  const partitions = textInput("partitions", {placeholder: "default"}), replicas = textInput("replicas", {placeholder: "default"});
  const settings = h("textarea", {name: "settings", rows: "3", spellcheck: "false", placeholder: "retention.ms=86400000"});
  return {
    title: "Create a topic", done, fields: [field("Name", name), field("Partitions", partitions), field("Replication factor", replicas), field("Settings, one per line", settings)],
    request: () => ({kind: "create topic", name: name.value, partitions: partitions.value, replicas: replicas.value, settings: settings.value}),
  };
}

// isTiered reports whether a topic keeps records in the object store.
export const isTiered = topic => topic.tieredBytes !== undefined;
