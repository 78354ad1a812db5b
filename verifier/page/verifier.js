// The verifier's page: one form for logs, proofs and public files.
import {counted, element, embeddedVerifier, filledIn, find, messageOf, outcomeBox, showProgress, sized, visible, withSummary} from './parts.js';

/** @typedef {import('../../sdks/node/browser/index.js').Verifier} Verifier */
/** @typedef {import('../../sdks/node/browser/index.js').Result} Result */
/** @typedef {import('../../sdks/node/browser/index.js').LogResult} LogResult */
/** @typedef {(verifier: Verifier, source: File | string, options: import('../../sdks/node/browser/index.js').Options) => Promise<Node[]>} Check */

const form = find('form', HTMLFormElement), picker = find('file', HTMLInputElement), address = find('url', HTMLInputElement);
const shown = find('result', HTMLElement), prompt = find('chosen', HTMLElement).textContent;
const typed = (/** @type {string} */ id) => find(id, HTMLInputElement).value.trim();
const chosenKind = () => String(new FormData(form).get('kind'));

/** @type {Promise<Verifier> | undefined} */ let loaded;
/** @type {AbortController | undefined} */ let running;
let savedUrl = '';

/* ---- results ---- */

const capital = (/** @type {string} */ text) => text.charAt(0).toUpperCase() + text.slice(1);
const fateText = (/** @type {string} */ fate) => fate.replace('_', ' ');

/**
 * The verdict in the words of dsdn-replay.  The title is its first word, or what became of the preconfirmations in a valid log.
 * @param {Pick<LogResult, keyof Result | 'valid' | 'warnings' | 'summary' | 'preconfirmations'>} result @param {...string} notes
 */
function verdictBox({ok, valid, verdict, summary, warnings = [], preconfirmations}, ...notes) {
  const at = verdict.indexOf(': '), fate = valid && preconfirmations && fateText(preconfirmations.result);
  const reservation = valid && (!fate || fate === 'kept') && (ok ? warnings.length > 0 && 'warnings' : 'misconduct');
  const title = reservation ? `${fate || 'valid'}, with ${reservation}` : fate || verdict.slice(0, at).toLowerCase();
  return outcomeBox(ok && !reservation ? 'good' : ['failed', 'broken'].includes(title) ? 'bad' : 'wait', capital(title),
    ...withSummary({summary}, `${summary ? 'Full verdict: ' : ''}${capital(verdict.slice(at + 2))}.`,
      ...warnings.map((warning) => `Warning: ${warning.replace('pass --witness URL or a recent --trusted-header, or ', '')}.`), ...notes));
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
  const fates = /** @type {const} */ (['broken', 'lapsed', 'not_checked', 'pending', 'kept']).filter((fate) => preconfirmations[fate]);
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
    const genesis = typed('genesis'), genesisFile = find('genesis-file', HTMLInputElement).files?.[0], isPinned = Boolean(genesis || genesisFile);
    const asked = {genesis, genesisFile, expectRoot: typed('root'), trustedHeader: typed('header'), from: typed('from'), to: typed('to'),
      preconfirmation: find('preconfirmations', HTMLInputElement).files?.[0]};
    const log = await verifier.verifyLog(source, {...options, ...filledIn(asked)});
    const notes = log.valid && log.not_proven ? [`Not proven: ${log.not_proven}.`] : [];
    if (log.valid && !isPinned && log.last_header && log.assurance === 'authorised')
      notes.push("No fault was found in the archive's Celestia proofs, but they count only for a network that you name. Give its genesis above, and verify again.");
    if (log.valid && !isPinned && !typed('root'))
      notes.push('Anyone can make a valid log of a network of their own. Compare the genesis hash below with one that you trust.');
    if (log.valid && log.last_header) notes.push('Compare the last header below with a Celestia block explorer.');
    const rejected = Object.values(log.rejected ?? {}).reduce((sum, n) => sum + n, 0), whole = log.valid && log.verified;
    return [verdictBox(log, ...notes), ...preconfirmationList(log), ...misconduct(log), ...details('The log', [
      ['Network', log.network && element('bdi', '', log.network)],
      ['Period', log.period?.text],
      ['Celestia chain', log.celestia_chain && element('bdi', '', log.celestia_chain)],
      ['Genesis hash', hashText(log.genesis)],
      ['Last header', log.last_header && hashText(`${log.last_header.height}:${log.last_header.hash}`)],
      ['State root', log.valid && hashText(log.root)],
      ['Assurance', log.valid && log.assurance],
      ['Contents', whole && `${counted(log.batches ?? 0)} batches, ${counted(log.events ?? 0)} events, ${counted(rejected)} of them rejected`],
      ['Verified', whole && `${counted(whole.da ?? 0)} Celestia heights, ${counted(whole.signatures)} signatures and `
        + `${counted(whole.attestations)} declared roots, in ${log.seconds} s`],
    ]), ...details('Invariants', (log.invariants ?? []).map(({name, holds, detail}) => [name, `${holds ? 'Holds' : 'Broken'}: ${detail}`]))];
  },
  async proof(verifier, source, options) {
    const proof = await verifier.checkProof(source, typed('root'), options);
    return [verdictBox(proof), ...details('The proof', [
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
      return [outcomeBox('good', 'Valid', 'The gateway sent the file of this object.'),
        ...details('The file', [['Name', file.name], ['Media type', file.type], ['Size', sized(file.size)], ['Download', saveLink(file)]])];
    }
    const file = await verifier.checkFile(source, typed('object'), {...options, type: typed('type') || source.type});
    return [verdictBox(file), ...details('The file', [
      ['Name', file.name], ['Media type', file.type], ['Size', file.ok && sized(file.size ?? 0)], ['SHA-256', hashText(file.sha256)]])];
  },
};

/** @param {unknown} error */
function failureBox(error) {
  const message = messageOf(error);
  return verdictBox({ok: false, verdict: /^(FAILED|NOT CHECKED): /.test(message) ? message : `NOT CHECKED: ${message}`, error: null});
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
  const source = picker.files?.[0] ?? address.value.trim(), {signal} = running = new AbortController();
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
  const file = picker.files?.[0];
  find('chosen', HTMLElement).textContent = file ? `${visible(file.name)} (${sized(file.size)})` : prompt;
  for (const node of form.querySelectorAll('[data-for]')) node.toggleAttribute('hidden', !node.getAttribute('data-for')?.includes(chosenKind()));
}

/** A file replaces the URL, and is checked at once if nothing else is required. */
function fileChosen() {
  address.value = '';
  reset();
  showForm();
  if (picker.files?.length && (chosenKind() === 'log' || typed(chosenKind() === 'proof' ? 'root' : 'object'))) void check();
}

form.addEventListener('submit', (event) => {
  event.preventDefault();
  void check();
});
form.addEventListener('input', ({target}) => {
  if (target === picker) return;
  if (target === address || (target instanceof HTMLInputElement && target.type === 'radio')) picker.value = '';
  reset();
  showForm();
});
picker.addEventListener('change', fileChosen);
find('stop', HTMLElement).addEventListener('click', () => {
  reset();
  shown.replaceChildren(outcomeBox('wait', 'Not checked', 'The check was stopped.'));
  shown.focus();
});
for (const name of ['dragover', 'dragleave', 'drop'])
  document.addEventListener(name, (event) => {
    const transfer = event instanceof DragEvent ? event.dataTransfer : null;
    if (!transfer?.types.includes('Files') || ['genesis-file', 'preconfirmations'].some((id) => event.target === find(id, HTMLElement))) return;
    event.preventDefault();
    find('drop', HTMLElement).classList.toggle('over', name === 'dragover');
    if (name !== 'drop') return;
    picker.files = transfer.files;
    fileChosen();
  });
showForm();
