// @ts-check
// behind.js: the events behind a figure, in a sheet beside the page.
import {called, count, find, focusKept, make, mark, plain, time} from './parts.js';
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
const searching = find('searching', HTMLElement);

let shown = 0; // the batch that the page shows
/** @param {number} sequence */
export const setShown = (sequence) => { shown = sequence; };
/** @type {Behind} */
let behind;
let searched = 0, opened = 0; // opened: counts the times that the sheet got new contents

/** @param {Event} e */
const entry = (e) => {
  const place = make('small', {}, time(Number(e.time_ms)) + ' · batch ' + e.seq);
  if (!e.type) return make('li', {}, make('strong', {}, 'A deadline passed'), make('small', {}, 'Deadlines change the state without an event.'), place);
  const fields = Object.entries(e.payload || {}).filter(([, value]) => value !== null && value !== '' && typeof value !== 'object')
    .map(([name, value]) => [name, /(deadline|observed|expiry|until|after|_ms)$/.test(name) && Number(value) > 1e12 ? time(Number(value)) : String(value).slice(0, 200)]);
  return make('li', {}, make('strong', {}, e.type), e.outcome === 'OK' ? null : make('p', {class: 'no'}, 'Rejected, ' + (e.code || e.outcome) + ': ' + e.meaning),
    make('small', {}, time(Number(e.time_ms)) + ` · ${e.seq}.${e.bundle}.${e.event}`),
    make('dl', {}, make('dt', {}, 'author'), make('dd', {class: 'hash'}, e.author),
      ...fields.flatMap(([name, value]) => [make('dt', {}, name), make('dd', {class: 'hash'}, value)])));
};

/** Fetches JSON for the sheet.  Returns null if the sheet has been closed or shows something else by then.
 * @param {string} path @returns {Promise<{ok: boolean, data: any} | null>} */
const request = async (path) => {
  const asked = opened;
  const response = await fetch('dashboard/' + path).then(async (answer) => ({ok: answer.ok, data: await answer.json()}))
    .catch(() => ({ok: false, data: {message: 'The server is not responding.'}}));
  return asked === opened && sheet.open ? response : null;
};

/** One request searches only part of a long log, so this continues until it finds events or reaches the first batch.
 * @param {number} at */
const load = async (at) => {
  const query = new URLSearchParams({at: String(at)});
  if (behind.key) query.set('key', behind.key);
  if (behind.where) query.set('where', behind.where);
  further.hidden = true;
  searching.textContent = `Searching from batch ${count(at)}…`;
  const response = await request(`${behind.events || 'events'}?${query}`);
  if (!response) return;
  const {ok, data} = response;
  if (ok && data.more && !data.events.length) { void load(data.searched_to - 1); return; }
  searching.textContent = '';
  if (!ok) { list.append(make('li', {class: 'no'}, data.message)); return; }
  further.hidden = !data.more;
  searched = data.searched_to;
  list.append(...data.events.map(entry));
  if (!list.childElementCount) list.append(make('li', {class: 'empty'}, 'No matching events.'));
};

/** The rows that a figure counts, which are listed above the events. */
const loadRows = async () => {
  const {rows} = behind, place = find('rows', HTMLOListElement);
  place.replaceChildren();
  const response = rows && await request(`${rows.question}&at=${shown}`);
  if (response) place.append(...(response.ok ? rows.list(response.data) : [make('li', {class: 'no'}, response.data.message)]));
};

let refocus = () => {};

/** @param {Behind} what */
export const open = (what) => {
  behind = what;
  opened++;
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
export const all = (title, where) => ({title, note: 'Latest first.', where, command: inspect(where)});
/** @param {Node} n @returns {Behind} */
export const node = (n) => ({title: called(n), note: 'Events about this node, latest first.', key: n.id, command: why('node', n.id)});
/** @param {Node | null} n */
export const nodeLink = (n) => (n ? make('span', {}, leads(called(n), node(n)), ' ', mark(n)) : 'a node');
find('close', HTMLButtonElement).addEventListener('click', () => sheet.close());
sheet.addEventListener('click', (e) => { if (e.target === sheet) sheet.close(); });
// The page may have been drawn anew meanwhile: its browser does not find the button any more.
sheet.addEventListener('close', () => refocus());
further.addEventListener('click', () => void load(Math.max(0, searched - 1)));
