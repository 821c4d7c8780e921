// @ts-check
// The one way in which pages load a value. It is always in one of these states:
//
//   loading  the first response to this query has not arrived
//   current  the latest request has succeeded
//   stale    it has failed, and the page shows an earlier response with its time
//   unknown  it has failed, and there is no earlier response
//   refused  the user lacks a permission, or a filter is invalid
//   gone     the topic, group or other resource does not exist

import {Problem} from "./api.js";
import {fill, h} from "./dom.js";
import {time} from "./format.js";

/** A value counts as stale once its request has taken this long, because a hung node never responds. */
const overdueMs = 10_000;

/** @type {Map<Element, {message: string, loadedAt: number}>} */
const staleValues = new Map();

/** staleNotice reports all stale values of the page. It stays in view when the page scrolls. */
export const staleNotice = h("p.problem.stale", {role: "alert", hidden: true});

function updateStaleNotice() {
  const all = [...staleValues.values()];
  const since = time(Math.min(...all.map(each => each.loadedAt))).replace(/\.\d+$/, "");
  const text = all.length > 0 ? `${all[0].message} The grey values are from ${since}.` : "";
  if (text !== staleNotice.textContent) staleNotice.textContent = text; // Screen readers announce every change.
  staleNotice.hidden = text === "";
}

/**
 * redraw calls draw, which replaces the contents of an element. The focus stays on the same control
 * of the row with the same data-key. In stale contents, states such as "healthy" become "unknown".
 * @param {HTMLElement} element
 * @param {() => void} draw
 */
export function redraw(element, draw) {
  const focused = element.contains(document.activeElement) ? document.activeElement : null;
  const key = focused?.closest("[data-key]")?.getAttribute("data-key");
  const controls = () => {
    const scope = key ? element.querySelector(`[data-key="${CSS.escape(key)}"]`) : element;
    return scope ? [scope, ...scope.querySelectorAll("a, button, input, select, [tabindex]")] : [];
  };
  const index = focused ? controls().indexOf(focused) : -1;
  draw();
  const same = controls()[index];
  if (focused !== document.activeElement && same instanceof HTMLElement) same.focus({preventScroll: true});
  for (const state of element.querySelectorAll("[data-status=stale] .state")) {
    state.replaceWith(h("span.state.soft", "unknown"));
  }
}

/**
 * @template T
 * @typedef {object} Source
 * @property {AbortSignal} signal stops the loading when the user leaves
 * @property {(signal: AbortSignal) => Promise<T>} request
 * @property {unknown} content what fill accepts; it is shown only while there is a value
 * @property {(value: T) => void} draw updates the content
 * @property {number} [everyMs] the pause between requests; 0 loads the value only once
 * @property {boolean} [isSlow] whether a request may take a minute
 * @property {(error?: Problem) => void} [settled] is called after each request
 */

/**
 * load keeps an element up to date with a value from the server. refresh requests the value again,
 * and reload does so after the query has changed. Both discard the response to an earlier request.
 * @template T
 * @param {Source<T>} source
 * @returns {{element: HTMLElement, refresh: () => Promise<void>, reload: () => Promise<void>}}
 */
export function load({signal, request, content, draw, everyMs = 5000, isSlow = false, settled}) {
  const notice = h("div");
  const body = h("div", {hidden: true}, content);
  const element = h("div.loaded", notice, body);
  let latest = new AbortController();
  let loadedAt = 0;
  let drawn = "";
  let timer = 0;

  /** @type {(status: string, message?: string) => void} */
  function setStatus(status, message = "") {
    element.dataset.status = status;
    if (status !== "loading") body.hidden = status !== "current" && status !== "stale";
    if (status === "stale") staleValues.set(element, {message, loadedAt});
    else staleValues.delete(element);
    updateStaleNotice();
    if (!body.hidden) fill(notice);
    else if (status === "loading") fill(notice, h("p.note", "Loading"));
    else if (message !== notice.textContent) fill(notice, h("p.problem", {role: "alert"}, message));
  }

  /** @param {T} value */
  function succeed(value) {
    loadedAt = Date.now();
    setStatus("current");
    const text = JSON.stringify(value);
    if (text !== drawn) redraw(body, () => draw(value)); // Drawing would clear the user's text selection.
    drawn = text;
    settled?.();
  }

  /** @param {Problem} error */
  function fail(error) {
    const {status, message} = error;
    drawn = "";
    if ([400, 403, 404].includes(status)) {
      loadedAt = 0;
      setStatus(status === 404 ? "gone" : "refused", message);
    } else if (loadedAt > 0) {
      redraw(body, () => setStatus("stale", message));
    } else {
      setStatus("unknown", message);
    }
    settled?.(error);
  }

  async function refresh() {
    latest.abort();
    clearTimeout(timer);
    latest = new AbortController();
    const mine = AbortSignal.any([signal, latest.signal]);
    const patienceMs = isSlow ? 60_000 : overdueMs;
    const silence = new Problem("The node or its cluster does not respond.", 0);
    const overdue = setTimeout(() => mine.aborted || fail(silence), patienceMs);
    const started = Date.now();
    try {
      const value = await request(AbortSignal.any([mine, AbortSignal.timeout(3 * patienceMs)]));
      if (mine.aborted) return;
      succeed(value);
    } catch (error) {
      if (mine.aborted) return;
      if (!(error instanceof Problem)) reportError(error);
      fail(/** @type {Problem} */ (error));
    } finally {
      clearTimeout(overdue);
    }
    // A slow query runs less often, so that it does not keep a large cluster busy.
    if (everyMs > 0) timer = window.setTimeout(poll, Math.max(everyMs, isSlow ? 4 * (Date.now() - started) : 0));
  }

  function poll() {
    clearTimeout(timer);
    if (everyMs === 0 || document.hidden || signal.aborted) return;
    if (element.checkVisibility()) refresh();
    else timer = window.setTimeout(poll, everyMs); // It is part of a value that is refused or gone.
  }

  function reload() {
    loadedAt = 0;
    drawn = "";
    setStatus("loading");
    return refresh();
  }

  document.addEventListener("visibilitychange", poll, {signal});
  addEventListener("changed", poll, {signal});
  signal.addEventListener("abort", () => staleValues.delete(element) && updateStaleNotice());
  queueMicrotask(reload); // by then, the caller has added the element to the page
  return {element, refresh, reload};
}
