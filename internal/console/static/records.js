// The record browser: it pages through a topic from any position, searches it, or follows new
// records.

import {get, lines} from "./api.js";
import {choice, copyButton, field, fill, h} from "./dom.js";
import {hoursAgo, markField, textInput, timeInput} from "./fields.js";
import {bytes, count, exactTime, number, time} from "./format.js";
import {produce} from "./produce.js";
import {table} from "./table.js";

const pageSize = 100; // records per search request
const liveMax = 2000; // records kept in the live view

const hasSchema = ({schema, guid}) => Boolean(schema || guid);
const isJSON = shown => shown.kind === "json" || hasSchema(shown);

// mayBeRightToLeft matches the Unicode blocks of right-to-left scripts, and the controls that change the direction.
const mayBeRightToLeft = /[\u0590-\u08ff\u200f\u202b\u202e\u2067\ufb1d-\ufdff\ufe70-\ufefc\u{10800}-\u{10fff}\u{1e800}-\u{1efff}]/u;

// textOf renders a key or value on one line.
export function textOf(shown) {
  const {kind, text, cut} = shown;
  if (kind === "null") return h("span.note", "null");
  if (text === "") return h("span.note", "empty");
  if (isJSON(shown) && mayBeRightToLeft.test(text)) return h("bdi", {dir: "ltr"}, coloured(text, false), cut && "…");
  return h("bdi", {class: kind === "hex" ? "hex" : null}, cut ? text + "…" : text);
}

export function showRecords(place, topic, signal, parameters, session) {
  const given = name => parameters.get(name) ?? "";
  const from = choice({onchange: adapt}, [["newest", "Newest first"], ["oldest", "Oldest first"], ["offset", "From an offset"], ["time", "From a time"], ["live", "Live"]], given("from") || "newest");
  const offset = textInput("offset", {value: given("offset")}), moment = timeInput("time", given("time") || hoursAgo(1));
  const partition = textInput("partition", {class: "short", placeholder: "all", value: given("partition"), title: "A partition, or several: 0, 3, 7"});
  const how = choice({onchange: adapt}, [["text", "text"], ["field", "field"]], given("field") ? "field" : "text");
  const where = choice({}, [["", "everything"], ["key", "key"], ["value", "value"], ["headers", "headers"]], given("in"));
  const text = h("input", {type: "search", placeholder: "Text  ( / )", value: given("text") || given("field")});
  const equals = h("input", {placeholder: "value", value: given("equals")});
  const go = h("button.primary", "Search"), stop = h("button", {type: "button", hidden: true, onclick: () => end()}, "Stop");
  const more = h("button", {type: "button", hidden: true, onclick: () => run(next)}, "More records");
  const bar = h("progress", {hidden: true}), status = h("output");
  const exportLink = h("a.button.end", {download: "", title: "Download all records that this search finds, as JSON Lines"}, "Export");
  const detail = h("aside.detail", {hidden: true, "aria-label": "Record"});
  const offsetField = field("Offset", offset), momentField = field(moment.label, moment.input), equalsField = field("=", equals);
  let rows = [], next, search = new AbortController(), began, undecoded, problem;

  const list = table({
    signal, key: r => `${r.partition}-${r.offset}`, open: r => open(r), empty: "",
    columns: [
      {name: "Time", kind: "when", cell: r => h("time", {title: exactTime(r.time)}, time(r.time))},
      {name: "Partition", kind: "number.wide", cell: r => String(r.partition)},
      {name: "Offset", kind: "number", cell: r => number(r.offset)},
      {name: "Key", kind: "name", cell: r => textOf(r.key)},
      {name: "Value", kind: "main", cell: r => r.transaction ? h("span", h("span.state.bad", {title: outcomes[r.transaction]}, r.transaction), " ", textOf(r.value)) : textOf(r.value)},
      {name: "Size", kind: "number.wide", cell: r => bytes(r.value.bytes)},
    ],
  });

  // adapt shows the inputs that apply to the selected options.
  function adapt() {
    offsetField.hidden = from.value !== "offset";
    momentField.hidden = from.value !== "time";
    equalsField.hidden = how.value !== "field";
    text.placeholder = how.value === "field" ? "customer.city" : "Text  ( / )";
  }

  // searchRequest returns the search that the form describes.
  function searchRequest() {
    const byField = how.value === "field" && text.value !== "";
    return {
      topic: topic.name, partitions: partition.value, from: from.value, offset: offset.value, time: moment.read(), limit: pageSize,
      filter: byField ? {field: text.value, equals: equals.value, in: where.value} : {text: text.value, in: where.value},
    };
  }

  // updateURL stores the search in the URL, so that it can be shared.
  function updateURL() {
    const values = {from: from.value === "newest" ? "" : from.value, partition: partition.value, in: where.value};
    if (from.value === "offset") values.offset = offset.value;
    if (from.value === "time") values.time = moment.read();
    values[how.value] = text.value;
    if (how.value === "field") values.equals = equals.value;
    const query = new URLSearchParams(Object.entries(values).filter(([, value]) => value !== ""));
    history.replaceState(null, "", `${location.hash.split("?")[0]}${query.size > 0 ? `?${query}` : ""}`);
  }

  function end() {
    search.abort();
    stop.hidden = bar.hidden = true;
  }

  async function run(on = undefined) {
    end();
    const mine = search = new AbortController();
    signal.addEventListener("abort", () => mine.abort(), {signal: mine.signal});
    if (!on) {
      rows = [];
      undecoded = 0;
      problem = undefined;
      list.set(rows);
      close();
    }
    markField(place);
    const wanted = searchRequest(), live = wanted.from === "live";
    exportLink.href = `api/export?${new URLSearchParams({search: JSON.stringify(wanted)})}`;
    exportLink.style.visibility = live ? "hidden" : "";
    next = undefined;
    more.hidden = true;
    stop.hidden = false;
    bar.hidden = live;
    bar.removeAttribute("value");
    began = Date.now();
    let progress, skipped = 0;
    const undecodedBefore = undecoded;
    const showStatus = ended => {
      const found = count(rows.length, "record");
      if (live) status.textContent = ended ? `${found} received` : `Waiting for new records. ${found} so far${skipped > 0 ? `, and ${number(skipped)} too fast to show` : ""}`;
      else if (!progress || wanted.filter.text === "" && ended) status.textContent = ended ? found : "Reading";
      else status.textContent = `${found} found in ${number(progress.read)} of ${number(progress.of)}, ${bytes(progress.bytes)} read`;
      if (progress?.omitted) status.textContent += `; left out: ${count(progress.omitted, "record")} in batches too large for the console`;
      if (undecoded > 0) status.textContent += `; ${count(undecoded, "record")} not decoded, and searched only as bytes (${problem})`;
    };
    // offerMore shows the button for more records if any are left, and reports whether it did.
    const offerMore = () => {
      more.hidden = Object.keys(next?.left ?? {}).length === 0;
      more.textContent = wanted.from === "newest" ? "Older records" : "Newer records";
      return !more.hidden;
    };
    showStatus(false);
    try {
      for await (const line of lines("records", {...wanted, next: on}, mine.signal)) {
        if (line.error) throw new Error(line.error);
        if (line.rows && live) rows = [...line.rows.reverse(), ...rows].slice(0, liveMax);
        else if (line.rows) rows = rows.concat(line.rows);
        if (line.rows) list.set(rows);
        if (line.skipped) skipped += line.skipped;
        if (line.next) next = line.next;
        if (line.progress) {
          progress = line.progress;
          undecoded = undecodedBefore + (progress.undecoded ?? 0);
          problem ??= progress.problem;
          if (progress.of > 0) { bar.max = progress.of; bar.value = progress.read; }
        }
        showStatus(false);
      }
      showStatus(true);
      if (!offerMore() && !live) status.textContent += rows.length === 0 ? "." : ". No more records.";
    } catch (e) {
      if (mine !== search) return;
      if (e.name === "AbortError") { showStatus(true); offerMore(); }
      else status.textContent = e.message;
      markField(place, e);
    }
    if (mine === search) stop.hidden = bar.hidden = true;
  }

  function close() {
    if (detail.hidden) return;
    detail.hidden = true;
    place.classList.remove("split");
    list.deselect();
  }

  async function open(row) {
    const link = part => `api/data?${new URLSearchParams({topic: topic.name, partition: row.partition, offset: row.offset, part})}`;
    detail.hidden = false;
    place.classList.add("split");
    const around = content => fill(detail,
      h("header", h("h2", `Partition ${row.partition}, offset ${number(row.offset)}`),
        h("button", {type: "button", "aria-label": "Previous record", onclick: () => list.step(-1)}, "↑"), h("button", {type: "button", "aria-label": "Next record", onclick: () => list.step(1)}, "↓"),
        h("button", {type: "button", onclick: close}, "Close")),
      h("p.note", h("time", time(row.time)), ` · ${exactTime(row.time)}`), row.transaction && h("p.warning", outcomes[row.transaction]), content);
    around(h("p.note", "Reading"));
    try {
      const record = await get("record", {topic: topic.name, partition: row.partition, offset: row.offset}, signal);
      around([
        data("Key", record.key, link("key")), data("Value", record.value, link("value")),
        h("p.bar", !record.headersCut && h("button", {type: "button", onclick: () => produce(topic.name, session, () => run(), record)}, "Produce one like this")),
        record.headers && h("section", h("h3", "Headers"), h("table", record.headers.map(each => h("tr", h("th", {scope: "row"}, textOf(each.name)), h("td", textOf(each.value)))))),
      ]);
    } catch (e) {
      if (e.name !== "AbortError") around(h("p.problem", {role: "alert"}, e.message));
    }
  }

  place.addEventListener("keydown", event => { if (event.key === "Escape" && !detail.hidden) close(); }, {signal});
  adapt();
  fill(place,
    h("form.bar.search", {onsubmit: event => { event.preventDefault(); updateURL(); run(); }},
      field("Show", from), offsetField, momentField, field("Partition", partition), field("Find", how), field("in", where), text, equalsField, go, stop),
    h("p.progress", bar, status, exportLink, h("button", {type: "button", onclick: () => produce(topic.name, session, () => run())}, "Produce a record")), h("div.columns", h("div.list", list.element, more), detail));
  run();
}

const outcomes = {
  aborted: "Its transaction was aborted. Consumers with read_committed skip this record.",
  pending: "Its transaction, or an earlier one, was still open when this record was read. It may be aborted.",
};

const kinds = {null: "null", text: "text", json: "JSON", hex: "binary"};

// data renders a key or value as a block.
function data(name, shown, link) {
  const {kind, text, bytes: size, cut, schema, guid, message, problem} = shown;
  const title = hasSchema(shown) ? `${kind}${message ? ` ${message}` : ""}, schema ${schema ?? guid}` : kinds[kind];
  const colours = text.length < 200_000;
  const content = isJSON(shown) && (colours || mayBeRightToLeft.test(text)) ? coloured(text, colours) : text;
  return h("section",
    h("h3", name, " ", h("span.note", `${title}${kind === "null" ? "" : `, ${bytes(size)}`}`),
      kind !== "null" && h("span.tools", copyButton(() => shown.source ?? text), h("a.button", {href: link, download: ""}, "Download"))),
    problem && h("p.warning", `Not decoded: ${problem}.`),
    kind !== "null" && h(kind === "text" ? "pre.prose" : "pre", {dir: "ltr", tabindex: "0"}, content),
    cut && h("p.note", "Truncated. Download it to get the complete data."));
}

// A string may lack its closing quote, if the text was truncated.
const tokens = /"((?:[^"\\]|\\.)*)("?)(\s*:)?|\b(?:true|false|null)\b|-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?/g;

// coloured marks up JSON, optionally with colours. Each right-to-left string is isolated: the browser
// would otherwise reverse the order of neighbouring names, values and punctuation.
function coloured(text, colours) {
  const all = document.createDocumentFragment();
  let last = 0;
  for (const match of text.matchAll(tokens)) {
    const [token, string, quote, colon] = match, isolated = mayBeRightToLeft.test(token);
    if (!colours && !isolated) continue;
    const content = isolated ? ['"', h("bdi", string), quote] : token.slice(0, token.length - (colon?.length ?? 0));
    const what = !colours ? "span" : colon ? "span.json-name" : string !== undefined ? "span.json-text" : "span.json-value";
    all.append(text.slice(last, match.index), h(what, content), colon ?? "");
    last = match.index + token.length;
  }
  all.append(text.slice(last));
  return all;
}
