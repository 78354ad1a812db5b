// selection.js: keys and selections of rows as the parameters of requests, and the order of selected rows.

/** @import * as api from '../ledger.js' */
import {toHex} from './encoding.js';
import {invalid} from './errors.js';

export const SELECTION_OPTIONS = ['index', 'prefix', 'from', 'to'];
export const PAGE_ROWS_MAX = 1000;

/** @param {'row' | 'rows'} route @param {string} table */
export const tablePath = (route, table) => `/${route}/${encodeURIComponent(table)}`;

/** @param {number} limit */
export function limitText(limit) {
  if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_ROWS_MAX) throw invalid('limit', `must be 1 to ${PAGE_ROWS_MAX}`);
  return String(limit);
}

/** @param {api.KeyColumn} column */
function columnText(column) {
  if (column instanceof Uint8Array) return toHex(column);
  const exact = typeof column === 'string' || typeof column === 'bigint' || Number.isSafeInteger(column);
  if (!exact) throw invalid('a key column', 'must be text, bytes or an exact integer');
  return encodeURIComponent(String(column));
}

/** @param {api.KeyColumn | api.KeyColumn[]} key */
export const keyText = (key) => [key].flat().map(columnText).join('/');

/** A mistake must not select everybody's rows.  @param {api.Selection} selection */
export function selectionQuery(selection) {
  const {index, prefix = [], from, to} = selection;
  if ('prefix' in selection && selection.prefix === undefined) throw invalid('prefix', 'is undefined; [] selects all rows');
  /** @type {Record<string, string>} */
  const query = {};
  if (index !== undefined) query.index = index;
  if ([prefix].flat().length) query.prefix = keyText(prefix);
  if (from !== undefined) query.from = columnText(from);
  if (to !== undefined) query.to = columnText(to);
  return query;
}

/** @param {Record<string, string>} query */
export const selects = (query) => SELECTION_OPTIONS.some((name) => name in query);

/** @param {api.Row} row @param {api.Column} column */
function sortValue(row, {name, kind}) {
  const value = String(row[name] ?? '');
  if (/^([ui]\d+|time|height)$/.test(kind)) return BigInt(value);
  return kind === 'str' ? toHex(new TextEncoder().encode(value)) : value;
}

/** @param {Iterable<api.Row>} rows @param {api.Column[]} columns */
export function sorted(rows, columns) {
  const entries = Array.from(rows, (row) => ({row, values: columns.map((column) => sortValue(row, column))}));
  entries.sort((a, b) => {
    const i = a.values.findIndex((value, place) => value !== b.values[place]);
    return i < 0 ? 0 : a.values[i] < b.values[i] ? -1 : 1;
  });
  return entries.map(({row}) => row);
}
