// @ts-check
// chain.js: the explorer's overview, search results, batches and transactions.
import {chartsOf} from './charts.js';
import {count, exact, make, size, some, tokens} from './parts.js';
import {accountLink, amount, badge, batchLink, beside, both, card, facts, fields, foreign, grid, heading, href, link, nanoUsd, note, outcome, pager, short,
  signed, summary, tiles, transactionLink, usd, when, whole, worth} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {{sequence: number, hash: string, time_ms: number, height: number, transactions: number, events: number, rejected: number, bytes: number,
 *   gas_fees: string}} Batch
 * @typedef {{id: string | null, sequence: number, bundle: number, time_ms: number, kind: string, author: string, event_count: number, rejected: number,
 *   gas_fee: string, event: import('./widgets.js').Event}} Transaction
 */

const LATEST = 8;

/** @param {number} sequence @param {import('./parts.js').Live} live */
const finality = (sequence, live) => (live.settled === null ? null : sequence < live.settled ? badge('Final', 'good') : badge('Not final yet', 'warn'));

/** @param {Transaction} t */
const result = (t) => (!t.rejected ? badge('Applied', 'good') : t.event?.outcome !== 'OK' && t.event && t.event_count <= 2 ? outcome(t.event) :
  badge(t.rejected === t.event_count ? 'Rejected' : `${count(t.rejected)} of ${count(t.event_count)} rejected`, 'bad'));
/** @param {Transaction} t */
const author = (t) => (t.kind === 'sequencer' ? 'the sequencer' : accountLink(t.author, true));
/** @param {Transaction} t */
const contents = (t) => {
  const others = t.event_count - 1 - t.event.event;
  return others ? both(summary(t.event), note(`and ${some(others, 'more event')}`)) : summary(t.event);
};

/** @param {Transaction[]} list */
const transactionGrid = (list) => grid(['Transaction', 'Event', 'Author', 'Outcome', '#Gas fee', '#Batch', '#Time (UTC)'], list.map((t) =>
  [transactionLink(t.id, t.sequence, t.bundle), contents(t), author(t), result(t), t.gas_fee === '0' ? '–' : amount(t.gas_fee), batchLink(t.sequence), when(t.time_ms)]),
'No transactions.');

/** @type {Page} */
export const overview = async (visit) => {
  const [all, charts, batches, latest] = await Promise.all([visit.get('overview'), chartsOf(visit, ['events', 'stored', 'nodes']), visit.get('batches'),
    visit.get('transactions')]);
  const {head} = all, since = all.first ? `since batch ${count(all.first)}` : `${some(all.events, 'event')}`;
  return {title: 'Overview', parts: [heading('Overview', note('Protocol ' + all.protocol)), tiles([
    ['Latest batch', batchLink(head.sequence), when(head.time_ms)],
    ['Transactions', link('transactions', undefined, count(all.transactions)), since],
    ['Stored data', link('files', undefined, size(all.stored)), 'in ' + some(all.files, 'file')],
    ['Active nodes', link('nodes', undefined, count(all.nodes_active)), `of ${count(all.nodes)} registered`],
    ['Active validators', link('validators', undefined, count(all.validators.active)), `of ${count(all.validators.count)} with stake`],
    ['Token supply', link('economy', undefined, tokens(all.issued)), head.price ? `1 NUSA is ${usd(nanoUsd(head))}` : some(all.accounts, 'account')]]),
  ...charts, beside(
    card('Latest batches', link('batches', undefined, 'All batches'), grid(['Batch', 'Hash', '#Transactions', '#Time (UTC)'], batches.list.slice(0, LATEST).map(
      (/** @type {Batch} */ b) => [batchLink(b.sequence), short(b.hash), both(count(b.transactions), note(some(b.events, 'event'))), when(b.time_ms)]), 'No batches.')),
    card('Latest transactions', link('transactions', undefined, 'All transactions'), grid(['Transaction', 'Event', 'Outcome'], latest.list.slice(0, LATEST).map(
      (/** @type {Transaction} */ t) => [transactionLink(t.id, t.sequence, t.bundle), summary(t.event), result(t)]), 'No transactions.')))]};
};

/** The only result is opened at once.  A validator or a node also has an account, which its page links to. @type {Page} */
export const search = async (visit) => {
  /** @type {{kind: string, id: string, hash?: string, name: string}[]} */
  const found = (await visit.get('search', {q: visit.id})).results;
  if (found.length && found.every((one) => one.id === found[0].id && (one === found[0] || one.id.length === 64))) location.replace(href(found[0].kind, found[0].id));
  const rows = found.map((one) => [one.kind[0].toUpperCase() + one.kind.slice(1), link(one.kind, one.id, one.id.length === 64 ? whole(one.hash || one.id) : one.id),
    one.name ? foreign(one.name) : one.kind === 'batch' && one.hash ? short(one.hash) : '–']);
  return {title: 'Search', parts: [heading('Search'), card('Results', both('For “', foreign(visit.id), '”; at most ten of each kind.'),
    grid(['Kind', 'ID', 'Name'], rows, 'Nothing was found. Enter a batch or proposal number, a name, or at least four digits of an address, hash or ID.'))]};
};

/** @param {import('./parts.js').Live} live */
const softBatches = (live) => (!live.soft ? null : card('Soft', null, make('p', {}, badge('Soft', 'warn'),
  ` The sequencer has promised ${some(live.soft, 'more batch', 'more batches')} with ${some(live.soft_transactions ?? 0, 'transaction', 'transactions')}.`,
  ' A soft batch is not applied, has no outcomes, and may be withdrawn.')));

/** @type {Page} */
export const batches = async (visit) => {
  const data = await visit.get('batches', {cursor: visit.query.get('cursor')});
  return {title: 'Batches', parts: [heading('Batches'), softBatches(visit.live), card('Latest first', `This server has the batches ${count(data.first)} to ${count(data.head.sequence)}.`,
    grid(['Batch', 'Hash', '#Transactions', '#Events', '#Rejected', '#Size', '#Gas fees', '#DA height', '#Time (UTC)'], data.list.map((/** @type {Batch} */ b) =>
      [both(batchLink(b.sequence), ' ', visit.live.settled !== null && b.sequence >= visit.live.settled ? finality(b.sequence, visit.live) : null), short(b.hash),
        count(b.transactions), count(b.events), b.rejected ? count(b.rejected) : '–', size(b.bytes), b.gas_fees === '0' ? '–' : amount(b.gas_fees), count(b.height),
        when(b.time_ms)]), 'No batches.'), pager(visit, data.next))]};
};

/** @type {Page} */
export const batch = async (visit) => {
  const b = await visit.get('batch', {id: visit.id, cursor: visit.query.get('cursor')}), title = 'Batch ' + count(b.sequence);
  const step = (/** @type {string} */ text, /** @type {number} */ to) => (to < 0 || to > b.head.sequence ? null : make('a', {class: 'button', href: href('batch', to)}, text));
  return {title, parts: [heading(title, finality(b.sequence, visit.live), make('span', {class: 'pager'}, step('Previous', b.sequence - 1), step('Next', b.sequence + 1))),
    card('Header', null, facts([['Hash', whole(b.hash)], ['Time', when(b.time_ms), ' UTC'], ['DA height', count(b.height)],
      [b.sequence ? 'Previous hash' : 'Genesis hash', whole(b.previous)], ['Sequencer', accountLink(b.publisher)],
      ['Committee epoch', count(b.committee_epoch)], ['Size', size(b.bytes)], ['Gas fees', exact(b.gas_fees)]])),
    card('Transactions', `${some(b.transactions, 'transaction')} with ${some(b.events, 'event')}, of which ${count(b.rejected)} ${b.rejected === 1 ? 'was' : 'were'} rejected.`,
      transactionGrid(b.list), pager(visit, b.next))]};
};

/** @type {Page} */
export const transactions = async (visit) => {
  const data = await visit.get('transactions', {cursor: visit.query.get('cursor')});
  return {title: 'Transactions', parts: [heading('Transactions'), card('Latest first', some(data.count, 'transaction'), transactionGrid(data.list), pager(visit, data.next))]};
};

/** @type {Record<string, string>} */
const routes = {sequencer: 'Written by the sequencer', pool: 'Through the sequencer’s pool', direct: 'Posted directly to the DA layer'};

/** @type {Page} */
export const transaction = async (visit) => {
  const t = await visit.get('transaction', {id: visit.id, cursor: visit.query.get('cursor')}), place = `${t.sequence}.${t.bundle}`, own = t.kind !== 'sequencer';
  const events = t.list.map((/** @type {import('./widgets.js').Event} */ e) => card(`Event ${place}.${e.event}: ${e.type}`, e.description,
    make('p', {class: 'verdict'}, outcome(e), e.outcome === 'OK' ? null : ` Rejected: ${e.meaning}.`), fields(e)));
  return {title: 'Transaction ' + place, parts: [heading('Transaction ' + place, result(t), finality(t.sequence, visit.live)),
    card('Summary', null, facts([own ? ['ID', whole(t.id)] : null, ['Batch', batchLink(t.sequence)], ['Time', when(t.time_ms), ' UTC'],
      ['Author', accountLink(t.author)], ['Route', routes[t.kind]], own ? ['Nonce', t.nonce] : null,
      t.valid_until_ms ? ['Valid until', when(t.valid_until_ms), ' UTC'] : null, ['Size', `${size(t.bytes)}, ${some(t.event_count, 'event')}`],
      t.kind === 'pool' ? ['Gas fee', exact(t.gas_fee), note([t.gas_fee === '0' ? '' : worth(t.gas_fee, t.head), count(t.gas) + ' gas'].filter(Boolean).join(' for '))] : null,
      own ? ['Author’s balance', signed(t.balance_change), note('The change by the events, including their own fees but not the fee for publishing them')] : null,
      ['Proof', make('code', {}, `dsdn-replay why LOG --event ${place}.0`)]])), ...events, pager(visit, t.next)]};
};
