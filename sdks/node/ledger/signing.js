// signing.js: keys, and the bytes of a signed transaction (docs/formats/wire.md).

/** @import * as api from '../ledger.js' */
import {binary, integer, join, toHex} from './encoding.js';
import {LedgerError, invalid} from './errors.js';

const POOL_KIND = 1;
const ED25519_SCHEME = 1;
const PKCS8_PREFIX = '302e020100300506032b657004220420';
const OFFSETS = {terms: 1, author: 2, nonce: 34, eventCount: 50, eventsSize: 52, signature: 56, events: 120};

/** Node's own functions take half the CPU time of its WebCrypto.  An import of them would fail in a browser.
 * @type {typeof import('node:crypto') | undefined} */
const nodeCrypto = globalThis.process?.getBuiltinModule?.('node:crypto');

function webCrypto() {
  if (!globalThis.crypto?.subtle) throw new LedgerError('UNSUPPORTED', 'signing needs Node 26, or a page from https or localhost');
  return globalThis.crypto;
}

/** @param {number} count */
export const randomBytes = (count) => webCrypto().getRandomValues(new Uint8Array(count));

/** @implements {api.Transaction} */
class Transaction {
  /** @param {string} id @param {Uint8Array} bytes */
  constructor(id, bytes) {
    this.id = id;
    this.bytes = bytes;
  }

  toJSON() {
    return {id: this.id, bytes: toHex(this.bytes)};
  }
}

export class Key {
  #seed;
  #secret;
  #nodeSecret;

  /** @param {string} seed @param {CryptoKey} secret @param {string} publicKey */
  constructor(seed, secret, publicKey) {
    this.#seed = seed;
    this.#secret = secret;
    this.#nodeSecret = nodeCrypto?.KeyObject.from(secret);
    this.publicKey = publicKey;
  }

  static async generate() {
    return Key.fromSeed(randomBytes(32));
  }

  /** @param {string | Uint8Array} seed */
  static async fromSeed(seed) {
    const {subtle} = webCrypto();
    const bytes = binary(typeof seed === 'string' ? seed.trim() : seed, 'the seed', 32);
    const secret = await subtle.importKey('pkcs8', join([binary(PKCS8_PREFIX, 'the prefix'), bytes]), 'Ed25519', true, ['sign']);
    const {x = ''} = await subtle.exportKey('jwk', secret);
    const point = atob(x.replaceAll('-', '+').replaceAll('_', '/'));
    return new Key(toHex(bytes), secret, toHex(Uint8Array.from(point, (character) => character.charCodeAt(0))));
  }

  get seed() {
    return this.#seed;
  }

  /** @param {Uint8Array} digest */
  async sign(digest) {
    if (nodeCrypto && this.#nodeSecret) return new Uint8Array(nodeCrypto.sign(null, digest, this.#nodeSecret));
    return new Uint8Array(await crypto.subtle.sign('Ed25519', this.#secret, digest.slice()));
  }
}

/** @param {api.Signer} key */
export function publicKeyOf(key) {
  if (typeof key?.sign !== 'function') throw invalid('the key', 'must be a Key, or have the members publicKey and sign');
  return key instanceof Key ? key.publicKey : toHex(binary(key.publicKey, 'the public key', 32));
}

/** Any signer's.  It gets a copy, and what it gives is copied.  @param {api.Signer} key @param {Uint8Array} digest */
export async function signatureOf(key, digest) {
  const signature = await key.sign(new Uint8Array(digest));
  return new Uint8Array(binary(signature instanceof ArrayBuffer ? new Uint8Array(signature) : signature, "the key's signature", 64));
}

/** Gives the function that hashes under this tag.  @param {string} tag */
export function taggedHash(tag) {
  const prefix = join([[tag.length], new TextEncoder().encode(tag)]);
  return async (/** @type {ArrayLike<number>[]} */ ...parts) => {
    const message = join([prefix, ...parts]);
    return new Uint8Array(nodeCrypto ? nodeCrypto.hash('sha256', message, 'buffer') : await webCrypto().subtle.digest('SHA-256', message));
  };
}

const hashBundle = taggedHash('dsdn/bundle/1');

/** @param {string} publicKey @returns {Promise<(digest: Uint8Array, signature: Uint8Array) => boolean | Promise<boolean>>} */
async function verifierOf(publicKey) {
  const {subtle} = webCrypto();
  const key = await subtle.importKey('raw', binary(publicKey, 'the public key').slice(), 'Ed25519', true, ['verify']).catch(() => null);
  if (!key) return () => false;
  const nodeKey = nodeCrypto?.KeyObject.from(key);
  if (nodeCrypto && nodeKey) return (digest, signature) => nodeCrypto.verify(null, digest, nodeKey, signature);
  return (digest, signature) => subtle.verify('Ed25519', key, signature.slice(), digest.slice());
}

/** @type {{publicKey: string, verifier: ReturnType<typeof verifierOf>} | undefined} To import a key takes longer than to verify a signature. */
let lastSigner;

/** @param {string} publicKey @param {Uint8Array} digest @param {Uint8Array} signature */
export async function verifies(publicKey, digest, signature) {
  if (lastSigner?.publicKey !== publicKey) lastSigner = {publicKey, verifier: verifierOf(publicKey)};
  return (await lastSigner.verifier)(digest, signature);
}

/** What the author signs, which is also the transaction's ID.  @param {string} genesis @param {Uint8Array} bytes */
function digestOf(genesis, bytes) {
  const terms = bytes.subarray(OFFSETS.terms, OFFSETS.signature);
  return hashBundle(binary(genesis, 'the genesis hash', 32), terms, bytes.subarray(OFFSETS.events));
}

/** @param {string} genesis @param {api.Signer} key @param {Uint8Array[]} frames @param {number} nonce @param {number} validUntil
 * @returns {Promise<api.Transaction>} */
export async function seal(genesis, key, frames, nonce, validUntil) {
  const bytes = join([
    [POOL_KIND, ED25519_SCHEME],
    binary(key.publicKey, 'the public key', 32),
    integer(nonce, 'the nonce', {width: 8}),
    integer(validUntil, 'validUntil', {width: 8}),
    integer(frames.length, 'the number of events', {width: 2}),
    integer(frames.reduce((sum, {length}) => sum + length, 0), 'the size of the events', {width: 4}),
    new Uint8Array(OFFSETS.events - OFFSETS.signature),
    ...frames,
  ]);
  const digest = await digestOf(genesis, bytes);
  bytes.set(await signatureOf(key, digest), OFFSETS.signature);
  return new Transaction(toHex(digest), bytes);
}

/** Reads what an application has stored.  @param {string} genesis @param {api.Stored} stored */
export async function unseal(genesis, stored) {
  const given = typeof stored === 'string' || stored instanceof Uint8Array ? {id: undefined, bytes: stored} : stored;
  const bytes = new Uint8Array(binary(typeof given?.bytes === 'string' ? given.bytes.trim() : given?.bytes, "a transaction's bytes"));
  const view = new DataView(bytes.buffer);
  const isWhole = bytes.length > OFFSETS.events && bytes.length === OFFSETS.events + view.getUint32(OFFSETS.eventsSize, true);
  if (!isWhole || bytes[0] !== POOL_KIND) throw invalid('these bytes', 'are not one signed transaction');
  const id = toHex(await digestOf(genesis, bytes));
  if (given.id !== undefined && given.id !== id) throw invalid(`the transaction ${given.id}`, 'is damaged, or was signed for another ledger');
  return {transaction: new Transaction(id, bytes), nonce: Number(view.getBigUint64(OFFSETS.nonce, true))};
}

/** @param {api.Transaction} transaction */
export const authorOf = ({bytes}) => toHex(bytes.subarray(OFFSETS.author, OFFSETS.nonce));

/** @param {api.Transaction} transaction */
export const eventsOf = ({bytes}) => bytes.subarray(OFFSETS.events);

/** @param {api.Transaction} transaction */
export const eventCount = ({bytes}) => bytes[OFFSETS.eventCount] + 256 * bytes[OFFSETS.eventCount + 1];

/** @param {api.Transaction} transaction */
export function isSigned(transaction) {
  return verifies(authorOf(transaction), binary(transaction.id, 'the ID'), transaction.bytes.subarray(OFFSETS.signature, OFFSETS.events));
}
