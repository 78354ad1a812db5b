// A client of a ledger's sequencer, for Node 20 and for browsers (docs/reference/ledger-api.md).
//
// It is one file without imports, because the sequencer serves it as /ledger.js.  It encodes events by GET /schema, and signs them
// here.  A transaction that may have been accepted is only ever sent again unchanged, so it cannot count twice.

/** @import * as api from './ledger.js' */
/** @import {Event, Field, KeyColumn, Row, Schema, Transaction} from './ledger.js' */

const POLL_MS = 100;
const PAUSE_MAX_MS = 2000;
const RESEND_MS = 2000;
const SILENT_MS = 45000; // the stream has a line every 15 seconds
const EXPIRY_SPREAD_MS = 1 << 20;
const BUNDLE_TAG = 'dsdn/bundle/1';
const POOL_KIND = 1;
const ED25519_SCHEME = 1;
const PKCS8_PREFIX = '302e020100300506032b657004220420';

export class LedgerError extends Error {
  /** @param {string} code @param {string} message @param {{id?: string, event?: number}} [transaction] */
  constructor(code, message, {id, event} = {}) {
    super(`${code}: ${message}`);
    this.name = 'LedgerError';
    this.code = code;
    this.id = id;
    this.event = event;
  }
}

/** @param {string} place @param {string} problem */
const invalid = (place, problem) => new LedgerError('INVALID', `${place} ${problem}`);
/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
/** @param {Uint8Array} bytes */
const toHex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');

// ---- encoding (docs/formats/wire.md) ----

/** @param {ArrayLike<number>[]} parts */
function join(parts) {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** @param {number} number @returns {number[]} */
const varint = (number) => (number < 128 ? [number] : [128 | (number & 127), ...varint(number >>> 7)]);

/** @param {unknown} value @param {string} place @param {{width: number, signed?: boolean, max?: number}} kind */
function integer(value, place, {width, signed, max}) {
  const exact = typeof value === 'bigint' || Number.isSafeInteger(value) || (typeof value === 'string' && /^-?\d{1,20}$/.test(value));
  if (!exact) throw invalid(place, 'must be an integer; from 2^53 on, use a BigInt or a string');
  const number = BigInt(String(value));
  const end = 1n << BigInt(8 * width - (signed ? 1 : 0));
  const least = signed ? -end : 0n;
  const most = max === undefined ? end - 1n : BigInt(max);
  if (number < least || number > most) throw invalid(place, `must be ${least} to ${most}`);
  return Array.from({length: width}, (_, i) => Number((number >> BigInt(8 * i)) & 255n));
}

/** @param {unknown} value @param {string} place @param {number} [width] */
function binary(value, place, width) {
  const isHex = typeof value === 'string' && value.length % 2 === 0 && !/[^0-9a-f]/i.test(value);
  const bytes = isHex ? Uint8Array.from(value.match(/../g) ?? [], (pair) => parseInt(pair, 16)) : value;
  if (!(bytes instanceof Uint8Array)) throw invalid(place, 'must be hex digits or a Uint8Array');
  if (width && bytes.length !== width) throw invalid(place, `must have ${width} bytes`);
  return bytes;
}

/** @param {unknown} value @param {string} place */
function text(value, place) {
  if (typeof value !== 'string' || value.includes('\0') || /\p{Cs}/u.test(value)) throw invalid(place, 'must be Unicode text without U+0000');
  return new TextEncoder().encode(value);
}

/** @param {Field} field @param {Uint8Array} bytes @param {string} place */
function withLength({max = 0}, bytes, place) {
  if (bytes.length > max) throw invalid(place, `must have at most ${max} bytes`);
  return join([varint(bytes.length), bytes]);
}

/** @param {Field} field @param {unknown} items @param {string} place */
function list({max = 0, fields}, items, place) {
  if (!Array.isArray(items) || items.length > max) throw invalid(place, `must be a list of at most ${max} items`);
  const encoded = items.map((item, i) => (fields ? record(fields, item, `${place}[${i}]`) : binary(item, `${place}[${i}]`, 32)));
  return join([varint(items.length), ...encoded]);
}

/** @param {Field} field @param {any} value @param {string} place @returns {ArrayLike<number>} */
function encodeValue(field, value, place) {
  switch (field.form) {
    case 'integer': return integer(value, place, field);
    case 'hex': return binary(value, place, field.width);
    case 'text': return withLength(field, text(value, place), place);
    case 'bytes': return withLength(field, binary(value, place), place);
    case 'amount': return join([integer(value.asset, `${place}.asset`, {width: 1}), integer(value.units, `${place}.units`, {width: 8})]);
    case 'hashes':
    case 'records': return list(field, value, place);
    default: throw invalid(place, `has the kind ${field.kind}, which needs a newer client`);
  }
}

/** @param {Field[]} fields @param {unknown} object @param {string} place */
function record(fields, object, place) {
  if (typeof object !== 'object' || !object) throw invalid(place, 'must be an object');
  const values = new Map(Object.entries(object));
  for (const name of values.keys()) {
    if (!fields.some((field) => field.name === name)) throw invalid(place, `has no field ${name}`);
  }
  return join(fields.flatMap((field) => {
    const value = values.get(field.name) ?? null;
    if (value !== null) return [field.optional ? [1] : [], encodeValue(field, value, `${place}.${field.name}`)];
    if (field.optional || field.form === 'records') return [[0]];
    throw invalid(`${place}.${field.name}`, 'is missing');
  }));
}

/** @param {api.EventType} type @param {unknown} payload */
function frame(type, payload) {
  const bytes = record(type.fields, payload, type.name);
  return join([integer(type.type, 'the type', {width: 2}), [type.version], varint(bytes.length), bytes]);
}

/** The marker of an atomic transaction comes last, so that the events keep their indexes.
 * @param {Schema} schema @param {Event | Event[]} events @param {boolean} atomic */
function encodeEvents(schema, events, atomic) {
  const frames = [events].flat().map((event) => {
    const type = schema.events.find(({name}) => name === event?.type);
    if (!type) throw invalid(`the event ${event?.type}`, `is none of ${schema.events.map(({name}) => name).join(', ')}`);
    return frame(type, event.payload);
  });
  if (!frames.length) throw invalid('a transaction', 'needs an event');
  if (!atomic) return frames;
  if (!schema.atomic) throw invalid('an atomic transaction', 'needs a ledger that records its rules');
  return [...frames, frame(schema.atomic, {reserved: 0})];
}

/** @param {string} genesis @param {Key} key @param {Uint8Array[]} frames @param {number} nonce @param {number} validUntil */
async function seal(genesis, key, frames, nonce, validUntil) {
  const events = join(frames);
  const terms = join([
    [ED25519_SCHEME],
    binary(key.publicKey, 'the public key', 32),
    integer(nonce, 'the nonce', {width: 8}),
    integer(validUntil, 'validUntil', {width: 8}),
    integer(frames.length, 'the number of events', {width: 2}),
    integer(events.length, 'the size of the events', {width: 4}),
  ]);
  const message = join([[BUNDLE_TAG.length], text(BUNDLE_TAG, 'the tag'), binary(genesis, 'the genesis hash', 32), terms, events]);
  const id = new Uint8Array(await crypto.subtle.digest('SHA-256', message));
  return {id: toHex(id), bytes: join([[POOL_KIND], terms, await key.sign(id), events])};
}

/** @param {KeyColumn} column */
function keyText(column) {
  if (column instanceof Uint8Array) return toHex(column);
  const exact = typeof column === 'string' || typeof column === 'bigint' || Number.isSafeInteger(column);
  if (!exact) throw invalid('a key column', 'must be text, bytes or an exact integer');
  return encodeURIComponent(String(column));
}

// ---- keys ----

function webCrypto() {
  if (!globalThis.crypto?.subtle) throw new LedgerError('UNSUPPORTED', 'signing needs Node 20, or a page from https or localhost');
  return globalThis.crypto;
}

export class Key {
  #seed;
  #secret;

  /** @param {string} seed @param {CryptoKey} secret @param {string} publicKey */
  constructor(seed, secret, publicKey) {
    this.#seed = seed;
    this.#secret = secret;
    this.publicKey = publicKey;
  }

  static async generate() {
    return Key.fromSeed(webCrypto().getRandomValues(new Uint8Array(32)));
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
    return new Uint8Array(await crypto.subtle.sign('Ed25519', this.#secret, digest.slice()));
  }
}

// ---- requests ----

/** @param {any} answer */
function refusal(answer) {
  const {code, message} = answer?.refused?.[0] ?? answer ?? {};
  return new LedgerError(code ?? 'MALFORMED', message ?? "the server is not a ledger's sequencer");
}

/** @param {number} status */
const mayPass = (status) => status >= 500 || status === 429 || status === 408;

/** @param {ReadableStream<Uint8Array>} body @param {() => Promise<void> | void} cutOff */
async function* lines(body, cutOff) {
  const reader = body.getReader();
  const decoder = new TextDecoder();
  let begun = '';
  for (;;) {
    const timer = setTimeout(cutOff, SILENT_MS);
    const {value} = await reader.read().finally(() => clearTimeout(timer));
    if (!value) return;
    const parts = decoder.decode(value, {stream: true}).split('\n');
    parts[0] = begun + parts[0];
    begun = parts.pop() ?? '';
    yield* parts;
  }
}

/** Repeats requests while the sequencer restarts or is busy, at each of its URLs in turn. */
class Servers {
  /** @param {string[]} urls @param {number} timeoutMs */
  constructor(urls, timeoutMs) {
    this.urls = urls.map((url) => url.replace(/\/+$/, ''));
    this.url = this.urls[0];
    this.timeoutMs = timeoutMs;
  }

  /** One silent server must leave time for the others. */
  get attemptMs() {
    return Math.ceil(Math.min(SILENT_MS, this.timeoutMs / this.urls.length));
  }

  /** @param {string} url @param {any} failure @param {number} since */
  async recover(url, failure, since) {
    const waited = Date.now() - since;
    this.url = this.urls[(this.urls.indexOf(url) + 1) % this.urls.length];
    if (waited >= this.timeoutMs) throw new LedgerError('UNAVAILABLE', `${url}: ${failure.cause?.message || failure.message}`);
    await sleep(Math.min(POLL_MS + waited / 4, PAUSE_MAX_MS));
  }

  /** `doubt`: an earlier attempt may have had an effect.
   * @param {string} path @param {Uint8Array} [body] @returns {Promise<{ok: boolean, answer: any, doubt: boolean}>} */
  async ask(path, body, since = Date.now()) {
    for (let doubt = false; ;) {
      const {url} = this;
      try {
        const signal = AbortSignal.timeout(this.attemptMs);
        const response = await fetch(url + path, {method: body ? 'POST' : 'GET', body: body?.slice(), signal});
        const isJson = response.headers.get('Content-Type')?.includes('json') ?? false;
        const answer = await (isJson ? response.json() : response.text());
        if (mayPass(response.status)) throw refusal(answer);
        return {ok: response.ok && isJson, answer, doubt};
      } catch (failure) {
        doubt ||= !(failure instanceof LedgerError && ['NO_AUTHORITY', 'AUTHOR_FULL', 'POOL_FULL'].includes(failure.code));
        await this.recover(url, failure, since);
      }
    }
  }

  /** @param {string} path @param {Record<string, string>} [query] */
  async get(path, query) {
    const {ok, answer} = await this.ask(query ? `${path}?${new URLSearchParams(query)}` : path);
    if (!ok) throw refusal(answer);
    return answer;
  }

  /** The lines of one connection.  @param {string} url @param {AbortSignal} [signal] */
  async* stream(url, signal) {
    const connection = new AbortController();
    const cutOff = () => connection.abort();
    signal?.addEventListener('abort', cutOff);
    try {
      const timer = setTimeout(cutOff, this.attemptMs);
      const response = await fetch(url, {signal: connection.signal}).finally(() => clearTimeout(timer));
      if (!response.ok || !response.body) {
        const failure = refusal(await response.json().catch(() => null));
        throw mayPass(response.status) ? new Error(failure.message) : failure;
      }
      yield* lines(response.body, cutOff);
      throw new Error('the stream has ended');
    } finally {
      signal?.removeEventListener('abort', cutOff);
      cutOff();
    }
  }
}

// ---- the ledger ----

class Ledger {
  #servers;
  /** @type {Map<string, number>} The last nonce that each key has used here. */
  #nonces = new Map();
  /** @type {Promise<unknown>} Transactions are submitted one by one, so that they keep their order. */
  #submitting = Promise.resolve();

  /** @param {Servers} servers @param {Schema} schema */
  constructor(servers, schema) {
    this.#servers = servers;
    this.schema = schema;
  }

  /** @param {Key} key @param {Event | Event[]} events @param {{nonce: number, validUntil?: number, atomic?: boolean}} terms */
  async sign(key, events, {nonce, validUntil = 0, atomic = false}) {
    return seal(this.schema.genesis, key, encodeEvents(this.schema, events, atomic), nonce, validUntil);
  }

  /** @param {Key} key @param {Event | Event[]} events */
  async send(key, events, {atomic = false} = {}) {
    const copy = structuredClone(events); // the caller may change them while they wait
    const submitted = this.#submitting.then(async () => this.#submit(key, await this.#encode(copy, atomic)));
    this.#submitting = submitted.catch(() => {});
    const transaction = await submitted;
    const {id} = transaction;
    const result = await this.#outcome(transaction);
    if (result.rejected_events !== 0) throw new LedgerError(result.code, result.message, {id, event: result.event});
    return {id, sequence: result.sequence};
  }

  /** Events that do not fit may be those of newer rules.  @param {Event | Event[]} events @param {boolean} atomic */
  async #encode(events, atomic) {
    try {
      return encodeEvents(this.schema, events, atomic);
    } catch {
      this.schema = await loadSchema(this.#servers, this.schema.genesis);
      return encodeEvents(this.schema, events, atomic);
    }
  }

  /** A random expiry keeps equal events of two programs with one key apart.  @param {Key} key @param {Uint8Array[]} frames */
  async #submit(key, frames) {
    const since = Date.now();
    const validUntil = Math.ceil(since + this.#servers.timeoutMs + Math.random() * EXPIRY_SPREAD_MS);
    for (;;) {
      const logged = await this.#servers.get(`/nonce/${key.publicKey}`);
      const nonce = Math.max(logged.nonce, this.#nonces.get(key.publicKey) ?? 0) + 1;
      this.#nonces.set(key.publicKey, nonce);
      const transaction = await seal(this.schema.genesis, key, frames, nonce, validUntil);
      const {ok, answer, doubt} = await this.#askAbout(transaction, '/bundles', transaction.bytes, since);
      if (ok || doubt) return transaction;
      const failure = refusal(answer);
      if (!['NONCE_TAKEN', 'NONCE_USED'].includes(failure.code) || Date.now() - since > this.#servers.timeoutMs) throw failure;
    }
  }

  /** @param {Transaction} transaction @param {string} path @param {Uint8Array | undefined} body @param {number} since */
  #askAbout({id}, path, body, since) {
    return this.#servers.ask(path, body, since).catch((failure) => Promise.reject(unknown(id, failure.message)));
  }

  /** A standby that takes over does not have the transaction, so it is submitted again.  @param {Transaction} transaction */
  async #outcome(transaction) {
    const since = Date.now();
    let reason = 'no outcome came in time';
    for (let sentMs = since; Date.now() - since < this.#servers.timeoutMs;) {
      await sleep(Math.min(POLL_MS + (Date.now() - since) / 8, PAUSE_MAX_MS));
      const {ok, answer} = await this.#askAbout(transaction, `/transaction/${transaction.id}`, undefined, since);
      if (ok) return answer;
      if (Date.now() - sentMs < RESEND_MS) continue;
      const again = await this.#askAbout(transaction, '/bundles', transaction.bytes, since);
      sentMs = Date.now();
      if (again.ok) continue;
      if (again.answer.refused?.[0]?.code === 'MALFORMED') throw refusal(again.answer);
      reason = refusal(again.answer).message;
    }
    throw unknown(transaction.id, reason);
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key @param {boolean} proof */
  async #entry(table, key, proof) {
    return this.#servers.get(`/row/${encodeURIComponent(table)}`, {key: [key].flat().map(keyText).join('/'), proof: String(proof)});
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key */
  async row(table, key) {
    return (await this.#entry(table, key, false)).row;
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key */
  prove(table, key) {
    return this.#entry(table, key, true);
  }

  /** @param {string} table */
  async rows(table) {
    const watcher = this.watch(table);
    const {value} = await watcher.next();
    await watcher.return();
    return value;
  }

  /** @param {string} table @param {{signal?: AbortSignal}} [options] */
  async* watch(table, {signal} = {}) {
    if (!this.schema.tables.some(({name}) => name === table)) this.schema = await loadSchema(this.#servers, this.schema.genesis);
    if (!this.schema.tables.some(({name}) => name === table)) throw new LedgerError('NOT_FOUND', `the schema has no table ${table}`);
    while (!signal?.aborted) {
      try {
        yield* this.#watchUntilRollback(table, signal);
      } catch (failure) {
        if (!(failure instanceof LedgerError && failure.code === 'CURSOR_GONE')) throw failure;
      }
    }
  }

  /** The rows, and the states that their pages came from, the oldest first.  @param {string} table */
  async #readPages(table) {
    /** @type {Map<string, Row>} */
    const rows = new Map();
    const states = new Map();
    /** @type {Record<string, string>} */
    const query = {limit: '1000'};
    for (let more = true; more;) {
      const page = await this.#servers.get(`/rows/${encodeURIComponent(table)}`, query);
      for (const {key, row} of page.rows) rows.set(key, row);
      states.set(page.cursor, {cursor: page.cursor, next: page.next});
      query.after = page.rows.at(-1)?.key;
      more = page.more;
    }
    return {rows, states: [...states.values()].sort((a, b) => a.next - b.next)};
  }

  /** The pages are one state once the stream has passed the state of each.  @param {string} table @param {AbortSignal} [signal] */
  async* #watchUntilRollback(table, signal) {
    const {rows, states: [oldest, ...ahead]} = await this.#readPages(table);
    if (!ahead.length) yield [...rows.values()];
    for await (const message of this.subscribe({cursor: oldest.cursor, signal})) {
      const reached = ahead[0]?.next <= message.next ? ahead.shift() : null;
      if (message.type === 'rollback' || (reached && reached.cursor !== message.cursor)) return;
      const changes = message.changes.filter((change) => change.table === table);
      for (const {key, row} of changes) {
        if (row) rows.set(key, row);
        else rows.delete(key);
      }
      if (!ahead.length && (reached || changes.length)) yield [...rows.values()];
    }
  }

  /** @param {api.SubscribeOptions} [options]
   * @returns {AsyncGenerator<api.Batch | api.Rollback, void>} */
  async* subscribe({cursor, final = false, signal} = {}) {
    let at = cursor ?? (await this.#servers.get('/ledger')).cursor;
    for (let heardMs = Date.now(); !signal?.aborted;) {
      const {url} = this.#servers;
      try {
        for await (const line of this.#servers.stream(`${url}/changes?${new URLSearchParams({cursor: at, final: String(final)})}`, signal)) {
          if (line.startsWith('data: ') && !signal?.aborted) {
            const message = JSON.parse(line.slice('data: '.length));
            at = message.cursor;
            yield message;
          }
          heardMs = Date.now();
        }
      } catch (failure) {
        if (failure instanceof LedgerError) throw failure;
        if (!signal?.aborted) await this.#servers.recover(url, failure, heardMs);
      }
    }
  }
}

/** @param {string} id @param {string} reason */
function unknown(id, reason) {
  return new LedgerError('OUTCOME_UNKNOWN', `transaction ${id} may be in the log, or get there later (${reason})`, {id});
}

/** @param {Servers} servers @param {string} [genesis] @returns {Promise<Schema>} */
async function loadSchema(servers, genesis) {
  const schema = await servers.get('/schema');
  if (!Array.isArray(schema?.events)) throw refusal(null);
  if (genesis !== undefined && schema.genesis !== genesis.toLowerCase()) {
    throw new LedgerError('WRONG_GENESIS', `${servers.url} has the ledger ${schema.genesis}`);
  }
  return schema;
}

/** @param {string | string[]} urls @param {api.ConnectOptions} [options] */
export async function connect(urls, {genesis, timeout = 120} = {}) {
  const all = [urls].flat().map(String);
  if (!all.length || !all.every((url) => /^https?:\/\//i.test(url))) throw invalid('each URL', 'must begin with http:// or https://');
  if (!(Number.isFinite(timeout) && timeout > 0)) throw invalid('timeout', 'must be a positive number of seconds');
  const servers = new Servers(all, 1000 * timeout);
  return new Ledger(servers, await loadSchema(servers, genesis));
}
