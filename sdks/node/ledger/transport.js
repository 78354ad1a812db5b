// transport.js: one HTTP request, and its response as text.  Every request of the client goes through here.
//
// A browser has only `fetch`.  Node uses node:http, which takes far less CPU time, and leaves only redirections to `fetch`.
// A request with a token follows no redirection, and takes no proxy to this machine.

import {isLoopback} from './tokens.js';

/** @typedef {object} Reply
 * @property {number} status
 * @property {boolean} ok
 * @property {(name: string) => string | null | undefined} header By its name in lower case.
 * @property {() => Promise<string | null>} read What has arrived of the body, or null at its end.  The rest waits at the server. */

/** `cut` fails whatever still waits.  It leaves a connection alone that has served its request.
 * @typedef {{reply: Promise<Reply>, cut: (reason?: string) => void}} Exchange */

/** With a body, the request is a POST.  @typedef {{body?: Uint8Array<ArrayBuffer>, headers?: Record<string, string>}} Content */

export const REDIRECTIONS = [0, 301, 302, 303, 307, 308]; // a browser hides the status of one that it does not follow
const IDLE_MS = 30000;
const UNREAD_MAX = 1 << 16; // characters of a body

/** Other runtimes imitate only parts of node:http. */
const isNode = globalThis.navigator?.userAgent?.startsWith('Node.js');

/** @type {Map<string, import('node:http').Agent>} By origin, and by whether they take no proxy. */
const agents = new Map();

/** A stream's own iterator would drop what arrived before a failure.  @param {import('node:http').IncomingMessage} response @returns {Reply} */
function replyFrom(response) {
  const status = response.statusCode ?? 0;
  let unread = '', wake = () => {};
  response.setEncoding('utf8').on('end', () => wake()).on('error', () => wake()).on('data', (text) => {
    unread += text;
    if (unread.length > UNREAD_MAX && !response.complete) response.pause();
    wake();
  });
  const read = async () => {
    while (!unread && !response.readableEnded) {
      if (response.errored) throw response.errored.message === 'aborted' ? new Error('the response was cut off') : response.errored;
      await new Promise((resolve) => { wake = () => resolve(null); });
    }
    const text = unread;
    unread = '';
    response.resume();
    return text || null;
  };
  return {status, ok: status >= 200 && status < 300, header: (name) => response.headers[name]?.toString(), read};
}

/** Some firewalls refuse a request without a User-Agent.  @param {URL} url @param {Content} content @returns {Exchange} */
function overHttp(url, {body, headers}) {
  const http = url.protocol === 'https:' ? process.getBuiltinModule('node:https') : process.getBuiltinModule('node:http');
  const isDirect = Boolean(headers?.Authorization) && isLoopback(url), route = `${url.origin} ${isDirect}`;
  const proxyEnv = isDirect ? undefined : /** @type {any} */ (http.globalAgent).options?.proxyEnv;
  const agent = agents.get(route) ?? new http.Agent({keepAlive: true, timeout: IDLE_MS, proxyEnv});
  agents.set(route, agent);
  const options = {agent, method: body ? 'POST' : 'GET', headers: {'User-Agent': 'dsdn-ledger-js', ...headers}};
  /** @type {PromiseWithResolvers<Reply>} */
  const {promise, resolve, reject} = Promise.withResolvers();
  /** @type {import('node:http').IncomingMessage | undefined} */
  let response;
  let isCut = false, outgoing = send();

  function send() {
    return http.request(url, options, (incoming) => resolve(replyFrom(response = incoming))).on('error', handleLoss).end(body);
  }

  /** If the host has vanished, each of its other connections would cost a timeout too. */
  function closeIdle() {
    for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
  }

  /** A server may close a kept connection at any time, and every request is safe to repeat.  @param {NodeJS.ErrnoException} failure */
  function handleLoss(failure) {
    if (response || isCut) return;
    closeIdle();
    if (outgoing.reusedSocket) outgoing = send();
    else reject(failure.message ? failure : new Error(failure.code));
  }

  /** @param {string} [reason] */
  function cut(reason) {
    if (isCut || response?.complete) return void response?.resume();
    const failure = new Error(reason);
    isCut = true;
    if (!response) closeIdle();
    (response ?? outgoing).destroy(failure);
    reject(failure);
  }

  return {reply: promise, cut};
}

/** @param {string} url @param {Content} content @returns {Exchange} */
function overFetch(url, {body, headers}) {
  const controller = new AbortController();
  /** @type {RequestInit} */
  const options = {method: body ? 'POST' : 'GET', body, headers, redirect: headers?.Authorization ? 'manual' : 'follow', signal: controller.signal};
  const reply = fetch(url, options).then(({status, ok, headers: received, body: stream}) => {
    const reader = stream?.getReader(), decoder = new TextDecoder();
    const read = async () => {
      const bytes = (await reader?.read())?.value;
      return bytes ? decoder.decode(bytes, {stream: true}) : null;
    };
    return {status, ok, header: (/** @type {string} */ name) => received.get(name), read};
  });
  return {reply, cut: (reason) => controller.abort(new Error(reason))};
}

/** @param {string} url @param {Content} [content] @returns {Exchange} */
export function request(url, content = {}) {
  if (!isNode) return overFetch(url, content);
  let exchange = overHttp(new URL(url), content);
  const reply = exchange.reply.then((first) => {
    if (!REDIRECTIONS.includes(first.status) || content.headers?.Authorization) return first;
    exchange.cut();
    return (exchange = overFetch(url, content)).reply;
  });
  return {reply, cut: (reason) => exchange.cut(reason)};
}

/** @param {Reply} reply */
export async function readBody(reply) {
  let content = '';
  for (let text; (text = await reply.read()) !== null;) content += text;
  return content;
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
