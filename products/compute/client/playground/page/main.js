// The playground's page.  The server's routes are in ../server.c, and the events of a run in ../task.h.
import {Editor, decorate} from './editor.js';

/**
 * @typedef {{source: string, arguments: string, input: string}} Draft
 * @typedef {Draft & {id: string, title: string, language: string}} Example
 * @typedef {{id: string, title: string, file: string, tool: string, installed: boolean}} Language
 * @typedef {{examples: Example[], languages: Language[], verifier: boolean}} Setup
 * @typedef {{code: string, cause: string}} Failure
 * @typedef {{succeeded: boolean, failure: Failure | null, exit_code: number | null, steps: number, output_bytes: number,
 *   output: string | null, output_base64?: string, log: string | null, log_base64?: string, workload: string}} Result
 * @typedef {{stage?: string, compiler?: string, result?: Result, workload?: {cost?: string}, error?: Failure}} RunEvent
 */

const element = (/** @type {string} */ id) => /** @type {HTMLElement} */ (document.getElementById(id));
const field = (/** @type {string} */ id) => /** @type {HTMLTextAreaElement} */ (element(id));
const chooser = /** @type {HTMLSelectElement} */ (element('example'));
const editor = new Editor(field('source'), element('colours'), element('numbers'));
const stageTexts = new Map([['building', 'Compiling…'], ['submitting', 'Submitting the workload…'], ['running', 'Waiting for a node…']]);

/** @type {Setup} */
let setup;
/** @type {'' | 'run' | 'verify'} The server does one thing at a time. */
let busy = '';

// ---- the server ----

/**
 * @param {string} path
 * @param {object} [body] makes it a POST
 */
async function request(path, body) {
  const headers = {Authorization: `Bearer ${location.hash.slice(1)}`};
  const response = await fetch(`api/${path}`, body ? {method: 'POST', headers, body: JSON.stringify(body)} : {headers}).catch(() => {
    throw new Error('the playground does not answer; start it with `dsdn dev start`');
  });
  if (!response.ok) throw new Error((await response.json()).message);
  return response;
}

/**
 * @param {Response} response one JSON object per line
 * @returns {AsyncGenerator<RunEvent>}
 */
async function* eventsOf(response) {
  const reader = /** @type {ReadableStream} */ (response.body).pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    const lines = (rest + part.value).split('\n');
    rest = lines.pop() ?? '';
    for (const line of lines) if (line) yield JSON.parse(line);
  }
}

// ---- showing things ----

/**
 * @param {string} id
 * @param {unknown} message a text or an Error
 * @param {'' | 'good' | 'bad'} [tone]
 */
function say(id, message, tone = '') {
  const text = message instanceof Error ? message.message : String(message);
  const sentence = text.charAt(0).toUpperCase() + text.slice(1) + (/[.…]$/.test(text) ? '' : '.');
  const code = (/** @type {RegExpMatchArray} */ match) => Object.assign(document.createElement('code'), {textContent: match[1]});
  element(id).replaceChildren(decorate(sentence, /`([^`]+)`/g, code));
  Object.assign(element(id), {className: `notice ${tone}`, hidden: false});
}

/**
 * @param {string} id of a description list, which is hidden if there are no facts
 * @param {[string, string][]} facts
 */
function showFacts(id, facts) {
  element(id).hidden = facts.length === 0;
  element(id).replaceChildren(...facts.map(([name, value]) => {
    const isHash = /^[0-9a-f]{64}$/.test(value);
    const pair = Object.assign(document.createElement('div'), {className: isHash ? 'wide' : ''});
    pair.append(Object.assign(document.createElement('dt'), {textContent: name}),
      Object.assign(document.createElement('dd'), {textContent: value, className: isHash ? 'hash' : ''}));
    return pair;
  }));
}

/**
 * @param {'compiler' | 'output' | 'log'} id
 * @param {string} text
 */
function showPart(id, text) {
  element(id).textContent = text;
  element(`${id}-part`).hidden = text === '';
}

/**
 * Marks the stages before `current` as done.
 * @param {string} current
 * @param {'' | 'active' | 'done' | 'failed'} state
 */
function showStage(current, state) {
  const position = [...stageTexts.keys()].indexOf(current);
  [...element('stages').children].forEach((item, i) => {
    item.className = i < position ? 'done' : i === position ? state : '';
  });
}

/** Places such as main.c:7:5 become buttons that lead there. */
function addCompilerLine(/** @type {string} */ line) {
  element('compiler-part').hidden = false;
  element('compiler').append(decorate(`${line}\n`, /(?:\.\/)?main\.(?:c|go|rs):(\d+):(\d+)/g, (match) => Object.assign(document.createElement('button'), {
    type: 'button', textContent: match[0], onclick: () => editor.goTo(Number(match[1]), Number(match[2])),
  })));
}

/**
 * Bytes that are not UTF-8 come as Base64.
 * @param {string | null} text
 * @param {string} [base64]
 */
const bytesOf = (text, base64) => text === null ? Uint8Array.from(atob(base64 ?? ''), (c) => c.charCodeAt(0)) : new TextEncoder().encode(text);
const count = (/** @type {number | string} */ number) => BigInt(number).toLocaleString('en');

/** @param {string} units 10^8 make a token */
function tokens(units) {
  const digits = units.padStart(9, '0');
  return `${digits.slice(0, -8)}.${digits.slice(-8)}`.replace(/\.?0+$/, '');
}

/**
 * @param {Result} result
 * @param {string} cost
 */
function showFigures(result, cost) {
  showFacts('figures', [
    ['Exit code', String(result.exit_code ?? 'none')],
    ['Steps', count(result.steps)],
    ['Cost in tokens', cost],
    ['Workload', result.workload],
  ]);
}

/** @param {Result} result */
function showResult(result) {
  const output = bytesOf(result.output, result.output_base64);
  const left = result.output_bytes - output.length;
  showPart('output', new TextDecoder().decode(output) + (left > 0 ? `\n… and ${count(left)} more bytes` : ''));
  showPart('log', new TextDecoder().decode(bytesOf(result.log, result.log_base64)));
  showFigures(result, 'pending');
  if (result.failure) say('status', result.failure.cause, 'bad');
  else say('status', 'The result matches the hash that the node recorded in the log', 'good');
}

function clearResult() {
  for (const id of /** @type {const} */ (['compiler', 'output', 'log'])) showPart(id, '');
  showFacts('figures', []);
  showStage('', '');
}

/** @param {'' | 'run' | 'verify'} work */
function setBusy(work) {
  busy = work;
  element('run').textContent = work === 'run' ? 'Stop' : 'Run';
  element('run').setAttribute('aria-disabled', String(work === 'verify'));
  element('verify').setAttribute('aria-disabled', String(work !== ''));
}

// ---- examples ----

const example = () => setup.examples.find(({id}) => id === chooser.value) ?? setup.examples[0];

/** A browser may refuse to store anything; drafts are then lost on leaving. */
function storage() {
  try {
    return window.localStorage;
  } catch {
    return null;
  }
}

function saveDraft() {
  storage()?.setItem(example().id, JSON.stringify({source: editor.text, arguments: field('arguments').value, input: field('input').value}));
}

function openExample() {
  /** @type {Draft} */
  const draft = JSON.parse(storage()?.getItem(example().id) ?? 'null') ?? example();
  editor.text = draft.source;
  field('arguments').value = draft.arguments;
  field('input').value = draft.input;
  element('file').textContent = setup.languages.find(({id}) => id === example().language)?.file ?? '';
  storage()?.setItem('chosen', example().id);
  if (busy === 'run') return;
  clearResult();
  say('status', 'Change the program if you like, and run it');
}

function listExamples() {
  for (const language of setup.languages) {
    const label = language.installed ? language.title : `${language.title} (needs ${language.tool})`;
    const group = Object.assign(document.createElement('optgroup'), {label});
    for (const {id, title} of setup.examples.filter((e) => e.language === language.id)) {
      group.append(new Option(`${title} (${language.title})`, id, false, id === storage()?.getItem('chosen')));
    }
    chooser.append(group);
  }
}

// ---- actions ----

/** Splits at spaces, except between quotation marks. */
function splitArguments(/** @type {string} */ text) {
  const words = text.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
  return words.map((word) => word.replace(/"([^"]*)"|'([^']*)'/g, '$1$2'));
}

async function run() {
  const program = {language: example().language, source: editor.text, input: field('input').value, arguments: splitArguments(field('arguments').value)};
  let stage = '';
  let cost = 'unknown';
  /** @type {Result | undefined} */
  let result;
  setBusy('run');
  clearResult();
  say('status', 'Starting…');
  element('result').scrollIntoView({block: 'nearest'});
  try {
    for await (const event of eventsOf(await request('run', program))) {
      if (event.stage) showStage(stage = event.stage, 'active');
      if (event.stage) say('status', stageTexts.get(stage));
      if (event.compiler) addCompilerLine(event.compiler);
      if (event.error) throw new Error(event.error.cause);
      if (event.result) {
        showResult(result = event.result);
        showStage(stage, result.succeeded ? 'done' : 'failed');
      }
      if (event.workload?.cost) cost = tokens(event.workload.cost);
    }
    if (result) return showFigures(result, cost);
    showStage(stage, '');
    say('status', stage === 'building' ? 'Stopped' : 'Stopped. A workload that was already submitted still runs on the network');
  } catch (error) {
    showStage(stage, 'failed');
    say('status', error, 'bad');
  } finally {
    setBusy('');
  }
}

async function verify() {
  const address = './verifier/index.js'; // not part of every installation, so it is loaded on demand
  setBusy('verify');
  showFacts('report', []);
  say('verdict', 'Verifying…');
  try {
    const [verifier, log] = await Promise.all([import(address).then(({load}) => load()), request('log').then((response) => response.blob())]);
    const report = await verifier.verifyLog(log, {require: 'authorised'}); // the development network keeps no Celestia proofs
    const tone = report.colour === 'green' ? 'good' : report.colour === 'amber' ? '' : 'bad';
    say('verdict', report.title ? `${report.title}. ${report.summary}` : report.verdict, tone);
    if (!report.valid) return;
    showFacts('report', [
      ['Batches', count(report.batches)],
      ['Events', count(report.events)],
      ['Signatures', count(report.verified.signatures)],
      ['State root', report.root],
    ]);
  } catch (error) {
    say('verdict', error, 'bad');
  } finally {
    setBusy('');
  }
}

function listen() {
  chooser.addEventListener('change', openExample);
  for (const id of ['source', 'arguments', 'input']) element(id).addEventListener('input', saveDraft);
  element('reset').addEventListener('click', () => {
    storage()?.removeItem(example().id);
    openExample();
  });
  element('run').addEventListener('click', (event) => {
    if (busy !== 'run') return;
    event.preventDefault();
    request('stop', {}).catch((error) => say('status', error, 'bad'));
  });
  element('program').addEventListener('submit', (event) => {
    event.preventDefault();
    if (!busy) run();
  });
  document.addEventListener('keydown', (event) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    if (!busy) run();
  });
  element('verify').addEventListener('click', () => busy || verify());
}

async function start() {
  setup = await (await request('setup')).json();
  listExamples();
  element('main').hidden = false;
  openExample();
  listen();
  if (setup.verifier) return;
  element('verify').hidden = true;
  say('verdict', 'This installation was built without the verifier for browsers. `dsdn-replay --verify` checks the log in a terminal');
}

window.addEventListener('hashchange', () => location.reload()); // a new token
start().catch((error) => say('refused', error, 'bad'));
