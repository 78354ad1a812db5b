// The capsule: repeats the sender's audit, and replaces the claimed report with the one that it computed.  The script of
// views/reports/report_page.html runs before this one and has drawn the claim.
//
// Every member of the two reports is compared, apart from the exceptions below.  A witness or a damaged source can show the sender more
// than the capsule carries.  So a browser can refute good news, but not bad news, and the page shows the worse of the two verdicts.
import {element, embedded, embeddedVerifier, filledIn, find, messageOf, outcomeBox, showProgress} from './parts.js';

/** @typedef {import('../../../../sdks/node/browser/index.js').Report} Report */
/** @typedef {Record<string, any>} Members */

/** These depend on the machine, or on how the sender came to trust Celestia.  The page shows its own. */
const OF_THE_RUN = ['capsule', 'source', 'program', 'check_again', 'seconds', 'events_per_second', 'peak_rss_bytes', 'apply_cpu_seconds', 'anchor', 'pins',
  'votes', 'witnessed_height', 'exact_from_height', 'private'];
/** So do these, and on the day.  The page says if it has replaced them. */
const WORDS = /** @type {const} */ (['warnings', 'colour', 'title', 'summary', 'verdict']);
const OF_THE_STATUS = ['ok', 'status', 'error', 'findings'], OF_THE_ASSURANCE = ['valid', 'complete', 'assurance', 'not_proven'];
const COLOURS = ['green', 'amber', 'red'];
const rank = (/** @type {Report} */ {run}) => COLOURS.indexOf(run.colour ?? '');
const isBadNews = (/** @type {Report} */ report) => !report.run.valid && rank(report) > 0;

/** @param {Report} report @returns {Members} */
const membersOf = ({run, ...rest}) => ({...rest, ...run, 'the layout': Object.keys(rest).filter((name) => name in run), // one would hide the other
  misconduct: [run.misconduct?.total, run.misconduct?.cases.map((one) => JSON.stringify({...one, known: false})).sort()]});

/** The names of the members that differ. @param {Report} claim @param {Report} own */
function differences(claim, own) {
  const claimed = membersOf(claim), found = membersOf(own), {misconduct} = claim.run;
  const skipped = [...OF_THE_RUN, ...isBadNews(claim) ? OF_THE_ASSURANCE : [], ...isBadNews(claim) || misconduct?.known ? OF_THE_STATUS : [],
    ...WORDS.filter((name) => name !== 'colour' || !own.run.status || rank(claim) >= rank(own))];
  if (claimed.capsule.url) skipped.push('unproven'); // the sender's copy may have more than was published
  if (claimed.outages?.unknown.length) for (const side of [claimed, found]) side.outages = side.outages?.declared; // --state has skipped heights
  return Object.keys({...claimed, ...found}).filter((name) => !skipped.includes(name) && JSON.stringify(claimed[name]) !== JSON.stringify(found[name]));
}

/** @param {Report['run']} run @param {...string} details */
const verdictBox = (run, ...details) => outcomeBox(run.colour ?? '', run.title ?? '', run.summary ?? '', ...details);

/** @param {Report} claim @param {Report} own */
function judge(claim, own) {
  const different = differences(claim, own);
  const computed = 'The report below is the one that this browser computed.', ours = `This browser's own verdict is: ${own.run.verdict}.`;
  if (different.length && isBadNews(claim) && (claim.run.colour === 'red' || !claim.run.batches))
    return verdictBox(claim.run, "This is the sender's verdict, which this browser can neither confirm nor refute. The report below is only a claim.", ours);
  document.dispatchEvent(new CustomEvent('report', {detail: {...own, program: 'this browser'}}));
  document.body.classList.remove('claimed');
  if (different.length)
    return outcomeBox('red', 'The claim does not hold', `The sender's report differs from the check in: ${different.join(', ')}.`, computed, ours);
  const agreed = `Checked in this browser. ${computed} It agrees with the sender's.`;
  const chosen = 'The sender chose the network and the Celestia header. Compare the genesis hash and the last header below with sources that you trust.'
    + (own.run.rule_changes?.changes.some((one) => one.acknowledged) ? ' It is also the sender who has accepted changes of the rules, so read their list below.' : '');
  if (rank(claim) > rank(own)) return verdictBox(claim.run, agreed, `This verdict is the sender's, who saw more than this file shows: ${claim.run.verdict}.`, chosen);
  const isReworded = WORDS.some((name) => JSON.stringify(claim.run[name]) !== JSON.stringify(own.run[name]));
  return verdictBox(own.run, agreed + (isReworded ? " Only its verdict has other words, and this page shows the browser's." : ''), chosen);
}

/** Opening the file must not tell anybody. @param {string} url */
async function consent(url) {
  find('url', HTMLElement).replaceChildren(element('code', '', url));
  find('ask', HTMLElement).hidden = false;
  await new Promise((resolve) => { find('start', HTMLElement).addEventListener('click', resolve); });
  find('ask', HTMLElement).hidden = true;
  return url;
}

/** A capsule never has the key of a private ledger. */
async function chosenKey() {
  const picker = find('reading-key', HTMLInputElement);
  find('ask-key', HTMLElement).hidden = false;
  while (!picker.files?.length) await new Promise((resolve) => { picker.addEventListener('change', resolve, {once: true}); });
  find('ask-key', HTMLElement).hidden = true;
  return picker.files[0];
}

/** A key that opens less than the sender's did refutes nothing, and one that opens more checks another claim. @param {Report} claim @param {Report} own */
function checkKey({run: claimed}, {run: found}) {
  if (!claimed.private) return;
  if (!found.private) throw new Error(found.error?.message);
  if (found.private.unread_from_height !== claimed.private.unread_from_height)
    throw new Error(`your reading key ends on ${found.private.key_ends}, and the sender's ended on ${claimed.private.key_ends}; open this file again, and choose a key with that date`);
}

function savedArchive() {
  const archive = new Blob([...document.querySelectorAll('script.archive')].map(embedded));
  Object.assign(find('save', HTMLAnchorElement), {href: URL.createObjectURL(archive), hidden: !archive.size});
  return archive;
}

async function checkCapsule() {
  if (!document.getElementById('end')) throw new Error('this HTML file is cut short');
  const claim = JSON.parse(find('data', HTMLElement).textContent ?? ''), {url, ...asked} = claim.run.capsule; // from products/audit/capsule/capsule.c
  const source = url ? await consent(url) : savedArchive();
  if (source instanceof Blob && !source.size && isBadNews(claim))
    return verdictBox(claim.run, "This is the sender's verdict. This file contains no log, so the report below is only a claim.");
  const readingKey = claim.run.private ? await chosenKey() : undefined;
  find('running', HTMLElement).hidden = false;
  const own = await (await embeddedVerifier()).reportLog(source, {...filledIn(asked), readingKey, name: 'log.dsdn', onProgress: showProgress});
  if (!own.spans) throw new Error(own.run.error?.message); // there is no report
  checkKey(claim, own);
  return judge(claim, own);
}

document.title = 'Audit capsule, not checked';
const state = await checkCapsule().catch((error) =>
  outcomeBox('amber', 'Not checked', `The check could not run: ${messageOf(error)}.`, 'Any report below is only a claim.'));
find('running', HTMLElement).hidden = true;
find('state', HTMLElement).replaceChildren(element('div', 'done', state));
