// tokens.js: the token of a private ledger, and where it may go.  No message quotes it, not even one that refuses it.

import {flag, invalid} from './errors.js';

/** @param {URL} url */
export const isLoopback = ({hostname}) => /^(localhost|127(\.\d+){3}|\[::1\])$/.test(hostname);

/** The token may be the text of a file of tokens, of which the first counts.
 * @param {string[]} urls @param {{token?: unknown, allowPlainHttp?: unknown}} options */
export function tokenFor(urls, {token, allowPlainHttp}) {
  const mayBePlain = flag(allowPlainHttp, 'allowPlainHttp');
  if (token === undefined) return undefined;
  const first = typeof token === 'string' && token.split('\n').map((line) => line.trim()).find((line) => line && !line.startsWith('#'));
  if (!first || /[^\w.~+/=-]/.test(first)) throw invalid('the token', 'must be a text of letters, digits and -._~+/=');
  const exposed = urls.map((url) => new URL(url)).find((url) => url.protocol === 'http:' && !isLoopback(url));
  if (exposed && !mayBePlain) throw invalid('the token', `would go to ${exposed.host} unencrypted; use https, or pass allowPlainHttp`);
  return first;
}
