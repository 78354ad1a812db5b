// @ts-check
// behind.js: the events behind a figure, in a sheet beside the page.
import {described, fields} from './events.js';
import {count, find, focusKept, make, plain, time} from './parts.js';
import {card, facts, whole} from './widgets.js';
/**
 * @typedef {import('./parts.js').Child} Child
 * @typedef {import('./events.js').Event} Event
 * events: the route that finds them
 * @typedef {{title: string, note: string, key?: string, where?: string, events?: 'payments' | 'works', command: string}} Behind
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
  return make('li', {}, described(e), make('details', {}, make('summary', {}, make('strong', {}, e.type), ` · ${time(Number(e.time_ms))} · ${e.seq}.${e.bundle}.${e.event}`),
    facts([['author', whole(e.author)]]), fields(e)));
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
  void load(shown);
};

/** A figure that leads to its events. @param {Child} text @param {Behind} what @param {string} [kind] */
export const leads = (text, what, kind) => {
  const button = make('button', {type: 'button', class: 'link ' + (kind || ''), 'data-command': what.command}, text); // so that an outdated button differs
  button.addEventListener('click', () => open(what));
  return button;
};
/** @param {string} table @param {string} key */
export const why = (table, key) => `dsdn-replay why LOG --table ${table} --key ${key} --at seq:${shown}`;
/** Who copies it into a shell runs no more than that, whatever a zone is called. @param {string} where */
export const inspect = (where) => `dsdn-replay inspect LOG --to seq:${shown} --where '${where.replaceAll("'", "'\\''")}'`;
/** @param {string} title @param {string} where @returns {Behind} */
export const all = (title, where) => ({title, note: 'Latest first.', where, command: inspect(where)});
/** Stands in for a history if the server has no index. @param {string} key */
export const unindexedHistory = (key) => card('History', null,
  leads('Search the log', {title: 'History', note: 'Events that name this key, latest first.', key, command: ''}));

find('close', HTMLButtonElement).addEventListener('click', () => sheet.close());
sheet.addEventListener('click', (e) => { if (e.target === sheet || (e.target instanceof Element && e.target.closest('a'))) sheet.close(); });
// The page may have been drawn anew meanwhile: its browser does not find the button any more.
sheet.addEventListener('close', () => refocus());
further.addEventListener('click', () => void load(Math.max(0, searched - 1)));
