// servers.js: requests to a sequencer and its standby.
//
// Every answer and heartbeat that a read relies on passes Servers.check.  The local clock only measures how long something takes.

/** @import * as api from '../ledger.js' */
/** @import {Content, Exchange, Reply} from './transport.js' */
import {LedgerError, refusal} from './errors.js';
import {REDIRECTIONS, readBody, readLines, request} from './transport.js';

const PAUSE_MIN_MS = 100;
const PAUSE_MAX_MS = 2000;
const SILENT_MS = 45000; // the stream has a line every 15 seconds
const STREAM_START_MS = 12000; // then the next server is tried
const SHARE_OF_TIMEOUT = 60; // a server is asked alone for this share of the timeout: by default, for two seconds
const HEARTBEAT = ': state ';
const MESSAGE = 'data: ';
const TOO_OLD = 'is no ledger server of release 0.5.0 or later: upgrade it, or let its proxy pass the header x-dsdn-state';

/** @param {number} ms */
export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** A timer of 0 ms takes at least 1 ms in Node. */
export const nextTurn = () => new Promise((resolve) => { (globalThis.setImmediate ?? setTimeout)(resolve); });

/** The pause before the next attempt grows with the time that a trouble has lasted.  @param {number} waitedMs */
export const pauseMs = (waitedMs) => Math.min(PAUSE_MIN_MS + waitedMs / 4, PAUSE_MAX_MS);

/** @param {string} url @param {any} failure */
export const describe = (url, {cause, message}) => `${url}: ${cause?.message || message}`;

/** @param {number} status */
export const mayPass = (status) => status >= 500 || status === 429 || status === 408;

/** @typedef {Partial<api.Stamp> & {url: string}} Stamp */

/** @param {string} url @param {Reply} response @returns {Stamp} */
const stampOf = (url, response) => Object.assign(JSON.parse(response.header('x-dsdn-state') ?? '{}'), {url});

/** A rollback lowers `next`, so the height of Celestia says which state is newer.  @param {Stamp} stamp @param {Stamp} [seen] */
function isBehind({cursor, next, height = 0}, seen) {
  if (next === undefined || seen?.next === undefined || cursor === seen.cursor) return false;
  if (next < (seen.final ?? 0)) return true;
  return height === seen.height ? next <= seen.next : height < (seen.height ?? 0);
}

/** @typedef {{sequence: number, bundle: number}} Place Of a transaction. */

/** Makes the answer from a success, or fails.  @typedef {(signature: ReturnType<Reply['header']>, body: string, query: Record<string, string>) => Promise<any>} Check */

/** @typedef {{path: string, query: Record<string, string>, permit?: string, check?: Check, seen?: Stamp, anyAge?: boolean, promised?: Place | false}} Request */

/** Whether the state of an answer lacks that place.  @param {api.Stamp} answer @param {Place} place */
function lacks({next, preconfirmed}, {sequence, bundle}) {
  const {sequence: open = next, bundles = 0} = preconfirmed ?? {};
  return Math.max(next, open) <= sequence && !(open === sequence && bundles > bundle);
}

/** @param {Exchange[]} exchanges */
const cutAll = (exchanges) => exchanges.forEach(({cut}) => cut('no answer came in time'));

/** Asking this server again will not help. */
class WrongServer extends LedgerError {}

/** Some caches ignore Cache-Control, so no URL is used twice.  @param {Record<string, string>} query */
const uncached = (query) => ({...query, _: Math.random().toString(36).slice(2)});

/** @param {string} url @param {LedgerError} failure Of a check of its answer. */
const wrongAnswer = (url, {code, message}) => new WrongServer(code, `${url}: ${message.replace(/^\w+: /, '')}`);

/** Repeats requests while a server restarts, is busy or is behind, at each of the URLs in turn.  If one is silent, all are asked at once.
 * Asking all from the start would double the load of every read. */
export class Servers {
  /** @type {Stamp | undefined} The newest state that any server has shown. */
  #newest;
  /** @type {Place | undefined} The last one that was promised to this client. */
  #promised;
  /** @type {Set<string>} Those that have answered since they last failed, and so are known to have this ledger. */
  #answering = new Set();
  /** @type {Set<string>} Those that have said last that they do not sign. */
  #standbys = new Set();
  /** @type {number | undefined} The time of the server that answered last, less performance.now(). */
  #clockOffset;
  #token;

  /** @param {string[]} urls @param {{timeoutMs: number, genesis?: string, allowStale: boolean, token?: string}} options */
  constructor(urls, {timeoutMs, genesis, allowStale, token}) {
    this.#token = token;
    this.urls = [...new Set(urls.map((url) => url.replace(/\/+$/, '')))];
    this.url = this.urls[0];
    this.timeoutMs = timeoutMs;
    this.genesis = genesis?.toLowerCase();
    this.allowStale = allowStale;
  }

  /** One silent server must leave time for the others. */
  get attemptMs() {
    return Math.ceil(Math.min(SILENT_MS, this.timeoutMs / this.urls.length));
  }

  /** The server's time, by which transactions expire. */
  get nowMs() {
    return this.#clockOffset === undefined ? Date.now() : this.#clockOffset + performance.now();
  }

  /** The newest height of Celestia that a server has read. */
  get height() {
    return this.#newest?.height ?? 0;
  }

  /** Every request begins here.  @param {string} url @param {Content} [content] */
  request(url, content = {}) {
    return request(url, this.#token ? {...content, headers: {...content.headers, Authorization: `Bearer ${this.#token}`}} : content);
  }

  /** Null unless the response is JSON.  A proxy's refusal may quote the token.  @param {Reply} reply */
  async readAnswer(reply) {
    const body = await readBody(reply);
    const answer = reply.status !== 401 && reply.header('content-type')?.includes('json') ? JSON.parse(body) : null;
    if (this.#token && !reply.ok && answer?.message) answer.message = String(answer.message).replaceAll(this.#token, '[token]');
    return answer;
  }

  /** Goes on to the next URL.  @param {string} url */
  leave(url) {
    this.#answering.delete(url);
    this.url = this.urls[(this.urls.indexOf(url) + 1) % this.urls.length];
  }

  /** Checks whose response this is, and learns that server's time.  @param {string} url @param {Reply} response */
  identify(url, response) {
    if (response.status === 401) throw new WrongServer('UNAUTHORIZED', `${url} ${this.#token ? 'refuses this token' : 'needs a token'}`);
    if (this.#token && REDIRECTIONS.includes(response.status)) throw new WrongServer('UNSUPPORTED', `${url} redirects, and a token does not follow`);
    const stamp = stampOf(url, response);
    if (!response.ok && stamp.genesis === undefined) return stamp; // it may be a proxy's
    this.#check(stamp, {anyAge: true});
    if (!stamp.api) throw new WrongServer('UNSUPPORTED', `${url} ${TOO_OLD}`);
    this.#answering.add(url);
    if (stamp.no_preconfirmations === 'NOT_SEQUENCER') this.#standbys.add(url);
    else this.#standbys.delete(url);
    if (stamp.now_ms) this.#clockOffset = stamp.now_ms - performance.now();
    return stamp;
  }

  /** Later reads must not be older than this state.  Returns whether it is the ledger's current one.  @param {Stamp} stamp */
  note(stamp) {
    const behind = stamp.url !== this.#newest?.url && isBehind(stamp, this.#newest);
    if (stamp.cursor && !isBehind(stamp, this.#newest)) this.#newest = stamp;
    return !behind && (!stamp.stale || this.allowStale);
  }

  /** Later reads of the preconfirmed state must include this place.  @param {Place} place */
  notePromise({sequence, bundle}) {
    const last = this.#promised;
    if (!last || sequence > last.sequence || (sequence === last.sequence && bundle > last.bundle)) this.#promised = {sequence, bundle};
  }

  /** Throws unless the answer with this stamp may be believed.  `seen` was the newest state when the request began.
   * @param {Stamp} stamp @param {{seen?: Stamp, anyAge?: boolean}} needs */
  #check(stamp, {seen, anyAge}) {
    const {url, genesis = this.genesis} = stamp;
    if (this.genesis !== undefined && genesis !== this.genesis) throw new WrongServer('WRONG_GENESIS', `${url} has the ledger ${genesis}`);
    if (anyAge) return;
    if (stamp.stale && !this.allowStale) throw new Error(`its state may be out of date (${stamp.stale})`);
    if (isBehind(stamp, seen)) throw new Error(`it has the state ${stamp.cursor}, but this client has already seen ${seen?.cursor}`);
    this.note(stamp);
  }

  /** @param {string} url @param {any} failure @param {{since: number, failures: Map<string, any>}} attempts */
  async #recover(url, failure, {since, failures}) {
    const waited = performance.now() - since;
    failures.set(url, failure);
    this.leave(url);
    const unauthorized = [...failures.values()].find(({code}) => code === 'UNAUTHORIZED');
    if (unauthorized && failures.size === this.urls.length) throw unauthorized; // one that is down must not hide it
    if (this.urls.every((each) => failures.get(each) instanceof WrongServer)) throw failure;
    if (waited >= this.timeoutMs) {
      throw new LedgerError('UNAVAILABLE', Array.from(failures, ([each, why]) => describe(each, why)).join('; '));
    }
    await sleep(pauseMs(waited));
  }

  /** Throws if the request is to be repeated.
   * @param {string} url @param {Reply} response @param {any} answer @param {{seen?: Stamp, anyAge?: boolean}} needs */
  #admit(url, response, answer, {seen, anyAge}) {
    this.#check(this.identify(url, response), {seen, anyAge});
    if (mayPass(response.status)) throw new Error(answer?.message ?? `HTTP status ${response.status}`);
  }

  /** @param {string} url @param {Request} asked @param {Exchange[]} exchanges Its own is added. */
  async #askOne(url, {path, query, permit, check, seen, anyAge, promised}, exchanges) {
    const sent = uncached(query), exchange = this.request(`${url}${path}?${new URLSearchParams(sent)}`, {headers: permit ? {'Dsdn-Nonce-Proof': permit} : {}});
    exchanges.push(exchange);
    const response = await exchange.reply;
    const answer = check && response.ok ?
      await check(response.header('dsdn-answer'), await readBody(response), sent).catch((failure) => { throw wrongAnswer(url, failure); }) :
      await this.readAnswer(response);
    if (permit && answer?.code === 'NO_AUTHORITY' && this.identify(url, response).genesis) this.#standbys.add(url);
    else this.#admit(url, response, answer, {seen, anyAge: anyAge && (response.ok || Boolean(permit))});
    if (promised && response.ok && lacks(answer, promised)) throw new Error(`it lacks a preconfirmed transaction of batch ${promised.sequence}`);
    return {url, response, answer};
  }

  /** Asks that server, and the others too if it is silent.  The first that answers is used from then on.  Fails as that server does.
   * @param {string} url @param {Request} asked */
  async #askAny(url, asked) {
    /** @type {Exchange[]} */
    const all = [], end = setTimeout(cutAll, this.attemptMs, all);
    let patience;
    try {
      const reply = await new Promise((resolve, reject) => {
        this.#askOne(url, asked, all).then(resolve, reject);
        patience = setTimeout(() => {
          for (const other of this.urls) if (other !== url) this.#askOne(other, asked, all).then(resolve, () => {});
        }, this.timeoutMs / SHARE_OF_TIMEOUT);
      });
      if (reply.url === url) return reply;
      this.#answering.delete(url);
      this.url = reply.url;
      return reply;
    } finally {
      clearTimeout(end);
      clearTimeout(patience);
      cutAll(all);
    }
  }

  /** Makes `url` that of a server which answers, and of the sequencer if that does.  False: it is a standby, which still knows outcomes.
   * @param {number} since When the timeout began. */
  async findSequencer(since) {
    if (!this.#answering.has(this.url)) await this.ask('/ledger', {}, {anyAge: true, since});
    if (!this.#standbys.has(this.url)) return true;
    /** @type {Exchange[]} */
    const all = [], end = setTimeout(cutAll, this.timeoutMs / SHARE_OF_TIMEOUT, all);
    this.url = await Promise.any(this.urls.map(async (url) => {
      await this.#askOne(url, {path: '/ledger', query: {}, anyAge: true}, all);
      if (!this.#answering.has(url) || this.#standbys.has(url)) throw new Error('it is not the sequencer');
      return url;
    })).catch(() => this.url);
    clearTimeout(end);
    cutAll(all);
    return !this.#standbys.has(this.url);
  }

  /** `anyAge`: a success counts even if it comes from an old state.  `since`: when the timeout began.  A `permit` for nonces is for the sequencer, so a standby's refusal is the answer.
   * @param {string} path @param {Record<string, string>} [query] @param {{anyAge?: boolean, since?: number, permit?: string, check?: Check}} [options] */
  async ask(path, query = {}, {anyAge = false, since = performance.now(), permit, check} = {}) {
    const attempts = {since, failures: new Map()}, seen = this.#newest, promised = query.state === 'preconfirmed' && this.#promised;
    for (;;) {
      const {url} = this;
      let response, answer;
      try {
        ({response, answer} = await this.#askAny(url, {path, query, permit, check, seen, anyAge, promised}));
      } catch (failure) {
        await this.#recover(url, failure, attempts);
        continue;
      }
      if (!response.ok || !answer) throw refusal(answer, response.status);
      return answer;
    }
  }

  /** The lines of one connection, from its first stamp on.  @param {string} url @param {Record<string, string>} query @param {AbortSignal} [signal] */
  async* #stream(url, query, signal) {
    const {reply, cut} = this.request(`${url}/changes?${new URLSearchParams(uncached(query))}`), cutOff = () => cut();
    let seen = this.#newest, checked = false;
    signal?.addEventListener('abort', cutOff);
    try {
      const timer = setTimeout(cut, this.urls.length > 1 ? Math.min(this.attemptMs, STREAM_START_MS) : this.attemptMs, 'no answer came in time');
      const response = await reply.finally(() => clearTimeout(timer));
      if (!response.ok) {
        const answer = await this.readAnswer(response).catch(() => null);
        this.#admit(url, response, answer, {seen});
        throw refusal(answer, response.status);
      }
      const stamp = this.identify(url, response);
      for await (const lines of readLines(response, cut, SILENT_MS)) {
        for (const line of lines) {
          if (line.startsWith('id:')) continue;
          if (this.#newest?.url !== url) seen = this.#newest; // this server's own answers can overtake its stream
          const heartbeat = line.startsWith(HEARTBEAT) ? {...JSON.parse(line.slice(HEARTBEAT.length)), url} : null;
          if (heartbeat || !checked) this.#check(heartbeat ?? stamp, {seen});
          checked = true;
          yield line;
        }
      }
      throw new Error('the stream has ended');
    } finally {
      signal?.removeEventListener('abort', cutOff);
      cutOff();
    }
  }

  /** @param {string} cursor @param {Record<string, string>} query @param {AbortSignal} [signal]
   * @returns {AsyncGenerator<any, void>} */
  async* changes(cursor, query, signal) {
    let at = cursor, attempts = null;
    while (!signal?.aborted) {
      const {url} = this;
      try {
        for await (const line of this.#stream(url, {cursor: at, ...query}, signal)) {
          attempts = null;
          if (!line.startsWith(MESSAGE) || signal?.aborted) continue;
          const message = JSON.parse(line.slice(MESSAGE.length));
          at = message.cursor;
          yield message;
        }
      } catch (failure) {
        if (failure instanceof LedgerError && !(failure instanceof WrongServer)) throw failure;
        attempts ??= {since: performance.now(), failures: new Map()};
        if (!signal?.aborted) await this.#recover(url, failure, attempts);
      }
    }
  }
}
