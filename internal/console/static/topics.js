import {changeButton} from "./change.js";
import {field, fill, h} from "./dom.js";
import {textInput} from "./fields.js";
import {searchFilter} from "./filters.js";
import {bytes, count, number, rate} from "./format.js";
import {list} from "./list.js";

export const linkTo = (topic, ...rest) => `#/topics/${[topic, ...rest].map(encodeURIComponent).join("/")}`;

// stateOf summarizes the health of a topic's partitions.
export function stateOf({offline, lacking}) {
  if (offline > 0) return h("span.state.bad", `${count(offline, "partition")} without a leader`);
  if (lacking > 0) return h("span.state.unsure", `${count(lacking, "partition")} under-replicated`);
  return h("span.state.good", "healthy");
}

// rateMeter returns a function that sets the field rate of topics: the records produced per second
// since the previous call.
export function rateMeter() {
  let ends = new Map(), at = 0;
  return topics => {
    const seconds = (Date.now() - at) / 1000;
    for (const topic of topics) topic.rate = ends.get(topic.name) >= 0 && topic.end >= 0 ? (topic.end - ends.get(topic.name)) / seconds : null;
    [ends, at] = [new Map(topics.map(topic => [topic.name, topic.end])), Date.now()];
  };
}

export function showTopics(place, _, signal) {
  const topics = list({
    signal, path: "topics", key: topic => topic.name, annotate: rateMeter(),
    filters: [searchFilter("Name"), {name: "internal", label: "Internal topics", type: "checkbox", hidesNothing: true}],
    tools: changeButton("Create topic", createTopic),
    none: "There are no topics that you may see.", noMatch: "No matching topics.",
    columns: [
      {name: "Topic", kind: "main", cell: topic => h("a", {href: linkTo(topic.name), title: topic.name}, topic.name)},
      {name: "Partitions", kind: "number.wide", sort: "partitions", cell: topic => number(topic.partitions)},
      {name: "Replicas", kind: "number.wide", cell: topic => number(topic.replicas)},
      {name: "Size", kind: "number.broad", sort: "bytes", cell: topic => [bytes(topic.bytes), isTiered(topic) && h("div.note", `${bytes(topic.tieredBytes)} tiered`)]},
      {name: "Records", kind: "number.wide", cell: topic => number(topic.records)},
      {name: "Per second", kind: "number.wide", cell: topic => rate(topic.rate)},
      {name: "State", kind: "word.roomy", sort: "lacking", cell: stateOf},
    ],
  });
  fill(place, h("h1", "Topics"), topics.element);
}

function createTopic() {
  const name = h("input", {required: true, spellcheck: "false", pattern: "[a-zA-Z0-9._\\-]+", title: "Letters, digits, dots, hyphens and underscores"});
  const partitions = textInput("partitions", {placeholder: "default"}), replicas = textInput("replicas", {placeholder: "default"});
  const settings = h("textarea", {name: "settings", rows: "3", spellcheck: "false", placeholder: "retention.ms=86400000"});
  return {
    title: "Create a topic", fields: [field("Name", name), field("Partitions", partitions), field("Replication factor", replicas), field("Settings, one per line", settings)],
    request: () => ({kind: "create topic", name: name.value, partitions: partitions.value, replicas: replicas.value, settings: settings.value}),
  };
}

// isTiered reports whether a topic keeps records in the object store.
export const isTiered = topic => topic.tieredBytes !== undefined;
