// Runs an audit in Node.  The module blocks, so it gets a thread, which runs this file too.  That thread uses the disk itself.  The
// calling thread makes its requests, sends each response through a channel, and wakes it through shared memory.  It also
// starts the further threads that verifier-threads.wasm asks for (products/audit/browser/threads.c).
import {randomUUID} from 'node:crypto';
import fs from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import {tmpdir} from 'node:os';
import path from 'node:path';
import {pipeline} from 'node:stream';
import {MessageChannel, parentPort, receiveMessageOnPort, Worker, workerData} from 'node:worker_threads';
import zlib from 'node:zlib';
import * as index from './index.js';

/** @import {MessagePort} from 'node:worker_threads' */
/** @import {HostFile, Internals, Job, News, Outcome, Platform} from './host.js' */
/** @typedef {{url: string, from: number, whole: boolean, port: MessagePort}} Wanted */
/** @typedef {{copies: Map<string, number>}} Disk the job may read the user's files; `copies` has the descriptors that stand for pipes */

export const {enoughOf, instantiate, optionList, untilEnough} = /** @type {typeof index & Internals} */ (index);

const NEWS_SENT = 0, STOPPED = 1; // the shared words
const UNREAD_MAX = 2 ** 22; // bytes of one response in its channel
const SHARED_PAGES = 2 ** 16 - 1; // the address behind the last one must not be 0

/** Opens a temporary file that has no name, so that nothing is left however the process ends. */
export function openScratch() {
  const name = path.join(tmpdir(), `dsdn-verify-${randomUUID()}`);
  try {
    const fd = fs.openSync(name, 'wx+', 0o600);
    fs.unlinkSync(name);
    return fd;
  } catch (error) {
    throw new index.VerifierError('IO', `cannot create a temporary file: ${error instanceof Error ? error.message : error}`);
  }
}

/* ---- the module's thread ---- */

/** @param {number} fd @returns {HostFile} */
const diskFile = (fd) => ({
  size: () => fs.fstatSync(fd).size,
  read: (bytes, offset) => (Number.isSafeInteger(offset) ? fs.readSync(fd, bytes, 0, bytes.length, offset) : 0),
  write: (bytes, offset) => fs.writeSync(fd, bytes, 0, bytes.length, offset),
  resize: (size) => fs.ftruncateSync(fd, size),
  close: () => fs.closeSync(fd),
});

/** @param {MessagePort} caller @param {Int32Array} shared @param {Disk} [disk] @param {WebAssembly.Memory} [memory] @returns {Platform} */
const threadPlatform = (caller, shared, disk, memory) => ({
  threads: memory && {memory, startCarrier: (top) => caller.postMessage({carrier: {top}})},
  create: () => diskFile(openScratch()),
  open(name) {
    if (!disk || name.includes('://')) return undefined;
    const copy = disk.copies.get(name);
    if (copy !== undefined) return {...diskFile(copy), close() {}};
    return fs.statSync(name).isFile() ? diskFile(fs.openSync(name, 'r')) : 'folder';
  },
  get(url, from, whole) {
    const {port1: own, port2: port} = new MessageChannel();
    caller.postMessage({wanted: {url, from, whole, port}}, [port]);
    return {
      poll(waitMs) {
        for (const end = performance.now() + waitMs; ;) {
          const sent = Atomics.load(shared, NEWS_SENT), news = receiveMessageOnPort(own)?.message;
          if (news?.bytes) own.postMessage(news.bytes.length);
          if (news || performance.now() >= end) return news;
          Atomics.wait(shared, NEWS_SENT, sent, end - performance.now());
        }
      },
      close: () => own.close(),
    };
  },
  note: (note) => caller.postMessage({note}),
  stopped: () => Atomics.load(shared, STOPPED) !== 0,
});

if (parentPort && workerData?.dsdnAudit) {
  const caller = parentPort, {module, job, shared, disk, memory} = workerData.dsdnAudit;
  const run = await instantiate(module, threadPlatform(caller, shared, disk, memory));
  caller.postMessage({outcome: run(job, (progress) => caller.postMessage({progress}))});
}

/** A carrier only computes, and asks for further carriers.  It gets this function as text, which starts faster than a module. */
function carry() {
  const {parentPort: caller, workerData: {module, memory, top}} = process.getBuiltinModule('node:worker_threads');
  /** @type {WebAssembly.Imports} */ const imports = {};
  for (const {module: from, name} of WebAssembly.Module.imports(module))
    (imports[from] ??= {})[name] = () => { throw new ReferenceError(`only the first thread can call ${name}`); };
  imports.env.memory = memory;
  imports.host.startCarrier = (/** @type {number} */ next) => caller?.postMessage({top: next});
  const exports = /** @type {any} */ (new WebAssembly.Instance(module, imports).exports);
  exports.__stack_pointer.value = top;
  exports.carry(top);
}

/* ---- the caller's thread ---- */

/**
 * The memory of verifier-threads.wasm, or undefined if the system does not grant it.  Only the pages that are used take room.  It never grows,
 * because other threads would learn of that too late.
 */
export function sharedMemory() {
  try {
    return new WebAssembly.Memory({initial: SHARED_PAGES, maximum: SHARED_PAGES, shared: true});
  } catch {
    return undefined;
  }
}

/**
 * Some servers compress although they were asked not to.  An object store also keeps labels that are no compression, such as
 * aws-chunked, or that are not true of the file.  A day file or an index then begins with its name, and a genesis with a brace.
 * @param {string} label @param {Buffer} start @returns {import('node:stream').Transform | undefined}
 */
function unpackerFor(label, start) {
  const codings = label.toLowerCase().split(/[\s,]+/);
  if (/^\ufeff?(dsdn|\{)/i.test(start.toString('utf8', 0, 7))) return undefined;
  if (codings.includes('br')) return zlib.createBrotliDecompress();
  if (codings.includes('zstd') && 'createZstdDecompress' in zlib) return /** @type {any} */ (zlib).createZstdDecompress();
  return codings.some((coding) => /^((x-)?gzip|deflate|zstd)$/.test(coding)) ? zlib.createUnzip() : undefined;
}

/** @param {http.IncomingMessage} response @returns {Promise<{body: AsyncIterable<Buffer>, isPacked: boolean}>} */
async function bodyOf(response) {
  const label = response.headers['content-encoding'];
  if (!label) return {body: response, isPacked: false};
  const pieces = response[Symbol.asyncIterator](), first = await pieces.next();
  const body = (async function* () {
    if (!first.done) yield first.value;
    yield* {[Symbol.asyncIterator]: () => pieces};
  })();
  const unpacker = first.done ? undefined : unpackerFor(label, first.value);
  return {body: unpacker ? pipeline(body, unpacker, () => {}) : body, isPacked: Boolean(unpacker)};
}

/** Makes one request, which ends when its channel is closed.  Retries and redirects are the module's. @param {Wanted} wanted @param {Int32Array} shared */
async function serve({url, from, whole, port}, shared) {
  const headers = {'Accept-Encoding': 'identity', 'User-Agent': 'dsdn-verify', ...from && {Range: `bytes=${from}-`}, ...whole && {'Cache-Control': 'no-cache'}};
  let unread = 0, wasRead = () => {};
  function send(/** @type {News} */ news) {
    port.postMessage(news);
    Atomics.add(shared, NEWS_SENT, 1);
    Atomics.notify(shared, NEWS_SENT);
  }
  port.on('message', (len) => {
    unread -= len;
    wasRead();
  });
  try {
    /** @type {http.IncomingMessage} */ const response = await new Promise((resolve, reject) => {
      const request = (/^https:/i.test(url) ? https : http).get(url, {headers}, resolve).on('error', reject);
      port.on('close', () => request.destroy());
    });
    const location = response.headers.location && new URL(response.headers.location, url).href;
    const {body, isPacked} = await bodyOf(response);
    send({headers: {...response.headers, location, ':status': String(response.statusCode), ...!isPacked && {'content-encoding': ''}}});
    for await (const bytes of body) {
      send({bytes});
      for (unread += bytes.length; unread > UNREAD_MAX;) await new Promise((resolve) => { wasRead = () => resolve(undefined); });
    }
    send({end: 'complete'});
  } catch (error) {
    const {code = '', message} = /** @type {NodeJS.ErrnoException} */ (error);
    send({end: /CERT|TLS|SSL|EPROTO|UNABLE_TO/.test(code) ? 'tls' : 'broken', why: message || code});
  }
}

/**
 * After `signal`, the audit ends by itself, with the status of an interruption.
 * @param {WebAssembly.Module} module @param {Job} job
 * @param {index.Options & {onNote?: (text: string) => void}} options @param {Disk} [disk]
 * @param {WebAssembly.Memory} [memory] for verifier-threads.wasm @returns {Promise<Outcome>}
 */
export async function runInThread(module, job, {signal, onProgress, onNote}, disk, memory) {
  const shared = new Int32Array(new SharedArrayBuffer(8)), stop = () => Atomics.store(shared, STOPPED, 1);
  const thread = new Worker(new URL(import.meta.url), {execArgv: [], workerData: {dsdnAudit: {module, job, shared, disk, memory}}});
  const threads = [thread];
  if (signal?.aborted) stop();
  signal?.addEventListener('abort', stop);
  try {
    return await new Promise((resolve, reject) => {
      const fail = (/** @type {unknown} */ error) => resolve({code: 'INTERNAL', message: `the verifier stopped: ${error}`});
      /** The audit needs no carrier, but would wait for ever for one that has failed at its work. @param {{top: number}} carrier */
      function startCarrier({top}) {
        const unlessNotStarted = (/** @type {any} */ error) => error.code === 'ERR_WORKER_INIT_FAILED' || fail(error);
        try {
          const carrier = new Worker(`(${carry})()`, {eval: true, execArgv: [], workerData: {module, memory, top}});
          threads.push(carrier.on('message', startCarrier).on('error', unlessNotStarted));
        } catch (error) {
          unlessNotStarted(error);
        }
      }
      thread.on('error', fail);
      thread.on('message', ({wanted, carrier, progress, note, outcome}) => {
        try {
          if (carrier) startCarrier(carrier);
          if (wanted) void serve(wanted, shared);
          if (progress) onProgress?.(progress);
          if (note) onNote?.(note);
          if (outcome) resolve(outcome);
        } catch (error) {
          reject(error);
        }
      });
    });
  } finally {
    signal?.removeEventListener('abort', stop);
    await Promise.all(threads.map((each) => each.removeAllListeners('message').terminate()));
  }
}
