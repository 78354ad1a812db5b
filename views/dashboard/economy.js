// @ts-check
// economy.js: the explorer's page about the supply, the price, the tariff and the subsidy.
import {chartsOf} from './charts.js';
import {count, exact, some, tokens} from './parts.js';
import {amount, beside, both, card, facts, grid, heading, namedLink, nanoUsd, note, pager, percent, share, tiles, usd, when, worth} from './widgets.js';

/** @type {Record<string, string>} */
const modes = {fixed: 'Fixed: the charged prices are parameters.', shadow: 'Shadow mode: the USD tariff is computed, but the fixed prices are charged.',
  live: 'Live: the charged prices follow the USD tariff, by at most 20 % a day.'};

/** @param {any} tariff */
const tariffCard = (tariff) => {
  const row = (/** @type {string} */ name, /** @type {any} */ price, /** @type {string} */ usdUnit, /** @type {string} */ unit) =>
    [name, both(usd(BigInt(price.nano_usd)), note(usdUnit)), price.shadow === '0' ? '–' : both(amount(price.shadow), note(unit)), both(amount(price.charged), note(unit))];
  return card('Tariff', modes[tariff.mode] + (tariff.cost_index_bps ? ` The cost index is ${percent(tariff.cost_index_bps)}.` : ''),
    grid(['Service', '#USD tariff', '#Shadow price', '#Charged'], [row('Storage', tariff.storage, 'per GiB-month, 3 replicas', 'per GiB-month and replica'),
      row('Computing', tariff.compute, 'per processor minute', 'per billion cycles'), row('Traffic', tariff.network, 'per GiB', 'per GiB')], ''));
};

/** @param {Record<string, string>} supply */
const supplyCard = (supply) => card('Where the tokens are', null, grid(['Place', '#Amount', '#Share'], [['Accounts', 'balances'], ['Staked', 'staked'], ['Delegated', 'delegated'],
  ['Unbonding stake', 'unbonding'], ['In escrow', 'held'], ['Treasury', 'treasury']].map(([name, key]) => [name, amount(supply[key]), share(supply[key], supply.issued)]), ''));

/** @param {{size: string, minted: string}} pool */
const pool = ({size, minted}) => (size === '0' ? 'none' : `${tokens(minted)} of ${tokens(size)} minted`);

/** @param {import('./widgets.js').Visit} visit @param {any} data */
const subsidyCard = (visit, data) => card('Subsidy for storage nodes', `Month ${count(data.subsidy.month)}, ${some(data.subsidy.month_windows, 'window')} so far.` +
  (data.subsidy.ended ? ' The subsidy has ended, because nodes earn enough.' : ''),
grid(['Node', '#Month', '#Windows alive', '#Capacity in use', '#Earned', '#Faults', '#Claimed', '#Paid'], data.list.map((/** @type {any} */ {node, service: s}) =>
  [namedLink('node', node), count(s.month), count(s.windows), share(s.stored, s.offered), amount(s.earned), count(s.faults), amount(s.claim), amount(s.paid)]),
'No node has been counted yet.'), pager(visit, data.next));

/** @type {import('./widgets.js').Page} */
export const economy = async (visit) => {
  const [e, charts, subsidy] = await Promise.all([visit.get('economy'), chartsOf(visit, ['supply', 'treasury', 'price']), visit.get('subsidy', {cursor: visit.query.get('cursor')})]);
  const {head} = e, supply = {issued: '0', balances: '0', staked: '0', unbonding: '0', treasury: '0', held: '0', delegated: '0', minted: '0', burned: '0', ...e.supply};
  return {title: 'Economy', parts: [heading('Economy'), tiles([
    ['Supply', amount(supply.issued), e.supply_cap === '0' ? worth(supply.issued, head) : 'at most ' + tokens(e.supply_cap)], ['Minted', amount(supply.minted), 'since the genesis'],
    ['Burnt', amount(supply.burned), 'since the genesis'], ['Treasury', amount(supply.treasury), worth(supply.treasury, head)],
    ['Price of 1 NUSA', head.price ? usd(nanoUsd(head)) : 'none', head.price ? both(head.price.source + ', ', when(e.tariff.price_ms)) : 'validators report no price']]),
  ...charts, beside(supplyCard(supply), tariffCard(e.tariff)),
  card('Issuance and fees', '1 NUSA is 100,000,000 base units.', facts([['Validator rewards', pool(e.reward_pool)], ['Subsidy', pool(e.subsidy_pool)],
    ['Lowest gas price', e.gas_price === '0' ? 'gas is free' : tokens(e.gas_price) + ' per gas'], ['Gas fees so far', exact(e.gas_fees)]])),
  e.subsidy_pool.size === '0' ? null : subsidyCard(visit, subsidy)]};
};
