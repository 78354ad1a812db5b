// @ts-check
// script.js: which page is shown, of which batch: the slider, and what is new.
import {setShown} from './behind.js';
import {showComputing} from './computing.js';
import {showFiles} from './files.js';
import {chooseRows, showLog} from './log.js';
import {showMoney} from './money.js';
import {count, draw, find, focusKept, plain, setTimeUnit, time, timeWithZone} from './parts.js';

const slider = find('at', HTMLInputElement);
const course = /** @type {Element} */ (document.getElementById('course'));

let following = true, asking = false, again = false;

/** The pages, by the ids of their elements.  The end of the address names one of them, or something in it. */
const pages = {
  storage: {question: 'state', title: 'Files', first: '#files', show: showFiles},
  money: {question: 'money', title: 'Money', first: '#earned', show: showMoney},
  computing: {question: 'computing', title: 'Computing', first: '#workloads', show: showComputing},
  log: {question: 'tables', title: 'Log', first: '#table-rows', show: showLog},
};
/** The pages that the log's catalogue has; empty until the server has named them. @type {(keyof typeof pages)[]} */
let offered = [];
/** @returns {keyof typeof pages} */
const page = () => {
  const named = document.getElementById(location.hash.slice(1));
  return offered.find((name) => named?.closest('#' + name)) || offered[0];
};

/** @param {{first: number, spans: {last: number, lacking: number, refused: number}[]}} data */
const drawCourse = ({first, spans}) => {
  const last = spans.length ? spans[spans.length - 1].last : first, width = Math.max(1, last + 1 - first);
  const most = Math.max(1, ...spans.map((one) => one.lacking)), worst = Math.max(1, ...spans.map((one) => one.refused));
  let from = first;
  course.setAttribute('viewBox', `0 0 ${width} 100`);
  course.replaceChildren(...spans.flatMap((one) => {
    const at = {x: from - first, width: one.last + 1 - from}, tall = 75 * one.lacking / most, no = one.refused ? 5 + 15 * one.refused / worst : 0;
    from = one.last + 1;
    return [draw('rect', {...at, y: 75 - tall, height: tall, class: 'lacking'}), draw('rect', {...at, y: 100 - no, height: no, class: 'refused'})];
  }));
};

/** @param {import('./parts.js').Place} state */
const showPlace = (state) => {
  setShown(state.sequence);
  slider.min = String(state.first);
  slider.max = String(state.newest);
  if (following) slider.value = String(state.newest);
  slider.setAttribute('aria-valuetext', `batch ${count(state.sequence)}, ${time(state.time_ms)}`);
  find('when', HTMLOutputElement).textContent = `${timeWithZone(state.time_ms)} · batch ${count(state.sequence)} of ${count(state.newest)}`;
  find('now', HTMLButtonElement).setAttribute('aria-pressed', String(following));
};

/** @param {keyof typeof pages} name @param {{network: string, state: any, live: import('./parts.js').Live}} data */
const show = (name, {network, state, live}) => {
  const line = find('verdict', HTMLElement), trouble = state.trouble || (following ? live.trouble : null);
  find('network', HTMLElement).textContent = plain(network);
  document.title = `${pages[name].title}, ${plain(network)}, DSDN`;
  showPlace(state);
  pages[name].show(state, following ? live : {...live, nodes: null}, () => void ask()); // probes are about the present
  if (!trouble) return;
  line.className = 'bad';
  line.textContent = plain(trouble);
};

/** Throws the server's message if the request fails. @param {string} path */
const request = async (path) => {
  const answer = await fetch('dashboard/' + path), data = await answer.json();
  if (!answer.ok) throw new RangeError(data.message);
  return data;
};

const askCatalogue = async () => {
  const catalogue = await request('catalogue');
  offered = catalogue.pages;
  setTimeUnit(catalogue.time_unit);
  turn();
  void askCourse();
};

// One request at a time.  Changes that happen meanwhile lead to one more.
const ask = async () => {
  if (asking) { again = true; return; }
  asking = true;
  try {
    if (!offered.length) await askCatalogue();
    const name = page(), query = new URLSearchParams(following ? {} : {at: slider.value});
    const search = find(name, HTMLElement).querySelector('input');
    if (search?.value) query.set('find', search.value.trim());
    if (name === 'log') chooseRows(query);
    const data = await request(`${pages[name].question}?${query}`), refocus = focusKept();
    if (name === page()) show(name, data);
    refocus();
  } catch (error) {
    find('verdict', HTMLElement).textContent = error instanceof RangeError ? plain(error.message) : 'The server is not responding';
    setTimeout(ask, error instanceof RangeError ? 500 : 5000);
  }
  asking = false;
  if (again) { again = false; void ask(); }
};

const turn = () => {
  if (!offered.length) return;
  for (const name of /** @type {(keyof typeof pages)[]} */ (Object.keys(pages))) {
    find('to-' + name, HTMLAnchorElement).hidden = !offered.includes(name);
    find(name, HTMLElement).hidden = name !== page();
    find('to-' + name, HTMLAnchorElement).setAttribute('aria-current', name === page() ? 'page' : 'false');
  }
  find('skip', HTMLAnchorElement).href = pages[page()].first;
};

/** @param {number} sequence */
const go = (sequence) => {
  slider.value = String(sequence);
  following = Number(slider.value) === Number(slider.max);
  void ask();
};
const askCourse = async () => {
  const answer = await fetch('dashboard/course');
  if (answer.ok) drawCourse(await answer.json());
};

slider.addEventListener('input', () => go(Number(slider.value)));
for (const search of document.querySelectorAll('.search input, .search select')) search.addEventListener('input', () => void ask());
window.addEventListener('hashchange', () => { turn(); void ask(); });
find('back', HTMLButtonElement).addEventListener('click', () => go(Number(slider.value) - 1));
find('on', HTMLButtonElement).addEventListener('click', () => go(Number(slider.value) + 1));
find('now', HTMLButtonElement).addEventListener('click', () => go(Number(slider.max)));

let due = 0; // while much comes in, the page is drawn once a second
const told = () => {
  if (due) return;
  due = window.setTimeout(() => {
    due = 0;
    void askCourse();
    if (following) void ask();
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
  feed.addEventListener('open', told); // what came before it was there
};
document.addEventListener('visibilitychange', listen);
listen();
setInterval(() => { if (following && !document.hidden) void ask(); }, 15000);
void ask();
