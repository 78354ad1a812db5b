// references.js: the event that makes a transaction count once, whoever sends it again (docs/reference/ledger-clients.md#references).
//
// Only a hash is published.  It covers a secret that every holder of the key can derive, so outsiders cannot guess the text.  The secret is
// a signature, because a key in a KMS can make nothing else.  tests/references.json has the vectors that all languages share.

/** @import * as api from '../ledger.js' */
import {fromHex, join, toHex} from './encoding.js';
import {invalid} from './errors.js';
import {authorOf, eventsOf, signatureOf, taggedHash, verifies} from './signing.js';

export const REFERENCE_FRAME_BYTES = 36;
const REFERENCE_HEAD = [0x3a, 0x00, 1, 32]; // the type, the version and the length of the payload
const WHITE = new Set(' \t\n\r\u00a0\u200b\u202f\u3000\ufeff');
const QUOTES = new Set('"\'\u2018\u2019\u201a\u201c\u201d\u201e\u00ab\u00bb');
const [hashKey, hashText] = ['dsdn/refkey/1', 'dsdn/ref/1'].map(taggedHash);
const utf8 = new TextEncoder();

/** The option, without what comes along when a value is copied.  @param {unknown} text */
export function trimmedReference(text) {
  if (typeof text !== 'string') throw invalid('the reference', 'must be a text');
  let start = 0, end = text.length;
  for (;; start++, end--) {
    while (start < end && WHITE.has(text[start])) start++;
    while (start < end && WHITE.has(text[end - 1])) end--;
    if (end - start < 2 || !QUOTES.has(text[start]) || !QUOTES.has(text[end - 1])) break;
  }
  const trimmed = text.slice(start, end);
  if (!trimmed) throw invalid('the reference', 'is empty');
  if (/[\p{Cc}\p{Cs}]/u.test(trimmed)) throw invalid('the reference', 'must be Unicode text without control characters');
  return trimmed.normalize('NFC');
}

/** @param {string} genesis @param {string} publicKey @param {api.Signer} key */
export async function secretOf(genesis, publicKey, key) {
  const digest = await hashKey(fromHex(genesis));
  const [secret, again] = await Promise.all([signatureOf(key, digest), signatureOf(key, digest)]);
  if (toHex(secret) !== toHex(again)) throw invalid('this key', 'signs one message in different ways, so its references would not be recognised');
  if (!await verifies(publicKey, digest, secret)) throw invalid('the signature of this key', `is not a plain Ed25519 signature by ${publicKey}`);
  return secret;
}

/** @param {Uint8Array} secret @param {string} reference It is trimmed. */
export const referenceFrame = async (secret, reference) => join([REFERENCE_HEAD, await hashText(secret, utf8.encode(reference))]);

/** @param {Uint8Array} events */
function endsWithReference(events) {
  let last = 0;
  for (let at = 0; at < events.length;) {
    last = at;
    at += 3;
    let length = 0;
    for (let scale = 1, byte = 128; byte >= 128; scale *= 128) length += scale * ((byte = events[at++]) & 127);
    at += length;
  }
  return REFERENCE_HEAD.every((byte, i) => events[last + i] === byte);
}

/** Whether the log takes one for a repetition of the other.  @param {api.Transaction} transaction @param {api.Transaction} original */
export function repeats(transaction, original) {
  const events = eventsOf(transaction);
  return authorOf(transaction) === authorOf(original) && toHex(events) === toHex(eventsOf(original)) && endsWithReference(events);
}
