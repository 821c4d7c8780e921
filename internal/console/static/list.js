// @ts-check
// A list from the server: its filters, and a table of which only the rows near the viewport are loaded.

import {get} from "./api.js";
import {fill, h} from "./dom.js";
import {markField} from "./fields.js";
import {filterBar} from "./filters.js";
import {load} from "./load.js";
import {table} from "./table.js";

/** Requests start at multiples of this index, so that scrolling does not cause one for every row. */
const stride = 50;

/**
 * @template Row
 * @typedef {object} ListOptions
 * @property {string} path of the API
 * @property {import("./filters.js").Values} [query] further parameters
 * @property {import("./filters.js").Filter[]} [filters]
 * @property {unknown} [tools] buttons to show next to the filters
 * @property {string} none the text for a list that is known to be empty
 * @property {string} [noMatch] the text if it is empty with filters
 * @property {(rows: Row[]) => void} [annotate] adds values to the rows of each response
 * @property {number} [everyMs]
 */

/**
 * @template Row
 * @param {ListOptions<Row> & import("./table.js").TableOptions<Row>} options
 * @returns {{element: HTMLElement, filters: () => import("./filters.js").Values}}
 */
export function list({path, query, filters = [], tools, none, noMatch = none, annotate, everyMs, ...options}) {
  let order = {sort: "", down: false};
  let part = {from: 0, count: 4 * stride};
  const bar = filterBar(filters, () => restart(), tools);
  const rows = table({
    ...options,
    sorted(sort, down) {
      order = {sort, down};
      restart();
    },
    scrolled(first, last) {
      if (first >= part.from && last <= part.from + part.count) return;
      const from = Math.max(Math.floor(first / stride) - 1, 0) * stride;
      part = {from, count: Math.max(last - from + stride, 4 * stride)};
      source.refresh();
    },
  });
  const missing = h("div", {role: "status"});
  const empty = h("p.note.empty", {role: "status"});
  const source = load({
    signal: options.signal,
    everyMs,
    content: [missing, rows.element, empty],
    async request(signal) {
      const {from} = part;
      /** @type {{rows: Row[], total: number, missing?: string}} */
      const page = await get(path, {...query, ...bar.values(), ...order, ...part}, signal);
      annotate?.(page.rows);
      return {...page, from};
    },
    draw(page) {
      const isFiltered = filters.some(filter => !filter.hidesNothing && filter.name in bar.values());
      fill(missing, page.missing && h("p.warning", page.missing));
      fill(empty, page.total === 0 && !page.missing && (isFiltered ? noMatch : none));
      rows.set(page.rows, page.total, page.from);
    },
    settled: error => markField(bar.element, error),
  });

  function restart() {
    part = {...part, from: 0};
    source.reload();
  }

  return {element: h("div", bar.element, source.element), filters: bar.values};
}
