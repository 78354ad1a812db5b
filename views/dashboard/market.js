// @ts-check
// market.js: the compute market: its part of the Computing tab, and the page of the entries that have one key or party.
import {historyCard} from './events.js';
import {capital, count, make, some, span} from './parts.js';
import {accountLink, amount, anchor, badge, both, cardLink, foreign, heading, idLink, listCard, namedLink, note, percent, tiles, when, whole,
  worth} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 */

/** @type {Record<string, string>} */
const moods = {open: 'warn', awarded: 'warn', delivered: 'good', disputed: 'bad', running: 'good', fulfilled: 'good', breached: 'bad', active: 'good', banned: 'bad'};
/** @type {Record<string, string>} */
const kinds = {wasm: 'WebAssembly', linux: 'Linux', gpu: 'GPU', matrix: 'Matrix product', image: 'Image'};

/** @param {string} word */
const state = (word) => badge(capital(word), moods[word]);
/** @param {{tier: string, linux: boolean, images?: boolean}} x */
const terms = (x) => both(capital(x.tier), x.linux ? note(x.images ? 'with images' : 'with Linux') : null);

/** @param {any} a */
const attestation = (a) => (!a ? '–' : both(`${a.score} of 100`, note(a.passed ? `measured ${count(a.mflops)} MFLOP/s` : 'no valid benchmark',
  ...(a.claimed.device ? ['; claims ', foreign(a.claimed.device), a.gpu === 'measured' ? ', which its speed supports' : ', which no benchmark supports'] : []))));

/** Each list, with its route.  @type {{route: string, title: string, remark: string, empty: string, heads: string[], row: (x: any) => import('./parts.js').Child[]}[]} */
const lists = [
  {route: 'book', title: 'Order book', remark: 'Offers, then orders, with the best price first in each tier and term. A price is for one slot and one hour.',
    empty: 'The book is empty.', heads: ['ID', 'Side', 'Owner', 'Tier', '#Slots', '#Hours', '#Price', '#Expires (UTC)'],
    row: (q) => [idLink('market', q.id), capital(q.side), q.side === 'offer' ? idLink('node', q.owner) : accountLink(q.owner, true), terms(q), count(q.slots),
      (q.side === 'offer' ? 'up to ' : '') + count(q.hours), amount(q.price), when(q.expiry_ms)]},
  {route: 'auctions', title: 'Auctions', remark: 'The lowest price wins, weighted by reputation. An auction is listed until its result is final.',
    empty: 'No auction is in progress.', heads: ['Workload', 'Stage', 'Kind', 'Best bidder', '#Bids', '#Best price', '#Escrow', '#Bids until (UTC)'],
    row: (a) => [idLink('workload', a.id), both(state(a.stage), a.round > 1 ? note('round ' + a.round) : null), kinds[a.kind], a.bidder ? idLink('node', a.bidder) : '–',
      count(a.bids), a.price ? amount(a.price) : '–', amount(a.escrow), when(a.closes_ms)]},
  {route: 'contracts', title: 'Contracts', remark: 'An hour has four windows. More failed windows than the tier allows are a breach.',
    empty: 'There are no contracts.', heads: ['ID', 'State', 'Buyer', 'Node', 'Tier', '#Slots', '#Price', '#Failed windows', '#Ends (UTC)'],
    row: (k) => [idLink('market', k.id), both(state(k.state), k.breached && k.state === 'running' ? note('in breach') : null), accountLink(k.buyer, true),
      idLink('node', k.node), terms(k), both(count(k.slots), note('for ' + some(k.hours, 'hour'))), amount(k.price),
      both(`${count(k.failed)} of ${count(k.windows)}`, note(count(k.allowed) + ' allowed')), when(k.ends_ms)]},
  {route: 'workers', title: 'Workers', remark: 'Ranked by reputation, from 0 to 10,000; a new worker has 5,000. A benchmark measures speed; the model of a GPU is the worker’s own word.',
    empty: 'No node computes.', heads: ['Node', 'Status', '#Slots', '#Reputation', '#Success', '#Results', '#Attestation'],
    row: (w) => [namedLink('node', w), state(w.status), both(count(w.slots), note(count(w.open_slots) + ' open')), count(w.reputation),
      w.success_bps === null ? '–' : percent(w.success_bps), both(count(w.results), note(count(w.timely) + ' on time')), attestation(w.attestation)]},
  {route: 'models', title: 'Models', remark: 'Publishers choose the names, and nobody has checked them. Run one with “dsdn run --model ID --public”.',
    empty: 'No model has been published.', heads: ['ID', 'Name', 'Publisher', 'Program', '#Royalty', '#Paid runs', '#Earned'],
    row: (m) => [idLink('market', m.id), foreign(m.name), accountLink(m.publisher, true), m.stored ? idLink('file', m.module) : badge('Deleted', 'bad'), amount(m.royalty),
      count(m.inferences), amount(m.earned)]}];

/** @param {any} data */
const figures = ({figures: f, head}) => tiles([
  ['Workers', count(f.workers), `${count(f.attested_workers)} with a valid benchmark`],
  ['Slots on offer', count(f.offered_slots), f.orders ? `${count(f.ordered_slots)} wanted by ${some(f.orders, 'order')}` : 'no order is waiting'],
  ['Running contracts', count(f.contracts_running), `${count(f.contracts_fulfilled)} fulfilled, ${count(f.contracts_breached)} breached`],
  ['Auctions awarded', count(f.auctions_awarded), `of ${count(f.auctions)}` + (f.auctions_awarded ? `; ${percent(f.dispute_bps)} disputed` : '')],
  ['Customers', count(f.customers), `${count(f.repeat_customers)} bought more than once`], ['Volume', amount(f.volume), worth(f.volume, head)]]);

/** With an ID, lists without a match are left out. @param {Visit} visit @param {string | null} id */
const listCards = (visit, id) => Promise.all(lists.map(async (one) => {
  const {list, next} = await visit.get(one.route, {id, cursor: visit.query.get(one.route)});
  return id && !list.length && next === null ? null : listCard(visit, {...one, id: one.route, rows: list.map(one.row), next});
}));

/** The entries of a node or an account. @param {Visit} visit @param {import('./widgets.js').Head} head @param {string} key */
export const marketOf = (visit, head, key) => (head.market ? listCards(visit, key) : []);

/** @param {Visit} visit */
export const marketCards = async (visit) => {
  if (!(await visit.latest('head'))?.head.market) return [];
  const [data, cards] = await Promise.all([visit.latest('market'), listCards(visit, null)]);
  return [anchor('market', heading('Market', data && note(`The figures cover what is running or ended within ${span(data.figures.period_ms)}.`))), data && figures(data), ...cards];
};

/** @type {Page} */
export const marketEntry = async (visit) => {
  const {id} = visit, [events, cards] = await Promise.all([visit.get('history', {id, cursor: visit.query.get('cursor')}), listCards(visit, id)]);
  return {title: 'Market ' + id.slice(0, 12), parts: [heading(cardLink('computing', 'market', 'Market')), make('p', {}, whole(id)), ...cards, historyCard(visit, events.history)]};
};
