// index.js: the calls of a ledger's client (docs/reference/ledger-clients.md).

/** @import * as api from '../ledger.js' */
/** @import {Event, KeyColumn, Row, Schema} from '../ledger.js' */
import {Authors, PROMISED_LIFETIME_MS} from './authors.js';
import {encodeEvents} from './encoding.js';
import {LedgerError, flag, invalid, isPreconfirmed, known, refusal} from './errors.js';
import {Outbox} from './outbox.js';
import {Preconfirmations} from './preconfirmations.js';
import {SELECTION_OPTIONS, keyText, selectionQuery, selects, sorted} from './selection.js';
import {Servers} from './servers.js';
import {Key, isSigned, seal, unseal} from './signing.js';
import {Streams} from './streams.js';

const PAGE_ROWS_MAX = 1000;

/** @param {unknown} state @returns {Record<string, string>} */
const stateQuery = (state) => (isPreconfirmed(state, 'state') ? {state: 'preconfirmed'} : {});

/** @param {Event | Event[]} events @param {unknown} atomic The option. */
const isAtomic = (events, atomic) => flag(atomic ?? (Array.isArray(events) && events.length > 1), 'atomic');

/** @param {api.Stamp} answer @returns {api.Source} */
const sourceOf = ({preconfirmed, cursor, next}) => ({state: preconfirmed ? 'preconfirmed' : 'included', cursor, next});

class Ledger {
  #servers;
  #authors;
  #preconfirmations;
  #outbox;
  #streams;
  /** @type {Promise<unknown> | null} While a call waits for a new schema, later ones wait behind it. */
  #encoding = null;

  /** @param {Servers} servers @param {Schema} schema */
  constructor(servers, schema) {
    this.#servers = servers;
    this.#authors = new Authors(servers, schema.genesis);
    this.#preconfirmations = new Preconfirmations(servers, (code) => this.#codeOf(code));
    this.#outbox = new Outbox(servers, this.#authors, this.#preconfirmations);
    this.#streams = new Streams(servers);
    this.schema = schema;
  }

  /** @param {api.Key} key @param {Event | Event[]} events @param {{nonce: number, validUntil?: number, atomic?: boolean}} terms */
  async sign(key, events, terms) {
    const {validUntil = 0, atomic} = known(terms, ['nonce', 'validUntil', 'atomic']);
    return seal(this.schema.genesis, key, encodeEvents(this.schema, events, isAtomic(events, atomic)), terms?.nonce, validUntil);
  }

  /** @param {api.Key} key @param {Event | Event[]} events @param {api.PrepareOptions} [options] */
  async prepare(key, events, options) {
    const {atomic, expiresIn = PROMISED_LIFETIME_MS / 1000} = known(options, ['atomic', 'expiresIn']);
    if (typeof expiresIn !== 'number' || !(expiresIn >= 1)) throw invalid('expiresIn', 'must be at least 1 second, or Infinity');
    const author = this.#authors.ofKey(key);
    return this.#withFrames(events, isAtomic(events, atomic), (frames) => this.#authors.prepare(author, key, frames, 1000 * expiresIn));
  }

  /** @param {api.Stored} stored @param {api.SubmitOptions} [options] */
  async submit(stored, options) {
    const early = isPreconfirmed(known(options, ['wait']).wait, 'wait');
    const {transaction, publicKey, nonce} = await unseal(this.schema.genesis, stored);
    return this.#outbox.submit(this.#authors.of(publicKey), transaction, nonce, early).catch(async (failure) => {
      // "Never" is true of damaged bytes too, but the application would take it for the answer to the intact ones, and pay again.
      if (failure.outcome !== 'never' || await isSigned(transaction)) throw failure;
      throw new LedgerError('BAD_SIGNATURE', 'these bytes are damaged, or were signed for another ledger', {outcome: 'refused'});
    });
  }

  /** @param {api.Key} key @param {Event | Event[]} events @param {api.SendOptions} [options] */
  async send(key, events, options) {
    const {atomic, wait} = known(options, ['atomic', 'wait']), early = isPreconfirmed(wait, 'wait');
    const author = this.#authors.ofKey(key);
    return this.#withFrames(events, isAtomic(events, atomic), (frames) => this.#outbox.send(author, key, frames, early));
  }

  /** @param {api.Preconfirmation} preconfirmation @param {object} [options] */
  async confirm(preconfirmation, options) {
    known(options, []);
    return this.#preconfirmations.confirm(preconfirmation, (id) => this.#outbox.lastLineOf(id));
  }

  /** A code that the schema lacks may be one of newer rules.  @param {number} number */
  async #codeOf(number) {
    const find = () => this.schema.codes.find(({code}) => code === number);
    if (!find()) this.schema = await loadSchema(this.#servers);
    return find();
  }

  /** Calls `use` in the order of the calls.  Events that do not fit may be those of newer rules.
   * @template T @param {Event | Event[]} events @param {boolean} atomic @param {(frames: Uint8Array[]) => Promise<T>} use */
  async #withFrames(events, atomic, use) {
    const frames = this.#encoding ? null : this.#tryToEncode(events, atomic);
    if (frames) return use(frames);
    const copy = structuredClone(events); // the caller may change them while they wait
    const earlier = this.#encoding;
    let done = () => {};
    const turn = this.#encoding = new Promise((resolve) => { done = () => resolve(null); });
    try {
      await earlier;
      if (!this.#tryToEncode(copy, atomic)) this.schema = await loadSchema(this.#servers);
      return use(encodeEvents(this.schema, copy, atomic));
    } finally {
      if (this.#encoding === turn) this.#encoding = null;
      done();
    }
  }

  /** @param {Event | Event[]} events @param {boolean} atomic */
  #tryToEncode(events, atomic) {
    try {
      return encodeEvents(this.schema, events, atomic);
    } catch {
      return null;
    }
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key @param {boolean} proof @param {unknown} options */
  async #entry(table, key, proof, options) {
    const {state} = /** @type {api.ReadOptions} */ (options && typeof options === 'object' ? known(options, proof ? [] : ['state']) : {});
    return this.#servers.get(`/row/${encodeURIComponent(table)}`, {key: keyText(key), proof: String(proof), ...stateQuery(state)});
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key @param {api.ReadOptions} [options] */
  async row(table, key, options) {
    return (await this.#entry(table, key, false, options)).row;
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key @param {api.ReadOptions} [options] */
  async read(table, key, options) {
    const answer = await this.#entry(table, key, false, known(options, ['state']));
    return {row: answer.row, ...sourceOf(answer)};
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key @param {unknown} [options] */
  prove(table, key, options) {
    return this.#entry(table, key, true, options);
  }

  /** @param {string} table @param {api.PageOptions} [options] */
  async page(table, options) {
    const {limit = 100, after, state, ...selection} = known(options, [...SELECTION_OPTIONS, 'limit', 'after', 'state']);
    if (!Number.isInteger(limit) || limit < 1 || limit > PAGE_ROWS_MAX) throw invalid('limit', `must be 1 to ${PAGE_ROWS_MAX}`);
    const page = await this.#page(table, {...selectionQuery(selection), ...stateQuery(state)}, limit, after ?? null);
    return {...page, rows: page.rows.map(({row}) => row)};
  }

  /** @param {string} table @param {Record<string, string>} query @param {number} limit @param {string | null} after
   * @returns {Promise<api.Source & {rows: {key: string, row: Row}[], after: string | null}>} */
  async #page(table, query, limit, after) {
    const page = await this.#servers.get(`/rows/${encodeURIComponent(table)}`, {...query, limit: String(limit), ...(after === null ? {} : {after})});
    return {...sourceOf(page), rows: page.rows, after: page.more ? page.after ?? page.rows.at(-1).key : null};
  }

  /** @param {string} table @param {api.Selection} [selection] */
  async rows(table, selection) {
    const watcher = this.watch(table, selection);
    const {value} = await watcher.next();
    await watcher.return();
    return value;
  }

  /** The columns to sort by; undefined if the schema lacks the table or the index.  @param {string} table @param {Record<string, string>} query */
  #order(table, query) {
    const found = this.schema.tables.find(({name}) => name === table);
    if (!found || !selects(query)) return found && [];
    const indexed = 'index' in query ? found.indexes?.find(({name}) => name === query.index)?.columns : [];
    return indexed?.flatMap((column) => found.columns.filter(({name}) => name === column)).concat(found.columns.filter(({key}) => key));
  }

  /** @param {string} table @param {api.Selection & {signal?: AbortSignal}} [options] */
  async* watch(table, options) {
    const {signal, ...selection} = known(options, [...SELECTION_OPTIONS, 'signal']);
    const query = selectionQuery(selection);
    if (!this.#order(table, query)) this.schema = await loadSchema(this.#servers);
    const order = this.#order(table, query);
    if (!order) throw new LedgerError('NOT_FOUND', `the schema has no table ${table}${'index' in query ? ` with an index ${query.index}` : ''}`);
    while (!signal?.aborted) {
      try {
        for await (const rows of this.#watchUntilRollback(table, query, signal)) yield order.length ? sorted(rows, order) : rows;
      } catch (failure) {
        if (!(failure instanceof LedgerError && failure.code === 'CURSOR_GONE')) throw failure;
      }
    }
  }

  /** The rows, and the states that their pages came from, the oldest first.  @param {string} table @param {Record<string, string>} query */
  async #readPages(table, query) {
    /** @type {Map<string, Row>} */
    const rows = new Map();
    const states = new Map();
    let after = null;
    do {
      const page = await this.#page(table, query, PAGE_ROWS_MAX, after);
      for (const {key, row} of page.rows) rows.set(key, row);
      states.set(page.cursor, {cursor: page.cursor, next: page.next});
      after = page.after;
    } while (after !== null);
    return {rows, states: [...states.values()].sort((a, b) => a.next - b.next)};
  }

  /** The pages are one state once the stream has passed the state of each.
   * @param {string} table @param {Record<string, string>} query @param {AbortSignal} [signal] */
  async* #watchUntilRollback(table, query, signal) {
    const {rows, states: [oldest, ...ahead]} = await this.#readPages(table, query);
    if (!ahead.length) yield [...rows.values()];
    for await (const message of this.#streams.follow(oldest.cursor, {table, ...query}, signal)) {
      const reached = ahead[0]?.next <= message.next ? ahead.shift() : null;
      if (message.type === 'rollback' || (reached && reached.cursor !== message.cursor)) return;
      const {changes} = message;
      for (const {key, row} of changes) {
        if (row) rows.set(key, row);
        else rows.delete(key);
      }
      if (!ahead.length && (reached || changes.length)) yield [...rows.values()];
    }
  }

  /** @param {api.SubscribeOptions} [options]
   * @returns {AsyncGenerator<api.Batch | api.Rollback, void>} */
  async* subscribe(options) {
    const {cursor, final = false, signal, table, ...selection} = known(options, [...SELECTION_OPTIONS, 'table', 'cursor', 'final', 'signal']);
    const query = {...selectionQuery(selection), final: String(final), ...(table === undefined ? {} : {table})};
    yield* this.#streams.follow(cursor ?? (await this.#servers.get('/ledger')).cursor, query, signal);
  }
}

/** @param {Servers} servers @returns {Promise<Schema>} */
async function loadSchema(servers, anyAge = false) {
  const schema = await servers.get('/schema', {}, {anyAge});
  if (!Array.isArray(schema?.events)) throw refusal(null);
  servers.genesis = schema.genesis;
  return schema;
}

/** @param {string | string[]} urls @param {api.ConnectOptions} [options] */
async function connect(urls, options) {
  const {genesis, timeout = 120, allowStale} = known(options, ['genesis', 'timeout', 'allowStale']);
  if (genesis !== undefined && typeof genesis !== 'string') throw invalid('genesis', 'must be hex digits');
  const all = [urls].flat().map(String);
  if (!all.length || !all.every((url) => /^https?:\/\//i.test(url))) throw invalid('each URL', 'must begin with http:// or https://');
  if (!(Number.isFinite(timeout) && timeout > 0)) throw invalid('timeout', 'must be a positive number of seconds');
  const servers = new Servers(all, 1000 * timeout, genesis, flag(allowStale, 'allowStale'));
  return new Ledger(servers, await loadSchema(servers, true));
}

export {Key, LedgerError, connect};
