// posting.js: a POST request that costs little time.
//
// Calls that wait for a preconfirmation are not gathered, so there is a request for almost each.  Node's `fetch` then takes several times
// the CPU time of its own HTTP client.  This module uses that client where it exists, and gives it the parts of a Response that links need.

/** @typedef {{getReader: () => {read: () => Promise<{value?: Uint8Array}>}}} Body */
/** @typedef {Pick<Response, 'status' | 'ok' | 'text'> & {headers: Pick<Headers, 'get' | 'has'>, body: Body | null}} Reply */

/** @param {import('node:http').IncomingMessage} message @returns {Reply} */
function replyOf(message) {
  const {statusCode: status = 0, headers} = message, chunks = message[Symbol.asyncIterator]();
  message.on('error', () => {}); // the reader gets it too
  return {
    status,
    ok: status >= 200 && status < 300,
    headers: {get: (name) => headers[name.toLowerCase()]?.toString() ?? null, has: (name) => name.toLowerCase() in headers},
    body: {getReader: () => ({read: () => chunks.next()})},
    text: async () => Buffer.concat(await message.toArray()).toString(),
  };
}

/** @param {string} url @param {Uint8Array<ArrayBuffer>} body @param {AbortSignal} signal @param {boolean} isHurried @returns {Promise<Reply>} */
export async function post(url, body, signal, isHurried) {
  const http = isHurried ? globalThis.process?.getBuiltinModule?.(/^https:/i.test(url) ? 'node:https' : 'node:http') : undefined;
  if (!http) return fetch(url, {method: 'POST', body, signal});
  /** @type {Reply} */
  const reply = await new Promise((resolve, reject) => {
    const request = /** @type {typeof import('node:http')} */ (http).request(url, {method: 'POST'}, (message) => resolve(replyOf(message)));
    request.on('error', (cause) => reject(new Error('the request has failed', {cause}))).end(body);
    signal.addEventListener('abort', () => request.destroy()); // it leaves a connection alone that has served its request
  });
  if (reply.status < 300 || reply.status >= 400) return reply;
  await reply.text();
  return post(url, body, signal, false); // `fetch` follows redirections
}
