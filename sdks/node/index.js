// The DSDN client for Node.  index.d.ts describes the interface, and docs/reference/sdk.md the operations.
/** @import * as api from 'dsdn' */
import {constants} from 'node:os';
import {setTimeout as sleep} from 'node:timers/promises';
import {fileURLToPath} from 'node:url';

const RUNNING = -1;
const POLL_MAX_MS = 50;

/** @returns {Record<'create' | 'start' | 'code' | 'progress' | 'json' | 'bytes' | 'interrupt' | 'release', Function>} */
function loadAddon() {
  // Node exports its own OpenSSL, libuv, c-ares and zlib.  With DEEPBIND, libdsdn-sdk gets the versions that it was built for.
  const {RTLD_NOW, RTLD_DEEPBIND = 0} = constants.dlopen;
  const module = {exports: /** @type {any} */ ({})};
  try {
    process.dlopen(module, fileURLToPath(new URL('dsdn.node', import.meta.url)), RTLD_NOW | RTLD_DEEPBIND);
  } catch (cause) {
    // From version 12 on, npm skips the install script of a dependency, also in `npm rebuild`.
    const folder = fileURLToPath(new URL('.', import.meta.url));
    throw new Error(`dsdn: cannot load the addon. Install libdsdn-sdk or set PKG_CONFIG_PATH, then run \`npm run install\` in ${folder}`, {cause});
  }
  return module.exports;
}
const addon = loadAddon();

/** @param {object} object @param {(key: string) => string} rename */
const withKeys = (object, rename) => Object.fromEntries(Object.entries(object).map(([key, value]) => [rename(key), value]));
/** @param {string} key */
const snakeCase = (key) => key.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
/** @param {string} key */
const camelCase = (key) => key.replace(/_([a-z])/g, (_, letter) => letter.toUpperCase());
/** @param {object} object */
const toJson = (object) => JSON.stringify(object, (_, value) => (typeof value === 'bigint' ? `${value}` : value));
/** @param {object} options */
const encode = (options) => toJson(withKeys(options, snakeCase));
/** @param {string} json @returns {any} */
const decode = (json) => JSON.parse(json, (_, value) => (value?.constructor === Object ? withKeys(value, camelCase) : value));

/** @param {api.Data} data */
function toBytes(data) {
  if (typeof data === 'string') return Buffer.from(data);
  if (ArrayBuffer.isView(data)) return new Uint8Array(data.buffer, data.byteOffset, data.byteLength);
  if (data instanceof ArrayBuffer) return new Uint8Array(data);
  throw new TypeError('dsdn: data must be a string, a Buffer, a typed array or an ArrayBuffer');
}

/** @implements {api.DsdnError} */
export class DsdnError extends Error {
  name = 'DsdnError';

  /** @param {Record<string, any>} error the library's description */
  constructor(error) {
    super(error.messageEn, {cause: error.cause});
    this.code = error.code;
    this.suggestion = error.suggestionEn;
    this.messageId = error.messageId;
    this.suggestionId = error.suggestionId;
    this.link = error.docsLink;
    if (error.output) this.output = error.output;
    if (error.log) this.log = error.log;
  }
}

class Handle {
  #handle = addon.create();
  /** Calls in progress, with the bytes that the library is reading. @type {Map<unknown, {bytes?: Uint8Array, ended: Promise<any>}>} */
  #calls = new Map();
  /** @type {Promise<void> | undefined} */
  #closed;

  /**
   * @param {string} operation
   * @param {api.CallOptions & Record<string, any>} options
   * @param {Uint8Array} [bytes]
   * @param {string[]} [outputs] the names of the bytes that the operation produces
   * @returns {Promise<any>}
   */
  async call(operation, {signal, onProgress, ...options}, bytes, outputs = []) {
    if (this.#closed) throw new Error('dsdn: the client is closed');
    signal?.throwIfAborted();
    const call = addon.start(this.#handle, operation, encode(options), bytes);
    const ended = waitFor(call, {signal, onProgress});
    this.#calls.set(call, {bytes, ended});
    try {
      await ended;
      const {warnings = [], ...result} = decode(addon.json(call));
      for (const warning of warnings) process.emitWarning(warning, 'DsdnWarning');
      for (const name of outputs) result[name] = addon.bytes(call, name);
      if (addon.code(call) === 0) return result;
      if (result.code === 'INTERRUPTED') signal?.throwIfAborted();
      throw new DsdnError(result);
    } finally {
      this.#calls.delete(call);
      addon.release(call);
    }
  }

  close() {
    for (const call of this.#calls.keys()) addon.interrupt(call);
    this.#closed ??= Promise.allSettled([...this.#calls.values()].map(({ended}) => ended)).then(() => addon.release(this.#handle));
    return this.#closed;
  }
}

/**
 * Settles once the call has ended.  Each pause is a sixteenth of the time so far, between 1 ms and POLL_MAX_MS.
 * @param {unknown} call @param {api.CallOptions} options
 */
async function waitFor(call, {signal, onProgress}) {
  const interrupt = () => addon.interrupt(call);
  const started = performance.now();
  const pause = () => sleep(Math.min((performance.now() - started) / 16, POLL_MAX_MS));
  try {
    signal?.addEventListener('abort', interrupt);
    for (let running = true, reported = ''; running; ) {
      await pause();
      running = addon.code(call) === RUNNING;
      const progress = addon.progress(call);
      if (progress !== reported) onProgress?.(decode(progress));
      reported = progress;
    }
  } finally {
    interrupt(); // in case onProgress has thrown
    while (addon.code(call) === RUNNING) await pause();
    signal?.removeEventListener('abort', interrupt);
  }
}

/** @type {typeof api.connect} */
export async function connect(options = {}) {
  const handle = new Handle();
  try {
    return client(handle, await handle.call('connect', options));
  } catch (error) {
    await handle.close();
    throw error;
  }
}

/** @param {Handle} handle @param {{home: string, publicKey: string, genesis: string}} connection @returns {api.Client} */
function client(handle, connection) {
  const call = handle.call.bind(handle);
  return {
    ...connection,
    close: () => handle.close(),
    [Symbol.asyncDispose]: () => handle.close(),
    balance: async (options) => BigInt((await call('balance', {...options})).balance),
    async send(events, options) {
      const sent = await call('send', {...options}, toBytes(toJson(events)));
      return {...sent, nonce: BigInt(sent.nonce)};
    },

    upload: async (name, data, options) => call('upload', {...options, name}, toBytes(data)),
    uploadFile: (path, options) => call('upload', {...options, path}),
    download: async (name, options) => (await call('download', {...options, name}, undefined, ['data'])).data,
    downloadFile: (name, path, options) => call('download', {...options, name, path}),
    delete: async (name, options) => (await call('remove', {...options, name})).deleted,
    async lock(name, duration, options) {
      const lock = await call('lock', {...options, name, duration});
      return {...lock, maxFee: BigInt(lock.maxFee)};
    },
    fileStatus: (file, options) => call('status', {...options, file}),

    put: async (bucket, key, data, options) => call('put', {...options, bucket, key}, toBytes(data)),
    putFile: (bucket, key, path, options) => call('put', {...options, bucket, key, path}),
    get: async (bucket, key, options) => (await call('get', {...options, bucket, key}, undefined, ['data'])).data,
    getFile: (bucket, key, path, options) => call('get', {...options, bucket, key, path}),
    list: async (options) => (await call('list', {...options})).entries,
    remove: async (bucket, key, options) => (await call('remove', {...options, bucket, key})).deleted,
    sync: (source, destination, options) => call('sync', {...options, source, destination}),
    flush: async (options) => (await call('flush', {...options})).conflicts,

    async setVersioning(bucket, state, options) {
      await call('versioning', {...options, bucket, state});
    },
    versions: async (bucket, options) => (await call('versions', {...options, bucket})).entries,
    undelete: (bucket, key, options) => call('undelete', {...options, bucket, key}),
    restore: (bucket, at, options) => call('restore', {...options, bucket, at}),

    async run(program, given) {
      const {input, ...options} = {...given}; // the library explains a missing audience
      const submitted = await call('run', {...options, program}, input === undefined ? undefined : toBytes(input));
      return workload(handle, submitted.id);
    },
    workload: (id) => workload(handle, id),
    deploy: (path, options) => call('deploy', {...options, path}, undefined, ['output', 'log']),
    deployment: (deployment, options) => call('status', {...options, deployment}),
    status: (options) => call('status', {...options}),
  };
}

/** @param {Handle} handle @param {string} id @returns {api.Workload} */
function workload(handle, id) {
  return {
    id,
    wait: (options) => handle.call('wait', {...options, workload: id}, undefined, ['output', 'log']),
    status: (options) => handle.call('status', {...options, workload: id}),
    cancel: (options) => handle.call('cancel', {...options, workload: id}),
  };
}
