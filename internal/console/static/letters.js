// The records of a topic as dead letters, which can be selected and sent back.

import {get} from "./api.js";
import {changeButton} from "./change.js";
import {field, fill, h} from "./dom.js";
import {count, exactTime, time} from "./format.js";
import {textOf} from "./records.js";
import {table} from "./table.js";
import {linkTo} from "./topics.js";

const colours = {ready: "good", unsendable: "bad"};
const placeOf = ({partition, offset}) => `${partition}:${offset}`;
const recordLink = (topic, {partition, offset}, text) => h("a", {href: `${linkTo(topic)}?from=offset&partition=${partition}&offset=${offset}`, title: text}, text);

export function showLetters(place, topic, signal) {
  let page = {rows: []}, selected = new Set(), turn = 0;
  const search = h("input", {type: "search", placeholder: "Text  ( / )"}), sent = h("input", {type: "checkbox", onchange: () => load()});
  const status = h("output"), more = h("button", {type: "button", hidden: true, onclick: () => load(page.next)}, "Next page");
  const send = changeButton("Send back", () => ({
    title: "Send back dead letters", done: load,
    request: () => ({kind: "send letters", topic: topic.name, letters: [...selected].map(({partition, offset}) => ({partition, offset}))}),
  }));
  const box = l => h("input", {type: "checkbox", "aria-label": `Select letter ${placeOf(l)}`, checked: selected.has(l), disabled: l.state !== "ready", onchange: () => {
    if (!selected.delete(l)) selected.add(l);
    send.disabled = selected.size === 0;
  }});
  const list = table({
    signal, key: placeOf,
    columns: [
      {name: "Letter", kind: "when", cell: l => [box(l), " ", recordLink(topic.name, l, placeOf(l))]},
      {name: "Time", kind: "when.wide", cell: l => h("time", {title: exactTime(l.timestamp)}, time(l.timestamp))},
      {name: "State", kind: "when", cell: l => h(`span.state.${colours[l.state] ?? "soft"}`, l.state)},
      {name: "Source", kind: "name.wide", cell: l => l.source && recordLink(l.source.topic, l.source, `${l.source.topic}:${placeOf(l.source)}`)},
      {name: "Group", kind: "when.wide", cell: l => h("bdi", {title: l.group}, l.group)},
      {name: "Key", kind: "when.wide", cell: l => textOf(l.key)},
      {name: "Value", kind: "main", cell: l => l.state === "unsendable" ? h("span.note", {title: l.note}, l.note) : textOf(l.value)},
      {name: "Error", kind: "main.wide", cell: l => h("bdi", {title: l.message}, l.message)},
    ],
  });

  function select(letters) {
    selected = new Set(letters);
    send.disabled = selected.size === 0;
    list.set(page.rows);
  }

  function show(loaded, text) {
    page = loaded;
    status.textContent = text;
    more.hidden = !page.next;
    select([]);
  }

  async function load(from = {}) {
    const mine = ++turn;
    show({rows: []}, "Reading");
    try {
      const loaded = await get("letters", {topic: topic.name, search: search.value, sent: sent.checked, ...from}, signal);
      if (mine !== turn) return;
      if (loaded.rows.length > 0 && !loaded.rows.some(l => l.source)) show(loaded, "These records have no dead-letter headers of share groups, Kafka Connect, Kafka Streams or Spring Kafka.");
      else show(loaded, `${count(loaded.rows.length, "letter")}${loaded.next ? " on this page" : ""}. ${loaded.warning ?? ""}`);
    } catch (e) {
      if (mine === turn) status.textContent = e.message;
    }
  }

  fill(place,
    h("form.bar.search", {onsubmit: event => { event.preventDefault(); load(); }}, search, h("button.primary", "Search"), field("Also those already sent", sent)),
    h("p.progress", status, h("button.end", {type: "button", onclick: () => select(page.rows.filter(l => l.state === "ready"))}, "Select all"), send), list.element, more);
  load();
}
