#!/usr/bin/env node
// dsdn-verify: `dsdn-replay --verify` wherever Node runs.  The module checks the options' values, and writes the report.
import fs from 'node:fs';
import net from 'node:net';
import {availableParallelism} from 'node:os';
import path from 'node:path';
import {addAbortSignal} from 'node:stream';
import {parseArgs} from 'node:util';
import {VerifierError} from './index.js';
import {enoughOf, openScratch, optionList, runInThread, sharedMemory, untilEnough} from './node.js';

const USUAL_JOBS_MAX = 16; // more would wait for the thread that applies the batches

/** @type {Record<string, {doc: string, value?: string, short?: string, multiple?: boolean}>} */
const OPTIONS = {
  genesis: {value: 'FILE|HASH', doc: 'the network that SOURCE must belong to'},
  'reading-key': {value: 'FILE', doc: 'the key that opens a private ledger up to a date'},
  'trusted-header': {value: 'HEIGHT:HASH', doc: "Celestia header to trust (default: the genesis')"},
  'expect-root': {value: 'HEX', doc: 'exit with status 3 unless this is the state root'},
  require: {value: 'LEVEL', doc: 'accept this assurance, and no less; authorised needs no proofs and no --genesis'},
  from: {value: 'PLACE', doc: 'start the period at a month, a date, an ISO 8601 time, seq:N or height:N'},
  to: {value: 'PLACE', doc: 'end it there'},
  known: {value: 'FILE', doc: 'acknowledge the misconduct whose IDs are listed in FILE'},
  rules: {value: 'FILE', doc: "acknowledge the ledger's later modules whose SHA-256 are listed in FILE"},
  'trust-approver': {value: 'KEY,...', multiple: true, doc: "acknowledge a ledger's new rules if these approvers agreed; may be repeated"},
  preconfirmation: {value: 'FILE', doc: 'say whether each preconfirmation in FILE is kept, rejected, pending, lapsed or broken'},
  'allow-rejected': {doc: 'count a promised rejection as kept'},
  mirror: {value: 'URL', multiple: true, doc: 'another copy of a folder of days, as a URL or a path; may be repeated'},
  timeout: {value: 'SECONDS', doc: 'give up when nothing has arrived for this long (default 150)'},
  'max-errors': {value: 'N', doc: 'stop after N errors (default 1)'},
  jobs: {value: 'N', short: 'j', doc: `number of threads (default: one per processor, up to ${USUAL_JOBS_MAX})`},
  json: {doc: 'print one JSON object on standard output'},
  verbose: {short: 'v', doc: 'also print every rejection reason and the root of each role'},
  quiet: {short: 'q', doc: 'suppress progress and notes, but not errors'},
  help: {short: 'h', doc: 'show this help'},
};

const optionLines = Object.entries(OPTIONS).map(([name, {doc, value = '', short}]) => `  ${short ? `-${short},` : '   '} --${`${name} ${value}`.padEnd(28)}${doc}`);
const HELP = `usage: dsdn-verify SOURCE [options]

Audits a DSDN log like dsdn-replay --verify, with the same report and exit status.
SOURCE is an archive, - for an archive on standard input, the URL or path of a folder of days, or the URL of a ledger.

options:
${optionLines.join('\n')}

Exit status: 0 success, 1 usage error, 2 unavailable or I/O error, 3 verification failed,
4 damaged data, 5 interrupted, 6 incomplete, 7 valid, but a validator signed a wrong root.
`;
const STANDARD_INPUT = '(standard input)', LINE_MS = 30000, KNOWN_MAX = 2 ** 26;

const usage = (/** @type {string} */ message) => new VerifierError('USAGE', message);
const statusOf = (/** @type {string} */ name) => (fs.existsSync(name) ? fs.statSync(name) : undefined);

/** @param {string[]} args */
function parse(args) {
  /** @type {import('node:util').ParseArgsConfig['options']} */ const options = {};
  for (const [name, option] of Object.entries(OPTIONS)) options[name] = {...option, type: option.value ? 'string' : 'boolean'};
  const {values, positionals, tokens} = parseArgs({args, options, strict: false, tokens: true}), seen = new Set();
  for (const token of tokens) {
    if (token.kind !== 'option') continue;
    if (!Object.hasOwn(OPTIONS, token.name)) throw usage(`unknown option ${token.rawName}; --help lists those of dsdn-replay that work here`);
    const {value, multiple} = OPTIONS[token.name];
    if (value ? !token.value : token.inlineValue) throw usage(`${token.rawName} takes ${value ?? 'no value'}`);
    if (value && !multiple && seen.has(token.name)) throw usage(`${token.rawName} is given twice`);
    seen.add(token.name);
  }
  return {values, sources: positionals.slice(positionals[0] === 'verify' && positionals.length > 1 ? 1 : 0)}; // as in `npx PACKAGE verify SOURCE`
}

/** @param {string} source */
function refuseOtherSources(source) {
  const status = statusOf(source);
  if (status?.isDirectory() && !statusOf(path.join(source, 'index.txt'))?.isFile())
    throw usage('the folder has no index.txt, so it is not a folder of days; a log or data directory needs dsdn-replay');
  if (!status && /^(dsdnticket|(celestia|avail|quorum|emergency|dag):)/.test(source))
    throw usage('a ticket or a node needs dsdn-replay; pass a recording or the URL of a folder of days');
}

/** Unlike a file's stream, a socket leaves no read waiting, which would keep the process from ending. @param {string} name */
const openPipe = (name) => new net.Socket({fd: fs.openSync(name, fs.constants.O_RDONLY | fs.constants.O_NONBLOCK), writable: false});

/** An audit reads its files in any order, so it gets copies of pipes. @param {[string, import('./host.js').Enough][]} files @param {AbortSignal} signal */
async function copyPipes(files, signal) {
  const copies = new Map();
  for (const [name, isEnough] of files) {
    if (name !== STANDARD_INPUT && !statusOf(name)?.isFIFO()) continue;
    copies.set(name, openScratch());
    const pipe = name === STANDARD_INPUT ? process.stdin : openPipe(name);
    for await (const bytes of untilEnough(addAbortSignal(signal, pipe), isEnough)) fs.writeFileSync(copies.get(name), bytes);
  }
  return copies;
}

/** Progress is one changing line on a terminal, and otherwise a line now and then. */
function standardError() {
  const {stderr} = process, redraws = stderr.isTTY && process.env.TERM !== 'dumb', erase = redraws ? '\r\x1b[K' : '';
  let lineMs = performance.now();
  return {
    note: (/** @type {string} */ text) => stderr.write(erase + text.replace(/^dsdn-replay:/gm, 'dsdn-verify:')),
    progress(/** @type {import('./index.js').Progress} */ {unit, done, total, events}) {
      if (!redraws && performance.now() - lineMs < LINE_MS) return;
      lineMs = performance.now();
      stderr.write(`${erase}dsdn-verify: ${done}${total ? ` of ${total}` : ''} ${unit}, ${events} events${redraws ? '' : '\n'}`);
    },
  };
}

/** @param {string} name */
function compileModule(name) {
  const file = new URL(name, import.meta.url);
  if (!fs.existsSync(file)) throw new VerifierError('NOT_FOUND', `this package has no ${name}; pack it again where DSDN is installed with its verifier`);
  return WebAssembly.compile(fs.readFileSync(file));
}

/** @param {string[]} args @param {AbortSignal} signal @returns {Promise<{status: number, output: string}>} */
async function verify(args, signal) {
  const {values, sources} = parse(args);
  if (values.help) return {status: 0, output: HELP};
  if (sources.length !== 1 || !sources[0]) throw usage('expected one SOURCE; see --help');
  const source = sources[0] === '-' ? STANDARD_INPUT : sources[0], genesis = String(values.genesis ?? '');
  refuseOtherSources(source);
  const options = optionList({jobs: Math.min(availableParallelism(), USUAL_JOBS_MAX), ...values, 'all-hashes': !process.stdout.isTTY});
  /** @type {[string, import('./host.js').Enough][]} */
  const lists = [values.known, values.rules].map((name) => [String(name ?? ''), (_, size) => size > KNOWN_MAX]);
  const copies = await copyPipes([[source, enoughOf.archive], [genesis, enoughOf.genesis], ...lists,
    [String(values.preconfirmation ?? ''), enoughOf.preconfirmations], [String(values['reading-key'] ?? ''), enoughOf.readingKey]], signal);
  const {note, progress} = standardError();
  const memory = sharedMemory(), module = await compileModule(memory ? 'verifier-threads.wasm' : 'verifier.wasm');
  if (!memory && !values.quiet) note('dsdn-verify: note: cannot reserve 4 GiB of shared memory, so the audit uses one thread\n');
  const outcome = await runInThread(module, {call: 'log', texts: [source], inputs: [], options},
    {signal, onNote: note, onProgress: values.quiet ? undefined : progress}, {copies}, memory);
  note('');
  if ('code' in outcome) throw new VerifierError(outcome.code, outcome.message);
  return outcome;
}

/** For a failure outside the audit. @param {unknown} error @param {boolean} interrupted */
function failure(error, interrupted) {
  const code = interrupted ? 'INTERRUPTED' : error instanceof VerifierError ? error.code : 'IO';
  console.error(`dsdn-verify: error ${code}: ${error instanceof Error ? error.message : error}`);
  return {status: code === 'USAGE' ? 1 : interrupted ? 5 : 2, output: ''};
}

const interruption = new AbortController();
for (const name of ['SIGINT', 'SIGTERM']) process.once(name, () => interruption.abort()); // a second one ends the process
const {status, output} = await verify(process.argv.slice(2), interruption.signal).catch((error) => failure(error, interruption.signal.aborted));
process.exitCode = status;
process.stdout.on('error', (error) => { process.exitCode ||= failure(error, false).status; }).write(output);
