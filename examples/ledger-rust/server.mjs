// The back end of index.html.  It alone reaches the ledger and has its token, so it decides who sees what.
//
//     node server.mjs LEDGER_URL [TOKEN_FILE]
//
// A user is a key that stays in the browser, and signs both transactions and requests.  No request and no answer of the ledger is
// passed on as it is: each route names what it asks for and what it gives away.
import {createPublicKey, verify} from 'node:crypto';
import {readFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {LedgerError, connect} from './ledger.mjs';

/** @import {IncomingMessage, ServerResponse} from 'node:http' */
/** @typedef {(user: string, request: IncomingMessage, response: ServerResponse) => Promise<object | void>} Route */

const PORT = Number(process.env.PORT ?? 26660);
const ORIGIN = process.env.ORIGIN ?? `http://127.0.0.1:${PORT}`; // behind a proxy with TLS, the address that users see
const EVENTS = ['TicketIssued', 'TicketGiven'];
const PROOF_AGE_MAX_MS = 60000;
const BODY_MAX = 4096;
const FILES = new Map([['/', ['index.html', 'text/html']], ['/ledger.mjs', ['ledger.mjs', 'text/javascript']]]);

const [ledgerUrl, tokenFile] = process.argv.slice(2);
if (!ledgerUrl) {
  console.error('usage: node server.mjs LEDGER_URL [TOKEN_FILE]');
  process.exit(1);
}
/** @type {any} */
const ledger = await connect(ledgerUrl.split(','), {token: tokenFile && readFileSync(tokenFile, 'utf8')}).catch((error) => {
  console.error(error.message);
  process.exit(1);
});

class Refusal extends Error {
  /** @param {number} status @param {string} message */
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

// ---- who sees what ----

/** Everybody who reaches this server may use it.  Look the key up among your customers before others can.  @type {(user: string) => boolean} */
const isCustomer = () => true;

/** @param {string} user */
const visibleTo = (user) => ({index: 'by_holder', prefix: user});

/** What the page needs to sign a transaction.  @type {Route} */
async function terms(user) {
  const {genesis, events, atomic, reference} = ledger.schema;
  const schema = {genesis, atomic, reference, events: events.filter((/** @type {any} */ {name}) => EVENTS.includes(name))};
  return {schema, nonce: await ledger.nextNonce(user), validUntil: Date.now() + 86400000};
}

/** The user's tickets in the preconfirmed state, and whether each is the same on Celestia.  @type {Route} */
async function tickets(user) {
  const read = async (/** @type {string} */ state) => (await ledger.page('ticket', {...visibleTo(user), limit: 1000, state})).rows;
  const rows = await read('preconfirmed'), settled = new Set((await read('included')).map((/** @type {object} */ row) => JSON.stringify(row)));
  return rows.map((/** @type {any} */ row) => ({seat: row.seat, isExpired: Boolean(row.state), isSettled: settled.has(JSON.stringify(row))}));
}

/** An empty line now, and whenever those tickets have changed on Celestia.  @type {Route} */
async function changes(user, _, response) {
  const left = new AbortController();
  response.on('close', () => left.abort());
  const watcher = ledger.watch('ticket', {...visibleTo(user), signal: left.signal});
  while (!(await watcher.next()).done) response.write('\n');
}

/** The rules decide what a key may do.  It is safe to repeat.  The answer leaves out the changed rows, which may be somebody else's.  @type {Route} */
async function submit(user, request) {
  const {bytes, wait} = await jsonOf(request);
  if (typeof bytes !== 'string' || bytes.slice(4, 68) !== user) throw new Refusal(403, 'this transaction is not yours'); // its author
  return {state: (await ledger.submit(bytes, {wait})).state};
}

const ROUTES = new Map([['GET /terms', terms], ['GET /tickets', tickets], ['GET /changes', changes], ['POST /submit', submit]]);

// ---- HTTP ----

/** The page signs each request with its time.  That text is longer than a transaction's ID, so it cannot serve as one.
 * @param {IncomingMessage} request */
function userOf({method, url, headers}) {
  const [, user, time, signature] = /^Holder ([0-9a-f]{64}) (\d{1,15}) ([0-9a-f]{128})$/.exec(headers.authorization ?? '') ?? [];
  if (!user) throw new Refusal(401, 'the request is not signed');
  if (Math.abs(Date.now() - Number(time)) > PROOF_AGE_MAX_MS) throw new Refusal(401, 'the request is too old, or your clock is wrong');
  const key = createPublicKey({format: 'jwk', key: {kty: 'OKP', crv: 'Ed25519', x: Buffer.from(user, 'hex').toString('base64url')}});
  const signed = Buffer.from(`request ${method} ${ORIGIN}${url} at ${time}`);
  if (!verify(null, signed, key, Buffer.from(signature, 'hex'))) throw new Refusal(401, 'the signature is wrong');
  if (!isCustomer(user)) throw new Refusal(403, 'this key is not that of a customer');
  return user;
}

/** @param {IncomingMessage} request */
async function jsonOf(request) {
  if (!(Number(request.headers['content-length']) <= BODY_MAX)) throw new Refusal(413, `the body must have a length of at most ${BODY_MAX} bytes`);
  let body = '';
  for await (const text of request.setEncoding('utf8')) body += text;
  try {
    return JSON.parse(body) ?? {};
  } catch {
    throw new Refusal(400, 'the body is not JSON');
  }
}

/** Other messages can name the ledger's hosts, so they only go to the log.  @param {unknown} error */
function refusalFor(error) {
  if (error instanceof Refusal) return error;
  const {code, outcome, message} = error instanceof LedgerError ? error : /** @type {Partial<LedgerError>} */ ({});
  if (outcome === 'rejected' || outcome === 'never' || code === 'INVALID') return new Refusal(400, String(message));
  console.error(error);
  return new Refusal(502, outcome ? `${code}: the transaction may still take effect` : 'the ledger is not available');
}

/** @param {IncomingMessage} request @param {ServerResponse} response */
async function answer(request, response) {
  // Another site could give its own name this machine's address, and so use this server from a visitor's browser.
  if (request.headers.host !== new URL(ORIGIN).host) throw new Refusal(421, `open ${ORIGIN}`);
  const [file, type] = FILES.get(request.url ?? '') ?? [];
  if (file) return response.setHeader('Content-Type', type).end(readFileSync(new URL(file, import.meta.url)));
  const route = ROUTES.get(`${request.method} ${request.url}`);
  if (!route) throw new Refusal(404, 'there is no such route');
  response.end(JSON.stringify(await route(userOf(request), request, response)));
}

createServer((request, response) => {
  response.setHeaders(new Map([['Content-Type', 'application/json'], ['Cache-Control', 'no-store'], ['X-Frame-Options', 'DENY']]));
  answer(request, response).catch((error) => {
    const {status, message} = refusalFor(error);
    if (response.headersSent) response.destroy();
    else response.writeHead(status).end(JSON.stringify({message}));
  });
}).listen(PORT, '127.0.0.1', () => console.log(`open ${ORIGIN}`));
