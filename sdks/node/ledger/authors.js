// authors.js: gets each key's nonces, and signs with them.
//
// The sequencer hands out nonces, so that workers with one key never sign with the same.  That costs a round trip, so
// `send` counts on by itself for a little after each answer that does not call the key shared.  Nobody asks ahead, because the sequencer
// holds back much higher nonces while it waits for one that it has handed out.

/** @import * as api from '../ledger.js' */
/** @import {Servers} from './servers.js' */
import {fromHex, integer, join, toHex} from './encoding.js';
import {referenceFrame, secretOf} from './references.js';
import {publicKeyOf, randomBytes, seal, signatureOf, taggedHash} from './signing.js';

/** A promise can lapse in an outage of about an hour, and its transaction must still be able to run then. */
export const PROMISED_LIFETIME_MS = 86400000;
const EXPIRY_SPREAD_MS = 1 << 20;
const LIFETIME_MAX_MS = 1000 * 365 * 86400000; // stands for Infinity, and leaves room for the random part
const COUNTS_ALONE_MS = 1000;
const COUNTS_ALONE_MAX = 32; // the sequencer starts a newcomer that far above
const NONCES_MAX = 16384; // of one request
const PERMIT_MS = 30 * 60000;
const hashPermit = taggedHash('dsdn/nonces/1');

/** What a transaction is made from.  @typedef {{key: api.Signer, frames: Uint8Array[], reference?: string}} Draft */

/** @typedef {{key: api.Signer, count: number, isStored: boolean, since: number} & PromiseWithResolvers<number>} Wish For nonces in a row. */

/** What a client knows about one key. */
export class Author {
  /** The highest nonce that this client has signed with, and does not hand out again. */
  nonce = 0;
  /** The highest one that is stored, or that a server may have accepted. */
  kept = 0;
  /** Until then it counts without asking, up to the nonce `countsTo`. */
  countsUntil = 0;
  countsTo = 0;
  /** It rises when the transactions that were not accepted are to be signed again, where that is safe. */
  generation = 0;
  /** @type {Wish[]} The first ones are being asked for. */
  wishes = [];
  /** @type {{proof: string, renewAt: number} | null} It proves to the sequencer that this client has the key. */
  permit = null;
  /** @type {Promise<Uint8Array> | null} Of its references. */
  secret = null;

  /** @param {string} publicKey */
  constructor(publicKey) {
    this.publicKey = publicKey;
  }

  /** @param {number} count */
  countsAlone(count) {
    return !this.wishes.length && this.nonce + count <= this.countsTo && performance.now() < this.countsUntil;
  }

  /** @param {number} nonce */
  keep(nonce) {
    this.kept = Math.max(this.kept, nonce);
    this.nonce = Math.max(this.nonce, nonce);
  }

  /** The sequencer knows of this nonce, and of no other client with the key.  @param {number} nonce */
  countOnFrom(nonce) {
    this.countsUntil = performance.now() + COUNTS_ALONE_MS;
    this.countsTo = Math.max(this.countsTo, nonce + COUNTS_ALONE_MAX);
  }

  askAgain() {
    this.countsUntil = this.countsTo = 0;
  }

  /** Its last call has ended.  Nonces that were only refused must not pile up, or the next ones would be too far from the log's. */
  rest() {
    this.nonce = this.kept;
    this.askAgain();
  }

  /** @param {string} genesis @param {Draft} draft @param {number} nonce @param {number} validUntil */
  async sign(genesis, {key, frames, reference}, nonce, validUntil) {
    if (reference === undefined) return seal(genesis, key, frames, nonce, validUntil);
    this.secret ??= secretOf(genesis, this.publicKey, key).catch((failure) => {
      this.secret = null;
      throw failure;
    });
    return seal(genesis, key, [...frames, await referenceFrame(await this.secret, reference)], nonce, validUntil);
  }
}

export class Authors {
  #servers;
  #genesis;
  /** @type {Uint8Array | undefined} This client's name at the sequencer. */
  #worker;
  /** @type {Map<string, Author>} */
  #authors = new Map();

  /** @param {Servers} servers @param {string} genesis */
  constructor(servers, genesis) {
    this.#servers = servers;
    this.#genesis = genesis;
  }

  /** @param {string} publicKey */
  of(publicKey) {
    return this.#authors.get(publicKey) ?? /** @type {Author} */ (this.#authors.set(publicKey, new Author(publicKey)).get(publicKey));
  }

  /** @param {api.Signer} key */
  ofKey(key) {
    return this.of(publicKeyOf(key));
  }

  /** The first of `count` nonces in a row.  Calls of one turn share a request, and so do those that come while one is under way.
   * @param {Author} author @param {api.Signer} key @param {{count: number, isStored: boolean, since: number}} wish `since`: when the timeout began. */
  async draw(author, key, {count, isStored, since}) {
    if (!isStored && author.countsAlone(count)) return (author.nonce += count) - count + 1;
    /** @type {Wish} */
    const wish = {key, count, isStored, since, ...Promise.withResolvers()};
    if (author.wishes.push(wish) === 1) queueMicrotask(() => this.#fulfil(author));
    return wish.promise;
  }

  /** @param {Author} author */
  async #fulfil(author) {
    while (author.wishes.length) {
      let count = 0, end = 0;
      while (end < author.wishes.length && count + author.wishes[end].count <= NONCES_MAX) count += author.wishes[end++].count;
      try {
        const {first, shared} = await this.#ask(author, author.wishes[0], count);
        author.nonce = Math.max(author.nonce, first + count - 1);
        if (shared) author.askAgain();
        else author.countOnFrom(author.nonce);
        let next = first;
        for (const wish of author.wishes.splice(0, end)) {
          wish.resolve(next);
          next += wish.count;
          if (wish.isStored) author.keep(next - 1);
        }
      } catch (failure) {
        for (const wish of author.wishes.splice(0, end)) wish.reject(failure);
      }
    }
  }

  /** Only a current sequencer hands out nonces.  Otherwise the highest nonce has to do.
   * @param {Author} author @param {Wish} wish @param {number} count @returns {Promise<{first: number, shared: boolean}>} */
  async #ask(author, {key, since}, count) {
    const servers = this.#servers, path = `/nonce/${author.publicKey}`, permit = await this.#permitOf(author, key);
    for (let turn = 0; turn < 2 && await servers.findSequencer(since); turn++) {
      try {
        const answer = await servers.ask(path, {count: String(count), above: String(author.nonce)}, {anyAge: true, since, permit});
        if (Number.isSafeInteger(answer.first)) return answer;
        break;
      } catch (/** @type {any} */ failure) {
        if (failure.code === 'EXPIRED' || failure.code === 'BAD_SIGNATURE') author.permit = null;
        if (['UNAVAILABLE', 'UNAUTHORIZED', 'WRONG_GENESIS', 'BAD_SIGNATURE'].includes(failure.code)) throw failure;
        if (failure.code !== 'NO_AUTHORITY') break;
      }
    }
    const next = await this.nextNonce(author.publicKey, since);
    return {first: Math.max(author.nonce + 1, next), shared: false};
  }

  /** It is not handed out, so another caller can get the same.  @param {string} publicKey @param {number} [since] */
  async nextNonce(publicKey, since) {
    const {nonce, pending = 0} = await this.#servers.ask(`/nonce/${publicKey}`, {}, {anyAge: true, since});
    return Math.max(nonce, pending) + 1;
  }

  /** @param {Author} author @param {api.Signer} key */
  async #permitOf(author, key) {
    const {nowMs} = this.#servers;
    if (author.permit && nowMs < author.permit.renewAt) return author.permit.proof;
    const terms = join([this.#worker ??= randomBytes(16), integer(Math.floor(nowMs + PERMIT_MS), 'the time', {width: 8})]);
    const proof = toHex(terms) + toHex(await signatureOf(key, await hashPermit(fromHex(this.#genesis), terms)));
    author.permit = {proof, renewAt: nowMs + PERMIT_MS / 2};
    return proof;
  }

  /** @param {Author} author @param {Draft} draft @param {number} nonce @param {number} validUntil */
  sign(author, draft, nonce, validUntil) {
    return author.sign(this.#genesis, draft, nonce, validUntil);
  }

  /** The random part keeps equal events apart, if two processes do get the same nonce.  @param {number} lifetimeMs */
  expiry(lifetimeMs, spreadMs = EXPIRY_SPREAD_MS) {
    return Math.ceil(this.#servers.nowMs + Math.min(lifetimeMs, LIFETIME_MAX_MS) + Math.random() * spreadMs);
  }

  /** @param {Author} author @param {Draft} draft @param {number} lifetimeMs */
  async prepare(author, draft, lifetimeMs) {
    const nonce = await this.draw(author, draft.key, {count: 1, isStored: true, since: performance.now()});
    return this.sign(author, draft, nonce, this.expiry(lifetimeMs, Math.min(lifetimeMs, EXPIRY_SPREAD_MS)));
  }
}
