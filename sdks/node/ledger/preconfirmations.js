// preconfirmations.js: checks the sequencer's early answers (docs/formats/preconfirmation.md), and later whether they were kept.
//
// An early answer is made from the signed members alone, except for its `changes`.  Those, which key is the sequencer's, and what is on
// Celestia, are the word of the servers.  Only an audit checks them.

/** @import * as api from '../ledger.js' */
/** @import {Line} from './links.js' */
/** @import {Servers} from './servers.js' */
import {fromHex, integer, isHexOf, toHex} from './encoding.js';
import {LedgerError} from './errors.js';
import {changesOf} from './links.js';
import {repeats} from './references.js';
import {pauseMs, sleep} from './servers.js';
import {eventCount, taggedHash, unseal, verifies} from './signing.js';

const PRECONFIRMATION_VERSION = 1;
const SEQUENCER_TRUSTED_MS = 10000; // then the servers are asked again, so that a replaced key is not believed for long
const OUTCOME_NAMES = ['OK', 'DUPLICATE', 'STALE', 'EXPIRED', 'CONFLICT', 'BAD_SIGNATURE', 'NOT_AUTHORISED', 'PRECONDITION', 'LIMIT', 'DISABLED', 'NO_EFFECT'];
const OK = 0, NO_EFFECT = 10, UNDONE = 16712455;
const [hashLeaf, hashNode, hashStatement] = ['dsdn/preconf/leaf/1', 'dsdn/preconf/node/1', 'dsdn/preconf/1'].map(taggedHash);

/** @param {number} most */
const isUpTo = (most) => (/** @type {any} */ value) => Number.isInteger(value) && value >= 0 && value <= most;
/** @param {(item: unknown) => boolean} isItem @param {number} least @param {number} most */
const isListOf = (isItem, least, most) => (/** @type {unknown} */ value) =>
  Array.isArray(value) && value.length >= least && value.length <= most && value.every(isItem);

const isHash = isHexOf(64), isCount = isUpTo(Number.MAX_SAFE_INTEGER);
const MEMBERS = Object.entries({
  version: (/** @type {unknown} */ value) => value === PRECONFIRMATION_VERSION,
  genesis: isHash, signer: isHash, epoch: isCount, sequence: isCount, parent: isHash, by_height: isCount, transaction: isHash,
  bundle: isUpTo(0xffffffff), outcomes: isListOf(isUpTo(0xffffff), 1, 0xffff), path: isListOf(isHash, 0, 20), signature: isHexOf(128),
});

/** @param {string} problem */
const badPreconfirmation = (problem) => new LedgerError('BAD_PRECONFIRMATION', `the preconfirmation ${problem}`);

/** @param {Uint8Array} a @param {Uint8Array} b */
function isLower(a, b) {
  const at = a.findIndex((byte, i) => byte !== b[i]);
  return a[at] < b[at];
}

/** What the sequencer signs.  @param {api.Preconfirmation} preconfirmation */
async function statementOf({genesis, signer, epoch, sequence, parent, by_height: height, transaction, bundle, outcomes, path}) {
  const number = (/** @type {number} */ value, width = 8) => integer(value, 'a number', {width});
  let node = await hashLeaf(fromHex(transaction), number(bundle, 4), outcomes.flatMap((outcome) => number(outcome, 4)));
  for (const other of path.map(fromHex)) node = await (isLower(node, other) ? hashNode(node, other) : hashNode(other, node));
  return hashStatement(fromHex(genesis), fromHex(signer), number(epoch), number(sequence), fromHex(parent), number(height), node);
}

/** The number of rejected events, and the index of the first cause.  @param {number[]} outcomes */
function rejectionsOf(outcomes) {
  if (outcomes.includes(UNDONE)) {
    const cause = outcomes.findIndex((outcome) => outcome !== OK && outcome !== UNDONE);
    return {count: outcomes.length, event: cause < 0 ? outcomes.indexOf(UNDONE) : cause};
  }
  const isRejected = (/** @type {number} */ outcome) => outcome !== OK && outcome !== NO_EFFECT;
  return {count: outcomes.filter(isRejected).length, event: outcomes.findIndex(isRejected)};
}

export class Preconfirmations {
  #servers;
  #codeOf;
  /** @type {{askedAt: number, answer: Promise<{sequencer: string, epoch: number} | undefined>} | null} Of GET /ledger. */
  #keys = null;
  /** @type {{text: string, isValid: Promise<boolean>} | null} A whole group has one signature. */
  #lastSignature = null;

  /** @param {Servers} servers @param {(code: number) => Promise<{name: string, doc: string} | undefined>} codeOf */
  constructor(servers, codeOf) {
    this.#servers = servers;
    this.#codeOf = codeOf;
  }

  /** Asks for the sequencer's key while the transaction is on its way. */
  expect() {
    this.#keysAskedAfter(performance.now() - SEQUENCER_TRUSTED_MS);
  }

  /** Checks the line with which a server has answered early.  Null: it gives no answer, so the call waits for Celestia.
   * @param {Line} line @param {api.Transaction} transaction @returns {Promise<api.Sent | LedgerError | null>} */
  async answerOf(line, transaction) {
    if (Number(line.preconfirmation?.version) > PRECONFIRMATION_VERSION) return null;
    const {id} = transaction, preconfirmation = await this.#verified(line.preconfirmation), {sequence, outcomes} = preconfirmation;
    const promisedId = line.repeated ? await this.#originalId(line, transaction) : id;
    if (preconfirmation.transaction.toLowerCase() !== promisedId) throw badPreconfirmation(`is for the transaction ${preconfirmation.transaction}`);
    if (outcomes.length !== eventCount(transaction)) throw badPreconfirmation('does not have one outcome for each event');
    if (!await this.#isBySequencer(preconfirmation)) return null;
    const {rejected_events: rejected, event, code = '', message} = await this.#promisedLine(preconfirmation);
    /** @type {api.Sent} */
    const sent = {id, sequence, state: 'preconfirmed', ...changesOf(line), preconfirmation, transaction};
    if (promisedId !== id) sent.repeated = true;
    return rejected ? new LedgerError(code, message ?? line.message ?? '', {...sent, event, outcome: 'rejected'}) : sent;
  }

  /** A repetition gets the promise of the first transaction with its reference.  @param {Line} line @param {api.Transaction} transaction */
  async #originalId({original = ''}, transaction) {
    const first = await unseal(String(this.#servers.genesis), String(original)).catch(() => null);
    if (!first || !repeats(transaction, first.transaction)) throw badPreconfirmation('is for a transaction that this one does not repeat');
    return first.transaction.id;
  }

  /** @param {unknown} value @param {(id: string) => Promise<Line | null> | undefined} lastLineOf Of a transaction that this client watches.
   * @returns {Promise<api.Sent>} */
  async confirm(value, lastLineOf) {
    const since = performance.now(), preconfirmation = await this.#verified(value), id = preconfirmation.transaction.toLowerCase();
    const line = await lastLineOf(id) ?? await this.#awaitOutcome(id, preconfirmation.by_height, since);
    const notKept = (/** @type {string} */ how) => new LedgerError('NOT_KEPT', `transaction ${id} ${how}; submit it again to learn its outcome`, {id});
    if (line.state === 'never' || line.state === 'refused') throw notKept('is not on Celestia');
    const promised = await this.#promisedLine(preconfirmation);
    for (const name of /** @type {const} */ (['sequence', 'bundle', 'rejected_events', 'event', 'code'])) {
      if (line[name] !== promised[name]) throw notKept(`is on Celestia with the ${name} ${line[name]}, and not ${promised[name]}`);
    }
    if (!line.included_height) throw new LedgerError('OUTCOME_UNKNOWN', `the server does not say when transaction ${id} reached Celestia`, {id, outcome: 'unknown'});
    if (line.included_height > preconfirmation.by_height) throw notKept(`reached Celestia at height ${line.included_height}, after ${preconfirmation.by_height}`);
    const {rejected_events: rejected, code = '', message = '', event} = line;
    if (rejected) throw new LedgerError(code, message, {id, event, outcome: 'rejected', state: 'included', ...changesOf(line)});
    return {id, sequence: preconfirmation.sequence, state: 'included', ...changesOf(line)};
  }

  /** Without the transaction's bytes, no request can wait for it.  @param {string} id @param {number} byHeight @param {number} since
   * @returns {Promise<Line>} */
  async #awaitOutcome(id, byHeight, since) {
    for (;;) {
      const isOver = this.#servers.height > byHeight || performance.now() - since >= this.#servers.timeoutMs;
      const line = await this.#servers.ask(`/transaction/${id}`, {}, {since}).catch((failure) => {
        if (failure.code !== 'NOT_FOUND') throw failure;
      });
      if (line?.state === 'included' || line?.state === 'final') return line;
      if (isOver) {
        const message = `transaction ${id} was promised by height ${byHeight}, and the server knows no outcome at height ${this.#servers.height}`;
        throw new LedgerError('OUTCOME_UNKNOWN', `${message}; submit it again`, {id, outcome: 'unknown'});
      }
      await sleep(pauseMs(performance.now() - since));
    }
  }

  /** Checks the form, the ledger and the signature.  @param {any} value @returns {Promise<api.Preconfirmation>} */
  async #verified(value) {
    const [wrong] = MEMBERS.find(([name, fits]) => !fits(value?.[name])) ?? [];
    if (wrong) throw badPreconfirmation(`lacks a valid member ${wrong}`);
    if (Object.keys(value).length !== MEMBERS.length) throw badPreconfirmation('has a member that its signature does not cover');
    if (value.genesis.toLowerCase() !== this.#servers.genesis) throw badPreconfirmation(`is for the ledger ${value.genesis}`);
    const digest = await statementOf(value), text = toHex(digest) + value.signature;
    if (this.#lastSignature?.text !== text) {
      this.#lastSignature = {text, isValid: verifies(value.signer, digest, fromHex(value.signature))};
    }
    if (!await this.#lastSignature.isValid) throw badPreconfirmation('has a wrong signature');
    return value;
  }

  /** False: the key has been replaced, or no server says whose turn it is.  @param {api.Preconfirmation} preconfirmation */
  async #isBySequencer({signer, epoch}) {
    const now = performance.now();
    for (const askedAfter of [now - SEQUENCER_TRUSTED_MS, now]) {
      const keys = await this.#keysAskedAfter(askedAfter);
      if (!keys || epoch < keys.epoch) return false;
      if (epoch === keys.epoch && signer.toLowerCase() === keys.sequencer) return true;
    }
    throw badPreconfirmation(`is signed by ${signer}, which is not the sequencer's key in epoch ${epoch}`);
  }

  /** @param {number} time */
  #keysAskedAfter(time) {
    if (!this.#keys || this.#keys.askedAt < time) {
      this.#keys = {askedAt: performance.now(), answer: this.#servers.ask('/ledger').catch(() => { this.#keys = null; })};
    }
    return this.#keys.answer;
  }

  /** What GET /transaction/ID says if the preconfirmation is kept.  @param {api.Preconfirmation} preconfirmation @returns {Promise<Partial<Line>>} */
  async #promisedLine({sequence, bundle, outcomes}) {
    const {count, event} = rejectionsOf(outcomes);
    if (!count) return {sequence, bundle, rejected_events: 0};
    const outcome = outcomes[event], code = outcome >> 8 ? await this.#codeOf(outcome >> 8) : {name: OUTCOME_NAMES[outcome], doc: undefined};
    return {sequence, bundle, rejected_events: count, event, code: code?.name ?? '?', message: code?.doc};
  }
}
