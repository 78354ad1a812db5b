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
const words = {queued: 'queued', assigned: 'being computed', open: 'done, can be challenged', final: 'done', missed: 'failed: no node did it',
  differed: 'failed: the nodes came to different results', refuted: 'failed: the result was proven wrong', expired: 'failed: no node had it in time', cancelled: 'cancelled'};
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
  ...(state.workloads.count > state.workloads.list.length ? [make('li', {class: 'soft'}, `and ${count(state.workloads.count - state.workloads.list.length)} older ones`)] : [])]});
/** @param {string} title @param {string} word @param {string} where @returns {Behind} */
const inState = (title, word, where) => ({title, note: 'Those that got there last, with what they cost, or may cost; then the events that lead there.', where, rows: rows(word), command: inspect(where)});
/** @param {string} key */
const workloadLink = (key) => leads(brief(key), {title: 'Workload ' + key.slice(0, 10), note: 'Its life, with games about its result and its receipts, the newest first.', events: 'works', key,
  command: why('workload', key)});
/** @param {string} title @param {string} key @param {string} tableName @returns {Behind} */
const party = (title, key, tableName) => ({title, note: 'The newest workloads, and their events.', events: 'works', key, rows: rows(key), command: why(tableName, key)});
/** @param {Node} n */
const nodeLink = (n) => make('div', {}, leads(called(n), party(called(n), n.id, 'node')), ' ', mark(n));
/** @param {string | null} key */
const accountLink = (key) => (key ? leads(brief(key), party('Account ' + key.slice(0, 10), key, 'account')) : 'somebody');

/** As until(), within a sentence. @param {number | null} ms @param {Computing} c */
const left = (ms, c) => make('span', {title: time(ms || 0)}, until(ms, c)?.textContent);

/** Of other kinds than WebAssembly steps are nanoseconds.
 * @param {Workload} w @param {number} steps */
const took = (w, steps) => (w.kind === 'WebAssembly' ? count(steps) : `${count(Math.round(steps / 1e6))} ms`);

/** @param {Workload} w @param {Computing} c */
const stateOf = (w, c) => {
  const ago = span(Math.max(0, c.time_ms - w.since_ms)) + ' ago', again = w.tries && w.state !== 'failed' ? make('small', {class: 'no'}, `${some(w.tries, 'node')} did not do it`) : null;
  return make('td', {class: w.state === 'failed' ? 'no' : ''}, w.games ? 'done, is being challenged' : words[name(w)],
    make('small', {}, make('span', {title: time(w.since_ms)}, ago), ...(w.until_ms ? [w.how === 'open' ? ', final ' : ', due ', left(w.until_ms, c)] : [])), again);
};

/** @param {Computing} c */
const workloads = (c) => {
  const all = c.workloads, lines = all.list.map((w) => make('tr', {},
    make('th', {scope: 'row'}, workloadLink(w.workload), make('small', {}, w.kind + ' for ', accountLink(w.submitter))),
    stateOf(w, c),
    make('td', {class: 'wide'}, ...(w.nodes.length ? w.nodes.map(nodeLink) : [w.state === 'queued' ? 'no node yet' : 'no node'])),
    make('td', {class: 'number', 'data-name': 'steps'}, w.steps ? took(w, w.steps) : null, w.steps ? make('small', {}, size(w.output_bytes) + ' output') : w.steps_max ? make('small', {}, `at most ${took(w, w.steps_max)}`) : null),
    make('td', {class: 'number', 'data-name': 'tokens'}, w.cost === '0' ? null : tokens(w.cost), w.fee === '0' ? null : make('small', {}, `at most ${tokens(w.fee)}`))));
  section('workloads', 'Workloads', all.count > lines.length ? `The ${lines.length} that changed last, of ${count(all.count)}` : some(all.count, 'workload'),
    lines.length ? table(['Workload', 'State', 'Node', '#Steps', '#Tokens'], lines, 'Workloads') : make('p', {class: 'empty'}, 'There is no such workload.'));
};

/** @param {string} title @param {number} n @param {string} [kind] */
const cell = (title, n, kind) => make('td', {class: 'number ' + (kind || ''), 'data-name': title}, n ? count(n) : null);

/** @param {Computing} c */
const workers = (c) => {
  const lines = c.nodes.list.map((one) => make('tr', {}, make('th', {scope: 'row'}, nodeLink(one.node), make('small', {}, one.node.zone)),
    cell('computes', one.assigned), cell('done', one.done), cell('not done', one.missed, 'no'), cell('proven wrong', one.refuted, 'no'),
    make('td', {class: 'number', 'data-name': 'tokens'}, one.units === '0' ? null : tokens(one.units))));
  section('workers', 'Nodes that computed', c.nodes.count > lines.length ? `${lines.length} of ${count(c.nodes.count)}: who was wrong, then who did most` : some(c.nodes.count, 'node'),
    lines.length ? table(['Node', '#Computes', '#Done', '#Not done', '#Proven wrong', '#Tokens'], lines, 'Nodes that computed') : make('p', {class: 'empty'}, 'No such node has computed anything.'));
};

/** @param {Game} g @param {Computing} c */
const turn = (g, c) => {
  const ends = {upheld: 'the result stands', refuted: 'the result was wrong', moot: 'another game was faster'};
  if (g.end) return make('td', {class: g.end === 'refuted' ? 'no' : ''}, ends[/** @type {'upheld' | 'refuted' | 'moot'} */ (g.end)], make('small', {}, time(g.since_ms)));
  return make('td', {}, g.turn === 'node' ? 'the node’s turn' : 'the challenger’s turn', make('small', {}, 'ends ', left(g.until_ms, c), `; ${some(g.steps, 'step')} in doubt`));
};

/** @param {Computing} c */
const games = (c) => {
  const g = c.games, lines = g.list.map((one) => make('tr', {}, make('th', {scope: 'row'}, workloadLink(one.workload), make('small', {}, 'by ' + called(one.node))),
    turn(one, c), make('td', {class: 'wide', 'data-name': 'challenged by'}, accountLink(one.challenger), make('small', {}, `${tokens(one.bond)} put aside`))));
  section('games', 'Challenged results', g.count ? `${count(g.going_on)} going on; ${some(g.upheld, 'result')} stood, ${count(g.refuted)} were wrong` : 'Who doubts a result has the log carry out the step in doubt',
    lines.length ? table(['Workload', 'Game', 'Challenger'], lines, 'Challenged results') : make('p', {class: 'empty'}, 'Nobody has challenged such a result.'));
};

const undoneEvents = {missed: 'type == WorkloadFailed', differed: 'type == ExecutionCommitted || type == RedundantResultPosted',
  refuted: 'family == game', expired: 'type == WorkloadSubmitted', cancelled: 'type == WorkloadCancelled'};
/** @param {Computing} c */
const undone = (c) => {
  const lines = Object.entries(undoneEvents).map(([which, where]) => ({which, where, sum: total(c, which)})).filter(({sum}) => sum.count).map(({which, where, sum}) => {
    const title = words[which].replace('failed: ', '').replace(/^./, (first) => first.toUpperCase());
    return make('tr', {}, make('th', {scope: 'row'}, title), make('td', {class: 'number'}, leads(count(sum.count), inState(title, which, where))), make('td', {class: 'number'}, tokens(sum.fee)));
  });
  section('undone', 'Not done, and why', 'Who ordered it has his tokens again; of a Linux program each try costs a third',
    lines.length ? table(['Cause', '#Workloads', '#Tokens'], lines, 'Not done, and why') : make('p', {class: 'empty'}, 'Every workload was done, or still can be.'));
};

/** @param {Computing} c */
const figures = (c) => {
  const queued = total(c, 'queued'), assigned = total(c, 'assigned'), open = total(c, 'open'), final = total(c, 'final'), cancelled = total(c, 'cancelled').count;
  const failed = total(c, 'missed').count + total(c, 'differed').count + total(c, 'refuted').count + total(c, 'expired').count;
  find('computing-figures', HTMLElement).replaceChildren(
    figure('Queued', leads(count(queued.count), inState('Queued', 'queued', 'type == WorkloadSubmitted')), queued.count ? `for at most ${tokens(queued.fee)} tokens` : 'nobody waits for a node'),
    figure('Being computed', leads(count(assigned.count), inState('Being computed', 'assigned', 'type == WorkloadAssigned')), assigned.count ? `for at most ${tokens(assigned.fee)} tokens` : 'no node computes'),
    figure('Done, can be challenged', leads(count(open.count), inState('Done, can be challenged', 'open', 'type == ExecutionCommitted || family == game')), c.games.going_on ? some(c.games.going_on, 'game') + ' going on' : 'no game going on'),
    figure('Done for good', leads(count(final.count), inState('Done for good', 'final', 'type == ExecutionCommitted || type == UsageProofSubmitted')), `for ${tokens(final.cost)} tokens`),
    figure('Failed', leads(count(failed), inState('Failed', 'failed', 'type == WorkloadFailed || family == game'), failed ? 'bad' : ''), `${count(cancelled)} cancelled`));
};

/** @param {Computing} c */
export const showComputing = (c) => {
  const line = find('verdict', HTMLElement), g = c.games.going_on;
  line.className = g || !c.paid_work ? '' : 'good';
  line.textContent = !c.paid_work ? 'Nothing is computed on this network' : g ? `${some(g, 'result')} ${g === 1 ? 'is' : 'are'} being challenged` : 'Nobody challenges a result';
  figures(c);
  workloads(c);
  workers(c);
  games(c);
  undone(c);
};
