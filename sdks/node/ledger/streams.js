// streams.js: lets all subscriptions of a client share one connection, because a browser has only six for a server.
//
// A stream is a cursor and the subscribers that have got every message up to it.  A new subscriber begins a stream of its own, and two
// streams merge when they are at the same cursor.  So one that reads old batches holds up nobody, and joins the others when it has
// caught up.  A stream is read only while one of its subscribers waits.  One that lets its messages pile up is split off again.

/** @import * as api from '../ledger.js' */
/** @import {Servers} from './servers.js' */
import {LedgerError} from './errors.js';

const BACKLOG_MAX = 8; // messages that a subscriber has not taken
const SELECT_LENGTH_MAX = 7500; // nginx refuses a request line over 8 KiB
const SELECTIONS_MAX = 256;
const IDLE_CONNECTIONS_MAX = 2;

/** @typedef {object} Subscriber
 * @property {Record<string, string>} selection With its table; empty for everything.
 * @property {(api.Batch | api.Rollback)[]} backlog
 * @property {unknown} [failure] It follows the backlog.
 * @property {(() => void) | null} wake Set while it waits. */

/** @typedef {object} Stream
 * @property {string} cursor
 * @property {string} final
 * @property {Subscriber[]} subscribers
 * @property {{messages: AsyncGenerator<any, void>, controller: AbortController, subscribers: Subscriber[], isBusy: boolean} | null} connection */

/** @param {Subscriber[]} subscribers */
const selectText = (subscribers) => JSON.stringify(subscribers.map(({selection}) => selection));

/** @param {Stream} stream */
const isAwaited = ({subscribers}) => subscribers.some(({wake}) => wake);

/** @param {Stream} stream */
const keepsUp = ({subscribers}) => subscribers.every(({backlog}) => backlog.length < BACKLOG_MAX);

/** @param {Subscriber} subscriber */
function wake(subscriber) {
  subscriber.wake?.();
  subscriber.wake = null;
}

/** @param {Stream} stream */
function disconnect(stream) {
  stream.connection?.controller.abort();
  stream.connection = null;
}

export class Streams {
  #servers;
  /** @type {Set<Stream>} */
  #streams = new Set();
  #isDue = false;

  /** @param {Servers} servers */
  constructor(servers) {
    this.#servers = servers;
  }

  /** @param {string} cursor @param {Record<string, string>} query @param {AbortSignal} [signal]
   * @returns {AsyncGenerator<api.Batch | api.Rollback, void>} */
  async* follow(cursor, {final = 'false', ...selection}, signal) {
    /** @type {Subscriber} */
    const subscriber = {selection, backlog: [], wake: null};
    const leave = () => this.#remove(subscriber);
    this.#streams.add({cursor, final, subscribers: [subscriber], connection: null});
    signal?.addEventListener('abort', leave);
    try {
      while (!signal?.aborted) {
        const message = subscriber.backlog.shift();
        if (message) yield message;
        else if (subscriber.failure) throw subscriber.failure;
        else await new Promise((resolve) => { subscriber.wake = () => resolve(null); this.#schedule(); });
      }
    } finally {
      signal?.removeEventListener('abort', leave);
      leave();
    }
  }

  /** The others keep their connection.  @param {Subscriber} subscriber */
  #remove(subscriber) {
    for (const stream of this.#streams) {
      stream.subscribers = stream.subscribers.filter((other) => other !== subscriber);
      if (stream.subscribers.length) continue;
      disconnect(stream);
      this.#streams.delete(stream);
    }
    wake(subscriber);
  }

  /** @param {Subscriber} subscriber @param {unknown} failure */
  #fail(subscriber, failure) {
    subscriber.failure = failure;
    this.#remove(subscriber);
  }

  /** @param {Stream} stream @param {Subscriber[]} leaving */
  #split(stream, leaving) {
    if (!leaving.length) return;
    disconnect(stream);
    stream.subscribers = stream.subscribers.filter((subscriber) => !leaving.includes(subscriber));
    for (const subscriber of leaving) this.#streams.add({...stream, subscribers: [subscriber]});
    if (!stream.subscribers.length) this.#streams.delete(stream);
  }

  #schedule() {
    if (this.#isDue) return;
    this.#isDue = true;
    queueMicrotask(() => {
      this.#isDue = false;
      this.#merge();
      for (const stream of this.#streams) {
        if (isAwaited(stream) && !stream.connection?.isBusy) this.#read(stream);
      }
    });
  }

  #merge() {
    /** @type {Map<string, Stream>} The last stream at each place. */
    const places = new Map();
    for (const stream of [...this.#streams].filter(keepsUp)) {
      const place = `${stream.cursor} ${stream.final}`, other = places.get(place);
      const all = [...(other?.subscribers ?? []), ...stream.subscribers];
      if (other && all.length <= SELECTIONS_MAX && encodeURIComponent(selectText(all)).length <= SELECT_LENGTH_MAX) {
        disconnect(other);
        disconnect(stream);
        other.subscribers = all;
        this.#streams.delete(stream);
      } else {
        places.set(place, stream);
      }
    }
  }

  /** @param {Stream} stream */
  #connect({cursor, final, subscribers}) {
    [...this.#streams].filter((other) => other.connection && !isAwaited(other)).slice(IDLE_CONNECTIONS_MAX - 1).forEach(disconnect);
    const controller = new AbortController();
    const query = subscribers.length > 1 ? {select: selectText(subscribers)} : subscribers[0].selection;
    return {messages: this.#servers.changes(cursor, {...query, final}, controller.signal), controller, subscribers, isBusy: false};
  }

  /** Reads one message.  @param {Stream} stream */
  async #read(stream) {
    const connection = stream.connection ??= this.#connect(stream);
    connection.isBusy = true;
    try {
      const {value} = await connection.messages.next();
      if (stream.connection === connection) this.#deliver(stream, connection.subscribers, value);
    } catch (failure) {
      if (stream.connection === connection) this.#handleFailure(stream, connection.subscribers, failure);
    }
    connection.isBusy = false;
    this.#schedule();
  }

  /** @param {Stream} stream @param {Subscriber[]} asked Those for which the connection was made.  @param {any} shared */
  #deliver(stream, asked, {selections, ...shared}) {
    const present = new Set(stream.subscribers);
    stream.cursor = shared.cursor;
    asked.forEach((subscriber, i) => {
      if (!present.has(subscriber)) return;
      if (selections?.[i] === null) return this.#fail(subscriber, new LedgerError('CURSOR_GONE', 'the changes of this selection are not kept'));
      const message = selections && 'table' in subscriber.selection ? {...shared, events: [], changes: selections[i]} : shared;
      subscriber.backlog.push({...message});
      wake(subscriber);
    });
    if (stream.subscribers.length > 1) this.#split(stream, stream.subscribers.filter(({backlog}) => backlog.length >= BACKLOG_MAX));
  }

  /** @param {Stream} stream @param {Subscriber[]} asked @param {any} failure */
  #handleFailure(stream, asked, failure) {
    disconnect(stream);
    const [, number] = /^\w+: selection (\d+): /.exec(failure.message) ?? [];
    const culprit = asked[Number(number)];
    for (const subscriber of culprit ? [culprit] : stream.subscribers) this.#fail(subscriber, failure);
  }
}
