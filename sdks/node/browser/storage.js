// Uploads and downloads through presigned URLs of an S3 gateway.  storage.d.ts describes the interface.
/** @import * as api from './storage.d.ts' */

export class StorageError extends Error {
  name = 'StorageError';

  /** @param {string} code @param {string} message @param {number} status */
  constructor(code, message, status) {
    super(message);
    this.code = code;
    this.status = status;
  }
}

/** @param {XMLHttpRequest} request */
async function refusal({status, response}) {
  const xml = new DOMParser().parseFromString(await response.slice(0, 65536).text(), 'application/xml');
  /** @param {string} name */
  const text = (name) => xml.querySelector(`Error > ${name}`)?.textContent;
  return new StorageError(text('Code') || 'HTTP', text('Message') || `the gateway answered with status ${status}`, status);
}

/**
 * fetch() does not report the progress of an upload, so this uses XMLHttpRequest.
 * @param {URL | string} url @param {Blob | undefined} body @param {api.Options} options @returns {Promise<XMLHttpRequest>}
 */
async function transfer(url, body, {signal, onProgress}) {
  signal?.throwIfAborted();
  const request = new XMLHttpRequest(), abort = () => request.abort();
  request.open(body ? 'PUT' : 'GET', url);
  request.responseType = 'blob';
  (body ? request.upload : request).onprogress = ({loaded: done, total}) => onProgress?.({done, total, percent: total && Math.floor((99 * done) / total)});
  signal?.addEventListener('abort', abort);
  await new Promise((resolve) => {
    request.onloadend = resolve;
    request.send(body);
  });
  signal?.removeEventListener('abort', abort);
  if (!request.status) {
    signal?.throwIfAborted();
    throw new StorageError('NETWORK', `the gateway cannot be reached, or the bucket's CORS rules do not allow ${location.origin}`, 0);
  }
  if (request.status !== 200) throw await refusal(request);
  const {size} = body ?? request.response;
  onProgress?.({done: size, total: size, percent: 100});
  return request;
}

/** @type {typeof api.upload} */
export async function upload(url, data, options = {}) {
  await transfer(url, data instanceof Blob ? data : new Blob([data]), options);
}

/** @type {typeof api.download} */
export async function download(url, options = {}) {
  return (await transfer(url, undefined, options)).response;
}
