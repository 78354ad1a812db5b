/** What index.js, node.js and verify.js share. It is not part of the package's interface. */
import type {Progress} from './index.js';

export interface Job {
  /** An exported function of products/audit/browser/host.h, and its arguments. */
  call: 'log' | 'report' | 'proof' | 'file';
  texts: string[];
  /** Files that the module finds under these names. */
  inputs: {name: string; bytes: Blob | Uint8Array}[];
  /** Only an audit has them. */
  options?: [string, string][];
  needsNetwork?: boolean;
}

/** The exit status and the output of dsdn-replay, or why there are none. */
export type Outcome = {status: number; output: string} | {code: string; message: string};

export interface HostFile {
  size(): number;
  read(bytes: Uint8Array, offset: number): number;
  write?(bytes: Uint8Array, offset: number): number;
  resize?(size: number): void;
  close?(): void;
}

/** A request yields its headers, then pieces of its body, and then its end. */
export interface News {
  headers?: Record<string, unknown>;
  bytes?: Uint8Array;
  end?: 'complete' | 'broken' | 'timeout' | 'tls' | 'hidden';
  why?: string;
}

export interface HostRequest {
  poll(waitMs: number): News | undefined;
  close(): void;
}

/** Every function blocks. */
export interface Platform {
  create(): HostFile;
  open?(path: string): HostFile | 'folder' | undefined;
  /** A `whole` file is small and may change. */
  get?(url: string, from: number, whole: boolean): HostRequest;
  note?(text: string): void;
  stopped?(): boolean;
  /** For verifier-threads.wasm. */
  threads?: {memory: WebAssembly.Memory; startCarrier(top: number): void};
}

/** Whether a source with these first bytes, as Latin-1, and this size so far need not be read further. */
export type Enough = (start: string, size: number) => boolean;

/** The exports of index.js that index.d.ts does not promise. */
export interface Internals {
  instantiate(module: WebAssembly.Module, platform: Platform): Promise<(job: Job, onProgress: (progress: Progress) => void) => Outcome>;
  optionList(given: Record<string, unknown>): [string, string][];
  enoughOf: Record<'archive' | 'genesis' | 'preconfirmations' | 'readingKey', Enough>;
  untilEnough(pieces: AsyncIterable<Uint8Array>, isEnough: Enough): AsyncIterable<Uint8Array>;
}
