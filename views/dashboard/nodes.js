// @ts-check
// nodes.js: the Nodes tab, with health, capacity, earnings and the subsidy; and the page of one node.
import {all, leads, unindexedHistory, why} from './behind.js';
import {workloadsOf} from './computing.js';
import {marketOf} from './market.js';
import {historyCard} from './events.js';
import {count, exact, make, size, some, span, tokens} from './parts.js';
import {earningsCard, receiptsCard, underWay, unpaidCard} from './receipts.js';
import {accountLink, amount, badge, beside, both, card, facts, filter, foreign, heading, listCard, listPage, meter, namedLink, nodeLink, note, share, tiles, when,
  whole} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 * @typedef {import('./parts.js').Health} Health
 * @typedef {import('./storage.js').State} State
 * @typedef {import('./receipts.js').Money} Money
 */

const STORAGE = 1, ACTIVE = 1; // a role and a status
const earners = filter('find-node', 'Find a node’s earnings', 'name, key prefix or operator');

/** @param {any} n a row of the table node */
const nodeStatus = (n) => (n.role !== STORAGE && n.status === ACTIVE ? badge('registered as ' + n.names.role) : // the log has no sign of life of those
  badge(n.names.status + (n.retiring ? ', retiring' : ''), ['warn', 'good', 'warn', 'bad', ''][n.status]));
/** @param {any} n */
const capacity = (n) => n.capacity_gb * 2 ** 30;

/** The result of this coordinator's probes.  It lists failing nodes first, so a node that it leaves out is not known to fail.
 * @param {Visit} visit @param {string} id */
const health = ({live: {nodes: probes}}, id) => {
  const probed = probes?.list.find((one) => one.id === id);
  if (!probes || !probed || probed.reachable === null) return 'unknown';
  const word = !probed.reachable ? badge('Unreachable', 'bad') : probed.bad_replicas ? badge('Fails spot checks', 'bad') : badge('Reachable', 'good');
  return make('span', {title: probed.reason}, word, probed.reachable || !probed.last_contact_ms ? null : note(`last reached ${span(probes.now_ms - probed.last_contact_ms)} ago`));
};

/** @param {Health | null} probes */
const failing = (probes) => probes?.list.filter((one) => one.reachable === false || one.bad_replicas > 0) || [];

/** @param {Visit} visit */
const failingCard = (visit) => {
  const rows = failing(visit.live.nodes).map((n) => [nodeLink(n), foreign(n.zone), health(visit, n.id), foreign(n.reason || '–'), count(n.replicas)]);
  return !rows.length ? null : listCard(visit, {id: 'failing', title: 'Failing nodes', remark: 'As seen by this coordinator.',
    heads: ['Node', 'Zone', 'Health', 'Reason', '#Replicas'], rows, empty: ''});
};

/** @param {number} used @param {number} total @param {boolean} [full] */
const usage = (used, total, full) => both(`${size(used)} of ${size(total)}`, meter([[used, full ? 'full' : 'pot0']], total));

/** @param {Visit} visit @param {any} data */
const nodesCard = (visit, data) => {
  const probed = visit.live.nodes;
  return listCard(visit, {id: 'nodes', title: 'Nodes', remark: `${count(data.count)} registered, newest first. ` +
    (probed ? `This coordinator can reach ${count(probed.reachable)}.` : 'This server does not probe them.'),
  heads: ['Node', 'Zone', 'Status', ...(probed ? ['Health'] : []), 'Stored', '#Replicas', '#Last heartbeat (UTC)'],
  rows: data.list.map((/** @type {any} */ {node: n}) => [nodeLink(n), foreign(n.zone), nodeStatus(n), ...(probed ? [health(visit, n.id)] : []),
    usage(Number(n.used_bytes), capacity(n)), count(n.replica_cnt), when(n.last_seen_ms)]), empty: 'No node is registered.', next: data.next});
};

/** @param {Visit} visit @param {State} s */
const capacityCards = (visit, {nodes: n, zones: z}) => beside(
  listCard(visit, {id: 'zones', title: 'Zones', total: z.count,
    remark: some(z.count, 'zone') + '.', heads: ['Zone', 'Nodes with space', 'Stored'],
    rows: z.list.map((one) => [leads(foreign(one.zone || '–'), all('Zone ' + one.zone, `payload.zone == ${JSON.stringify(one.zone)}`)),
      `${count(one.ready)} of ${count(one.nodes)}`, usage(one.used, one.capacity, one.ready === 0)]), empty: 'No zone has an active node.'}),
  !n.list.length ? null : listCard(visit, {id: 'full', title: 'Nodes low on space', total: n.full,
    remark: 'The fullest first.', heads: ['Node', '#Space for a chunk', 'Stored'],
    rows: n.list.map((one) => [nodeLink(one.node), one.lacks ? size(one.lacks) + ' short' : size(one.capacity - one.used) + ' free',
      usage(one.used, one.capacity, one.lacks > 0)]), empty: ''}));

/** @param {Visit} visit @param {any} data */
const subsidiesCard = (visit, data) => listCard(visit, {id: 'subsidy', title: 'Subsidy',
  remark: `Month ${count(data.subsidy.month)}, ${some(data.subsidy.month_windows, 'window')} so far.` +
    (data.subsidy.ended ? ' The subsidy has ended, because nodes earn enough.' : ''),
  heads: ['Node', '#Month', '#Windows alive', '#Capacity in use', '#Earned', '#Faults', '#Claimed', '#Paid'],
  rows: data.list.map((/** @type {any} */ {node: n, service: s}) =>
    [namedLink('node', n), count(s.month), count(s.windows), share(s.stored, s.offered), amount(s.earned), count(s.faults), amount(s.claim), amount(s.paid)]),
  empty: 'No node has been counted yet.', next: data.next});

/** @param {State} s @param {Money} m */
const figures = ({nodes: n, zones: z}, {all: pay}) => tiles([
  ['Active', leads(count(n.active), all('Node registrations and changes', 'family == node && type != NodeHeartbeat')),
    `${count(n.pending + n.quarantined + n.banned)} inactive`],
  ['Capacity', leads(size(z.capacity), all('Changes of capacity', 'type == NodeRegistered || type == NodeUpdated')), `${size(z.used)} used; ${some(n.full, 'node')} full`],
  ['Earned', leads(tokens(pay.earned), all('Payments', 'type == ClaimSubmitted && outcome == OK')), some(pay.paid.count, 'receipt') + ' paid'],
  ['Pending pay', leads(tokens(underWay(pay).units),
    all('Created and signed receipts', 'type =~ Receipt* || type == RentCollected || type == RewardCollected || type == UsageProofSubmitted')),
  `${count(pay.unsigned.count)} to be signed, ${count(pay.signed.count)} to be claimed` + (pay.claimed.count ? `, ${count(pay.claimed.count)} open to challenge` : '')],
  ['Not paid', leads(tokens(pay.given_back.units), all('Rejected collections and claims', 'family == receipt && outcome != OK'),
    100 * Number(pay.given_back.units) > Number(pay.paid.units) ? 'bad' : ''), some(pay.given_back.count, 'receipt')]]);

/** Only probes can show that nodes are well. @param {State} s @param {Health | null} probes @returns {import('./widgets.js').Verdict} */
export const nodesVerdict = ({nodes: n}, probes) => {
  const are = (/** @type {number} */ cnt) => some(cnt, 'node is', 'nodes are');
  if (failing(probes).length) return [are(Math.max(failing(probes).length, probes?.unreachable ?? 0)) + ' failing', 'bad'];
  if (n.full) return [are(n.full) + ' out of space', 'no'];
  if (n.quarantined) return [are(n.quarantined) + ' quarantined', 'no'];
  return probes?.reachable && !probes.unknown ? ['All storage nodes are reachable', 'good'] : [are(n.active) + ' active in the log', ''];
};

/** @type {Page} */
export const nodes = async (visit) => {
  const [s, m, list, subsidies] = await Promise.all([visit.state('state'), visit.state('money', {find: earners.text()}), listPage(visit, 'nodes'), listPage(visit, 'subsidy')]);
  return {title: 'Nodes', verdict: nodesVerdict(s, visit.live.nodes), parts: [figures(s, m), failingCard(visit), list && nodesCard(visit, list), capacityCards(visit, s),
    earners.bar, earningsCard(visit, m), unpaidCard(m), Number(subsidies?.subsidy.pool) ? subsidiesCard(visit, subsidies) : null]};
};

// ---- one node ----

/** @param {any} service a row of the table service @param {any} totals */
const subsidy = (service, totals) => card('Subsidy', 'A claim needs 95 % uptime, half of the capacity in use, full stake and no fault. The figures are those of the latest heartbeat.',
  facts([['Month', count(service.month)], ['Windows alive', count(service.windows) + (service.month === totals.month ? ` of ${count(totals.month_windows)}` : '')],
    ['Capacity in use', share(service.stored, service.offered)], ['Earned in the month', exact(service.earned)], ['Faults', count(service.faults)],
    ['Claimed, not paid yet', exact(service.claim)], ['Paid in all', exact(service.paid)]]));

/** @type {Page} */
export const node = async (visit) => {
  const data = await visit.get('node', {id: visit.id}), n = data.node;
  const [events, m, receipts, workloads, market] = await Promise.all([visit.latest('history', {id: n.id, cursor: visit.query.get('cursor')}),
    visit.state('money', {find: '=' + n.id}), receiptsCard(visit, n.id), workloadsOf(visit, n.id), marketOf(visit, data.head, n.id)]);
  const pay = m.nodes.list.find((/** @type {any} */ one) => one.node.id === n.id);
  return {title: 'Node ' + (n.label || n.id.slice(0, 12)), parts: [heading('Node', n.label ? foreign(n.label) : null, nodeStatus(n)),
    tiles([['Stored', size(Number(n.used_bytes)), `${share(n.used_bytes, capacity(n))} of ${size(capacity(n))}`], ['Replicas', count(n.replica_cnt)],
      pay && ['Earned', amount(pay.earned), pay.meaning ? 'cannot be paid now: ' + pay.meaning : tokens(underWay(pay).units) + ' pending'],
      ['Zone', foreign(n.zone)], ['Health', health(visit, n.id), visit.live.nodes ? 'as seen by this coordinator' : 'this server does not probe nodes']]),
    card('Details', null, facts([['Key', whole(n.id)], ['Operator', accountLink(n.operator)], ['Role', n.names.role],
      ['Address', foreign(n.address)], ['Stake', exact(data.stake), note('A deposit that can be slashed, not a measure of the machine')],
      ['Registered', when(n.registered_ms)], ['Status since', when(n.status_ms), note('Cause: ' + n.names.cause)], ['Last heartbeat', when(n.last_seen_ms)],
      ['Proof', make('code', {}, why('node', n.id))]])),
    data.service ? subsidy(data.service, data.subsidy) : null, receipts, workloads, ...market, events ? historyCard(visit, events.history) : unindexedHistory(n.id)]};
};
