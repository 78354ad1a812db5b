// The capsule: verifies the archive in this file, and replaces the claimed report with the one that it computed.  The script of
// views/report_page.html runs before this one and has drawn the claim.
import {element, embedded, embeddedVerifier, find, messageOf, outcomeBox, showProgress} from './parts.js';

/** @typedef {import('../../sdks/node/browser/index.js').Report} Report */

/** The cases that only Celestia proofs show. @param {Report['run']} run */
const provenElsewhere = (run) => run.misconduct?.cases.filter(({kind}) => kind !== 'wrong_root') ?? [];

/** Their IDs, or their number if the list may have been cut. @param {Report['run']} run */
function wrongRoots(run) {
  const cnt = (run.misconduct?.total ?? 0) - provenElsewhere(run).length;
  return cnt > 1000 ? cnt : run.misconduct?.cases.filter(({kind}) => kind === 'wrong_root').map(({id}) => id).sort();
}

/** What must agree.  The other parts of a report depend on the machine, on Celestia proofs, or on --known. @param {Report} report */
const essentials = ({run, spans, tables, refusals, authors}) => ({
  'the verdict': run.valid || run.error?.code, 'the wrong roots': wrongRoots(run), 'the invariants': run.invariants,
  'the network': [run.network, run.genesis], 'the state root': run.root,
  'the outcomes': [run.transcript, run.rejected, refusals ?? [], authors ?? []], 'the number of batches or events': [run.batches, run.events],
  'the timeline': [spans ?? [], tables ?? []]});

/** @param {Report} claim @param {Report} own */
function differences(claim, own) {
  const claimed = Object.values(essentials(claim));
  return Object.entries(essentials(own)).filter(([, value], i) => JSON.stringify(value) !== JSON.stringify(claimed[i])).map(([name]) => name);
}

/** @param {Report} claim @param {Report} own */
function comparison(claim, own) {
  const different = differences(claim, own), replaced = 'The report below is the one that this browser computed from the archive.';
  if (different.length)
    return outcomeBox('bad', 'The claim does not hold', `The sender's report differs from the check in ${different.join(', ')}.`,
      `The sender claimed: ${claim.run.verdict}.`, replaced);
  const unchecked = provenElsewhere(claim.run).map(({seq, message}) =>
    `The sender also reports misconduct at batch ${seq}, which only dsdn-replay can check: ${message}.`);
  if (!own.run.valid)
    return outcomeBox('wait', 'Checked in this browser: the log is not valid', `${replaced} The sender reported the same problem.`, ...unchecked);
  const clean = own.run.ok && !unchecked.length, known = claim.run.misconduct?.known;
  return outcomeBox(clean ? 'good' : 'wait', `Checked in this browser${clean ? '' : ': valid, with misconduct'}`,
    `${replaced} It agrees with the sender's.${known ? ` The sender has acknowledged ${known} of the cases.` : ''}`, ...unchecked,
    'Anyone can make a valid log of a network of their own. Compare the genesis hash below with one that you trust.');
}

async function checkCapsule() {
  if (!document.getElementById('end')) throw new Error('this HTML file is cut short');
  const claim = JSON.parse(find('data', HTMLElement).textContent ?? '');
  const archive = new Blob([...document.querySelectorAll('script.archive')].map(embedded));
  find('save', HTMLAnchorElement).href = URL.createObjectURL(archive);
  find('own', HTMLElement).hidden = false;
  const own = await (await embeddedVerifier()).reportLog(archive, {name: 'log.dsdn', onProgress: showProgress});
  if (own.run.verdict.startsWith('NOT CHECKED: ')) throw new Error(own.run.verdict.replace('NOT CHECKED: ', ''));
  const empty = {program: 'this browser', source: 'log.dsdn', spans: [], tables: [], refusals: [], authors: []};
  document.dispatchEvent(new CustomEvent('report', {detail: {...empty, ...own, program: empty.program}}));
  document.body.classList.remove('claimed');
  return comparison(claim, own);
}

document.title = 'Audit capsule, not checked';
find('running', HTMLElement).hidden = false;
const state = await checkCapsule().catch((error) =>
  outcomeBox('wait', 'Not checked', `The check could not run: ${messageOf(error)}.`, 'Any report below is only a claim.'));
find('running', HTMLElement).hidden = true;
find('state', HTMLElement).replaceChildren(element('div', 'done', state));
