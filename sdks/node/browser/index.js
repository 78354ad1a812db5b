// The DSDN verifier for browsers and Node.  index.d.ts describes the interface, and verifier/host.h the WebAssembly module.

/** @typedef {import('./index.js').Input} Input */
/** @typedef {import('./index.js').Options} Options */
/** @typedef {import('./index.js').Progress} Progress */
/** @typedef {{call: string, texts: string[], input: Blob | Uint8Array}} Job */
/** @typedef {{json: string} | {code: string, message: string, absent?: boolean}} Outcome */

const DOWNLOAD_MAX = 2 ** 31;

export class VerifierError extends Error {
  /** @param {string} code @param {string} message */
  constructor(code, message) {
    super(message);
    this.name = 'VerifierError';
    this.code = code;
  }
}

/**
 * Makes an instance of the module, and returns a function that runs jobs in it until one fails.
 * A Worker gets this function as text, so it must not refer to anything else in this file.
 * @param {WebAssembly.Module} module
 * @returns {Promise<(job: Job, onProgress: (progress: Progress) => void) => Outcome>}
 */
async function instantiate(module) {
  const builtin = 'node:crypto'; // Node 18 has no global `crypto`
  /** @type {Crypto} */ const crypto = globalThis.crypto ?? (await import(/* webpackIgnore: true */ /* @vite-ignore */ builtin)).webcrypto;
  /** @type {Job['input']} */ let input;
  /** @type {(progress: Progress) => void} */ let report;
  /** @type {string | undefined} */ let json;
  const memory = (/** @type {number} */ at, /** @type {number} */ len) => new Uint8Array(exports.memory.buffer, at >>> 0, len >>> 0);
  const host = {
    size: () => (input instanceof Blob ? input.size : input.length),
    read(/** @type {number} */ at, /** @type {number} */ len, /** @type {number} */ offset) {
      const bytes = input instanceof Blob
        ? new Uint8Array(new (/** @type {any} */ (globalThis).FileReaderSync)().readAsArrayBuffer(input.slice(offset, offset + len)))
        : input.subarray(offset, offset + len);
      memory(at, len).set(bytes);
      return bytes.length;
    },
    answer: (/** @type {number} */ at, /** @type {number} */ len) => { json = new TextDecoder().decode(memory(at, len)); },
    progress: (/** @type {number} */ done, /** @type {number} */ total, /** @type {number} */ events) =>
      report({phase: 'checking', done, total, events}),
    random: (/** @type {number} */ at, /** @type {number} */ len) => crypto.getRandomValues(memory(at, len)),
    now: () => performance.now(),
  };
  /** @type {WebAssembly.Imports} */ const imports = {};
  for (const {module: from, name} of WebAssembly.Module.imports(module))
    (imports[from] ??= {})[name] = () => { throw new ReferenceError(`${name} is not part of this build`); }; // see verifier/CMakeLists.txt
  const exports = /** @type {any} */ ((await WebAssembly.instantiate(module, {...imports, host})).exports);
  exports._initialize();

  return (job, onProgress) => {
    input = job.input;
    report = onProgress;
    try {
      const texts = job.texts.map((text) => {
        const bytes = new TextEncoder().encode(text.slice(0, 1024).replaceAll('\0', '\ufffd') + '\0'), at = exports.malloc(bytes.length);
        memory(at, bytes.length).set(bytes);
        return at;
      });
      json = undefined;
      exports[job.call](...texts);
      for (const at of texts) exports.free(at);
      return json ? {json} : {code: 'INTERNAL', message: 'the verifier gave no answer'};
    } catch (error) {
      if (error instanceof DOMException) return {code: 'IO', message: `cannot read the file: ${error.message}`};
      const message = `the verifier stopped: ${error instanceof Error ? error.message : error}`;
      return {code: 'INTERNAL', message, absent: error instanceof ReferenceError};
    }
  };
}

/**
 * Each job has a Worker of its own, whose end frees the job's memory.
 * @param {WebAssembly.Module} module @param {Job} job @param {Options} options @returns {Promise<Outcome>}
 */
async function runInWorker(module, job, {signal, onProgress}) {
  const source = `onmessage = async ({data: {module, job}}) => {
    try {
      postMessage({outcome: (await (${instantiate})(module))(job, (progress) => postMessage({progress}))});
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
      onProgress?.({phase: 'downloading', done, total: total < done ? 0 : total, events: 0});
    }
    return {blob: new Blob(parts), headers};
  } catch (error) {
    signal?.throwIfAborted();
    if (error instanceof VerifierError) throw error;
    throw new VerifierError('DOWNLOAD', `cannot download ${url}: the server is unreachable, broke off, or does not allow requests from this page (CORS)`);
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
  async function runHere(job, {onProgress = () => {}}) {
    const input = await inMemory(job.input), run = idle ?? await instantiate(module);
    idle = undefined;
    const outcome = run({...job, input}, onProgress);
    if ('json' in outcome) idle = run;
    return outcome;
  }

  /** @type {WebAssembly.Module | undefined} */ let forLedgers;

  /** An instance keeps the rules that it has loaded, so each job gets a new one. @param {Job} job @param {Options} options */
  async function runOnLedger(job, options) {
    forLedgers ??= await compile(await bytesOf(new URL('verifier-ledgers.wasm', import.meta.url), {signal: options.signal}));
    options.signal?.throwIfAborted();
    if (typeof Worker === 'function') return runInWorker(forLedgers, job, options);
    return (await instantiate(forLedgers))({...job, input: await inMemory(job.input)}, options.onProgress ?? (() => {}));
  }

  /** @param {string} name @param {Input} input @param {string[]} texts @param {Options} options */
  async function call(name, input, texts, options) {
    const job = {call: name, texts, input: await bytesOf(input, options)};
    options.signal?.throwIfAborted();
    let outcome = await (typeof Worker === 'function' ? runInWorker(module, job, options) : runHere(job, options));
    if ('absent' in outcome && outcome.absent) outcome = await runOnLedger(job, options);
    if ('json' in outcome) return JSON.parse(outcome.json);
    throw new VerifierError(outcome.code, outcome.message);
  }

  /** @param {string} name @param {Input} archive @param {import('./index.js').LogOptions} options */
  function callOnLog(name, archive, options) {
    const file = options.name ?? nameOf(archive, 'archive'); // "-" would mean standard input
    return call(name, archive, [file === '-' ? './-' : file, options.genesis ?? '', options.expectRoot ?? ''], options);
  }

  /** @type {import('./index.js').Verifier} */
  const verifier = {
    verifyLog: (archive, options = {}) => callOnLog('log', archive, options),
    async reportLog(archive, options = {}) {
      const report = await callOnLog('report', archive, options); // only a result if the archive did not open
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
