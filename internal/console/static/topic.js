import {get, Problem} from "./api.js";
import {changeButton} from "./change.js";
import {choice, facts, field, fill, h} from "./dom.js";
import {hoursAgo, textInput, timeInput} from "./fields.js";
import {bytes, number, rate} from "./format.js";
import {showGroupsOf} from "./groups.js";
import {showLetters} from "./letters.js";
import {list} from "./list.js";
import {load} from "./load.js";
import {showRecords} from "./records.js";
import {settingsTable} from "./settings.js";
import {isTiered, linkTo, rateMeter, stateOf} from "./topics.js";

const tabs = {records: ["Records", showRecords], letters: ["Dead letters", showLetters], partitions: ["Partitions", showPartitions], groups: ["Groups", showGroupsOf], settings: ["Settings", showSettings]};

// showTopic shows one topic, with tabs for its records, dead letters, partitions, groups and settings.
export function showTopic(place, [name, tab = "records"], signal) {
  const figures = h("div"), content = h("div.dependent"), measure = rateMeter();
  const topic = {}; // The tab sees each refresh.
  let identity, shown = new AbortController();
  const source = load({
    signal, content: figures,
    async request(signal) {
      const loaded = await get("topic", {name}, signal);
      measure([loaded]);
      return loaded;
    },
    draw(loaded) {
      Object.assign(topic, {tieredBytes: undefined}, loaded);
      fill(figures, facts([
        ["State", stateOf(topic)], ["Partitions", number(topic.partitions)], ["Replicas", number(topic.replicas)],
        ...(isTiered(topic) ? [["Local size", bytes(topic.bytes)], ["Tiered size", bytes(topic.tieredBytes)]] : [["Size", bytes(topic.bytes)]]),
        ["Records", number(topic.records)], ["Records per second", rate(topic.rate)],
      ]));
      if (topic.id !== identity) showTab(); // A new topic of the same name has other records.
      identity = topic.id;
    },
  });

  function showTab() {
    shown.abort();
    shown = new AbortController();
    const section = h("section", {"aria-label": tabs[tab]?.[0]});
    fill(content, h("nav.tabs", {"aria-label": "Topic sections"}, Object.entries(tabs).map(([path, [title]]) =>
      h("a", {href: path === "records" ? linkTo(name) : linkTo(name, path), "aria-current": path === tab ? "page" : null}, title))), section);
    tabs[tab]?.[1](section, topic, AbortSignal.any([signal, shown.signal]));
  }

  fill(place, h("p.trail", h("a", {href: "#/topics"}, "Topics")), h("h1.name", name), source.element, content);
}

const nodes = ids => ids.length > 0 ? ids.join(", ") : "none";

function showPartitions(place, topic, signal) {
  fill(place, list({
    signal, path: "partitions", query: {name: topic.name}, key: p => String(p.index),
    filters: [{name: "lacking", label: "Only offline or under-replicated", type: "checkbox"}],
    none: "All partitions have a leader and all their replicas in sync.",
    columns: [
      {name: "Partition", kind: "number.first", cell: p => h("a", {href: `${linkTo(topic.name)}?partition=${p.index}`}, String(p.index))},
      {name: "Leader", kind: "number", sort: "leader", cell: p => p.leader < 0 ? h("span.state.bad", "none") : String(p.leader)},
      {name: "Replicas on nodes", cell: p => nodes(p.replicas)},
      {name: "In sync", kind: "wide", cell: p => p.isr.length < p.replicas.length ? h("span.state.unsure", nodes(p.isr)) : nodes(p.isr)},
      {name: "First offset", kind: "number.wide", cell: p => number(p.start)},
      {name: "End offset", kind: "number.wide", cell: p => number(p.end)},
      {name: "Records", kind: "number.wide", sort: "records", cell: p => number(p.end < 0 ? -1 : p.end - p.start)},
      {name: isTiered(topic) ? "Local size" : "Size", kind: "number", sort: "bytes", cell: p => bytes(p.bytes)},
      ...(isTiered(topic) ? [
        {name: "Tiered size", kind: "number.wide", cell: p => bytes(p.tieredBytes ?? -1)},
        {name: "First local offset", kind: "number.wide", cell: p => number(p.localStart ?? -1)},
      ] : []),
    ],
  }).element);
}

function showSettings(place, topic, signal) {
  const settings = settingsTable({
    signal, only: "Only those set for this topic", isSet: s => s.own,
    async request(signal) {
      const {settings} = await get("topic", {name: topic.name}, signal);
      if (!settings) throw new Problem(`To see the settings, you need the permission DescribeConfigs on topic ${topic.name}.`, 403);
      return settings;
    },
    tools: [changeButton("Add partitions", () => addPartitions(topic)), changeButton("Delete records", () => deleteRecords(topic)),
      changeButton("Delete topic", {title: "Delete topic", request: () => ({kind: "delete topic", name: topic.name}), done: () => { location.hash = "#/topics"; }})],
    tool: s => !s.readOnly && changeButton("Change", () => setting(topic, s)),
  });
  fill(place, settings);
}

function setting(topic, {key, value, doc, own}) {
  const to = h("input", {value, spellcheck: "false"}), reset = h("input", {type: "checkbox", onchange: () => { to.disabled = reset.checked; }});
  return {
    title: key, fields: [doc && h("p.note", doc), field("Value", to), own && field("Reset to the default", reset)],
    request: () => ({kind: "set topic", name: topic.name, settings: {[key]: reset.checked ? null : to.value}}),
  };
}

function addPartitions(topic) {
  const partitions = textInput("partitions", {value: topic.partitions + 1});
  return {title: `Add partitions to ${topic.name}`, fields: [field("Total partitions", partitions)], request: () => ({kind: "add partitions", name: topic.name, partitions: partitions.value})};
}

function deleteRecords(topic) {
  const moment = timeInput("time", hoursAgo(24)), momentField = field(moment.label, moment.input);
  const which = choice({onchange: () => { momentField.hidden = which.value === "all"; }}, [["older", "before a time"], ["all", "all"]]);
  return {
    title: `Delete records of ${topic.name}`, fields: [field("Records", which), momentField],
    request: () => ({kind: "delete records", name: topic.name, ...(which.value === "all" ? {all: true} : {time: moment.read()})}),
  };
}
