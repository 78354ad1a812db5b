// errors.js: how calls fail, and the check of their options.

/** @import * as api from '../ledger.js' */

export class LedgerError extends Error {
  /** @param {string} code @param {string} message
   * @param {Pick<api.LedgerError, 'id' | 'event' | 'outcome' | 'state' | 'repeated' | 'preconfirmation' | 'transaction' | 'changes' | 'changesTruncated'>} [details] */
  constructor(code, message, {id, event, outcome, state, repeated, preconfirmation, transaction, changes, changesTruncated} = {}) {
    super(`${code}: ${message}`);
    this.name = 'LedgerError';
    this.code = code;
    this.id = id;
    this.event = event;
    this.outcome = outcome;
    this.state = state;
    this.repeated = repeated;
    this.preconfirmation = preconfirmation;
    this.changesTruncated = changesTruncated;
    // Whoever reads a log with these bytes could submit them, so they are not printed with the error.  Nor are rows, which may be private.
    Object.defineProperties(this, {transaction: {value: transaction}, changes: {value: changes}});
  }
}

/** @param {string} place @param {string} problem */
export const invalid = (place, problem) => new LedgerError('INVALID', `${place} ${problem}`);

/** @param {any} answer @param {number} [status] */
export function refusal(answer, status = 200) {
  const {code, message} = answer ?? {};
  return new LedgerError(code ?? 'MALFORMED', message ?? `the answer (HTTP status ${status}) is not that of a ledger's sequencer`);
}

/** Every call passes its options through here, because a misspelt one must not turn a check off or select other rows.
 * @template {object} T @param {T | undefined} options @param {string[]} names @returns {Partial<T>} */
export function known(options, names) {
  if (options === undefined) return {};
  if (typeof options !== 'object' || options === null || Array.isArray(options)) throw invalid('the options', 'must be an object');
  for (const name of Object.keys(options)) {
    if (!names.includes(name)) throw invalid(`the option ${name}`, `is unknown; this call has ${names.join(', ') || 'none'}`);
  }
  return options;
}

/** For the options `wait` and `state`.  @param {unknown} value @param {string} name */
export function isPreconfirmed(value, name) {
  if (value !== undefined && value !== 'included' && value !== 'preconfirmed') throw invalid(name, "must be 'included' or 'preconfirmed'");
  return value === 'preconfirmed';
}

/** The text 'false' would count as true.  @param {unknown} value @param {string} name */
export function flag(value, name) {
  if (typeof value === 'string') throw invalid(name, 'must be true or false');
  return Boolean(value);
}
