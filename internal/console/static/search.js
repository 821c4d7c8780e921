// @ts-check
// A search for records. It is one value, which the URL holds: the list, its further pages and the
// export all use that value, whatever has been typed into the form since.

import {lines, Problem} from "./api.js";
import {choice, field} from "./dom.js";
import {hoursAgo, textInput, timeInput} from "./fields.js";
import {bytes, count, number} from "./format.js";

const pageSize = 100;

/** The number of records that the live view keeps. */
const liveMax = 2000;

/** @typedef {import("./filters.js").Values} Values */
/** @typedef {{read: number, of: number, bytes: number, omitted?: number, undecoded?: number, problem?: string}} Progress */

/**
 * searchForm returns the fields for a search, and a function that reads them.
 * @param {Values} initial
 * @returns {{fields: HTMLElement[], read: () => Values}}
 */
export function searchForm(initial) {
  const starts = {
    "": "Newest first",
    oldest: "Oldest first",
    offset: "From an offset",
    time: "From a time",
    live: "Live",
  };
  const parts = {"": "everything", key: "key", value: "value", headers: "headers"};
  const from = choice({onchange: changeStart}, Object.entries(starts), initial.from);
  const offset = textInput("offset", {value: initial.offset});
  const time = timeInput("time", initial.time ?? hoursAgo(1));
  const partition = textInput("partition", {class: "short", placeholder: "all", value: initial.partition});
  const how = choice({onchange: adapt}, Object.entries({text: "text", field: "field"}), initial.field && "field");
  const where = choice({}, Object.entries(parts), initial.in);
  const find = textInput("find", {type: "search", "aria-label": "What to find", value: initial.field ?? initial.text});
  const equals = textInput("equals", {placeholder: "value", value: initial.equals});
  const offsetField = field("Offset", offset);
  const timeField = field(time.label, time.input);
  const equalsField = field("=", equals);

  function adapt() {
    offsetField.hidden = from.value !== "offset";
    timeField.hidden = from.value !== "time";
    equalsField.hidden = how.value !== "field";
    find.placeholder = how.value === "field" ? "customer.city" : "Text  ( / )";
  }

  // The page must not show "Live" above a list that does not follow the topic.
  function changeStart() {
    adapt();
    if (from.value === "live") from.form?.requestSubmit();
  }

  adapt();
  const start = [field("Show", from), offsetField, timeField, field("Partitions", partition)];
  return {
    fields: [...start, field("Find", how), field("in", where), find, equalsField],
    read: () => ({
      from: from.value,
      offset: offsetField.hidden ? "" : offset.value,
      time: timeField.hidden ? "" : time.read(),
      partition: partition.value,
      in: where.value,
      [how.value]: find.value,
      equals: equalsField.hidden ? "" : equals.value,
    }),
  };
}

/** Search holds what a search has found so far, over all its pages. */
export class Search {
  /** @type {object[]} */
  rows = [];
  found = 0;
  /** The number of live matches that arrived too fast to show. */
  skipped = 0;
  /** @type {Required<Progress> | undefined} */
  progress;
  /** @type {{left: object} | undefined} the position from which the next page is read */
  #next;

  /**
   * @param {string} topic
   * @param {Values} values
   */
  constructor(topic, {from, offset, time, partition, in: part, text, field, equals}) {
    const filter = {in: part, text, field, equals};
    this.request = {topic, partitions: partition, from: from || "newest", offset, time, filter, limit: pageSize};
    this.isLive = from === "live";
    this.isFiltered = Boolean(text || field);
  }

  get exportURL() {
    return `api/export?${new URLSearchParams({search: JSON.stringify(this.request)})}`;
  }

  get hasMore() {
    return Object.keys(this.#next?.left ?? {}).length > 0;
  }

  /**
   * read reads the next page, or follows the topic.
   * @param {AbortSignal} signal
   * @param {() => void} changed is called after each part of the response
   */
  async read(signal, changed) {
    const before = this.progress;
    const next = this.#next;
    this.#next = undefined;
    for await (const line of lines("records", {...this.request, next}, signal)) {
      if (line.error) throw new Problem(line.error, 0);
      if (line.rows) {
        this.found += line.rows.length;
        this.rows = this.isLive
          ? [...line.rows.reverse(), ...this.rows].slice(0, liveMax)
          : this.rows.concat(line.rows);
      }
      if (line.progress) this.progress = continued(before, line.progress);
      this.skipped += line.skipped ?? 0;
      this.#next = line.next ?? this.#next;
      changed();
    }
  }

  /**
   * describe returns the counts as text.
   * @param {boolean} isRunning
   */
  describe(isRunning) {
    const {progress} = this;
    if (!progress && this.found === 0) return isRunning ? "Reading" : "Stopped";
    let text = count(this.found, "record");
    if (this.isLive) {
      text = isRunning ? `Waiting for new records. ${text} so far` : `Stopped after ${text}`;
      if (this.skipped > 0) text += `, and ${number(this.skipped)} too fast to show`;
      if (this.found > liveMax) text += `; the list keeps the last ${number(liveMax)}`;
    } else if (progress && this.isFiltered) {
      text += ` found in ${number(progress.read)} of ${number(progress.of)}, ${bytes(progress.bytes)} read`;
    }
    if (progress?.omitted) {
      text += `; left out: ${count(progress.omitted, "record")} in batches too large for the console`;
    }
    if (progress?.undecoded) {
      text += `; ${count(progress.undecoded, "record")} not decoded, and searched only as bytes (${progress.problem})`;
    }
    return this.#next && !this.hasMore && !isRunning ? `${text}. No more records.` : text;
  }
}

/**
 * continued adds the progress of a page to that of the earlier ones.
 * @param {Required<Progress> | undefined} before
 * @param {Progress} page
 * @returns {Required<Progress>}
 */
function continued(before, page) {
  const of = before?.of ?? page.of;
  return {
    of,
    read: of - page.of + page.read, // page.of counts only what the earlier pages have left
    bytes: (before?.bytes ?? 0) + page.bytes,
    omitted: (before?.omitted ?? 0) + (page.omitted ?? 0),
    undecoded: (before?.undecoded ?? 0) + (page.undecoded ?? 0),
    problem: before?.problem || (page.problem ?? ""),
  };
}
