// The records of a topic as dead letters, which can be selected and sent back.

import {get} from "./api.js";
import {changeButton} from "./change.js";
import {fill, h} from "./dom.js";
import {filterBar, searchFilter} from "./filters.js";
import {count, exactTime, time} from "./format.js";
import {load} from "./load.js";
import {textOf} from "./records.js";
import {table} from "./table.js";
import {linkTo} from "./topics.js";

const colours = {ready: "good", unsendable: "bad"};
const placeOf = ({partition, offset}) => `${partition}:${offset}`;
const recordLink = (topic, {partition, offset}, text) => h("a", {href: `${linkTo(topic)}?from=offset&partition=${partition}&offset=${offset}`, title: text}, text);

export function showLetters(place, topic, signal) {
  let page = {rows: []}, selected = new Set(), from = {};
  const turnTo = place => {
    from = place;
    source.reload();
  };
  const bar = filterBar([searchFilter("Text"), {name: "sent", label: "Also those already sent", type: "checkbox"}], () => turnTo({}));
  const status = h("output"), more = h("button", {type: "button", onclick: () => turnTo(page.next)}, "Next page");
  const send = changeButton("Send back", () => ({
    title: "Send back dead letters", done: () => turnTo({}),
    request: () => ({kind: "send letters", topic: topic.name, letters: [...selected].map(({partition, offset}) => ({partition, offset}))}),
  }));
  const box = l => h("input", {type: "checkbox", "aria-label": `Select letter ${placeOf(l)}`, checked: selected.has(l), disabled: l.state !== "ready", onchange: () => {
    if (!selected.delete(l)) selected.add(l);
    send.disabled = selected.size === 0;
  }});
  const list = table({
    signal, key: placeOf,
    columns: [
      {name: "", kind: "box", cell: box},
      {name: "Letter", kind: "short", cell: l => recordLink(topic.name, l, placeOf(l))},
      {name: "Time", kind: "when.wide", cell: l => h("time", {title: exactTime(l.timestamp)}, time(l.timestamp))},
      {name: "State", kind: "broad", cell: l => h(`span.state.${colours[l.state] ?? "soft"}`, l.state)},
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

  const source = load({
    signal, everyMs: 0, isSlow: true, // It reads the whole topic, and a refresh would clear the selection.
    request: signal => get("letters", {topic: topic.name, ...bar.values(), ...from}, signal),
    content: [h("p.progress", status, h("button.end", {type: "button", onclick: () => select(page.rows.filter(l => l.state === "ready"))}, "Select all"), send), list.element, more],
    draw(loaded) {
      page = loaded;
      status.textContent = page.rows.length > 0 && !page.rows.some(l => l.source)
        ? "These records have no dead-letter headers of share groups, Kafka Connect, Kafka Streams or Spring Kafka."
        : `${count(page.rows.length, bar.values().search ? "matching letter" : "letter")}${page.next ? " on this page" : ""}. ${page.warning ?? ""}`;
      more.hidden = !page.next;
      select([]);
    },
  });
  fill(place, bar.element, source.element);
}
