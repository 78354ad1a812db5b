// A client of a ledger's sequencer, for Node 26 and for browsers.  See docs/reference/ledger-clients.md.

/** Integers of 64 bits are decimal strings, and keys and bytes are hex digits. */
export type Row = Record<string, string | number | string[] | null>;
export type KeyColumn = string | number | bigint | Uint8Array;

export interface Field {
  name: string;
  doc: string;
  kind: string;
  form: 'integer' | 'hex' | 'amount' | 'text' | 'bytes' | 'hashes' | 'records';
  width: number;
  signed: boolean;
  optional: boolean;
  max?: number;
  /** The first version of the event that has this field; 1 if absent. */
  since?: number;
  fields?: Field[];
  values?: NamedValue[];
}
/** A value of an enumeration. From 2^53 on, it is a string. */
export interface NamedValue { name: string; value: number | string }
export interface EventType { name: string; doc: string; type: number; version: number; fields: Field[] }
export interface Column { name: string; doc: string; kind: string; max: number; key: boolean; added: boolean; values?: NamedValue[] }
export interface Index { name: string; columns: string[] }
export interface Schema {
  genesis: string;
  catalogue: string;
  rules: number;
  events: EventType[];
  atomic: EventType | null;
  /** Null or absent while the ledger does not remember references. */
  reference?: EventType | null;
  tables: {name: string; doc: string; id: number; role: number; columns: Column[]; indexes?: Index[]}[];
  codes: {name: string; doc: string; code: number}[];
}

export interface Event { type: string; payload: Record<string, unknown> }
export interface Outcome extends Event { transaction: string; author: string; outcome: string; code: string | null }
/** In JSON, its bytes are hex digits. */
export interface Transaction { id: string; bytes: Uint8Array }
/** A transaction, or only its bytes, also in hex. */
export type Stored = {id?: string; bytes: Uint8Array | string} | Uint8Array | string;
/** Whether an answer rests on Celestia, or on the sequencer's promise. */
export type State = 'included' | 'preconfirmed';
/** The sequencer's signed statement, which can be stored as JSON.  See docs/formats/preconfirmation.md. */
export interface Preconfirmation {
  version: 1;
  genesis: string;
  signer: string;
  epoch: number;
  sequence: number;
  parent: string;
  by_height: number;
  transaction: string;
  bundle: number;
  outcomes: number[];
  path: string[];
  signature: string;
}
export interface Sent {
  id: string;
  sequence: number;
  state: State;
  /** The rows that it changed, as it left them.  Null if the server cannot tell.  No signature covers them. */
  changes: Entry[] | null;
  /** The server has left some of them out. */
  changesTruncated?: true;
  /** An earlier transaction had the same reference.  The place and the preconfirmation are that one's. */
  repeated?: true;
  /** Only in the state 'preconfirmed'.  Its signature has been checked. */
  preconfirmation?: Preconfirmation;
  /** Only in that state: what to submit again if the preconfirmation is not kept. */
  transaction?: Transaction;
}
export interface Entry { table: string; key: string; row: Row | null }
/** A state of the ledger; `next` is the number of its batches. */
export interface Position { cursor: string; next: number }
/** Whose state an answer comes from, and how new it is. */
export interface Stamp extends Position {
  api?: number;
  genesis: string;
  final: number;
  height: number;
  now_ms: number;
  stale: string | null;
  preconfirmed?: {sequence: number; bundles: number} | null;
  no_preconfirmations?: string | null;
}
/** The state that was read.  A preconfirmed one has further transactions after its position. */
export interface Source extends Position { state: State }
export interface Reading extends Source { row: Row | null }
/** With `left`, the row is null because it is no longer in the selection. */
export interface Change extends Entry { left?: true }
export interface FailedDeadline {
  name: string;
  kind: number;
  clock: number;
  due: string;
  subject: string;
  code: string;
  message: string;
  /** It fires again after the next upgrade. */
  kept: boolean;
}
export interface Proven extends Entry, Position { root: string; proof: string }
export interface Batch extends Position {
  type: 'batch';
  sequence: number;
  time_ms: number;
  rules: number;
  events: Outcome[];
  changes: Change[];
  /** Absent in messages that 0.3.0 made. */
  failed_deadlines?: FailedDeadline[];
}
/** The batches from `next` on no longer count. */
export interface Rollback extends Position { type: 'rollback' }

/** An auditor's signed answer, which can be stored as JSON. */
export interface Evidence { format: 'dsdn-answer-1'; key: string; signature: string; body: string }
/** The state that an auditor vouches for.  It was the newest at the time `as_of_ms`. */
export interface Vouched extends Position { as_of_ms: number }
export interface VouchedRow extends Vouched { row: Row | null; evidence: Evidence }
/** The evidence has one item for each page. */
export interface VouchedRows extends Vouched { rows: Row[]; evidence: Evidence[] }
export interface VouchedPage extends VouchedRows { after: string | null }
export interface VouchedPageOptions extends Selection { limit?: number; after?: string | null }
export interface Trust {
  /** The hash of the ledger's genesis. */
  genesis: string;
  /** The public key of the auditor's server. */
  vouchedBy: string | Uint8Array;
  /** How old the state may be by this machine's clock, in seconds, or Infinity; 300 by default. */
  maxAge?: number;
}

/** Whoever has it can check the value against its hash. */
export interface Opening<T> { salt: string; value: T }
export interface Concealed<T> { hash: string; opening: Opening<T> }

export interface AccessOptions {
  /** Seconds to wait for a server or an outcome; 120 by default. */
  timeout?: number;
  /** Of a private ledger; also the text of its file. */
  token?: string;
  /** Also send the token unencrypted to another machine. */
  allowPlainHttp?: boolean;
}
export interface ConnectOptions extends AccessOptions {
  /** The hash that the ledger's genesis must have. */
  genesis?: string;
  /** Also believe a server that is cut off from Celestia. */
  allowStale?: boolean;
}
export interface SubmitOptions {
  /** With 'preconfirmed', the call ends at the sequencer's promise if it gives one. */
  wait?: State;
}
export interface SignOptions {
  /** With false, each event of a list counts by itself. */
  atomic?: boolean;
  /** Your own name for these events, such as an invoice's number.  It counts once for each key, whichever machine sends it. */
  reference?: string;
}
export interface SendOptions extends SignOptions, SubmitOptions {}
export interface Terms extends SignOptions { nonce: number; validUntil?: number }
export interface ReadOptions {
  /** With 'preconfirmed', the answer includes this client's preconfirmed transactions. */
  state?: State;
}
export interface PrepareOptions extends SignOptions {
  /** The least number of seconds for which it is valid, or Infinity; a day by default. */
  expiresIn?: number;
}
export interface Selection {
  /** By default, the key. */
  index?: string;
  /** The values of its first columns. */
  prefix?: KeyColumn | KeyColumn[];
  /** The least and the greatest value of the next column. */
  from?: KeyColumn;
  to?: KeyColumn;
}
export interface PageOptions extends Selection, ReadOptions { limit?: number; after?: string | null }
/** `after` leads to the next page, and is null on the last. */
export interface Page extends Source { rows: Row[]; after: string | null }
/** With a `table`, batches have only its changes, and no events. */
export interface SubscribeOptions extends Selection { table?: string; cursor?: string; final?: boolean; signal?: AbortSignal }

export class LedgerError extends Error {
  code: string;
  /** Of the transaction, if it is or may be in the log. */
  id?: string;
  /** The index of the rejected event. */
  event?: number;
  /** From `send` and `submit`.  'rejected', 'never' and the code REFERENCE_USED are answers.  After any other failure, submit it again. */
  outcome?: 'rejected' | 'never' | 'refused' | 'unknown';
  /** Of a rejection.  A preconfirmed one holds only if its preconfirmation is kept. */
  state?: State;
  /** The rejection is that of an earlier transaction with the same reference. */
  repeated?: true;
  preconfirmation?: Preconfirmation;
  /** For `submit`, if it may still take effect. */
  readonly transaction?: Transaction;
  /** Of a rejection: the rows that the other events changed. */
  readonly changes?: Entry[] | null;
  changesTruncated?: true;
}

/** A `Key`, or one whose secret is elsewhere, such as in a KMS. */
export interface Signer {
  /** 32 bytes, also in hex. */
  readonly publicKey: string | Uint8Array;
  /** The plain Ed25519 signature of these 32 bytes.  With references, it must be the same each time, as RFC 8032 says. */
  sign(digest: Uint8Array): Uint8Array | ArrayBuffer | Promise<Uint8Array | ArrayBuffer>;
}

export class Key implements Signer {
  private constructor();
  static generate(): Promise<Key>;
  /** From 64 hex digits, as in the file of `dsdn key`. */
  static fromSeed(seed: string | Uint8Array): Promise<Key>;
  readonly publicKey: string;
  /** The secret. */
  readonly seed: string;
  sign(digest: Uint8Array): Promise<Uint8Array>;
}

export interface Ledger {
  schema: Schema;
  /** Signs one transaction, submits it, and waits until it is on Celestia, or as `wait` says.  With a `reference`, it is safe to repeat. */
  send(key: Signer, events: Event | Event[], options?: SendOptions): Promise<Sent>;
  /** Signs one transaction with the key's next nonce, and does not submit it.  Store it, and then call `submit`. */
  prepare(key: Signer, events: Event | Event[], options?: PrepareOptions): Promise<Transaction>;
  /** Submits a signed transaction and waits for its outcome.  It counts once, however often and whenever this is called. */
  submit(transaction: Stored, options?: SubmitOptions): Promise<Sent>;
  /** Waits until the transaction is on Celestia as it was promised.  Fails otherwise, and for a rejection. */
  confirm(preconfirmation: Preconfirmation): Promise<Sent>;
  /** Makes the bytes for POST /bundles, without a request. */
  sign(key: Signer, events: Event | Event[], terms: Terms): Promise<Transaction>;
  /** For a key that signs elsewhere.  The nonce is not reserved. */
  nextNonce(publicKey: string | Uint8Array): Promise<number>;
  row(table: string, key: KeyColumn | KeyColumn[], options?: ReadOptions): Promise<Row | null>;
  /** The same, and which state it is from. */
  read(table: string, key: KeyColumn | KeyColumn[], options?: ReadOptions): Promise<Reading>;
  prove(table: string, key: KeyColumn | KeyColumn[]): Promise<Proven>;
  page(table: string, options?: PageOptions): Promise<Page>;
  /** All selected rows, from one state. */
  rows(table: string, selection?: Selection): Promise<Row[]>;
  /** All selected rows, now and whenever they have changed. */
  watch(table: string, options?: Selection & {signal?: AbortSignal}): AsyncGenerator<Row[], void>;
  subscribe(options?: SubscribeOptions): AsyncGenerator<Batch | Rollback, void>;
}

/** It only reads, and checks an auditor's signature of all that it returns. */
export interface VouchedLedger {
  row(table: string, key: KeyColumn | KeyColumn[]): Promise<Row | null>;
  /** The same, with its evidence. */
  read(table: string, key: KeyColumn | KeyColumn[]): Promise<VouchedRow>;
  /** Fails with CURSOR_GONE if the state is not that of the previous page. */
  page(table: string, options?: VouchedPageOptions): Promise<VouchedPage>;
  /** All selected rows, from one state. */
  rows(table: string, selection?: Selection): Promise<Row[]>;
  /** The same, with their evidence. */
  list(table: string, selection?: Selection): Promise<VouchedRows>;
}

/** With the URL of an auditor's server. */
export function connect(urls: string | string[], options: AccessOptions & Trust): Promise<VouchedLedger>;
/** With the URLs of both the sequencer and its standby, the client uses whichever works. */
export function connect(urls: string | string[], options?: ConnectOptions): Promise<Ledger>;

/** Signs without a connection, by the schema and the nonce that a back end has passed on. */
export function sign(schema: Omit<Schema, 'tables' | 'codes'>, key: Signer, events: Event | Event[], terms: Terms): Promise<Transaction>;
/** Gives the row if the evidence is the auditor's recent answer to this question, and fails otherwise.  It makes no request. */
export function checkRow(evidence: Evidence, table: string, key: KeyColumn | KeyColumn[], trust: Trust): Promise<VouchedRow>;
/** The same for all pages of a selection. */
export function checkRows(evidence: Evidence[], table: string, selection: Selection, trust: Trust): Promise<VouchedRows>;
/** Put the hash into an event, and keep the opening where it can be deleted. */
export function conceal<T extends string | Uint8Array>(value: T): Promise<Concealed<T>>;
/** Gives the opening's value, or fails with BAD_OPENING. */
export function reveal<T extends string | Uint8Array>(hash: string | Uint8Array, opening: Opening<T>): Promise<T>;
