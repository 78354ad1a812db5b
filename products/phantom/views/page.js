// @ts-check
// page.js: the dashboard's page for a Phantom log: anchors, seats, supply and links at any anchor.
/**
 * @typedef {typeof import('../../../views/dashboard/parts.js') & typeof import('../../../views/dashboard/behind.js')} Kit
 * @typedef {import('../../../views/dashboard/parts.js').Child} Child
 * @typedef {Record<string, string>} Row  columns as in the tables.def files of products/phantom/rules; small integers are numbers
 * @typedef {{count: number, sums: Row, list: Row[]}} Table
 * @typedef {{first: number, sequence: number, time_ms: number, events: number, refused: number}} Point
 * @typedef {import('../../../views/dashboard/parts.js').Place & {recent: Point[], tables: Record<string, Table>}} State
 */

export const title = 'Phantom';

const LISTED = 64; // rows of one list
const FAULTS = ['equivocation', 'invalid vote', 'conflicting attestation'], PAYOUTS = ['fees', 'attestors', 'slash'];

/** @type {Kit} */
let kit;

/** @param {string | bigint} units */
const coins = (units) => kit.exact(String(units)).replace(' NUSA', '\u00a0PC');
/** @param {string | number} n */
const number = (n) => kit.count(Number(n));
/** @param {string} type @param {string} heading */
const ofType = (type, heading) => kit.all(heading, `type == ${type}`);
/** @param {string} key */
const seatLink = (key) => kit.leads(kit.brief(key), {title: 'Seat ' + key.slice(0, 10), note: 'Events that name this seat, latest first.', key, command: kit.why('seat', key)});

/** A heading that starts with # marks a column of numbers. @param {string} caption @param {string[]} heads @param {Child[][]} rows */
const grid = (caption, heads, rows) => {
  const cell = (/** @type {Child} */ child, /** @type {number} */ i) => kit.make('td', {class: heads[i].startsWith('#') ? 'number' : ''}, child);
  const table = kit.table(heads, rows.slice(0, LISTED).map((row) => kit.make('tr', {}, ...row.map(cell))), caption);
  table.className = '';
  return kit.make('div', {class: 'scroll', tabindex: 0, role: 'group', 'aria-label': caption}, table);
};

/** A heading and a grid, or nothing for a table without rows.
 * @param {string} caption @param {Table} table @param {string[]} heads @param {(row: Row) => Child[]} cells */
const list = (caption, table, heads, cells) => (!table.count ? [] :
  [kit.make('h3', {}, caption + (table.count > LISTED ? ` (the first ${LISTED} of ${kit.count(table.count)})` : '')), grid(caption, heads, table.list.map(cells))]);

/** The rows of this shard.  The server sends committees and members of the current epoch only. @param {State} s @param {string} table */
const own = ({tables}, table) => tables[table].list.filter((one) => Number(one.shard) === Number(tables.profile.list[0].shard));
/** @param {State} s @returns {Row | undefined} */
const serving = (s) => own(s, 'shard_committee')[0];

/** @param {State} s */
const held = (s) => {
  const {ledger: {list: [ledger]}, seat, payout, seating} = s.tables;
  const pay = own(s, 'shard_member').reduce((sum, one) => sum + BigInt(one.pay), BigInt(ledger.fees));
  const total = BigInt.asUintN(64, BigInt(ledger.minted) + BigInt(ledger.imported) - BigInt(ledger.exported));
  const bonds = BigInt(seat.sums.bond), payouts = BigInt(payout.sums.unclaimed), pot = BigInt(seating.sums.pot);
  return {total, bonds, pay, payouts, pot, outputs: total - bonds - pay - payouts - pot};
};

/** @param {State} s @param {HTMLElement} place */
const figures = (s, place) => {
  const {profile: {list: [profile]}, ledger: {list: [ledger]}, mint: {list: [mint]}, seat, shard} = s.tables, committee = serving(s);
  place.replaceChildren(
    kit.figure('Anchors', kit.leads(number(ledger.anchors), ofType('AnchorFinalized', 'Anchors')), `the next has index ${number(ledger.index)}`),
    kit.figure('Transactions', kit.leads(number(ledger.transactions), ofType('UtxoTxSubmitted', 'Transactions')), `${coins(ledger.total_fees)} in fees`),
    mint ? kit.figure('Minted', kit.leads(coins(ledger.minted), ofType('MintSubmitted', 'Mints')), `${kit.some(Number(mint.count), 'mint')}; the cap is ${coins(profile.cap)}`) :
      kit.figure('Coins here', kit.leads(coins(held(s).total), ofType('OutputsImported', 'Imports')), 'imported less exported'),
    kit.figure('Committee', kit.leads(kit.some(Number(committee?.size ?? 0), 'seat'), ofType(mint ? 'BondLocked' : 'HubLinked', mint ? 'Bonds' : 'Links from the hub')),
      `epoch ${number(committee?.epoch ?? 0)}` + (mint ? `; ${kit.count(seat.count)} bonded` : '')),
    kit.figure('Shards', kit.leads(number(ledger.shards_open), ofType(mint ? 'ShardLinked' : 'HubLinked', 'Links')),
      mint ? kit.some(Number(shard.sums.links), 'link') : `this is shard ${profile.shard}`));
};

/** @param {State} s */
const anchors = (s) => kit.section('anchors', 'Anchors', 'The latest batches. An anchor is one batch, unless it was too large.',
  grid('Anchors', ['Batch', '#Index', '#Events', '#Rejected'], s.recent.map((p) => {
    const name = p.first < p.sequence ? `${kit.count(p.first)} to ${kit.count(p.sequence)}` : kit.count(p.sequence);
    return [kit.leads(name, kit.all('Batch ' + name, `seq >= ${p.first} && seq <= ${p.sequence}`)), kit.count(p.time_ms), kit.count(p.events), kit.count(p.refused)];
  })));

/** @param {State} s */
const seats = (s) => {
  const {profile: {list: [profile]}, seat, fault} = s.tables, committee = serving(s), members = own(s, 'shard_member');
  const status = (/** @type {Row} */ one) => (Number(one.leaving) ? 'leaving' : BigInt(one.bond) < BigInt(profile.bond) ? 'bond too low' : `eligible from epoch ${number(one.eligible_from)}`);
  kit.section('seats', 'Seats', `The committee of epoch ${number(committee?.epoch ?? 0)} has ordered ${kit.some(Number(committee?.anchors ?? 0), 'anchor')}.`,
    grid('Committee', ['Seat', '#Position', '#Anchors as judge', '#Pay'], members.map((one) => [seatLink(one.seat), one.position, number(one.judged), coins(one.pay)])),
    ...list('Bonds', seat, ['Seat', '#Bond', 'Status'], (one) => [seatLink(one.key), coins(one.bond), status(one)]),
    ...list('Penalties', fault, ['Seat', 'Fault', '#Index', '#Taken'], (one) => [seatLink(one.seat), FAULTS[Number(one.kind)], number(one.punished_at), coins(one.taken)]));
};

/** @param {State} s */
const supply = (s) => {
  const {ledger: {list: [ledger]}, mint: {list: [mint]}, payout} = s.tables, sums = held(s);
  kit.section('coins', 'Supply', `Minted ${coins(ledger.minted)}, imported ${coins(ledger.imported)}, exported ${coins(ledger.exported)}.` +
      (mint ? ` The difficulty is ${number(mint.difficulty)}.` : ''),
  grid('Supply', ['Held in', '#Amount'], [['Bonds', coins(sums.bonds)], ['Pay of this epoch', coins(sums.pay)], ['Unclaimed payouts', coins(sums.payouts)],
    ['The attestors’ pot', coins(sums.pot)], ['Outputs (the rest)', coins(sums.outputs)], [kit.make('strong', {}, 'This shard'), kit.make('strong', {}, coins(sums.total))]]),
  ...list('Payouts', payout, ['Payout', '#Unclaimed', '#Expires at'], (one) => [`${one.number} (${PAYOUTS[Number(one.kind)]})`, coins(one.unclaimed), number(one.expires)]));
};

/** @param {State} s */
const links = ({tables: {shard, route}}) => kit.section('links', 'Links', route.count ? 'What the shards have sent to each other.' : 'No coins have been sent between shards.',
  ...list('Shards', shard, ['Shard', '#Balance', '#Links', '#Batches linked'], (one) => [Number(one.number) || 'hub', coins(one.balance), number(one.links), number(one.sequence)]),
  ...list('Routes', route, ['From', 'To', '#Outputs', '#Value'], (one) => [Number(one.source) || 'hub', Number(one.destination) || 'hub', number(one.count), coins(one.total)]));

/** @param {HTMLElement} root @param {State} s @param {Kit} parts */
export const show = (root, s, parts) => {
  kit = parts;
  const column = (/** @type {string[]} */ ...ids) => kit.make('div', {class: 'column'}, ...ids.map((id) => kit.make('section', {id, 'aria-labelledby': id + '-title'})));
  if (!root.childElementCount)
    root.append(kit.make('dl', {id: 'state-figures', class: 'figures'}), kit.make('div', {class: 'columns'}, column('seats', 'anchors'), column('coins', 'links')));
  const line = kit.find('verdict', HTMLElement), shard = Number(s.tables.profile.list[0].shard);
  line.className = '';
  line.textContent = `${shard ? 'Shard ' + shard : 'The hub'} after ${kit.some(Number(s.tables.ledger.list[0].anchors), 'anchor')}`;
  figures(s, kit.find('state-figures', HTMLElement));
  seats(s);
  anchors(s);
  supply(s);
  links(s);
};
