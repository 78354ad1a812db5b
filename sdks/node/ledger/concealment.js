// concealment.js: a salted hash that stands for a value in an event, so that the value can be erased.
//
// tests/concealed.json has the vectors that all languages share.

/** @import * as api from '../ledger.js' */
import {binary, isUnicode, toHex} from './encoding.js';
import {LedgerError, invalid} from './errors.js';
import {randomBytes, taggedHash} from './signing.js';

const SALT_BYTES = 32;
const hashConcealed = taggedHash('dsdn/concealed/1');

/** @param {unknown} salt @param {unknown} value */
async function concealedHash(salt, value) {
  const bytes = isUnicode(value) ? new TextEncoder().encode(value) : value;
  if (!(bytes instanceof Uint8Array)) throw invalid('the value', 'must be Unicode text or a Uint8Array');
  return toHex(await hashConcealed(binary(salt, 'the salt', SALT_BYTES), bytes));
}

/** @template {string | Uint8Array} T @param {T} value @returns {Promise<api.Concealed<T>>} */
export async function conceal(value) {
  const salt = toHex(randomBytes(SALT_BYTES));
  return {hash: await concealedHash(salt, value), opening: {salt, value}};
}

/** @template {string | Uint8Array} T @param {string | Uint8Array} hash @param {api.Opening<T>} opening */
export async function reveal(hash, opening) {
  const expected = toHex(binary(hash, 'the hash', 32)), {salt, value} = opening ?? {};
  if (await concealedHash(salt, value) !== expected) throw new LedgerError('BAD_OPENING', `this is not the opening of ${expected}`);
  return value;
}
