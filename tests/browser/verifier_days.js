// Audits a folder of days on web servers of many kinds.  The current directory must have the files that test_verifier_days.sh makes.
//
//     node verifier_days.js DIST node|chromium
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const {execFile} = require('node:child_process');
const {once} = require('node:events');
const {brotliCompressSync, constants, gzipSync} = require('node:zlib');

const [dist, way] = process.argv.slice(2), example = path.join(__dirname, '../../examples/celestia-log');
const report = (name) => JSON.parse(fs.readFileSync(`${name}.json`, 'utf8')), native = report('native'), other = '0'.repeat(64);
const day = fs.readdirSync('net/days').filter((name) => name.endsWith('.dsdn')).sort()[3];
const missing = new RegExp(`day ${day.replace('.dsdn', '')}.*the file is missing`);
const WORKING = ['plain', 'ranges', 'packed', 'brotli', 'moved', 'flaky', 'early', 'aws-chunked', 'UTF-8', 'none'];
const ONLY_IN_NODE = ['gzip', 'packed,aws-chunked']; // a browser cannot read these

/** The first part of a path says how the server behaves. */
const asked = new Map();
const server = http.createServer(({url, method, headers}, response) => {
  const [, kind, name] = url.split(/[/?]/), file = `net/days/${name}`, isChosen = name === day && method === 'GET';
  const exists = name && fs.existsSync(file) && !(name === day && kind.endsWith('gap'));
  const attempt = isChosen && asked.set(kind, (asked.get(kind) ?? 0) + 1).get(kind);
  if (kind !== 'closed' && (exists || kind !== 'hidden-gap')) response.setHeader('Access-Control-Allow-Origin', '*');
  if (!exists) return response.writeHead(404).end('not found');
  if (kind === 'moved') return response.writeHead(302, {Location: `/plain/${name}`}).end();
  if (kind === 'silent' && isChosen) return server.emit('silent');
  if (kind === 'flaky' && attempt === 1) return response.writeHead(503).end('busy');
  let bytes = fs.readFileSync(file);
  const size = bytes.length, wanted = Number(/\d+/.exec(headers.range)?.[0] ?? 0);
  const from = kind === 'early' ? Math.max(0, wanted - 100) : wanted; // as a cache of blocks may
  if (kind === 'damaged' && isChosen) bytes[size >> 1] ^= 1;
  if (kind.startsWith('packed')) bytes = gzipSync(bytes);
  if (/packed|aws-chunked|UTF-8|none|gzip/.test(kind)) response.setHeader('Content-Encoding', kind.replace('packed', 'gzip'));
  if (kind === 'early') response.setHeader('Access-Control-Expose-Headers', 'Content-Range');
  if (kind === 'brotli') {
    bytes = brotliCompressSync(bytes, {params: {[constants.BROTLI_PARAM_QUALITY]: 1}});
    response.setHeader('Content-Encoding', 'br');
  }
  if (['ranges', 'flaky', 'early'].includes(kind) && name.endsWith('.dsdn')) {
    bytes = bytes.subarray(from, from + (size >> 2));
    response.setHeader('Content-Range', `bytes ${from}-${from + bytes.length - 1}/${size}`).statusCode = 206;
  }
  response.setHeader('Content-Length', bytes.length);
  return kind === 'flaky' && attempt === 3 ? response.write(bytes.subarray(0, 100), () => response.destroy()) : response.end(bytes);
});
const at = (kind) => `http://127.0.0.1:${server.address().port}/${kind}`;

/** Returns the process, and a promise of its report and status. */
function command(...args) {
  let child;
  const done = new Promise((resolve) => {
    child = execFile(process.execPath, [path.join(dist, 'verify.js'), '--json', ...args],
      (error, out, err) => resolve({status: error?.code ?? 0, verdict: err, ...JSON.parse(out || '{}')}));
  });
  return {child, done};
}

async function inNode() {
  const verifier = await (await import(path.resolve(dist, 'index.js'))).load();
  const essentials = (log) => [log.error, log.assurance, log.root, log.genesis, log.last_header];
  for (const kind of [...WORKING, ...ONLY_IN_NODE]) assert.deepEqual(essentials(await verifier.verifyLog(at(kind))), essentials(native), kind);
  const pinned = await verifier.verifyLog(`${at('gap')}/`, {genesis: native.genesis, mirrors: [at('plain')]});
  assert.deepEqual(essentials(pinned), essentials(native));
  assert.doesNotMatch(pinned.verdict, /own genesis/);
  assert.equal((await command(at('gap'), '--mirror', at('hidden-gap'), '--mirror', at('plain')).done).root, native.root);
  assert.match((await verifier.verifyLog(at('plain'), {from: 'seq:2', to: 'seq:3'})).verdict, /^valid: batches 2 to 3 /);
  assert.equal((await verifier.verifyLog(at('plain'), {genesis: other})).error.code, 'WRONG_GENESIS');
  assert.match((await verifier.verifyLog(at('gap'))).verdict, missing);
  assert.match((await verifier.verifyLog(at('damaged'))).verdict, /^FAILED: damaged/);
  assert.match((await verifier.verifyLog(at('silent'), {timeout: 1})).verdict, /^NOT CHECKED.*nothing was received for 1 s/);

  const stopping = new AbortController();
  server.once('silent', () => stopping.abort());
  await assert.rejects(verifier.verifyLog(at('silent'), {signal: stopping.signal}), {name: 'AbortError'});
  const {child, done} = command(at('silent'));
  server.once('silent', () => child.kill('SIGINT'));
  assert.equal((await done).status, 5);
  assert.equal((await done).error.code, 'INTERRUPTED');
}

async function inChromium(page) {
  const {audit, result, start} = require('./verifier_page.js');
  function isCanonical(said, {genesis, root, last_header: {height, hash}}) {
    assert.match(said, new RegExp(`^Valid.*Genesis hash${genesis}Last header${height}:${hash}State root${root}Assurancecanonical`));
  }
  for (const kind of WORKING) isCanonical(await audit(page, {url: at(kind)}), native);
  const {period, summary, root} = report('period');
  const said = await audit(page, {url: at('plain'), from: period.first_day, to: period.last_day});
  for (const part of [summary, `Period${period.text}`, root]) assert.ok(said.includes(part), said);
  assert.match(await audit(page, {from: '', to: '31 March'}), /^Not checked.*--to expects/);
  await audit(page, {to: ''});
  for (const kind of ['gap', 'hidden-gap']) assert.match(await audit(page, {url: at(kind)}), missing);
  assert.match(await audit(page, {url: at('damaged')}), /^Failed.*this copy of the records is damaged.*Full verdict: Damaged/);
  assert.match(await audit(page, {url: at('closed')}), /^Not checked.*: the server does not allow requests from this page \(CORS\)/);
  assert.match(await audit(page, {url: at('plain'), genesis: other}), /^Failed.*another network/);
  assert.match(await audit(page, {genesis: '', header: `${native.last_header.height}:${other}`}), /^Failed.*Full verdict: False/);
  await Promise.all([once(server, 'silent'), start(page, {url: at('silent'), header: ''})]);
  await page.click('#stop');
  assert.match(await result(page), /was stopped/);

  await page.setOfflineMode(true);
  await (await page.$('#file')).uploadFile(`${example}/log.dsdn`);
  assert.match(await result(page), /^Valid.*Give its genesis above.*Assuranceauthorised/);
  isCanonical(await audit(page, {genesis: report('example').genesis}), report('example'));
  await (await page.$('#genesis-file')).uploadFile(`${example}/genesis.json`);
  isCanonical(await audit(page, {genesis: ''}), report('example'));

  for (const name of ['days', 'period', 'noon', 'height', 'unsigned', 'data']) {
    await page.goto(`file://${path.resolve(name)}.html`);
    await page.waitForSelector('#state .done');
    assert.match(await page.$eval('#state', (node) => node.textContent), /^Checked in this browser.*It agrees.*proofs were checked/, name);
    assert.match(await page.$eval('#verdict', (node) => node.textContent), /the network's canonical log/, name);
    assert.equal(/The sender's period is from .* 12:00/.test(await page.$eval('#state', (node) => node.textContent)), name === 'noon', name);
    if (name === 'period') assert.ok((await page.$eval('#state .summary', (node) => node.textContent)).includes(period.text));
  }
}

server.listen(0, '127.0.0.1', async () => {
  try {
    await (way === 'node' ? inNode() : require('./verifier_page.js').withVerifierPage(dist, inChromium));
  } finally {
    server.closeAllConnections();
    server.close();
  }
});
