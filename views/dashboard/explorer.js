// @ts-check
// explorer.js: shows the explorer's page that the address names, as #/PAGE/ID?PARAMETERS.
import {account, accounts} from './accounts.js';
import {batch, batches, overview, search, transaction, transactions} from './chain.js';
import {economy} from './economy.js';
import {proposal, proposals} from './governance.js';
import {market} from './market.js';
import {count, find, make, plain, Refusal, request, timeWithZone} from './parts.js';
import {committee, fallback} from './sequencer.js';
import {file, files, node, nodes, workload} from './storage.js';
import {validator, validators} from './validators.js';
import {card, heading, href} from './widgets.js';

/** Each page, with the entry of the navigation under which it stands. @type {Map<string, [import('./widgets.js').Page, string]>} */
const pages = new Map([['', [overview, '']], ['search', [search, 'search']], ['batches', [batches, 'batches']], ['batch', [batch, 'batches']],
  ['transactions', [transactions, 'transactions']], ['transaction', [transaction, 'transactions']], ['accounts', [accounts, 'accounts']], ['account', [account, 'accounts']],
  ['validators', [validators, 'validators']], ['validator', [validator, 'validators']], ['nodes', [nodes, 'nodes']], ['node', [node, 'nodes']],
  ['files', [files, 'files']], ['file', [file, 'files']], ['workload', [workload, 'workload']], ['economy', [economy, 'economy']],
  ['committee', [committee, 'committee']], ['fallback', [fallback, 'fallback']], ['market', [market, 'market']], ['proposals', [proposals, 'proposals']], ['proposal', [proposal, 'proposals']]]);

const view = find('view', HTMLElement), box = find('query', HTMLInputElement);

/** @param {string} hash */
const parse = (hash) => {
  const [, name, id, query] = /^#?\/?([^/?]*)\/?([^?]*)\??(.*)$/.exec(hash) || ['', '', '', ''];
  try {
    return {name, id: decodeURIComponent(id), query: new URLSearchParams(query)};
  } catch {
    return {name, id, query: new URLSearchParams(query)};
  }
};

/** The address of the navigation's entry for the current page. */
export const section = () => href(pages.get(parse(location.hash).name)?.[1] ?? 'none');

/** @param {import('./widgets.js').Head} head */
export const showHead = (head) => {
  find('to-proposals', HTMLAnchorElement).hidden = !head.governance;
  find('to-market', HTMLAnchorElement).hidden = !head.market;
};

/** Replaces only the parts that changed, and none in which text is selected, so that a live page can be read and copied from.
 * @param {Element[]} parts */
const update = (parts) => {
  const selection = getSelection(), old = [...view.children];
  if (old.length !== parts.length) { view.replaceChildren(...parts); return; }
  parts.forEach((part, i) => {
    const selected = selection && !selection.isCollapsed && selection.containsNode(old[i], true);
    if (selected || old[i].isEqualNode(part) || old[i].querySelector('.plot:hover')) return;
    const focused = [...old[i].querySelectorAll('a')].findIndex((one) => one === document.activeElement);
    old[i].replaceWith(part);
    if (focused >= 0) part.querySelectorAll('a')[focused]?.focus({preventScroll: true});
  });
};

/** The address of what the view shows; null before the first page. @type {string | null} */
let shown = null;

/** Throws if the server cannot answer now. */
export const explore = async () => {
  const {hash} = location, {name, id, query} = parse(hash), [page] = pages.get(name) || [];
  const {network, live} = await request(name.startsWith('node') ? 'dashboard/health' : 'dashboard/status');
  const line = find('verdict', HTMLElement);
  /** @type {import('./widgets.js').Visit['get']} */
  const get = async (route, members = {}) => {
    const given = Object.entries(members).flatMap(([key, value]) => (value === null ? [] : [[key, value]]));
    const data = await request(`explorer/${route}?${new URLSearchParams(given)}`);
    showHead(data.head);
    line.className = live.trouble ? 'bad' : '';
    line.ariaLive = live.trouble ? 'polite' : 'off'; // a screen reader should not announce every batch
    line.textContent = live.trouble ? plain(live.trouble) : `As of batch ${count(data.head.sequence)}, ${timeWithZone(data.head.time_ms)}` +
      (live.soft ? `; ${count(live.soft)} more soft` : '');
    return data;
  };
  const missing = (/** @type {string} */ why) => ({title: 'Not found', parts: [heading('Not found'), card('Reason', null, make('p', {}, why[0].toUpperCase() + why.slice(1) + '.'))]});
  find('network', HTMLElement).textContent = plain(network);
  const {title, parts} = !page ? missing('the explorer has no such page') : await page({id, query, get, live}).catch(async (error) => {
    if (!(error instanceof Refusal) || error.status >= 500) throw error;
    await get('head');
    return missing(error.message);
  });
  if (hash !== location.hash) return;
  document.title = `${plain(title)}, ${plain(network)}, DSDN Explorer`;
  const elements = parts.filter((part) => part !== null);
  if (hash === shown) { update(elements); return; }
  const same = shown?.split('?')[0] === hash.split('?')[0];
  view.replaceChildren(...elements);
  if (shown !== null) view.focus({preventScroll: true});
  if (!same || query.has('cursor') && !id) scrollTo(0, 0);
  shown = hash;
};

find('search', HTMLFormElement).addEventListener('submit', (e) => {
  e.preventDefault();
  if (box.value.trim()) location.hash = href('search', box.value.trim());
});
document.addEventListener('keydown', (e) => {
  if (e.key !== '/' || e.ctrlKey || e.metaKey || e.target instanceof HTMLInputElement || e.target instanceof HTMLSelectElement) return;
  e.preventDefault();
  box.focus();
  box.select();
});
