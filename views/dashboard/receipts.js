// @ts-check
// receipts.js: pay for work: what nodes earned, what was not paid and why, and the receipts of a node or a payer.
import {leads, why} from './behind.js';
import {brief, capital, count, make, request, some, tokens} from './parts.js';
import {amount, amountIfAny, anchor, badge, both, card, grid, listCard, nodeLink, note, when} from './widgets.js';
/**
 * @typedef {import('./parts.js').Node} Node
 * @typedef {import('./widgets.js').Visit} Visit
 * @typedef {{cause: string | null, code: string | null, meaning: string | null}} Why
 * @typedef {Why & {receipt: string, kind: string, node: Node | null, payer: string, units: string, stage: string, batch: number, time_ms: number}} Receipt
 * @typedef {{units: string, count: number}} Part
 * @typedef {{earned: string, validators: string, treasury: string, unsigned: Part, signed: Part, claimed: Part, paid: Part, given_back: Part}} Sums
 * @typedef {Sums & {node: Node, uncollected: string | null, code: string | null, meaning: string | null}} Earner
 * @typedef {{owner: string, funds: string, left: string, bytes: number, until_ms: number | null, state: string}} Lease
 * @typedef {{issued: string, balances: string, staked: string, unbonding: string, treasury: string, validators: string, leases: string,
 *   receipts: string, workloads: string, delegated: string, deposits: string, row_deposits: string,
 *   genesis: string, minted: string, burned: string, adds_up: boolean}} Supply
 * @typedef {import('./parts.js').Place & {paid_work: boolean, supply: Supply, all: Sums, causes: (Why & Part)[],
 *   nodes: Sums & {count: number, list: Earner[]},
 *   leases: {count: number, left: string, uncollected: string, behind: number, over: number, list: Lease[]}}} Money
 */

/** @param {string[]} units */
const sum = (...units) => units.reduce((total, one) => total + BigInt(one), 0n).toString();
/** @param {Sums} s */
export const underWay = (s) => ({units: sum(s.unsigned.units, s.signed.units, s.claimed.units), count: s.unsigned.count + s.signed.count + s.claimed.count});

/** Why a reward went back, or would not be paid. @param {Why} unpaid */
const reason = (unpaid) => {
  const causes = {unsigned: 'the committee did not sign it in time', lost: 'the node lost data, or the sampled data was deleted',
    refuted: 'the result was proven wrong', unclaimed: unpaid.code ? 'it could not be claimed: ' + unpaid.meaning : 'it was not claimed in time'};
  return unpaid.cause ? causes[/** @type {'unsigned' | 'lost' | 'refuted' | 'unclaimed'} */ (unpaid.cause)] : unpaid.meaning || '';
};

/** @param {Visit} visit @param {Money} m */
export const earningsCard = (visit, {nodes: n}) => listCard(visit, {id: 'earnings', title: 'Earnings', total: n.count,
  remark: `${some(n.count, 'node')} earned ${tokens(n.earned)}; the highest first.`, heads: ['Node', '#Earned', '#Pending', '#Not paid'],
  rows: n.list.map((one) => [both(nodeLink(one.node), one.meaning ? make('small', {class: 'no'}, 'cannot be paid now: ' + one.meaning) : null),
    both(amount(one.earned), note(some(one.paid.count, 'receipt'))),
    both(amountIfAny(underWay(one).units), Number(one.uncollected) ? note(tokens(one.uncollected || '0') + ' to collect') : null), amountIfAny(one.given_back.units)]),
  empty: 'No matching node has earned anything.'});

/** @param {Money} m */
export const unpaidCard = (m) => anchor('unpaid', card('Unpaid rewards by cause',
  'Pay for compute is refunded. Rent is forfeited or joins the node’s next receipt; before protocol 3.0.0 it was refunded.',
  grid(['Cause', '#Receipts', '#Amount'], m.causes.map((one) => [both(capital(reason(one)), one.code ? note(one.code) : null), count(one.count), amount(one.units)]),
    'No receipt has ended unpaid.')));

/** @type {Record<string, [string, string]>} */
const stages = {unsigned: ['To be signed', 'warn'], signed: ['To be claimed', 'warn'], claimed: ['Open to challenge', 'warn'], paid: ['Paid', 'good'],
  given_back: ['Not paid', 'bad']};

/** Null if the node or payer has no receipts. @param {Visit} visit @param {string} key */
export const receiptsCard = async (visit, key) => {
  /** @type {{receipts: Receipt[], more: boolean}} */
  const {receipts, more} = await request('dashboard/receipts?key=' + key);
  const rows = receipts.sort((a, b) => b.batch - a.batch).map((r) => [leads(brief(r.receipt), {title: 'Receipt ' + r.receipt.slice(0, 12),
    note: 'Latest events first.', key: r.receipt, events: 'payments', command: why('receipt', r.receipt)}),
  both(capital(r.kind) + ' by ', nodeLink(r.node)), both(badge(...stages[r.stage]), r.cause ? note(reason(r)) : null), amount(r.units), when(r.time_ms)]);
  return !rows.length ? null : listCard(visit, {id: 'receipts', title: 'Receipts', remark: more ? `The latest ${rows.length}.` : 'Latest first.',
    heads: ['Receipt', 'Work', 'Status', '#Amount', '#Time (UTC)'], rows, empty: ''});
};
