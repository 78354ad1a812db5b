// A browser as the guest of a DSDN node.  index.d.ts describes the interface.
import {concat, fromHex, hash, importKey, toText, view, work} from './bytes.js';
import {Link} from './link.js';
import {readAnswer, readNotification} from './messages.js';

/** @typedef {import('./index.js').Options} Options */
/** @typedef {import('./index.js').Report} Report */

const SUBMIT = 0x52, HOPS = 16, TRANSACTION_MIN = 120, TRANSACTION_MAX = 256 << 10;
const OK = 0, BUSY = 1, REFUSED = 4;
const FINAL_REFUSALS = [1, 2, 3, 4, 5, 11], WORK_REFUSALS = [6, 7, 8];
const RETRY_MS = 2000, ANSWER_MS = 20000, POLL_MS = 100;
const RECONNECT_MS = 500, RECONNECT_MAX_MS = 30000;
const BACKLOG_MAX = 1000; // messages that wait to be verified
const BASE_POINT = fromHex('58'.padEnd(64, '6'));

export class GuestError extends Error {
  /** @param {string} code @param {string} message */
  constructor(code, message) {
    super(message);
    this.name = 'GuestError';
    this.code = code;
  }
}

/** @template T @param {Promise<T>} promise @param {AbortSignal} signal @returns {Promise<T>} */
function unlessAborted(promise, signal) {
  return new Promise((resolve, reject) => {
    const abort = () => reject(signal.reason);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    promise.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}

/** @param {number} ms @param {AbortSignal} signal */
const pause = (ms, signal) => unlessAborted(new Promise((resolve) => setTimeout(resolve, ms)), signal);

class Guest {
  #urls;
  #trust;
  #onReport;
  #closed = new AbortController();
  #attempts = 0;
  #reconnectMs = RECONNECT_MS;
  #backlog = 0;
  #queue = Promise.resolve();
  /** @type {ReturnType<typeof setTimeout> | undefined} */ #timer;
  /** @type {import('./index.js').Beacon | undefined} */ #beacon;
  /** @type {Link} */ #link;

  /** @param {string[]} urls @param {Options} options */
  constructor(urls, {genesis, signers, onReport}) {
    this.#urls = urls;
    this.#trust = {genesis: fromHex(genesis), signers: signers && new Set(signers.map((key) => key.toLowerCase()))};
    this.#onReport = onReport;
    this.#link = this.#connect();
  }

  close() {
    this.#closed.abort(new GuestError('CLOSED', 'the guest was closed'));
    clearTimeout(this.#timer);
    this.#link.end('the guest was closed');
  }

  /** Reports keep their order, and an error in the caller's function is the caller's. @param {Report} report */
  #report(report) {
    queueMicrotask(() => this.#closed.signal.aborted || this.#onReport?.(report));
  }

  /** @returns {Link} */
  #connect() {
    const url = this.#urls[this.#attempts++ % this.#urls.length], since = Date.now();
    /** @type {Link} */
    const link = new Link(url, this.#trust.genesis, {
      up: (network) => this.#report({type: 'connected', url, network}),
      notification: (kind, body) => {
        if (++this.#backlog > BACKLOG_MAX) link.end('the node sends more than can be verified');
        this.#queue = this.#queue.then(() => this.#take(link, kind, body)).catch((error) => link.end(error.message)).then(() => void this.#backlog--);
      },
      ended: (reason) => {
        if (this.#closed.signal.aborted) return;
        if (Date.now() - since > RECONNECT_MAX_MS) this.#reconnectMs = RECONNECT_MS;
        const retryMs = Math.round(this.#reconnectMs * (1 + Math.random()) / 2);
        this.#reconnectMs = Math.min(2 * this.#reconnectMs, RECONNECT_MAX_MS);
        this.#timer = setTimeout(() => (this.#link = this.#connect()), retryMs);
        this.#report({type: 'disconnected', url, reason, retryMs});
      },
    });
    return link;
  }

  /** @param {Link} link @param {number} kind @param {Uint8Array} body */
  async #take(link, kind, body) {
    const report = link.isUp ? await readNotification(this.#trust, kind, body) : null;
    if (report?.type === 'beacon') {
      if (report.signer === this.#beacon?.signer && report.timeMs <= this.#beacon.timeMs) return;
      this.#beacon = report;
    }
    if (report) this.#report(report);
  }

  /** @param {Uint8Array} transaction @param {import('./index.js').SubmitOptions} options */
  async submit(transaction, {timeoutMs = 60000, signal} = {}) {
    if (!(transaction instanceof Uint8Array) || transaction.length < TRANSACTION_MIN || transaction.length > TRANSACTION_MAX) {
      throw new GuestError('USAGE', `a transaction must be a Uint8Array of ${TRANSACTION_MIN} to ${TRANSACTION_MAX} bytes`);
    }
    const deadline = AbortSignal.timeout(timeoutMs), progress = {obstacle: 'no node is connected'};
    try {
      return await this.#deliver(concat(transaction), AbortSignal.any([this.#closed.signal, deadline, ...(signal ? [signal] : [])]), progress);
    } catch (error) {
      throw error === deadline.reason ? new GuestError('TIMEOUT', `no coordinator answered within ${timeoutMs} ms: ${progress.obstacle}`) : error;
    }
  }

  /** @param {Uint8Array} transaction @param {AbortSignal} signal @param {{obstacle: string}} progress */
  async #deliver(transaction, signal, progress) {
    const id = await hash('dsdn/bundle/1', this.#trust.genesis, transaction.subarray(1, 56), transaction.subarray(120));
    const request = concat([HOPS], new Uint8Array(56), transaction), attempt = request.subarray(1, 9);
    view(request).setUint32(9, transaction.length, true);
    for (let waitMs = 0, hasWorked = false; ;) {
      await pause(waitMs, signal);
      const link = this.#link;
      waitMs = link.isUp ? RETRY_MS : POLL_MS;
      if (!link.isUp) continue;
      crypto.getRandomValues(attempt);
      const response = await unlessAborted(link.request(SUBMIT, request, ANSWER_MS), signal);
      progress.obstacle = response?.[0] === BUSY ? 'the node is busy' : 'the node passed on no answer';
      if (response?.[0] === OK) {
        const answer = await readAnswer(this.#trust, id, attempt, response.subarray(1)).catch((error) => link.end(progress.obstacle = error.message));
        if (answer && 'id' in answer) return answer;
        if (answer) progress.obstacle = `the answer was signed by ${answer.signer}, which is not among the trusted keys`;
      } else if (response?.[0] === REFUSED) {
        progress.obstacle = `the node refused the transaction: ${toText(response.subarray(2))}`;
        if (FINAL_REFUSALS.includes(response[1])) throw new GuestError('REFUSED', progress.obstacle);
        if (!WORK_REFUSALS.includes(response[1]) || !this.#beacon) continue;
        request.set(await work(id, fromHex(this.#beacon.hash), signal), 17);
        if (!hasWorked) waitMs = 0;
        hasWorked = true;
      }
    }
  }
}

/** @param {unknown} text */
const isHash = (text) => typeof text === 'string' && /^[0-9a-f]{64}$/i.test(text);

/** @param {string} url */
function checkUrl(url) {
  const parsed = URL.canParse(url) ? new URL(url) : null;
  if (!parsed || !['ws:', 'wss:'].includes(parsed.protocol) || url.includes('#')) {
    throw new GuestError('USAGE', `"${url}" is not a URL such as ws://HOST:PORT/p2p or wss://HOST/p2p`);
  }
  if (parsed.protocol === 'ws:' && globalThis.location?.protocol === 'https:' && !/^(localhost|127\.[\d.]+|\[::1\])$/.test(parsed.hostname)) {
    throw new GuestError('USAGE', `a page from https cannot connect to ${url}; it needs a wss URL`);
  }
}

/** @param {string | string[]} urls @param {Options} options */
export async function connect(urls, options) {
  const list = [urls].flat();
  if (!list.length) throw new GuestError('USAGE', 'no URL was given');
  list.forEach(checkUrl);
  if (!isHash(options?.genesis)) throw new GuestError('USAGE', 'genesis must be 64 hex digits');
  if (options.signers && !(Array.isArray(options.signers) && options.signers.length && options.signers.every(isHash))) {
    throw new GuestError('USAGE', 'signers must list at least one key, each of 64 hex digits');
  }
  if (!globalThis.WebSocket) throw new GuestError('UNSUPPORTED', 'this runtime has no WebSocket');
  if (!globalThis.crypto?.subtle) throw new GuestError('UNSUPPORTED', 'verifying signatures needs a page from https or localhost');
  await importKey(BASE_POINT).catch(() => {
    throw new GuestError('UNSUPPORTED', 'this browser cannot verify Ed25519 signatures');
  });
  return new Guest(list, options);
}
