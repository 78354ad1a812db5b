// @ts-check
// computing.js: the Computing tab, with workloads, disputes and the market; and the page of one workload.
import {all, leads, why} from './behind.js';
import {historyCard} from './events.js';
import {marketCards} from './market.js';
import {capital, count, exact, make, size, some, span, time, tokens, until} from './parts.js';
import {accountLink, amount, amountIfAny, anchor, beside, both, card, facts, filter, grid, heading, idLink, link, listCard, nodeLink, note, tiles, when,
  whole} from './widgets.js';
/**
 * @typedef {import('./parts.js').Node} Node
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 * @typedef {{state: string, how: string | null, count: number, fee: string, cost: string}} Total
 * @typedef {{workload: string, submitter: string | null, kind: string, state: string, how: string | null, submitted_ms: number, since_ms: number, until_ms: number | null,
 *   nodes: Node[], wanted: number, tries: number, fee: string, cost: string, steps_max: number, steps: number, output_bytes: number, games: number}} Workload
 * @typedef {{node: Node, assigned: number, done: number, refuted: number, missed: number, units: string}} Worker
 * @typedef {{game: string, workload: string, challenger: string | null, node: Node | null, turn: string | null, end: string | null, opened_ms: number, since_ms: number,
 *   until_ms: number | null, moves: number, steps: number, bond: string}} Game
 * @typedef {import('./parts.js').Place & {paid_work: boolean, states: Total[], workloads: {count: number, list: Workload[]}, nodes: {count: number, list: Worker[]},
 *   games: {count: number, going_on: number, upheld: number, refuted: number, moot: number, list: Game[]}}} Computing
 */

const wanted = filter('find-work', 'Find workloads', 'status, node, address or key prefix');

/** What became of a workload, by the words of its state. @type {Record<string, string>} */
const words = {queued: 'queued', assigned: 'running', open: 'ended, open to dispute', final: 'ended', missed: 'failed: no node completed it',
  differed: 'failed: the nodes returned different results', refuted: 'failed: the result was proven wrong', expired: 'failed: it was not assigned in time', cancelled: 'cancelled'};
/** @param {{state: string, how: string | null}} one */
const name = (one) => one.how || one.state;
/** @param {Computing} c @param {string} which */
const total = (c, which) => /** @type {Total} */ (c.states.find((one) => name(one) === which));

/** What it has cost, or may still cost. @param {Workload} w */
const price = (w) => (w.cost !== '0' ? tokens(w.cost) : ['queued', 'assigned', 'open'].includes(name(w)) ? '≤ ' + tokens(w.fee) : '–');
/** @param {string | null} key */
const party = (key) => (key ? accountLink(key, true) : 'unknown');

/** Of other kinds than WebAssembly steps are nanoseconds.
 * @param {Workload} w @param {number} steps */
const took = (w, steps) => (w.kind === 'WebAssembly' ? count(steps) : `${count(Math.ceil(steps / 1e6))} ms`);

/** @param {Workload} w @param {Computing} c */
const stateOf = (w, c) => {
  const ago = span(Math.max(0, c.time_ms - w.since_ms)) + ' ago', again = w.tries && w.state !== 'failed' ? make('small', {class: 'no'}, `${some(w.tries, 'failed attempt')}`) : null;
  return make('span', {class: w.state === 'failed' ? 'no' : ''}, w.games ? 'Ended, disputed' : capital(words[name(w)]),
    make('small', {}, make('span', {title: time(w.since_ms)}, ago), ...(w.until_ms ? [w.how === 'open' ? ', final ' : ', due ', until(w.until_ms, c)] : [])), again);
};

/** @param {Workload} w */
const effort = (w) => (w.steps ? both(took(w, w.steps), note(size(w.output_bytes) + ' output')) : w.steps_max ? '≤ ' + took(w, w.steps_max) : '–');
/** @param {Workload} w */
const runners = (w) => (w.nodes.length ? both(...w.nodes.flatMap((n, i) => [i ? ', ' : '', nodeLink(n)])) : '–');

/** @param {Visit} visit @param {Computing} c */
const workloadsCard = (visit, c) => listCard(visit, {id: 'workloads', title: 'Workloads', total: c.workloads.count,
  remark: some(c.workloads.count, 'workload') + ', the most recently changed first.',
  heads: ['Workload', 'Status', 'Submitter', 'Node', '#Steps', '#Cost'],
  rows: c.workloads.list.map((w) => [both(idLink('workload', w.workload), note(w.kind)), stateOf(w, c), party(w.submitter), runners(w), effort(w), price(w)]),
  empty: 'No matching workloads.'});

/** Null if the node or account has no workloads. @param {Visit} visit @param {string} key */
export const workloadsOf = async (visit, key) => {
  const c = await visit.state('computing', {find: '=' + key});
  return c.workloads.count ? workloadsCard(visit, c) : null;
};

/** @param {Visit} visit @param {Computing} c */
const workCard = (visit, c) => listCard(visit, {id: 'work', title: 'Work by node', total: c.nodes.count,
  remark: some(c.nodes.count, 'node') + ', by wrong results and then by work done.',
  heads: ['Node', '#Running', '#Done', '#Missed', '#Proven wrong', '#Billed'],
  rows: c.nodes.list.map((one) => [nodeLink(one.node), ...[one.assigned, one.done, one.missed, one.refuted].map((n) => (n ? count(n) : '–')), amountIfAny(one.units)]),
  empty: 'No matching node has run a workload.'});

/** @param {Game} g @param {Computing} c */
const turn = (g, c) => {
  const ends = {upheld: 'result upheld', refuted: 'result refuted', moot: 'settled by another dispute'};
  if (g.end) return make('span', {class: g.end === 'refuted' ? 'no' : ''}, ends[/** @type {'upheld' | 'refuted' | 'moot'} */ (g.end)], make('small', {}, time(g.since_ms)));
  return make('span', {}, g.turn === 'node' ? 'the node’s turn' : 'the challenger’s turn', make('small', {}, 'ends ', until(g.until_ms, c), `; ${some(g.steps, 'step')} in dispute`));
};

/** @param {Visit} visit @param {Computing} c */
const disputesCard = (visit, c) => listCard(visit, {id: 'disputes', title: 'Disputes',
  remark: `On the network, ${count(c.games.going_on)} open; ${some(c.games.upheld, 'result')} upheld, ${count(c.games.refuted)} refuted.`,
  heads: ['Workload', 'Status', 'Challenger'],
  rows: c.games.list.map((g) => [both(idLink('workload', g.workload), note('by ', nodeLink(g.node))), turn(g, c), both(party(g.challenger), note(`bond of ${tokens(g.bond)}`))]),
  empty: 'No matching disputes.'});

const undoneEvents = {missed: 'type == WorkloadFailed', differed: 'type == ExecutionCommitted || type == RedundantResultPosted',
  refuted: 'family == game', expired: 'type == WorkloadSubmitted', cancelled: 'type == WorkloadCancelled'};
/** @param {Computing} c */
const failuresCard = (c) => anchor('failures', card('Failures by cause', 'Failed workloads are refunded. Each attempt at a Linux program costs a third of its maximum price.',
  grid(['Cause', '#Workloads', '#Maximum cost'], Object.entries(undoneEvents).filter(([which]) => total(c, which).count).map(([which, where]) => {
    const title = capital(words[which].replace('failed: ', ''));
    return [title, leads(count(total(c, which).count), all(title, where)), amount(total(c, which).fee)];
  }), 'No workloads have failed.')));

/** @param {Computing} c */
const figures = (c) => {
  const queued = total(c, 'queued'), assigned = total(c, 'assigned'), open = total(c, 'open'), final = total(c, 'final'), cancelled = total(c, 'cancelled').count;
  const failed = total(c, 'missed').count + total(c, 'differed').count + total(c, 'refuted').count + total(c, 'expired').count;
  return tiles([['Queued', leads(count(queued.count), all('Submissions', 'type == WorkloadSubmitted')), queued.count ? `for at most ${tokens(queued.fee)}` : 'none waiting'],
    ['Running', leads(count(assigned.count), all('Assignments', 'type == WorkloadAssigned')), assigned.count ? `for at most ${tokens(assigned.fee)}` : 'none running'],
    ['Open to dispute', leads(count(open.count), all('Results and disputes', 'type == ExecutionCommitted || family == game')), some(c.games.going_on, 'open dispute')],
    ['Final', leads(count(final.count), all('Results and bills', 'type == ExecutionCommitted || type == UsageProofSubmitted')), `for ${tokens(final.cost)}`],
    ['Failed', leads(count(failed), all('Failures and disputes', 'type == WorkloadFailed || family == game'), failed ? 'bad' : ''), `${count(cancelled)} cancelled`]]);
};

/** @param {Computing} c @returns {import('./widgets.js').Verdict} */
export const computingVerdict = (c) => {
  if (!c.paid_work) return ['This network does not run workloads', ''];
  return c.games.going_on ? [some(c.games.going_on, 'result is', 'results are') + ' disputed', 'no'] : ['No results are disputed', 'good'];
};

/** @type {Page} */
export const computing = async (visit) => {
  const [c, market] = await Promise.all([visit.state('computing', {find: wanted.text()}), marketCards(visit)]);
  return {title: 'Computing', verdict: computingVerdict(c),
    parts: [figures(c), wanted.bar, workloadsCard(visit, c), workCard(visit, c), beside(disputesCard(visit, c), failuresCard(c)), ...market]};
};

/** The row of a workload expires some time after it ends; the rest remains. @type {Page} */
export const workload = async (visit) => {
  const {id, workload: row, history} = await visit.get('workload', {id: visit.id, cursor: visit.query.get('cursor')});
  const c = await visit.state('computing', {find: '=' + id}), [w] = c.workloads.list, title = 'Workload ' + id.slice(0, 12);
  return {title, parts: [heading('Workload'), card('Details', null, facts([['ID', whole(id)], w && ['Status', stateOf(w, c)], w && ['Kind', w.kind],
    w && ['Submitter', party(w.submitter)], w && ['Node', runners(w)], w && ['Steps', effort(w)], w && ['Cost', price(w)],
    row && ['Program', link('file', row.module, whole(row.module))], row && ['In escrow', exact(row.escrow)], row && ['Deadline (UTC)', when(row.deadline)],
    ['Proof', leads('All events, with disputes and receipts', {title, note: 'Latest first.', events: 'works', key: id, command: why('workload', id)})]])),
  c.games.list.length ? disputesCard(visit, c) : null, historyCard(visit, history)]};
};
