// vouched.js: the client of an auditor's server.  Whatever it returns is signed.
//
// So it has no schema, no streams, no preconfirmed state and no outcomes of transactions.  Those need a client of their own.

/** @import * as api from '../ledger.js' */
/** @import {Answer, Question, Trust} from './answers.js' */
/** @import {Check, Servers} from './servers.js' */
import {afterOf, checkedAnswer, evidenceOf, pageQuestion, rowQuestion, vouchedRow, vouchedRows} from './answers.js';
import {LedgerError, invalid, known} from './errors.js';
import {PAGE_ROWS_MAX, SELECTION_OPTIONS, limitText, selectionQuery} from './selection.js';
import {pauseMs, sleep} from './servers.js';

export class VouchedLedger {
  #servers;
  #trust;

  /** @param {Servers} servers @param {Trust} trust */
  constructor(servers, trust) {
    this.#servers = servers;
    this.#trust = trust;
  }

  /** @param {Question} question @returns {Promise<Answer>} */
  #ask({path, query}) {
    /** @type {Check} */
    const check = async (header, body, sent) => checkedAnswer(evidenceOf(header, body), {path, query: sent}, this.#trust);
    return this.#servers.ask(path, query, {check});
  }

  /** @param {string} table @param {api.KeyColumn | api.KeyColumn[]} key @param {object} [options] */
  async row(table, key, options) {
    return (await this.read(table, key, options)).row;
  }

  /** @param {string} table @param {api.KeyColumn | api.KeyColumn[]} key @param {object} [options] */
  async read(table, key, options) {
    known(options, []);
    return vouchedRow(await this.#ask(rowQuestion(table, key)));
  }

  /** Its `after` begins with the cursor, which the next page must have too.  @param {string} table @param {api.VouchedPageOptions} [options] */
  async page(table, options) {
    const {limit = 100, after = null, ...selection} = known(options, [...SELECTION_OPTIONS, 'limit', 'after']);
    const [, cursor, position = null] = /^([^/]+)\/(.*)$/.exec(after ?? '') ?? [];
    if (after !== null && !cursor) throw invalid('after', 'must be that of the previous page');
    const page = await this.#ask(pageQuestion(table, {...selectionQuery(selection), limit: limitText(limit)}, position));
    if (cursor && cursor !== page.body.cursor) throw new LedgerError('CURSOR_GONE', 'the state has changed since the previous page; begin again');
    return {...vouchedRows([page]), after: page.body.more ? `${page.body.cursor}/${afterOf(page)}` : null};
  }

  /** @param {string} table @param {api.Selection} [selection] */
  async rows(table, selection) {
    return (await this.list(table, selection)).rows;
  }

  /** @param {string} table @param {api.Selection} [selection] */
  async list(table, selection) {
    const query = {...selectionQuery(known(selection, SELECTION_OPTIONS)), limit: limitText(PAGE_ROWS_MAX)}, since = performance.now();
    for (;;) {
      const pages = await this.#pagesOfOneState(table, query), waited = performance.now() - since;
      if (pages) return vouchedRows(pages);
      if (waited >= this.#servers.timeoutMs) throw new LedgerError('UNAVAILABLE', 'a new batch always came before the last page; select fewer rows');
      await sleep(pauseMs(waited));
    }
  }

  /** Null: the state has changed meanwhile.  @param {string} table @param {Record<string, string>} query */
  async #pagesOfOneState(table, query) {
    const pages = [];
    let after = null;
    do {
      const page = await this.#ask(pageQuestion(table, query, after));
      pages.push(page);
      if (page.body.cursor !== pages[0].body.cursor) return null;
      after = afterOf(page);
    } while (after !== null);
    return pages;
  }
}
