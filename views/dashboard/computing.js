// @ts-check
// computing.js: the page about workloads: how far each is, who computes for whom, what came of it, and which results are challenged.
import {inspect, leads, why} from './behind.js';
import {brief, called, count, figure, find, make, mark, section, size, some, span, table, time, tokens, until} from './parts.js';
/**
 * @typedef {import('./parts.js').Node} Node
 * @typedef {import('./behind.js').Behind} Behind
 * @typedef {{state: string, how: string | null, count: number, fee: string, cost: string}} Total
 * @typedef {{workload: string, submitter: string | null, kind: string, state: string, how: string | null, submitted_ms: number, since_ms: number, until_ms: number | null,
 *   nodes: Node[], wanted: number, tries: number, fee: string, cost: string, steps_max: number, steps: number, output_bytes: number, games: number}} Workload
 * @typedef {{node: Node, assigned: number, done: number, refuted: number, missed: number, units: string}} Worker
 * @typedef {{game: string, workload: string, challenger: string | null, node: Node | null, turn: string | null, end: string | null, opened_ms: number, since_ms: number,
 *   until_ms: number | null, moves: number, steps: number, bond: string}} Game
 * @typedef {import('./parts.js').Place & {paid_work: boolean, states: Total[], workloads: {count: number, list: Workload[]}, nodes: {count: number, list: Worker[]},
 *   games: {count: number, going_on: number, upheld: number, refuted: number, moot: number, list: Game[]}}} Computing
 */

/** What became of a workload, by the words of its state. @type {Record<string, string>} */
const words = {queued: 'queued', assigned: 'running', open: 'done, open to dispute', final: 'done', missed: 'failed: no node completed it',
  differed: 'failed: the nodes returned different results', refuted: 'failed: the result was proven wrong', expired: 'failed: it was not assigned in time', cancelled: 'cancelled'};
/** @param {{state: string, how: string | null}} one */
const name = (one) => one.how || one.state;
/** @param {Computing} c @param {string} which */
const total = (c, which) => /** @type {Total} */ (c.states.find((one) => name(one) === which));

/** What it has cost, or may still cost. @param {Workload} w */
const price = (w) => (w.cost !== '0' ? tokens(w.cost) : ['queued', 'assigned', 'open'].includes(name(w)) ? '≤ ' + tokens(w.fee) : '–');
/** @param {Workload} w */
const entry = (w) => make('li', {class: w.state === 'failed' ? 'no' : ''}, make('span', {class: 'amount'}, price(w)),
  make('span', {}, make('strong', {}, words[name(w)]), ' ', workloadLink(w.workload), make('small', {}, (w.nodes.length ? 'by ' + w.nodes.map(called).join(', ') + ' · ' : '') + time(w.since_ms))));
/** The workloads for which a word holds: a state, or how a key begins. @param {string} word @returns {Behind['rows']} */
const rows = (word) => ({question: 'computing?find=' + word, list: ({state}) => [...state.workloads.list.map(entry),
  ...(state.workloads.count > state.workloads.list.length ? [make('li', {class: 'soft'}, `and ${some(state.workloads.count - state.workloads.list.length, 'older one')}`)] : [])]});
/** @param {string} title @param {string} word @param {string} where @returns {Behind} */
const inState = (title, word, where) => ({title, note: 'The latest workloads with this status and their actual or maximum cost, then the related events.', where, rows: rows(word), command: inspect(where)});
/** @param {string} key */
const workloadLink = (key) => leads(brief(key), {title: 'Workload ' + key.slice(0, 10), note: 'Events about this workload, its disputes and its receipts, latest first.', events: 'works', key,
  command: why('workload', key)});
/** @param {string} title @param {string} key @param {string} tableName @returns {Behind} */
const party = (title, key, tableName) => ({title, note: 'The latest workloads and their events.', events: 'works', key, rows: rows(key), command: why(tableName, key)});
/** @param {Node} n */
const nodeLink = (n) => make('div', {}, leads(called(n), party(called(n), n.id, 'node')), ' ', mark(n));
/** @param {string | null} key */
const accountLink = (key) => (key ? leads(brief(key), party('Account ' + key.slice(0, 10), key, 'account')) : 'unknown');

/** As until(), within a sentence. @param {number | null} ms @param {Computing} c */
const left = (ms, c) => make('span', {title: time(ms || 0)}, until(ms, c)?.textContent);

/** Of other kinds than WebAssembly steps are nanoseconds.
 * @param {Workload} w @param {number} steps */
const took = (w, steps) => (w.kind === 'WebAssembly' ? count(steps) : `${count(Math.round(steps / 1e6))} ms`);

/** @param {Workload} w @param {Computing} c */
const stateOf = (w, c) => {
  const ago = span(Math.max(0, c.time_ms - w.since_ms)) + ' ago', again = w.tries && w.state !== 'failed' ? make('small', {class: 'no'}, `${some(w.tries, 'failed attempt')}`) : null;
  return make('td', {class: w.state === 'failed' ? 'no' : ''}, w.games ? 'done, disputed' : words[name(w)],
    make('small', {}, make('span', {title: time(w.since_ms)}, ago), ...(w.until_ms ? [w.how === 'open' ? ', final ' : ', due ', left(w.until_ms, c)] : [])), again);
};

/** @param {Computing} c */
const workloads = (c) => {
  const all = c.workloads, lines = all.list.map((w) => make('tr', {},
    make('th', {scope: 'row'}, workloadLink(w.workload), make('small', {}, w.kind + ' for ', accountLink(w.submitter))),
    stateOf(w, c),
    make('td', {class: 'wide'}, ...(w.nodes.length ? w.nodes.map(nodeLink) : [w.state === 'queued' ? 'no node yet' : 'no node'])),
    make('td', {class: 'number', 'data-name': 'steps'}, w.steps ? took(w, w.steps) : null, w.steps ? make('small', {}, size(w.output_bytes) + ' output') : w.steps_max ? make('small', {}, `at most ${took(w, w.steps_max)}`) : null),
    make('td', {class: 'number', 'data-name': 'cost'}, w.cost === '0' ? null : tokens(w.cost), w.fee === '0' ? null : make('small', {}, `at most ${tokens(w.fee)}`))));
  section('workloads', 'Workloads', all.count > lines.length ? `The ${lines.length} most recently changed of ${count(all.count)}` : some(all.count, 'workload'),
    lines.length ? table(['Workload', 'Status', 'Node', '#Steps', '#Tokens'], lines, 'Workloads') : make('p', {class: 'empty'}, 'No matching workloads.'));
};

/** @param {string} title @param {number} n @param {string} [kind] */
const cell = (title, n, kind) => make('td', {class: 'number ' + (kind || ''), 'data-name': title}, n ? count(n) : null);

/** @param {Computing} c */
const workers = (c) => {
  const lines = c.nodes.list.map((one) => make('tr', {}, make('th', {scope: 'row'}, nodeLink(one.node), make('small', {}, one.node.zone)),
    cell('running', one.assigned), cell('done', one.done), cell('missed', one.missed, 'no'), cell('proven wrong', one.refuted, 'no'),
    make('td', {class: 'number', 'data-name': 'cost'}, one.units === '0' ? null : tokens(one.units))));
  section('workers', 'Compute nodes', c.nodes.count > lines.length ? `${lines.length} of ${count(c.nodes.count)}, by wrong results and then by work done` : some(c.nodes.count, 'node'),
    lines.length ? table(['Node', '#Running', '#Done', '#Missed', '#Proven wrong', '#Tokens'], lines, 'Compute nodes') : make('p', {class: 'empty'}, 'No matching node has run a workload.'));
};

/** @param {Game} g @param {Computing} c */
const turn = (g, c) => {
  const ends = {upheld: 'result upheld', refuted: 'result refuted', moot: 'settled by another dispute'};
  if (g.end) return make('td', {class: g.end === 'refuted' ? 'no' : ''}, ends[/** @type {'upheld' | 'refuted' | 'moot'} */ (g.end)], make('small', {}, time(g.since_ms)));
  return make('td', {}, g.turn === 'node' ? 'the node’s turn' : 'the challenger’s turn', make('small', {}, 'ends ', left(g.until_ms, c), `; ${some(g.steps, 'step')} in dispute`));
};

/** @param {Computing} c */
const games = (c) => {
  const g = c.games, lines = g.list.map((one) => make('tr', {}, make('th', {scope: 'row'}, workloadLink(one.workload), make('small', {}, 'by ' + called(one.node))),
    turn(one, c), make('td', {class: 'wide', 'data-name': 'challenged by'}, accountLink(one.challenger), make('small', {}, `bond of ${tokens(one.bond)}`))));
  section('games', 'Disputes', g.count ? `${count(g.going_on)} open; ${some(g.upheld, 'result')} upheld, ${count(g.refuted)} refuted` : 'Disputes are settled by re-executing the disputed instruction',
    lines.length ? table(['Workload', 'Status', 'Challenger'], lines, 'Disputes') : make('p', {class: 'empty'}, 'No matching disputes.'));
};

const undoneEvents = {missed: 'type == WorkloadFailed', differed: 'type == ExecutionCommitted || type == RedundantResultPosted',
  refuted: 'family == game', expired: 'type == WorkloadSubmitted', cancelled: 'type == WorkloadCancelled'};
/** @param {Computing} c */
const undone = (c) => {
  const lines = Object.entries(undoneEvents).map(([which, where]) => ({which, where, sum: total(c, which)})).filter(({sum}) => sum.count).map(({which, where, sum}) => {
    const title = words[which].replace('failed: ', '').replace(/^./, (first) => first.toUpperCase());
    return make('tr', {}, make('th', {scope: 'row'}, title), make('td', {class: 'number'}, leads(count(sum.count), inState(title, which, where))), make('td', {class: 'number'}, tokens(sum.fee)));
  });
  section('undone', 'Failures by cause', 'Failed workloads are refunded. Each attempt at a Linux program costs a third of its maximum price',
    lines.length ? table(['Cause', '#Workloads', '#Tokens'], lines, 'Failures by cause') : make('p', {class: 'empty'}, 'No workloads have failed.'));
};

/** @param {Computing} c */
const figures = (c) => {
  const queued = total(c, 'queued'), assigned = total(c, 'assigned'), open = total(c, 'open'), final = total(c, 'final'), cancelled = total(c, 'cancelled').count;
  const failed = total(c, 'missed').count + total(c, 'differed').count + total(c, 'refuted').count + total(c, 'expired').count;
  find('computing-figures', HTMLElement).replaceChildren(
    figure('Queued', leads(count(queued.count), inState('Queued', 'queued', 'type == WorkloadSubmitted')), queued.count ? `for at most ${tokens(queued.fee)}` : 'none waiting'),
    figure('Running', leads(count(assigned.count), inState('Running', 'assigned', 'type == WorkloadAssigned')), assigned.count ? `for at most ${tokens(assigned.fee)}` : 'none running'),
    figure('Open to dispute', leads(count(open.count), inState('Open to dispute', 'open', 'type == ExecutionCommitted || family == game')), c.games.going_on ? some(c.games.going_on, 'open dispute') : 'no open disputes'),
    figure('Final', leads(count(final.count), inState('Final', 'final', 'type == ExecutionCommitted || type == UsageProofSubmitted')), `for ${tokens(final.cost)}`),
    figure('Failed', leads(count(failed), inState('Failed', 'failed', 'type == WorkloadFailed || family == game'), failed ? 'bad' : ''), `${count(cancelled)} cancelled`));
};

/** @param {Computing} c */
export const showComputing = (c) => {
  const line = find('verdict', HTMLElement), g = c.games.going_on;
  line.className = g || !c.paid_work ? '' : 'good';
  line.textContent = !c.paid_work ? 'This network does not run workloads' : g ? `${some(g, 'result')} ${g === 1 ? 'is' : 'are'} disputed` : 'No results are disputed';
  figures(c);
  workloads(c);
  workers(c);
  games(c);
  undone(c);
};
