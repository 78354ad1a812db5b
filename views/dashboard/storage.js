// @ts-check
// storage.js: the Storage tab, with replication, repairs, files and rent; and the page of one file.
import {all, leads, why} from './behind.js';
import {historyCard} from './events.js';
import {brief, count, make, size, some, span, time, tokens, until} from './parts.js';
import {accountLink, amount, badge, both, card, cardLink, facts, filter, grid, heading, link, listCard, listPage, namedLink, nodeLink, note, pager, tiles,
  when, whole} from './widgets.js';
/**
 * @typedef {import('./parts.js').Node} Node
 * @typedef {import('./widgets.js').Page} Page
 * @typedef {import('./widgets.js').Visit} Visit
 * @typedef {import('./parts.js').Health} Health
 * @typedef {import('./receipts.js').Money} Money
 * @typedef {{chunk: string, live: number, wanted: number, coming: number, cause: string, lost: Node | null, status: string | null,
 *   piece: boolean, decodable: boolean, since: number, from: Node | null, to: Node | null, until_ms: number | null}} Lack
 * @typedef {Lack & {file: string, id: string, owner: string, size: number, chunks: number, short: number}} File
 * @typedef {Lack & {file: string, id: string, index: number, size: number}} Copy
 * @typedef {import('./parts.js').Place & {
 *   files: {count: number, chunks: number, copies: number, lacking: number, lacking_chunks: number, lost: number, arriving: number, list: File[]},
 *   healing: {copies: number, bytes: number, bytes_per_second: number, takes_ms: number | null, until_ms: number | null, list: Copy[]},
 *   nodes: {pending: number, active: number, quarantined: number, banned: number, closed: number, full: number, nearly_full: number,
 *     list: {node: Node, capacity: number, used: number, lacks: number}[]},
 *   zones: {count: number, capacity: number, used: number, list: {zone: string, nodes: number, ready: number, capacity: number, used: number}[]}}} State
 */

// ---- replication ----

/** @param {Lack} l @param {import('./parts.js').Child} text */
const chunkEvents = (l, text) => leads(text, {title: 'Chunk ' + l.chunk.slice(0, 12), note: 'Events about the replicas of this chunk, latest first.', key: l.chunk,
  command: why('chunk', l.chunk)});

/** @param {Lack} l */
const copies = (l) => {
  const text = `${l.live} of ${l.wanted}` + (l.coming ? `, ${l.coming} pending` : '');
  const marks = Array.from({length: l.wanted}, (_, i) => make('i', {class: i < l.live ? 'live' : i < l.live + l.coming ? 'coming' : ''}));
  return make('span', {class: l.live || l.decodable || l.cause === 'new' ? 'copies' : 'copies none', title: text}, make('span', {'aria-hidden': 'true'}, ...marks),
    l.piece ? ' piece missing' : ` ${l.live} of ${l.wanted}`);
};
/** The chunk wants more replicas than there are active nodes, and none is on its way. @param {Lack} l @param {State} s */
const needsNodes = (l, s) => !l.coming && !l.piece && l.live >= s.nodes.active;
/** @param {Lack} l @param {State} s */
const cause = (l, s) => {
  if (l.cause === 'silent') return both(nodeLink(l.lost), ' failed a storage proof');
  if (l.cause === 'status') return both(nodeLink(l.lost), l.status === 'Closed' ? ' left the network' : ' is ' + (l.status || 'not active').toLowerCase());
  if (l.cause === 'removed') return both(nodeLink(l.lost), ' dropped its replica');
  if (l.cause === 'filling' && needsNodes(l, s)) return both(`It wants ${some(l.wanted, 'replica')}, but only ${some(s.nodes.active, 'node is', 'nodes are')} active`);
  return both(l.cause === 'new' ? 'Not uploaded yet' : l.coming ? 'Still being replicated' : 'It has never had all its replicas');
};
/** @param {Lack} l */
const remedy = (l) => {
  const since = `since batch ${count(l.since)}; `;
  if (l.decodable && l.cause !== 'new' && l.cause !== 'filling')
    return note(since, l.coming && l.to ? both(nodeLink(l.to), ' rebuilds it') : 'a spare node can rebuild it', ' from the other pieces');
  if (l.coming && l.to) return note(since, l.from ? 'copying to ' : 'uploading to ', nodeLink(l.to));
  return note(since + (l.live || l.cause === 'new' ? 'no new node is assigned yet' : 'only its owner or that node can restore it'));
};

/** Replicas that the log counts and the probes do not; empty if there are none. @param {Health | null} health */
const unavailable = (health) => (health?.replicas_unavailable ? some(health.replicas_unavailable, 'recorded replica') + ' cannot be reached' : '');

/** @param {Visit} visit @param {State} s */
const lackingCard = (visit, s) => listCard(visit, {id: 'lacking', title: 'Under-replicated files', total: s.files.lacking + s.files.arriving,
  remark: unavailable(visit.live.nodes) ? cardLink('nodes', 'failing', unavailable(visit.live.nodes)) : 'The worst first, including uploads in progress.',
  heads: ['File', 'Replicas', 'Cause', '#Due'],
  rows: s.files.list.map((f) => [both(link('file', f.file, brief(f.id)), note(`${size(f.size)}, ${count(f.short)} of ${some(f.chunks, 'chunk')}`)),
    chunkEvents(f, copies(f)), both(cause(f, s), remedy(f)), until(f.until_ms, s) || '–']), empty: 'The log records no missing replica.'});

/** @param {Visit} visit @param {State} s */
const repairsCard = (visit, s) => {
  const h = s.healing, pace = h.bytes_per_second ? `${size(h.bytes_per_second)}/s recently.` : 'No recent repairs.';
  return listCard(visit, {id: 'repairs', title: 'Repairs in progress', total: h.copies,
    remark: (h.copies ? `${some(h.copies, 'replica')}. ` : '') + pace, heads: ['File', 'From', 'To', '#Due'],
    rows: h.list.map((copy) => [both(link('file', copy.file, brief(copy.id)), note(chunkEvents(copy, `chunk ${copy.index}, ${size(copy.size)}`))),
      copy.decodable && copy.lost ? 'the other pieces' : copy.from ? nodeLink(copy.from) : 'the owner', nodeLink(copy.to), until(copy.until_ms, s) || '–']),
    empty: s.files.lacking ? 'None. The missing replicas wait for a node that can take them.' : 'No repairs are needed.'});
};

/** @param {State} s @param {Health | null} health @returns {import('./widgets.js').Verdict} */
export const storageVerdict = ({files: f}, health) => {
  if (health?.chunks_unavailable) return [`No replica of ${some(health.chunks_unavailable, 'chunk')} can be reached`, 'bad'];
  if (f.lost) return [some(f.lost, 'file') + ' cannot be read now', 'bad'];
  if (unavailable(health)) return [unavailable(health), 'no'];
  if (f.lacking) return [`All files are readable; ${some(f.lacking, 'file is', 'files are')} under-replicated`, 'no'];
  return f.count ? ['All files are fully replicated', 'good'] : ['No files are stored', ''];
};

// ---- rent ----

const owners = filter('find-owner', 'Find an owner’s rent', 'address or key prefix');

/** @param {import('./receipts.js').Lease} l @param {Money} m */
export const lasts = (l, m) => {
  if (l.state === 'behind' && l.until_ms !== null && l.until_ms > m.time_ms)
    return make('span', {class: 'bad', title: 'deleted on ' + time(l.until_ms)}, 'in arrears, ' + span(l.until_ms - m.time_ms));
  if (l.state !== 'runs') return make('span', {class: 'bad'}, l.state === 'over' ? 'expired' : 'overdue');
  return l.until_ms === null ? 'no expiry' : make('span', {title: 'until ' + time(l.until_ms)}, span(l.until_ms - m.time_ms));
};

/** @param {Visit} visit @param {Money} m */
const rentCard = (visit, m) => listCard(visit, {id: 'rent', title: 'Rent', total: owners.text() ? 0 : m.leases.count,
  remark: `${some(m.leases.count, 'owner')} with ${tokens(m.leases.left)} left; those who run out soonest come first. Nodes have yet to collect ${tokens(m.leases.uncollected)}.`,
  heads: ['Owner', '#Paying for', '#Paid in', '#Left', '#Lasts'],
  rows: m.leases.list.map((one) => [accountLink(one.owner, true), size(one.bytes), amount(one.funds), amount(one.left), lasts(one, m)]),
  empty: 'No matching owner has paid rent.'});

// ---- files ----

/** @param {any} f */
const access = (f) => (f.deleted ? badge('Deleted', 'bad') : badge((f.public ? 'Public' : f.encrypted ? 'Encrypted' : 'Private') + (f.locked_ms ? ', locked' : '')));

/** @param {Visit} visit @param {any} data */
const filesCard = (visit, data) => listCard(visit, {id: 'files', title: 'Files',
  remark: 'Newest first, with the IDs that dsdn ls prints. Names and contents are not in the log.',
  heads: ['File', 'Owner', 'Access', '#Size', '#Chunks', '#Copies wanted', '#Declared (UTC)'],
  rows: data.list.map((/** @type {any} */ f) => [both(link('file', f.key, brief(f.bucket ? f.key : f.id)), f.bucket ? note('part of a bucket') : null),
    accountLink(f.owner, true), access(f), size(f.size), count(f.chunks), count(f.copies), when(f.declared_ms)]), empty: 'No file has been stored.', next: data.next});

/** @param {State} s @param {Money} m @param {Health | null} health */
const figures = (s, m, health) => {
  const {files: f, healing: h} = s, late = m.leases.behind + m.leases.over;
  return tiles([['Files', leads(count(f.count), all('Declared files', 'type == ObjectDeclared')), `${some(f.chunks, 'chunk')}; ${count(f.arriving)} uploading`],
    ['Under-replicated', leads(unavailable(health) ? count(Math.max(1, f.lacking)) + '+' : count(f.lacking), all('Replica events', 'type =~ Replica*'),
      f.lacking || unavailable(health) ? 'bad' : ''), unavailable(health) || `${count(f.lost)} unreadable`],
    ['Time to repair', leads(h.copies ? (h.takes_ms ? span(h.takes_ms) : 'unknown') : '–', all('Assigned repairs', 'type == HealAssigned')),
      h.copies ? size(h.bytes) + ' to copy' + (h.until_ms ? `, due in ${span(Math.max(0, h.until_ms - s.time_ms))}` : '') : f.lacking ? 'no repair has started' : 'nothing to repair'],
    ['Owners out of rent', leads(count(late), all('Rent payments and withdrawals', 'type == RentPaid || type == RentWithdrawn'), late ? 'bad' : ''),
      `${count(m.leases.behind)} in arrears`]]);
};

/** @type {Page} */
export const storage = async (visit) => {
  const [s, m, files] = await Promise.all([visit.state('state'), visit.state('money', {find: owners.text()}), listPage(visit, 'files')]);
  return {title: 'Storage', verdict: storageVerdict(s, visit.live.nodes), parts: [figures(s, m, visit.live.nodes), lackingCard(visit, s), repairsCard(visit, s),
    files && filesCard(visit, files), owners.bar, rentCard(visit, m)]};
};

/** @type {Page} */
export const file = async (visit) => {
  const f = await visit.get('file', {id: visit.id, cursor: visit.query.get('chunks')}), events = await visit.get('history', {id: f.key, cursor: visit.query.get('cursor')});
  const chunks = f.list.map((/** @type {{index: number, chunk: string, size: number, replicas: any[]}} */ c) => [both(count(c.index), ' ', brief(c.chunk)), size(c.size),
    count(c.replicas.filter((one) => one.state === 'live').length), c.replicas.length ?
      both(...c.replicas.flatMap((one, i) => [i ? ', ' : '', namedLink('node', one.node), one.state === 'live' ? '' : ` (${one.state})`])) : 'none']);
  return {title: 'File ' + f.id.slice(0, 12), parts: [heading('File', access(f)),
    card('Details', null, facts([['ID', whole(f.id)], f.key === f.id ? null : ['Key in the log', whole(f.key)], ['Owner', accountLink(f.owner)],
      ['Size', `${size(f.size)} in ${some(f.chunks, 'chunk')}`], ['Copies wanted', count(f.copies)], ['Declared', when(f.declared_ms), ' UTC'],
      f.locked_ms ? ['Locked until', when(f.locked_ms), ' UTC'] : null])),
    card('Chunks', null, grid(['Chunk', '#Size', '#Live replicas', 'Nodes'], chunks, 'It has no chunks.'), pager(visit, f.next, 'chunks')), historyCard(visit, events.history)]};
};
