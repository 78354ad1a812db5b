// transport.js: one HTTP request, and its response as text.  Every request of the client goes through here.
//
// A browser has only `fetch`.  Node uses its own sockets, and leaves redirections and a configured proxy to `fetch`.

import {overSocket} from './sockets.js';

/** @typedef {object} Reply
 * @property {number} status
 * @property {boolean} ok
 * @property {(name: string) => string | null | undefined} header By its name in lower case.
 * @property {() => Promise<string | null>} read What has arrived of the body, or null at its end.  The rest waits at the server. */

/** `cut` fails whatever still waits.  It leaves a connection alone that has served its request.
 * @typedef {{reply: Promise<Reply>, cut: (reason?: string) => void}} Exchange */

/** With a body, the request is a POST.  @typedef {{body?: Uint8Array<ArrayBuffer>, authorization?: string}} Content */

const REDIRECTIONS = [301, 302, 303, 307, 308];

/** Null unless this is Node.  Other runtimes imitate only parts of its sockets.  @type {any} */
const nodeHttp = globalThis.navigator?.userAgent?.startsWith('Node.js') ? process.getBuiltinModule('node:http') : null;

/** @param {string} url @param {Content} content @returns {Exchange} */
function overFetch(url, {body, authorization}) {
  const controller = new AbortController();
  const options = {method: body ? 'POST' : 'GET', body, headers: authorization ? {authorization} : undefined, signal: controller.signal};
  const reply = fetch(url, options).then(({status, ok, headers, body: stream}) => {
    const reader = stream?.getReader(), decoder = new TextDecoder();
    const read = async () => {
      const bytes = (await reader?.read())?.value;
      return bytes ? decoder.decode(bytes, {stream: true}) : null;
    };
    return {status, ok, header: (/** @type {string} */ name) => headers.get(name), read};
  });
  return {reply, cut: (reason) => controller.abort(new Error(reason))};
}

/** @param {string} url @param {Content} [content] @returns {Exchange} */
export function request(url, content = {}) {
  if (!nodeHttp || nodeHttp.globalAgent.options?.proxyEnv) return overFetch(url, content);
  let exchange = overSocket(new URL(url), content);
  const reply = exchange.reply.then((first) => {
    if (!REDIRECTIONS.includes(first.status)) return first;
    exchange.cut();
    return (exchange = overFetch(url, content)).reply;
  });
  return {reply, cut: (reason) => exchange.cut(reason)};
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
