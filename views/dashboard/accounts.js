// @ts-check
// accounts.js: the list of accounts, and the page of one account.
import {workloadsOf} from './computing.js';
import {marketOf} from './market.js';
import {historyCard} from './events.js';
import {count, exact, size, some, span, tokens} from './parts.js';
import {earningsCard, receiptsCard} from './receipts.js';
import {lasts} from './storage.js';
import {status} from './validators.js';
import {amount, amountIfAny, both, card, facts, foreign, grid, heading, idLink, link, listCard, namedLink, note, pager, percent, share, signed, tiles, when, whole,
  worth} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 */

/** @param {Visit} visit @param {any} data */
export const accountsCard = (visit, data) => listCard(visit, {id: 'accounts', title: 'Accounts',
  remark: `${some(data.count, 'account')}, largest first. Staked and delegated tokens are not counted here.`, heads: ['Rank', 'Address', '#Spendable', '#Vesting', '#Share of supply'],
  rows: data.list.map((/** @type {any} */ a) => [count(a.rank), both(link('account', a.address, whole(a.address)), a.account.name ? note(foreign(a.account.name)) : null),
    amount(a.balance), amountIfAny(a.vesting), share(BigInt(a.balance) + BigInt(a.vesting), data.issued)]), empty: 'No account holds tokens.', next: data.next});

/** @param {any} row of the table account */
const vesting = (row) => {
  const after = (/** @type {string} */ seconds) => when(Number(row.vest_start) + Number(seconds) * 1000);
  return both(exact(row.vest_total), ' over ' + span(Number(row.vest_len_s) * 1000), note('from ', after('0'), ' to ', after(row.vest_len_s),
    ...(row.vest_cliff_s === '0' ? [] : ['; nothing before ', after(row.vest_cliff_s)])));
};

/** @param {any[]} list */
const delegations = (list) => card('Delegations', 'Rewards are added to the delegation, and slashes are taken from it.',
  grid(['Validator', 'Status', '#Commission', '#Value', '#Pending', '#Rewards'], list.map((d) => [namedLink('validator', {id: d.validator, name: d.name}), status(d.status),
    percent(d.commission_bps), exact(d.amount), d.pending === '0' ? '–' : both(exact(d.pending), note('until ', when(d.pending_until_ms))), signed(d.rewards)]), ''));

/** @param {any[]} list */
const stakes = (list) => card('Stake', null, grid(['On', 'Role', '#Staked', '#Unbonding'], list.map((s) =>
  [namedLink(s.role === 'node' ? 'search' : s.role, s.on), s.role, exact(s.amount), s.unbonding === '0' ? '–' : exact(s.unbonding)]), ''));

/** @param {any[]} list */
const unbonding = (list) => card('Unbonding', 'These tokens can be slashed until they are paid. An outage postpones the payment.',
  grid(['From', 'Kind', '#Amount', '#Due (UTC)'], list.map((u) => [idLink('search', u.from), u.kind, exact(u.amount), when(u.due_ms)]), ''));

/** @param {Visit} visit @param {any} data */
const rewards = (visit, data) => card('Rewards by epoch', 'The change in value of the delegations, without deposits and withdrawals.' +
  (data.complete ? '' : ' Only 32 of the validators that this account has used are counted.'),
grid(['Epoch began (UTC)', 'Validators', '#Value at its end', '#Reward'], data.list.map((/** @type {{epoch_ms: number, reward: string, validators: any[]}} */ epoch) =>
  [when(epoch.epoch_ms), epoch.validators.length ?
    both(...epoch.validators.flatMap((one, i) => [i ? ', ' : '', namedLink('validator', one.validator)])) : 'still pending',
    exact(String(epoch.validators.reduce((sum, one) => sum + BigInt(one.value), 0n))), signed(epoch.reward)]), ''), pager(visit, data.next, 'epochs'));

/** @param {{month: string, tiers?: any[]}[]} months */
const serviceLevels = (months) => {
  const levels = months.flatMap(({month, tiers = []}) => tiers.map((level) => ({month, ...level})));
  const events = (/** @type {any[]} */ list) => both(...list.flatMap((e, i) => [i ? ', ' : '', link('batch', String(e.sequence), e.type)]));
  return card('Storage tiers', 'As on the invoice. Only an operator that sold the tier owes a credit; the network pays none. ' +
    'The log sees a failed node only once it is quarantined, and sees neither slow reads nor the RPO.',
  grid(['Month', 'Tier', 'Result', '#Available', '#Longest recovery', '#Incidents', '#Credit'], levels.map((l) => [l.month, l.tier, l.verdict,
    both(`${l.availability_ppm / 10000}%`, note('target ' + percent(l.target_bps))), both(l.recovery_ms ? span(l.recovery_ms) : '–', note('RTO ' + span(l.rto_ms))),
    count(l.incident_count), exact(l.credit)]), 'No data had a tier in this month or the last.'),
  grid(['Incident began (UTC)', 'Ended', 'Tier', '#Unreadable', 'Events'], levels.flatMap((l) => l.incidents.map((/** @type {any} */ i) =>
    [when(i.start_ms), i.end_ms ? when(i.end_ms) : '–', l.tier, i.unreadable_ms ? span(i.unreadable_ms) : '–', events(i.events)])), 'There were no incidents.'));
};

/** @type {Page} */
export const account = async (visit) => {
  const [a, earned] = await Promise.all([visit.get('account', {id: visit.id, cursor: visit.query.get('cursor')}),
    visit.get('delegator_rewards', {id: visit.id, cursor: visit.query.get('epochs')})]);
  const {id, name} = a.account;
  const [m, receipts, workloads, market] = await Promise.all([visit.state('money', {find: '=' + id}), receiptsCard(visit, id), workloadsOf(visit, id),
    marketOf(visit, a.head, id)]);
  const [lease] = m.leases.list;
  /** @param {string} title @param {string} units @returns {[string, Element, string]} */
  const tile = (title, units) => [title, amount(units), worth(units, a.head)];
  return {title: 'Account ' + a.address.slice(0, 15), parts: [heading('Account', name ? foreign(name) : null),
    tiles([tile('Total', a.total), tile('Spendable', a.balance), tile('Vesting', a.vesting), tile('Staked', a.staked), tile('Delegated', a.delegated),
      tile('Unbonding', a.unbonding_total)]),
    card('Details', null, facts([['Address', whole(a.address)], ['Key', whole(id)], ['Spendable', exact(a.balance)], a.rent === '0' ? null : ['Prepaid rent', tokens(a.rent)],
      lease && ['Rent lasts', lasts(lease, m), note('for ' + size(lease.bytes))],
      a.prepaid_slots === '0' ? null : ['Prepaid slots', tokens(a.prepaid_slots)],
      a.workload_fees === '0' ? null : ['Workload fees', tokens(a.workload_fees)], a.bonds === '0' ? null : ['Bonds', tokens(a.bonds)],
      a.row && a.row.vest_total !== '0' ? ['Vesting schedule', vesting(a.row)] : null,
      a.is_validator ? ['Validator', idLink('validator', id)] : null, a.is_node ? ['Node', idLink('node', id)] : null])),
    a.service_levels ? serviceLevels(a.service_levels) : null,
    a.delegations.length ? delegations(a.delegations) : null, a.stakes.length ? stakes(a.stakes) : null, a.unbonding.length ? unbonding(a.unbonding) : null,
    historyCard(visit, a.history), earned.list.length ? rewards(visit, earned) : null, m.nodes.count ? earningsCard(visit, m) : null, receipts, workloads, ...market]};
};

/** A key or hash in a user's ledger, with the events that name it. @type {Page} */
export const keyHistory = async (visit) => {
  const {history} = await visit.get('history', {id: visit.id, cursor: visit.query.get('cursor')});
  return {title: 'Key', parts: [heading('Key'), card('Summary', null, facts([['ID', whole(visit.id)]])), historyCard(visit, history)]};
};
