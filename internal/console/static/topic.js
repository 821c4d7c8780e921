import {get} from "./api.js";
import {changeButton} from "./change.js";
import {choice, facts, field, fill, h} from "./dom.js";
import {hoursAgo, textInput, timeInput} from "./fields.js";
import {bytes, number, rate} from "./format.js";
import {showGroupsOf} from "./groups.js";
import {showLetters} from "./letters.js";
import {showRecords} from "./records.js";
import {settingsTable} from "./settings.js";
import {table} from "./table.js";
import {every, growth, isTiered, linkTo, stateOf} from "./topics.js";

const tabs = {records: ["Records", showRecords], letters: ["Dead letters", showLetters], partitions: ["Partitions", showPartitions], groups: ["Groups", showGroupsOf], settings: ["Settings", showSettings]};

// showTopic shows one topic, with tabs for its records, dead letters, partitions, groups and settings.
export async function showTopic(place, [name, tab = "records"], signal, parameters, session) {
  const figures = h("div"), content = h("section", {"aria-label": tabs[tab]?.[0]});
  fill(place,
    h("p.trail", h("a", {href: "#/topics"}, "Topics")), h("h1.name", name), figures,
    h("nav.tabs", {"aria-label": "Topic sections"}, Object.entries(tabs).map(([path, [title]]) =>
      h("a", {href: path === "records" ? linkTo(name) : linkTo(name, path), "aria-current": path === tab ? "page" : null}, title))),
    content);
  let last, topic;
  const refresh = async () => {
    topic = await get("topic", {name}, signal);
    const now = Date.now(), produceRate = growth(topic, last && {row: last.topic, ms: now - last.at});
    last = {topic, at: now};
    fill(figures, facts([
      ["State", stateOf(topic)], ["Partitions", number(topic.partitions)], ["Replicas", number(topic.replicas)],
      ...(isTiered(topic) ? [["Local size", bytes(topic.bytes)], ["Tiered size", bytes(topic.tieredBytes)]] : [["Size", bytes(topic.bytes)]]),
      ["Records", number(topic.records)], ["Records per second", rate(produceRate)],
    ]));
  };
  try {
    await refresh();
  } catch (e) {
    if (e.name !== "AbortError") fill(content, h("p.problem", {role: "alert"}, e.message));
    return;
  }
  tabs[tab]?.[1](content, topic, signal, parameters, session);
  every(5000, () => refresh().catch(() => {}), signal); // On failure, keep the old data.
}

const nodes = ids => ids.length > 0 ? ids.join(", ") : "none";

function showPartitions(place, topic, signal) {
  const lacking = h("input", {type: "checkbox", onchange: () => list.reload()});
  const list = table({
    signal, key: p => p.index, empty: "All partitions have a leader and all their replicas in sync.",
    load: part => get("partitions", {...part, name: topic.name, lacking: lacking.checked}, signal),
    columns: [
      {name: "Partition", kind: "number.first", cell: p => h("a", {href: `${linkTo(topic.name)}?partition=${p.index}`}, String(p.index))},
      {name: "Leader", kind: "number", sort: "leader", cell: p => p.leader < 0 ? h("span.state.bad", "none") : String(p.leader)},
      {name: "Replicas on nodes", cell: p => nodes(p.replicas)},
      {name: "In sync", kind: "wide", cell: p => p.isr.length < p.replicas.length ? h("span.state.unsure", nodes(p.isr)) : nodes(p.isr)},
      {name: "First offset", kind: "number.wide", cell: p => number(p.start)},
      {name: "End offset", kind: "number.wide", cell: p => number(p.end)},
      {name: "Records", kind: "number", sort: "records", cell: p => number(p.end < 0 ? -1 : p.end - p.start)},
      {name: isTiered(topic) ? "Local size" : "Size", kind: "number", sort: "bytes", cell: p => bytes(p.bytes)},
      ...(isTiered(topic) ? [
        {name: "Tiered size", kind: "number.wide", cell: p => bytes(p.tieredBytes ?? -1)},
        {name: "First local offset", kind: "number.wide", cell: p => number(p.localStart ?? -1)},
      ] : []),
    ],
  });
  fill(place, h("form.bar", field("Only offline or under-replicated", lacking)), list.element);
  list.reload();
  every(5000, () => list.refresh(), signal);
}

function showSettings(place, topic) {
  const reload = () => get("topic", {name: topic.name}).then(now => showSettings(place, now));
  const tools = h("div.bar.end", changeButton("Add partitions", () => addPartitions(topic, reload)), changeButton("Delete records", () => deleteRecords(topic, reload)),
    changeButton("Delete topic", {title: "Delete topic", request: () => ({kind: "delete topic", name: topic.name}), done: () => { location.hash = "#/topics"; }}));
  if (!topic.settings) return fill(place, tools, h("p.note", "You may not see the settings of this topic."));
  fill(place, settingsTable(topic.settings, "Only those set for this topic", s => s.own, tools, s => !s.readOnly && changeButton("Change", () => setting(topic, s, reload))));
}

function setting(topic, {key, value, doc, own}, done) {
  const to = h("input", {value, spellcheck: "false"}), reset = h("input", {type: "checkbox", onchange: () => { to.disabled = reset.checked; }});
  return {
    title: key, done, fields: [doc && h("p.note", doc), field("Value", to), own && field("Reset to the default", reset)],
    request: () => ({kind: "set topic", name: topic.name, settings: {[key]: reset.checked ? null : to.value}}),
  };
}

function addPartitions(topic, done) {
  const partitions = textInput("partitions", {value: topic.partitions + 1});
  return {title: `Add partitions to ${topic.name}`, done, fields: [field("Total partitions", partitions)], request: () => ({kind: "add partitions", name: topic.name, partitions: partitions.value})};
}

function deleteRecords(topic, done) {
  const moment = timeInput("time", hoursAgo(24)), momentField = field(moment.label, moment.input);
  const which = choice({onchange: () => { momentField.hidden = which.value === "all"; }}, [["older", "before a time"], ["all", "all"]]);
  return {
    title: `Delete records of ${topic.name}`, done, fields: [field("Records", which), momentField],
    request: () => ({kind: "delete records", name: topic.name, ...(which.value === "all" ? {all: true} : {time: moment.read()})}),
  };
}
