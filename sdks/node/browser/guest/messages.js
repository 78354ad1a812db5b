// Reads and verifies what a node tells a guest (docs/formats/transports.md).  Each function throws if a message is malformed or false.
import {hash, isSigned, toHex, toText, u64, view} from './bytes.js';

/** @typedef {import('./index.js').Ignored} Ignored */
/** @typedef {{genesis: Uint8Array, signers?: Set<string>}} Trust */

const RECENT_MS = 60000, PIECE = 32768;
const NOT_SIGNED = 'This is only what the node says. It is not signed.';
const CODES = ['ACCEPTED', 'KNOWN', 'MALFORMED', 'WRONG_KIND', 'TOO_LARGE', 'TYPE_DISABLED', 'NONCE_USED', 'NONCE_FAR', 'NONCE_TAKEN', 'EXPIRED',
  'BAD_SIGNATURE', 'AUTHOR_FULL', 'POOL_FULL', 'UNAVAILABLE', 'AUTHOR_UNKNOWN', 'FEE_TOO_LOW', 'OUT_OF_GAS'];

/** @param {boolean} condition @param {string} what */
function expect(condition, what) {
  if (!condition) throw new Error(`the node sent ${what}`);
}

/**
 * Adds the signer to a report whose signature is valid, or replaces the report if that key is not trusted.
 * @template {{unverified: string[]}} T
 * @param {Trust} trust @param {Uint8Array} key @param {T} report
 * @returns {T & {signer: string} | Ignored}
 */
function signedBy(trust, key, report) {
  const signer = toHex(key);
  if (!trust.signers) report.unverified.unshift('The signer may not be a coordinator: no trusted keys were given.');
  return !trust.signers || trust.signers.has(signer) ? {...report, signer} : {type: 'ignored', signer};
}

/** @param {Trust} trust @param {Uint8Array} body @returns {Promise<import('./index.js').Beacon | Ignored>} */
async function readBeacon(trust, body) {
  const key = body.subarray(0, 32);
  expect(body.length === 161 && body[32] === 3, 'a malformed beacon');
  expect(await isSigned(key, await hash('dsdn/beacon/1', trust.genesis, body.subarray(32, 97)), body.subarray(97)), 'a beacon with a false signature');
  const timeMs = u64(body, 49), unverified = ['The batches may not be on Celestia.'];
  if (Math.abs(Date.now() - timeMs) > RECENT_MS) unverified.push("It may be old: its time differs from this computer's by more than a minute.");
  return signedBy(trust, key, {type: /** @type {const} */ ('beacon'), batches: u64(body, 57), hash: toHex(body.subarray(65, 97)), timeMs, unverified});
}

/** @param {Trust} trust @param {Uint8Array} body @returns {Promise<import('./index.js').BatchPromise | Ignored>} */
async function readPromise(trust, body) {
  expect(body.length >= 321, 'a malformed promise');
  const header = body.subarray(0, 225), publisher = body.subarray(153, 185), signer = body.subarray(225, 257);
  const byMember = toHex(signer) !== toHex(publisher), end = 321 + 32 * Math.ceil(view(body).getUint32(189, true) / PIECE);
  expect(body.length === end + (byMember ? 64 : 0), 'a malformed promise');
  expect(toHex(body.subarray(5, 37)) === toHex(trust.genesis), 'a promise of another network');
  const digest = await hash('dsdn/promise/1', body.subarray(0, 257), body.subarray(321));
  expect(await isSigned(signer, digest, body.subarray(257, 321)), 'a promise with a false signature');
  expect(!byMember || await isSigned(publisher, await hash('dsdn/batch/1', header), body.subarray(end)), 'a promise with a false signature');
  return signedBy(trust, publisher, {
    type: /** @type {const} */ ('promise'),
    sequence: u64(body, 37),
    hash: toHex(await hash('dsdn/batchid/1', header)),
    prev: toHex(body.subarray(45, 77)),
    timeMs: u64(body, 85),
    bundles: view(body).getUint32(185, true),
    unverified: ['The batch may never reach Celestia.', 'Its transactions were not received, and its place in the log was not checked.'],
  });
}

/** @param {Trust} trust @param {number} kind @param {Uint8Array} body @returns {Promise<import('./index.js').Report | null>} */
export async function readNotification(trust, kind, body) {
  switch (kind) {
    case 0x84:
      return readBeacon(trust, body);
    case 0x85:
      expect(body.length >= 48, 'a malformed height');
      return {type: 'height', height: u64(body, 0), batches: u64(body, 8), hash: toHex(body.subarray(16, 48)), unverified: [NOT_SIGNED]};
    case 0x86:
      return readPromise(trust, body);
    case 0x87:
      expect(body.length >= 40, 'a malformed withdrawal');
      return {type: 'withdrawn', sequence: u64(body, 0), hash: toHex(body.subarray(8, 40)), reason: toText(body.subarray(40)), unverified: [NOT_SIGNED]};
    default:
      return null;
  }
}

/**
 * @param {Trust} trust @param {Uint8Array} id @param {Uint8Array} attempt @param {Uint8Array} body
 * @returns {Promise<import('./index.js').Answer | Ignored>}
 */
export async function readAnswer(trust, id, attempt, body) {
  expect(body.length >= 97, 'a malformed answer');
  const key = body.subarray(0, 32), code = body[96], accepted = code <= 1;
  const digest = await hash('dsdn/answer/1', trust.genesis, id, attempt, body.subarray(96));
  expect(await isSigned(key, digest, body.subarray(32, 96)), 'an answer with a false signature');
  const unverified = accepted ? ['The transaction may not reach the log, and the log may reject its events.'] : [];
  return signedBy(trust, key, {id: toHex(id), accepted, code: CODES[code] ?? `CODE_${code}`, text: toText(body.subarray(97)), unverified});
}
