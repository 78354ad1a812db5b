// One connection to a node: frames, HELLO, PING, BYE and requests (docs/formats/peers.md).
import {concat, toHex, toText, view} from './bytes.js';

const HELLO = 0x01, PING = 0x02, BYE = 0x03;
const MORE = 1, RESPONSE = 2, BULK = 2 << 2;
const OK = 0, UNSUPPORTED = 3;
const HEAD = 8, BODY_MAX = 16384;
const HELLO_MS = 10000, SILENT_MS = 60000;

/**
 * @typedef {object} Listener
 * @property {(network: string) => void} up
 * @property {(kind: number, body: Uint8Array) => void} notification
 * @property {(reason: string) => void} ended Called once.
 */

export class Link {
  isUp = false;
  #ended = false;
  #socket;
  #genesis;
  #listener;
  #input = new Uint8Array();
  #lastRequest = 0;
  /** @type {Map<number, (response: Uint8Array | null) => void>} */
  #requests = new Map();
  #timer = setTimeout(() => this.end('the node did not answer within 10 seconds'), HELLO_MS);

  /** @param {string} url @param {Uint8Array} genesis @param {Listener} listener */
  constructor(url, genesis, listener) {
    this.#genesis = genesis;
    this.#listener = listener;
    this.#socket = new WebSocket(url, 'dsdn-guest.1');
    this.#socket.binaryType = 'arraybuffer';
    this.#socket.onopen = () => this.#send(HELLO, 0, 0, concat([1, 0, 0, 0], genesis, [0, 255], new Uint8Array(29)));
    this.#socket.onmessage = ({data}) => (data instanceof ArrayBuffer ? this.#receive(new Uint8Array(data)) : this.end('the node sent text'));
    this.#socket.onclose = ({reason}) => this.end(reason || (this.isUp ? 'the connection was lost' : 'no WebSocket could be opened'));
  }

  /** @param {string} reason */
  end(reason) {
    if (this.#ended) return;
    this.#ended = true;
    this.isUp = false;
    clearTimeout(this.#timer);
    this.#socket.close();
    for (const respond of this.#requests.values()) respond(null);
    this.#listener.ended(reason);
  }

  /**
   * Sends a request in the bulk lane.  The response begins with its status; null: there was none in time.
   * @param {number} kind @param {Uint8Array} body @param {number} timeoutMs
   * @returns {Promise<Uint8Array | null>}
   */
  request(kind, body, timeoutMs) {
    const number = ++this.#lastRequest;
    return new Promise((resolve) => {
      const respond = (/** @type {Uint8Array | null} */ response) => {
        clearTimeout(timer);
        this.#requests.delete(number);
        resolve(response);
      };
      const timer = setTimeout(respond, timeoutMs, null);
      this.#requests.set(number, respond);
      this.#send(kind, BULK, number, body);
    });
  }

  /** @param {number} kind @param {number} flags @param {number} request @param {Uint8Array} body */
  #send(kind, flags, request, body) {
    for (let at = 0; at < body.length; at += BODY_MAX) {
      const frame = concat([0, 0, kind, at + BODY_MAX < body.length ? flags | MORE : flags, 0, 0, 0, 0], body.subarray(at, at + BODY_MAX));
      view(frame).setUint16(0, frame.length - HEAD, true);
      view(frame).setUint32(4, request, true);
      this.#socket.send(frame);
    }
  }

  /** @param {Uint8Array} bytes */
  #receive(bytes) {
    let input = concat(this.#input, bytes);
    while (!this.#ended && input.length >= HEAD) {
      const end = HEAD + view(input).getUint16(0, true);
      if (end > HEAD + BODY_MAX || input[3] & MORE) return this.end('the node sent a message that is too long');
      if (input.length < end) break;
      this.#take(input[2], input[3], view(input).getUint32(4, true), input.slice(HEAD, end));
      input = input.subarray(end);
    }
    this.#input = input;
    if (!this.isUp) return;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.end('the node was silent for a minute'), SILENT_MS);
  }

  /** @param {number} kind @param {number} flags @param {number} request @param {Uint8Array} body */
  #take(kind, flags, request, body) {
    if (kind === BYE) this.end(`the node ended the connection: ${toText(body.subarray(1))}`);
    else if (!this.isUp) this.#greet(kind, body);
    else if (flags & RESPONSE) this.#requests.get(request)?.(body);
    else if (request) this.#send(kind, RESPONSE, request, Uint8Array.of(kind === PING ? OK : UNSUPPORTED));
    else this.#listener.notification(kind, body);
  }

  /** @param {number} kind @param {Uint8Array} body */
  #greet(kind, body) {
    if (kind !== HELLO || body.length < 67 || view(body).getUint16(0, true) !== 1) return this.end('the node speaks another protocol');
    const genesis = toHex(body.subarray(4, 36));
    if (genesis !== toHex(this.#genesis)) return this.end(`the node is on another network, with genesis ${genesis}`);
    this.isUp = true;
    this.#listener.up(toText(body.subarray(67, 67 + body[66])));
  }
}
