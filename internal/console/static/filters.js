// @ts-check
// The filters of a list. Their values are kept in the URL, so that a link or a reload shows the same
// rows.

import {choice, debounce, field, h} from "./dom.js";
import {textInput, timeInput} from "./fields.js";

/** @typedef {Record<string, string>} Values the filters that are not empty, by name */

/** @returns {Values} */
export const valuesInURL = () => Object.fromEntries(new URLSearchParams(location.hash.replace(/^[^?]*/, "")));

/** @param {Values} values */
export function storeInURL(values) {
  const query = new URLSearchParams(Object.entries(values).filter(([, value]) => value !== ""));
  history.replaceState(null, "", `${location.hash.split("?")[0]}${query.size > 0 ? `?${query}` : ""}`);
}

/**
 * @typedef {object} Filter
 * @property {string} name of the parameter, in the page's URL and in requests
 * @property {string} label
 * @property {"search" | "text" | "checkbox" | "time" | string[][]} type or the pairs of value and text to choose from
 * @property {string} [placeholder]
 * @property {boolean} [hidesNothing] whether the list is still complete if the filter has a value
 */

/**
 * searchFilter returns the filter on which the key "/" puts the focus.
 * @type {(what: string) => Filter}
 */
export const searchFilter = what => ({name: "search", label: "Search", type: "search", placeholder: `${what}  ( / )`});

/** @type {(filter: Filter, initial: string) => {input: HTMLElement, read: () => string}} */
function control({name, type, placeholder}, initial) {
  if (type === "time") return timeInput(name, initial);
  if (type === "checkbox") {
    const input = h("input", {name, type, checked: initial !== ""});
    return {input, read: () => (input.checked ? "1" : "")};
  }
  const input = Array.isArray(type)
    ? choice({name}, type, initial)
    : textInput(name, {type, placeholder, value: initial});
  return {input, read: () => input.value};
}

/**
 * filterBar returns a form with filters and tools, and a function that returns the values with which
 * the form was last applied.
 * @param {Filter[]} filters
 * @param {() => void} changed is called when the values have changed
 * @param {unknown} [tools]
 * @returns {{element: HTMLElement, values: () => Values}}
 */
export function filterBar(filters, changed, tools) {
  const initial = valuesInURL();
  const controls = filters.map(filter => ({...control(filter, initial[filter.name] ?? ""), ...filter}));
  const read = () => Object.fromEntries(controls.map(each => [each.name, each.read()]).filter(([, value]) => value));
  let values = read();
  const apply = () => {
    if (!element.isConnected || JSON.stringify(read()) === JSON.stringify(values)) return;
    values = read();
    storeInURL(values);
    changed();
  };
  const element = h(
    "form.bar",
    // A time that is only partly typed causes no input event.
    {oninput: debounce(apply), onfocusout: apply, onsubmit: (/** @type {Event} */ event) => event.preventDefault()},
    controls.map(({label, input}) => field(label, input)),
    tools && h("div.bar.end", tools),
  );
  element.hidden = element.childElementCount === 0;
  return {element, values: () => values};
}
