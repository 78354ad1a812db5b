// @ts-check
// parts.js: what the pages are made of: elements, numbers as text, tables.
/**
 * The data, as docs/reference/dashboard.md describes it.
 * @typedef {{id: string, label: string, zone: string}} Node
 * @typedef {{first: number, newest: number, sequence: number, time_ms: number, events: number, height: number, trouble: string | null}} Place
 * @typedef {Node & {status: string, replicas: number, reachable: boolean | null, last_contact_ms: number | null, reason: string, bad_replicas: number}} Probed
 * @typedef {{now_ms: number, reachable: number, unreachable: number, unknown: number, replicas_unavailable: number, chunks_degraded: number,
 *   chunks_unavailable: number, list: Probed[]}} Health
 * @typedef {{settled: number | null, height: number | null, head: number | null, head_age_ms: number | null, trouble: string | null,
 *   soft: number | null, soft_transactions: number | null, nodes: Health | null}} Live
 * @typedef {string | number | Element | null | undefined} Child
 */

/** @template {HTMLElement} T @param {string} id @param {new () => T} kind @returns {T} */
export const find = (id, kind) => {
  const node = document.getElementById(id);
  if (node instanceof kind) return node;
  throw new Error('the page has no ' + id);
};
// What others wrote is text and stays text.  Characters that would act (turn the direction, end the line) are shown.
/** @param {unknown} text */
export const plain = (text) => String(text).replace(/[\p{Cc}\u061c\u200b-\u200f\u2028-\u202e\u2060-\u206f\ufeff]/gu, '\ufffd');
/** @template {Element} T @param {T} node @param {Record<string, string | number>} attributes @param {Child[]} children @returns {T} */
export const fill = (node, attributes, children) => {
  for (const key in attributes) node.setAttribute(key, String(attributes[key]));
  for (const child of children) if (child !== null && child !== undefined) node.append(child instanceof Element ? child : plain(child));
  return node;
};
/** @param {string} name @param {Record<string, string | number>} attributes @param {Child[]} children @returns {HTMLElement} */
export const make = (name, attributes, ...children) => fill(document.createElement(name), attributes, children);
/** @param {string} name @param {Record<string, string | number>} attributes @param {Element[]} children */
export const draw = (name, attributes, ...children) => fill(document.createElementNS('http://www.w3.org/2000/svg', name), attributes, children);

/** The server's refusal of a request. */
export class Refusal extends Error {
  /** @param {string} message @param {number} status */
  constructor(message, status) {
    super(message);
    this.status = status;
  }
}
/** Fetches JSON, or throws a Refusal. @param {string} path */
export const request = async (path) => {
  const silent = () => { throw new Refusal('The server is not responding', 504); };
  const answer = await fetch(path).catch(silent), data = await answer.json().catch(silent);
  if (!answer.ok) throw new Refusal(data.message, answer.status);
  return data;
};

/** @param {number} n */
export const count = (n) => n.toLocaleString('en');
/** @param {number} n @param {string} one @param {string} [many] */
export const some = (n, one, many) => count(n) + ' ' + (n === 1 ? one : many || one + 's');
/** @param {number} bytes */
export const size = (bytes) => {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  let unit = 0;
  while (bytes >= 1024 && unit < 5) { bytes /= 1024; unit++; }
  return (unit && bytes < 10 ? bytes.toFixed(1) : Math.round(bytes)) + ' ' + units[unit];
};
/** Base units in NUSA, with every digit that is not a trailing zero.  They are a string, because numbers would round. @param {string} units */
export const exact = (units) => {
  const digits = units.replace('-', '').padStart(9, '0'), rest = digits.slice(-8).replace(/0+$/, '');
  return (units.startsWith('-') ? '\u2212' : '') + BigInt(digits.slice(0, -8)).toLocaleString('en') + (rest && '.' + rest) + ' NUSA';
};
/** Base units with the digits that matter, cut off and not rounded.  Less than 0.001 NUSA is easier to read in base units. @param {string} units */
export const tokens = (units) => {
  const n = BigInt(units), cut = n >= 10n ** 14n ? 10n ** 8n : n >= 10n ** 8n ? 10n ** 6n : 10n ** 4n;
  return n > 0n && n < 100000n ? some(Number(n), 'base unit') : exact(String(n - n % cut));
};
/** What the catalogue's time counts; null for Unix time. @type {string | null} */
let timeUnit = null;
/** @param {string | null} unit */
export const setTimeUnit = (unit) => { timeUnit = unit; };
/** @param {number} ms */
export const timeWithZone = (ms) => time(ms) + (timeUnit ? '' : ' UTC');
/** @param {number} ms */
export const time = (ms) => (timeUnit ? `${timeUnit} ${count(ms)}` : ms > 0 && ms < 253402300800000 ? new Date(ms).toISOString().replace('T', ' ').replace(/\.\d+Z/, '') : count(ms) + ' ms');
/** @param {number} ms */
export const span = (ms) => {
  const s = Math.max(1, Math.round(ms / 1000));
  return s < 90 ? s + ' s' : s < 5400 ? Math.round(s / 60) + ' min' : s < 129600 ? Math.round(s / 3600) + ' h' : Math.round(s / 86400) + ' days';
};
/** How far off a time is, seen from the batch that is shown. @param {number | null} ms @param {Place} state */
export const until = (ms, state) => (ms === null ? null : make('time', {datetime: ms < 8e15 ? new Date(ms).toISOString() : '', title: time(ms)},
  ms > state.time_ms ? 'in ' + span(ms - state.time_ms) : 'overdue'));
/** @param {string} hash */
export const brief = (hash) => make('span', {class: 'hash', title: hash}, hash.slice(0, 10));
/** @param {Node | null} node */
export const called = (node) => (node ? plain(node.label) || 'node' : 'a node');
// Two nodes may have one label, by chance or on purpose.
/** @param {Node} node */
export const mark = (node) => make('span', {class: 'hash id'}, node.id.slice(0, 6));

/** @param {string[]} heads @param {HTMLElement[]} rows @param {string} caption */
export const table = (heads, rows, caption) => make('table', {class: 'stack', 'aria-label': caption},
  make('thead', {}, make('tr', {}, ...heads.map((head) => make('th', {scope: 'col', class: head.startsWith('#') ? 'number' : ''}, head.replace('#', ''))))),
  make('tbody', {}, ...rows));
/** @param {string} id @param {string} title @param {string} note @param {Child[]} parts */
export const section = (id, title, note, ...parts) => find(id, HTMLElement).replaceChildren(make('h2', {id: id + '-title'}, title), make('p', {class: 'soft'}, note),
  ...parts.filter((part) => part instanceof Element));

/** @param {string} name @param {Element} value @param {string} note */
export const figure = (name, value, note) => make('div', {}, make('dt', {}, name), make('dd', {}, value, make('small', {}, note)));

/** Where the keyboard is now; to be called once that may have been drawn anew: the same button has the focus again, or what stands in its place. */
export const focusKept = () => {
  const from = document.activeElement, text = from ? from.textContent : null, home = from && from.closest('section, dl');
  const buttons = () => (home ? [...home.querySelectorAll('button')] : []), place = buttons().findIndex((one) => one === from);
  return () => {
    if (place < 0 || !home || home.contains(document.activeElement)) return;
    (buttons().find((one) => one.textContent === text) || buttons()[place])?.focus();
  };
};
