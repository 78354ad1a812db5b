// The capsule: verifies the archive in this file, and replaces the claimed report with the one that it computed.  The script of
// views/report_page.html runs before this one and has drawn the claim.  The sender's source may have shown more than its copy does, so
// a browser can refute a claim that a log is valid, but not one that it is false.  It passes on the cases and warnings that it cannot check.
import {element, embedded, embeddedVerifier, filledIn, find, messageOf, outcomeBox, showProgress, withSummary} from './parts.js';

/** @typedef {import('../../sdks/node/browser/index.js').Report} Report */

/** Whether the batches alone show a case. @param {{kind: string}} found */
const isInLog = ({kind}) => kind === 'wrong_root' || kind === 'breach';

/** The cases of `one` that only Celestia proofs show, and that `other` lacks. @param {Report['run']} one @param {Report['run']} other */
function provenOnlyFor(one, other) {
  const shared = new Set(other.misconduct?.cases.map(({id}) => id));
  return one.misconduct?.cases.filter((c) => !isInLog(c) && !shared.has(c.id)) ?? [];
}

/** @param {Report['run']} run */
const isCut = ({misconduct}) => (misconduct?.total ?? 0) > (misconduct?.cases.length ?? 0);

/** @param {Report['run']} run @param {string} kind */
const idsOf = (run, kind) => (run.misconduct?.cases ?? []).filter((c) => c.kind === kind).map(({id}) => id).sort().join();

/** Of a list that was cut, only the total can be compared. @param {Report['run']} claim @param {Report['run']} own @param {string} kind */
const sameCases = (claim, own, kind) =>
  (isCut(claim) ? (claim.misconduct?.total ?? 0) >= (own.misconduct?.total ?? 0) : !isCut(own) && idsOf(claim, kind) === idsOf(own, kind));

/** What must agree.  The other parts of a report depend on the machine, on Celestia proofs, or on --known. @param {Report} report */
const essentials = ({run, spans, tables, refusals, authors}) => ({
  'the verdict': run.valid || run.error?.code, 'the invariants': run.invariants,
  'the network': [run.network, run.genesis], 'the state root': run.root,
  'the outcomes': [run.transcript, run.rejected, refusals ?? [], authors ?? []], 'the number of batches or events': [run.batches, run.events],
  'the timeline': [spans ?? [], tables ?? []]});

/** @param {Report} claim @param {Report} own */
function differences(claim, own) {
  const claimed = Object.values(essentials(claim));
  const names = Object.entries(essentials(own)).filter(([, value], i) => JSON.stringify(value) !== JSON.stringify(claimed[i])).map(([name]) => name);
  if (!isCut(claim.run) && provenOnlyFor(own.run, claim.run).length) names.push('the misconduct on Celestia');
  if (!sameCases(claim.run, own.run, 'wrong_root')) return [...names, 'the wrong roots'];
  return sameCases(claim.run, own.run, 'breach') ? names : [...names, 'the breaches'];
}

/** @param {...Report['run']} runs */
const warningsOf = (...runs) => [...new Set(runs.flatMap((run) => run.warnings ?? []))];

/** What audit/capsule/capsule.c says of the archive. @param {Report['run'] & {capsule?: {from?: string, to?: string, proofs_omitted?: string}}} claim */
const packing = (claim) => claim.capsule ?? {};

/** @param {Report['run']} claim @param {Report['run']} own */
function proofsNote(claim, own) {
  const why = packing(claim).proofs_omitted;
  if (own.last_header) return `Celestia's proofs were checked up to height ${own.last_header.height}. Compare the last header below with a block explorer.`;
  return `This file has no Celestia proofs${why ? `, according to the sender because ${why}` : ''}. Only its batches were checked.`;
}

/** Only the batch after a period shows that none is missing at its end, and the file ends before that batch.
 * @param {Report['run']} claim @param {Report['run']} own */
function periodNote({period: claimed}, {period: checked}) {
  if (!claimed || claimed.text === checked?.text) return [];
  return [`The sender's period is ${claimed.text}. This file ends with the last batch of that period, so only the sender's word says that no later one belongs to it.`];
}

/** The browser's result, with the cases and warnings that only the sender could find. @param {Report['run']} claim @param {Report['run']} own */
function joined(claim, own) {
  const passedOn = provenOnlyFor(claim, own).map((c) => ({...c, known: false, message: `${c.message} (according to the sender)`}));
  const cases = [...own.misconduct?.cases ?? [], ...passedOn];
  const total = Math.max(claim.misconduct?.total ?? 0, (own.misconduct?.total ?? 0) + passedOn.length);
  return {...own, ok: own.ok && !passedOn.length, misconduct: {total, cases}, warnings: warningsOf(claim, own)};
}

/** @param {Report} claim @param {Report} own */
function comparison(claim, own) {
  const different = differences(claim, own), replaced = 'The report below is the one that this browser computed from the archive.';
  if (different.length)
    return outcomeBox('bad', 'The claim does not hold', `The sender's report differs from the check in ${different.join(', ')}.`,
      ...withSummary(own.run, `The sender claimed: ${claim.run.verdict}.`, replaced));
  const elsewhere = provenOnlyFor(claim.run, own.run).length;
  const unchecked = elsewhere ? [`The sender also reports misconduct that this file does not show: ${elsewhere} of the cases below.`] : [];
  if (!own.run.valid)
    return outcomeBox('wait', 'Checked in this browser: the log is not valid',
      ...withSummary(own.run, `${replaced} The sender reported the same problem.`, ...unchecked));
  const known = claim.run.misconduct?.known, warned = warningsOf(claim.run, own.run).length ? ': valid, with warnings' : '';
  const qualifier = own.run.ok && !elsewhere ? warned : ': valid, with misconduct';
  const beyond = claim.run.assurance === own.run.assurance ? [] : [`Beyond this check, the sender claims: ${claim.run.verdict}.`];
  return outcomeBox(qualifier ? 'wait' : 'good', `Checked in this browser${qualifier}`, ...withSummary(own.run,
    `${replaced} It agrees with the sender's.${known ? ` The sender has acknowledged ${known} of the cases.` : ''}`, proofsNote(claim.run, own.run),
    ...periodNote(claim.run, own.run), ...unchecked, ...beyond, 'Anyone can make a valid log of a network of their own. Compare the genesis hash below with one that you trust.'));
}

/** @param {...string} found what the browser can say */
const beyondTheBrowser = (...found) => outcomeBox('wait', 'The problem cannot be checked here',
  "The sender reports a problem that this browser can neither confirm nor refute, because this file may lack the part of the sender's source that shows it.",
  ...found, "The report below is the sender's claim. Its last line has the command that checks it.");

async function checkCapsule() {
  if (!document.getElementById('end')) throw new Error('this HTML file is cut short');
  const claim = JSON.parse(find('data', HTMLElement).textContent ?? '');
  const archive = new Blob([...document.querySelectorAll('script.archive')].map(embedded));
  if (!claim.run.valid && !archive.size) return beyondTheBrowser('This file contains no batches.');
  find('save', HTMLAnchorElement).href = URL.createObjectURL(archive);
  find('own', HTMLElement).hidden = false;
  const genesis = claim.run.assurance === 'canonical' ? claim.run.genesis : undefined; // the claim is about that network
  const {from, to} = packing(claim.run);
  const own = await (await embeddedVerifier()).reportLog(archive, {name: 'log.dsdn', ...filledIn({genesis, from, to}), onProgress: showProgress});
  if (own.run.verdict.startsWith('NOT CHECKED: ')) throw new Error(own.run.verdict.replace('NOT CHECKED: ', ''));
  if (!claim.run.valid && differences(claim, own).length && (own.run.valid || claim.run.verdict.startsWith('FAILED')))
    return beyondTheBrowser(own.run.ok ? 'The batches in this file are signed by authorised keys.' : `Of the batches in this file it finds: ${own.run.verdict}.`,
      ...own.run.valid ? [proofsNote(claim.run, own.run)] : []);
  const empty = {program: 'this browser', source: 'log.dsdn', spans: [], tables: [], refusals: [], authors: []};
  const again = provenOnlyFor(claim.run, own.run).length ? claim.check_again : own.check_again; // the archive may lack the proofs
  document.dispatchEvent(new CustomEvent('report', {detail: {...empty, ...own, run: joined(claim.run, own.run), check_again: again, program: empty.program}}));
  document.body.classList.remove('claimed');
  return comparison(claim, own);
}

document.title = 'Audit capsule, not checked';
find('running', HTMLElement).hidden = false;
const state = await checkCapsule().catch((error) =>
  outcomeBox('wait', 'Not checked', `The check could not run: ${messageOf(error)}.`, 'Any report below is only a claim.'));
find('running', HTMLElement).hidden = true;
find('state', HTMLElement).replaceChildren(element('div', 'done', state));
