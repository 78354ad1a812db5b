// sockets.js: HTTP/1.1 over Node's sockets, which are kept for the next request.
//
// At a thousand preconfirmations a second there is a request for almost each.  `fetch` would then take most of the client's CPU time, and
// node:http more than signing and verifying.  A connection has one request at a time, and is used again only after a whole response.

/** @import {Content, Exchange, Reply} from './transport.js' */

const IDLE_MS = 30000;
const HEAD_MAX = 1 << 16; // bytes of a response's head, or between two chunks
const STATUS_LINE = /^HTTP\/1\.([01]) (\d{3})(?: |$)/;
const CHUNK_LINE = /^[0-9a-f]{1,12}(?![0-9a-z])/i;

/** @type {Map<string, Connection[]>} By origin, the most recent last. */
const idleConnections = new Map();
/** @type {Buffer | undefined} Every socket reads into it. */
let arrived;

/** A response, from its status line on.  @implements {Reply} */
class Incoming {
  /** @type {Map<string, string>} */
  headers = new Map();
  /** What has not been read. */
  text = '';
  hasEnded = false;
  /** @type {Error | null} */
  failure = null;
  /** @type {((_?: unknown) => void) | null} Set while its reader waits. */
  wake = null;
  /** @type {import('node:net').Socket | null} Its socket, while that waits for the reader. */
  paused = null;

  /** @param {number} status @param {boolean} mayKeep */
  constructor(status, mayKeep) {
    this.status = status;
    this.ok = status >= 200 && status < 300;
    this.mayKeep = mayKeep;
  }

  /** @param {string} name */
  header(name) {
    return this.headers.get(name);
  }

  async read() {
    while (!this.text && !this.hasEnded && !this.failure) await new Promise((resolve) => { this.wake = resolve; });
    const {text} = this;
    if (!text && this.failure) throw this.failure;
    this.text = '';
    this.wake = null;
    this.resume();
    return text || null;
  }

  resume() {
    this.paused?.resume();
    this.paused = null;
  }
}

/** @typedef {{bytes: Buffer, connection: Connection | null, incoming: Incoming | null} & Omit<PromiseWithResolvers<Reply>, 'promise'>} Outgoing */

class Connection {
  #url;
  #socket;
  #decoder = new (process.getBuiltinModule('node:string_decoder').StringDecoder)();
  #idleTimer = setTimeout(() => this.#outgoing || this.#close(), IDLE_MS).unref();
  /** @type {Outgoing | null} */
  #outgoing = null;
  #wasUsed = false;
  /** @type {'header' | 'body' | 'size' | 'chunk' | 'chunk end' | 'trailer'} What comes next, after the status line. */
  #part = 'header';
  /** Of the body or the chunk. */
  #bytesLeft = 0;
  #line = '';
  #headBytes = 0;

  /** @param {URL} url */
  constructor(url) {
    const net = process.getBuiltinModule('node:net'), host = url.hostname.replace(/^\[|\]$/g, ''), isSecure = url.protocol === 'https:';
    const buffer = arrived ??= Buffer.allocUnsafe(1 << 16);
    const onread = {buffer, callback: (/** @type {number} */ length) => this.#receive(buffer, length)};
    const options = {host, port: Number(url.port || (isSecure ? 443 : 80)), onread};
    this.#url = url;
    this.#socket = isSecure ? process.getBuiltinModule('node:tls').connect({...options, servername: net.isIP(host) ? undefined : host}) : net.connect(options);
    this.#socket.setNoDelay().on('error', (failure) => this.#handleLoss(failure)).on('end', () => this.#handleLoss());
  }

  /** @param {Outgoing} outgoing */
  send(outgoing) {
    this.#outgoing = outgoing;
    outgoing.connection = this;
    this.#socket.ref().write(outgoing.bytes);
  }

  /** @param {Error} failure */
  fail(failure) {
    const outgoing = this.#close();
    if (!outgoing) return;
    outgoing.reject(failure);
    if (outgoing.incoming) {
      outgoing.incoming.failure = failure;
      outgoing.incoming.wake?.();
    } else { // if the host has vanished, each of its other connections would cost a timeout too
      for (const other of idleConnections.get(this.#url.origin)?.splice(0) ?? []) other.#close();
    }
  }

  /** Gives the request that it had. */
  #close() {
    const idle = idleConnections.get(this.#url.origin) ?? [], at = idle.indexOf(this);
    if (at >= 0) idle.splice(at, 1);
    clearTimeout(this.#idleTimer);
    this.#socket.destroy();
    return this.#detach();
  }

  #detach() {
    const outgoing = this.#outgoing;
    if (outgoing) outgoing.connection = null;
    this.#outgoing = null;
    return outgoing;
  }

  /** A server may close a kept connection at any time, and every request is safe to repeat.  @param {NodeJS.ErrnoException} [failure] */
  #handleLoss(failure) {
    const outgoing = this.#outgoing;
    if (outgoing && !outgoing.incoming && this.#wasUsed) {
      this.#close();
      new Connection(this.#url).send(outgoing);
    } else if (outgoing?.incoming && this.#bytesLeft === Infinity && !failure) {
      this.#finish(outgoing.incoming, false);
    } else {
      this.fail(failure?.message ? failure : new Error(failure?.code ?? 'the response was cut off'));
    }
  }

  /** False: nobody reads, so the rest waits at the server.  @param {Buffer} bytes @param {number} length */
  #receive(bytes, length) {
    const text = bytes.toString('latin1', 0, length), incoming = this.#outgoing?.incoming, isUnread = Boolean(incoming?.text);
    try {
      for (let at = 0; at < length;) {
        if (!this.#outgoing) throw new Error('nothing was asked');
        at = this.#bytesLeft ? this.#takeContent(bytes, at, length) : this.#takeLine(this.#outgoing, text, at);
      }
    } catch (failure) {
      this.fail(/** @type {Error} */ (failure));
    }
    if (!incoming || !isUnread || incoming.hasEnded) return true;
    incoming.paused = this.#socket;
    return false;
  }

  /** Gives the place after it.  @param {Buffer} bytes @param {number} at @param {number} length */
  #takeContent(bytes, at, length) {
    const incoming = /** @type {Incoming} */ (this.#outgoing?.incoming), end = Math.min(length, at + this.#bytesLeft);
    incoming.text += this.#decoder.write(bytes.subarray(at, end));
    incoming.wake?.();
    this.#headBytes = 0;
    this.#bytesLeft -= end - at;
    if (!this.#bytesLeft && this.#part === 'body') this.#finish(incoming, incoming.mayKeep);
    else if (!this.#bytesLeft) this.#part = 'chunk end';
    return end;
  }

  /** Gives the place after it.  @param {Outgoing} outgoing @param {string} text @param {number} at */
  #takeLine(outgoing, text, at) {
    const end = text.indexOf('\n', at) + 1 || text.length, line = this.#line + text.slice(at, end), isWhole = line.endsWith('\n');
    if ((this.#headBytes += end - at) > HEAD_MAX) throw new Error('the head of its answer is too long');
    this.#line = isWhole ? '' : line;
    if (isWhole && !this.#understands(outgoing, line.trimEnd())) throw new Error('its answer is not HTTP/1.1');
    return end;
  }

  /** @param {Outgoing} outgoing @param {string} line */
  #understands(outgoing, line) {
    const {incoming} = outgoing;
    if (!incoming) {
      const [, minor, status] = STATUS_LINE.exec(line) ?? [];
      outgoing.incoming = new Incoming(Number(status), minor === '1');
      this.#part = 'header';
      return Boolean(status);
    }
    switch (this.#part) {
      case 'header': {
        const colon = line.indexOf(':');
        if (colon > 0) incoming.headers.set(line.slice(0, colon).toLowerCase(), line.slice(colon + 1).trimStart());
        return line ? colon > 0 : this.#beginBody(outgoing, incoming);
      }
      case 'size':
        if (!CHUNK_LINE.test(line)) return false;
        this.#bytesLeft = parseInt(line, 16);
        this.#part = this.#bytesLeft ? 'chunk' : 'trailer';
        return true;
      case 'chunk end':
        this.#part = 'size';
        return !line;
      default:
        if (!line) this.#finish(incoming, incoming.mayKeep);
        return true;
    }
  }

  /** @param {Outgoing} outgoing @param {Incoming} incoming */
  #beginBody(outgoing, incoming) {
    const {status} = incoming, coding = incoming.header('transfer-encoding'), length = incoming.header('content-length');
    if (status < 200) {
      outgoing.incoming = null; // the answer follows
      return true;
    }
    if (coding ? coding.toLowerCase() !== 'chunked' : !/^\d{1,15}$/.test(length ?? '0')) return false;
    incoming.mayKeep &&= !/\bclose\b/i.test(incoming.header('connection') ?? '');
    this.#part = coding ? 'size' : 'body';
    this.#bytesLeft = coding ? 0 : Number(length ?? Infinity);
    outgoing.resolve(incoming);
    if (status === 204 || status === 304 || (!coding && !this.#bytesLeft)) this.#finish(incoming, incoming.mayKeep);
    return true;
  }

  /** A server can answer before it has taken the whole request.  @param {Incoming} incoming @param {boolean} mayKeep */
  #finish(incoming, mayKeep) {
    incoming.text += this.#decoder.end();
    incoming.hasEnded = true;
    incoming.wake?.();
    if (!mayKeep || this.#socket.writableLength) return void this.#close();
    const {origin} = this.#url, idle = idleConnections.get(origin) ?? [];
    incoming.resume();
    this.#detach();
    this.#wasUsed = true;
    this.#bytesLeft = this.#headBytes = 0;
    this.#idleTimer.refresh();
    this.#socket.unref();
    if (idle.push(this) === 1) idleConnections.set(origin, idle);
  }
}

/** Some firewalls refuse a request without a User-Agent.  @param {URL} url @param {Content} content @returns {Exchange} */
export function overSocket(url, {body, authorization}) {
  let head = `${body ? 'POST' : 'GET'} ${url.pathname}${url.search} HTTP/1.1\r\nHost: ${url.host}\r\nUser-Agent: dsdn-ledger-js\r\n`;
  if (authorization) head += `Authorization: ${authorization}\r\n`;
  head += body ? `Content-Length: ${body.length}\r\n\r\n` : '\r\n';
  const bytes = Buffer.allocUnsafe(head.length + (body?.length ?? 0));
  bytes.write(head, 'latin1');
  if (body) bytes.set(body, head.length);
  /** @type {PromiseWithResolvers<Reply>} */
  const {promise, resolve, reject} = Promise.withResolvers();
  /** @type {Outgoing} */
  const outgoing = {bytes, connection: null, incoming: null, resolve, reject};
  (idleConnections.get(url.origin)?.pop() ?? new Connection(url)).send(outgoing);
  return {reply: promise, cut: (reason) => outgoing.connection?.fail(new Error(reason))};
}
