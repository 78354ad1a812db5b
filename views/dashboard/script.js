// @ts-check
// script.js: shows the page that the address names, and keeps it up to date.
import * as behind from './behind.js';
import * as parts from './parts.js';
import {capital, count, find, focusKept, make, plain, Refusal, request, setTimeUnit, timeWithZone} from './parts.js';
import {canonical, details, ledgerDetails, parse, tabs} from './routes.js';
import * as timeline from './timeline.js';
import {heading, href, keyOf} from './widgets.js';
/**
 * @typedef {import('./routes.js').Tab} Tab
 * @typedef {import('./widgets.js').Visit} Visit
 * @typedef {import('./widgets.js').Contents} Contents
 * What the requests for one page have found out.
 * @typedef {{place?: import('./parts.js').Place, head?: import('./widgets.js').Head, notice?: string}} Seen
 */

const view = find('view', HTMLElement), box = find('query', HTMLInputElement), navigation = find('tabs', HTMLElement);

// ---- the catalogue ----

/** Empty until the server has read a batch. @type {Tab[]} */
let offered = [];
let hasExplorer = false, isNetwork = false;

/** The tab that a catalogue brings along.  Its module draws into an element that is already in the document.
 * @param {string} name @returns {Promise<Tab>} */
const ownTab = async (name) => {
  const {title, show} = await import(`./${name}.js`), root = make('div', {id: 'state'});
  return {name: 'state', title, needs: 'state', timeline: 'events', page: async (visit) => {
    const state = await visit.state('rows');
    return {title, parts: [root], finish: () => show(root, state, {...parts, ...behind})};
  }};
};

const loadCatalogue = async () => {
  const catalogue = await request('dashboard/catalogue'), own = catalogue.view ? [await ownTab(catalogue.view)] : [];
  hasExplorer = Boolean(catalogue.explorer);
  offered = [...own, ...tabs].filter(({needs}) => catalogue.pages.includes(needs));
  isNetwork = catalogue.pages.includes('storage');
  setTimeUnit(catalogue.time_unit);
  navigation.replaceChildren(...offered.map((tab) => make('a', {href: href(tab.name)}, tab.title)));
  find('search', HTMLElement).hidden = !hasExplorer;
};

// ---- requests ----

/** @param {string} path @param {Record<string, string | null>} members */
const requestWith = (path, members) => request(`${path}?${new URLSearchParams(Object.entries(members).flatMap(([key, value]) => (value ? [[key, value]] : [])))}`);
/** @param {unknown} error @returns {error is Refusal} */
const lacksIndex = (error) => error instanceof Refusal && error.code === 'IO';

/** @param {string | null} at the selected batch; null for the latest @param {Seen} seen @returns {Pick<Visit, 'get' | 'latest' | 'state'>} */
const sources = (at, seen) => {
  /** @type {Visit['get']} */
  const get = async (route, members = {}) => {
    const data = await requestWith('explorer/' + route, members);
    seen.head = data.head;
    behind.setShown(data.head.sequence);
    return data;
  };
  /** @type {Visit['latest']} */
  const latest = async (route, members) => {
    if (hasExplorer && at) seen.notice = 'This is an earlier batch. Lists that exist only for the latest batch are hidden.';
    return !hasExplorer || at || (route === 'fallback' && !isNetwork) ? null : get(route, members).catch((error) => {
      if (!lacksIndex(error)) throw error;
      seen.notice = `Search, charts and some lists are not available: ${error.message}.`;
      return null;
    });
  };
  /** @type {Visit['state']} */
  const state = async (route, members) => {
    const data = await requestWith('dashboard/' + route, {...members, at});
    seen.place = data.state;
    behind.setShown(data.state.sequence);
    return data.state;
  };
  return {get, latest, state};
};

// ---- drawing ----

/** @param {string} title @param {string} why @param {(Element | null)[]} more @returns {Contents} */
const problem = (title, why, ...more) => ({title, parts: [heading(title), make('p', {class: 'card'}, capital(why) + '.'), ...more]});

/** Throws if the server cannot answer now. @param {import('./widgets.js').Page | undefined} page @param {Visit} visit */
const contentsOf = async (page, visit) => {
  try {
    return page ? await page(visit) : problem('Not found', 'there is no such page');
  } catch (error) {
    if (!(error instanceof Refusal) || (error.status >= 500 && error.code !== 'IO')) throw error;
    await visit.latest('head');
    const key = keyOf(visit.id);
    return error.status < 500 ? problem('Not found', error.message) : problem('Not available', error.message, key ? behind.unindexedHistory(key) : null);
  }
};

/** Replaces only the parts that changed, and none in which text is selected, so that a live page can be read and copied from.
 * @param {Element[]} elements @param {boolean} forced */
const update = (elements, forced) => {
  const selection = getSelection(), old = [...view.children];
  if (old.length !== elements.length) { view.replaceChildren(...elements); return; }
  elements.forEach((part, i) => {
    const inUse = (selection && !selection.isCollapsed && selection.containsNode(old[i], true)) || old[i].querySelector('.plot:hover');
    if ((inUse && !forced) || old[i].isEqualNode(part)) return;
    const left = old[i].querySelector('.scroll')?.scrollLeft;
    old[i].replaceWith(part);
    if (left) part.querySelector('.scroll')?.scrollTo(left, 0);
  });
};

/** The address and the selected batch of what the view shows. @type {{hash: string, at: string | null} | undefined} */
let shown;

/** @param {Contents} contents @param {string} hash @param {string | null} at */
const showContents = (contents, hash, at) => {
  const elements = contents.parts.map((part) => part || make('div', {hidden: ''})), refocus = focusKept(), before = shown;
  const samePage = before?.hash.split('?')[0] === hash.split('?')[0];
  shown = {hash, at};
  if (samePage) update(elements, before?.hash !== hash || before.at !== at);
  else view.replaceChildren(...elements);
  contents.finish?.();
  if (samePage) refocus();
  if (before?.hash === hash) return;
  const card = document.getElementById(parse(hash).query.get('show') || 'none');
  if (card) card.scrollIntoView();
  else if (!samePage) scrollTo(0, 0);
  if (before && (card || !samePage)) (card || view).focus({preventScroll: true});
};

/** @param {import('./widgets.js').Verdict} verdict */
const showVerdict = ([text, mood]) => {
  const line = find('verdict', HTMLElement);
  line.className = mood;
  line.ariaLive = mood ? 'polite' : 'off'; // a screen reader should not announce every batch
  if (line.textContent !== plain(text)) line.textContent = plain(text);
};

/** The server words an audit's verdict. @param {{colour: string, title: string, summary: string, check_again: string} | null} audit */
const showAudit = (audit) => {
  const line = find('audit', HTMLElement), said = make('p', {}, ...audit
    ? [make('strong', {}, audit.title + '. '), audit.summary, make('code', {}, audit.check_again)]
    : [make('strong', {}, 'Not audited. '), 'This page shows the log as its server has it. For a verdict, run dsdn-replay serve with --verify.']);
  line.className = audit?.colour ?? '';
  if (line.textContent !== said.textContent) line.replaceChildren(...said.childNodes);
};

/** @param {Seen} seen @param {import('./parts.js').Live} live */
const asOf = (seen, live) => {
  const batch = seen.place || seen.head;
  return batch ? `As of batch ${count(batch.sequence)}, ${timeWithZone(batch.time_ms)}` + (live.soft ? `; ${count(live.soft)} more soft` : '') : '';
};

const showPage = async () => {
  const hash = canonical(location.hash), {name, id, query} = parse(hash);
  const tab = offered.find((one) => one.name === name) || (isNetwork || (hasExplorer && ledgerDetails.has(name)) ? undefined : offered[0]);
  const [page, section] = tab ? [tab.page, tab.name] : (isNetwork ? details : ledgerDetails).get(name) || [], at = tab?.timeline ? timeline.selected() : null;
  const status = await request(['', 'storage', 'nodes'].includes(section ?? 'none') ? 'dashboard/health' : 'dashboard/status');
  const present = at ? {nodes: null, margins: null, hosts: null, trouble: null, soft: null} : {}, live = {...status.live, ...present, outages: status.outages};
  /** @type {Seen} */
  const seen = {};
  const [contents] = await Promise.all([contentsOf(page, {id, query, live, ...sources(at, seen)}), tab?.timeline && timeline.load()]);
  if (hash !== location.hash) return;
  document.title = plain(`${contents.title}, ${status.network}, DSDN`);
  find('network', HTMLElement).textContent = plain(status.network);
  find('notice', HTMLElement).textContent = plain(seen.notice || '');
  showAudit(status.audit);
  offered.forEach((one, i) => { navigation.children[i].ariaCurrent = one.name === section ? 'page' : 'false'; });
  timeline.show(tab?.timeline, seen.place);
  showVerdict(contents.verdict || [asOf(seen, live), '']);
  showContents(contents, hash, at);
  const trouble = seen.place?.trouble || live.trouble;
  if (trouble) showVerdict([trouble, 'bad']);
};

// ---- when to draw ----

const LIVE_MS = 1000, RETRY_MS = 5000, IDLE_MS = 15000;
let busy = false, again = false, timer = 0;

/** @param {number} ms */
const refreshIn = (ms) => {
  timer ||= window.setTimeout(() => {
    timer = 0;
    if (!document.hidden) void refresh();
  }, ms);
};

/** One page is requested at a time.  Changes that happen meanwhile lead to one more request. */
const refresh = async () => {
  if (busy) { again = true; return; }
  busy = true;
  try {
    if (!offered.length) await loadCatalogue();
    await showPage();
  } catch (error) {
    const refused = error instanceof Refusal, waits = refused && error.code === 'AGAIN';
    showVerdict([refused ? capital(error.message) : 'The page could not be drawn', waits ? '' : 'bad']);
    if (waits && shown?.hash !== location.hash) {
      shown = undefined;
      view.replaceChildren(make('p', {class: 'card'}, 'Waiting for the log. This page updates by itself.'));
    }
    refreshIn(waits ? LIVE_MS : RETRY_MS);
    if (!refused) reportError(error);
  }
  busy = false;
  if (again) { again = false; void refresh(); }
};

const navigate = () => {
  if (canonical(location.hash) !== location.hash) history.replaceState(null, '', canonical(location.hash));
  if (find('time', HTMLElement).hidden && parse(location.hash).query.has('show')) timeline.follow(); // an earlier batch may not have that card
  void refresh();
};

// A browser has six connections to a server for all its tabs, so a hidden tab gives up its feed.
/** @type {EventSource | undefined} */
let feed;
const listen = () => {
  feed?.close();
  if (document.hidden) return;
  feed = new EventSource('dashboard/live');
  for (const event of ['open', 'batch', 'soft']) feed.addEventListener(event, () => refreshIn(LIVE_MS));
};

window.addEventListener('hashchange', navigate);
document.addEventListener('visibilitychange', listen);
find('content', HTMLElement).addEventListener('input', () => void refresh()); // the slider and the filters
find('skip', HTMLAnchorElement).addEventListener('click', (e) => { // the address names the page, so it must not change
  e.preventDefault();
  view.focus();
});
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
setInterval(() => refreshIn(0), IDLE_MS);
listen();
navigate();
