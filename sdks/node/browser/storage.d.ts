/** Stores and reads the objects of a bucket from a web page, through presigned URLs of an S3 gateway. The page needs no key. */

export interface Progress {
  /** Bytes. `total` is 0 if it is unknown. */
  done: number;
  total: number;
  /** 100 only after success. */
  percent: number;
}

export interface Options {
  /** Stops the transfer, and rejects the promise with the signal's reason. */
  signal?: AbortSignal;
  onProgress?: (progress: Progress) => void;
}

/** Stores data at a URL that was presigned for PUT. The type of a `Blob` becomes that of the object. */
export function upload(url: URL | string, data: Blob | BufferSource | string, options?: Options): Promise<void>;

/** Reads the object at a URL that was presigned for GET. */
export function download(url: URL | string, options?: Options): Promise<Blob>;

export class StorageError extends Error {
  constructor(code: string, message: string, status: number);
  /** S3's code, such as NoSuchKey; NETWORK if there was no answer that the page may read; HTTP for any other answer. */
  code: string;
  /** The HTTP status, or 0. */
  status: number;
}
