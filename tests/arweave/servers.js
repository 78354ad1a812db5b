// node servers.js ARLOCAL_PORT GATEWAY_PORT: runs arlocal on loopback, fills it through arweave-js, and writes wallet.json and ids.json.
//
// The gateway in front of it adds what arlocal lacks: proofs of chunks are checked, pending is 202, and /raw redirects and has ranges.
//   /control/fault/NAME   selects a fault          /control/data/ID   verifies and downloads a transaction with arweave-js
const fs = require('node:fs');
const http = require('node:http');
const ArLocal = require('arlocal').default;
const {Arweave, merkle, pattern, transaction, bundle} = require('./samples');

const host = '127.0.0.1';
const [port, gatewayPort] = process.argv.slice(2).map(Number);
const arweave = Arweave.init({host, port, protocol: 'http', timeout: 600000});
const decode = text => Buffer.from(text, 'base64url');
const ids = {};
const raw = new Map();
let fault = 'none';
let count = 0; // of the requests that the fault concerns

async function fill(wallet) {
  const post = async (name, data, tags, fields) => {
    const tx = await transaction(wallet, data, tags, fields);
    if ((await arweave.transactions.post(tx)).status !== 200) throw new Error(`arlocal refused ${name}`);
    raw.set(ids[name] = tx.id, Buffer.from(data));
  };
  const manifest = (name, paths) => post(name, JSON.stringify({
    manifest: 'arweave/paths', version: '0.1.0', index: {path: 'index.html'},
    paths: Object.fromEntries(Object.entries(paths).map(([path, id]) => [path, {id}])),
  }), {'Content-Type': 'application/x.arweave-manifest+json'});
  fs.writeFileSync('large', pattern(3 * 262144 + 1000));
  await post('large', fs.readFileSync('large'), {'Content-Type': 'image/png', Title: 'Large'});
  await post('page', '<p>page', {'Content-Type': 'text/html'});
  await post('old', 'format one', {Title: 'Old'}, {format: 1});
  const {items, bytes} = await bundle(wallet);
  await post('bundle', bytes, {'Bundle-Format': 'binary', 'Bundle-Version': '2.0.0'});
  for (const [kind, item] of Object.entries(items)) raw.set(ids[kind] = item.id, item.rawData);
  await manifest('site', {'index.html': ids.page, 'a/é b.png': ids.large, old: ids.old, rsa: ids.rsa, ed25519: ids.ed25519, solana: ids.solana});
  const unsafe = ['../up', '/root', 'a//b', 'a/./b', '', 'folder/', 'red\x1b[31m', '.dsdn/deployment', 'x'.repeat(2000)];
  await manifest('unsafe', {...Object.fromEntries(unsafe.map(path => [path, ids.page])), id: '../info', gone: 'A'.repeat(43), 'index.html': ids.page});
  await arweave.api.get('mine');
}

async function download(id) {
  const tx = arweave.transactions.fromRaw((await arweave.api.get(`tx/${id}`)).data);
  tx.data_size = `${tx.data_size}`;
  const data = Buffer.from(await (await fetch(`http://${host}:${port}/${id}`)).arrayBuffer());
  const root = data.length ? Buffer.from(await merkle.computeRootHash(data)).toString('base64url') : '';
  return root === tx.data_root && await arweave.transactions.verify(tx) ? [200, data] : [400, 'invalid'];
}

async function isProven({data_root, data_size, data_path, offset, chunk}) {
  const place = await merkle.validatePath(decode(data_root), +offset, 0, +data_size, decode(data_path));
  return place?.chunkSize === decode(chunk).length && decode(data_path).subarray(-64, -32).equals(await arweave.crypto.hash(decode(chunk)));
}

function serveRaw(request, id) {
  if (!raw.has(id)) return [404, 'Not found'];
  const data = raw.get(id);
  const from = fault === 'ranges' ? 0 : +(/\d+/.exec(request.headers.range) ?? 0);
  if (fault === 'data') return [200, data.map((byte, i) => byte ^ (i === data.length - 1))];
  if (['cut', 'ranges'].includes(fault) && !count++) return [200, data.subarray(0, 300000), {'content-length': data.length, connection: 'close'}];
  return from ? [206, data.subarray(from), {'content-range': `bytes ${from}-${data.length - 1}/${data.length}`}] : [200, data];
}

async function answer(request, body) {
  const [, route, first, second] = request.url.split('/');
  if (route === 'control' && first === 'data') return download(second);
  if (route === 'control') {
    [fault, count] = [second, 0];
    return [200, ''];
  }
  if (fault === 'busy' && !count++) return [429, '', {'retry-after': 1}];
  if (route === 'raw') return [302, '', {location: `http://${fault === 'elsewhere' ? 'localhost' : host}:${gatewayPort}/sandbox/${first}`}];
  if (route === 'sandbox') return serveRaw(request, first);
  if (['data', 'cut', 'ranges'].includes(fault) && (second || raw.has(route))) return [404, 'Not found'];
  if (route === 'graphql' && body.includes('bundledIn')) return [200, JSON.stringify({data: {transaction: {bundledIn: {id: ids.bundle}}}})];
  if (route === 'price' && fault === 'price') return [200, `${2n ** 64n + 1n}`];
  if (route === 'tx' && body && fault === 'expired') return [400, 'Invalid anchor (last_tx).'];
  if (route === 'chunk' && body) {
    if (!await isProven(JSON.parse(body))) return [400, '{"error":"invalid_proof"}'];
    if (fault === 'early' && !count++) return [400, '{"error":"data_root_not_found"}'];
    if (fault === 'hang' && count++) return new Promise(() => fs.writeFileSync('hanging', 'hanging'));
  }
  const response = await fetch(`http://${host}:${port}${request.url}`, body ? {method: 'POST', body, headers: {'content-type': 'application/json'}} : {});
  const bytes = Buffer.from(await response.arrayBuffer());
  return [`${bytes}` === 'Pending' ? 202 : response.status, bytes];
}

async function main() {
  await new ArLocal({host, port, toString: () => `${port}`}, false, 'arlocal').start(); // a bare port would be open to all hosts
  http.createServer(async (request, response) => {
    const [status, body, headers] = await answer(request, Buffer.concat(await request.toArray()).toString());
    response.writeHead(status, headers).end(body);
  }).listen(gatewayPort, host);
  const wallet = await arweave.wallets.generate();
  ids.wallet = await arweave.wallets.jwkToAddress(wallet);
  await arweave.api.get(`mint/${ids.wallet}/100000000000000`);
  await fill(wallet);
  fs.writeFileSync('wallet.json', JSON.stringify(wallet));
  fs.writeFileSync('ids.json', JSON.stringify(ids));
}

main();
