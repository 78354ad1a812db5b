// The DSDN client for Node.  Options and results are those of docs/reference/sdk.md, in camelCase.
// Keys and IDs are 64 hex digits, token amounts are base units, and times are milliseconds since 1970.
/// <reference lib="esnext.disposable" />
/// <reference types="node" />

/** Connects with the key and the network of a home directory.  Close the client, or declare it with `await using`. */
export function connect(options?: ConnectOptions): Promise<Client>;

/** Calls run in the order in which they were made, except that `wait` lets later calls pass.  Use several clients for parallel work. */
export interface Client extends AsyncDisposable {
  readonly home: string;
  readonly publicKey: string;
  readonly genesis: string;
  /** Interrupts the calls in progress, and releases the connection. */
  close(): Promise<void>;
  balance(options?: CallOptions & {owner?: string}): Promise<bigint>;
  /** Submits events, written as in docs/reference/events.md, as one transaction.  With `soft` it returns once the sequencer has promised it a place. */
  send(events: object | object[], options?: CallOptions & {soft?: boolean}): Promise<Sent>;

  /** Stores a single file, encrypted unless `public` is set. */
  upload(name: string, data: Data, options?: UploadOptions): Promise<FileInfo>;
  uploadFile(path: string, options?: UploadOptions & {name?: string}): Promise<FileInfo>;
  download(name: string, options?: ReadOptions & {owner?: string}): Promise<Buffer>;
  downloadFile(name: string, path: string, options?: ReadOptions & {owner?: string; replace?: boolean}): Promise<FileInfo>;
  /** Deletes a single file, and returns the number of versions deleted. */
  delete(name: string, options?: CallOptions & {all?: boolean}): Promise<number>;
  /** Prepays the file's rent and keeps anyone from deleting it, for a duration such as `90d`. It cannot be undone. */
  lock(name: string, duration: string, options?: CallOptions & {maxFee?: bigint | number; dryRun?: boolean}): Promise<Lock>;
  fileStatus(name: string, options?: CallOptions): Promise<FileStatus>;

  /** Stores data under a key.  A missing bucket is created. */
  put(bucket: string, key: string, data: Data, options?: PutOptions): Promise<Summary>;
  putFile(bucket: string, key: string, path: string, options?: PutOptions): Promise<Summary>;
  get(bucket: string, key: string, options?: ReadOptions & {versionId?: string}): Promise<Buffer>;
  getFile(bucket: string, key: string, path: string, options?: ReadOptions & {replace?: boolean; versionId?: string}): Promise<Entry>;
  /** Lists the keys of a bucket or, without one, your single files and buckets. */
  list(options?: CallOptions & {bucket?: string; prefix?: string; recursive?: boolean}): Promise<Entry[]>;
  /** Removes a key, and returns the number of keys removed. */
  remove(bucket: string, key: string, options?: CallOptions & {recursive?: boolean; flush?: boolean; versionId?: string; bypassGovernance?: boolean}): Promise<number>;
  /** Copies what differs between a folder and an address such as `dsdn://photos/2026`. */
  sync(source: string, destination: string, options?: SyncOptions): Promise<Summary>;
  /** Publishes the writes that were made with `flush: false`, and returns how many lost to another writer. */
  flush(options?: CallOptions & {force?: boolean}): Promise<number>;

  /** With 'on', a missing bucket is created. */
  setVersioning(bucket: string, state: 'on' | 'suspended', options?: CallOptions): Promise<void>;
  /** Lists the versions of a key or a folder, the newest first, or with `deleted` the last one of each deleted key. */
  versions(bucket: string, options?: CallOptions & {prefix?: string; deleted?: boolean}): Promise<Version[]>;
  /** Brings back a deleted key, the deleted keys of a folder that ends with a slash, a whole bucket, or one version. */
  undelete(bucket: string, key?: string, options?: CallOptions & {versionId?: string; dryRun?: boolean}): Promise<Restoration>;
  /** Makes an earlier state current again, in one commit.  `at` is a time, a snapshot, `seq:N` or `commit:N`. */
  restore(bucket: string, at: string, options?: CallOptions & {prefix?: string; delete?: boolean; dryRun?: boolean}): Promise<Restoration>;

  /** Starts the program at this path. */
  run(program: string, options: RunOptions): Promise<Workload>;
  workload(id: string): Workload;
  deploy(path: string, options?: DeployOptions): Promise<Deployment & {output: Buffer; log: Buffer}>;
  deployment(name: string, options?: CallOptions): Promise<Deployment>;
  status(options?: CallOptions): Promise<{deployments: Deployment[]; workloads: WorkloadStatus[]}>;
}

export interface Workload {
  readonly id: string;
  /** Rejects if the program fails, unless `check` is false.  An abort ends the waiting, not the workload. */
  wait(options?: CallOptions & {check?: boolean; output?: string}): Promise<Result>;
  status(options?: CallOptions): Promise<WorkloadStatus>;
  /** Cancels a workload that no node has taken yet. */
  cancel(options?: CallOptions): Promise<WorkloadStatus>;
}

/** `message` and `suggestion` are in English, `messageId` and `suggestionId` in Indonesian.  `cause` is the technical cause. */
export class DsdnError extends Error {
  private constructor();
  /** Such as `NOT_FOUND`; see docs/reference/errors.md. */
  readonly code: string;
  readonly suggestion: string;
  readonly messageId: string;
  readonly suggestionId: string;
  readonly link: string;
  /** From `wait` and `deploy`: what the program wrote before it failed. */
  readonly output?: Buffer;
  readonly log?: Buffer;
}

/** A string is stored as UTF-8.  Do not change or transfer a buffer until the call has ended. */
export type Data = string | ArrayBufferView | ArrayBuffer;

export interface CallOptions {
  /** Interrupts the call, which then rejects with the signal's reason. */
  signal?: AbortSignal;
  /** Called whenever the progress changes. */
  onProgress?(progress: Progress): void;
}

export interface ConnectOptions extends CallOptions {
  home?: string;
  join?: string;
  keyFile?: string;
  space?: number;
  /** Seconds without progress after which a call fails. */
  timeout?: number;
  gasPrice?: bigint;
  /** Verify the whole log instead of trusting the validators' signatures. */
  full?: boolean;
  /** Base units that downloads may cost in a month; 1n pays nothing. */
  readBudget?: bigint;
  network?: string;
  gateway?: string;
}

export interface StoreOptions extends CallOptions {
  public?: boolean;
  /** Publishes also what the check for secrets refuses. */
  allowSecrets?: boolean;
  cipher?: string;
  copies?: number;
  days?: number;
}
export interface UploadOptions extends StoreOptions { type?: string; readers?: string[]; erasure?: string; lock?: string; tier?: string }
export interface PutOptions extends StoreOptions { type?: string; flush?: boolean; force?: boolean }
export interface SyncOptions extends StoreOptions { delete?: boolean; checksum?: boolean; dryRun?: boolean; exclude?: string[]; excludeFrom?: string; noIgnore?: boolean; force?: boolean }
export interface ReadOptions extends CallOptions { offset?: number; length?: number }
export interface DeployOptions extends CallOptions { name?: string; public?: boolean; days?: number; force?: boolean; on?: string[] }

export interface RunOptions extends CallOptions {
  /** Who can read the program, its data and its result: anybody, the operators of its nodes, or only this machine. */
  audience: 'public' | 'private' | 'local';
  /** The operators of a private run, as for `dsdn run --on`. */
  on?: string[];
  input?: Data;
  inputPath?: string;
  args?: string[];
  env?: Record<string, string>;
  /** Local folders, or those of buckets, such as `dsdn://photos/2026`. */
  dirs?: string[];
  /** A bucket's folder, to which `wait` commits /data and standard output. */
  output?: string;
  seed?: string;
  /** Publishes also what the check for secrets refuses. */
  allowSecrets?: boolean;
  priority?: 'low' | 'normal' | 'high';
  /** This and the next three are for scripts and images. */
  mode?: 'exact' | 'fast';
  requirements?: string;
  base?: string;
  imagePublisher?: string;
  time?: number;
  nodes?: number;
  steps?: number;
  seconds?: number;
  processes?: number;
  memory?: number;
  copies?: number;
  days?: number;
  maxFee?: bigint;
}

export interface Progress { stage: string; percent: number; done: number; total: number; text: string }
/** The outcome is unknown if `soft` names the batch that was promised. */
export interface Sent { outcome: 'applied' | 'unknown'; nonce: bigint; soft?: {sequence: number; hash: string} }
/** If only a kept commit has it, there is a `generation` and no `versionId`. */
export interface Version {
  key: string; versionId: string | null; latest: boolean; marker: boolean; size: number; timeMs: number; etag: string | null;
  generation?: number; lockMode?: string; lockedMs?: number; legalHold?: boolean;
}
/** Numbers of keys.  `undo` is the moment before, for `restore`. */
export interface Restoration { restored: number; deleted: number; skipped: number; newer: number; undo: string | null }
export interface FileInfo { id: string; name: string | null; size: number; public: boolean; mediaType?: string | null; sha256?: string | null }
export interface FileStatus { id: string; deleted: boolean; copiesWanted: number; copies: number; zones: number; operators: number; lockedMs?: number }
export interface Lock { id: string; lockedMs: number; maxFee: bigint }

export interface Entry {
  type: 'file' | 'folder' | 'link' | 'bucket';
  name: string | null;
  key?: string;
  id?: string;
  size?: number;
  timeMs?: number | null;
  lockedMs?: number;
  etag?: string | null;
  state?: string;
  address?: string;
  public?: boolean;
}

export interface Summary {
  bucket: string;
  id: string | null;
  /** Of a public bucket. */
  url: string | null;
  copied: number;
  bytes: number;
  updated: number;
  moved: number;
  deleted: number;
  unchanged: number;
  failed: number;
  conflicts: number;
}

export interface WorkloadStatus { id: string; state: 'queued' | 'running' | 'ended' | 'done' | 'failed' | 'cancelled'; reason?: string }

export interface Result {
  succeeded: boolean;
  output: Buffer;
  log: Buffer;
  exitCode: number | null;
  steps: number;
  /** If it was committed to a bucket. */
  outputFolder?: string;
  outputFiles?: number;
  /** With `check: false`: why the program failed. */
  failure?: {code: string; cause: string} | null;
}

export interface Deployment {
  name: string;
  id: string;
  intent: {type: string; priority: string; visibility: string};
  files: number;
  bytes: number;
  /** Of a public site. */
  url?: string;
  workload?: string;
}
