// The DSDN verifier for browsers and Node.  index.d.ts describes the interface, and products/audit/browser/host.h the WebAssembly module.
// A browser needs only this file and the module.  In Node, node.js adds a thread, the disk and the network.

/** @import {Input, Options, Progress, VerifyOptions} from './index.js' */
/** @import {Enough, HostFile, HostRequest, Job, News, Outcome, Platform} from './host.js' */

const DOWNLOAD_MAX = 2 ** 31, GENESIS_MAX = 2 ** 22, PROOF_MAX = 2 ** 16, READING_KEY_MAX = 2 ** 16, PRECONFIRMATIONS_MAX = 2 ** 27;
const ARCHIVE_HEADER_LEN = 96;

export class VerifierError extends Error {
  /** @param {string} code @param {string} message */
  constructor(code, message) {
    super(message);
    this.name = 'VerifierError';
    this.code = code;
  }
}

/* ---- the host of the module: a Worker gets these functions as text, so they must not refer to anything else in this file ---- */

/** Scratch files in memory, outside the module's 4 GiB. @returns {Platform['create']} */
function memoryFiles() {
  const PAGE = 2 ** 16, PAGES_MAX = 2 ** 15;
  let pageCount = 0;
  return () => {
    /** @type {Uint8Array[]} */ const pages = [];
    let size = 0;
    function resize(/** @type {number} */ to) {
      const count = Math.ceil(to / PAGE);
      pageCount += count - pages.length;
      if (pageCount > PAGES_MAX) throw new RangeError('the batches take more than 2 GiB');
      while (pages.length < count) pages.push(new Uint8Array(PAGE));
      pages.length = count;
      if (to < size && to % PAGE) pages[count - 1].fill(0, to % PAGE);
      size = to;
    }
    /** @param {Uint8Array} bytes @param {number} offset @param {(stored: Uint8Array, given: Uint8Array) => void} copy */
    function transfer(bytes, offset, copy) {
      const total = Math.max(0, Math.min(bytes.length, size - offset));
      for (let done = 0; done < total;) {
        const at = offset + done, stored = pages[Math.floor(at / PAGE)].subarray(at % PAGE, at % PAGE + total - done);
        copy(stored, bytes.subarray(done, done += stored.length));
      }
      return total;
    }
    return {
      size: () => size,
      read: (bytes, offset) => transfer(bytes, offset, (stored, given) => given.set(stored)),
      write(bytes, offset) {
        resize(Math.max(size, offset + bytes.length));
        return transfer(bytes, offset, (stored, given) => stored.set(given));
      },
      resize,
      close: () => resize(0),
    };
  };
}

/** In WebKit, the Worker of a page from the disk cannot read any Blob. @param {Blob} blob */
function isReadable(blob) {
  try {
    return Boolean(new (/** @type {any} */ (globalThis).FileReaderSync)().readAsArrayBuffer(blob.slice(0, 1)));
  } catch {
    return false;
  }
}

/**
 * A page without cross-origin isolation can wait only for a synchronous request.  That does not stream, so each asks for a short range.
 * @param {Job} job @param {boolean} readsBlobs a browser can keep a Blob on disk, in case a server ignores the range
 * @returns {Platform['get']}
 */
function browserRequests(job, readsBlobs) {
  const RANGE = 2 ** 22, timeoutMs = 1000 * Number(new Map(job.options).get('timeout') ?? 150);

  /** @param {string} method @param {string} url @param {number} [from] @returns {XMLHttpRequest | 'timeout' | 'broken'} */
  function send(method, url, from) {
    const request = Object.assign(new XMLHttpRequest(), {responseType: readsBlobs ? 'blob' : 'arraybuffer', timeout: timeoutMs});
    try {
      request.open(method, url, false);
      if (from !== undefined) request.setRequestHeader('Range', `bytes=${from}-${from + RANGE - 1}`);
      request.send();
      return request;
    } catch (error) {
      return error instanceof DOMException && error.name === 'TimeoutError' ? 'timeout' : 'broken';
    }
  }

  /** A response without the CORS header, as many servers' 404, looks like an outage.  The query avoids the cache. @param {string} url */
  const isHidden = (url) => typeof send('HEAD', new URL(`index.txt?${Date.now()}`, url).href) === 'object' && send('HEAD', url) === 'broken';

  /** @param {string} url @param {number} from @param {boolean} whole @returns {Generator<News, undefined>} */
  function* exchange(url, from, whole) {
    let request = send('GET', url, whole ? undefined : from);
    // A browser refuses a compressed answer to a range, and an older one asks the server's permission first.
    if (request === 'broken' && !whole && !from) request = send('GET', url);
    if (request === 'timeout') return void (yield {end: request});
    if (request === 'broken')
      return void (yield {end: isHidden(url) ? 'hidden' : request, why: 'the server is unreachable, or does not allow requests from this page (CORS)'});
    const body = request.response ?? new ArrayBuffer(0), size = body.size ?? body.byteLength;
    const headers = Object.fromEntries(request.getAllResponseHeaders().split('\r\n').map((line) => line.split(/: (.*)/)));
    // The browser has checked the length and undone any compression, which a page is seldom told of.
    yield {headers: {...headers, ':status': String(request.status), 'content-encoding': '', 'content-length': headers['content-length'] && String(size)}};
    for (let at = 0; at < size; at += RANGE) {
      const piece = body.slice(at, at + RANGE);
      yield {bytes: new Uint8Array(readsBlobs ? new (/** @type {any} */ (globalThis).FileReaderSync)().readAsArrayBuffer(piece) : piece)};
    }
    yield {end: 'complete'};
  }

  return (url, from, whole) => {
    const news = exchange(url, from, whole);
    return {poll: (waitMs) => (waitMs ? news.next().value : undefined), close() {}};
  };
}

/**
 * Makes an instance of the module, and returns a function that runs jobs in it: one audit, or other jobs until one fails.
 * It is exported only for node.js.
 * @param {WebAssembly.Module} module @param {Platform} platform
 * @returns {Promise<(job: Job, onProgress: (progress: Progress) => void) => Outcome>}
 */
export async function instantiate(module, platform) {
  /** @type {Record<string, number>} */ const ERRNO = {EACCES: 2, EDQUOT: 19, EIO: 29, EISDIR: 31, ENOENT: 44, ENOSPC: 51, ENOTDIR: 54, EPERM: 63};
  const ENDS = {complete: -1, broken: -2, timeout: -3, tls: -4, hidden: -5};
  /** @type {Map<number, HostFile>} */ const files = new Map();
  /** @type {Map<number, HostRequest & {headers: Record<string, string>, unread: Uint8Array}>} */ const requests = new Map();
  /** @type {Job} */ let job;
  /** @type {(progress: Progress) => void} */ let report;
  /** @type {Outcome} */ let outcome;
  /** @type {Int32Array | undefined} */ let neverChanged;
  let lastHandle = 0;

  const memory = (/** @type {number} */ at, /** @type {number} */ len) => new Uint8Array(exports.memory.buffer, at >>> 0, len >>> 0);
  const encoded = (/** @type {string} */ text) => new TextEncoder().encode(text.slice(0, 4096).replaceAll('\0', '\ufffd'));
  const decoded = (/** @type {Uint8Array} */ bytes) => new TextDecoder().decode(bytes);
  const stringAt = (/** @type {number} */ at) => decoded(memory(at, new Uint8Array(exports.memory.buffer, at >>> 0).indexOf(0)));
  function newString(/** @type {string} */ text) {
    const bytes = [...encoded(text), 0], at = exports.malloc(bytes.length);
    memory(at, bytes.length).set(bytes);
    return at;
  }
  /** @template T @param {Map<number, T>} table @param {T} item */
  const add = (table, item) => (table.set(++lastHandle, item), lastHandle);
  /** @template T @param {Map<number, T>} table @param {number} handle */
  const the = (table, handle) => /** @type {T} */ (table.get(handle));

  /** @param {Blob | Uint8Array} input @returns {HostFile} */
  const fileOf = (input) => ({
    size: () => (input instanceof Blob ? input.size : input.length),
    read(out, offset) {
      const bytes = input instanceof Blob
        ? new Uint8Array(new (/** @type {any} */ (globalThis).FileReaderSync)().readAsArrayBuffer(input.slice(offset, offset + out.length)))
        : input.subarray(offset, offset + out.length);
      out.set(bytes);
      return bytes.length;
    },
  });

  /** The module reports an error of Node's file system as dsdn-replay would. @param {() => number | void} action */
  function orErrno(action) {
    try {
      return action() ?? 0;
    } catch (error) {
      const {syscall, code} = /** @type {any} */ (error);
      if (!syscall) throw error;
      return -(ERRNO[code] ?? ERRNO.EIO);
    }
  }

  /** @type {Record<string, (...words: number[]) => unknown>} */
  const host = {
    open: (at) => orErrno(() => {
      const path = stringAt(at), given = job.inputs.find(({name}) => decoded(encoded(name)) === path);
      const file = given ? fileOf(given.bytes) : platform.open?.(path);
      return file === 'folder' ? -ERRNO.EISDIR : file ? add(files, file) : -ERRNO.ENOENT;
    }),
    create: () => orErrno(() => add(files, platform.create())),
    size: (file) => orErrno(() => the(files, file).size()),
    read: (file, at, len, offset) => orErrno(() => the(files, file).read(memory(at, len), offset)),
    write: (file, at, len, offset) => orErrno(() => the(files, file).write?.(memory(at, len), offset)),
    resize: (file, size) => orErrno(() => the(files, file).resize?.(size)),
    close(handle) {
      for (const table of [files, requests]) {
        table.get(handle)?.close?.();
        table.delete(handle);
      }
    },
    isUrl(at) {
      try {
        return /^https?:\/\/[^/@]+\/[^?#]*$/.test(new URL(stringAt(at)).href);
      } catch {
        return false;
      }
    },
    get(url, from, whole) {
      if (!platform.get) throw new Error('this job has no network');
      return add(requests, {...platform.get(stringAt(url), from, Boolean(whole)), headers: {}, unread: new Uint8Array()});
    },
    receive(handle, at, cap, waitMs) {
      const request = the(requests, handle);
      while (!request.unread.length) {
        const news = request.poll(waitMs);
        if (!news) return 0;
        Object.assign(request.headers, news.headers, {':failure': news.why});
        if (news.end) return ENDS[news.end];
        request.unread = news.bytes ?? request.unread;
      }
      const bytes = request.unread.subarray(0, cap);
      memory(at, cap).set(bytes);
      request.unread = request.unread.subarray(cap);
      return bytes.length;
    },
    header: (request, name, at, cap) =>
      memory(at, cap).set([...encoded(the(requests, request).headers[stringAt(name).toLowerCase()] ?? '').subarray(0, cap - 1), 0]),
    answer(status, at, len) { outcome = {status, output: decoded(memory(at, len))}; },
    note: (at, len) => platform.note?.(decoded(memory(at, len))),
    progress: (done, total, events, ofHeights) =>
      report({phase: 'checking', unit: job.call === 'file' ? 'bytes' : ofHeights ? 'heights' : 'batches', done, total, events}),
    stopped: () => platform.stopped?.(),
    random: (at, len) => memory(at, len).set(crypto.getRandomValues(new Uint8Array(len))), // it refuses shared memory
    now: () => performance.now(),
    date: () => Date.now(),
    sleep: (ms) => Atomics.wait(neverChanged ??= new Int32Array(new WebAssembly.Memory({initial: 1, maximum: 1, shared: true}).buffer), 0, 0, ms),
    startCarrier: (top) => platform.threads?.startCarrier(top),
  };
  /** @type {WebAssembly.Imports} */ const imports = {};
  for (const {module: from, name} of WebAssembly.Module.imports(module))
    (imports[from] ??= {})[name] = () => { throw new ReferenceError(`${name.replace('__wrap_', '')} is not part of this build`); }; // see products/audit/browser/absent.txt
  if (platform.threads) imports.env.memory = platform.threads.memory;
  const exports = /** @type {any} */ ((await WebAssembly.instantiate(module, {...imports, host})).exports);
  exports._initialize();

  return (next, onProgress) => {
    job = next;
    report = onProgress;
    outcome = {code: 'INTERNAL', message: 'the verifier gave no answer'};
    if (job.inputs.length) files.set(0, fileOf(job.inputs[0].bytes));
    try {
      for (const option of job.options ?? []) if (!exports.option(...option.map(newString))) throw new Error(`it has no option ${option[0]}`);
      const texts = job.texts.map(newString);
      exports[job.call](...texts);
      for (const at of texts) exports.free(at);
      return outcome;
    } catch (error) {
      if (error instanceof DOMException) return {code: 'IO', message: `cannot read the file: ${error.message}`};
      if (error instanceof Error && 'code' in error && error.code === 'IO') return {code: error.code, message: error.message};
      if (error instanceof RangeError)
        return {code: 'TOO_LARGE', message: `the log is too large to check in memory (${error.message}); use dsdn-verify or dsdn-replay --verify`};
      return {code: 'INTERNAL', message: `the verifier stopped: ${error instanceof Error ? error.message : error}`};
    }
  };
}

/* ---- jobs ---- */

/** @param {Blob | Uint8Array} bytes */
const inMemory = async (bytes) => (bytes instanceof Blob ? new Uint8Array(await bytes.arrayBuffer()) : bytes);

/** @param {Job} job @returns {Promise<Job>} */
async function withoutBlobs(job) {
  try {
    return {...job, inputs: await Promise.all(job.inputs.map(async ({name, bytes}) => ({name, bytes: await inMemory(bytes)})))};
  } catch (error) {
    throw new VerifierError('IO', `cannot read the file into memory: ${error instanceof Error ? error.message : error}`);
  }
}

/**
 * Each job has a Worker of its own, whose end frees the job's memory.
 * @param {WebAssembly.Module} module @param {Job} job @param {Options} options @returns {Promise<Outcome>}
 */
async function runInWorker(module, job, {signal, onProgress}) {
  const source = `onmessage = async ({data: {module, job}}) => {
    try {
      const isReadable = ${isReadable};
      if (job.inputs.some(({bytes}) => bytes instanceof Blob && !isReadable(bytes))) return postMessage({needsBytes: true});
      const platform = {create: (${memoryFiles})(), get: (${browserRequests})(job, isReadable(new Blob(['?'])))};
      postMessage({outcome: (await (${instantiate})(module, platform))(job, (progress) => postMessage({progress}))});
    } catch (error) {
      postMessage({outcome: {code: 'UNSUPPORTED', message: 'cannot start the verifier: ' + error.message}});
    }
  };`;
  const url = URL.createObjectURL(new Blob([source], {type: 'text/javascript'}));
  const worker = new Worker(url), ended = new AbortController();
  try {
    return await new Promise((resolve, reject) => {
      signal?.addEventListener('abort', () => reject(signal.reason), {signal: ended.signal});
      worker.onerror = () => resolve({code: 'UNSUPPORTED', message: 'cannot start a Worker; the page must allow "worker-src blob:"'});
      worker.onmessage = ({data}) => {
        if (data.needsBytes) withoutBlobs(job).then((copy) => worker.postMessage({module, job: copy})).catch(reject);
        else if (data.outcome) resolve(data.outcome);
        else onProgress?.(data.progress);
      };
      worker.postMessage({module, job});
    });
  } finally {
    ended.abort();
    worker.terminate();
    URL.revokeObjectURL(url);
  }
}

/* ---- inputs ---- */

/** An archive begins with its name and a small version in four bytes (docs/formats/archive.md). @param {string} start */
const mayBeArchive = (start) => start.startsWith('DSDNARC1') && start[8] !== '\0' && start.startsWith('\0\0', 10);

/** A source may be endless, so it is read only until the module has enough to refuse it.  This is exported only for verify.js. @satisfies {Record<string, Enough>} */
export const enoughOf = {
  archive: (start, size) => size >= ARCHIVE_HEADER_LEN && !mayBeArchive(start),
  genesis: (_, size) => size > GENESIS_MAX,
  proof: (_, size) => size > PROOF_MAX,
  readingKey: (_, size) => size > READING_KEY_MAX,
  preconfirmations: (_, size) => size > PRECONFIRMATIONS_MAX,
  anything: () => false,
};

/** Passes on the pieces of a source until they are enough.  It is exported only for verify.js. @param {AsyncIterable<Uint8Array>} pieces @param {Enough} isEnough */
export async function* untilEnough(pieces, isEnough) {
  let start = '', size = 0;
  for await (const piece of pieces) {
    start += String.fromCharCode(...piece.subarray(0, ARCHIVE_HEADER_LEN - start.length));
    size += piece.length;
    yield piece;
    if (isEnough(start, size)) return;
  }
}

/** Not every browser can iterate over a stream. @param {ReadableStream<Uint8Array> | null} body */
async function* piecesOf(body) {
  const reader = body?.getReader();
  try {
    for (let piece; (piece = (await reader?.read())?.value);) yield piece;
  } finally {
    await reader?.cancel().catch(() => {});
  }
}

/** A browser does not say why a request failed.  One that needs no CORS tells the causes apart. @param {URL | string} url @param {Options} options */
async function whyUnreadable(url, {signal}) {
  const answers = (/** @type {RequestMode} */ mode) => fetch(url, {method: 'HEAD', mode, cache: 'no-store', signal}).then(() => true, () => false);
  if (await answers('cors')) return 'the transfer broke off';
  if (await answers('no-cors'))
    return 'the server does not allow requests from this page (CORS); check the URL, have it send "Access-Control-Allow-Origin: *", or use dsdn-verify';
  const isMixed = globalThis.location?.protocol === 'https:' && /^http:/i.test(String(url));
  return isMixed ? 'a page from https:// may not read from http://' : 'the server is unreachable';
}

const tooLarge = (/** @type {URL | string} */ url) => new VerifierError('TOO_LARGE', `${url} is larger than 2 GiB; save it as a file, and check that`);

/** @param {URL | string} url @param {AsyncIterable<Uint8Array>} pieces @param {(done: number) => void} onPiece */
async function collect(url, pieces, onPiece) {
  /** @type {Blob[]} */ const parts = [];
  let done = 0;
  for await (const piece of pieces) {
    done += piece.length;
    if (done > DOWNLOAD_MAX) throw tooLarge(url);
    parts.push(new Blob([/** @type {Uint8Array<ArrayBuffer>} */ (piece)])); // the browser may move these to disk
    onPiece(done);
  }
  return new Blob(parts);
}

/** @param {URL | string} url @param {Enough} isEnough @param {Options} options @returns {Promise<{blob: Blob, headers: Headers}>} */
async function download(url, isEnough, {signal, onProgress}) {
  try {
    const {ok, status, headers, body} = await fetch(url, {signal});
    const total = Number(headers.get('content-length'));
    if (!ok || total > DOWNLOAD_MAX) {
      await body?.cancel();
      throw ok ? tooLarge(url) : new VerifierError('DOWNLOAD', `cannot download ${url}: the server answered with status ${status}`);
    }
    const onPiece = (/** @type {number} */ done) => onProgress?.({phase: 'downloading', unit: 'bytes', done, total: total < done ? 0 : total, events: 0});
    return {blob: await collect(url, untilEnough(piecesOf(body), isEnough), onPiece), headers};
  } catch (error) {
    const failure = error instanceof VerifierError ? error : new VerifierError('DOWNLOAD', `cannot download ${url}: ${await whyUnreadable(url, {signal})}`);
    signal?.throwIfAborted();
    throw failure;
  }
}

/** @param {Input} input @param {Enough} isEnough @param {Options} options @returns {Promise<Blob | Uint8Array>} */
async function bytesOf(input, isEnough, options) {
  if (input instanceof Blob || input instanceof Uint8Array) return input;
  if (input instanceof ArrayBuffer) return new Uint8Array(input);
  if (typeof input !== 'string' && !(input instanceof URL)) throw new TypeError('expected a Blob, a Uint8Array, an ArrayBuffer or a URL');
  const node = 'node:fs'; // a variable, so that bundlers do not look for it
  if (!String(input).startsWith('file:') || !('process' in globalThis)) return (await download(input, isEnough, options)).blob;
  const file = (await import(/* webpackIgnore: true */ /* @vite-ignore */ node)).createReadStream(new URL(input), {highWaterMark: 2 ** 20});
  return collect(input, untilEnough(file, isEnough), () => options.signal?.throwIfAborted());
}

/** fetch() cannot unpack every response that node.js can, so one that it fails on is left to the audit. @param {Response} response */
async function mayBeIndex({body, headers}) {
  let start = '';
  try {
    for await (const piece of untilEnough(piecesOf(body), (_, size) => size >= 16)) start += new TextDecoder().decode(piece);
  } catch {
    return headers.has('content-encoding');
  }
  return start.startsWith('dsdn-day') || (start.startsWith('\x1f') && headers.has('content-encoding')); // gzip
}

/** The URL of the folder of days that the input names, if it does.  This also renews a cached index. @param {Input} input @param {Options} options */
async function folderOf(input, {signal}) {
  if (typeof input !== 'string' && !(input instanceof URL)) return undefined;
  try {
    const {url} = new Request(input), folder = url.replace(/\/+(index\.(txt|html))?$/, '');
    if (!/^https?:[^?#]*$/.test(url) || url.endsWith('.dsdn')) return undefined;
    const response = await fetch(`${folder}/index.txt`, {cache: 'no-cache', signal});
    return await mayBeIndex(response) && response.ok ? folder : undefined;
  } catch {
    return undefined; // downloading it as an archive will name the cause
  }
}

/** @param {string} text */
function unescaped(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

/** @param {Input} input @param {string} otherwise */
function nameOf(input, otherwise) {
  if (typeof input === 'string' || input instanceof URL) return unescaped(String(input).replace(/[?#].*/, '').replace(/.*\//, '')) || otherwise;
  return globalThis.File && input instanceof File ? input.name : otherwise;
}

/** @param {Input | object} given @param {Options} options */
function preconfirmationBytes(given, {signal}) {
  const file = isInput(given) ? given : new TextEncoder().encode(JSON.stringify(given));
  return bytesOf(file, enoughOf.preconfirmations, {signal});
}

/** @param {'log' | 'report'} call @param {Input} source @param {VerifyOptions} options @returns {Promise<Job>} */
async function auditJob(call, source, options) {
  const folder = await folderOf(source, options), file = options.name ?? nameOf(source, 'archive');
  const name = folder ?? (file === '-' ? './-' : file); // "-" would mean standard input
  const inputs = folder ? [] : [{name, bytes: await bytesOf(source, enoughOf.archive, options)}];
  if (options.genesisFile) inputs.push({name: 'genesis.json', bytes: await bytesOf(options.genesisFile, enoughOf.genesis, {signal: options.signal})});
  if (options.readingKey) inputs.push({name: 'reading.key', bytes: await bytesOf(options.readingKey, enoughOf.readingKey, {signal: options.signal})});
  if (options.preconfirmation) inputs.push({name: 'preconfirmation.json', bytes: await preconfirmationBytes(options.preconfirmation, options)});
  if (options.rules !== undefined) inputs.push({name: 'rules.txt', bytes: new TextEncoder().encode([options.rules].flat().join('\n'))});
  const given = {
    rules: options.rules !== undefined && 'rules.txt', 'trust-approver': options.trustApprovers?.join(',') || undefined,
    json: true, 'check-again': call === 'log', genesis: options.genesisFile && 'genesis.json', 'genesis-hash': options.genesis, 'expect-root': options.expectRoot,
    'trusted-header': options.trustedHeader, from: options.from, to: options.to, timeout: options.timeout, mirror: options.mirrors,
    require: options.require, preconfirmation: options.preconfirmation && 'preconfirmation.json', 'allow-rejected': options.allowRejected,
    'reading-key': options.readingKey && 'reading.key',
  };
  return {call, texts: [name], inputs, options: optionList(given), needsNetwork: Boolean(folder)};
}

/** It is exported only for verify.js. @param {Record<string, unknown>} given @returns {[string, string][]} */
export const optionList = (given) =>
  Object.entries(given).flatMap(([name, values]) => [values].flat().filter((value) => value !== undefined && value !== false)
    .map((value) => /** @type {[string, string]} */ ([name, String(value)])));

/* ---- options: one that is misspelt or empty must not turn a check off ---- */

/** @typedef {[string, (value: any) => boolean]} Kind what a value must be, in words and as a test */
/** @type {Kind} */ const TEXT = ['a string that is not empty', (value) => typeof value === 'string' && value !== ''];
/** @type {Kind} */ const ANY_TEXT = ['a string', (value) => typeof value === 'string'];
const isUrl = (/** @type {unknown} */ value) => value instanceof URL || TEXT[1](value);
/** @param {unknown} value @returns {value is Input} */
const isInput = (value) => isUrl(value) || [Blob, Uint8Array, ArrayBuffer].some((type) => value instanceof type);

/** @type {Record<string, Kind>} */
const COMMON_OPTIONS = {
  signal: ['an AbortSignal', (value) => value === null || typeof value.throwIfAborted === 'function'],
  onProgress: ['a function', (value) => value === null || typeof value === 'function'],
};
const FILE_OPTIONS = {...COMMON_OPTIONS, name: ANY_TEXT, type: ANY_TEXT};
/** What the log is compared with. @type {Record<string, Kind>} */
const PINS = {
  genesis: TEXT, expectRoot: TEXT, trustedHeader: TEXT, require: TEXT,
  genesisFile: ['bytes or a URL', isInput],
};
/** @type {Record<string, Kind>} */
const LOG_OPTIONS = {
  ...COMMON_OPTIONS, ...PINS, from: TEXT, to: TEXT, name: ANY_TEXT,
  readingKey: ['the bytes of the key\'s file', (value) => isInput(value) && !isUrl(value)], // the text of a key must not become a request
  mirrors: ['an array of URLs', (value) => [value].flat().every(isUrl)],
  rules: ['the text of a list, or an array of hashes', (value) => [value].flat().every(ANY_TEXT[1])],
  trustApprovers: ['an array of keys', (value) => Array.isArray(value) && value.every(TEXT[1])],
  timeout: ['a number of seconds', (value) => typeof value === 'number' || TEXT[1](value)],
};

/** @type {Record<string, Kind>} */
const VERIFY_OPTIONS = {
  ...LOG_OPTIONS,
  preconfirmation: ['a preconfirmation, an array of them, bytes or a URL', (value) => isInput(value) || (typeof value === 'object' && value !== null)],
  allowRejected: ['true or false', (value) => typeof value === 'boolean'],
};

/** The module checks what the values say. @param {string} method @param {Record<string, Kind>} kinds @param {any} options */
function checkOptions(method, kinds, options) {
  if (Object.prototype.toString.call(options) !== '[object Object]') throw new VerifierError('USAGE', `the options of ${method} must be an object`);
  for (const name in options)
    if (!Object.hasOwn(kinds, name))
      throw new VerifierError('USAGE', `${method} has no option ${JSON.stringify(name)}; it takes ${Object.keys(kinds).sort().join(', ')}`);
  for (const [name, [expected, fits]] of Object.entries(kinds))
    if (options[name] !== undefined && !fits(options[name])) throw new VerifierError('USAGE', `the option ${name} of ${method} must be ${expected}`);
}

/** `undefined` is the usual way to leave an option out, but an unset environment variable gives it too, and so does a call to a ledger that
 *  waited for Celestia.  The log would then pass without that comparison. @param {string} method @param {any} options */
function checkPins(method, options) {
  for (const name of [...Object.keys(PINS), 'preconfirmation'])
    if (name in options && options[name] === undefined)
      throw new VerifierError('USAGE', `the option ${name} of ${method} is undefined; leave it out if there is none`);
}

/* ---- the interface ---- */

/** @param {Input} source */
async function compile(source) {
  const bytes = await inMemory(await bytesOf(source, enoughOf.anything, {}));
  try {
    return await WebAssembly.compile(/** @type {BufferSource} */ (bytes));
  } catch (error) {
    throw new VerifierError('UNSUPPORTED', `cannot load the verifier, which needs WebAssembly with SIMD: ${error instanceof Error ? error.message : error}`);
  }
}

/** @type {typeof import('./index.js').load} */
export async function load(source = new URL('verifier.wasm', import.meta.url)) {
  const module = await compile(source);
  /** @type {Awaited<ReturnType<typeof instantiate>> | undefined} */ let idle; // without Workers, an instance serves many jobs

  /** @param {Job} job @param {Options} options */
  async function runWithoutWorker(job, options) {
    const {inputs} = await withoutBlobs(job);
    const isAudit = Boolean(job.options), file = './node.js'; // a bundle may lack it
    const node = job.needsNetwork || (isAudit && options.signal) ? await import(/* webpackIgnore: true */ /* @vite-ignore */ file).catch(() => {}) : undefined;
    if (node) return node.runInThread(module, {...job, inputs}, options);
    if (job.needsNetwork) throw new VerifierError('UNSUPPORTED', 'without Workers, a folder of days needs Node, and node.js beside index.js');
    const run = (!isAudit && idle) || await instantiate(module, {create: memoryFiles()});
    idle = undefined;
    const outcome = run({...job, inputs}, options.onProgress ?? (() => {}));
    if ('output' in outcome && !isAudit) idle = run;
    return outcome;
  }

  /** @param {Job} job @param {Options} options */
  async function resultOf(job, options) {
    options.signal?.throwIfAborted();
    const inBrowser = typeof Worker === 'function' && (!job.needsNetwork || typeof XMLHttpRequest === 'function');
    /** @type {Outcome} */ const outcome = await (inBrowser ? runInWorker(module, job, options) : runWithoutWorker(job, options));
    options.signal?.throwIfAborted();
    if ('output' in outcome) return JSON.parse(outcome.output);
    throw new VerifierError(outcome.code, outcome.message);
  }

  /** @param {'proof' | 'file'} name @param {Input} input @param {string[]} texts @param {Options} options */
  const call = async (name, input, texts, options) =>
    resultOf({call: name, texts, inputs: [{name: texts[0], bytes: await bytesOf(input, name === 'proof' ? enoughOf.proof : enoughOf.anything, options)}]}, options);

  /** @type {import('./index.js').Verifier} */
  const verifier = {
    async verifyLog(source, options = {}) {
      checkOptions('verifyLog', VERIFY_OPTIONS, options);
      checkPins('verifyLog', options);
      return resultOf(await auditJob('log', source, options), options);
    },
    async reportLog(source, options = {}) {
      checkOptions('reportLog', LOG_OPTIONS, options);
      checkPins('reportLog', options);
      const report = await resultOf(await auditJob('report', source, options), options); // only a result if nothing was checked
      return report.run ? report : {run: report};
    },
    async checkProof(proof, root, options = {}) {
      checkOptions('checkProof', COMMON_OPTIONS, options);
      return {ok: true, error: null, ...await call('proof', proof, [nameOf(proof, 'proof'), root], options)};
    },
    async checkFile(file, object, options = {}) {
      checkOptions('checkFile', FILE_OPTIONS, options);
      return call('file', file, [options.name ?? nameOf(file, ''), options.type ?? (file instanceof Blob ? file.type : ''), object], options);
    },
    async fetchFile(gateway, object, options = {}) {
      checkOptions('fetchFile', COMMON_OPTIONS, options);
      if (!/^[0-9a-f]{64}$/i.test(object)) throw new VerifierError('USAGE', 'the object hash must be 64 hex digits');
      const {blob, headers} = await download(`${String(gateway).replace(/\/+$/, '')}/object/${object}`, enoughOf.anything, options);
      const name = /filename\*=UTF-8''([^;]+)/.exec(headers.get('content-disposition') ?? '')?.[1];
      if (!name) throw new VerifierError('PROOF', 'the response names no file; is this a DSDN gateway?');
      const result = await verifier.checkFile(blob, object, {...options, name: unescaped(name), type: headers.get('content-type') ?? ''});
      if (result.error) throw new VerifierError(result.error.code, result.verdict);
      return new File([blob], result.name ?? '', {type: result.type});
    },
  };
  return verifier;
}
