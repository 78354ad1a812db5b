// The DSDN verifier for browsers and Node.  index.d.ts describes the interface, and verifier/host.h the WebAssembly module.
// A browser needs only this file and the module.  In Node, node.js adds a thread, the disk and the network.

/** @import {Input, LogOptions, Options, Progress} from './index.js' */
/** @import {HostFile, HostRequest, Job, News, Outcome, Platform} from './host.js' */

const DOWNLOAD_MAX = 2 ** 31;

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

/**
 * A page without cross-origin isolation can wait only for a synchronous request.  That does not stream, so each asks for a short range.
 * @param {Job} job @returns {Platform['get']}
 */
function browserRequests(job) {
  const RANGE = 2 ** 22, timeoutMs = 1000 * Number(new Map(job.options).get('timeout') ?? 150);

  /** @param {string} method @param {string} url @param {number} [from] @returns {XMLHttpRequest | 'timeout' | 'broken'} */
  function send(method, url, from) {
    const request = Object.assign(new XMLHttpRequest(), {responseType: 'blob', timeout: timeoutMs});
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
    const body = request.response ?? new Blob();
    const headers = Object.fromEntries(request.getAllResponseHeaders().split('\r\n').map((line) => line.split(/: (.*)/)));
    // The browser has checked the length and undone any compression, which a page is seldom told of.
    yield {headers: {...headers, ':status': String(request.status), 'content-encoding': '', 'content-length': headers['content-length'] && String(body.size)}};
    for (let at = 0; at < body.size; at += RANGE)
      yield {bytes: new Uint8Array(new (/** @type {any} */ (globalThis).FileReaderSync)().readAsArrayBuffer(body.slice(at, at + RANGE)))};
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
  const builtin = 'node:crypto'; // Node 18 has no global `crypto`
  /** @type {Crypto} */ const crypto = globalThis.crypto ?? (await import(/* webpackIgnore: true */ /* @vite-ignore */ builtin)).webcrypto;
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
    random: (at, len) => crypto.getRandomValues(memory(at, len)),
    now: () => performance.now(),
    date: () => Date.now(),
    sleep: (ms) => Atomics.wait(neverChanged ??= new Int32Array(new WebAssembly.Memory({initial: 1, maximum: 1, shared: true}).buffer), 0, 0, ms),
  };
  /** @type {WebAssembly.Imports} */ const imports = {};
  for (const {module: from, name} of WebAssembly.Module.imports(module))
    (imports[from] ??= {})[name] = () => { throw new ReferenceError(`${name} is not part of this build`); }; // see verifier/absent.txt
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

/**
 * Each job has a Worker of its own, whose end frees the job's memory.
 * @param {WebAssembly.Module} module @param {Job} job @param {Options} options @returns {Promise<Outcome>}
 */
async function runInWorker(module, job, {signal, onProgress}) {
  const source = `onmessage = async ({data: {module, job}}) => {
    try {
      const platform = {create: (${memoryFiles})(), get: (${browserRequests})(job)};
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
      worker.onmessage = ({data}) => (data.outcome ? resolve(data.outcome) : onProgress?.(data.progress));
      worker.postMessage({module, job});
    });
  } finally {
    ended.abort();
    worker.terminate();
    URL.revokeObjectURL(url);
  }
}

/* ---- inputs ---- */

/** A browser does not say why a request failed.  One that needs no CORS tells the causes apart. @param {URL | string} url @param {Options} options */
async function whyUnreadable(url, {signal}) {
  const answers = (/** @type {RequestMode} */ mode) => fetch(url, {method: 'HEAD', mode, cache: 'no-store', signal}).then(() => true, () => false);
  if (await answers('cors')) return 'the transfer broke off';
  if (await answers('no-cors'))
    return 'the server does not allow requests from this page (CORS); check the URL, have it send "Access-Control-Allow-Origin: *", or use dsdn-verify';
  const isMixed = globalThis.location?.protocol === 'https:' && /^http:/i.test(String(url));
  return isMixed ? 'a page from https:// may not read from http://' : 'the server is unreachable';
}

/** @param {URL | string} url @param {Options} options @returns {Promise<{blob: Blob, headers: Headers}>} */
async function download(url, {signal, onProgress}) {
  const tooLarge = new VerifierError('TOO_LARGE', `${url} is larger than 2 GiB; save it as a file, and check that`);
  try {
    const {ok, status, headers, body} = await fetch(url, {signal});
    const total = Number(headers.get('content-length'));
    if (!ok || total > DOWNLOAD_MAX) {
      await body?.cancel();
      throw ok ? tooLarge : new VerifierError('DOWNLOAD', `cannot download ${url}: the server answered with status ${status}`);
    }
    /** @type {Blob[]} */ const parts = [];
    const reader = body?.getReader();
    for (let done = 0, part; (part = (await reader?.read())?.value);) {
      done += part.length;
      if (done > DOWNLOAD_MAX) {
        await reader?.cancel();
        throw tooLarge;
      }
      parts.push(new Blob([part])); // the browser may move these to disk
      onProgress?.({phase: 'downloading', unit: 'bytes', done, total: total < done ? 0 : total, events: 0});
    }
    return {blob: new Blob(parts), headers};
  } catch (error) {
    const failure = error instanceof VerifierError ? error : new VerifierError('DOWNLOAD', `cannot download ${url}: ${await whyUnreadable(url, {signal})}`);
    signal?.throwIfAborted();
    throw failure;
  }
}

/** @param {Input} input @param {Options} options @returns {Promise<Blob | Uint8Array>} */
async function bytesOf(input, options) {
  if (input instanceof Blob || input instanceof Uint8Array) return input;
  if (input instanceof ArrayBuffer) return new Uint8Array(input);
  if (typeof input !== 'string' && !(input instanceof URL)) throw new TypeError('expected a Blob, a Uint8Array, an ArrayBuffer or a URL');
  const node = 'node:fs/promises'; // a variable, so that bundlers do not look for it
  if (String(input).startsWith('file:') && 'process' in globalThis)
    return (await import(/* webpackIgnore: true */ /* @vite-ignore */ node)).readFile(new URL(input));
  return (await download(input, options)).blob;
}

/** The URL of the folder of days that the input names, if it does.  This also renews a cached index. @param {Input} input @param {Options} options */
async function folderOf(input, {signal}) {
  if (typeof input !== 'string' && !(input instanceof URL)) return undefined;
  try {
    const {url} = new Request(input), folder = url.replace(/\/+(index\.(txt|html))?$/, '');
    if (!/^https?:[^?#]*$/.test(url) || url.endsWith('.dsdn')) return undefined;
    const reader = (await fetch(`${folder}/index.txt`, {cache: 'no-cache', signal})).body?.getReader();
    let start = '';
    for (let part; start.length < 16 && (part = (await reader?.read())?.value);) start += new TextDecoder().decode(part);
    await reader?.cancel();
    return start.startsWith('dsdn-day') ? folder : undefined;
  } catch {
    return undefined; // downloading it as an archive will name the cause
  }
}

/** @param {Blob | Uint8Array} bytes */
const inMemory = async (bytes) => (bytes instanceof Blob ? new Uint8Array(await bytes.arrayBuffer()) : bytes);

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

/** @param {'log' | 'report'} call @param {Input} source @param {LogOptions} options @returns {Promise<Job>} */
async function auditJob(call, source, options) {
  const folder = await folderOf(source, options), file = options.name ?? nameOf(source, 'archive');
  const name = folder ?? (file === '-' ? './-' : file); // "-" would mean standard input
  const inputs = folder ? [] : [{name, bytes: await bytesOf(source, options)}];
  if (options.genesisFile) inputs.push({name: 'genesis.json', bytes: await bytesOf(options.genesisFile, {signal: options.signal})});
  const given = {
    json: true, genesis: options.genesisFile && 'genesis.json', 'genesis-hash': options.genesis, 'expect-root': options.expectRoot,
    'trusted-header': options.trustedHeader, from: options.from, to: options.to, timeout: options.timeout, mirror: options.mirrors,
    require: options.require ?? (folder ? undefined : 'authorised'),
  };
  return {call, texts: [name], inputs, options: optionList(given), needsNetwork: Boolean(folder)};
}

/** It is exported only for verify.js. @param {Record<string, unknown>} given @returns {[string, string][]} */
export const optionList = (given) =>
  Object.entries(given).flatMap(([name, values]) => [values].flat().filter(Boolean).map((value) => /** @type {[string, string]} */ ([name, String(value)])));

/* ---- the interface ---- */

/** @param {Input} source */
async function compile(source) {
  const bytes = await inMemory(await bytesOf(source, {}));
  try {
    return await WebAssembly.compile(/** @type {BufferSource} */ (bytes));
  } catch (error) {
    throw new VerifierError('UNSUPPORTED', `cannot load the verifier, which needs WebAssembly with SIMD: ${error instanceof Error ? error.message : error}`);
  }
}

/** @type {import('./index.js').load} */
export async function load(source = new URL('verifier.wasm', import.meta.url)) {
  const module = await compile(source);
  /** @type {Awaited<ReturnType<typeof instantiate>> | undefined} */ let idle; // without Workers, an instance serves many jobs

  /** @param {Job} job @param {Options} options */
  async function runWithoutWorker(job, options) {
    const inputs = await Promise.all(job.inputs.map(async ({name, bytes}) => ({name, bytes: await inMemory(bytes)})));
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
  const call = async (name, input, texts, options) => resultOf({call: name, texts, inputs: [{name: texts[0], bytes: await bytesOf(input, options)}]}, options);

  /** @type {import('./index.js').Verifier} */
  const verifier = {
    verifyLog: async (source, options = {}) => resultOf(await auditJob('log', source, options), options),
    async reportLog(source, options = {}) {
      const report = await resultOf(await auditJob('report', source, options), options); // only a result if nothing was checked
      return report.run ? report : {run: report};
    },
    checkProof: async (proof, root, options = {}) => ({ok: true, error: null, ...await call('proof', proof, [nameOf(proof, 'proof'), root], options)}),
    checkFile: (file, object, options = {}) =>
      call('file', file, [options.name ?? nameOf(file, ''), options.type ?? (file instanceof Blob ? file.type : ''), object], options),
    async fetchFile(gateway, object, options = {}) {
      if (!/^[0-9a-f]{64}$/i.test(object)) throw new VerifierError('USAGE', 'the object hash must be 64 hex digits');
      const {blob, headers} = await download(`${String(gateway).replace(/\/+$/, '')}/object/${object}`, options);
      const name = /filename\*=UTF-8''([^;]+)/.exec(headers.get('content-disposition') ?? '')?.[1];
      if (!name) throw new VerifierError('PROOF', 'the response names no file; is this a DSDN gateway?');
      const result = await verifier.checkFile(blob, object, {...options, name: unescaped(name), type: headers.get('content-type') ?? ''});
      if (result.error) throw new VerifierError(result.error.code, result.verdict);
      const builtin = 'node:buffer'; // Node 18 has no global `File`
      const File = globalThis.File ?? (await import(/* webpackIgnore: true */ /* @vite-ignore */ builtin)).File;
      return new File([blob], result.name ?? '', {type: result.type});
    },
  };
  return verifier;
}
