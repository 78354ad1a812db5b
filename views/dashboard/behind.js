// @ts-check
// behind.js: the events behind a figure, in a sheet beside the page.
import {called, find, focusKept, make, mark, plain, time} from './parts.js';
/**
 * @typedef {import('./parts.js').Node} Node
 * @typedef {import('./parts.js').Child} Child
 * @typedef {{seq: string, bundle: number, event: number, time_ms: string, type: string | null, author: string, outcome: string,
 *   code: string | null, meaning: string, node?: Node | null, payload?: Record<string, unknown>}} Event
 * events: the question that finds them; rows: the question for what is listed above them, and how.
 * @typedef {{title: string, note: string, key?: string, where?: string, events?: 'payments' | 'works', command: string,
 *   rows?: {question: string, list: (data: any) => Element[]}}} Behind
 */

const sheet = find('behind', HTMLDialogElement), further = find('further', HTMLButtonElement), list = find('events', HTMLOListElement);

let shown = 0; // the batch that the page shows
/** @param {number} sequence */
export const setShown = (sequence) => { shown = sequence; };
/** @type {Behind} */
let behind;
let searched = 0;

/** @param {Event} e */
const entry = (e) => {
  const place = make('small', {}, time(Number(e.time_ms)) + ' · batch ' + e.seq);
  if (!e.type) return make('li', {}, make('strong', {}, 'A time limit passed'), make('small', {}, 'Then the log goes on by itself: no event says it.'), place);
  const fields = Object.entries(e.payload || {}).filter(([, value]) => value !== null && value !== '' && typeof value !== 'object')
    .map(([name, value]) => [name, /(deadline|observed|expiry|until|after|_ms)$/.test(name) && Number(value) > 1e12 ? time(Number(value)) : String(value).slice(0, 200)]);
  return make('li', {}, make('strong', {}, e.type), e.outcome === 'OK' ? null : make('p', {class: 'no'}, 'Refused, ' + (e.code || e.outcome) + ': ' + e.meaning),
    make('small', {}, time(Number(e.time_ms)) + ` · ${e.seq}.${e.bundle}.${e.event}`),
    make('dl', {}, make('dt', {}, 'author'), make('dd', {class: 'hash'}, e.author),
      ...fields.flatMap(([name, value]) => [make('dt', {}, name), make('dd', {class: 'hash'}, value)])));
};

/** @param {number} at */
const load = async (at) => {
  const query = new URLSearchParams({at: String(at)});
  if (behind.key) query.set('key', behind.key);
  if (behind.where) query.set('where', behind.where);
  const asked = behind, answer = await fetch(`dashboard/${behind.events || 'events'}?${query}`), data = await answer.json();
  if (asked !== behind) return;
  further.hidden = !answer.ok || Boolean(behind.key) || data.searched_to === 0;
  if (!answer.ok) { list.replaceChildren(make('li', {}, data.message)); return; }
  searched = data.searched_to;
  list.append(...data.events.map(entry));
  if (!list.childElementCount && further.hidden) list.append(make('li', {class: 'empty'}, 'No event in the log names it.'));
};

/** What stands above the events: the rows that a figure counts. */
const loadRows = async () => {
  const asked = behind, place = find('rows', HTMLOListElement);
  place.replaceChildren();
  if (!behind.rows) return;
  const answer = await fetch(`dashboard/${behind.rows.question}&at=${shown}`);
  if (asked !== behind || !answer.ok) return;
  place.append(...behind.rows.list(await answer.json()));
};

let refocus = () => {};

/** @param {Behind} what */
export const open = (what) => {
  behind = what;
  find('behind-title', HTMLElement).textContent = plain(what.title);
  find('behind-note', HTMLElement).textContent = plain(what.note);
  find('command', HTMLElement).textContent = plain(what.command);
  list.replaceChildren();
  further.hidden = true;
  if (!sheet.open) {
    refocus = focusKept();
    sheet.showModal();
  }
  sheet.scrollTop = 0;
  void loadRows();
  void load(shown);
};

/** A figure that leads to its events. @param {Child} text @param {Behind} what @param {string} [kind] */
export const leads = (text, what, kind) => {
  const button = make('button', {type: 'button', class: 'link ' + (kind || '')}, text);
  button.addEventListener('click', () => open(what));
  return button;
};
/** @param {string} table @param {string} key */
export const why = (table, key) => `dsdn-replay why LOG --table ${table} --key ${key} --at seq:${shown}`;
/** Who copies it into a shell runs no more than that, whatever a zone is called. @param {string} where */
export const inspect = (where) => `dsdn-replay inspect LOG --to seq:${shown} --where '${where.replaceAll("'", "'\\''")}'`;
/** @param {string} title @param {string} where @returns {Behind} */
export const all = (title, where) => ({title, note: 'The newest come first.', where, command: inspect(where)});
/** @param {Node} n @returns {Behind} */
export const node = (n) => ({title: called(n), note: 'What the log says of this node, the newest first.', key: n.id, command: why('node', n.id)});
/** @param {Node | null} n */
export const nodeLink = (n) => (n ? make('span', {}, leads(called(n), node(n)), ' ', mark(n)) : 'a node');
find('close', HTMLButtonElement).addEventListener('click', () => sheet.close());
sheet.addEventListener('click', (e) => { if (e.target === sheet) sheet.close(); });
// The page may have been drawn anew meanwhile: its browser does not find the button any more.
sheet.addEventListener('close', () => refocus());
further.addEventListener('click', () => void load(Math.max(0, searched - 1)));
