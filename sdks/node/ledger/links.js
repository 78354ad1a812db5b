// links.js: hands transactions to one server, and reports what it says about each, as the lines of POST /transactions.
//
// One response stays open for the answers, and later requests join it.  Those may overlap: each names the one before it, and the server
// judges them in that order, or skips them after a refusal.  So any number of calls needs only a few connections.
//
// A link makes one attempt: after a failure its owner closes it, and submits everything again through a new one.

/** @import * as api from '../ledger.js' */
/** @import {Servers} from './servers.js' */
/** @import {Exchange, Reply} from './transport.js' */
import {join} from './encoding.js';
import {refusal} from './errors.js';
import {mayPass} from './servers.js';
import {readLines} from './transport.js';

const OVERLAP_MAX = 4; // with the open response and a stream, these are a browser's six connections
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
 * @property {boolean} [repeated] The outcome is that of an earlier transaction with its reference.
 * @property {string} [original] That transaction, beside its preconfirmation.
 * @property {number} [sequence]
 * @property {number} [bundle]
 * @property {number} [included_height]
 * @property {api.Entry[] | null} [changes]
 * @property {boolean} [changes_truncated]
 * @property {number} [rejected_events]
 * @property {number} [event] */

/** @param {Line} line @returns {Pick<api.Sent, 'changes' | 'changesTruncated'>} */
export const changesOf = ({changes = null, changes_truncated: isTruncated}) => (isTruncated ? {changes, changesTruncated: true} : {changes});

/** @typedef {{line: (line: Line) => void, failure: (failure: unknown) => void}} Listener */

/** @typedef {object} Head
 * @property {string} join
 * @property {boolean} joined
 * @property {boolean} [skipped] Only a server that takes overlapping requests has it.
 * @property {string[]} [shared] The keys of the request that other clients use too.
 * @property {number} judged
 * @property {number} lines */

/** A request, and then perhaps the open response.
 * @typedef {object} Post
 * @property {api.Transaction[]} transactions
 * @property {Set<string>} ids Those whose last line has not come.  It can overtake the head.
 * @property {Post | null} joins
 * @property {Exchange} exchange
 * @property {Head | null} head
 * @property {(lines: Line[], shared: string[]) => void} onJudged */

/** Turns the ledger's refusal of a whole request into lines.  Any other answer is a failure of the path, and says nothing about them.
 * @param {api.Transaction[]} transactions @param {number} status @param {any} answer Null unless it is the ledger's.  @returns {Line[]} */
function refuseAll(transactions, status, answer) {
  const {code, message = `HTTP status ${status}`} = answer ?? {};
  if (!code || mayPass(status) || status < 400 || status === 404) throw new Error(message);
  return transactions.map(({id}) => ({id, state: 'refused', code, message}));
}

export class Link {
  #servers;
  #listener;
  #route;
  /** @type {Set<Post>} Those whose first lines have not come. */
  #underWay = new Set();
  /** @type {Post | null} */
  #open = null;
  #number = 0;
  #isClosed = false;

  /** @param {Servers} servers @param {Listener} listener */
  constructor(servers, listener) {
    this.#servers = servers;
    this.#listener = listener;
    this.url = servers.url;
    this.#route = `${this.url}/transactions?timeout=${Math.min(Math.ceil(servers.timeoutMs / 1000) + 1, SERVER_WAIT_MAX_S)}`;
  }

  get isIdle() {
    return !this.#underWay.size;
  }

  /** Whether the server would judge another request after those under way. */
  get mayOverlap() {
    if (this.#underWay.size >= OVERLAP_MAX || this.#open?.head?.skipped === undefined) return false;
    for (const {joins} of this.#underWay) if (joins !== this.#open) return false;
    return true;
  }

  close() {
    this.#isClosed = true;
    for (const post of [this.#open, ...this.#underWay]) post?.exchange.cut();
  }

  /** @param {api.Transaction[]} transactions @param {boolean} preconfirm Whether to ask for preconfirmations too.
   * @param {Post['onJudged']} onJudged Gets the lines that the server knows at once.  Later ones, and a failure, go to the listener. */
  async post(transactions, preconfirm, onJudged) {
    if (!this.isIdle && !this.mayOverlap) throw new Error('a request could have overtaken an earlier one');
    const joins = this.#open;
    let url = preconfirm ? `${this.#route}&preconfirm=true` : this.#route;
    if (joins?.head) url += `&join=${encodeURIComponent(joins.head.join)}`;
    if (joins?.head?.skipped !== undefined) url += `&number=${++this.#number}${this.isIdle ? '' : `&after=${this.#number - 1}`}`;
    const exchange = this.#servers.request(url, {body: join(transactions.map(({bytes}) => bytes))});
    /** @type {Post} */
    const post = {transactions, ids: new Set(transactions.map(({id}) => id)), joins, exchange, head: null, onJudged};
    const timer = setTimeout(exchange.cut, Math.min(this.#servers.attemptMs, ANSWERS_SILENT_MS), 'no answer came in time');
    this.#underWay.add(post);
    try {
      const reply = await exchange.reply;
      const answer = reply.status === 200 ? null : await this.#servers.readAnswer(reply);
      clearTimeout(timer);
      const {genesis} = this.#servers.identify(this.url, reply);
      if (reply.status === 200) await this.#read(post, reply);
      else this.#judged(post, refuseAll(transactions, reply.status, genesis ? answer : null));
    } catch (failure) {
      clearTimeout(timer);
      exchange.cut();
      if (this.#needs(post)) this.#listener.failure(failure);
    }
  }

  /** @param {Post} post */
  #needs(post) {
    return !this.#isClosed && (post === this.#open || this.#underWay.has(post));
  }

  /** A preconfirmation, or an outcome that a rollback could undo, counts only if the server has the current state.
   * @param {Post} post @param {Reply} reply */
  async #read(post, reply) {
    /** @type {Line[]} */
    const first = [];
    let isCurrent = false;
    for await (const texts of readLines(reply, post.exchange.cut, ANSWERS_SILENT_MS)) {
      for (const text of texts) {
        if (!this.#needs(post)) return post.exchange.cut();
        const line = JSON.parse(text), {type} = line;
        if (!post.head && type !== 'head') throw new Error(refusal(null).message);
        if (type === 'head' || type === 'state') isCurrent = this.#servers.note(Object.assign(line, {url: this.url}));
        if (type === 'state' && line.stale) throw new Error(`its state may be out of date (${line.stale})`); // it may have been replaced
        const head = post.head ??= /** @type {Head} */ (line);
        if (!type && line.state) {
          const believed = isCurrent || !UNSETTLED.includes(line.state) ? line : {id: line.id, state: 'pending'};
          if (post === this.#open) this.#report(believed);
          else first.push(believed);
        }
        if (post !== this.#open && (type === 'end' || (!head.joined && first.length >= head.lines))) this.#settle(post, head, first);
        if (type === 'end') return post === this.#open ? this.#replaceOpen(null) : undefined;
      }
    }
    throw new Error('the response was cut off');
  }

  /** @param {Post} post @param {Head} head @param {Line[]} first */
  #settle(post, head, first) {
    const {transactions, ids, joins} = post;
    for (const line of first) line.id ??= transactions[Number(line.index)]?.id;
    for (const {id} of transactions.slice(head.judged)) first.push({id, state: 'refused', code: 'SKIPPED'});
    for (const {id, waits} of first) if (!waits) ids.delete(id);
    if (!head.joined) this.#replaceOpen(post);
    else if (joins && joins === this.#open) for (const id of ids) joins.ids.add(id);
    else for (const id of ids) first.push({id, state: 'lost'});
    this.#judged(post, first);
  }

  /** @param {Post} post @param {Line[]} first */
  #judged(post, first) {
    this.#underWay.delete(post);
    post.joins = null; // or each open response would keep all earlier ones in memory
    if (!this.#isClosed) post.onJudged(first, post.head?.shared ?? []);
  }

  /** @param {Line} line */
  #report(line) {
    if (!line.waits) {
      this.#open?.ids.delete(line.id);
      for (const {ids} of this.#underWay) ids.delete(line.id);
    }
    this.#listener.line(line);
  }

  /** Another server may have the same URL now, and know nothing of the earlier transactions.  @param {Post | null} post */
  #replaceOpen(post) {
    const old = this.#open;
    this.#open = post;
    if (post) old?.exchange.cut();
    for (const id of old?.ids ?? []) this.#listener.line({id, state: 'lost'});
  }
}
