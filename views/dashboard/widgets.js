// @ts-check
// widgets.js: what the explorer's pages are made of: links, amounts, cards, lists and events.
import {count, exact, make, time, tokens} from './parts.js';
/**
 * The data is described in docs/reference/explorer.md.
 * @typedef {import('./parts.js').Child} Child
 * @typedef {{id: string, name: string}} Named
 * @typedef {{sequence: number, time_ms: number, governance: boolean, market: boolean, price: {usd: string, source: string} | null}} Head
 * @typedef {{seq: string, bundle: number, event: number, time_ms: string, type: string, author: string, outcome: string, code: string | null,
 *   meaning: string, description?: string, transaction?: string | null, payload?: Record<string, any>, names?: Record<string, string>}} Event
 * What a page is given: the ID and the parameters in the address, a function that fetches a route, and what is not in the log.
 * @typedef {{id: string, query: URLSearchParams, get: (route: string, query?: Record<string, string | null>) => Promise<any>,
 *   live: import('./parts.js').Live}} Visit
 * @typedef {(visit: Visit) => Promise<{title: string, parts: (Element | null)[]}>} Page
 */

/** @param {string} page @param {string | number} [id] */
export const href = (page, id) => '#/' + page + (id === undefined ? '' : '/' + encodeURIComponent(id));
/** @param {string} page @param {string | number | undefined} id @param {Child[]} children */
export const link = (page, id, ...children) => make('a', {href: href(page, id)}, ...children);
/** The first digits of an ID, which the search box and the commands accept too. @param {string} id */
export const short = (id) => make('span', {class: 'hash', title: id}, id.slice(0, 12));
/** @param {string} page @param {string} id */
export const idLink = (page, id) => link(page, id, short(id));
/** @param {string} id */
export const whole = (id) => make('span', {class: 'hash whole'}, id);
/** A key as the wallet prints it: Bech32m (BIP 350) with the prefix dsdn, as in views/address.h. @param {string} key */
const address = (key) => {
  const bits = BigInt('0x' + key) << 4n, data = Array.from({length: 52}, (_, i) => Number(bits >> BigInt(255 - 5 * i) & 31n));
  const prefix = [...'dsdn'].map((letter) => letter.charCodeAt(0)), generators = [0x3b6a57b2, 0x26508e6d, 0x1ea119fa, 0x3d4233dd, 0x2a1462b3];
  const sum = [...prefix.map((c) => c >> 5), 0, ...prefix.map((c) => c & 31), ...data, 0, 0, 0, 0, 0, 0].reduce((check, value) =>
    generators.reduce((next, generator, i) => (check >> (25 + i) & 1 ? next ^ generator : next), (check & 0x1ffffff) << 5 ^ value), 1) ^ 0x2bc830a3;
  return 'dsdn1' + [...data, ...[25, 20, 15, 10, 5, 0].map((shift) => sum >> shift & 31)].map((value) => 'qpzry9x8gf2tvdw0s3jn54khce6mua7l'[value]).join('');
};
/** @param {string} key @param {boolean} [brief] */
export const accountLink = (key, brief) => link('account', address(key), brief ? make('span', {class: 'hash', title: address(key)}, address(key).slice(0, 15)) : whole(address(key)));
/** Text that somebody else chose, isolated so that its writing direction cannot reorder what is around it. @param {string} text */
export const foreign = (text) => make('bdi', {}, text);
/** Names are not unique, so the key is always beside one. @param {string} page @param {Named} who */
export const namedLink = (page, who) => (who.name ?
  make('span', {}, link(page, who.id, foreign(who.name)), ' ', make('span', {class: 'hash id'}, who.id.slice(0, 6))) : idLink(page, who.id));
/** @param {number | string} sequence */
export const batchLink = (sequence) => link('batch', sequence, count(Number(sequence)));
/** @param {string | null | undefined} id @param {number | string} sequence @param {number} bundle */
export const transactionLink = (id, sequence, bundle) => (id ? idLink('transaction', id) : link('transaction', `${sequence}.${bundle}`, `${sequence}.${bundle}`));

/** @param {string} units */
export const amount = (units) => make('span', {class: 'amount', title: exact(units)}, tokens(units));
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
export const card = (title, remark, ...children) => make('section', {class: 'card', 'aria-label': title}, make('h3', {}, title),
  remark ? make('p', {class: 'soft'}, remark) : null, ...children);
/** @param {(Element | null)[]} cards */
export const beside = (...cards) => make('div', {class: 'beside'}, ...cards);
/** @param {[string, Child, Child?][]} items name, value and remark */
export const tiles = (items) => make('dl', {class: 'tiles'}, ...items.map(([name, value, remark]) =>
  make('div', {}, make('dt', {}, name), make('dd', {}, make('strong', {}, value), remark ? note(remark) : null))));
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

/** Links to the first and the next page of a list.  The position is in the address, so the browser's Back button gives the previous one.
 * @param {Visit} visit @param {number | null} next @param {string} [name] of the parameter */
export const pager = (visit, next, name = 'cursor') => {
  const to = (/** @type {string} */ text, /** @type {number | null} */ cursor) => {
    const query = new URLSearchParams(visit.query);
    if (cursor === null) query.delete(name);
    else query.set(name, String(cursor));
    return make('a', {class: 'button', href: location.hash.split('?')[0] + (query.size ? '?' + query : '')}, text);
  };
  if (next === null && !visit.query.has(name)) return null;
  return make('p', {class: 'pager'}, visit.query.has(name) ? to('First page', null) : null, next === null ? null : to('Next page', next));
};

// ---- events ----

/** The pages that the IDs in these fields of a payload lead to. @type {Record<string, string>} */
const fieldPages = {to: 'account', owner: 'account', operator: 'account', staker: 'account', submitter: 'account', node: 'node', node_id: 'node',
  validator: 'validator', object: 'file', module: 'file', beneficiary: 'search', target: 'search', chunk: 'search', workload: 'search', quote: 'market',
  contract: 'market', model: 'market'};

/** @param {Event} e @param {string} name @param {any} value @param {boolean} brief @returns {Child} */
const field = (e, name, value, brief) => {
  if (e.names?.[name] !== undefined) return e.names[name];
  if (value === null || value === '' || value.length === 0) return '–';
  if (value.units !== undefined) return value.units === '18446744073709551615' ? 'all' : brief ? amount(value.units) : exact(value.units);
  if (typeof value === 'object') return make('code', {}, JSON.stringify(value));
  if (/^[0-9a-f]{64}$/.test(value) && name in fieldPages && /[^0]/.test(value) && !(e.type === 'WorkloadSubmitted' && name === 'workload'))
    return fieldPages[name] === 'account' ? accountLink(value, brief) : link(fieldPages[name], value, brief ? short(value) : whole(value));
  if (/(deadline|observed|expiry|until|after|_ms)$/.test(name) && Number(value) > 1e12 && Number(value) < 1e14) return time(Number(value)) + ' UTC';
  return make('bdi', {class: /^[0-9a-f]{32,}$/.test(value) ? 'hash' : ''}, brief && String(value).length > 40 ? String(value).slice(0, 40) + '…' : value);
};

/** @param {Event} e */
export const outcome = (e) => (e.outcome === 'OK' ? badge('Applied', 'good') : make('span', {title: e.meaning}, badge(e.code || e.outcome, 'bad')));

const telling = ['amount', 'to', 'validator', 'beneficiary', 'node', 'node_id', 'label', 'object', 'target', 'workload', 'proposal', 'vote', 'title', 'name', 'commission'];
/** The field `workload` of a submission is a name that its author chose, and not the workload's ID. @param {Event} e @param {string} name */
const tells = (e, name) => (e.payload?.[name] ?? '') !== '' && !(e.type === 'WorkloadSubmitted' && name === 'workload');
/** An event's type, with the fields that say most about it. @param {Event} e */
export const summary = (e) => both(e.type, note(...telling.filter((name) => tells(e, name)).slice(0, 3).flatMap((name, i) =>
  [(i ? ', ' : '') + (name === 'amount' ? '' : name.replace('_id', '') + ' '), field(e, name, e.payload?.[name], true)])));

/** All fields of an event. @param {Event} e */
export const fields = (e) => facts(Object.entries(e.payload || {}).map(([name, value]) => [name, field(e, name, value, false)]));

/** @param {Visit} visit @param {{list: Event[], next: number | null}} data @param {string} [name] of the parameter for its position */
export const history = (visit, data, name) => card('History', 'The events that name it, latest first.',
  grid(['Transaction', 'Event', 'Author', 'Outcome', '#Batch', '#Time (UTC)'], data.list.map((e) => [transactionLink(e.transaction, e.seq, e.bundle), summary(e),
    e.author === 'authority' ? 'the sequencer' : accountLink(e.author, true), outcome(e), batchLink(e.seq), when(e.time_ms)]), 'No events.'),
  pager(visit, data.next, name));
