// The verifier's page: one form for logs, proofs and public files.
import {counted, element, embeddedVerifier, filledIn, find, messageOf, outcomeBox, showProgress, sized, visible} from './parts.js';

/** @typedef {import('../../../../sdks/node/browser/index.js').Verifier} Verifier */
/** @typedef {import('../../../../sdks/node/browser/index.js').Result} Result */
/** @typedef {import('../../../../sdks/node/browser/index.js').LogResult} LogResult */
/** @typedef {(verifier: Verifier, source: File | string, options: import('../../../../sdks/node/browser/index.js').Options) => Promise<Node[]>} Check */

const form = find('form', HTMLFormElement), picker = find('file', HTMLInputElement), address = find('url', HTMLInputElement);
const shown = find('result', HTMLElement), prompt = find('chosen', HTMLElement).textContent;
const typed = (/** @type {string} */ id) => find(id, HTMLInputElement).value.trim();
const chosenKind = () => String(new FormData(form).get('kind'));

/** @type {Promise<Verifier> | undefined} */ let loaded;
/** @type {AbortController | undefined} */ let running;
/** @type {File | undefined} */ let chosen;
let savedUrl = '';

/* ---- results ---- */

const capital = (/** @type {string} */ text) => text.charAt(0).toUpperCase() + text.slice(1);
const fateText = (/** @type {string} */ fate) => fate.replace('_', ' ');

/** The verifier's messages name the options of dsdn-replay, and here those are fields.  Names in quotes are the log's. @param {string} text */
const withFields = (text) => text.replace(/"[^"]*"|(?<![\w-])(--[a-z-]+)(?: [A-Z]{3}[A-Z:|]*\b)?/g, (all, option) => {
  if (!option) return all;
  const label = form.querySelector(`[data-option="${option}"]`)?.closest('label')?.firstChild?.textContent;
  return label ? `\u201c${label.trim()}\u201d` : `dsdn-replay ${all}`;
});

/** For a proof, a file, and whatever kept an audit from starting.  The title is the verdict's first word. @param {Pick<Result, 'ok' | 'verdict'>} result */
function resultBox({ok, verdict}) {
  const [, title, rest] = /^(.*?): (?:USAGE: )?(.*)/s.exec(verdict) ?? [];
  return outcomeBox(ok ? 'green' : title === 'FAILED' ? 'red' : 'amber', capital(title.toLowerCase()), `${capital(withFields(rest))}.`);
}

/** An audit's colour and words come from products/audit/tell/summary.c. @param {LogResult} log */
function verdictBox(log) {
  if (!log.colour || !log.title || !log.summary) return resultBox(log);
  const notes = [`Full verdict: ${log.verdict}.`, ...(log.warnings ?? []).map((warning) => `Warning: ${warning}.`),
    ...log.valid && log.not_proven ? [`Not proven: ${log.not_proven}.`] : []];
  return outcomeBox(log.colour, log.title, withFields(log.summary), ...notes.map(withFields));
}

const hashText = (/** @type {string | null | undefined} */ hex) => hex && element('span', 'hash', hex);

/** Rows without a value are left out. @param {string} title @param {[string, Node | string | null | undefined | false][]} rows */
function details(title, rows) {
  const list = rows.flatMap(([name, value]) => (value ? [element('div', '', element('dt', '', name), element('dd', '', value))] : []));
  return list.length ? [element('section', '', element('h2', '', title), element('dl', 'rows', ...list))] : [];
}

/** Those that most need attention come first. @param {LogResult} log */
function preconfirmationList({preconfirmations}) {
  if (!preconfirmations) return [];
  const fates = /** @type {const} */ (['broken', 'lapsed', 'not_checked', 'rejected', 'pending', 'kept']).filter((fate) => preconfirmations[fate]);
  const listed = fates.flatMap((fate) => preconfirmations.items.filter(({result}) => result === fate)).slice(0, 100);
  const counts = fates.map((fate) => `${counted(preconfirmations[fate])} ${fateText(fate)}`).join(', ');
  return details(`Preconfirmations: ${counts}${listed.length < preconfirmations.total ? `; the first ${listed.length} follow` : ''}`,
    listed.map(({result, transaction, seq, reason}) => [capital(fateText(result)), `Transaction ${transaction} in batch ${counted(seq)}: ${reason}.`]));
}

/** @param {LogResult} log */
function misconduct({misconduct: {total, cases} = {total: 0, known: 0, cases: []}}) {
  const listed = cases.slice(0, 100);
  return details(total > listed.length ? `Misconduct: ${listed.length} of ${counted(total)} cases` : 'Misconduct',
    listed.map(({seq, message, id}) => [`Batch ${counted(seq)}`, `${message} (ID ${id})`]));
}

/** @param {LogResult} log */
function ruleChanges({rule_changes: {total, changes} = {total: 0, unacknowledged: 0, changes: []}}) {
  return details(total > changes.length ? `Changes of the rules: the last ${changes.length} of ${counted(total)}` : 'Changes of the rules',
    changes.map(({acknowledged, message, migration, hash}) => [acknowledged ? 'Accepted' : 'Not accepted',
      element('span', '', `${capital(message)}. `, migration?.largest ? `The largest movement was ${migration.largest}. ` : '', hashText(hash) ?? '')]));
}

/** @param {File} file */
function saveLink(file) {
  const link = document.createElement('a');
  link.href = savedUrl = URL.createObjectURL(new Blob([file], {type: 'application/octet-stream'})); // never shown as a page
  link.download = file.name;
  link.className = 'button';
  link.textContent = 'Save the file';
  return link;
}

/** @type {Record<string, Check>} */
const checks = {
  async log(verifier, source, options) {
    const asked = {genesis: typed('genesis'), genesisFile: find('genesis-file', HTMLInputElement).files?.[0], expectRoot: typed('root'),
      trustedHeader: typed('header'), from: typed('from'), to: typed('to'), preconfirmation: find('preconfirmations', HTMLInputElement).files?.[0],
      rules: find('rules', HTMLTextAreaElement).value, trustApprovers: typed('approvers').split(/[\s,]+/).filter(Boolean),
      readingKey: find('reading-key', HTMLInputElement).files?.[0],
      require: /** @type {'authorised'} */ (find('require', HTMLSelectElement).value)};
    const log = await verifier.verifyLog(source, {...options, ...filledIn(asked)});
    const rejected = Object.values(log.rejected ?? {}).reduce((sum, n) => sum + n, 0), whole = log.valid && log.verified;
    return [verdictBox(log), ...ruleChanges(log), ...preconfirmationList(log), ...misconduct(log), ...details('The log', [
      ['Network', log.network && element('bdi', '', log.network)],
      ['Period', log.period?.text],
      ['Celestia chain', log.celestia_chain && element('bdi', '', log.celestia_chain)],
      ['Genesis hash', hashText(log.genesis)],
      ['Last header', log.last_header && element('span', '', element('span', 'hash', `${log.last_header.height}:${log.last_header.hash}`),
        element('small', 'note', ' Compare it with a Celestia block explorer.'))],
      ['State root', log.valid && hashText(log.root)],
      ['Assurance', log.valid && log.assurance],
      ['Contents', whole && `${counted(log.batches ?? 0)} batches, ${counted(log.events ?? 0)} events, ${counted(rejected)} of them rejected`],
      ['Verified', whole && `${counted(whole.da ?? 0)} Celestia heights, ${counted(whole.signatures)} signatures and `
        + `${counted(whole.attestations)} declared roots, in ${log.seconds} s`],
      ['Command', log.check_again && element('code', '', log.check_again)],
    ]), ...details('Invariants', (log.invariants ?? []).map(({name, holds, detail}) => [name, `${holds ? 'Holds' : 'Broken'}: ${detail}`]))];
  },
  async proof(verifier, source, options) {
    const proof = await verifier.checkProof(source, typed('root'), options);
    return [resultBox(proof), ...details('The proof', [
      ['Genesis hash', hashText(proof.genesis)],
      ['After batch', typeof proof.seq === 'number' && counted(proof.seq)],
      ['Table', proof.ok && String(proof.table)],
      ['Key', hashText(proof.key)],
    ]), ...details('The row', Object.entries(proof.row ?? {}).map(([name, value]) =>
      [name, hashText(typeof value === 'string' && value ? value : JSON.stringify(value))]))];
  },
  async file(verifier, source, options) {
    if (typeof source === 'string') {
      const [, gateway, object] = /^(.*?)(?:\/object\/(\w*).*)?$/.exec(source) ?? [];
      const file = await verifier.fetchFile(gateway, typed('object') || (object ?? ''), options);
      return [outcomeBox('green', 'Valid', 'The gateway sent the file of this object.'),
        ...details('The file', [['Name', file.name], ['Media type', file.type], ['Size', sized(file.size)], ['Download', saveLink(file)]])];
    }
    const file = await verifier.checkFile(source, typed('object'), {...options, type: typed('type') || source.type});
    return [resultBox(file), ...details('The file', [
      ['Name', file.name], ['Media type', file.type], ['Size', file.ok && sized(file.size ?? 0)], ['SHA-256', hashText(file.sha256)]])];
  },
};

/** @param {unknown} error */
function failureBox(error) {
  const message = messageOf(error);
  return resultBox({ok: false, verdict: /^(FAILED|NOT CHECKED): /.test(message) ? message : `NOT CHECKED: ${message}`});
}

/* ---- the form ---- */

/** Stops the running check, and removes a result that no longer belongs to the form. */
function reset() {
  running?.abort();
  running = undefined;
  URL.revokeObjectURL(savedUrl);
  shown.replaceChildren();
  showRunning();
}

function showRunning() {
  find('stop', HTMLElement).hidden = find('progress', HTMLElement).hidden = !running;
  find('progress', HTMLElement).removeAttribute('value');
  find('step', HTMLElement).textContent = '';
}

async function check() {
  reset();
  const source = chosen ?? address.value.trim(), {signal} = running = new AbortController();
  showRunning();
  let nodes;
  try {
    if (typeof source === 'string' && !/^https?:\/\/./i.test(source)) throw new Error('choose a file, or enter a URL that starts with https:// or http://');
    nodes = await checks[chosenKind()](await (loaded ??= embeddedVerifier()), source, {signal, onProgress: showProgress});
  } catch (error) {
    nodes = [failureBox(error)];
  }
  if (signal.aborted) return;
  running = undefined;
  showRunning();
  shown.replaceChildren(...nodes);
  shown.focus();
}

function showForm() {
  find('chosen', HTMLElement).textContent = chosen ? `${visible(chosen.name)} (${sized(chosen.size)})` : prompt;
  for (const node of form.querySelectorAll('[data-for]')) node.toggleAttribute('hidden', !node.getAttribute('data-for')?.includes(chosenKind()));
}

/** The ID of the field that a file is for, by how it begins. @param {File} file */
async function fieldFor(file) {
  const start = chosenKind() === 'log' ? await file.slice(0, 4096).text().catch(() => '') : '';
  if (/^\s*dsdn-reading-key-/i.test(start)) return 'reading-key';
  if (!/^\s*[[{]/.test(start)) return 'file';
  return start.includes('"by_height"') ? 'preconfirmations' : start.includes('"GenesisDeclared"') || start.includes('"network_id"') ? 'genesis-file' : 'file';
}

/** Each file goes to its field, and a log replaces the URL.  The check starts if nothing else is required. @param {File[]} files */
async function take(files) {
  reset();
  const fields = await Promise.all(files.map(fieldFor));
  if (new Set(fields).size < files.length) return shown.replaceChildren(failureBox('several files are of the same kind; choose one of them'));
  files.forEach((file, i) => {
    if (fields[i] === 'file') {
      chosen = file;
      address.value = '';
      return;
    }
    const list = new DataTransfer();
    list.items.add(file);
    find(fields[i], HTMLInputElement).files = list.files;
  });
  showForm();
  if ((chosen || address.value) && (chosenKind() === 'log' || typed(chosenKind() === 'proof' ? 'root' : 'object'))) await check();
}

form.addEventListener('submit', (event) => {
  event.preventDefault();
  void check();
});
form.addEventListener('input', ({target}) => {
  if (target === picker) return;
  if (target === address || (target instanceof HTMLInputElement && target.type === 'radio')) chosen = undefined;
  reset();
  showForm();
});
picker.addEventListener('change', () => {
  void take([...picker.files ?? []]);
  picker.value = '';
});
find('stop', HTMLElement).addEventListener('click', () => {
  reset();
  shown.replaceChildren(outcomeBox('amber', 'Not checked', 'The check was stopped.'));
  shown.focus();
});
for (const name of ['dragover', 'dragleave', 'drop'])
  document.addEventListener(name, (event) => {
    const transfer = event instanceof DragEvent ? event.dataTransfer : null;
    if (!transfer?.types.includes('Files') || ['genesis-file', 'reading-key', 'preconfirmations'].some((id) => event.target === find(id, HTMLElement))) return;
    event.preventDefault();
    find('drop', HTMLElement).classList.toggle('over', name === 'dragover');
    if (name === 'drop') void take([...transfer.files]);
  });
showForm();
