/** Verifies DSDN logs, proofs and public files in a browser or in Node, with the engine of dsdn-replay as WebAssembly. */

/** Bytes, or a URL to download them from. A string is a URL. */
export type Input = Blob | Uint8Array | ArrayBuffer | URL | string;

export interface Progress {
  phase: 'downloading' | 'checking';
  /** Of `done` and `total`. A log with proofs is read by Celestia's heights, and may then be replayed by batches. */
  unit?: 'bytes' | 'heights' | 'batches';
  done: number;
  /** 0 if it is unknown. */
  total: number;
  events: number;
}

/** An unknown option, an empty one or one of the wrong type rejects the promise with the code USAGE. `undefined` leaves an option out,
 *  but is refused for what the log is compared with: `genesis`, `genesisFile`, `expectRoot`, `trustedHeader` and `require`. */
export interface Options {
  /** Stops the work, and rejects the promise with the signal's reason. In Node, the check of a proof or a file runs to its end. */
  signal?: AbortSignal;
  onProgress?: (progress: Progress) => void;
}

export interface LogOptions extends Options {
  /** The genesis hash of the network that the log must belong to, in hex. Without it, `genesisFile`, `expectRoot` or `require`, `ok` is false. */
  genesis?: string;
  /** That network's genesis.json. If `genesis` is given too, the two must agree. */
  genesisFile?: Input;
  /** The file with the reading key of a private ledger. Without it the status is 6, as it is if the check needs later days than it opens. */
  readingKey?: Blob | Uint8Array | ArrayBuffer;
  /** Below this assurance `ok` is false. The default is `canonical` for a network on Celestia. */
  require?: 'consistent' | 'authorised' | 'included' | 'canonical';
  /** A Celestia header to trust, as HEIGHT:HASH. The default is the one in the genesis. */
  trustedHeader?: string;
  /** The start and end of a period: a month, a date, an ISO 8601 time, seq:N or height:N. */
  from?: string;
  to?: string;
  /** The absolute URLs of up to eight other copies of a folder of days. */
  mirrors?: (URL | string)[];
  /** Seconds to wait for a folder of days that sends nothing. The default is 150. */
  timeout?: number;
  /** The state root that the log must end with, in hex. */
  expectRoot?: string;
  /** The later modules of a ledger that you accept: the text of a file for `--rules`, or its hashes. `ok` is false after any other. */
  rules?: string | string[];
  /** The keys of a ledger's approvers whose decisions you accept, in hex. */
  trustApprovers?: string[];
  /** The name of the archive in messages. */
  name?: string;
}

export interface VerifyOptions extends LogOptions {
  /** A ledger's preconfirmation, an array of them, or a file of them. `ok` is then true only if all are kept. It must not be `undefined`. */
  preconfirmation?: object | Input;
  /** Counts a promised rejection as kept. */
  allowRejected?: boolean;
}

export interface FileOptions extends Options {
  /** The name under which the file was uploaded. The default is the name of a `File`. */
  name?: string;
  /** The media type, if the upload stated one. The default is the type of a `Blob`. */
  type?: string;
}

export interface Finding {
  /** A name that `dsdn-replay explain` knows, such as CHECKSUM. */
  code: string;
  message: string;
  position: {seq: number | null; bundle: number | null; event: number | null; file: string | null; offset: number | null};
}

/** Something that a participant signed and should not have, or a ledger's breach. Without Celestia proofs, only wrong roots and breaches show. */
export interface Misconduct {
  id: string;
  kind: 'wrong_root' | 'invalid_batch' | 'double_signature' | 'double_certificate' | 'breach' | 'broken_preconfirmation';
  seq: number;
  /** Null for the sequencer's root, and for a breach. */
  signer: string | null;
  message: string;
  /** It makes the log false. */
  decisive: boolean;
}

/** A ledger's later module, or an adoption or change of its approvers. */
export interface RuleChange {
  kind: 'module' | 'approvers';
  /** Of the rules, or of the set of approvers. */
  number: number;
  /** What acknowledges it in `rules`. */
  hash?: string;
  acknowledged: boolean;
  /** Its batch, and that batch's time in milliseconds. */
  seq?: number;
  time?: number;
  /** Empty if the sequencer acted alone. */
  approved_by: string[];
  /** The new ones. */
  approvers?: string[];
  migration?: {movements: number; moved?: string; largest?: string; tables: {name: string; rows: number}[]};
  message: string;
}

export type Fate = 'broken' | 'lapsed' | 'not_checked' | 'rejected' | 'pending' | 'kept';

/** What became of the preconfirmations that were given, with a count for each fate. */
export interface Preconfirmations extends Record<Fate, number> {
  /** The first fate that any of them has, in the order of `Fate`. */
  result: Fate;
  total: number;
  /** In the order in which they were given. `misconduct` is the ID of a broken one's case. */
  items: {transaction: string; seq: number; bundle: number; by_height: number; result: Fate; reason: string; rejection?: string; misconduct?: string}[];
}

export interface Result {
  ok: boolean;
  /** One sentence. It starts with "valid", "proven", "FAILED", "INCOMPLETE", "RULES CHANGED" or "NOT CHECKED", or for preconfirmations "REJECTED", "PENDING" or "LAPSED". */
  verdict: string;
  error: Finding | null;
}

/** The object of `dsdn-replay --verify --json`; these are its main members. After a usage error it has only those of `Result`. */
export interface LogResult extends Result {
  /** True also if `ok` is false only because of misconduct, a change of rules or a preconfirmation. */
  valid?: boolean;
  /** Only for a private ledger: the key's last day, and the first height that was needed and that it does not open. */
  private?: {key_ends: string; unread_from_height: number | null};
  preconfirmations?: Preconfirmations;
  misconduct?: {total: number; known: number; cases: Misconduct[]};
  rule_changes?: {total: number; unacknowledged: number; changes: RuleChange[]};
  invariants?: {name: string; holds: boolean; detail: string}[];
  /** The exit status of dsdn-replay, and how a page should show the result. */
  status?: number;
  colour?: 'green' | 'amber' | 'red';
  title?: string;
  /** From `verifyLog`: the command of dsdn-replay that gives the same result. */
  check_again?: string;
  /** The result as a short paragraph, for a reader who does not know DSDN. */
  summary?: string;
  network?: string | null;
  /** The ID of the Celestia chain that the genesis names. */
  celestia_chain?: string | null;
  /** The days that the evidence covers, as 2026-03-01, and the same in words, with times for a part of a day. `asked` is there if that is less than `from` and `to`. */
  period?: {first_day: string | null; last_day: string | null; text: string; asked?: string} | null;
  genesis?: string | null;
  /** The final root only if `valid`; after a failure, the root of the batches before it. */
  root?: string | null;
  transcript?: string | null;
  batches?: number;
  events?: number;
  /** The number of rejected events for each reason. */
  rejected?: Record<string, number>;
  verified?: {da?: number; chain: number; signatures: number; attestations: number};
  assurance?: 'none' | 'authorised' | 'included' | 'canonical';
  not_proven?: string | null;
  /** Batches of the source that its proofs do not show. They are left out unless `require` asks for less. */
  unproven?: {from: number; batches: number; left_out: boolean; why: string};
  /** The last Celestia header that the proofs reach, to compare with a block explorer. */
  last_header?: {height: number; hash: string} | null;
  /** What the caller insisted on, by the option of dsdn-replay.  `ok` is true only if all agree. */
  pins?: {option: string; result: 'agrees' | 'differs' | 'not_compared'}[];
  warnings?: string[];
  seconds?: number;
}

/** The object of `dsdn-replay report --json`: the result, and the timeline, rejections and table sizes. */
export interface Report {
  run: LogResult;
  [part: string]: unknown;
}

/** If `ok`, the object of `dsdn-replay prove --check`. */
export interface ProofResult extends Result {
  genesis?: string;
  seq?: number | null;
  table?: string | number;
  key?: string;
  /** False if the proof shows that there is no such row. */
  present?: boolean;
  row?: Record<string, unknown> | null;
}

/** If `ok`, what the object says of its file. */
export interface FileResult extends Result {
  name?: string;
  type?: string;
  size?: number;
  sha256?: string;
}

/** Wrong or damaged input gives a result whose `ok` is false. A promise is rejected only if there is no result. */
export interface Verifier {
  /** Verifies an archive, or the URL of a network's or a ledger's day files, like `dsdn-replay --verify`. */
  verifyLog(source: Input, options?: VerifyOptions): Promise<LogResult>;
  /** The same, like `dsdn-replay report --json`. */
  reportLog(source: Input, options?: LogOptions): Promise<Report>;
  /** Checks a file from `dsdn-replay prove` against a state root. */
  checkProof(proof: Input, root: string, options?: Options): Promise<ProofResult>;
  /** Checks that a file is the public object with this hash. */
  checkFile(file: Input, object: string, options?: FileOptions): Promise<FileResult>;
  /** Downloads a public file from a gateway, and rejects it unless it is that object. Its name and type are verified too. */
  fetchFile(gateway: URL | string, object: string, options?: Options): Promise<File>;
}

export class VerifierError extends Error {
  constructor(code: string, message: string);
  /** USAGE, UNSUPPORTED, DOWNLOAD, TOO_LARGE, IO, INTERNAL, or the code of a finding. */
  code: string;
}

/** Compiles the verifier. By default, it is the file verifier.wasm beside this module. */
export function load(module?: Input): Promise<Verifier>;
