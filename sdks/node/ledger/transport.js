// transport.js: one HTTP request, and its response as text.  Every request of the client goes through here.
//
// A browser has only `fetch`.  In Node that takes seven times the CPU time of node:http, and at a thousand preconfirmations a second there
// is a request for almost each.  So Node uses that module and its global agent, which keeps the connections.

/** @typedef {object} Reply
 * @property {number} status
 * @property {boolean} ok
 * @property {(name: string) => string | null | undefined} header By its name in lower case.
 * @property {() => Promise<string | null>} read What has arrived of the body, or null at its end.  The rest waits at the server. */

/** `cut` fails whatever still waits.  It leaves a connection alone that has served its request.
 * @typedef {{reply: Promise<Reply>, cut: (reason?: string) => void}} Exchange */

/** @typedef {Uint8Array<ArrayBuffer>} Body With one, the request is a POST. */

const GIVEN_UP = 'the request was given up';
const HEADERS = {'User-Agent': 'dsdn-ledger-js'}; // some firewalls refuse a request without one

/** @param {number} status */
const isSuccess = (status) => status >= 200 && status < 300;

/** @param {string} url @param {Body} [body] @returns {Exchange} */
function overFetch(url, body) {
  const controller = new AbortController();
  const reply = fetch(url, {method: body ? 'POST' : 'GET', body, signal: controller.signal}).then(({status, ok, headers, body: stream}) => {
    const reader = stream?.getReader(), decoder = new TextDecoder();
    const read = async () => {
      const bytes = (await reader?.read())?.value;
      return bytes ? decoder.decode(bytes, {stream: true}) : null;
    };
    return {status, ok, header: (/** @type {string} */ name) => headers.get(name), read};
  });
  return {reply, cut: (reason = GIVEN_UP) => controller.abort(new Error(reason))};
}

/** The stream's own iterator costs several times as much.  @param {import('node:http').IncomingMessage} message @returns {Reply} */
function replyOf(message) {
  const {statusCode: status = 0, headers} = message;
  let text = '', hasEnded = false;
  /** @type {Error | undefined} */
  let failure;
  /** @type {((_?: unknown) => void) | null} */
  let wake = null;
  message.setEncoding('utf8').on('data', (more) => {
    if (text && !wake) message.pause();
    text += more;
    wake?.();
  }).on('end', () => {
    hasEnded = true;
    wake?.();
  }).on('error', (cause) => {
    failure = cause.message === 'aborted' ? new Error('the response was cut off') : cause;
    wake?.();
  });
  async function read() {
    while (!text && !hasEnded && !failure) {
      await new Promise((resolve) => { wake = resolve; });
      wake = null;
    }
    if (!text && failure) throw failure;
    const all = text;
    text = '';
    message.resume();
    return all || null;
  }
  return {status, ok: isSuccess(status), header: (name) => headers[name]?.toString(), read};
}

/** @param {typeof import('node:http')} http @param {string} url @param {Body} [body] @returns {Exchange} */
function overNode(http, url, body) {
  /** @type {Exchange['cut']} */
  let cut;
  /** @type {Promise<Reply>} */
  const reply = new Promise((resolve, reject) => {
    let hasReply = false;
    const goOnWith = (/** @type {Exchange} */ other) => {
      cut = other.cut;
      resolve(other.reply);
    };
    const request = http.request(url, {method: body ? 'POST' : 'GET', headers: HEADERS}, (message) => {
      hasReply = true;
      if (message.headers.location && Math.floor(Number(message.statusCode) / 100) === 3) {
        message.destroy();
        return goOnWith(overFetch(url, body)); // which follows redirections
      }
      cut = (reason = GIVEN_UP) => void (message.complete ? message.resume() : message.destroy(new Error(reason)));
      resolve(replyOf(message));
    });
    cut = (reason = GIVEN_UP) => void request.destroy(new Error(reason));
    request.on('error', (/** @type {NodeJS.ErrnoException} */ failure) => {
      if (hasReply) return; // its reader learns of it
      // A server may close a kept connection at any time, and every request is safe to repeat.
      if (request.reusedSocket && failure.code === 'ECONNRESET') goOnWith(overNode(http, url, body));
      else reject(failure.message ? failure : new Error(failure.code));
    }).end(body);
  });
  return {reply, cut: (reason) => cut?.(reason)};
}

/** @param {string} url @param {Body} [body] */
export function request(url, body) {
  const http = globalThis.process?.getBuiltinModule?.(/^https:/i.test(url) ? 'node:https' : 'node:http');
  return http ? overNode(/** @type {typeof import('node:http')} */ (http), url, body) : overFetch(url, body);
}

/** Null unless the response is JSON.  @param {Reply} reply */
export async function readAnswer(reply) {
  let content = '';
  for (let text; (text = await reply.read()) !== null;) content += text;
  return reply.header('content-type')?.includes('json') ? JSON.parse(content) : null;
}

/** Yields the complete lines that have arrived.  @param {Reply} reply @param {Exchange['cut']} cut @param {number} silentMs */
export async function* readLines(reply, cut, silentMs) {
  for (let begun = ''; ;) {
    const timer = setTimeout(cut, silentMs, 'it has fallen silent');
    const text = await reply.read().finally(() => clearTimeout(timer));
    if (text === null) return;
    const parts = text.split('\n');
    parts[0] = begun + parts[0];
    begun = parts.pop() ?? '';
    yield parts;
  }
}
