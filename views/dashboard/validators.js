// @ts-check
// validators.js: the Validators tab, with the leaderboard, governance and the committee; and the page of one validator.
import {unindexedHistory} from './behind.js';
import {historyCard} from './events.js';
import {proposalsCard} from './governance.js';
import {brief, count, draw, exact, make, some, span, tokens} from './parts.js';
import {amount, anchor, badge, both, card, facts, foreign, grid, heading, link, listCard, listPage, namedLink, note, pager, percent, share, tiles, when, whole,
  worth} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 */

const WINDOWS = 64;

/** @type {Record<string, [string, string]>} */
const statuses = {active: ['Active', 'good'], candidate: ['Candidate', ''], jailed: ['Jailed', 'bad'], closed: ['Closed', 'bad'], none: ['Not a validator', '']};
/** @param {string} name */
export const status = (name) => badge(...statuses[name]);

/** One mark for each of the last windows, the newest on the right.  A miss differs in height as well as in colour. @param {string} marks */
const strip = (marks) => draw('svg', {class: 'windows', viewBox: `0 0 ${WINDOWS} 10`, preserveAspectRatio: 'none', role: 'img',
  'aria-label': `reported in ${marks.replaceAll('0', '').length} of the last ${marks.length} windows`},
...[...marks.padStart(WINDOWS, '-')].map((mark, i) => draw('rect', {x: i, width: 0.75, y: mark === '0' ? 5 : 0, height: mark === '0' ? 5 : 10,
  class: mark === '1' ? 'reported' : mark === '0' ? 'missed' : 'unknown'})));

/** @param {number} n */
const times = (n) => (n === 1 ? 'once' : count(n) + ' times');
/** @param {any} v */
const uptime = (v) => share(v.windows_reported, v.windows_reported + v.windows_missed);
/** @param {any} v */
const commission = (v) => both(percent(v.commission_bps), v.next_commission_ms ? note(percent(v.next_commission_bps) + ' from ', when(v.next_commission_ms)) : null);

/** @type {[string, string][]} */
const committeeStates = [['Pending', 'warn'], ['Active', 'good'], ['In hand-off', 'warn'], ['Replaced', '']];
const methods = ['The genesis', 'A decision', 'Rotation', 'Takeover'];
const ceremonyStates = ['None', 'Called', 'Packages', 'Shares', 'Objections', 'Done', 'Failed'];

/** @param {any} entry */
const committeeRow = ({committee: c, members}) => [count(Number(c.epoch)), badge(...committeeStates[c.state]), methods[c.method],
  both(...members.map((/** @type {any} */ m) => make('div', {title: `Member ${m.id}, share ${m.share_index}`}, namedLink('validator', m.validator)))),
  `${count(c.threshold)} of ${count(members.length)}`, brief(c.group_public), when(c.epoch_start)];

/** @param {Visit} visit @param {any} data */
const committeeCard = (visit, {sequencer, epoch, ceremony, list, next}) => listCard(visit, {id: 'committee', title: 'Committee',
  remark: both(`Sequencer key in epoch ${count(epoch)}: `, whole(sequencer),
    ceremony ? `. Key generation for epoch ${count(Number(ceremony.epoch))}: ${ceremonyStates[ceremony.state].toLowerCase()}.` : null),
  heads: ['Epoch', 'State', 'Chosen by', 'Members', '#Threshold', 'Group key', '#Start (UTC)'], rows: list.map(committeeRow),
  empty: 'One coordinator signs the batches; the log records no committee.', next});

/** @type {Page} */
export const validators = async (visit) => {
  const [data, committees] = await Promise.all([listPage(visit, 'validators'), listPage(visit, 'committee')]), totals = data.validators;
  const proposals = data.head.governance && await listPage(visit, 'proposals');
  const rows = data.list.map((/** @type {any} */ v) => [count(v.rank), namedLink('validator', {id: v.validator, name: v.name}),
    both(status(v.status), v.jailings ? note('jailed ' + times(v.jailings)) : null), both(amount(v.power), note(share(v.power, totals.power))),
    both(amount(v.delegated), note(some(v.delegators, 'delegator'))), commission(v), uptime(v), strip(v.windows), amount(v.earned)]);
  return {title: 'Validators', parts: [
    tiles([['Active', count(totals.active), `of ${count(totals.count)} with stake`], ['Jailed', count(totals.jailed)], ['Voting power', amount(totals.power), 'own and delegated stake'],
      ['Reporting window', totals.window_ms ? span(totals.window_ms) : 'off', totals.window_ms ? 'one report is due in each' : 'validators do not report']]),
    listCard(visit, {id: 'validators', title: 'Validators',
      remark: 'Ranked by voting power. Stake is a commitment that can be slashed; it says nothing about a validator’s hardware.',
      heads: ['Rank', 'Validator', 'Status', '#Voting power', '#Delegated', '#Commission', '#Uptime', 'Last 64 windows', '#Rewards'], rows,
      empty: 'There are no validators.', next: data.next}),
    proposals ? proposalsCard(visit, proposals) : anchor('proposals', card('Governance', 'There are no proposals in Bootstrap mode.')), committeeCard(visit, committees)]};
};

/** @type {Page} */
export const validator = async (visit) => {
  const {id} = visit, [v, rewards, events] = await Promise.all([visit.get('validator', {id}), visit.latest('validator_rewards', {id, cursor: visit.query.get('epochs')}),
    visit.latest('history', {id, cursor: visit.query.get('cursor')})]);
  return {title: 'Validator ' + (v.name || v.validator.slice(0, 12)), parts: [heading('Validator', v.name ? foreign(v.name) : null, status(v.status)),
    tiles([['Voting power', amount(v.power), share(v.power, v.validators.power) + ' of all'], ['Own stake', amount(v.own_stake), worth(v.own_stake, v.head)],
      ['Delegated', amount(v.delegated), 'by ' + some(v.delegators, 'account')], ['Commission', percent(v.commission_bps)],
      ['Uptime', uptime(v), `${count(v.windows_missed)} of ${some(v.windows_reported + v.windows_missed, 'window')} missed`],
      ['Rewards', amount(v.earned), 'with its delegators’ part']]),
    card('Details', v.website || v.description ? 'The validator chose its name, website and description. Nobody has checked them.' : null, facts([
      ['Address', link('account', v.address, whole(v.address))], ['Key', whole(v.validator)], v.website ? ['Website', foreign(v.website)] : null,
      v.description ? ['Description', foreign(v.description)] : null, ['Commission', commission(v)], v.pending === '0' ? null : ['Pending delegations', tokens(v.pending)],
      ['Last 64 windows', strip(v.windows), note('The newest is on the right. A tall mark is a report, a short one a miss, and a pale one was not judged.')],
      ['Jail', v.jailings ? 'Jailed ' + times(v.jailings) : 'Never jailed', v.jailed_until_ms ? note('It can leave without a fee from ', when(v.jailed_until_ms), ' UTC') : null]])),
    rewards && card('Rewards by epoch', 'What reporting windows paid to the validator and its delegators.', grid(['Epoch began (UTC)', '#Rewards', '#Delegated at its end', '#Commission'],
      rewards.list.map((/** @type {any} */ epoch) => [when(epoch.epoch_ms), exact(epoch.earned), exact(epoch.bonded), percent(epoch.commission_bps)]), 'No rewards yet.'),
    pager(visit, rewards.next, 'epochs')),
    events ? historyCard(visit, events.history) : unindexedHistory(v.validator)]};
};
