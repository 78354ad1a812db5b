// @ts-check
// script.js: which page is shown, of which batch: the slider, and what is new.
import * as behind from './behind.js';
import {showComputing} from './computing.js';
import {explore, section, showHead} from './explorer.js';
import {showFiles} from './files.js';
import {chooseRows, showLog} from './log.js';
import {showMoney} from './money.js';
import * as parts from './parts.js';
import {count, draw, find, focusKept, plain, Refusal, request, setTimeUnit, some, time, timeWithZone} from './parts.js';

const slider = find('at', HTMLInputElement);
const course = /** @type {Element} */ (document.getElementById('course'));

let following = true, asking = false, again = false;

/** The page that a catalogue brings along, once it is loaded.
 * @type {{title: string, show: (root: HTMLElement, state: any, kit: typeof parts & typeof behind) => void} | undefined} */
let view;

/** The pages that have the slider, by the ids of their elements.  The end of the address names one of them, or something in it. */
const pages = {
  storage: {question: 'state', title: 'Storage', first: '#files', show: showFiles},
  money: {question: 'money', title: 'Money', first: '#earned', show: showMoney},
  computing: {question: 'computing', title: 'Computing', first: '#workloads', show: showComputing},
  state: {question: 'rows', title: '', first: '#state', show: (/** @type {any} */ state) => view?.show(find('state', HTMLElement), state, {...parts, ...behind})},
  log: {question: 'tables', title: 'Log', first: '#table-rows', show: showLog},
};
/** The pages that the log's catalogue has; empty until the server has named them. @type {(keyof typeof pages)[]} */
let offered = [];
let hasExplorer = false;
/** @returns {keyof typeof pages | undefined} undefined for a page of the explorer */
const page = () => {
  const named = document.getElementById(location.hash.slice(1));
  return offered.find((name) => named?.closest('#' + name)) || (hasExplorer ? undefined : offered[0]);
};

/** @type {{first: number, spans: {last: number, lacking: number, events: number, refused: number}[]}} */
let spansRead = {first: 0, spans: []};

/** The chart above the slider: chunks that lack replicas on the Storage page, events on the others, and rejected events below. */
const drawCourse = () => {
  const {first, spans} = spansRead, key = page() === 'storage' ? 'lacking' : 'events';
  const last = spans.length ? spans[spans.length - 1].last : first, width = Math.max(1, last + 1 - first);
  const most = Math.max(0, ...spans.map((one) => one[key])), worst = Math.max(0, ...spans.map((one) => one.refused));
  const each = spans.length && spans[0].last > first ? some(spans[0].last + 1 - first, 'batch', 'batches') : 'batch';
  const range = (/** @type {number} */ top) => (top ? `(0 to ${count(top)})` : '(none)');
  let from = first;
  find('course-upper', HTMLElement).textContent = key === 'lacking' ? `Under-replicated chunks ${range(most)}` : `Events per ${each} ${range(most)}`;
  find('course-lower', HTMLElement).textContent = `Rejected events ${range(worst)}`;
  find('course-range', HTMLElement).textContent = `Batches ${count(first)} to ${count(last)}`;
  course.setAttribute('viewBox', `0 0 ${width} 100`);
  course.replaceChildren(...spans.flatMap((one) => {
    const at = {x: from - first, width: one.last + 1 - from}, tall = 75 * one[key] / (most || 1), no = one.refused ? 5 + 15 * one.refused / worst : 0;
    from = one.last + 1;
    return [draw('rect', {...at, y: 75 - tall, height: tall, class: 'lacking'}), draw('rect', {...at, y: 100 - no, height: no, class: 'refused'})];
  }));
};

/** @param {import('./parts.js').Place} state */
const showPlace = (state) => {
  behind.setShown(state.sequence);
  slider.min = String(state.first);
  slider.max = String(state.newest);
  if (following) slider.value = String(state.newest);
  slider.setAttribute('aria-valuetext', `batch ${count(state.sequence)}, ${time(state.time_ms)}`);
  find('when', HTMLOutputElement).textContent = `${timeWithZone(state.time_ms)} · batch ${count(state.sequence)}` +
    (state.sequence === state.newest ? ', the latest' : `; the latest is ${count(state.newest)}`);
  find('now', HTMLButtonElement).setAttribute('aria-pressed', String(following));
};

/** @param {keyof typeof pages} name @param {{network: string, state: any, live: import('./parts.js').Live}} data */
const show = (name, {network, state, live}) => {
  const line = find('verdict', HTMLElement), trouble = state.trouble || (following ? live.trouble : null);
  find('network', HTMLElement).textContent = plain(network);
  document.title = `${pages[name].title}, ${plain(network)}, DSDN Explorer`;
  showPlace(state);
  pages[name].show(state, following ? live : {...live, nodes: null}, () => void ask()); // probes are about the present
  if (!trouble) return;
  line.className = 'bad';
  line.textContent = plain(trouble);
};

const askCatalogue = async () => {
  const catalogue = await request('dashboard/catalogue');
  if (catalogue.view) view = await import(`./${catalogue.view}.js`);
  find('to-state', HTMLAnchorElement).textContent = pages.state.title = view?.title || '';
  offered = catalogue.pages;
  hasExplorer = Boolean(catalogue.explorer);
  setTimeUnit(catalogue.time_unit);
  turn();
};

/** @param {keyof typeof pages} name */
const askPage = async (name) => {
  const query = new URLSearchParams(following ? {} : {at: slider.value}), search = find(name, HTMLElement).querySelector('input');
  if (search?.value) query.set('find', search.value.trim());
  if (name === 'log') chooseRows(query);
  const data = await request(`dashboard/${pages[name].question}?${query}`), refocus = focusKept();
  if (name === page()) show(name, data);
  refocus();
};

// One request at a time.  Changes that happen meanwhile lead to one more.
const ask = async () => {
  if (asking) { again = true; return; }
  asking = true;
  try {
    if (!offered.length) await askCatalogue();
    const name = page();
    await (name ? askPage(name) : explore());
  } catch (error) {
    find('verdict', HTMLElement).textContent = error instanceof Refusal ? plain(error.message) : 'The page could not be drawn';
    setTimeout(ask, error instanceof Refusal && error.status !== 504 ? 500 : 5000);
    if (!(error instanceof Refusal)) reportError(error);
  }
  asking = false;
  if (again) { again = false; void ask(); }
};

const turn = () => {
  if (!offered.length) return;
  const current = page();
  for (const name of /** @type {(keyof typeof pages)[]} */ (Object.keys(pages))) {
    find('to-' + name, HTMLAnchorElement).hidden = !offered.includes(name);
    find(name, HTMLElement).hidden = name !== current;
  }
  for (const entry of document.querySelectorAll('header nav a'))
    entry.setAttribute('aria-current', entry.getAttribute('href') === (current ? '#' + current : section()) ? 'page' : 'false');
  find('explorer-pages', HTMLElement).hidden = find('search', HTMLElement).hidden = !hasExplorer;
  find('verdict', HTMLElement).ariaLive = 'polite';
  find('view', HTMLElement).hidden = Boolean(current);
  find('time', HTMLElement).hidden = !current;
  void askCourse();
};

/** @param {number} sequence */
const go = (sequence) => {
  slider.value = String(sequence);
  following = Number(slider.value) === Number(slider.max);
  void ask();
};
const askCourse = async () => {
  if (!page()) return;
  const answer = await fetch('dashboard/course');
  if (!answer.ok) return;
  spansRead = await answer.json();
  drawCourse();
  const head = hasExplorer && await fetch('explorer/head');
  if (head && head.ok) showHead((await head.json()).head);
};

slider.addEventListener('input', () => go(Number(slider.value)));
for (const search of document.querySelectorAll('.search input, .search select')) search.addEventListener('input', () => void ask());
window.addEventListener('hashchange', () => { turn(); void ask(); });
find('skip', HTMLAnchorElement).addEventListener('click', (e) => { // the address names the page, so it must not change
  const name = page();
  e.preventDefault();
  find(name ? pages[name].first.slice(1) : 'view', HTMLElement).focus();
});
find('back', HTMLButtonElement).addEventListener('click', () => go(Number(slider.value) - 1));
find('on', HTMLButtonElement).addEventListener('click', () => go(Number(slider.value) + 1));
find('now', HTMLButtonElement).addEventListener('click', () => go(Number(slider.max)));

let due = 0; // while much comes in, the page is drawn once a second
const told = () => {
  if (due) return;
  due = window.setTimeout(() => {
    due = 0;
    void askCourse();
    if (following || !page()) void ask();
    else slider.max = String(Math.max(Number(slider.max), Number(slider.value)));
  }, 1000);
};

// A browser has six connections to a server for all its tabs, and this one would take one for good: so only while it is seen.
/** @type {EventSource | undefined} */
let feed;
const listen = () => {
  feed?.close();
  if (document.hidden) return;
  feed = new EventSource('dashboard/live');
  feed.addEventListener('batch', told);
  feed.addEventListener('soft', told);
  feed.addEventListener('open', told); // what came before it was there
};
document.addEventListener('visibilitychange', listen);
listen();
setInterval(() => { if ((following || !page()) && !document.hidden) void ask(); }, 15000);
void ask();
