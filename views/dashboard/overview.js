// @ts-check
// overview.js: the front page, and the results of a search.
import {chartsOf} from './charts.js';
import {computingVerdict} from './computing.js';
import {economyVerdict} from './economy.js';
import {summary} from './events.js';
import {logVerdict} from './log.js';
import {nodesVerdict} from './nodes.js';
import {brief, capital, count, make, size, some, span, tokens} from './parts.js';
import {storageVerdict} from './storage.js';
import {batchLink, beside, both, card, cardLink, facts, foreign, grid, heading, href, link, nanoUsd, share, tiles, transactionLink, usd,
  whole} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 */

const ACTIVITY_ROWS = 5;

/** @param {any} totals @param {import('./storage.js').State} s @param {import('./parts.js').Health | null} probes */
const figures = (totals, s, probes) => tiles([
  ['Stored data', link('storage', undefined, size(totals.stored)), 'in ' + some(s.files.count, 'file')],
  ['Storage nodes', link('nodes', undefined, count(totals.nodes_active)), probes ? `active; ${count(probes.reachable)} reachable` : 'active in the log'],
  ['Token supply', link('economy', undefined, tokens(totals.issued)), totals.head.price ? `1 NUSA is ${usd(nanoUsd(totals.head))}` : some(totals.accounts, 'account')],
  ['Active validators', link('validators', undefined, count(totals.validators.active)), `of ${count(totals.validators.count)} with stake`],
  ['Transactions', link('log', undefined, count(totals.transactions)), totals.first ? `since batch ${count(totals.first)}` : some(totals.events, 'event')],
  ['Latest batch', batchLink(totals.head.sequence), 'protocol ' + totals.protocol]]);

/** @param {Record<string, import('./widgets.js').Verdict>} verdicts by tab */
const statusCard = (verdicts) => card('Status', null, facts(Object.entries(verdicts).map(([tab, [text, mood]]) =>
  [capital(tab), link(tab, undefined, make('span', {class: mood}, text))])));

const FUNCTIONS = ['ordering', 'roots', 'fallback', 'history', 'governance'];
const ATTACKS = [['stop_committee', 'Stop the committee'], ['stop_roots', 'Stop roots'], ['sign_root', 'Sign a root']];

/** @param {string} name @param {any} m */
const marginRow = (name, m) => [capital(name),
  make('span', {class: m.lacking ? 'bad' : ''}, m.works ? some(m.can_lose, name === 'governance' ? 'key' : 'host') : 'too few are left'),
  `${count(m.absent)} of ${count(m.members)}` + (m.unchecked ? `; ${count(m.unchecked)} not checked` : '')];

/** @param {any} m the margins, as in `dsdn network status --json` */
const marginCards = (m) => beside(
  card('Margins', 'As seen by this coordinator.',
    grid(['Function', 'Can still lose', 'Absent'], FUNCTIONS.filter((name) => m[name]).map((name) => marginRow(name, m[name])), '')),
  card('Least stake', m.cheap ? make('span', {class: 'bad'}, 'Under 2 % of the supply. Run dsdn network status for the remedy.') : 'What an outsider would need.',
    grid(['To', '#Stake', '#Of the supply'], ATTACKS.filter(([key]) => m[key]).map(([key, words]) => [words, tokens(m[key]), share(m[key], m.supply)]),
      'No stake could stop the committee or roots.')));

const DUTIES = [['sign_batches', 'Signs batches'], ['post', 'Posts'], ['sign_roots', 'Signs roots'], ['certify', 'Certifies'], ['serve_history', 'Whole history']];
const RUNWAY_LOW_S = 7 * 86400;

/** @param {any} host @param {string} duty */
const dutyCell = (host, duty) => {
  const can = host.can?.[duty];
  if (!host.duties.includes(duty)) return '–';
  if (can === undefined) return 'unknown';
  return can ? 'yes' : make('span', {class: 'bad'}, 'no');
};

/** @param {number | undefined} seconds */
const runwayCell = (seconds) => (seconds === undefined ? 'unknown' : make('span', {class: seconds < RUNWAY_LOW_S ? 'bad' : ''}, seconds ? span(1000 * seconds) : 'used up'));

/** @param {any[]} hosts */
const hostsCard = (hosts) => card('Hosts', 'What each says that it can do. A dash marks a duty that it does not have.',
  grid(['Host', ...DUTIES.map(([, title]) => title), 'Disk lasts', 'TIA lasts'], hosts.map((host) => [
    both(brief(host.id), host.spare ? ' spare' : '', host.can ? '' : make('span', {class: 'bad'}, ' not heard')),
    ...DUTIES.map(([duty]) => dutyCell(host, duty)), runwayCell(host.disk?.runway_s), runwayCell(host.account?.runway_s)]), ''));

/** @param {any} m @returns {import('./widgets.js').Verdict | undefined} */
const marginVerdict = (m) => {
  const lacking = FUNCTIONS.filter((name) => m?.[name]?.lacking);
  if (lacking.length) return ['No margin for ' + lacking.join(', '), 'bad'];
  return m?.cheap ? ['A small stake could stop the network', 'bad'] : undefined;
};

/** @param {import('./chain.js').Transaction[]} list */
const activityCard = (list) => card('Latest activity', null, make('ul', {class: 'activity'}, ...list.slice(0, ACTIVITY_ROWS).map((t) =>
  make('li', {}, summary(t.event), transactionLink(t.id, t.sequence, t.bundle)))), make('p', {class: 'pager'}, cardLink('log', 'transactions', 'All transactions')));

/** @type {Page} */
export const overview = async (visit) => {
  const [totals, charts, recent, s, m, c] = await Promise.all([visit.latest('overview'), chartsOf(visit, ['events', 'stored', 'nodes']), visit.latest('transactions'),
    visit.state('state'), visit.state('money'), visit.state('computing')]);
  const verdicts = {storage: storageVerdict(s, visit.live.nodes), nodes: nodesVerdict(s, visit.live.nodes), computing: computingVerdict(c), economy: economyVerdict(m),
    log: logVerdict(s)};
  const {margins, hosts, nodes: probes} = visit.live;
  return {title: 'Overview', verdict: marginVerdict(margins), parts: [totals && figures(totals, s, probes),
    beside(statusCard(verdicts), recent && activityCard(recent.list)), margins ? marginCards(margins) : null,
    hosts ? hostsCard(hosts) : null, ...charts]};
};

/** The only result is opened at once.  A validator or a node also has an account, which its page links to. @type {Page} */
export const search = async (visit) => {
  /** @type {{kind: string, id: string, hash?: string, name: string}[]} */
  const found = (await visit.get('search', {q: visit.id})).results;
  if (found.length && found.every((one) => one.id === found[0].id && (one === found[0] || one.id.length === 64))) location.replace(href(found[0].kind, found[0].id));
  const rows = found.map((one) => [capital(one.kind), link(one.kind, one.id, one.id.length === 64 ? whole(one.hash || one.id) : one.id),
    one.name ? foreign(one.name) : one.kind === 'batch' && one.hash ? brief(one.hash) : '–']);
  return {title: 'Search', parts: [heading('Search'), card('Results', both('For “', foreign(visit.id), '”; at most ten of each kind.'),
    grid(['Kind', 'ID', 'Name'], rows, 'Nothing was found. Enter a batch or proposal number, a name, or at least four digits of an address, hash or ID.'))]};
};
