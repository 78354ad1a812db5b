// @ts-check
// storage.js: the explorer's nodes, files and workloads.
import {count, exact, make, size, some, span} from './parts.js';
import {accountLink, amount, badge, both, card, facts, foreign, grid, heading, history, link, namedLink, note, pager, share, short, tiles, when, whole} from './widgets.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 */

// ---- nodes ----

/** @param {any} n a row of the table node */
const nodeStatus = (n) => badge(n.names.status + (n.retiring ? ', retiring' : ''), ['warn', 'good', 'warn', 'bad', ''][n.status]);
/** @param {any} n */
const capacity = (n) => n.capacity_gb * 2 ** 30;

/** The result of this coordinator's probes.  It lists failing nodes first, so a node that it leaves out is not known to fail.
 * @param {Visit} visit @param {string} id */
const health = ({live: {nodes}}, id) => {
  const probed = nodes?.list.find((one) => one.id === id);
  if (!nodes || !probed || probed.reachable === null) return 'unknown';
  const word = !probed.reachable ? badge('Unreachable', 'bad') : probed.bad_replicas ? badge('Fails spot checks', 'bad') : badge('Reachable', 'good');
  return make('span', {title: probed.reason}, word, probed.reachable || !probed.last_contact_ms ? null : note(`last reached ${span(nodes.now_ms - probed.last_contact_ms)} ago`));
};

/** @type {Page} */
export const nodes = async (visit) => {
  const data = await visit.get('nodes', {cursor: visit.query.get('cursor')}), probed = visit.live.nodes;
  const rows = data.list.map((/** @type {any} */ {node: n, service}) => [namedLink('node', {id: n.id, name: n.label}), foreign(n.zone), nodeStatus(n),
    ...(probed ? [health(visit, n.id)] : []), both(size(Number(n.used_bytes)), note('of ' + size(capacity(n)))), count(n.replica_cnt),
    service && service.paid !== '0' ? amount(service.paid) : '–', when(n.last_seen_ms)]);
  return {title: 'Nodes', parts: [heading('Nodes'), card('Newest first', some(data.count, 'registered node') +
    (probed ? `; ${count(probed.reachable)} reachable and ${count(probed.unreachable)} unreachable from this coordinator.` : '. This server does not probe them.'),
  grid(['Node', 'Zone', 'Status', ...(probed ? ['Health'] : []), '#Stored', '#Replicas', '#Subsidy paid', '#Last heartbeat (UTC)'], rows, 'No node is registered.'),
  pager(visit, data.next))]};
};

/** @param {any} service a row of the table service @param {any} all */
const subsidy = (service, all) => card('Subsidy', 'A claim needs 95 % uptime, half of the capacity in use, full stake and no fault. The figures are those of the latest heartbeat.',
  facts([['Month', count(service.month)], ['Windows alive', count(service.windows) + (service.month === all.month ? ` of ${count(all.month_windows)}` : '')],
    ['Capacity in use', share(service.stored, service.offered)], ['Earned in the month', exact(service.earned)], ['Faults', count(service.faults)],
    ['Claimed, not paid yet', exact(service.claim)], ['Paid in all', exact(service.paid)]]));

/** @type {Page} */
export const node = async (visit) => {
  const {id} = visit, [data, events] = await Promise.all([visit.get('node', {id}), visit.get('history', {id, cursor: visit.query.get('cursor')})]), n = data.node;
  return {title: 'Node ' + (n.label || n.id.slice(0, 12)), parts: [heading('Node', n.label ? foreign(n.label) : null, nodeStatus(n)),
    tiles([['Stored', size(Number(n.used_bytes)), `${share(n.used_bytes, capacity(n))} of ${size(capacity(n))}`], ['Replicas', count(n.replica_cnt)],
      ['Zone', foreign(n.zone)], ['Health', health(visit, n.id), visit.live.nodes ? 'as seen by this coordinator' : 'this server does not probe nodes']]),
    card('Details', null, facts([['Key', whole(n.id)], ['Operator', accountLink(n.operator)], ['Role', n.names.role],
      ['Address', foreign(n.address)], ['Stake', exact(data.stake), note('A deposit that can be slashed, not a measure of the machine')],
      ['Registered', when(n.registered_ms)], ['Status since', when(n.status_ms), note('Cause: ' + n.names.cause)], ['Last heartbeat', when(n.last_seen_ms)]])),
    data.service ? subsidy(data.service, data.subsidy) : null, history(visit, events.history)]};
};

// ---- files ----

/** @param {any} f */
const access = (f) => (f.deleted ? badge('Deleted', 'bad') : badge(f.public ? 'Public' : f.encrypted ? 'Encrypted' : 'Private'));

/** @type {Page} */
export const files = async (visit) => {
  const data = await visit.get('files', {cursor: visit.query.get('cursor')});
  const rows = data.list.map((/** @type {any} */ f) => [both(link('file', f.key, short(f.bucket ? f.key : f.id)), f.bucket ? note('part of a bucket') : null),
    accountLink(f.owner, true), access(f), size(f.size), count(f.chunks), count(f.copies), when(f.declared_ms)]);
  return {title: 'Files', parts: [heading('Files'), card('Newest first', `${some(data.count, 'file')}, with the IDs that dsdn list prints. Names and contents are not in the log.`,
    grid(['File', 'Owner', 'Access', '#Size', '#Chunks', '#Copies wanted', '#Declared (UTC)'], rows, 'No file has been stored.'), pager(visit, data.next))]};
};

/** @type {Page} */
export const file = async (visit) => {
  const f = await visit.get('file', {id: visit.id, cursor: visit.query.get('chunks')}), events = await visit.get('history', {id: f.key, cursor: visit.query.get('cursor')});
  const chunks = f.list.map((/** @type {{index: number, chunk: string, size: number, replicas: any[]}} */ c) => [both(count(c.index), ' ', short(c.chunk)), size(c.size),
    count(c.replicas.filter((one) => one.state === 'live').length), c.replicas.length ?
      both(...c.replicas.flatMap((one, i) => [i ? ', ' : '', namedLink('node', one.node), one.state === 'live' ? '' : ` (${one.state})`])) : 'none']);
  return {title: 'File ' + f.id.slice(0, 12), parts: [heading('File', access(f)),
    card('Details', null, facts([['ID', whole(f.id)], f.key === f.id ? null : ['Key in the log', whole(f.key)], ['Owner', accountLink(f.owner)],
      ['Size', `${size(f.size)} in ${some(f.chunks, 'chunk')}`], ['Copies wanted', count(f.copies)], ['Declared', when(f.declared_ms), ' UTC']])),
    card('Chunks', null, grid(['Chunk', '#Size', '#Live replicas', 'Nodes'], chunks, 'It has no chunks.'), pager(visit, f.next, 'chunks')), history(visit, events.history)]};
};

// ---- workloads ----

/** @type {Page} */
export const workload = async (visit) => {
  const data = await visit.get('workload', {id: visit.id, cursor: visit.query.get('cursor')}), w = data.workload;
  return {title: 'Workload ' + data.id.slice(0, 12), parts: [heading('Workload', w ? badge(w.names.state, ['', 'warn', 'good', 'bad', ''][w.state]) : null),
    card('Details', w ? null : 'The workload has ended and its row has expired. Its events remain.', facts(w ? [['ID', whole(data.id)], ['Kind', w.names.kind],
      ['Submitter', accountLink(w.submitter)], /[^0]/.test(w.node) ? ['Node', link('node', w.node, whole(w.node))] : null,
      ['Program', link('file', w.module, whole(w.module))], ['In escrow', exact(w.escrow)], ['Failed attempts', count(w.tries)], ['Deadline', when(w.deadline)],
      ['Completed', when(w.done_ms)]] : [['ID', whole(data.id)]])), history(visit, data.history)]};
};
