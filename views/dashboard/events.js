// @ts-check
// events.js: events as sentences, their fields, and histories.  The server words the sentences (views/words/summaries.def).
import {brief, exact, make, time} from './parts.js';
import {accountLink, anchor, both, card, facts, foreign, grid, link, namedLink, pager, signed, transactionLink, when} from './widgets.js';
/**
 * @typedef {import('./parts.js').Child} Child
 * @typedef {{text: string, kind?: string, id?: string, name?: string}} Phrase
 * @typedef {{seq: string, bundle: number, event: number, time_ms: string, type: string, author: string, outcome: string, code: string | null,
 *   meaning: string, summary: Phrase[], description?: string, transaction?: string | null, balance_change?: string, payload?: Record<string, any>,
 *   cause?: string, advice?: string, names?: Record<string, string>, node?: import('./parts.js').Node | null}} Event
 */

/** @param {Phrase} part @returns {Child} */
const phrase = ({text, kind, id, name}) => {
  if (!kind || !id) return kind ? foreign(text) : text;
  if (kind === 'account') return accountLink(id, true);
  return name ? namedLink(kind, {id, name}) : link(kind, id, kind === 'proposal' ? text : brief(text));
};
/** @param {Event} e */
export const summary = (e) => make('span', {class: 'summary'}, ...e.summary.map(phrase));
/** The sentence, with the reason if the event was rejected. @param {Event} e */
export const described = (e) => both(summary(e), e.outcome === 'OK' ? null : make('small', {class: 'no'}, `Rejected: ${e.meaning} (${e.code || e.outcome})`));
/** @param {Event} e */
export const authorLink = (e) => (e.author === 'authority' ? 'the sequencer' : accountLink(e.author, true));

/** @param {Event} e @param {string} name @param {any} value @returns {Child} */
const field = (e, name, value) => {
  if (e.names?.[name] !== undefined) return e.names[name];
  if (value === null || value.length === 0) return '–';
  if (value.units !== undefined) return value.units === '18446744073709551615' ? 'all' : exact(value.units);
  if (typeof value === 'object') return make('code', {}, JSON.stringify(value));
  if (/(deadline|observed|expiry|until|after|_ms)$/.test(name) && Number(value) > 1e12 && Number(value) < 1e14) return time(Number(value)) + ' UTC';
  return make('bdi', {class: /^[0-9a-f]{32,}$/.test(value) ? 'hash' : ''}, value);
};
/** @param {Event} e */
export const fields = (e) => facts(Object.entries(e.payload || {}).map(([name, value]) => [name, field(e, name, value)]));

/** @param {import('./widgets.js').Visit} visit @param {{list: Event[], next: number | null}} data */
export const historyCard = (visit, {list, next}) => {
  const moved = list.some((e) => e.balance_change !== '0');
  const rows = list.map((e) => [when(e.time_ms), described(e), ...(moved ? [e.balance_change === '0' ? '–' : signed(e.balance_change || '0')] : []),
    authorLink(e), transactionLink(e.transaction, e.seq, e.bundle)]);
  return anchor('cursor', card('History', 'Latest first.' + (moved ? ' Gas fees are shown with each transaction. Payments that fall due without an event are not listed.' : ''),
    grid(['Time (UTC)', 'Event', ...(moved ? ['#Balance change'] : []), 'By', 'Transaction'], rows, 'No events.'), pager(visit, next)));
};
