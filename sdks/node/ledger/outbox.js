// outbox.js: carries the calls of `send` and `submit` to their answers.
//
// A call is in one of two places: in the queue, or in flight at the server of the current link.  One loop takes calls from the queue,
// signs them and posts them, so each key's transactions reach the pool in order.  Requests overlap until a call comes back to the queue.
// Then those under way must end first, and the queue is sorted.  When a server fails, everything in flight comes back, and goes to the
// next server in the order of its nonces.  That matters because a nonce 64 below the highest is dead.
//
// Events count once, because of one rule: a call is in doubt once its bytes have left, whatever a server answers, since a proxy may have
// passed them on twice.  It is then signed again only after a server has said "never", or if it has a reference, which the log counts
// once.  A stored transaction is always in doubt, and has no key to sign with.
//
// A preconfirmation answers the caller, but does not end the call.  That goes on like a stored transaction until it is on Celestia.  So if
// the promise is not kept, the same bytes are submitted again, before the key's later ones, and the events are never signed again.

/** @import * as api from '../ledger.js' */
/** @import {Author, Authors, Draft} from './authors.js' */
/** @import {Line} from './links.js' */
/** @import {Preconfirmations} from './preconfirmations.js' */
/** @import {Servers} from './servers.js' */
import {PROMISED_LIFETIME_MS} from './authors.js';
import {LedgerError} from './errors.js';
import {Link, changesOf} from './links.js';
import {REFERENCE_FRAME_BYTES} from './references.js';
import {describe, nextTurn, pauseMs} from './servers.js';

const REQUEST_CALLS_MAX = 1024;
const REQUEST_BYTES_MAX = 512 << 10;
const REQUEST_EVERY_MS = 20; // a request costs the servers a sync; a call that wants a preconfirmation does not wait for that
const NONCE_REQUESTS_MAX = 32;
const QUICK_SIGNATURES_MAX = 4; // of one call; further ones follow pauses
const CROWDED_PAUSE_MS = 1000;
const SWEEP_MS = 100;
const SIGNED_OVERHEAD = 120 + REFERENCE_FRAME_BYTES;
const ANSWERS = ['preconfirmed', 'included', 'final', 'never', 'lost'];
const REFUSALS = ['refused', 'never', 'unknown'];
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
 * @property {Draft | null} draft Only `send` has it, until it is preconfirmed.
 * @property {api.Transaction | null} transaction
 * @property {number} nonce
 * @property {number} signatures How many it has had.
 * @property {number} generation Its author's, when it was signed.
 * @property {boolean} isSpent Its bytes are of no more use.
 * @property {boolean} inDoubt
 * @property {boolean} mayBeAccepted It is stored, or an attempt has ended without the ledger's refusal.
 * @property {boolean} wasAccepted
 * @property {number} since When its timeout began.
 * @property {number} unknowns How often a server could not tell its outcome.
 * @property {Line | null} lastLine With its outcome on Celestia, or "never".
 * @property {Deferred} answer That from Celestia.
 * @property {Deferred | null} early The preconfirmation or else `answer`, if a caller has asked for it.
 * @property {Promise<void> | null} checking Of a preconfirmation.  If that came first, it is the early answer.
 * @property {boolean} wasAnsweredEarly Its callers have the transaction, and will not learn of a refusal. */

/** @typedef {PromiseWithResolvers<api.Sent>} Deferred */

/** @param {Call} call */
const wantsPreconfirmation = ({early, wasAnsweredEarly}) => early !== null && !wasAnsweredEarly;

/** @param {Call} call */
const hasReference = ({draft}) => draft?.reference !== undefined;

/** @param {Call} call */
const maySign = (call) => call.draft !== null && (!call.inDoubt || hasReference(call));

/** @param {Call} call */
const needsSignature = (call) => call.isSpent || (call.generation !== call.lane.author.generation && !call.wasAccepted && maySign(call));

/** Its nonce must not be handed out again.  @param {Call} call */
function assumeAccepted(call) {
  call.mayBeAccepted = true;
  call.lane.author.keep(call.nonce);
}

/** @param {Call} call */
const sizeOf = ({transaction, draft}) => transaction?.bytes.length ?? (draft?.frames ?? []).reduce((sum, {length}) => sum + length, SIGNED_OVERHEAD);

/** The server is well, and has the transaction, but cannot keep another waiting.  @param {Line} line */
const isCrowded = ({state, code}) => state === 'pending' && code === 'TOO_MANY_WAITING';

/** Waiting does not help against it within a call's timeout.  @param {Line} line */
const isDailyCost = ({message}) => message?.includes('--daily-cost') ?? false;

/** @param {Line} line */
const troubleOf = ({message = 'it cannot report an outcome now'}) => new Error(message);

/** In the order of the calls, except that each key's signed transactions come first among its own, by nonce.  @param {Call[]} calls */
function inSendingOrder(calls) {
  const rank = (/** @type {Call} */ call) => (needsSignature(call) ? Number.MAX_VALUE : call.nonce);
  const lanes = Map.groupBy(calls.sort((a, b) => a.order - b.order), ({lane}) => lane);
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
  /** @type {Set<Call>} Those that are being signed, or whose request is under way. */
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

  /** @param {Author} author @param {Draft} draft @param {boolean} early */
  send(author, draft, early) {
    return this.#answerOf(this.#add(this.#laneOf(author), draft, null, 0), early);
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
      call.early = Promise.withResolvers();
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

  /** @param {Lane} lane @param {Draft | null} draft @param {Call['transaction']} transaction @param {number} nonce */
  #add(lane, draft, transaction, nonce) {
    const isStored = !draft;
    /** @type {Call} */
    const call = {
      order: this.#nextOrder++, lane, draft, transaction, nonce, signatures: 0, generation: 0, isSpent: !isStored, inDoubt: isStored,
      mayBeAccepted: isStored, wasAccepted: false, since: performance.now(), unknowns: 0, lastLine: null, answer: Promise.withResolvers(),
      early: null, checking: null, wasAnsweredEarly: false,
    };
    lane.calls++;
    this.#calls.add(call);
    this.#queue.push(call);
    this.#sweeper ??= setInterval(() => this.#sweep(), SWEEP_MS);
    this.#start();
    return call;
  }

  // ---- requests ----

  get #mayPost() {
    return !this.#link || this.#link.isIdle || (this.#isSorted && this.#link.mayOverlap);
  }

  #start() {
    if (this.#isRunning || !this.#queue.length || !this.#mayPost) return;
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

  /** The end of a request starts it again, and so does the sweeper for lanes that rest. */
  async #run() {
    while (this.#queue.length && this.#mayPost) {
      await this.#pause();
      if (!this.#mayPost) break;
      this.#gatherUntil = performance.now() + REQUEST_EVERY_MS;
      const calls = this.#take();
      this.#isHurried &&= this.#queue.some(wantsPreconfirmation);
      if (!calls.length) break;
      for (const call of calls) this.#posting.add(call);
      if (!await this.#post(calls)) for (const call of calls) if (this.#posting.has(call)) this.#requeue(call);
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
      if (needsSignature(call) && !room.has(lane) && !lane.author.countsAlone(1)) nonceRequests++;
      if (taken.length && (bytes > REQUEST_BYTES_MAX || nonceRequests > NONCE_REQUESTS_MAX)) break;
      room.set(lane, left - 1);
      taken.push(call);
    }
    this.#queue = passed.concat(this.#queue.slice(end));
    return taken;
  }

  /** False: they were not sent.  @param {Call[]} taken */
  async #post(taken) {
    const since = Math.min(...taken.map((call) => this.#startOf(call)));
    const earlierLink = this.#link;
    try {
      if (!this.#link) await this.#servers.findSequencer(since);
    } catch (failure) {
      this.#handleSilence(taken, failure);
      return false;
    }
    const lanes = Map.groupBy(taken.filter(needsSignature), ({lane}) => lane);
    const areSigned = await Promise.all(Array.from(lanes, ([{author}, own]) => this.#sign(author, own, since)));
    const calls = taken.filter((call) => this.#calls.has(call));
    // Older transactions may have come back, and must go first.
    if (areSigned.includes(false) || !calls.length || earlierLink !== this.#link || !this.#isSorted || !this.#mayPost) return false;
    const transactions = calls.map((call) => {
      const transaction = /** @type {api.Transaction} */ (call.transaction);
      call.inDoubt = true;
      this.#inFlight.set(transaction.id, call);
      return transaction;
    });
    const link = this.#link ??= this.#openLink();
    link.post(transactions, calls.some(wantsPreconfirmation), (lines, shared) => this.#handleFirstLines(link, calls, lines, shared));
    return true;
  }

  /** False: no server has handed out nonces.  @param {Author} author @param {Call[]} calls @param {number} since */
  async #sign(author, calls, since) {
    if (!calls.every(maySign)) throw new Error('a transaction that may have been accepted was about to be signed again');
    const drafts = calls.map(({draft}) => /** @type {Draft} */ (draft)), {generation} = author;
    for (const call of calls) call.isSpent = true; // so a late promise for the old bytes is ignored
    let first;
    try {
      first = await this.#authors.draw(author, drafts[0].key, {count: calls.length, isStored: false, since});
    } catch (failure) {
      return this.#handleSilence(calls, failure);
    }
    await Promise.all(calls.map(async (call, i) => {
      const validUntil = this.#authors.expiry(Math.max(this.#servers.timeoutMs, call.early ? PROMISED_LIFETIME_MS : 0));
      try {
        call.transaction = await this.#authors.sign(author, drafts[i], first + i, validUntil);
      } catch (failure) {
        return this.#fail(call, failure);
      }
      call.nonce = first + i;
      call.generation = generation;
      call.isSpent = call.mayBeAccepted = false;
      call.signatures++;
    }));
    return true;
  }

  #openLink() {
    /** @type {Link} */
    const link = new Link(this.#servers, {
      line: (line) => {
        const call = link === this.#link && this.#inFlight.get(line.id);
        if (!call) return;
        assumeAccepted(call);
        if (this.#isServerTrouble(call, line)) this.#leave(link, troubleOf(line));
        else this.#handleLine(call, line);
      },
      failure: (failure) => this.#leave(link, failure),
    });
    return link;
  }

  /** A question that comes before a submission has failed.  True: that has ended the calls.  @param {Call[]} calls @param {any} failure */
  #handleSilence(calls, failure) {
    if (!(failure instanceof LedgerError && failure.code === 'UNAVAILABLE')) {
      for (const call of calls) this.#fail(call, failure);
      return true;
    }
    this.#trouble?.reasons.clear(); // its message has the reason of each URL
    this.#noteTrouble('', failure.message.replace(/^UNAVAILABLE: /, ''));
    return false; // each call has its own timeout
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
    for (const lane of this.#lanes.values()) {
      lane.refusal = null;
      lane.author.askAgain();
    }
    for (const call of this.#inFlight.values()) {
      assumeAccepted(call);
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

  /** @param {Link} link @param {Call[]} calls @param {Line[]} lines @param {string[]} shared */
  #handleFirstLines(link, calls, lines, shared) {
    const now = performance.now(), linesById = Map.groupBy(lines, ({id}) => id);
    /** @type {Map<Lane, boolean>} Whether all of its calls were taken. */
    const lanes = new Map(calls.map(({lane}) => [lane, true]));
    /** @type {Line | undefined} */
    let trouble;
    for (const call of calls.filter((each) => this.#posting.delete(each))) {
      const own = linesById.get(call.transaction?.id ?? '') ?? [];
      if (own.length && REFUSALS.includes(own[0].state)) lanes.set(call.lane, false);
      else this.#noteAcceptance(call, now);
      for (const line of own) {
        if (!this.#inFlight.has(line.id)) break;
        if (this.#isServerTrouble(call, line)) {
          trouble = line;
          assumeAccepted(call);
          this.#requeue(call);
        } else {
          this.#handleLine(call, line);
        }
      }
    }
    for (const [lane, areTaken] of lanes) {
      lane.window = areTaken ? Math.min(2 * lane.window, REQUEST_CALLS_MAX) : Math.ceil(lane.window / 2);
      if (areTaken) lane.refusedSince = lane.refusal = null;
      const {author} = lane;
      if (shared.includes(author.publicKey)) author.askAgain();
      else if (areTaken && author.countsUntil) author.countOnFrom(author.kept);
    }
    if (trouble) this.#leave(link, troubleOf(trouble));
    this.#start();
  }

  /** @param {Call} call @param {number} now */
  #noteAcceptance(call, now) {
    assumeAccepted(call);
    if (call.wasAccepted) return;
    call.wasAccepted = true;
    call.since = call.lane.acceptedAt = now;
  }

  /** Whether the line says more about the server than about the transaction.  @param {Call} call @param {Line} line */
  #isServerTrouble(call, line) {
    const {state, code = ''} = line;
    if (state === 'unknown') return !hasReference(call) && call.unknowns++ < this.#servers.urls.length - 1;
    return state === 'refused' ? SERVER_TROUBLES.includes(code) : !ANSWERS.includes(state) && !isCrowded(line);
  }

  /** @param {Call} call @param {Line} line */
  #handleLine(call, line) {
    const {id, state, code = 'MALFORMED', message = ''} = line;
    if (state === 'preconfirmed') {
      call.checking = this.#handlePreconfirmation(call, line);
    } else if (state === 'included' || state === 'final') {
      this.#handleOutcome(call, line);
    } else if (state === 'lost' || state === 'pending') {
      if (isCrowded(line)) call.lane.restsUntil = performance.now() + CROWDED_PAUSE_MS;
      this.#requeue(call);
    } else if (state === 'refused') {
      this.#handleRefusal(call, line);
    } else if (state === 'unknown' && !hasReference(call)) {
      this.#end(call).reject(this.#unknown(call, message));
    } else if (call.draft) {
      if (!hasReference(call)) call.inDoubt = false; // with one, an earlier signature may still count
      this.#signAgain(call, line);
    } else {
      call.lane.author.askAgain();
      call.lastLine = line;
      this.#end(call).reject(new LedgerError('NEVER', `transaction ${id} has had no effect, and never can (${code}: ${message})`, {id, outcome: 'never'}));
    }
  }

  /** @param {Call} call @param {Line} line */
  #handleOutcome(call, line) {
    const {id, code = 'MALFORMED', message = '', event} = line;
    /** @type {api.Sent} */
    const sent = {id, sequence: Number(line.sequence), state: 'included', ...changesOf(line)};
    if (line.repeated) sent.repeated = true;
    this.#trouble = null;
    call.lastLine = line;
    if (line.rejected_events === 0) this.#end(call).resolve(sent);
    else this.#end(call).reject(new LedgerError(code, message, {...sent, event, outcome: 'rejected'}));
  }

  /** The call may end, or be signed again, while its preconfirmation is checked.  @param {Call} call @param {Line} line */
  async #handlePreconfirmation(call, line) {
    const {early, transaction} = call;
    if (!early || !transaction || call.wasAnsweredEarly) return;
    const answer = await this.#preconfirmations.answerOf(line, transaction).catch((failure) => {
      if (failure.code !== 'BAD_PRECONFIRMATION') return null; // it could not be checked
      return new LedgerError(failure.code, failure.message.replace(/^\w+: /, ''), {id: transaction.id, outcome: 'unknown', transaction});
    });
    if (!answer || call.transaction !== transaction || call.isSpent) return;
    call.wasAnsweredEarly = true;
    call.draft = null; // the caller gets these bytes
    if (this.#calls.has(call)) this.#submitted.set(transaction.id, call);
    if (answer.preconfirmation) this.#servers.notePromise(answer.preconfirmation);
    if (answer instanceof LedgerError) early.reject(answer);
    else early.resolve(answer);
  }

  /** @param {Call} call @param {Line} line */
  #handleRefusal(call, line) {
    const {lane} = call, {author} = lane, {id, code = 'MALFORMED', message = ''} = line;
    if (code === 'SKIPPED') return this.#requeue(call);
    if (code === 'REFERENCE_USED') {
      call.lastLine = line;
      return this.#end(call).reject(new LedgerError(code, message, {id, outcome: 'refused'}));
    }
    lane.refusal = line;
    // Without an earlier one on its way, the client has counted transactions that were never accepted.
    const isAstray = code === 'NONCE_FAR' && ![...this.#inFlight.values()].some((other) => other.lane === lane && other.nonce < call.nonce);
    if (isAstray) author.nonce = author.kept = 0;
    if (isAstray || CONFLICTS.includes(code)) {
      author.askAgain();
      if (maySign(call) && !call.wasAccepted) return this.#signAgain(call, line); // an accepted one is probably in a batch already
    }
    if (line.waits) return;
    const mayPass = call.mayBeAccepted ? code !== 'MALFORMED' : SHORTAGES.includes(code) && !isDailyCost(line) && !isAstray;
    if (!(call.draft || call.wasAnsweredEarly) || !mayPass) return this.#end(call).reject(this.#refused(call, line));
    this.#rest(lane);
    this.#requeue(call);
  }

  /** Later calls that may be signed again get new nonces too, and so stay behind it.  @param {Call} call @param {Line} line */
  #signAgain(call, line) {
    const {lane} = call, {author} = lane;
    lane.refusal = line;
    author.askAgain();
    if (call.generation === author.generation) author.generation++;
    if (call.signatures >= QUICK_SIGNATURES_MAX) this.#rest(lane);
    if (line.code !== 'NONCE_FAR') author.keep(call.nonce);
    call.isSpent = true;
    this.#requeue(call);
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
    if (!call.draft && call.transaction) this.#submitted.delete(call.transaction.id);
    if (--call.lane.calls === 0 && this.#lanes.delete(call.lane.author)) call.lane.author.rest();
    return call.answer;
  }

  /** @param {Call} call @param {any} failure Not the ledger's answer to its transaction. */
  #fail(call, failure) {
    this.#end(call).reject(call.inDoubt ? this.#unknown(call, failure?.message, failure?.code === 'UNAUTHORIZED') : failure);
  }

  /** @param {Call} call @param {Line} line */
  #refused({transaction, inDoubt}, {code = 'MALFORMED', message = ''}) {
    return new LedgerError(code, message, {outcome: 'refused', ...(inDoubt && transaction && {id: transaction.id, transaction})});
  }

  /** A refused token says nothing about bytes that have left, but somebody must replace it.  @param {Call} call @param {string} reason */
  #unknown(call, reason, lacksToken = false) {
    const {transaction} = call, advice = hasReference(call) ? 'repeat the call with the same reference' : 'submit it again';
    const message = `transaction ${transaction?.id} may be in the log, or get there later (${reason}); ${advice} to learn its outcome`;
    const code = lacksToken ? 'UNAUTHORIZED' : 'OUTCOME_UNKNOWN';
    return new LedgerError(code, message, {id: transaction?.id, outcome: 'unknown', transaction: transaction ?? undefined});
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
    const isOnlyRefused = refusal && !call.mayBeAccepted && !refusal.waits && call.signatures <= 1;
    if (call.inDoubt && !isOnlyRefused) this.#end(call).reject(this.#unknown(call, refusalText || reason || 'no outcome came in time'));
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
