// The visitor's side. It trusts neither the server nor the gateway to have kept the file intact.

/**
 * @param {string | URL} url
 * @param {RequestInit} options
 */
async function send(url, options) {
  const response = await fetch(url, options);
  if (!response.ok) throw new Error(await response.text());
  return response;
}

/**
 * Publishes a file, and returns its address once the object has been shown to be that file.
 * @param {File} file
 * @param {string} server
 * @param {import('dsdn/browser').Verifier} verifier
 */
export async function publish(file, server, verifier) {
  const {key, url} = await (await send(new URL('begin', server), {method: 'POST'})).json();
  await send(url, {method: 'PUT', body: file});
  const query = new URLSearchParams({key, name: file.name});
  const {id, gateway} = await (await send(new URL(`finish?${query}`, server), {method: 'POST'})).json();

  const result = await verifier.checkFile(file, id, {type: ''});
  if (!result.ok) throw new Error(result.verdict);
  await verifier.fetchFile(gateway, id);
  return `${gateway}/object/${id}`;
}
