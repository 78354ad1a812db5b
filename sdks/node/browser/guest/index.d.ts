/** Follows a DSDN network and submits transactions from a browser, as a guest of a node. Keys and hashes are in hex. */

export interface Options {
  /** The genesis hash of the network. */
  genesis: string;
  /**
   * The keys of the network's coordinators, from a source that you trust. What other keys have signed is ignored. Without this
   * list a signature proves little, because a node can sign with a key of its own; every report then says so.
   */
  signers?: string[];
  onReport?: (report: Report) => void;
}

interface Claim {
  /** One sentence for each thing that was not verified. */
  unverified: string[];
}

/** A coordinator's signed statement of its head. One comes every 10 seconds. */
export interface Beacon extends Claim {
  type: 'beacon';
  /** The number of batches. The last one has the sequence `batches - 1`. */
  batches: number;
  /** Of the last batch; the genesis hash if there is none. */
  hash: string;
  timeMs: number;
  signer: string;
}

/** The header of a batch that a coordinator has signed. The batch can still be withdrawn. */
export interface BatchPromise extends Claim {
  type: 'promise';
  sequence: number;
  hash: string;
  prev: string;
  timeMs: number;
  bundles: number;
  signer: string;
}

/** The node says that a promised batch will not be applied. This is not signed. */
export interface Withdrawn extends Claim {
  type: 'withdrawn';
  sequence: number;
  hash: string;
  reason: string;
}

/** The node says how far it has come. This is not signed. */
export interface Height extends Claim {
  type: 'height';
  /** The newest Celestia height that it has verified; 0 if there is none. */
  height: number;
  /** The number of batches that it has applied, and the hash of the last one. */
  batches: number;
  hash: string;
}

export interface Connected {
  type: 'connected';
  url: string;
  /** The name of the network, as the node says. */
  network: string;
}

export interface Disconnected {
  type: 'disconnected';
  url: string;
  reason: string;
  /** The time until the next attempt, which goes to the next URL. */
  retryMs: number;
}

/** A message had a valid signature by a key that is not among `signers`. The coordinators may have changed. */
export interface Ignored {
  type: 'ignored';
  signer: string;
}

/** Its texts can come from the node. Show them as text, never as HTML. */
export type Report = Beacon | BatchPromise | Withdrawn | Height | Connected | Disconnected | Ignored;

/** The signed answer of a coordinator. */
export interface Answer extends Claim {
  /** The hash that the transaction's author signed. */
  id: string;
  /** The transaction is on the coordinator's disk. */
  accepted: boolean;
  /** As for `POST /bundles`: ACCEPTED, KNOWN, FEE_TOO_LOW and so on. */
  code: string;
  text: string;
  signer: string;
}

export interface SubmitOptions {
  /** The default is 60,000. */
  timeoutMs?: number;
  signal?: AbortSignal;
}

export interface Guest {
  /**
   * Submits one signed transaction of at most 256 KiB. It waits for a connection, does the proof of work if the author needs one, and
   * tries again until a coordinator answers. After a rejection, an earlier attempt may still have been accepted.
   */
  submit(transaction: Uint8Array, options?: SubmitOptions): Promise<Answer>;
  /** Ends the connection and all reports. Open submissions are rejected. */
  close(): void;
}

export class GuestError extends Error {
  constructor(code: string, message: string);
  /** USAGE, UNSUPPORTED, REFUSED (by the node, without a signature), TIMEOUT or CLOSED. */
  code: string;
}

/**
 * Connects to the first of these `ws://HOST:PORT/p2p` or `wss://HOST/p2p` URLs, and after each failure to the next, until it is closed.
 * It rejects only wrong arguments, and a browser that cannot verify Ed25519.
 */
export function connect(urls: string | string[], options: Options): Promise<Guest>;
