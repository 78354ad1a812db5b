// index.js: the calls of a ledger's client (docs/reference/ledger-clients.md).

/** @import * as api from '../ledger.js' */
/** @import {Event, KeyColumn, Row, Schema} from '../ledger.js' */
/** @import {Draft} from './authors.js' */
import {TRUST_OPTIONS, checkRow, checkRows, trustOf} from './answers.js';
import {Author, Authors, PROMISED_LIFETIME_MS} from './authors.js';
import {conceal, reveal} from './concealment.js';
import {binary, encodeEvents, toHex} from './encoding.js';
import {LedgerError, flag, invalid, isPreconfirmed, known, refusal} from './errors.js';
import {Outbox} from './outbox.js';
import {Preconfirmations} from './preconfirmations.js';
import {trimmedReference} from './references.js';
import {PAGE_ROWS_MAX, SELECTION_OPTIONS, keyText, limitText, selectionQuery, selects, sorted, tablePath} from './selection.js';
import {Servers} from './servers.js';
import {Key, authorOf, isSigned, publicKeyOf, unseal} from './signing.js';
import {Streams} from './streams.js';
import {tokenFor} from './tokens.js';
import {VouchedLedger} from './vouched.js';

/** @param {unknown} state @returns {Record<string, string>} */
const stateQuery = (state) => (isPreconfirmed(state, 'state') ? {state: 'preconfirmed'} : {});

/** The arguments of a call that signs.  @typedef {{key: api.Signer, events: Event | Event[], atomic: boolean, reference?: string}} Order */

/** @param {api.Signer} key @param {Event | Event[]} events @param {api.SignOptions} options @returns {Order} */
function orderOf(key, events, options) {
  const reference = 'reference' in options ? trimmedReference(options.reference) : undefined; // a mistyped property must not pay again
  return {key, events, atomic: flag(options.atomic ?? (Array.isArray(events) && events.length > 1), 'atomic'), reference};
}

/** @param {Schema} schema @param {Order} order @returns {Draft} */
function draftOf(schema, {key, events, atomic, reference}) {
  if (reference !== undefined && !schema.reference) {
    throw new LedgerError('UNSUPPORTED', 'this ledger does not remember references yet, so a repetition would count again; its operator can adopt them');
  }
  return {key, frames: encodeEvents(schema, events, atomic), reference};
}

/** @param {Author} author @param {Schema} schema @param {api.Signer} key @param {Event | Event[]} events @param {api.Terms} terms */
function signAs(author, schema, key, events, terms) {
  const {validUntil = 0, ...others} = known(terms, ['nonce', 'validUntil', 'atomic', 'reference']);
  return author.sign(schema.genesis, draftOf(schema, orderOf(key, events, others)), terms?.nonce, validUntil);
}

/** @param {Schema} schema @param {api.Signer} key @param {Event | Event[]} events @param {api.Terms} terms */
async function sign(schema, key, events, terms) {
  if (!Array.isArray(schema?.events)) throw invalid('the schema', "must be a connected client's");
  return signAs(new Author(publicKeyOf(key)), schema, key, events, terms);
}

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

  /** @param {api.Signer} key @param {Event | Event[]} events @param {api.Terms} terms */
  async sign(key, events, terms) {
    return signAs(this.#authors.ofKey(key), this.schema, key, events, terms);
  }

  /** @param {string | Uint8Array} publicKey @param {object} [options] */
  async nextNonce(publicKey, options) {
    known(options, []);
    return this.#authors.nextNonce(toHex(binary(publicKey, 'the public key', 32)));
  }

  /** @param {api.Signer} key @param {Event | Event[]} events @param {api.PrepareOptions} [options] */
  async prepare(key, events, options) {
    const {expiresIn = PROMISED_LIFETIME_MS / 1000, ...others} = known(options, ['atomic', 'reference', 'expiresIn']);
    if (typeof expiresIn !== 'number' || !(expiresIn >= 1)) throw invalid('expiresIn', 'must be at least 1 second, or Infinity');
    const author = this.#authors.ofKey(key);
    return this.#withDraft(orderOf(key, events, others), (draft) => this.#authors.prepare(author, draft, 1000 * expiresIn));
  }

  /** @param {api.Stored} stored @param {api.SubmitOptions} [options] */
  async submit(stored, options) {
    const early = isPreconfirmed(known(options, ['wait']).wait, 'wait');
    const {transaction, nonce} = await unseal(this.schema.genesis, stored);
    return this.#outbox.submit(this.#authors.of(authorOf(transaction)), transaction, nonce, early).catch(async (failure) => {
      // "Never" is true of damaged bytes too, but the application would take it for the answer to the intact ones, and pay again.
      if (failure.outcome !== 'never' || await isSigned(transaction)) throw failure;
      throw new LedgerError('BAD_SIGNATURE', 'these bytes are damaged, or were signed for another ledger', {outcome: 'refused'});
    });
  }

  /** @param {api.Signer} key @param {Event | Event[]} events @param {api.SendOptions} [options] */
  async send(key, events, options) {
    const given = known(options, ['atomic', 'reference', 'wait']), early = isPreconfirmed(given.wait, 'wait');
    const author = this.#authors.ofKey(key);
    return this.#withDraft(orderOf(key, events, given), (draft) => this.#outbox.send(author, draft, early));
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

  /** Calls `use` in the order of the calls.  What does not fit the schema may fit that of newer rules.
   * @template T @param {Order} order @param {(draft: Draft) => Promise<T>} use */
  async #withDraft(order, use) {
    const draft = this.#encoding ? null : this.#tryToDraft(order);
    if (draft) return use(draft);
    const copy = {...order, events: structuredClone(order.events)}; // the caller may change them while they wait
    const earlier = this.#encoding;
    let done = () => {};
    const turn = this.#encoding = new Promise((resolve) => { done = () => resolve(null); });
    try {
      await earlier;
      if (!this.#tryToDraft(copy)) this.schema = await loadSchema(this.#servers);
      return use(draftOf(this.schema, copy));
    } finally {
      if (this.#encoding === turn) this.#encoding = null;
      done();
    }
  }

  /** @param {Order} order */
  #tryToDraft(order) {
    try {
      return draftOf(this.schema, order);
    } catch {
      return null;
    }
  }

  /** @param {string} table @param {KeyColumn | KeyColumn[]} key @param {boolean} proof @param {unknown} options */
  async #entry(table, key, proof, options) {
    const {state} = /** @type {api.ReadOptions} */ (options && typeof options === 'object' ? known(options, proof ? [] : ['state']) : {});
    return this.#servers.ask(tablePath('row', table), {key: keyText(key), proof: String(proof), ...stateQuery(state)});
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
    const page = await this.#page(table, {...selectionQuery(selection), ...stateQuery(state)}, limit, after ?? null);
    return {...page, rows: page.rows.map(({row}) => row)};
  }

  /** @param {string} table @param {Record<string, string>} query @param {number} limit @param {string | null} after
   * @returns {Promise<api.Source & {rows: {key: string, row: Row}[], after: string | null}>} */
  async #page(table, query, limit, after) {
    const page = await this.#servers.ask(tablePath('rows', table), {...query, limit: limitText(limit), ...(after === null ? {} : {after})});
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
    yield* this.#streams.follow(cursor ?? (await this.#servers.ask('/ledger')).cursor, query, signal);
  }
}

/** @param {Servers} servers @returns {Promise<Schema>} */
async function loadSchema(servers, anyAge = false) {
  const schema = await servers.ask('/schema', {}, {anyAge});
  if (!Array.isArray(schema?.events)) throw refusal(null);
  servers.genesis = schema.genesis;
  return schema;
}

/** @param {string} url */
const isPlainUrl = (url) => URL.canParse(url) && !new URL(url).username && !new URL(url).password;

/** @param {string | string[]} urls @param {api.ConnectOptions & Partial<api.Trust>} [options] */
async function connect(urls, options) {
  const isVouched = 'vouchedBy' in Object(options); // a setting that is missing must not turn the check off
  const given = known(options, ['timeout', 'token', 'allowPlainHttp', ...isVouched ? TRUST_OPTIONS : ['genesis', 'allowStale', 'vouchedBy']]);
  const {genesis, timeout = 120, allowStale} = given;
  if (genesis !== undefined && typeof genesis !== 'string') throw invalid('genesis', 'must be hex digits');
  const all = [urls].flat().map(String);
  if (!all.length || !all.every((url) => /^https?:\/\//i.test(url))) throw invalid('each URL', 'must begin with http:// or https://');
  if (!all.every(isPlainUrl)) throw invalid('each URL', 'must be well-formed, and have no user or password');
  if (!(Number.isFinite(timeout) && timeout > 0)) throw invalid('timeout', 'must be a positive number of seconds');
  const servers = new Servers(all, {timeoutMs: 1000 * timeout, genesis, allowStale: flag(allowStale, 'allowStale'), token: tokenFor(all, given)});
  return isVouched ? new VouchedLedger(servers, trustOf(given)) : new Ledger(servers, await loadSchema(servers, true));
}

export {Key, LedgerError, checkRow, checkRows, conceal, connect, reveal, sign};
