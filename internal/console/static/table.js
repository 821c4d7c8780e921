// @ts-check
// Virtualized tables for long lists. Only the rows in and near the viewport are rendered. All rows
// have the same height, so a cell may be cut off. Each row therefore opens, and shows its values in full.

import {fill, h} from "./dom.js";
import {redraw} from "./load.js";

/** The number of rows that are rendered on each side of the viewport. */
const margin = 12;

/** @type {Record<string, number>} */
const stepOfKey = {ArrowDown: 1, ArrowUp: -1, PageDown: 15, PageUp: -15};

/**
 * @template Row
 * @typedef {object} Column
 * @property {string} name
 * @property {(row: Row) => unknown} cell returns what fill accepts
 * @property {string} [kind] the cells' CSS classes, such as number, main, line (no wrapping) or wide (not on phones)
 * @property {string} [sort] the key by which the server sorts this column
 */

/**
 * @template Row
 * @typedef {object} TableOptions
 * @property {AbortSignal} signal is aborted when the user leaves the page
 * @property {Column<Row>[]} columns
 * @property {(row: Row) => string} key returns a row's identity, which is stable across refreshes
 * @property {(row: Row) => void} [open] shows a row that is clicked, or chosen with Enter; by default, in a dialog
 * @property {(sort: string, down: boolean) => void} [sorted] is called when the user chooses an order
 * @property {(first: number, last: number) => void} [scrolled] is called with the range of rendered rows
 */

/**
 * @template Row
 * @param {TableOptions<Row>} options
 */
export function table({signal, columns, key, open, sorted, scrolled}) {
  /** @type {Row[]} */
  let rows = [];
  let from = 0; // the index of rows[0] in the whole list
  let total = 0;
  let rendered = "";
  /** @type {string | undefined} */
  let selected;
  const body = h("tbody", {onkeydown: navigate});
  const element = h("div.table", h("table", h("thead", header(columns, sorted)), body));
  const rowHeight = () => Number.parseFloat(getComputedStyle(document.body).getPropertyValue("--row"));

  function inView() {
    const first = Math.max(0, Math.floor(-body.getBoundingClientRect().top / rowHeight()) - margin);
    return [Math.min(first, total), Math.min(total, first + Math.ceil(innerHeight / rowHeight()) + 2 * margin)];
  }

  function draw() {
    const [first, last] = inView();
    rendered = `${first},${last}`;
    const lines = Array.from({length: last - first}, (_, i) => line(first + i));
    redraw(body, () => fill(body, spacer(first * rowHeight()), lines, spacer((total - last) * rowHeight())));
    scrolled?.(first, last);
  }

  /** @param {number} index */
  function line(index) {
    const row = rows[index - from];
    if (row === undefined) return h("tr", {"data-index": index}, h("td", "…"));
    const attributes = {
      "data-index": index,
      "data-key": key(row),
      "aria-selected": String(key(row) === selected),
      tabindex: "0",
      onclick: (/** @type {{target: Element}} */ {target}) =>
        target.closest("a, button, input") || !getSelection()?.isCollapsed || select(index),
    };
    const cells = columns.map(({kind = "text", cell}) => h(`td.${kind}`, h("div", cell(row))));
    return h("tr", attributes, cells);
  }

  /** @param {number} index */
  function select(index) {
    const row = rows[index - from];
    if (row === undefined) return;
    if (!open) {
      const named = columns.filter(column => column.name !== "");
      const values = named.map(({name, cell}) => h("tr", h("th", {scope: "row"}, name), h("td", cell(row))));
      return showDetails("Details", h("table.plain", values));
    }
    selected = key(row);
    draw();
    open(row);
  }

  /** @param {number} index */
  function focus(index) {
    const line = body.querySelector(`tr[data-index="${index}"]`);
    (line?.querySelector("a") ?? line)?.focus();
  }

  /** @param {number} index */
  const clamp = index => Math.max(0, Math.min(total - 1, index));

  /** @param {KeyboardEvent & {target: Element}} event */
  function navigate(event) {
    const line = event.target.closest("tr");
    const index = Number(line?.dataset.index);
    if (event.key === "Enter" && event.target === line) select(index);
    else if (event.key in stepOfKey) {
      focus(clamp(index + stepOfKey[event.key]));
      if (selected !== undefined) select(clamp(index + stepOfKey[event.key]));
    } else return;
    event.preventDefault();
  }

  const selectedIndex = () => from + rows.findIndex(row => key(row) === selected);
  const follow = () => rendered === inView().join() || draw();
  addEventListener("scroll", follow, {passive: true, signal});
  addEventListener("resize", follow, {signal});

  return {
    element,
    /**
     * set shows a list, or a part of it.
     * @param {Row[]} part
     */
    set(part, length = part.length, firstIndex = 0) {
      [rows, total, from] = [part, length, firstIndex];
      draw();
    },
    /** deselect clears the selection, and moves the focus back to that row. */
    deselect() {
      const index = selectedIndex();
      selected = undefined;
      draw();
      focus(index);
    },
    /**
     * step opens the row at a distance from the selected one.
     * @param {number} by
     */
    step: by => select(clamp(selectedIndex() + by)),
  };
}

/**
 * showDetails opens a dialog that only shows something.
 * @param {unknown} title
 * @param {unknown[]} content
 */
export function showDetails(title, ...content) {
  const close = h("button", {type: "button", onclick: () => dialog.close()}, "Close");
  const dialog = h(
    "dialog.details",
    {onclose: () => dialog.remove()},
    h("h2", title),
    content,
    h("div.buttons", close),
  );
  document.body.append(dialog);
  dialog.showModal();
}

/**
 * spacer takes the place of the rows that are not rendered.
 * @param {number} pixels
 */
function spacer(pixels) {
  const cell = h("td");
  cell.style.height = `${pixels}px`;
  return pixels > 0 && h("tr.space", {"aria-hidden": "true"}, cell);
}

/**
 * header returns the row of column names. A click on one sorts downward, then upward, then not at all.
 * @template Row
 * @param {Column<Row>[]} columns
 * @param {TableOptions<Row>["sorted"]} sorted
 */
function header(columns, sorted) {
  const element = h("tr");
  /** @type {(sort: string, down: boolean) => void} */
  const draw = (sort, down) => {
    const cells = columns.map(({name, kind = "text", sort: by}) => {
      if (!by) return h(`th.${kind}`, {scope: "col"}, name);
      const [direction, arrow] = by !== sort ? [] : down ? ["descending", " ↓"] : ["ascending", " ↑"];
      const onclick = () => {
        const next = by === sort && !down ? "" : by;
        redraw(element, () => draw(next, by !== sort));
        sorted?.(next, by !== sort);
      };
      const button = h("button.sort", {type: "button", onclick}, name, arrow);
      return h(`th.${kind}`, {scope: "col", "aria-sort": direction}, button);
    });
    fill(element, cells);
  };
  draw("", false);
  return element;
}
