// The load of bench/ledger-sequencer --latency: payments on a fixed schedule, to a ledger or to PostgreSQL.
//
// Both get the same schedule, and each payment is timed from when it was due, so a pause counts for every payment that it holds up.
// It prints the milliseconds of each payment as JSON, how many of them got no preconfirmation, and its CPU time for each.
//
// usage: node ledger_latency.mjs COUNT RATE PURSES ledger CLIENT URL KEY_FILE
//        node ledger_latency.mjs COUNT RATE PURSES postgres http|https     The first is a Unix socket, and the second TLS.
import {once} from 'node:events';
import {readFileSync} from 'node:fs';
import {createConnection} from 'node:net';
import {connect as connectTls} from 'node:tls';
import {pathToFileURL} from 'node:url';
import {Worker, isMainThread, parentPort, workerData} from 'node:worker_threads';

/** @typedef {(payer: number, payee: number) => Promise<boolean>} Payer It gives false if the answer had to wait for Celestia. */
/** @typedef {(statement: string) => Promise<void>} Session */

const POSTGRES_SESSIONS = 16;
/** @type {import('node:net').Socket[]} */
const sockets = [];
const nowMs = () => Number(process.hrtime.bigint()) / 1e6; // the same in every thread

/** Node's timers are up to a millisecond late, which is more than a payment takes.  A thread can sleep more exactly.
 * @param {{begunMs: number, count: number, rate: number}} schedule */
function tick({begunMs, count, rate}) {
  const nothing = new Int32Array(new SharedArrayBuffer(4));
  for (let number = 0; number < count; number++) {
    Atomics.wait(nothing, 0, 0, Math.max(0, begunMs + 1000 * number / rate - nowMs()));
    parentPort?.postMessage(number);
  }
}

/** @param {string[]} parameters @returns {Promise<Payer>} */
async function ledgerPayer([client, url, keyFile]) {
  const {Key, connect} = await import(pathToFileURL(client).href);
  const ledger = await connect(url), key = await Key.fromSeed(readFileSync(keyFile, 'utf8'));
  return async (payer, payee) => {
    const {state} = await ledger.send(key, {type: 'Paid', payload: {payer, payee, amount: 1}}, {wait: 'preconfirmed'});
    return state === 'preconfirmed';
  };
}

async function secureSocket() {
  const host = '127.0.0.1', socket = createConnection({host, port: Number(process.env.PGPORT), noDelay: true});
  socket.write(Buffer.from('0000000804d2162f', 'hex')); // SSLRequest
  if (String(await once(socket, 'data')) !== 'S') throw new Error('PostgreSQL offers no TLS');
  return connectTls({socket, host});
}

/** The least of PostgreSQL's protocol, so that no driver's time counts against it.  @param {boolean} isSecure @returns {Promise<Session>} */
async function postgresSession(isSecure) {
  const socket = isSecure ? await secureSocket() : createConnection(`${process.env.PGHOST}/.s.PGSQL.${process.env.PGPORT}`);
  sockets.push(socket);
  let unread = Buffer.alloc(0), ready = () => {};
  socket.on('data', (/** @type {Buffer} */ data) => {
    unread = Buffer.concat([unread, data]);
    while (unread.length >= 5 && unread.length > unread.readInt32BE(1)) {
      const end = 1 + unread.readInt32BE(1), type = String.fromCharCode(unread[0]);
      if (type === 'E' || type === 'N') throw new Error(`PostgreSQL says: ${unread.subarray(5, end).toString().replaceAll('\0', ' ')}`);
      if (type === 'Z') ready();
      unread = unread.subarray(end);
    }
  });
  /** @type {(type: string, content: string) => Promise<void>} */
  const request = (type, content) => new Promise((resolve) => {
    const message = Buffer.from(`${type}SIZE${content}\0`);
    message.writeInt32BE(message.length - type.length, type.length);
    ready = resolve;
    socket.write(message);
  });
  await request('', `\0\x03\0\0user\0${process.env.PGUSER}\0database\0${process.env.PGDATABASE}\0`);
  return (statement) => request('Q', statement);
}

/** The statement is in payment.sql.  @param {string[]} parameters @returns {Promise<Payer>} */
async function postgresPayer([scheme]) {
  const idle = await Promise.all(Array.from({length: POSTGRES_SESSIONS}, () => postgresSession(scheme === 'https')));
  /** @type {((session: Session) => void)[]} */
  const waiting = [];
  await Promise.all(idle.map((run) => run(`PREPARE pay (integer, integer) AS ${readFileSync('payment.sql', 'utf8')}`)));
  return async (payer, payee) => {
    /** @type {Session} */
    const run = idle.pop() ?? await new Promise((resolve) => { waiting.push(resolve); });
    await run(`EXECUTE pay (${payer}, ${payee})`);
    if (waiting.length) waiting.shift()?.(run);
    else idle.push(run);
    return true;
  };
}

async function measure() {
  const [count, rate, purses] = process.argv.slice(2, 5).map(Number), half = Math.floor(purses / 2);
  const pay = await (process.argv[5] === 'postgres' ? postgresPayer : ledgerPayer)(process.argv.slice(6));
  const begunMs = nowMs() + 500, cpu = process.cpuUsage();
  /** @type {Promise<number>[]} */
  const payments = [];
  let late = 0;
  const ticker = new Worker(new URL(import.meta.url), {workerData: {begunMs, count, rate}});
  ticker.on('message', (number) => payments.push(pay(number * 2654435761 % half, half + number * 40503 % half).then((isEarly) => {
    if (!isEarly) late++;
    return nowMs() - (begunMs + 1000 * number / rate);
  })));
  await once(ticker, 'exit');
  const ms = await Promise.all(payments), {user, system} = process.cpuUsage(cpu);
  console.log(JSON.stringify({ms, late, cpu_us: (user + system) / count}));
  for (const socket of sockets) socket.destroy();
}

if (isMainThread) await measure();
else tick(workerData);
