// @ts-check
// governance.js: the list of proposals, and the page of one proposal.  They can only be read here.
import {historyCard} from './events.js';
import {count, exact, make, span} from './parts.js';
import {amount, badge, beside, both, card, facts, foreign, grid, heading, link, listCard, meter, namedLink, note, percent, share, transactionLink,
  when} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {Record<string, string>} Votes the power for each vote, and `total`
 */

/** @type {Record<string, [string, string]>} */
const statuses = {voting: ['Voting', 'warn'], locked: ['Passed, in time lock', 'warn'], passed: ['Passed', 'good'], executed: ['Executed', 'good'],
  rejected: ['Rejected', 'bad'], no_quorum: ['No quorum', 'bad'], vetoed: ['Vetoed', 'bad'], lapsed: ['Lapsed', '']};
const choices = [['yes', 'Yes', 'pot1'], ['no', 'No', 'pot3'], ['abstain', 'Abstain', 'pot7'], ['veto', 'Veto', 'pot5']];

/** The whole bar is the power that can vote. @param {Votes} votes */
const tally = (votes) => meter(choices.map(([key, , colour]) => [votes[key], colour]), votes.total);
/** @param {Votes} votes */
const cast = (votes) => choices.reduce((sum, [key]) => sum + BigInt(votes[key]), 0n);

/** @param {any} p */
const nextDate = (p) => {
  const [name, ms] = p.status === 'voting' ? ['vote ends', p.vote_end_ms] : p.status === 'locked' ? ['lock ends', p.lock_end_ms] :
    p.status === 'passed' ? ['lock ended', p.lock_end_ms] : ['closed', p.closed_ms];
  return both(when(ms), note(name));
};

/** @param {import('./widgets.js').Visit} visit @param {any} data */
export const proposalsCard = (visit, {rules, list, next}) => {
  const rows = list.map((/** @type {any} */ p) => [link('proposal', p.number, count(p.number)), both(link('proposal', p.number, foreign(p.title || 'Untitled')), note(foreign(p.summary))),
    namedLink('validator', p.validator), badge(...statuses[p.status]),
    both(`${share(p.votes.yes, p.votes.total)} yes, ${share(cast(p.votes), p.votes.total)} voted`, tally(p.votes)), nextDate(p)]);
  const remark = (rules.mode === 'full' ? 'Full mode: validators decide.' : 'Transition mode: validators and founders must agree.') +
    ` A vote lasts ${span(rules.vote_ms)} and needs a quorum of ${percent(rules.quorum_bps)} and ${percent(rules.approval_bps)} approval.` +
    ` The time lock is ${span(rules.lock_ms)}, and longer for some changes.`;
  return listCard(visit, {id: 'proposals', title: 'Governance', remark, heads: ['Number', 'Proposal', 'Proposer', 'Status', 'Tally', '#Date (UTC)'], rows,
    empty: 'Nothing has been proposed yet. Validators propose and vote with dsdn-validator.', next});
};

/** @type {Page} */
export const proposal = async (visit) => {
  const p = await visit.get('proposal', {id: visit.id, cursor: visit.query.get('cursor')}), {votes, community, submission} = p, title = 'Proposal ' + count(p.number);
  /** @type {string} */
  const description = submission?.payload.description || '';
  const rows = choices.map(([key, name, colour]) => [both(make('i', {class: 'pot ' + colour}), name), amount(votes[key]), share(votes[key], votes.total),
    community[key] === undefined ? '–' : count(Number(community[key]))]);
  return {title, parts: [heading(title, badge(...statuses[p.status]), p.urgent ? badge('Urgent', 'warn') : null),
    card('What it does', 'The effect is decoded from the event that the proposal authorises. The title and the description are the proposer’s words.', facts([
      ['Effect', make('strong', {}, foreign(p.summary))], ['Title', foreign(p.title)],
      description ? ['Description', ...description.split(/\r?\n/).map((line) => make('p', {}, foreign(line)))] : null,
      p.action ? ['Event', make('code', {}, foreign(`${p.action.type} ${JSON.stringify(p.action.payload)}`))] : null])),
    beside(card('Tally', `${share(cast(votes), votes.total)} of the power has voted. ` + (p.urgent ? 'It passes at once when over two thirds vote yes.' :
      `The quorum is ${percent(p.rules.quorum_bps)}.`), tally(votes), grid(['Vote', '#Power', '#Share', '#Delegators (advisory)'], rows, '')),
    card('Timeline', 'Times are in UTC. An outage postpones those in the future.', facts([['Proposer', namedLink('validator', p.validator)],
      ['Submitted', when(p.created_ms), ...(submission ? [' in ', transactionLink(submission.transaction, submission.seq, submission.bundle)] : [])],
      ['End of the vote', when(p.vote_end_ms)], ['End of the time lock', when(p.lock_end_ms)], ['Closed', when(p.closed_ms)], ['Deposit held', exact(p.deposit)]]))),
    historyCard(visit, p.history)]};
};
