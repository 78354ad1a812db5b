// @ts-check
// widgets.js: what the pages are made of: links, amounts, cards and lists.
import {brief, count, draw, exact, figure, fill, make, time, tokens} from './parts.js';
/**
 * The data is described in docs/reference/dashboard.md.
 * @typedef {import('./parts.js').Child} Child
 * @typedef {{id: string, name: string}} Named
 * @typedef {{sequence: number, time_ms: number, governance: boolean, market: boolean, price: {usd: string, source: string} | null}} Head
 * @typedef {(route: string, query?: Record<string, string | null>) => Promise<any>} Source
 *
 * @typedef {object} Visit what a page is given
 * @property {string} id from the address
 * @property {URLSearchParams} query from the address
 * @property {import('./parts.js').Live} live what is not in the log
 * @property {Source} state fetches from /dashboard/, as of the selected batch
 * @property {Source} get fetches from /explorer/, which has only the latest batch
 * @property {Source} latest like get, but gives null if an earlier batch is selected or the index is missing
 *
 * @typedef {[text: string, mood: string]} Verdict
 * @typedef {{title: string, parts: (Element | null)[], verdict?: Verdict, finish?: () => void}} Contents
 * @typedef {(visit: Visit) => Promise<Contents>} Page
 */

/** @param {string} page @param {string | number} [id] */
export const href = (page, id) => '#/' + page + (id === undefined ? '' : '/' + encodeURIComponent(id));
/** @param {string} page @param {string | number | undefined} id @param {Child[]} children */
export const link = (page, id, ...children) => make('a', {href: href(page, id)}, ...children);
/** A link to a card of a tab. @param {string} tab @param {string} id @param {Child} text */
export const cardLink = (tab, id, text) => make('a', {href: `${href(tab)}?show=${id}`}, text);
/** @param {string} page @param {string} id */
export const idLink = (page, id) => link(page, id, brief(id));
/** @param {string} id */
export const whole = (id) => make('span', {class: 'hash whole'}, id);

const BECH32 = 'qpzry9x8gf2tvdw0s3jn54khce6mua7l';
/** A key as the wallet prints it: Bech32m (BIP 350) with the prefix dsdn, as in views/address.h. @param {string} key */
const address = (key) => {
  const bits = BigInt('0x' + key) << 4n, data = Array.from({length: 52}, (_, i) => Number(bits >> BigInt(255 - 5 * i) & 31n));
  const prefix = [...'dsdn'].map((letter) => letter.charCodeAt(0)), generators = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
  const sum = [...prefix.map((c) => c >> 5), 0, ...prefix.map((c) => c & 31), ...data, 0, 0, 0, 0, 0, 0].reduce((check, value) =>
    generators.reduce((next, generator, i) => (check >> (25 + i) & 1 ? next ^ generator : next), (check & 0x1ffffff) << 5 ^ value), 1) ^ 0x2bc830a3;
  return 'dsdn1' + [...data, ...[25, 20, 15, 10, 5, 0].map((shift) => sum >> shift & 31)].map((value) => BECH32[value]).join('');
};
/** The key in an address or in 64 hex digits; null for other text. @param {string} id */
export const keyOf = (id) => {
  if (/^[0-9a-f]{64}$/.test(id)) return id;
  const key = ([...id.slice(5, 57)].reduce((bits, letter) => bits << 5n | BigInt(BECH32.indexOf(letter) & 31), 0n) >> 4n).toString(16).padStart(64, '0');
  return address(key) === id ? key : null;
};
/** @param {string} key @param {boolean} [shortened] */
export const accountLink = (key, shortened) => link('account', address(key), shortened ? make('span', {class: 'hash', title: address(key)}, address(key).slice(0, 15)) : whole(address(key)));
/** Text that somebody else chose, isolated so that its writing direction cannot reorder what is around it. @param {string} text */
export const foreign = (text) => make('bdi', {}, text);
/** Names are not unique, so the key is always beside one. @param {string} page @param {Named} who */
export const namedLink = (page, who) => (who.name ?
  make('span', {}, link(page, who.id, foreign(who.name)), ' ', make('span', {class: 'hash id'}, who.id.slice(0, 6))) : idLink(page, who.id));
/** @param {{id: string, label: string} | null} node */
export const nodeLink = (node) => (node ? namedLink('node', {id: node.id, name: node.label}) : 'a node');
/** @param {number | string} sequence */
export const batchLink = (sequence) => link('batch', sequence, count(Number(sequence)));
/** @param {string | null | undefined} id @param {number | string} sequence @param {number} bundle */
export const transactionLink = (id, sequence, bundle) => (id ? idLink('transaction', id) : link('transaction', `${sequence}.${bundle}`, `${sequence}.${bundle}`));

/** @param {string} units */
export const amount = (units) => make('span', {class: 'amount', title: exact(units)}, tokens(units));
/** @param {string} units */
export const amountIfAny = (units) => (units === '0' ? '–' : amount(units));
/** @param {string} units */
export const signed = (units) => make('span', {class: units.startsWith('-') ? 'amount bad' : 'amount'}, (BigInt(units) > 0n ? '+' : '') + exact(units));
/** Dollars with cents, or with as many places as a small amount needs. @param {bigint} nano */
export const usd = (nano) => {
  const digits = nano.toString().padStart(10, '0'), rest = digits.slice(-9), places = nano >= 1000000000n ? 2 : rest.search(/[1-9]/) + 4;
  return '$' + BigInt(digits.slice(0, -9)).toLocaleString('en') + '.' + rest.slice(0, places).replace(/0+$/, '').padEnd(2, '0');
};
/** @param {Head} head */
export const nanoUsd = (head) => (head.price ? BigInt(head.price.usd.replace('.', '')) : 0n);
/** What an amount is worth; empty if the network has no price. @param {string} units @param {Head} head */
export const worth = (units, head) => (head.price ? usd(BigInt(units) * nanoUsd(head) / 100000000n) +
  (head.price.source === 'fresh' ? '' : ` at the ${head.price.source} price`) : '');
/** @param {number | bigint} bps */
export const percent = (bps) => `${BigInt(bps) / 100n}.${String(BigInt(bps) % 100n).padStart(2, '0')}`.replace(/\.?0+$/, '') + ' %';
/** @param {string | number | bigint} part @param {string | number | bigint} total */
export const share = (part, total) => (BigInt(total) ? percent(BigInt(part) * 10000n / BigInt(total)) : '–');
/** @param {number | string | null} ms */
export const when = (ms) => (Number(ms) ? make('span', {class: 'when'}, time(Number(ms))) : '–');
/** @param {string} text @param {string} [mood] good, bad or warn */
export const badge = (text, mood) => make('span', {class: 'badge ' + (mood || '')}, text);
/** @param {Child[]} children */
export const note = (...children) => make('small', {}, ...children);
/** @param {Child[]} children */
export const both = (...children) => make('span', {}, ...children);

/** @param {Child} title @param {Child[]} children */
export const heading = (title, ...children) => make('div', {class: 'heading'}, make('h2', {}, title), ...children);
/** @param {string} title @param {Child} remark @param {Child[]} children */
export const card = (title, remark, ...children) => make('section', {class: 'card', 'aria-label': title}, make('h2', {}, title),
  remark ? make('p', {class: 'soft'}, remark) : null, ...children);
/** Gives a card the name by which an address opens it. @param {string} id @param {HTMLElement} element */
export const anchor = (id, element) => fill(element, {id, tabindex: -1}, []);
/** @param {(Element | null)[]} cards */
export const beside = (...cards) => make('div', {class: 'beside'}, ...cards);
/** @param {([string, Child, Child?] | null)[]} items name, value and remark; null is left out */
export const tiles = (items) => make('dl', {class: 'figures'}, ...items.map((item) => item && figure(...item)));
/** @param {([string, ...Child[]] | null)[]} items a name and its value; null is left out */
export const facts = (items) => make('dl', {class: 'facts'}, ...items.flatMap((item) => (item ?
  [make('dt', {}, item[0]), make('dd', {}, ...item.slice(1))] : [])));

/** A table that becomes a list of labelled values on a phone.  A head that begins with # is that of a column of numbers.
 * @param {string[]} heads @param {Child[][]} rows @param {string} empty */
export const grid = (heads, rows, empty) => {
  if (!rows.length) return make('p', {class: 'empty'}, empty);
  const names = heads.map((head) => head.replace('#', '')), kinds = heads.map((head) => (head.startsWith('#') ? 'number' : ''));
  return make('table', {class: 'grid'}, make('thead', {}, make('tr', {}, ...names.map((name, i) => make('th', {scope: 'col', class: kinds[i]}, name)))),
    make('tbody', {}, ...rows.map((row) => make('tr', {}, ...row.map((cell, i) =>
      make(i ? 'td' : 'th', {class: kinds[i], 'data-label': names[i], ...(i ? {} : {scope: 'row'})}, make('div', {}, cell)))))));
};

/** @param {Visit} visit @param {string} name @param {string} text @param {number | null} cursor */
const pageLink = (visit, name, text, cursor) => {
  const query = new URLSearchParams(visit.query);
  query.set('show', name);
  if (cursor === null) query.delete(name);
  else query.set(name, String(cursor));
  return make('a', {class: 'button', href: `${location.hash.split('?')[0]}?${query}`}, text);
};

/** Links to the first and the next page of a list.  The position is in the address, so the browser's Back button gives the previous one.
 * @param {Visit} visit @param {number | null} next @param {string} [name] of the parameter */
export const pager = (visit, next, name = 'cursor') => {
  if (next === null && !visit.query.has(name)) return null;
  return make('p', {class: 'pager'}, visit.query.has(name) ? pageLink(visit, name, 'First page', null) : null, next === null ? null : pageLink(visit, name, 'Next page', next));
};

const PREVIEW_ROWS = 6;

/** A card with a list, of which only the first rows are shown until the address opens it.  `id` also names the parameter for its position.
 * @param {Visit} visit
 * @param {{id: string, title: string, remark: Child, heads: string[], rows: Child[][], empty: string, next?: number | null, total?: number}} list
 *   total: how many there are, for a list that the server cuts off and does not page */
export const listCard = (visit, {id, title, remark, heads, rows, empty, next = null, total = 0}) => {
  const folded = rows.length > PREVIEW_ROWS && visit.query.get('show') !== id && !visit.query.has(id);
  return anchor(id, card(title, remark, grid(heads, folded ? rows.slice(0, PREVIEW_ROWS) : rows, empty),
    folded ? make('p', {class: 'pager'}, pageLink(visit, id, 'Show more', null)) : pager(visit, next, id),
    !folded && total > rows.length ? make('p', {class: 'pager soft'}, `The first ${rows.length} of ${count(total)}`) : null));
};

/** Fetches the page of a list that the address names. @param {Visit} visit @param {string} route also the ID of its card */
export const listPage = (visit, route) => visit.latest(route, {cursor: visit.query.get(route)});

/** A search field.  Make it once and return `bar` as a part of the page, so that it keeps its text and the focus.
 * @param {string} id @param {string} label @param {string} placeholder */
export const filter = (id, label, placeholder) => {
  const input = fill(document.createElement('input'), {id, type: 'search', maxlength: 64, spellcheck: 'false', autocomplete: 'off', placeholder}, []);
  return {input, bar: make('p', {class: 'search'}, make('label', {for: id}, label), input), text: () => keyOf(input.value.trim()) || input.value.trim()};
};

/** A bar that shows parts of a total. @param {[units: string | number, colour: string][]} shares @param {string | number} total */
export const meter = (shares, total) => {
  let x = 0;
  return draw('svg', {class: 'meter', viewBox: '0 0 1000 1', preserveAspectRatio: 'none', 'aria-hidden': 'true'}, ...shares.map(([units, colour]) => {
    const width = 1000 * Number(units) / (Number(total) || 1);
    x += width;
    return draw('rect', {x: x - width, width, height: 1, class: colour});
  }));
};
