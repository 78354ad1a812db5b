// @ts-check
// files.js: the page about files: copies, healing, room, refused events.
import {all, leads, nodeLink, why} from './behind.js';
import {brief, called, count, draw, figure, find, make, section, size, some, span, table, time, until} from './parts.js';
/**
 * @typedef {import('./parts.js').Node} Node
 * @typedef {import('./parts.js').Live} Live
 * @typedef {import('./parts.js').Health} Health
 * @typedef {import('./behind.js').Event} Event
 * @typedef {import('./behind.js').Behind} Behind
 * @typedef {{chunk: string, live: number, wanted: number, coming: number, cause: string, lost: Node | null, status: string | null,
 *   piece: boolean, decodable: boolean, since: number, from: Node | null, to: Node | null, until_ms: number | null}} Lack
 * @typedef {Lack & {file: string, id: string, owner: string, size: number, chunks: number, short: number}} File
 * @typedef {Lack & {file: string, id: string, index: number, size: number}} Copy
 * @typedef {import('./parts.js').Place & {
 *   files: {count: number, chunks: number, copies: number, lacking: number, lacking_chunks: number, lost: number, arriving: number, list: File[]},
 *   healing: {copies: number, bytes: number, bytes_per_second: number, takes_ms: number | null, until_ms: number | null, list: Copy[]},
 *   nodes: {pending: number, active: number, quarantined: number, banned: number, closed: number, full: number, nearly_full: number,
 *     list: {node: Node, capacity: number, used: number, lacks: number}[]},
 *   zones: {count: number, capacity: number, used: number, list: {zone: string, nodes: number, ready: number, capacity: number, used: number}[]},
 *   refused: {count: number, list: Event[]}}} State
 */

/** @param {Lack} l @param {string} title @returns {Behind} */
const chunk = (l, title) => ({title, note: 'Events about the replicas of this chunk, latest first.', key: l.chunk, command: why('chunk', l.chunk)});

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
  if (l.cause === 'silent') return make('span', {}, nodeLink(l.lost), ' failed a storage proof');
  if (l.cause === 'status') return make('span', {}, nodeLink(l.lost), l.status === 'Closed' ? ' left the network' : ' is ' + (l.status || 'not active').toLowerCase());
  if (l.cause === 'removed') return make('span', {}, nodeLink(l.lost), ' dropped its replica');
  if (l.cause === 'filling' && needsNodes(l, s)) return make('span', {}, `It wants ${some(l.wanted, 'replica')}, but only ${some(s.nodes.active, 'node is', 'nodes are')} active`);
  return make('span', {}, l.cause === 'new' ? 'Not uploaded yet' : l.coming ? 'Still being replicated' : 'It has never had all its replicas');
};
/** @param {Lack} l */
const next = (l) => {
  const since = `since batch ${count(l.since)}; `;
  if (l.decodable && l.cause !== 'new' && l.cause !== 'filling')
    return make('small', {}, since + (l.coming && l.to ? `${called(l.to)} rebuilds it` : 'a spare node can rebuild it') + ' from the other pieces');
  if (l.coming && l.to) return make('small', {}, since + (l.from ? `copying from ${called(l.from)} to ` : 'uploading to ') + called(l.to));
  return make('small', {}, since + (l.live || l.cause === 'new' ? 'no new node is assigned yet' : 'only its owner or that node can restore it'));
};

/** Replicas that the log counts and the probes do not; empty if there are none. @param {Health | null} health */
const unavailable = (health) => (health?.replicas_unavailable ? some(health.replicas_unavailable, 'recorded replica') + ' cannot be reached' : '');

/** @param {State} s @param {Health | null} health */
const files = (s, health) => {
  const f = s.files, rows = f.list.map((file) => make('tr', {},
    make('th', {scope: 'row'}, leads(brief(file.id), chunk(file, 'File ' + file.id.slice(0, 10))), make('small', {}, size(file.size) + ', ' +
      (file.short < file.chunks ? `${count(file.short)} of ${some(file.chunks, 'chunk')}` : some(file.chunks, 'chunk')))),
    make('td', {}, copies(file)), make('td', {class: 'wide'}, cause(file, s), next(file)),
    make('td', {class: 'number wide'}, until(file.until_ms, s))));
  section('files', 'Under-replicated files', f.lacking + f.arriving > rows.length ? `The worst ${rows.length} of ${count(f.lacking + f.arriving)}` :
    `${some(f.count, 'file')} in ${some(f.chunks, 'chunk')}`,
  rows.length ? table(['File', 'Replicas', 'Cause', '#Due'], rows, 'Files') : unavailable(health) ? null : make('p', {class: 'empty'}, 'All files are fully replicated.'),
  unavailable(health) ? make('p', {class: 'bad'}, unavailable(health) + '; see Node health.') : null);
};

/** @param {State} s */
const healing = (s) => {
  const h = s.healing, rows = h.list.map((copy) => make('tr', {},
    make('th', {scope: 'row'}, leads(brief(copy.id), chunk(copy, `Chunk ${copy.index} of ${copy.id.slice(0, 10)}`)), make('small', {}, `chunk ${copy.index}, ${size(copy.size)}`)),
    make('td', {class: 'number'}, until(copy.until_ms, s)), make('td', {class: 'wide'}, (copy.decodable && copy.lost ? 'the other pieces' : copy.from ? called(copy.from) : 'the owner') + ' → ', nodeLink(copy.to))));
  const pace = h.bytes_per_second ? `${size(h.bytes_per_second)}/s recently` : 'No recent repairs';
  section('healing', 'Repairs in progress', h.copies ? `${some(h.copies, 'replica')}, ${size(h.bytes)}; ${pace}` : pace,
    rows.length ? table(['File', '#Due', 'Source and target'], rows, 'Repairs') : make('p', {class: 'empty'}, s.files.lacking ? 'None. The missing replicas wait for a node that can take them.' : 'No repairs are needed.'));
};

/** @param {Health | null} health */
const nodeHealth = (health) => {
  find('health', HTMLElement).hidden = !health;
  if (!health) return;
  const all = health.reachable + health.unreachable + health.unknown, rows = health.list.map((node) => {
    const failing = node.reachable === false || node.bad_replicas > 0;
    const word = node.reachable === null ? 'unknown' : !node.reachable ? 'unreachable' : failing ? 'fails spot checks' : 'reachable';
    return make('tr', {}, make('th', {scope: 'row'}, nodeLink(node), make('small', {}, node.zone)),
      make('td', {}, make('span', {class: failing ? 'bad' : '', title: node.reason}, word), make('small', {}, `${node.status}, ${some(node.replicas, 'replica')}`)),
      make('td', {class: 'number wide'}, node.last_contact_ms === null ? 'none yet' : span(health.now_ms - node.last_contact_ms) + ' ago'));
  });
  section('health', 'Node health', `${count(health.reachable)} of ${some(all, 'node')} reachable from this coordinator` + (all > rows.length ? `; the first ${rows.length}` : ''),
    rows.length ? table(['Node', 'Health', '#Last contact'], rows, 'Node health') : make('p', {class: 'empty'}, 'There are no storage nodes.'));
};

/** @param {number} used @param {number} capacity @param {boolean} full */
const gauge = (used, capacity, full) => draw('svg', {class: 'gauge', viewBox: '0 0 100 4', preserveAspectRatio: 'none', 'aria-hidden': 'true'},
  draw('rect', {width: 100, height: 4}), draw('rect', {width: capacity ? Math.min(100, 100 * used / capacity) : 0, height: 4, class: full ? 'full' : 'used'}));

/** @param {State} s */
const room = (s) => {
  const n = s.nodes, z = s.zones;
  const full = n.list.map((one) => make('tr', {}, make('th', {scope: 'row'}, nodeLink(one.node), make('small', {}, one.node.zone)),
    make('td', {class: 'number'}, one.lacks ? size(one.lacks) + ' short' : size(one.capacity - one.used) + ' free'),
    make('td', {class: 'wide'}, `${size(one.used)} of ${size(one.capacity)}`, gauge(one.used, one.capacity, one.lacks > 0))));
  const zones = z.list.map((one) => make('tr', {}, make('th', {scope: 'row'}, leads(one.zone || '–', all('Zone ' + one.zone, `payload.zone == ${JSON.stringify(one.zone)}`))),
    make('td', {class: 'number'}, `${count(one.ready)} of ${some(one.nodes, 'node')}`),
    make('td', {class: 'wide'}, `${size(one.used)} of ${size(one.capacity)}`, gauge(one.used, one.capacity, one.ready === 0))));
  section('room', 'Capacity', `${size(z.used)} of ${size(z.capacity)} used in ${some(z.count, 'zone')}`,
    make('h3', {}, 'Nodes low on space'),
    full.length ? table(['Node', '#Space for a chunk', 'Used'], full, 'Nodes low on space') : make('p', {class: 'empty'}, 'No node is nearly full.'),
    make('h3', {}, 'Zones'), table(['Zone', '#Available', 'Used'], zones, 'Zones'));
};

/** @param {State} s */
const refused = (s) => {
  const rows = s.refused.list.map((e) => {
    const place = `${e.seq}.${e.bundle}.${e.event}`, where = `place == ${place}`;
    return make('tr', {}, make('th', {scope: 'row'}, leads(e.type, {title: 'Event ' + place, note: e.meaning, where, command: `dsdn-replay why LOG --event ${place}`}),
      make('small', {}, time(Number(e.time_ms)))), make('td', {}, e.node ? nodeLink(e.node) : e.author === 'authority' ? 'the sequencer' : brief(e.author)),
    make('td', {class: 'wide'}, make('code', {}, e.code || e.outcome), make('small', {}, e.meaning)));
  });
  section('refused', 'Latest rejected events', `${count(s.refused.count)} of ${some(s.events, 'event')}`,
    rows.length ? table(['Event', 'Node or author', 'Cause'], rows, 'Rejected events') : make('p', {class: 'empty'}, 'No events were rejected.'));
};

/** @param {State} s @param {Live} live */
const log = (s, live) => {
  const open = live.settled === null ? null : s.sequence + 1 - live.settled, behindHead = live.head === null || live.height === null ? null : live.head - live.height;
  const final = open === null ? 'finality unknown' : open > 0 ? some(open, 'batch', 'batches') + ' not final yet' : 'final';
  const lag = behindHead === null ? '' : behindHead > 0 ? `; ${some(behindHead, 'height')} behind` : '; up to date';
  return figure('Batch', leads(count(s.sequence), all('Latest events', 'seq >= 0')), final + lag);
};

/** @param {State} s @param {Live} live */
const figures = (s, live) => {
  const f = s.files, n = s.nodes, h = s.healing, away = n.pending + n.quarantined + n.banned, fullest = n.list[0], last = s.refused.list[0];
  find('figures', HTMLElement).replaceChildren(
    figure('Under-replicated files', leads(unavailable(live.nodes) ? count(Math.max(1, f.lacking)) + '+' : count(f.lacking),
      all('Replica events', 'type =~ Replica*'), f.lacking || unavailable(live.nodes) ? 'bad' : ''),
      (unavailable(live.nodes) && unavailable(live.nodes) + '; ') + (f.lost ? `${count(f.lost)} unreadable; ` : '') + `${count(f.arriving)} uploading; ${count(f.count)} in total`),
    figure('Time to repair', leads(h.copies ? (h.takes_ms ? span(h.takes_ms) : 'unknown') : '–', all('Assigned repairs', 'type == HealAssigned')),
      h.copies ? size(h.bytes) + ' to copy' + (h.until_ms ? `, due in ${span(Math.max(0, h.until_ms - s.time_ms))}` : '') : f.lacking ? 'no repair has started' : 'nothing to repair'),
    figure('Nodes out of space', leads(count(n.full), all('Node registrations and changes', 'family == node && type != NodeHeartbeat'), n.full ? 'bad' : ''),
      (fullest && fullest.lacks ? `${called(fullest.node)} is ${size(fullest.lacks)} short; ` : '') + `${count(n.active)} active` +
      (live.nodes?.unreachable ? `, ${count(live.nodes.unreachable)} unreachable` : '') + (away ? `, ${count(away)} inactive` : '')),
    figure('Rejected events', leads(count(s.refused.count), all('Rejected events', 'outcome != OK')),
      last ? `${last.code || last.outcome}${last.node ? ' at ' + called(last.node) : ''}, ${span(Math.max(0, s.time_ms - Number(last.time_ms)))} ago` : 'none'),
    log(s, live));
};

/** @param {State} s @param {Health | null} health */
const verdict = (s, health) => {
  const f = s.files, line = find('verdict', HTMLElement);
  if (health?.replicas_unavailable) {
    line.className = health.chunks_unavailable ? 'bad' : '';
    line.textContent = health.chunks_unavailable ? `No replica of ${some(health.chunks_unavailable, 'chunk')} can be reached` : unavailable(health);
    return;
  }
  line.className = f.lost ? 'bad' : f.lacking ? '' : 'good';
  line.textContent = f.lost ? some(f.lost, 'file') + ' cannot be read now' : f.lacking ? `All files are readable; ${some(f.lacking, 'file is', 'files are')} under-replicated` :
    'All files are fully replicated';
};

/** @param {State} s @param {Live} live */
export const showFiles = (s, live) => {
  verdict(s, live.nodes);
  figures(s, live);
  files(s, live.nodes);
  healing(s);
  nodeHealth(live.nodes);
  room(s);
  refused(s);
};
