// authors.js: counts each key's nonces, and signs with the next one.
//
// The server is asked for a key's highest nonce at its first use, and when another process has turned out to use the key too.  One busy
// process could take another's nonces for ever, so each conflict in a row leaves a larger random gap.  Otherwise gaps are avoided: the
// pool accepts a transaction in a gap, but it dies there if a batch with much higher nonces is already on its way.

/** @import * as api from '../ledger.js' */
/** @import {Servers} from './servers.js' */
import {binary, toHex} from './encoding.js';
import {invalid} from './errors.js';
import {seal} from './signing.js';

/** A promise can lapse in an outage of about an hour, and its transaction must still be able to run then. */
export const PROMISED_LIFETIME_MS = 86400000;
const GAP_MAX = 4096;
const EXPIRY_SPREAD_MS = 1 << 20;
const LIFETIME_MAX_MS = 1000 * 365 * 86400000; // stands for Infinity, and leaves room for the random part
const PREPARE_TRUSTS_COUNT_MS = 1000; // a conflict costs a stored transaction a whole block, so `prepare` asks more often

/** What a client knows about one key. */
export class Author {
  /** The last nonce that was handed out. */
  nonce = 0;
  /** The highest one that is stored, may have been accepted, or was found taken.  Those above it can be handed out again. */
  kept = 0;
  /** When the server was last asked for it; -Infinity if it must be asked before the next signature. */
  askedAt = -Infinity;
  /** @type {Promise<void> | null} */
  asking = null;
  /** How many times in a row its nonces were taken. */
  conflicts = 0;
  /** It rises when the nonces that were handed out, but not accepted, are given up. */
  generation = 0;

  /** @param {string} publicKey */
  constructor(publicKey) {
    this.publicKey = publicKey;
  }

  /** @param {number} nonce */
  keep(nonce) {
    this.kept = Math.max(this.kept, nonce);
    this.nonce = Math.max(this.nonce, nonce);
  }

  countAgain() {
    this.generation++;
    this.askedAt = -Infinity;
  }
}

export class Authors {
  #servers;
  #genesis;
  /** @type {Map<string, Author>} */
  #authors = new Map();

  /** @param {Servers} servers @param {string} genesis */
  constructor(servers, genesis) {
    this.#servers = servers;
    this.#genesis = genesis;
  }

  /** @param {string} publicKey */
  of(publicKey) {
    const author = this.#authors.get(publicKey) ?? new Author(publicKey);
    this.#authors.set(publicKey, author);
    return author;
  }

  /** @param {api.Key} key */
  ofKey(key) {
    if (typeof key?.sign !== 'function') throw invalid('the key', 'must be a Key');
    return this.#authors.get(key.publicKey) ?? this.of(toHex(binary(key.publicKey, 'the public key', 32)));
  }

  /** Calls that come meanwhile share the request.  @param {Author} author @param {number} [since] When the timeout began. */
  ask(author, since) {
    return author.asking ??= this.#servers.get(`/nonce/${author.publicKey}`, {}, {anyAge: true, since}).then(({nonce, pending = 0}) => {
      const gap = Math.floor(Math.random() * Math.min(4 ** (author.conflicts - 1), GAP_MAX));
      author.nonce = Math.max(author.askedAt === -Infinity ? author.kept : author.nonce, nonce, pending) + gap;
      author.askedAt = performance.now();
    }).finally(() => { author.asking = null; });
  }

  /** The random part of the expiry keeps equal events of two processes with one key apart.
   * @param {Author} author @param {api.Key} key @param {Uint8Array[]} frames @param {number} lifetimeMs */
  sign(author, key, frames, lifetimeMs, spreadMs = EXPIRY_SPREAD_MS) {
    const validUntil = Math.ceil(this.#servers.nowMs + Math.min(lifetimeMs, LIFETIME_MAX_MS) + Math.random() * spreadMs);
    return seal(this.#genesis, key, frames, ++author.nonce, validUntil);
  }

  /** @param {Author} author @param {api.Key} key @param {Uint8Array[]} frames @param {number} lifetimeMs */
  async prepare(author, key, frames, lifetimeMs) {
    if (author.asking || performance.now() - author.askedAt > PREPARE_TRUSTS_COUNT_MS) await this.ask(author);
    const sealed = this.sign(author, key, frames, lifetimeMs, Math.min(lifetimeMs, EXPIRY_SPREAD_MS));
    author.keep(author.nonce);
    return sealed;
  }
}
