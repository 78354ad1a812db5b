// @ts-check
// routes.js: which page an address names.  Addresses have the form #/PAGE/ID?PARAMETERS, and show=CARD opens a card of the page.
import {account, keyHistory} from './accounts.js';
import {batch, transaction} from './chain.js';
import {computing, workload} from './computing.js';
import {economy} from './economy.js';
import {proposal} from './governance.js';
import {log} from './log.js';
import {marketEntry} from './market.js';
import {node, nodes} from './nodes.js';
import {overview, search} from './overview.js';
import {file, storage} from './storage.js';
import {validator, validators} from './validators.js';
/**
 * @typedef {import('./widgets.js').Page} Page
 * needs: what dashboard/catalogue must offer; timeline: what the chart above the slider shows, if the tab has a slider
 * @typedef {{name: string, title: string, page: Page, needs: string, timeline?: 'events' | 'lacking'}} Tab
 */

/** @type {Tab[]} */
export const tabs = [
  {name: '', title: 'Overview', page: overview, needs: 'storage'},
  {name: 'storage', title: 'Storage', page: storage, needs: 'storage', timeline: 'lacking'},
  {name: 'nodes', title: 'Nodes', page: nodes, needs: 'storage', timeline: 'events'},
  {name: 'computing', title: 'Computing', page: computing, needs: 'computing', timeline: 'events'},
  {name: 'economy', title: 'Economy', page: economy, needs: 'money', timeline: 'events'},
  {name: 'validators', title: 'Validators', page: validators, needs: 'money'},
  {name: 'log', title: 'Log', page: log, needs: 'log', timeline: 'events'}];

/** The pages that take an ID, each with the tab that it belongs to. @type {Map<string, [Page, string | null]>} */
export const details = new Map([['search', [search, null]], ['file', [file, 'storage']], ['node', [node, 'nodes']], ['workload', [workload, 'computing']],
  ['market', [marketEntry, 'computing']], ['account', [account, 'economy']], ['validator', [validator, 'validators']], ['proposal', [proposal, 'validators']],
  ['batch', [batch, 'log']], ['transaction', [transaction, 'log']]]);

/** The same for a user's catalogue. @type {Map<string, [Page, string | null]>} */
export const ledgerDetails = new Map([['search', [search, null]], ['account', [keyHistory, 'log']], ['batch', [batch, 'log']], ['transaction', [transaction, 'log']]]);

/** Released addresses, with the tab and the card that have their contents. */
const moved = new Map(Object.entries({
  '#/batches': 'log batches', '#/transactions': 'log transactions', '#/fallback': 'log fallback', '#/accounts': 'economy accounts', '#/files': 'storage files',
  '#/committee': 'validators committee', '#/proposals': 'validators proposals', '#/market': 'computing market',
  '#storage': 'storage', '#figures': 'storage', '#files': 'storage lacking', '#healing': 'storage repairs', '#health': 'nodes', '#room': 'nodes zones',
  '#money': 'economy', '#money-figures': 'economy', '#earned': 'nodes earnings', '#unpaid': 'nodes unpaid', '#leases': 'storage rent', '#supply': 'economy supply',
  '#computing': 'computing', '#computing-figures': 'computing', '#workloads': 'computing workloads', '#workers': 'computing work', '#games': 'computing disputes',
  '#undone': 'computing failures', '#log': 'log', '#log-figures': 'log', '#refused': 'log rejected', '#table-rows': 'log rows', '#state': 'state', '#content': ''}));
/** Where the released parameter `cursor` of a tab leads. */
const movedCursors = new Map([['#/nodes', 'nodes nodes'], ['#/validators', 'validators validators'], ['#/economy', 'nodes subsidy']]);

/** The current form of an address. @param {string} hash */
export const canonical = (hash) => {
  const [path, parameters] = hash.split('?'), query = new URLSearchParams(parameters), cursor = query.get('cursor');
  const target = moved.get(path) ?? moved.get(path.replace(/^#\/?(\w+)\/?$/, '#/$1')) ?? (cursor === null ? undefined : movedCursors.get(path));
  if (target === undefined) return hash;
  const [tab, card] = target.split(' ');
  query.delete('cursor');
  if (card) query.set('show', card);
  if (card && cursor) query.set(card, cursor);
  return '#/' + tab + (query.size ? '?' + query : '');
};

/** @param {string} hash */
export const parse = (hash) => {
  const [, name, id, query] = /^#?\/?([^/?]*)\/?([^?]*)\??(.*)$/.exec(hash) || ['', '', '', ''];
  try {
    return {name, id: decodeURIComponent(id), query: new URLSearchParams(query)};
  } catch {
    return {name, id, query: new URLSearchParams(query)};
  }
};
