// @ts-check
// The fields of forms. The page sends their text as it was typed, and the server parses it. If that
// fails, the server names the field, and the error is shown there.

import {Problem} from "./api.js";
import {h} from "./dom.js";
import {forInput} from "./format.js";

/**
 * textInput returns a field for a name, a number or a list. An input of the type "number" would
 * report a mistyped value as empty.
 * @param {string} name the name by which the server's errors refer to the field
 * @param {Record<string, unknown>} [attributes]
 * @returns {HTMLInputElement}
 */
export function textInput(name, attributes = {}) {
  return h("input", {name, spellcheck: "false", autocomplete: "off", autocapitalize: "none", ...attributes});
}

/**
 * timeInput returns a field for a local time, and a function that reads it as a time with a zone.
 * @param {string} name
 * @param {string} initial a time from a link, or ""
 * @returns {{input: HTMLInputElement, label: string, read: () => string}}
 */
export function timeInput(name, initial) {
  // In a query, the plus sign of a zone is decoded as a space.
  const initialMs = /^\d{4}-/.test(initial) ? Date.parse(initial.replace(/(T.*) /, "$1+")) : Number.NaN;
  const isText = initial !== "" && Number.isNaN(initialMs); // such as -1d, which the server understands
  const input = isText
    ? textInput(name, {value: initial})
    : textInput(name, {type: "datetime-local", step: "1", value: initial && forInput(initialMs)});
  const unedited = input.value;
  const read = () => {
    if (input.validity.badInput) return "incomplete";
    if (isText || input.value === "") return input.value;
    // The input lacks a link's milliseconds, and is ambiguous when daylight saving time ends.
    return new Date(input.value === unedited ? initialMs : input.value).toJSON() ?? input.value;
  };
  return {input, label: `Time (${Intl.DateTimeFormat().resolvedOptions().timeZone})`, read};
}

/**
 * hoursAgo returns a time for timeInput, in whole seconds.
 * @param {number} hours
 */
export const hoursAgo = hours => new Date(Math.floor(Date.now() / 1000 - hours * 3600) * 1000).toISOString();

/**
 * markField marks the field that an error names as invalid, and all others as valid.
 * @param {Element} form
 * @param {unknown} [error]
 * @returns {HTMLElement | undefined} that field
 */
export function markField(form, error) {
  for (const marked of form.querySelectorAll("[aria-invalid]")) marked.removeAttribute("aria-invalid");
  if (!(error instanceof Problem)) return undefined;
  const input = form.querySelector(`[name="${CSS.escape(error.field)}"]`);
  if (!(input instanceof HTMLElement) || !input.checkVisibility()) return undefined;
  input.setAttribute("aria-invalid", "true");
  return input;
}

/**
 * submitting returns an event handler that disables its button while action runs. It shows an error
 * below the field that the error names, or else above the form's buttons, and scrolls it into view.
 * @param {() => Promise<void>} action
 * @returns {(event: SubmitEvent & {currentTarget: HTMLElement}) => Promise<void>}
 */
export const submitting = action => async event => {
  event.preventDefault();
  const button = /** @type {HTMLButtonElement} */ (event.submitter ?? event.currentTarget);
  const form = /** @type {HTMLFormElement} */ (button.form);
  form.querySelector(".problem")?.remove();
  markField(form);
  button.disabled = true;
  try {
    await action();
  } catch (error) {
    const problem = h("p.problem", {role: "alert"}, /** @type {Error} */ (error).message);
    const input = markField(form, error);
    if (input) input.closest("form > *")?.after(problem);
    else form.querySelector(".buttons")?.before(problem);
    input?.focus();
    problem.scrollIntoView({block: "nearest"});
  }
  button.disabled = false;
};
