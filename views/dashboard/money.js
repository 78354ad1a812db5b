// @ts-check
// money.js: the page about money: who earned, what was not paid and why, who pays, what the supply is made of.
import {all, leads, why} from './behind.js';
import {brief, called, count, draw, figure, find, make, mark, section, size, some, span, table, time, tokens} from './parts.js';
/**
 * @typedef {import('./parts.js').Node} Node
 * @typedef {import('./behind.js').Behind} Behind
 * @typedef {{cause: string | null, code: string | null, meaning: string | null}} Why
 * @typedef {Why & {receipt: string, kind: string, node: Node | null, payer: string, units: string, stage: string, batch: number, time_ms: number}} Receipt
 * @typedef {{units: string, count: number}} Part
 * @typedef {{earned: string, validators: string, treasury: string, unsigned: Part, signed: Part, claimed: Part, paid: Part, given_back: Part}} Sums
 * @typedef {Sums & {node: Node, uncollected: string | null, code: string | null, meaning: string | null}} Earner
 * @typedef {{owner: string, funds: string, left: string, bytes: number, until_ms: number | null, state: string}} Lease
 * @typedef {{issued: string, balances: string, staked: string, unbonding: string, treasury: string, validators: string, leases: string,
 *   receipts: string, workloads: string, delegated: string, deposits: string, genesis: string, minted: string, burned: string, adds_up: boolean}} Supply
 * @typedef {import('./parts.js').Place & {paid_work: boolean, supply: Supply, all: Sums, causes: (Why & Part)[],
 *   nodes: Sums & {count: number, list: Earner[]},
 *   leases: {count: number, left: string, uncollected: string, behind: number, over: number, list: Lease[]}}} Money
 */

/** @param {string[]} units */
const sum = (...units) => units.reduce((all, one) => all + BigInt(one), 0n).toString();
/** @param {Sums} s */
const underWay = (s) => ({units: sum(s.unsigned.units, s.signed.units, s.claimed.units), count: s.unsigned.count + s.signed.count + s.claimed.count});

/** Why a reward went back, or would not be paid. @param {Why} why */
const reason = (why) => {
  const causes = {unsigned: 'the committee did not sign it in time', lost: 'the node lost data, or the sampled data was deleted',
    refuted: 'the result was proven wrong', unclaimed: why.code ? 'it could not be claimed: ' + why.meaning : 'it was not claimed in time'};
  return why.cause ? causes[/** @type {'unsigned' | 'lost' | 'refuted' | 'unclaimed'} */ (why.cause)] : why.meaning || '';
};

/** @param {Receipt} r @returns {Behind} */
const payment = (r) => ({title: 'Receipt ' + r.receipt.slice(0, 10), note: `${tokens(r.units)} for ${r.kind} by ${called(r.node)}. Latest events first.`,
  ...paid(r.receipt), command: why('receipt', r.receipt)});
/** @param {Receipt} r */
const receipt = (r) => make('li', {class: r.stage === 'given_back' ? 'no' : ''}, make('span', {class: 'amount'}, tokens(r.units)), make('span', {}, make('strong', {}, r.stage === 'given_back' ? 'not paid' : r.stage), ' ',
  leads(make('span', {}, 'receipt ', brief(r.receipt)), payment(r)), make('small', {}, `${r.kind} by ${called(r.node)} · ${time(r.time_ms)}`), r.cause ? make('small', {}, reason(r)) : null));
/** The receipts of a node, of who pays, or one of them, and their events. @param {string} key @returns {Pick<Behind, 'key' | 'events' | 'rows'>} */
const paid = (key) => ({key, events: 'payments', rows: {question: 'receipts?key=' + key,
  list: ({receipts, more}) => [...receipts.map(receipt), ...(more ? [make('li', {class: 'soft'}, 'and older ones')] : [])]}});

/** @param {Node} n @returns {Behind} */
const nodeMoney = (n) => ({title: called(n), note: 'The latest receipts of this node, and their events.', ...paid(n.id), command: why('earning', n.id)});
/** @param {string} owner @returns {Behind} */
const ownerMoney = (owner) => ({title: 'Owner ' + owner.slice(0, 10), note: 'This owner’s rent payments, and the receipts of the nodes that store the data.', ...paid(owner),
  command: why('lease', owner)});

/** @param {Money} m */
const nodes = (m) => {
  const n = m.nodes, rows = n.list.map((one) => {
    const way = underWay(one), back = one.given_back, later = one.uncollected === null || one.uncollected === '0' ? null : make('small', {}, tokens(one.uncollected) + ' to collect');
    return make('tr', {}, make('th', {scope: 'row'}, leads(called(one.node), nodeMoney(one.node)), ' ', mark(one.node), make('small', {}, one.node.zone), one.meaning ? make('small', {class: 'no'}, 'cannot be paid now: ' + one.meaning) : null),
      make('td', {class: 'number'}, make('strong', {}, tokens(one.earned)), make('small', {}, some(one.paid.count, 'receipt'))),
      make('td', {class: 'number', 'data-name': 'pending'}, way.count ? tokens(way.units) : '–', later),
      make('td', {class: 'number' + (back.count ? ' no' : ''), 'data-name': 'not paid'}, back.count ? tokens(back.units) : '–', back.count ? make('small', {}, some(back.count, 'receipt')) : null));
  });
  section('earned', 'Node earnings', n.count > rows.length ? `Top ${rows.length} of ${count(n.count)} nodes; ${tokens(n.earned)} in total` :
    `${some(n.count, 'node')}; ${tokens(n.earned)} in total`,
  rows.length ? table(['Node', '#Earned', '#Pending', '#Not paid'], rows, 'Node earnings') : make('p', {class: 'empty'}, 'No matching node has earned anything.'));
};

/** @param {Money} m */
const unpaid = (m) => {
  const rows = m.causes.map((one) => make('tr', {}, make('th', {scope: 'row'}, reason(one).replace(/^./, (first) => first.toUpperCase()), one.code ? make('small', {}, make('code', {}, one.code)) : null),
    make('td', {class: 'number'}, tokens(one.units), make('small', {}, some(one.count, 'receipt')))));
  section('unpaid', 'Unpaid rewards by cause', 'Pay for compute is refunded. Rent is forfeited or joins the node’s next receipt; before protocol 3.0.0 it was refunded.',
    rows.length ? table(['Cause', '#Tokens'], rows, 'Unpaid rewards by cause') : make('p', {class: 'empty'}, 'No receipt has ended unpaid.'));
};

/** @param {Lease} l @param {Money} m */
const lasts = (l, m) => {
  if (l.state === 'behind' && l.until_ms !== null && l.until_ms > m.time_ms)
    return make('span', {class: 'bad', title: 'deleted on ' + time(l.until_ms)}, 'in arrears, ' + span(l.until_ms - m.time_ms));
  if (l.state !== 'runs') return l.state === 'over' ? 'expired' : 'overdue';
  return l.until_ms === null ? 'no expiry' : make('span', {title: 'until ' + time(l.until_ms)}, span(l.until_ms - m.time_ms));
};

/** @param {Money} m */
const leases = (m) => {
  const l = m.leases, rows = l.list.map((one) => make('tr', {}, make('th', {scope: 'row'}, leads(brief(one.owner), ownerMoney(one.owner)), make('small', {}, size(one.bytes) + ' paid for')),
    make('td', {class: 'number'}, tokens(one.left), make('small', {}, `of ${tokens(one.funds)} paid in`)),
    make('td', {class: 'number' + (one.state === 'runs' ? '' : ' no'), 'data-name': 'lasts'}, lasts(one, m))));
  section('leases', 'Storage rent', `${some(l.count, 'owner')} with ${tokens(l.left)} left; ${tokens(l.uncollected)} earned but not collected`,
    rows.length ? table(['Owner', '#Left', '#Lasts'], rows, 'Storage rent') : make('p', {class: 'empty'}, 'No matching owner has paid rent.'));
};

const pots = /** @type {[keyof Supply, string][]} */ ([['balances', 'In accounts'], ['staked', 'Staked'], ['unbonding', 'Unbonding'], ['leases', 'Prepaid rent'],
  ['workloads', 'Reserved for workloads'], ['receipts', 'Owed on receipts'], ['validators', 'Due to validators'], ['treasury', 'Treasury'],
  ['delegated', 'Delegated'], ['deposits', 'Proposal deposits']]);

/** @param {Money} m */
const supply = (m) => {
  const s = m.supply, issued = Number(s.issued) || 1;
  let at = 0;
  const bar = draw('svg', {class: 'pots', viewBox: '0 0 1000 10', preserveAspectRatio: 'none', 'aria-hidden': 'true'}, ...pots.map(([name], i) => {
    const width = 1000 * Number(s[name]) / issued, piece = draw('rect', {x: at, width, height: 10, class: 'pot' + i});
    at += width;
    return piece;
  }));
  const rows = pots.map(([name, title], i) => make('tr', {}, make('th', {scope: 'row'}, make('i', {class: 'pot pot' + i, 'aria-hidden': 'true'}), title),
    make('td', {class: 'number'}, tokens(String(s[name]))), make('td', {class: 'number soft'}, (100 * Number(s[name]) / issued).toFixed(2) + ' %')));
  const total = make('tr', {class: 'sum'}, make('th', {scope: 'row'}, s.adds_up ? 'Total issued' : 'The total does NOT match the tokens issued'),
    make('td', {class: 'number'}, tokens(s.issued)), make('td', {class: 'number soft'}, '100 %'));
  const origins = [['Issued by the genesis', s.genesis], ['Plus minted', s.minted], ['Less burnt', s.burned]].map(([title, units]) =>
    make('tr', {}, make('th', {scope: 'row', class: 'soft'}, title), make('td', {class: 'number soft'}, tokens(units)), make('td', {})));
  section('supply', 'Token supply', `From rewards, validators received ${tokens(m.all.validators)}, and the treasury and the sequencer together ${tokens(m.all.treasury)}`, bar,
    make('table', {'aria-label': 'Token supply'}, make('tbody', {}, ...rows, total, ...origins)));
};

/** @param {Money} m */
const figures = (m) => {
  const way = underWay(m.all), l = m.leases, next = l.list.find((one) => one.state === 'runs' && one.until_ms);
  const worst = [...m.causes].sort((a, b) => b.count - a.count)[0], late = l.behind + l.over;
  find('money-figures', HTMLElement).replaceChildren(
    figure('Earned by nodes', leads(tokens(m.all.earned), all('Payments', 'type == ClaimSubmitted && outcome == OK')), some(m.all.paid.count, 'receipt') + ' paid'),
    figure('Pending', leads(tokens(way.units), all('Created and signed receipts', 'type =~ Receipt* || type == RentCollected || type == RewardCollected || type == UsageProofSubmitted')),
      `${count(m.all.unsigned.count)} to be signed, ${count(m.all.signed.count)} to be claimed` + (m.all.claimed.count ? `, ${count(m.all.claimed.count)} open to challenge` : '')),
    figure('Not paid', leads(tokens(m.all.given_back.units), all('Rejected collections and claims', 'family == receipt && outcome != OK'), 100 * Number(m.all.given_back.units) > Number(m.all.paid.units) ? 'bad' : ''),
      worst ? `mostly because ${reason(worst)}` : 'none'),
    figure('Owners out of rent', leads(count(late), all('Rent payments and withdrawals', 'type == RentPaid || type == RentWithdrawn'), late ? 'bad' : ''),
      next && next.until_ms ? `next expiry in ${span(Math.max(0, next.until_ms - m.time_ms))}` : 'no upcoming expiry'),
    figure('Supply', leads(tokens(m.supply.issued), {title: 'Token supply', note: 'The genesis supply, plus rewards and subsidy that were minted, less what was burnt. These events move tokens.', where: 'family == chain || family == receipt',
      command: 'dsdn-replay query LOG --table supply --at seq:' + m.sequence}, m.supply.adds_up ? '' : 'bad'), m.supply.adds_up ? 'adds up exactly' : 'does NOT add up'));
};

/** @param {Money} m */
export const showMoney = (m) => {
  const line = find('verdict', HTMLElement), bad = !m.supply.adds_up;
  line.className = bad ? 'bad' : 'good';
  line.textContent = bad ? 'The token totals do not match the supply' : m.paid_work ? 'Every token is accounted for' : 'This network does not pay for work';
  figures(m);
  nodes(m);
  unpaid(m);
  leases(m);
  supply(m);
};
