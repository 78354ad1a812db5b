// answers.js: checks the answers that an auditor has signed (docs/reference/ledger-clients.md#signed-answers).
//
// A result is made from the signed body alone.  The auditor signs the answer to any question, so the question in that body must be the
// caller's own.  It is compared by its meaning, because the back end that has asked may encode it otherwise.  Any form that the server
// might read differently is refused.  The age is that of the last block that the auditor has read, by the local clock.

/** @import * as api from '../ledger.js' */
import {binary, fromHex, isHexOf, isUnicode, toHex} from './encoding.js';
import {LedgerError, invalid, known} from './errors.js';
import {SELECTION_OPTIONS, keyText, selectionQuery, tablePath} from './selection.js';
import {taggedHash, verifies} from './signing.js';

export const TRUST_OPTIONS = ['genesis', 'vouchedBy', 'maxAge'];
const EVIDENCE_FORMAT = 'dsdn-answer-1';
const MAX_AGE_S = 300;
const CLOCK_BEHIND_MAX_S = 300;
const KEY_PARAMETERS = ['key', 'prefix', 'from', 'to'];
const NEUTRAL_PARAMETERS = ['_', 'limit', 'proof', 'state']; // the body says whether there is more, and which state it is from
const hashAnswer = taggedHash('dsdn/answer/1');

/** @typedef {{genesis: string, vouchedBy: string, maxAge: number}} Trust */
/** @typedef {{path: string, query: Record<string, string>}} Question */
/** The `body` is parsed.  @typedef {{body: any, evidence: api.Evidence}} Answer */

/** @param {string} problem */
const badAnswer = (problem) => new LedgerError('BAD_ANSWER', `the answer ${problem}`);

/** @param {Partial<api.Trust>} options @returns {Trust} */
export function trustOf({genesis, vouchedBy, maxAge = MAX_AGE_S}) {
  const key = toHex(binary(vouchedBy, 'vouchedBy', 32));
  if (genesis === undefined) throw invalid('vouchedBy', 'needs genesis, because the same key may vouch for other ledgers');
  if (typeof maxAge !== 'number' || !(maxAge > 0)) throw invalid('maxAge', 'must be a positive number of seconds, or Infinity');
  return {genesis: toHex(binary(genesis, 'genesis', 32)), vouchedBy: key, maxAge};
}

/** @param {string | null | undefined} header @param {string} body @returns {api.Evidence} */
export function evidenceOf(header, body) {
  if (!header) throw badAnswer("is not signed: ask the auditor's server, and let its proxy pass the header Dsdn-Answer");
  return {format: EVIDENCE_FORMAT, key: header.slice(0, 64), signature: header.slice(64), body};
}

/** @param {string} encoded */
function unescaped(encoded) {
  if (/[^\w.~!*'()/%-]/.test(encoded)) throw new URIError();
  return decodeURIComponent(encoded);
}

/** @param {string} path @param {string[][]} parameters */
function meaningOf(path, parameters) {
  const selecting = parameters.filter(([name]) => !NEUTRAL_PARAMETERS.includes(name))
    .map(([name, value]) => JSON.stringify([name, KEY_PARAMETERS.includes(name) ? value.split('/').map(unescaped) : value]));
  return JSON.stringify([path.split('/').map(unescaped), selecting.sort()]);
}

/** The random `_` of a client's own request shows that the answer was signed for it.  @param {unknown} target @param {Question} question */
function asksFor(target, {path, query}) {
  const [, route, search] = /^([^?]+)(?:\?(.+))?$/.exec(String(target)) ?? [];
  try {
    const parameters = search?.split('&').map((pair) => pair.split('=').map(unescaped)) ?? [];
    if (!route || parameters.some(({length}) => length !== 2)) return false;
    if ('_' in query && Object.fromEntries(parameters)._ !== query._) return false;
    return meaningOf(route, parameters) === meaningOf(path, Object.entries(query));
  } catch (failure) {
    if (failure instanceof URIError) return false;
    throw failure;
  }
}

/** @param {any} given @param {string} auditor @returns {Promise<Answer>} */
async function signedBy(given, auditor) {
  const {format, key, signature, body} = given ?? {};
  if (format !== EVIDENCE_FORMAT || !isHexOf(64)(key) || !isHexOf(128)(signature) || !isUnicode(body)) {
    throw badAnswer(`does not have the form ${EVIDENCE_FORMAT}`);
  }
  if (key.toLowerCase() !== auditor) throw badAnswer(`names the key ${key}, and not ${auditor}`);
  if (!await verifies(auditor, await hashAnswer(new TextEncoder().encode(body)), fromHex(signature))) throw badAnswer('has a wrong signature');
  try {
    return {body: JSON.parse(body) ?? {}, evidence: {format, key, signature, body}};
  } catch {
    throw badAnswer('is not JSON');
  }
}

/** @param {unknown} evidence @param {Question} question @param {Trust} trust */
export async function checkedAnswer(evidence, question, {genesis, vouchedBy, maxAge}) {
  const answer = await signedBy(evidence, vouchedBy), {body} = answer;
  if (body.genesis !== genesis) throw badAnswer(`is about another ledger than ${genesis}`);
  if (!asksFor(body.question, question)) throw badAnswer('is to another question');
  if (body.preconfirmed || body.stale || typeof body.cursor !== 'string' || !Number.isSafeInteger(body.as_of_ms)) {
    throw badAnswer('is not from a current state on Celestia');
  }
  const age = (Date.now() - body.as_of_ms) / 1000;
  if (age > maxAge) throw new LedgerError('OLD_ANSWER', `the answer is ${Math.ceil(age)} seconds old, and maxAge is ${maxAge}`);
  if (-age > CLOCK_BEHIND_MAX_S && maxAge !== Infinity) {
    throw new LedgerError('OLD_ANSWER', `the answer's age is unknown, because this machine's clock is ${Math.ceil(-age)} seconds behind`);
  }
  return answer;
}

/** @param {string} table @param {api.KeyColumn | api.KeyColumn[]} key @returns {Question} */
export const rowQuestion = (table, key) => ({path: tablePath('row', table), query: {key: keyText(key)}});

/** @param {string} table @param {Record<string, string>} query @param {string | null} after @returns {Question} */
export const pageQuestion = (table, query, after) => ({path: tablePath('rows', table), query: after === null ? query : {...query, after}});

/** @param {Answer} page @returns {string | null} */
export const afterOf = ({body}) => (body.more ? String(body.after) : null);

/** @param {Answer} answer @returns {api.VouchedRow} */
export const vouchedRow = ({body: {row, cursor, next, as_of_ms}, evidence}) => ({row, cursor, next, as_of_ms, evidence});

/** @param {Answer[]} pages Of one state.  @returns {api.VouchedRows} */
export function vouchedRows(pages) {
  const {cursor, next, as_of_ms} = pages[0].body, entries = pages.flatMap(({body}) => body.rows);
  return {rows: entries.map(({row}) => row), cursor, next, as_of_ms, evidence: pages.map(({evidence}) => evidence)};
}

/** @param {api.Evidence} evidence @param {string} table @param {api.KeyColumn | api.KeyColumn[]} key @param {api.Trust} options */
export async function checkRow(evidence, table, key, options) {
  return vouchedRow(await checkedAnswer(evidence, rowQuestion(table, key), trustOf(known(options, TRUST_OPTIONS))));
}

/** @param {api.Evidence[]} evidence @param {string} table @param {api.Selection} selection @param {api.Trust} options */
export async function checkRows(evidence, table, selection, options) {
  const trust = trustOf(known(options, TRUST_OPTIONS)), query = selectionQuery(known(selection, SELECTION_OPTIONS));
  if (!Array.isArray(evidence) || !evidence.length) throw badAnswer('is not a list of pages');
  const pages = [];
  let after = null;
  for (const each of evidence) {
    if (pages.length && after === null) throw badAnswer('goes on after its last page');
    const page = await checkedAnswer(each, pageQuestion(table, query, after), trust);
    pages.push(page);
    if (page.body.cursor !== pages[0].body.cursor) throw badAnswer('has pages of different states');
    after = afterOf(page);
  }
  if (after !== null) throw badAnswer('lacks its last page');
  return vouchedRows(pages);
}
