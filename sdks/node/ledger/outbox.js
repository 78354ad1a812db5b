// outbox.js: carries the calls of `send` and `submit` to their answers.
//
// A call is in one of two places: in the queue, or in flight at the server of the current link.  One loop takes calls from the queue
// into one request at a time, so each key's transactions reach the pool in order.  When a server fails, everything in flight returns to
// the queue, and goes to the next server in the order of its nonces.  That matters because a nonce 64 below the highest is dead.
//
// Events count once, because of one rule: a call is in doubt once its bytes have left, unless the sequencer answers that very request with
// a refusal.  It is then signed again only after a server has said "never".  A standby's refusal is not enough, because a proxy may have
// tried the sequencer first.  A stored transaction is always in doubt, and has no key to sign with.
//
// A preconfirmation answers the caller, but does not end the call.  That goes on like a stored transaction until it is on Celestia.  So if
// the promise is not kept, the same bytes are submitted again, before the key's later ones, and the events are never signed again.

/** @import * as api from '../ledger.js' */
/** @import {Author, Authors} from './authors.js' */
/** @import {Line} from './links.js' */
/** @import {Preconfirmations} from './preconfirmations.js' */
/** @import {Servers} from './servers.js' */
import {PROMISED_LIFETIME_MS} from './authors.js';
import {LedgerError} from './errors.js';
import {Link} from './links.js';
import {describe, nextTurn, pauseMs} from './servers.js';

const REQUEST_CALLS_MAX = 1024;
const REQUEST_BYTES_MAX = 512 << 10;
const REQUEST_EVERY_MS = 20; // a request costs as much CPU time as twenty signatures; a call that wants a preconfirmation does not wait for that
const NONCE_REQUESTS_MAX = 32;
const QUICK_CONFLICTS_MAX = 16;
const SWEEP_MS = 100;
const SIGNED_OVERHEAD = 120;
const CONFLICTS = ['NONCE_USED', 'NONCE_TAKEN', 'EXPIRED'];
const SHORTAGES = ['POOL_FULL', 'AUTHOR_FULL', 'NONCE_FAR'];
const SERVER_TROUBLES = ['NO_AUTHORITY', 'HALTED', 'UNAVAILABLE'];

/** How fast one key's calls go out.
 * @typedef {object} Lane
 * @property {Author} author
 * @property {number} calls How many have no answer yet.
 * @property {number} window How many may be in one request.  A refusal wastes the rest, and so halves it.
 * @property {number} restsUntil
 * @property {number | null} refusedSince
 * @property {number} acceptedAt Calls do not time out in the queue while earlier ones get through.
 * @property {number} submittedNonce That of the last call of `submit`.
 * @property {Line | null} refusal The last one, unless a transaction was accepted since. */

/** @typedef {object} Call
 * @property {number} order
 * @property {Lane} lane
 * @property {{key: api.Key, frames: Uint8Array[]} | null} unsigned Only `send` has it, until it is preconfirmed.
 * @property {api.Transaction | null} transaction
 * @property {number} nonce
 * @property {number} generation Its author's, when it was signed.
 * @property {boolean} inDoubt
 * @property {boolean} wasAccepted
 * @property {number} since When its timeout began.
 * @property {number} unknowns How often a server could not tell its outcome.
 * @property {Line | null} lastLine With its outcome on Celestia, or "never".
 * @property {Deferred} answer That from Celestia.
 * @property {Deferred | null} early The preconfirmation or else `answer`, if a caller has asked for it.
 * @property {Promise<void> | null} checking Of a preconfirmation.  If that came first, it is the early answer.
 * @property {boolean} wasAnsweredEarly Its callers have the transaction, and will not learn of a refusal. */

/** @typedef {{promise: Promise<api.Sent>, resolve: (sent: api.Sent) => void, reject: (failure: unknown) => void}} Deferred */

function deferred() {
  const parts = /** @type {Deferred} */ ({});
  parts.promise = new Promise((resolve, reject) => {
    parts.resolve = resolve;
    parts.reject = reject;
  });
  return parts;
}

/** @param {Call} call */
const wantsPreconfirmation = ({early, wasAnsweredEarly}) => early !== null && !wasAnsweredEarly;

/** @param {Call} call */
const needsSignature = ({transaction, inDoubt, generation, lane}) => !transaction || (!inDoubt && generation !== lane.author.generation);

/** @param {Call} call */
function doubt(call) {
  call.inDoubt = true;
  call.lane.author.keep(call.nonce);
}

/** @param {Call} call */
const sizeOf = ({transaction, unsigned}) => transaction?.bytes.length ?? (unsigned?.frames ?? []).reduce((sum, {length}) => sum + length, SIGNED_OVERHEAD);

/** Waiting does not help against it within a call's timeout.  @param {Line} line */
const isDailyCost = ({message}) => message?.includes('--daily-cost') ?? false;

/** @param {Line} line */
const troubleOf = ({message = 'it cannot report an outcome now'}) => new Error(message);

/** In the order of the calls, except that each key's signed transactions come first among its own, by nonce.  @param {Call[]} calls */
function inSendingOrder(calls) {
  const rank = (/** @type {Call} */ call) => (needsSignature(call) ? Number.MAX_VALUE : call.nonce);
  /** @type {Map<Lane, Call[]>} */
  const lanes = new Map(calls.map(({lane}) => [lane, []]));
  calls.sort((a, b) => a.order - b.order);
  for (const call of calls) lanes.get(call.lane)?.push(call);
  for (const own of lanes.values()) own.sort((a, b) => rank(a) - rank(b)).reverse();
  return calls.flatMap(({lane}) => lanes.get(lane)?.pop() ?? []);
}

export class Outbox {
  #servers;
  #authors;
  #preconfirmations;
  /** @type {Set<Call>} All that have no answer. */
  #calls = new Set();
  /** @type {Call[]} It may still hold calls that have ended. */
  #queue = [];
  #isSorted = true;
  /** @type {Map<string, Call>} By ID. */
  #inFlight = new Map();
  /** @type {Set<Call>} Those of the request that is being made. */
  #posting = new Set();
  /** @type {Map<string, Call>} Stored and preconfirmed transactions by ID.  Further calls of `submit` share their answers. */
  #submitted = new Map();
  /** @type {Map<Author, Lane>} */
  #lanes = new Map();
  /** @type {Link | null} */
  #link = null;
  /** @type {{since: number, reasons: Map<string, string>} | null} Since the last request that went well. */
  #trouble = null;
  /** After a trouble. */
  #nextRequestAt = 0;
  /** Calls are gathered until then, unless one in the queue is hurried because it wants a preconfirmation. */
  #gatherUntil = 0;
  #isHurried = false;
  /** Ends the pause before a request. */
  #wake = () => {};
  #nextOrder = 0;
  #isRunning = false;
  /** @type {ReturnType<typeof setInterval> | undefined} */
  #sweeper;

  /** @param {Servers} servers @param {Authors} authors @param {Preconfirmations} preconfirmations */
  constructor(servers, authors, preconfirmations) {
    this.#servers = servers;
    this.#authors = authors;
    this.#preconfirmations = preconfirmations;
  }

  /** @param {Author} author @param {api.Key} key @param {Uint8Array[]} frames @param {boolean} early */
  send(author, key, frames, early) {
    return this.#answerOf(this.#add(this.#laneOf(author), {key, frames}, null, 0), early);
  }

  /** @param {Author} author @param {api.Transaction} transaction @param {number} nonce @param {boolean} early */
  submit(author, transaction, nonce, early) {
    let call = this.#submitted.get(transaction.id);
    if (call && early && !call.early && this.#inFlight.has(transaction.id)) this.#requeue(call); // its request did not ask for that
    if (call) return this.#answerOf(call, early);
    const lane = this.#laneOf(author);
    if (nonce < lane.submittedNonce) this.#isSorted = false;
    lane.submittedNonce = nonce;
    author.keep(nonce);
    call = this.#add(lane, null, transaction, nonce);
    this.#submitted.set(transaction.id, call);
    return this.#answerOf(call, early);
  }

  /** Undefined unless a call has this transaction.  It gives null if that call ends without an answer.  @param {string} id */
  lastLineOf(id) {
    const call = this.#submitted.get(id);
    return call?.answer.promise.catch(() => {}).then(() => call.lastLine);
  }

  /** @param {Call} call @param {boolean} early */
  #answerOf(call, early) {
    if (!early) return call.answer.promise;
    if (!call.early) {
      call.early = deferred();
      call.answer.promise.finally(() => call.checking).then(call.early.resolve, call.early.reject);
      this.#preconfirmations.expect();
      this.#hurry();
    }
    return call.early.promise;
  }

  /** @param {Author} author */
  #laneOf(author) {
    const lane = this.#lanes.get(author) ??
      {author, calls: 0, window: REQUEST_CALLS_MAX, restsUntil: 0, refusedSince: null, acceptedAt: 0, submittedNonce: 0, refusal: null};
    this.#lanes.set(author, lane);
    return lane;
  }

  /** @param {Lane} lane @param {Call['unsigned']} unsigned @param {Call['transaction']} transaction @param {number} nonce @returns {Call} */
  #add(lane, unsigned, transaction, nonce) {
    const call = {
      order: this.#nextOrder++, lane, unsigned, transaction, nonce, generation: 0, inDoubt: !unsigned, wasAccepted: false,
      since: performance.now(), unknowns: 0, lastLine: null, answer: deferred(), early: null, checking: null, wasAnsweredEarly: false,
    };
    lane.calls++;
    this.#calls.add(call);
    this.#queue.push(call);
    this.#sweeper ??= setInterval(() => this.#sweep(), SWEEP_MS);
    this.#start();
    return call;
  }

  // ---- requests ----

  #start() {
    if (this.#isRunning || !this.#queue.length) return;
    this.#isRunning = true;
    this.#run();
  }

  #hurry() {
    this.#isHurried = true;
    this.#wake();
  }

  /** Calls of the same turn share a request in any case. */
  async #pause() {
    await nextTurn();
    for (;;) {
      const leftMs = Math.max(this.#nextRequestAt, this.#isHurried ? 0 : this.#gatherUntil) - performance.now();
      if (leftMs <= 1) return;
      await new Promise((resolve) => {
        const timer = setTimeout(resolve, leftMs);
        this.#wake = () => resolve(clearTimeout(timer));
      });
    }
  }

  /** The sweeper starts it again for lanes that rest. */
  async #run() {
    for (;;) {
      await this.#pause();
      this.#gatherUntil = performance.now() + REQUEST_EVERY_MS;
      const calls = this.#take();
      this.#isHurried &&= this.#queue.some(wantsPreconfirmation);
      if (!calls.length) break;
      this.#posting = new Set(calls);
      await this.#post(calls);
      for (const call of this.#posting) this.#requeue(call); // those that were not sent
      this.#posting.clear();
      if (!this.#queue.length) break;
    }
    this.#isRunning = false;
  }

  /** Takes the calls for the next request out of the queue. */
  #take() {
    if (!this.#isSorted) this.#queue = inSendingOrder(this.#queue.filter((call) => this.#calls.has(call)));
    this.#isSorted = true;
    const now = performance.now();
    /** @type {Map<Lane, number>} */
    const room = new Map();
    const taken = [], passed = [];
    let bytes = 0, nonceRequests = 0, end = 0;
    for (; end < this.#queue.length && taken.length < REQUEST_CALLS_MAX; end++) {
      const call = this.#queue[end], {lane} = call;
      if (!this.#calls.has(call) || this.#endIfOverdue(call, now)) continue;
      const left = room.get(lane) ?? (lane.restsUntil > now ? 0 : lane.window);
      if (!left) {
        passed.push(call);
        continue;
      }
      bytes += sizeOf(call);
      if (needsSignature(call) && !room.has(lane) && lane.author.askedAt === -Infinity) nonceRequests++;
      if (taken.length && (bytes > REQUEST_BYTES_MAX || nonceRequests > NONCE_REQUESTS_MAX)) break;
      room.set(lane, left - 1);
      taken.push(call);
    }
    this.#queue = passed.concat(this.#queue.slice(end));
    return taken;
  }

  /** @param {Call[]} calls */
  async #post(calls) {
    const since = Math.min(...calls.map((call) => this.#startOf(call)));
    const earlierLink = this.#link;
    try {
      if (!this.#link) await this.#servers.findSequencer(since);
      await this.#sign(calls, since);
    } catch (failure) {
      return this.#handleSilence(calls, /** @type {LedgerError} */ (failure));
    }
    if (earlierLink !== this.#link || !this.#isSorted) return; // older transactions have come back, and must go first
    const link = this.#link ??= this.#openLink();
    const signed = calls.filter((call) => this.#calls.has(call));
    if (!signed.length) return;
    const transactions = signed.flatMap(({transaction}) => transaction ?? []);
    signed.forEach((call, i) => this.#inFlight.set(transactions[i].id, call));
    try {
      const lines = await link.post(transactions, signed.some(wantsPreconfirmation));
      if (link === this.#link) this.#handleFirstLines(signed, lines);
    } catch (failure) {
      this.#leave(link, failure);
    }
  }

  /** @param {Call[]} calls @param {number} since */
  async #sign(calls, since) {
    const unsigned = calls.filter(needsSignature);
    const authors = [...new Set(unsigned.map(({lane}) => lane.author))];
    await Promise.all(authors.filter(({askedAt}) => askedAt === -Infinity).map((author) => this.#authors.ask(author, since)));
    await Promise.all(unsigned.map(async (call) => {
      const {author} = call.lane;
      if (call.inDoubt || !call.unsigned) throw new Error('a transaction that may have been accepted was about to be signed again');
      const lifetimeMs = Math.max(this.#servers.timeoutMs, call.early ? PROMISED_LIFETIME_MS : 0);
      const sealed = this.#authors.sign(author, call.unsigned.key, call.unsigned.frames, lifetimeMs);
      call.nonce = author.nonce;
      call.generation = author.generation;
      call.transaction = await sealed.catch((failure) => {
        this.#end(call).reject(failure);
        return null;
      });
    }));
  }

  #openLink() {
    /** @type {Link} */
    const link = new Link(this.#servers, {
      line: (line) => {
        const call = link === this.#link && this.#inFlight.get(line.id);
        if (!call) return;
        doubt(call);
        if (this.#isServerTrouble(call, line)) this.#leave(link, troubleOf(line));
        else this.#handleLine(call, line);
      },
      failure: (failure) => this.#leave(link, failure),
    });
    return link;
  }

  /** No server has answered a question that comes before a submission.  @param {Call[]} calls @param {LedgerError} failure */
  #handleSilence(calls, failure) {
    this.#trouble?.reasons.clear(); // its message has the reason of each URL
    this.#noteTrouble('', failure.message.replace(/^UNAVAILABLE: /, ''));
    if (failure.code === 'UNAVAILABLE') return; // each call has its own timeout
    for (const call of calls) this.#end(call).reject(call.inDoubt ? this.#unknown(call, failure.message) : failure);
  }

  /** @param {string} url @param {string} reason */
  #noteTrouble(url, reason) {
    const isFirst = !this.#trouble;
    this.#trouble ??= {since: performance.now(), reasons: new Map()};
    this.#trouble.reasons.set(url, reason);
    if (!isFirst) this.#nextRequestAt = performance.now() + pauseMs(performance.now() - this.#trouble.since);
  }

  /** @param {Link} link @param {any} failure */
  #leave(link, failure) {
    if (link !== this.#link) return;
    this.#link = null;
    link.close();
    this.#servers.leave(link.url);
    this.#noteTrouble(link.url, describe(link.url, failure));
    for (const lane of this.#lanes.values()) lane.refusal = null;
    for (const call of this.#inFlight.values()) {
      doubt(call);
      this.#requeue(call);
    }
  }

  /** @param {Call} call */
  #requeue(call) {
    this.#land(call);
    if (!this.#calls.has(call)) return;
    this.#queue.push(call);
    this.#isSorted = false;
    if (wantsPreconfirmation(call)) this.#hurry();
    this.#start();
  }

  /** @param {Call} call */
  #land(call) {
    this.#posting.delete(call);
    if (call.transaction) this.#inFlight.delete(call.transaction.id);
  }

  // ---- answers ----

  /** @param {Call[]} calls @param {Line[]} lines */
  #handleFirstLines(calls, lines) {
    const link = this.#link, now = performance.now();
    /** @type {Map<string, Line[]>} */
    const linesById = new Map(lines.map(({id}) => [id, []]));
    for (const line of lines) linesById.get(line.id)?.push(line);
    const conflicts = new Map(calls.map(({lane}) => [lane, lane.author.conflicts]));
    /** @type {Set<Lane>} */
    const refused = new Set();
    /** @type {Line | undefined} */
    let trouble;
    for (const call of calls.filter((each) => this.#posting.delete(each))) {
      const own = linesById.get(call.transaction?.id ?? '') ?? [];
      if (own.length && ['refused', 'never', 'unknown'].includes(own[0].state)) refused.add(call.lane);
      else this.#noteAcceptance(call, now);
      for (const line of own) {
        if (!this.#inFlight.has(line.id)) break;
        if (this.#isServerTrouble(call, line)) {
          trouble = line;
          doubt(call);
          this.#requeue(call);
        } else {
          this.#handleLine(call, line);
        }
      }
    }
    for (const [lane, before] of conflicts) {
      if (lane.author.conflicts > before) continue; // against another process, a full request is the quickest way
      lane.window = refused.has(lane) ? Math.ceil(lane.window / 2) : Math.min(2 * lane.window, REQUEST_CALLS_MAX);
      if (refused.has(lane)) continue;
      lane.refusedSince = lane.refusal = null;
      lane.author.conflicts = 0;
    }
    if (trouble && link) this.#leave(link, troubleOf(trouble));
  }

  /** @param {Call} call @param {number} now */
  #noteAcceptance(call, now) {
    doubt(call);
    if (call.wasAccepted) return;
    call.wasAccepted = true;
    call.since = call.lane.acceptedAt = now;
  }

  /** Whether the line says more about the server than about the transaction.  @param {Call} call @param {Line} line */
  #isServerTrouble(call, {state, code = ''}) {
    if (state === 'unknown') return call.inDoubt && call.unknowns++ < this.#servers.urls.length - 1;
    return state === 'refused' ? SERVER_TROUBLES.includes(code) : !['preconfirmed', 'included', 'final', 'never', 'lost'].includes(state);
  }

  /** @param {Call} call @param {Line} line */
  #handleLine(call, line) {
    const {id, state, code = 'MALFORMED', message = ''} = line;
    if (state === 'preconfirmed') {
      call.checking = this.#handlePreconfirmation(call, line);
    } else if (state === 'included' || state === 'final') {
      this.#trouble = null;
      call.lastLine = line;
      if (line.rejected_events === 0) this.#end(call).resolve({id, sequence: Number(line.sequence), state: 'included'});
      else this.#end(call).reject(new LedgerError(code, message, {id, event: line.event, outcome: 'rejected', state: 'included'}));
    } else if (state === 'lost') {
      this.#requeue(call);
    } else if (state === 'refused') {
      this.#handleRefusal(call, line);
    } else if (state === 'unknown' && call.inDoubt) {
      this.#end(call).reject(this.#unknown(call, message));
    } else if (call.unsigned) {
      this.#signAgain(call, line);
    } else {
      call.lane.author.countAgain();
      call.lastLine = line;
      this.#end(call).reject(new LedgerError('NEVER', `transaction ${id} has had no effect, and never can (${code}: ${message})`, {id, outcome: 'never'}));
    }
  }

  /** The call may end, or be signed again, while its preconfirmation is checked.  @param {Call} call @param {Line} line */
  async #handlePreconfirmation(call, line) {
    const {early, transaction} = call;
    if (!early || !transaction || call.wasAnsweredEarly) return;
    const answer = await this.#preconfirmations.answerOf(line, transaction).catch((failure) => {
      if (failure.code !== 'BAD_PRECONFIRMATION') return null; // it could not be checked
      return new LedgerError(failure.code, failure.message.replace(/^\w+: /, ''), {id: transaction.id, outcome: 'unknown', transaction});
    });
    if (!answer || call.transaction !== transaction) return;
    call.wasAnsweredEarly = true;
    call.unsigned = null; // the caller gets these bytes
    if (this.#calls.has(call)) this.#submitted.set(transaction.id, call);
    if (answer.preconfirmation) this.#servers.notePromise(answer.preconfirmation);
    if (answer instanceof LedgerError) early.reject(answer);
    else early.resolve(answer);
  }

  /** @param {Call} call @param {Line} line */
  #handleRefusal(call, line) {
    const {lane} = call, {code = 'MALFORMED'} = line;
    if (code === 'SKIPPED') return this.#requeue(call);
    lane.refusal = line;
    if (!call.inDoubt && CONFLICTS.includes(code)) return this.#signAgain(call, line);
    if (line.waits) return;
    if (code === 'NONCE_FAR' && ![...this.#inFlight.values()].some((other) => other.lane === lane && other.nonce < call.nonce)) {
      lane.author.kept = 0; // it has counted transactions that were never accepted
      lane.author.countAgain();
    }
    const mayPass = call.inDoubt ? code !== 'MALFORMED' : SHORTAGES.includes(code) && !isDailyCost(line);
    if (!(call.unsigned || call.wasAnsweredEarly) || !mayPass) return this.#end(call).reject(this.#refused(call, line));
    this.#rest(lane);
    this.#requeue(call);
  }

  /** Its bytes can have no effect.  Later calls that were not accepted get new nonces too, and so stay behind it.
   * @param {Call} call @param {Line} line */
  #signAgain(call, line) {
    const {lane} = call, {author} = lane;
    lane.refusal = line;
    if (call.generation === author.generation) {
      author.keep(call.nonce);
      author.countAgain();
      if (++author.conflicts > QUICK_CONFLICTS_MAX) this.#rest(lane);
    }
    this.#requeue(call);
    call.transaction = null;
    call.inDoubt = false;
  }

  /** @param {Lane} lane */
  #rest(lane) {
    const now = performance.now();
    lane.refusedSince ??= now;
    lane.restsUntil = now + pauseMs(now - lane.refusedSince);
  }

  // ---- the end of a call ----

  /** @param {Call} call */
  #end(call) {
    this.#land(call);
    if (!this.#calls.delete(call)) return call.answer;
    if (!call.unsigned && call.transaction) this.#submitted.delete(call.transaction.id);
    if (--call.lane.calls === 0) this.#lanes.delete(call.lane.author);
    return call.answer;
  }

  /** @param {Call} call @param {Line} line */
  #refused({transaction}, {code = 'MALFORMED', message = ''}) {
    return new LedgerError(code, message, {outcome: 'refused', ...(transaction && {id: transaction.id, transaction})});
  }

  /** @param {Call} call @param {string} reason */
  #unknown({transaction}, reason) {
    const message = `transaction ${transaction?.id} may be in the log, or get there later (${reason}); submit it again to learn its outcome`;
    return new LedgerError('OUTCOME_UNKNOWN', message, {id: transaction?.id, outcome: 'unknown', transaction: transaction ?? undefined});
  }

  /** @param {Call} call */
  #startOf({since, wasAccepted, lane}) {
    return wasAccepted ? since : Math.max(since, lane.acceptedAt);
  }

  /** @param {Call} call @param {number} now */
  #endIfOverdue(call, now) {
    if (now - this.#startOf(call) < this.#servers.timeoutMs) return false;
    const {refusal} = call.lane;
    const reason = [...(this.#trouble?.reasons.values() ?? [])].join('; ');
    const refusalText = refusal && `${refusal.code}: ${refusal.message}`;
    if (call.inDoubt) this.#end(call).reject(this.#unknown(call, refusalText || reason || 'no outcome came in time'));
    else if (refusal) this.#end(call).reject(this.#refused(call, refusal));
    else this.#end(call).reject(new LedgerError('UNAVAILABLE', reason || 'it was not submitted in time'));
    return true;
  }

  /** Ends the calls that are overdue.  Without calls it closes everything, so that Node can exit. */
  #sweep() {
    const now = performance.now();
    for (const call of this.#calls) {
      if (!this.#posting.has(call)) this.#endIfOverdue(call, now);
    }
    this.#start();
    if (this.#calls.size || this.#isRunning) return;
    clearInterval(this.#sweeper);
    this.#link?.close();
    this.#sweeper = undefined;
    this.#link = this.#trouble = null;
  }
}
