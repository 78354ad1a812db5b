// @ts-check
// log.js: the page that every catalogue has: event counts and a table browser.
import {all, leads} from './behind.js';
import {count, figure, find, make, section, some, table} from './parts.js';
/**
 * @typedef {{key: string, row: Record<string, unknown> & {names?: Record<string, string>}}} Row
 * @typedef {import('./parts.js').Place & {tables: {name: string, rows: number}[], table: {name: string, count: number, list: Row[]},
 *   refused: {count: number, list: import('./behind.js').Event[]}}} Tables
 */

const choice = find('table', HTMLSelectElement), search = find('find-key', HTMLInputElement);

/** The last key of each earlier page of rows. @type {string[]} */
let earlier = [];
choice.addEventListener('input', () => { earlier = []; search.value = ''; });
search.addEventListener('input', () => { earlier = []; });

/** @param {URLSearchParams} query */
export const chooseRows = (query) => {
  if (choice.value) query.set('table', choice.value);
  if (earlier.length) query.set('after', earlier[earlier.length - 1]);
};

/** The options are updated in place, so that an open list stays open. @param {Tables} s */
const tables = (s) => {
  if (!choice.length) {
    choice.append(...s.tables.map((one) => make('option', {value: one.name})));
    choice.value = s.table.name;
  }
  s.tables.forEach((one, i) => { choice.options[i].textContent = `${one.name} (${count(one.rows)})`; });
};

/** @param {string} title @param {boolean} enabled @param {string[]} keys @param {() => void} reload */
const pager = (title, enabled, keys, reload) => {
  const button = make('button', {type: 'button', ...(enabled ? {} : {disabled: ''})}, title);
  button.addEventListener('click', () => { earlier = keys; reload(); });
  return button;
};

/** @param {Row} one @param {string} column */
const cell = ({row}, column) => {
  const value = row.names?.[column] ?? row[column] ?? '', text = typeof value === 'object' ? JSON.stringify(value) : String(value);
  return make('td', {class: 'hash', title: text.length > 20 ? text : ''}, text.length > 20 ? text.slice(0, 16) + '…' : text);
};

/** @param {Tables} s @param {() => void} reload */
const rows = (s, reload) => {
  const {name, list} = s.table, columns = [...new Set(list.flatMap((one) => Object.keys(one.row)))].filter((column) => column !== 'names');
  const note = `${some(s.table.count, earlier.length ? 'remaining row' : 'row')} in key order, as of the latest batch (${count(s.newest)})`;
  if (!list.length && !earlier.length) { section('table-rows', name, note, make('p', {class: 'empty'}, 'No matching rows.')); return; }
  const grid = table(columns, list.map((one) => make('tr', {}, ...columns.map((column) => cell(one, column)))), name);
  grid.className = '';
  const old = document.querySelector('#table-rows .scroll'), left = old?.scrollLeft || 0, focused = old === document.activeElement;
  const scroll = make('div', {class: 'scroll', tabindex: 0, role: 'group', 'aria-label': 'Rows'}, grid);
  section('table-rows', name, note, scroll, make('p', {class: 'search'}, pager('Previous', earlier.length > 0, earlier.slice(0, -1), reload),
    pager('Next', s.table.count > list.length, [...earlier, ...list.slice(-1).map((one) => one.key)], reload)));
  scroll.scrollLeft = left;
  if (focused) scroll.focus({preventScroll: true});
};

/** @param {Tables} s @param {import('./parts.js').Live} live @param {() => void} reload */
export const showLog = (s, live, reload) => {
  const line = find('verdict', HTMLElement), last = s.refused.list[0], open = live.settled === null ? null : s.sequence + 1 - live.settled;
  line.className = '';
  line.textContent = `${some(s.events, 'event')} up to batch ${count(s.sequence)}`;
  find('log-figures', HTMLElement).replaceChildren(
    figure('Batch', leads(count(s.sequence), all(`Events of batch ${count(s.sequence)}`, `seq == ${s.sequence}`)),
      open === null ? 'finality unknown' : open > 0 ? `${count(open)} not final yet` : 'all final'),
    figure('Events', leads(count(s.events), all('Latest events', 'seq >= 0')), 'since genesis'),
    figure('Rejected events', leads(count(s.refused.count), all('Rejected events', 'outcome != OK')), last ? `latest: ${last.code || last.outcome}` : 'none'));
  tables(s);
  rows(s, reload);
};
