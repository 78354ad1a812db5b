// Shows the head of a network, and submits a transaction.  Whatever comes from the node or the user is set with textContent.
import {connect} from '../../browser/guest/index.js';

/** @type {import('../../browser/guest/index.js').Guest | undefined} */
let guest;

const element = (/** @type {string} */ id) => /** @type {HTMLInputElement} */ (document.getElementById(id));
const words = (/** @type {string} */ id) => element(id).value.split(/\s+/).filter(Boolean);
const messageOf = (/** @type {unknown} */ error) => (error instanceof Error ? error.message : String(error));
const setStatus = (/** @type {string} */ text) => void (element('status').textContent = text);

/** @param {string} id @param {string} text @param {string[]} unverified */
function show(id, text, unverified = []) {
  const box = element(id);
  box.hidden = false;
  box.querySelector('p')?.replaceChildren(text);
  box.querySelector('ul')?.replaceChildren(...unverified.map((textContent) => Object.assign(document.createElement('li'), {textContent})));
}

/** @param {import('../../browser/guest/index.js').Report} report */
function onReport(report) {
  switch (report.type) {
    case 'connected':
      return setStatus(`Connected to ${report.url}, network "${report.network}".`);
    case 'disconnected':
      return setStatus(`Not connected: ${report.reason}. Trying again in ${Math.ceil(report.retryMs / 1000)} s.`);
    case 'ignored':
      return setStatus(`Ignored a message signed by ${report.signer}, which is not among the trusted keys.`);
    case 'beacon':
      return show('beacon', `${report.batches} batches at ${new Date(report.timeMs).toLocaleTimeString()}; hash ${report.hash}`, report.unverified);
    case 'promise':
      return show('promise', `Batch ${report.sequence}; hash ${report.hash}`, report.unverified);
    case 'withdrawn':
      return show('withdrawn', `Batch ${report.sequence}: ${report.reason}`, report.unverified);
    case 'height':
      return show('height', `${report.batches} batches applied; Celestia height ${report.height}`, report.unverified);
  }
}

element('connect').addEventListener('submit', async (event) => {
  event.preventDefault();
  guest?.close();
  guest = undefined;
  for (const id of ['beacon', 'promise', 'height']) show(id, 'None yet.');
  element('withdrawn').hidden = true;
  setStatus('Connecting.');
  try {
    const signers = words('signers');
    guest = await connect(words('node'), {genesis: element('genesis').value.trim(), signers: signers.length ? signers : undefined, onReport});
  } catch (error) {
    setStatus(`Not connected: ${messageOf(error)}.`);
  }
});

element('submit').addEventListener('submit', async (event) => {
  event.preventDefault();
  const hex = words('transaction').join('');
  if (!guest) return show('answer', 'Connect first.');
  if (hex.length % 2 || /[^0-9a-f]/i.test(hex)) return show('answer', 'The transaction must be pairs of hex digits.');
  show('answer', 'Submitting.');
  try {
    const answer = await guest.submit(Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16)));
    show('answer', `${answer.code}: ${answer.text || answer.id}`, answer.unverified);
  } catch (error) {
    show('answer', `Failed: ${messageOf(error)}.`);
  }
});
