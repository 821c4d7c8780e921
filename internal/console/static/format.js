// Formatting of numbers, sizes and times. Unknown values are shown as a dash.

const numbers = new Intl.NumberFormat("en");
const rates = new Intl.NumberFormat("en", {maximumSignificantDigits: 3});
const unknown = "–";

export const number = n => n === null || n === undefined || n < 0 ? unknown : numbers.format(n);

export function bytes(n) {
  if (n === null || n === undefined || n < 0) return unknown;
  const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
  let unit = 0;
  while (n >= 1024 && unit < units.length - 1) { n /= 1024; unit++; }
  return `${unit === 0 ? n : n >= 100 ? Math.round(n) : n.toFixed(1)} ${units[unit]}`;
}

export const rate = n => n === null || n === undefined || n < 0 ? unknown : rates.format(n);

// count formats a number with the singular or plural form of a noun.
export const count = (n, single, several = single + "s") => `${number(n)} ${n === 1 ? single : several}`;

const pad = (n, width = 2) => String(n).padStart(width, "0");

const isDate = ms => ms >= 0 && ms < 8.64e15;
const dateOf = d => `${d.getFullYear()}-${pad(d.getMonth() + 1)}-${pad(d.getDate())}`;
const clockOf = d => `${pad(d.getHours())}:${pad(d.getMinutes())}:${pad(d.getSeconds())}`;

// time formats a timestamp in the local time zone, with milliseconds. It omits today's date.
export function time(ms) {
  if (!isDate(ms)) return unknown;
  const d = new Date(ms), clock = `${clockOf(d)}.${pad(d.getMilliseconds(), 3)}`;
  return dateOf(d) === dateOf(new Date()) ? clock : `${dateOf(d)} ${clock}`;
}

// exactTime formats a timestamp in UTC.
export const exactTime = ms => isDate(ms) ? new Date(ms).toISOString() : "";

// forInput formats a timestamp for a datetime-local input.
export function forInput(ms) {
  const d = new Date(ms);
  return `${dateOf(d)}T${clockOf(d)}`;
}

// duration formats a time span with one or two units.
export function duration(ms) {
  if (ms === null || ms === undefined || ms < 0) return unknown;
  const s = Math.floor(ms / 1000);
  if (s < 1) return `${Math.round(ms)} ms`;
  if (s < 60) return `${s} s`;
  if (s < 3600) return `${Math.floor(s / 60)} min ${s % 60} s`;
  if (s < 86400) return `${Math.floor(s / 3600)} h ${Math.floor(s / 60) % 60} min`;
  return `${Math.floor(s / 86400)} d ${Math.floor(s / 3600) % 24} h`;
}
