// @ts-check
// log.js: the Log tab, which every catalogue has: transactions, batches, rejected events, the DA layers and a table browser.
import {all, leads} from './behind.js';
import {batchesCard, transactionsCard} from './chain.js';
import {described} from './events.js';
import {brief, changed, count, fill, make, some, span, table} from './parts.js';
import {anchor, badge, card, facts, filter, foreign, grid, listCard, listPage, namedLink, nodeLink, note, pager, share, tiles, when} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 * @typedef {{key: string, row: Record<string, unknown> & {names?: Record<string, string>, '@names'?: Record<string, string>}}} Row
 * @typedef {import('./parts.js').Place & {tables: {name: string, rows: number}[], table: {name: string, count: number, list: Row[]},
 *   refused: {count: number, list: import('./events.js').Event[]}}} Tables
 */

// ---- the table browser ----

const KEY_MAX = 256;
const choice = fill(document.createElement('select'), {id: 'table'}, []), prefix = filter('find-key', 'Key', 'key prefix');
prefix.input.maxLength = KEY_MAX;
prefix.bar.prepend(make('label', {for: 'table'}, 'Browse a table'), choice);

/** The last key of each earlier page of rows. @type {string[]} */
let earlier = [];
choice.addEventListener('input', () => { earlier = []; prefix.input.value = ''; });
prefix.input.addEventListener('input', () => { earlier = []; });

/** The options are updated in place, so that an open list stays open. @param {Tables} s */
const offerTables = (s) => {
  if (!choice.length) {
    choice.append(...s.tables.map((one) => make('option', {value: one.name})));
    choice.value = s.table.name;
  }
  s.tables.forEach((one, i) => { choice.options[i].textContent = `${one.name} (${count(one.rows)})`; });
};

/** @param {string} title @param {boolean} enabled @param {string[]} keys */
const stepButton = (title, enabled, keys) => {
  const button = make('button', {type: 'button', ...(enabled ? {} : {disabled: ''})}, title);
  button.addEventListener('click', () => { earlier = keys; changed(button); });
  return button;
};

/** @param {Row} one @param {string} column */
const cell = ({row}, column) => {
  const value = (row['@names'] ?? row.names)?.[column] ?? row[column] ?? '', text = typeof value === 'object' ? JSON.stringify(value) : String(value);
  return make('td', {class: 'hash', title: text.length > 20 ? text : ''}, text.length > 20 ? text.slice(0, 16) + '…' : text);
};

/** @param {Tables} s */
const rowsCard = (s) => {
  const {name, list} = s.table, columns = [...new Set(list.flatMap(columnsOf))];
  const rows = table(columns, list.map((one) => make('tr', {}, ...columns.map((column) => cell(one, column)))), name), more = s.table.count > list.length;
  return anchor('rows', card(name, `${some(s.table.count, earlier.length ? 'remaining row' : 'row')} in key order, as of the latest batch.`,
    list.length ? make('div', {class: 'scroll', tabindex: 0, role: 'group', 'aria-label': 'Rows'}, rows) : make('p', {class: 'empty'}, 'No matching rows.'),
    !more && !earlier.length ? null : make('p', {class: 'pager'}, stepButton('Previous', earlier.length > 0, earlier.slice(0, -1)),
      stepButton('Next', more, [...earlier, ...list.slice(-1).map((one) => one.key)]))));
};

// ---- the DA layers ----

/** @type {[string, string][]} */
const activationStates = [['Ended', 'good'], ['Active', 'bad'], ['Reconciling', 'warn'], ['Reconciled', 'warn']];

/** @param {any[]} list */
const members = (list) => (list.length ? list.flatMap((m, i) => [i ? ', ' : '', namedLink('validator', m.validator)]) : ['None']);

/** The log only declares outages, and may leave some out.  Certificates on Celestia prove them. @param {import('./parts.js').Live} live */
const provenOutages = ({outages}) => (!outages
  ? [make('p', {class: 'empty'}, 'This server knows only the outages that the log declares. dsdn-replay report lists all that Celestia proves.')]
  : [grid(['Outage from (UTC)', 'To', 'Certified batches', 'By', '#On Celestia from height'], outages.certified.map((s) => [when(s.from_ms), when(s.to_ms),
    s.first === s.last ? count(s.first) : `${count(s.first)} to ${count(s.last)}`, s.emergency ? 'Emergency store' : 'Quorum', count(s.height)]),
  'No outage was found in the proofs.'),
  ...outages.unknown.map((gap) => make('p', {class: 'empty'}, `Outages of batches ${count(gap.first)} to ${count(gap.last)} are unknown, because ${gap.why}.`))]);

/** @param {Visit} visit @param {any} data */
const layersCard = (visit, data) => {
  const rows = data.list.map((/** @type {any} */ a) => [when(a.activated_ms), a.layer === 1 ? 'Quorum' : 'Emergency store', badge(...activationStates[a.state]),
    foreign(a.reason), count(Number(a.last_height)), count(Number(a.state ? a.reconciled_cnt : a.blobs_reconciled))]);
  return anchor('fallback', card('DA layers', null, facts([['Primary layer', data.origin_height === null ? 'None' : 'Height ' + count(data.origin_height)],
    ['Time without batches', data.outage_ms ? span(data.outage_ms) : 'None'],
    ['Validator quorum', ...members(data.quorum), data.quorum.length ? note(`Its threshold is ${count(data.quorum_pct)} %.`) : null],
    ['Emergency store', ...members(data.emergency)]]),
  ...data.origin_height === null ? [] : provenOutages(visit.live),
  grid(['Fallback from (UTC)', 'Layer', 'State', 'Reason', '#Last primary height', '#Batches reconciled'], rows, 'No fallback layer has been activated.'),
  pager(visit, data.next, 'fallback')));
};

// ---- the tab ----

/** @param {import('./parts.js').Live} live */
const softBatches = (live) => (!live.soft ? null : card('Soft', null, make('p', {}, badge('Soft', 'warn'),
  ` The sequencer has promised ${some(live.soft, 'more batch', 'more batches')} with ${some(live.soft_transactions ?? 0, 'transaction', 'transactions')}.`,
  ' A soft batch is not applied, has no outcomes, and may be withdrawn.')));

/** @param {Visit} visit @param {Tables} s */
const rejectedCard = (visit, s) => listCard(visit, {id: 'rejected', title: 'Latest rejected events', total: s.refused.count,
  remark: null, heads: ['Place', 'Event', 'Node or author', '#Time'],
  rows: s.refused.list.map((e) => {
    const place = `${e.seq}.${e.bundle}.${e.event}`;
    return [leads(place, {title: 'Event ' + place, note: '', where: `place == ${place}`, command: `dsdn-replay why LOG --event ${place}`}), described(e),
      e.node ? nodeLink(e.node) : e.author === 'authority' ? 'the sequencer' : brief(e.author), when(e.time_ms)];
  }), empty: 'No events were rejected.'});

/** @param {Tables} s @param {import('./parts.js').Live} live */
const progress = (s, live) => {
  const pending = live.settled === null ? null : s.sequence + 1 - live.settled, lag = live.head === null || live.height === null ? null : live.head - live.height;
  return (pending === null ? 'finality unknown' : pending > 0 ? some(pending, 'batch', 'batches') + ' not final yet' : 'final') +
    (lag === null ? '' : lag > 0 ? `; ${some(lag, 'height')} behind` : '; up to date');
};

/** @param {Tables} s @returns {import('./widgets.js').Verdict} */
export const logVerdict = (s) => [`${count(s.refused.count)} of ${some(s.events, 'event')} rejected`, ''];

/** @type {Page} */
export const log = async (visit) => {
  const [s, transactions, batches, layers] = await Promise.all([visit.state('tables', {table: choice.value, find: prefix.text(), after: earlier.at(-1) ?? null}),
    listPage(visit, 'transactions'), listPage(visit, 'batches'), listPage(visit, 'fallback')]);
  offerTables(s);
  return {title: 'Log', verdict: logVerdict(s), parts: [tiles([
    ['Batch', leads(count(s.sequence), all(`Events of batch ${count(s.sequence)}`, `seq == ${s.sequence}`)), progress(s, visit.live)],
    ['Events', leads(count(s.events), all('Latest events', 'seq >= 0')), 'since the genesis'],
    ['Rejected events', leads(count(s.refused.count), all('Rejected events', 'outcome != OK')), s.refused.count ? share(s.refused.count, s.events) + ' of all' : 'none']]),
  softBatches(visit.live), transactions && transactionsCard(visit, transactions), batches && batchesCard(visit, batches), rejectedCard(visit, s),
  layers && layersCard(visit, layers), prefix.bar, rowsCard(s)]};
};

/** Only the names of enumeration values are a plain object. @param {Row} one */
function columnsOf({row}) {
  return Object.keys(row).filter((column) => Object.prototype.toString.call(row[column]) !== '[object Object]');
}
