// @ts-check
// chain.js: batches and transactions: their lists, and the page of each.
import {authorLink, described, fields} from './events.js';
import {brief, capital, count, exact, make, size, some} from './parts.js';
import {accountLink, amountIfAny, badge, batchLink, both, card, facts, grid, heading, href, listCard, note, pager, signed, transactionLink, when, whole,
  worth} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 * @typedef {{sequence: number, hash: string, time_ms: number, height: number, transactions: number, events: number, rejected: number, bytes: number,
 *   gas_fees: string}} Batch
 * @typedef {{id: string | null, sequence: number, bundle: number, time_ms: number, kind: string, author: string, event_count: number, rejected: number,
 *   gas_fee: string, event: import('./events.js').Event}} Transaction
 */

/** @param {number} sequence @param {import('./parts.js').Live} live */
const finality = (sequence, live) => (live.settled === null ? null : sequence < live.settled ? badge('Final', 'good') : badge('Not final yet', 'warn'));

/** @param {Transaction} t */
const result = (t) => (!t.rejected ? badge('Applied', 'good') : badge(t.rejected === t.event_count ? 'Rejected' : `${count(t.rejected)} of ${count(t.event_count)} rejected`, 'bad'));

const transactionHeads = ['Transaction', 'Event', 'By', 'Outcome', '#Gas fee', '#Time (UTC)'];
/** @param {Transaction} t */
const transactionRow = (t) => {
  const others = t.event_count - 1 - t.event.event;
  return [transactionLink(t.id, t.sequence, t.bundle), both(described(t.event), others ? note(`and ${some(others, 'more event')}`) : null), authorLink(t.event), result(t),
    amountIfAny(t.gas_fee), when(t.time_ms)];
};

/** @param {Visit} visit @param {any} data */
export const transactionsCard = (visit, data) => listCard(visit, {id: 'transactions', title: 'Transactions', remark: some(data.count, 'transaction') + ', latest first.',
  heads: transactionHeads, rows: data.list.map(transactionRow), empty: 'No transactions.', next: data.next});

/** @param {Visit} visit @param {any} data */
export const batchesCard = (visit, data) => listCard(visit, {id: 'batches', title: 'Batches',
  remark: `This server has the batches ${count(data.first)} to ${count(data.head.sequence)}.`,
  heads: ['Batch', 'Hash', '#Transactions', '#Events', '#Rejected', '#Size', '#Gas fees', '#DA height', '#Time (UTC)'],
  rows: data.list.map((/** @type {Batch} */ b) => [both(batchLink(b.sequence), ' ', b.sequence >= (visit.live.settled ?? 0) ? finality(b.sequence, visit.live) : null),
    brief(b.hash), count(b.transactions), count(b.events), b.rejected ? count(b.rejected) : '–', size(b.bytes), amountIfAny(b.gas_fees), count(b.height), when(b.time_ms)]),
  empty: 'No batches.', next: data.next});

/** @type {Page} */
export const batch = async (visit) => {
  const b = await visit.get('batch', {id: visit.id, cursor: visit.query.get('cursor')}), title = 'Batch ' + count(b.sequence);
  const step = (/** @type {string} */ text, /** @type {number} */ to) => (to < 0 || to > b.head.sequence ? null : make('a', {class: 'button', href: href('batch', to)}, text));
  return {title, parts: [heading(title, finality(b.sequence, visit.live), make('span', {class: 'pager'}, step('Previous', b.sequence - 1), step('Next', b.sequence + 1))),
    card('Header', null, facts([['Hash', whole(b.hash)], ['Time', when(b.time_ms), ' UTC'], ['DA height', count(b.height)],
      [b.sequence ? 'Previous hash' : 'Genesis hash', whole(b.previous)], ['Sequencer', accountLink(b.publisher)],
      ['Committee epoch', count(b.committee_epoch)], ['Size', size(b.bytes)], ['Gas fees', exact(b.gas_fees)]])),
    card('Transactions', `${some(b.transactions, 'transaction')} with ${some(b.events, 'event')}, of which ${count(b.rejected)} ${b.rejected === 1 ? 'was' : 'were'} rejected.`,
      grid(transactionHeads, b.list.map(transactionRow), 'No transactions.'), pager(visit, b.next))]};
};

/** @type {Record<string, string>} */
const routes = {sequencer: 'Written by the sequencer', pool: 'Through the sequencer’s pool', direct: 'Posted directly to the DA layer'};

/** @param {import('./events.js').Event} e */
const rejection = (e) => facts([e.cause ? ['Why', capital(e.cause) + '.'] : null, e.advice ? ['What to do', capital(e.advice) + '.'] : null]);

/** @type {Page} */
export const transaction = async (visit) => {
  const t = await visit.get('transaction', {id: visit.id, cursor: visit.query.get('cursor')}), place = `${t.sequence}.${t.bundle}`, own = t.kind !== 'sequencer';
  const events = t.list.map((/** @type {import('./events.js').Event} */ e) => card(`Event ${place}.${e.event}: ${e.type}`, e.description,
    make('p', {class: 'verdict'}, described(e)), e.cause || e.advice ? rejection(e) : null, fields(e)));
  const rejected = t.list.find((/** @type {import('./events.js').Event} */ e) => e.outcome !== 'OK');
  const proof = rejected ? `dsdn-replay why LOG --event ${place}.${rejected.event}` : `dsdn-replay inspect LOG --where 'seq == ${t.sequence} && bundle == ${t.bundle}'`;
  return {title: 'Transaction ' + place, parts: [heading('Transaction ' + place, result(t), finality(t.sequence, visit.live)),
    card('Summary', null, facts([own ? ['ID', whole(t.id)] : null, ['Batch', batchLink(t.sequence)], ['Time', when(t.time_ms), ' UTC'],
      ['Author', accountLink(t.author)], ['Route', routes[t.kind]], own ? ['Nonce', t.nonce] : null,
      t.valid_until_ms ? ['Valid until', when(t.valid_until_ms), ' UTC'] : null, ['Size', `${size(t.bytes)}, ${some(t.event_count, 'event')}`],
      t.kind === 'pool' && !t.head.ledger ? ['Gas fee', exact(t.gas_fee), note([t.gas_fee === '0' ? '' : worth(t.gas_fee, t.head), count(t.gas) + ' gas'].filter(Boolean).join(' for '))] : null,
      own && !t.head.ledger ? ['Author’s balance', signed(t.balance_change), note('The change by the events, including their own fees but not the fee for publishing them')] : null,
      ['Proof', make('code', {}, proof)]])), ...events, pager(visit, t.next)]};
};
