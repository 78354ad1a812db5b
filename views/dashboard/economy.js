// @ts-check
// economy.js: the Economy tab: the supply, the price, the tariff and the largest accounts.
import {accountsCard} from './accounts.js';
import {leads} from './behind.js';
import {chartsOf} from './charts.js';
import {exact, make, tokens} from './parts.js';
import {amount, anchor, beside, both, card, facts, grid, listPage, meter, nanoUsd, note, percent, share, tiles, usd, when, worth} from './widgets.js';
/** @typedef {import('./receipts.js').Money} Money */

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

const pots = /** @type {[keyof Money['supply'], string][]} */ ([['balances', 'In accounts'], ['staked', 'Staked'], ['unbonding', 'Unbonding'], ['leases', 'Prepaid rent'],
  ['workloads', 'Reserved for workloads'], ['receipts', 'Owed on receipts'], ['validators', 'Due to validators'], ['treasury', 'Treasury'],
  ['delegated', 'Delegated'], ['deposits', 'Proposal deposits'], ['row_deposits', 'Deposits for rows']]);

/** @param {Money} m */
const supplyCard = ({supply: s}) => {
  const held = pots.map(([key, title], i) => ({title, units: String(s[key]), colour: 'pot' + i})).filter(({units}) => units !== '0');
  return anchor('supply', card('Where the tokens are', '1 NUSA is 100,000,000 base units.', meter(held.map(({units, colour}) => [units, colour]), s.issued),
    grid(['Place', '#Amount', '#Share'], held.map(({title, units, colour}) => [both(make('i', {class: 'pot ' + colour}), title), amount(units), share(units, s.issued)]),
      'No tokens have been issued.')));
};

/** @param {{size: string, minted: string}} p */
const pool = (p) => (p.size === '0' ? 'none' : `${tokens(p.minted)} of ${tokens(p.size)} minted`);

/** @param {Money} m @param {any} e null for an earlier batch */
const issuanceCard = (m, e) => card('Issuance and fees', null, facts([['Issued by the genesis', amount(m.supply.genesis)],
  Number(e?.supply_cap) ? ['Supply cap', amount(e.supply_cap)] : null, e && ['Validator rewards', pool(e.reward_pool)], e && ['Subsidy', pool(e.subsidy_pool)],
  ['Shares of nodes’ pay', `${tokens(m.all.validators)} to validators`, note(`${tokens(m.all.treasury)} to the treasury and the sequencer`)],
  e && ['Lowest gas price', e.gas_price === '0' ? 'gas is free' : tokens(e.gas_price) + ' per gas'], e && ['Gas fees so far', exact(e.gas_fees)]]));

/** @param {Money} m @param {any} e null for an earlier batch */
const figures = ({supply: s, sequence}, e) => tiles([
  ['Supply', leads(tokens(s.issued), {title: 'Token supply', note: 'The events that move tokens, latest first.', where: 'family == chain || family == receipt',
    command: 'dsdn-replay query LOG --table supply --at seq:' + sequence}, s.adds_up ? '' : 'bad'), e && worth(s.issued, e.head)],
  ['Minted', amount(s.minted), 'since the genesis'], ['Burnt', amount(s.burned), 'since the genesis'],
  e && ['Price of 1 NUSA', e.head.price ? usd(nanoUsd(e.head)) : 'none', e.head.price ? both(e.head.price.source + ', ', when(e.tariff.price_ms)) : 'validators report no price']]);

/** @param {Money} m @returns {import('./widgets.js').Verdict} */
export const economyVerdict = (m) => (m.supply.adds_up ? ['Every token is accounted for', 'good'] : ['The token totals do not match the supply', 'bad']);

/** @type {import('./widgets.js').Page} */
export const economy = async (visit) => {
  const [m, e, charts, accounts] = await Promise.all([visit.state('money'), visit.latest('economy'), chartsOf(visit, ['supply', 'treasury', 'price']), listPage(visit, 'accounts')]);
  return {title: 'Economy', verdict: economyVerdict(m),
    parts: [figures(m, e), beside(supplyCard(m), issuanceCard(m, e)), ...charts, accounts && accountsCard(visit, accounts), e && tariffCard(e.tariff)]};
};
