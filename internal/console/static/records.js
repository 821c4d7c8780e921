// The record browser: it pages through a topic from any position, searches it, or follows new
// records.

import {get} from "./api.js";
import {copyButton, fill, h, showError} from "./dom.js";
import {markField} from "./fields.js";
import {storeInURL, valuesInURL} from "./filters.js";
import {bytes, exactTime, number, time} from "./format.js";
import {load, redraw} from "./load.js";
import {produce} from "./produce.js";
import {Search, searchForm} from "./search.js";
import {table} from "./table.js";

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

export function showRecords(place, topic, signal) {
  const form = searchForm(valuesInURL());
  const stop = h("button", {type: "button", onclick: () => reading.abort()}, "Stop");
  const more = h("button", {type: "button", onclick: read});
  const bar = h("progress"), status = h("output"), problem = h("p.problem", {role: "alert"});
  const exportLink = h("a.button.end", {download: "", title: "Download all records that this search finds, as JSON Lines"}, "Export");
  const detail = h("aside.detail", {hidden: true, "aria-label": "Record"});
  let search, drawnRows, reading = new AbortController(), opened = new AbortController();

  const list = table({
    signal, key: r => `${r.partition}-${r.offset}`, open,
    columns: [
      {name: "Time", kind: "when.roomy", cell: r => h("time", {title: exactTime(r.time)}, time(r.time))},
      {name: "Partition", kind: "number.wide", cell: r => String(r.partition)},
      {name: "Offset", kind: "number", cell: r => number(r.offset)},
      {name: "Key", kind: "name.line", cell: r => textOf(r.key)},
      {name: "Value", kind: "main.line", cell: r => r.transaction ? h("span", h("span.state.bad", {title: outcomes[r.transaction]}, r.transaction), " ", textOf(r.value)) : textOf(r.value)},
      {name: "Size", kind: "number.wide", cell: r => bytes(r.value.bytes)},
    ],
  });

  function draw(isRunning, error) {
    const {rows, progress, isLive} = search;
    if (rows !== drawnRows) list.set(drawnRows = rows);
    showError(problem, error);
    markField(place, error);
    status.textContent = error?.status === 400 ? "" : error ? `Incomplete. ${search.describe(false)}` : search.describe(isRunning);
    stop.hidden = !isRunning;
    bar.hidden = !isRunning || isLive;
    if (progress?.of > 0) Object.assign(bar, {max: progress.of, value: progress.read});
    else bar.removeAttribute("value");
    more.hidden = isRunning || !search.hasMore;
    more.textContent = search.request.from === "newest" ? "Older records" : "Newer records";
    exportLink.href = search.exportURL;
    exportLink.style.visibility = isLive || error ? "hidden" : "";
  }

  async function read() {
    reading.abort();
    const mine = reading = new AbortController();
    draw(true);
    const error = await search.read(AbortSignal.any([signal, mine.signal]), () => draw(true)).catch(e => e);
    if (mine === reading) draw(false, mine.signal.aborted ? undefined : error);
  }

  // restart runs the search that is in the URL from its start.
  function restart() {
    close();
    search = new Search(topic.name, valuesInURL());
    read();
  }

  const produceButton = (text, like) => h("button", {type: "button", onclick: () => produce(topic, () => search.isLive || restart(), like)}, text);

  function close() {
    opened.abort();
    if (detail.hidden) return;
    detail.hidden = true;
    place.classList.remove("split");
    list.deselect();
  }

  function open(row) {
    opened.abort();
    opened = new AbortController();
    const query = {topic: topic.name, partition: row.partition, offset: row.offset}, content = h("div");
    const link = part => `api/data?${new URLSearchParams({...query, part})}`;
    const source = load({
      signal: AbortSignal.any([signal, opened.signal]), everyMs: 0, content, request: signal => get("record", query, signal),
      draw: record => fill(content,
        data("Key", record.key, link("key")), data("Value", record.value, link("value")),
        h("p.bar", !record.headersCut && produceButton("Produce one like this", record)),
        record.headers && h("section", h("h3", "Headers"), h("table", record.headers.map(each => h("tr", h("th", {scope: "row"}, textOf(each.name)), h("td", textOf(each.value))))))),
    });
    detail.hidden = false;
    place.classList.add("split");
    redraw(detail, () => fill(detail,
      h("header", h("h2", `Partition ${row.partition}, offset ${number(row.offset)}`),
        h("button", {type: "button", "aria-label": "Previous record", onclick: () => list.step(-1)}, "↑"), h("button", {type: "button", "aria-label": "Next record", onclick: () => list.step(1)}, "↓"),
        h("button", {type: "button", onclick: close}, "Close")),
      h("p.note", h("time", time(row.time)), ` · ${exactTime(row.time)}`), row.transaction && h("p.warning", outcomes[row.transaction]), source.element));
  }

  place.addEventListener("keydown", event => { if (event.key === "Escape") close(); }, {signal});
  fill(place,
    h("form.bar.search", {onsubmit: event => { event.preventDefault(); storeInURL(form.read()); restart(); }}, form.fields, h("button.primary", "Search"), stop),
    problem, h("p.progress", bar, status, exportLink, produceButton("Produce a record")), h("div.columns", h("div.list", list.element, more), detail));
  restart();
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
