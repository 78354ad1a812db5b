// What the verifier's page and the capsule share.  `pack` joins the scripts, and removes their imports.
import {load, VerifierError} from '../../../../sdks/node/browser/index.js';

/** @template {Element} T @param {string} id @param {new () => T} kind @returns {T} */
export function find(id, kind) {
  const node = document.getElementById(id);
  if (!(node instanceof kind)) throw new Error(`the page has no element ${id}`);
  return node;
}

/** Replaces characters that would act instead of being seen, such as a change of the writing direction. @param {string} text */
export const visible = (text) => text.replace(/[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu, '\ufffd');

/** @param {string} tag @param {string} className @param {...(Node | string)} children */
export function element(tag, className, ...children) {
  const node = document.createElement(tag);
  if (className) node.className = className;
  node.append(...children.map((child) => (typeof child === 'string' ? visible(child) : child)));
  return node;
}

/** @param {string} colour @param {string} title @param {string} paragraph @param {...(Node | string)} details */
export const outcomeBox = (colour, title, paragraph, ...details) =>
  element('div', `outcome ${colour}`, element('strong', '', title), element('p', 'summary', paragraph), ...details.map((text) => element('p', 'detail', text)));

/** The verifier refuses an empty option, so those that were left blank are removed. @template {object} T @param {T} options @returns {Partial<T>} */
export const filledIn = (options) => /** @type {Partial<T>} */ (Object.fromEntries(Object.entries(options).filter(([, value]) => value)));

export const counted = (/** @type {number} */ n) => n.toLocaleString('en');

export function sized(/** @type {number} */ n) {
  if (n < 1024) return n === 1 ? '1 byte' : `${n} bytes`;
  return n < 2 ** 20 ? `${(n / 1024).toFixed(1)} KiB` : `${(n / 2 ** 20).toFixed(1)} MiB`;
}

export const messageOf = (/** @type {unknown} */ error) => (error instanceof Error ? error.message : String(error));

/** Decodes the Base64 in an element of the page. @param {Element} node */
export function embedded(node) {
  let text;
  try {
    text = atob(node.textContent ?? '');
  } catch {
    throw new VerifierError('MALFORMED', 'this HTML file is damaged: its embedded data is not Base64');
  }
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) bytes[i] = text.charCodeAt(i);
  return new Blob([bytes]);
}

export async function embeddedVerifier() {
  if (typeof DecompressionStream !== 'function' || typeof WebAssembly !== 'object')
    throw new VerifierError('UNSUPPORTED', 'this browser is too old, or WebAssembly is turned off');
  const module = embedded(find('module', HTMLScriptElement)).stream().pipeThrough(new DecompressionStream('gzip'));
  return load(await new Response(module).arrayBuffer().catch(() => {
    throw new VerifierError('MALFORMED', 'this HTML file is damaged: the verifier in it cannot be unpacked');
  }));
}

/** @param {import('../../../../sdks/node/browser/index.js').Progress} progress */
export function showProgress({phase, unit, done, total, events}) {
  const bar = find('progress', HTMLProgressElement);
  if (total) bar.value = done / total;
  else bar.removeAttribute('value');
  find('step', HTMLElement).textContent = unit !== 'bytes'
    ? `${counted(done)}${total ? ` of ${counted(total)}` : ''} ${unit === 'heights' ? 'Celestia heights' : 'batches'}, ${counted(events)} events`
    : `${phase === 'downloading' ? 'Downloaded' : 'Read'} ${sized(done)}${total ? ` of ${sized(total)}` : ''}`;
}
