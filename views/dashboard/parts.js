// @ts-check
// parts.js: elements, requests, and numbers as text.  A catalogue's own page gets these exports and those of behind.js.
/**
 * The data, as docs/reference/dashboard.md describes it.
 * @typedef {{id: string, label: string, zone: string}} Node
 * @typedef {{first: number, newest: number, sequence: number, time_ms: number, events: number, height: number, trouble: string | null}} Place
 * @typedef {Node & {status: string, replicas: number, reachable: boolean | null, last_contact_ms: number | null, reason: string, bad_replicas: number}} Probed
 * @typedef {{now_ms: number, reachable: number, unreachable: number, unknown: number, replicas_unavailable: number, chunks_degraded: number,
 *   chunks_unavailable: number, list: Probed[]}} Health
 * @typedef {{settled: number | null, height: number | null, head: number | null, head_age_ms: number | null, trouble: string | null,
 *   soft: number | null, soft_transactions: number | null, nodes: Health | null, margins?: any, hosts?: any[] | null,
 *   outages?: {certified: any[], unknown: {first: number, last: number, why: string}[]} | null}} Live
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
  /** @param {string} message @param {number} status @param {string} [code] */
  constructor(message, status, code) {
    super(message);
    this.status = status;
    this.code = code;
  }
}
/** Fetches JSON, or throws a Refusal. @param {string} path */
export const request = async (path) => {
  const silent = () => { throw new Refusal('The server is not responding', 504); };
  const answer = await fetch(path).catch(silent), data = await answer.json().catch(silent);
  if (!answer.ok) throw new Refusal(data.message, answer.status, data.code);
  return data;
};

/** Has the page drawn again, as typing into the control would. @param {Element} control */
export const changed = (control) => control.dispatchEvent(new Event('input', {bubbles: true}));

/** @param {string} text */
export const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);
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
/** The first digits of an ID, which the search box and the commands accept too. @param {string} hash */
export const brief = (hash) => make('span', {class: 'hash', title: hash}, hash.slice(0, 12));

/** @param {string[]} heads @param {HTMLElement[]} rows @param {string} caption */
export const table = (heads, rows, caption) => make('table', {'aria-label': caption},
  make('thead', {}, make('tr', {}, ...heads.map((head) => make('th', {scope: 'col', class: head.startsWith('#') ? 'number' : ''}, head.replace('#', ''))))),
  make('tbody', {}, ...rows));
/** @param {string} id @param {string} title @param {string} note @param {Child[]} parts */
export const section = (id, title, note, ...parts) => find(id, HTMLElement).replaceChildren(make('h2', {id: id + '-title'}, title), make('p', {class: 'soft'}, note),
  ...parts.filter((part) => part instanceof Element));

/** @param {string} name @param {Child} value @param {Child} [note] */
export const figure = (name, value, note) => make('div', {}, make('dt', {}, name), make('dd', {}, make('strong', {}, value), note ? make('small', {}, note) : null));

/** Notes where the focus is.  After the page is drawn again, the returned function gives it to the same control, or to the one in its place. */
export const focusKept = () => {
  const view = find('view', HTMLElement), from = document.activeElement, part = [...view.children].findIndex((one) => one.contains(from));
  const controls = () => /** @type {HTMLElement[]} */ ([...view.children[part]?.querySelectorAll('a, button, .scroll') || []]);
  const place = controls().findIndex((one) => one === from);
  return () => {
    if (place < 0 || from?.isConnected) return;
    const now = controls(), same = [now[place], ...now].find((one) => one?.textContent === from?.textContent);
    (same || now[place])?.focus({preventScroll: true});
  };
};
