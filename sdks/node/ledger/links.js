// links.js: hands transactions to one server, and reports what it says about each, as the lines of POST /transactions.
//
// `post` returns the lines that the server knows at once.  Later ones go to the listener.  A link makes one attempt: after a failure its
// owner closes it, and submits everything again through a new one.

/** @import * as api from '../ledger.js' */
/** @import {Body} from './posting.js' */
/** @import {Servers} from './servers.js' */
import {join} from './encoding.js';
import {refusal} from './errors.js';
import {post} from './posting.js';
import {mayPass, nextTurn, readAnswer, readLines} from './servers.js';

const ANSWERS_SILENT_MS = 12000; // the response begins at once, and has a line every 5 seconds
const SERVER_WAIT_MAX_S = 3600;
const UNSETTLED = ['preconfirmed', 'included'];

/** @typedef {object} Line
 * @property {string} id
 * @property {'preconfirmed' | 'included' | 'final' | 'never' | 'unknown' | 'pending' | 'refused' | 'lost'} state `lost`: this link will not report on it.
 * @property {string} [code]
 * @property {string} [message]
 * @property {boolean} [waits] Another line will follow.
 * @property {number} [index]
 * @property {api.Preconfirmation} [preconfirmation] Not checked yet.
 * @property {number} [sequence]
 * @property {number} [bundle]
 * @property {number} [included_height]
 * @property {number} [rejected_events]
 * @property {number} [event] */

/** @typedef {{line: (line: Line) => void, failure: (failure: unknown) => void}} Listener */

/** Turns the ledger's refusal of a whole request into lines.  Any other answer is a failure of the path, and says nothing about them.
 * @param {api.Transaction[]} transactions @param {number} status @param {any} answer Null unless it is the ledger's.  @returns {Line[]} */
function refuseAll(transactions, status, answer) {
  const {code, message = `HTTP status ${status}`} = answer ?? {};
  if (!code || mayPass(status) || status < 400 || status === 404) throw new Error(message);
  return transactions.map(({id}) => ({id, state: 'refused', code, message}));
}

/** One response stays open for the answers, and later requests join it.  So any number of calls needs two connections. */
export class Link {
  #servers;
  #listener;
  /** @type {Set<AbortController>} */
  #connections = new Set();
  /** @type {{token: string, connection: AbortController, ids: Set<string>} | null} With the IDs whose last line it owes. */
  #open = null;
  /** @type {Set<string>} The IDs of the request under way.  A last line can overtake its head. */
  #posted = new Set();

  /** @param {Servers} servers @param {Listener} listener */
  constructor(servers, listener) {
    this.#servers = servers;
    this.#listener = listener;
    this.url = servers.url;
  }

  close() {
    this.#open = null;
    for (const connection of this.#connections) connection.abort();
  }

  /** @param {api.Transaction[]} transactions @param {boolean} preconfirm Whether to ask for preconfirmations too.  @returns {Promise<Line[]>} */
  async post(transactions, preconfirm) {
    const connection = new AbortController(), joined = this.#open;
    const timer = setTimeout(() => connection.abort(), Math.min(this.#servers.attemptMs, ANSWERS_SILENT_MS));
    const timeout = String(Math.min(Math.ceil(this.#servers.timeoutMs / 1000) + 1, SERVER_WAIT_MAX_S));
    const query = new URLSearchParams({timeout, ...(preconfirm && {preconfirm: 'true'}), ...(joined && {join: joined.token})});
    const body = join(transactions.map(({bytes}) => bytes));
    this.#posted = new Set(transactions.map(({id}) => id));
    this.#connections.add(connection);
    try {
      const response = await post(`${this.url}/transactions?${query}`, body, connection.signal, preconfirm);
      const answer = response.status === 200 ? null : await readAnswer(response);
      const {genesis} = this.#servers.identify(this.url, response);
      if (response.status !== 200 || !response.body) return refuseAll(transactions, response.status, genesis ? answer : null);
      return await this.#readFirstLines(transactions, this.#lines(response.body, connection), connection, joined);
    } finally {
      clearTimeout(timer);
      if (this.#open?.connection !== connection) {
        connection.abort();
        this.#connections.delete(connection);
      }
    }
  }

  /** A preconfirmation, or an outcome that a rollback could undo, counts only if the server has the current state.
   * @param {Body} body @param {AbortController} connection @returns {AsyncGenerator<any, void>} */
  async* #lines(body, connection) {
    let isCurrent = false, hasEnded = false;
    for await (const texts of readLines(body, () => connection.abort(), ANSWERS_SILENT_MS)) {
      for (const text of texts) {
        const line = JSON.parse(text);
        if (line.type === 'head' || line.type === 'state') isCurrent = this.#servers.note({...line, url: this.url});
        if (line.type === 'state' && line.stale) throw new Error(`its state may be out of date (${line.stale})`); // it may have been replaced
        hasEnded ||= line.type === 'end';
        if (line.type === 'head' || (!line.type && line.state)) yield isCurrent || !UNSETTLED.includes(line.state) ? line : {id: line.id, state: 'pending'};
      }
    }
    if (!hasEnded) throw new Error('the response was cut off');
  }

  /** @param {api.Transaction[]} transactions @param {AsyncGenerator<any, void>} lines @param {AbortController} connection
   * @param {{ids: Set<string>} | null} joined */
  async #readFirstLines(transactions, lines, connection, joined) {
    const {value: head} = await lines.next();
    if (head?.type !== 'head') throw new Error(refusal(null).message);
    /** @type {Line[]} */
    const first = transactions.slice(head.judged).map(({id}) => ({id, state: 'refused', code: 'SKIPPED'}));
    for (let left = head.joined ? Infinity : head.lines; left > 0; left--) {
      const {value: line} = await lines.next();
      if (!line) break;
      first.push({...line, id: line.id ?? transactions[line.index]?.id});
    }
    for (const {id, waits} of first) if (!waits) this.#posted.delete(id);
    if (!head.joined) {
      this.#closeOpen();
      this.#open = {token: head.join, connection, ids: this.#posted};
      this.#listen(lines, this.#open);
    } else if (joined && joined === this.#open) {
      for (const id of this.#posted) joined.ids.add(id);
    } else {
      for (const id of this.#posted) first.push({id, state: 'lost'});
    }
    return first;
  }

  /** Another server may have the same URL now, and know nothing of the earlier transactions. */
  #closeOpen() {
    const open = this.#open;
    if (!open) return;
    this.#open = null;
    open.connection.abort();
    this.#connections.delete(open.connection);
    for (const id of open.ids) this.#listener.line({id, state: 'lost'});
  }

  /** @param {AsyncGenerator<any, void>} lines @param {{ids: Set<string>}} open */
  async #listen(lines, open) {
    await nextTurn(); // the caller of `post` gets its lines first
    try {
      for await (const line of lines) {
        if (this.#open !== open) return;
        if (!line.waits) {
          open.ids.delete(line.id);
          this.#posted.delete(line.id);
        }
        this.#listener.line(line);
      }
      if (this.#open === open) this.#closeOpen();
    } catch (failure) {
      if (this.#open === open) this.#listener.failure(failure);
    }
  }
}
