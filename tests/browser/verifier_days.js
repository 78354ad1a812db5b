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

const [dist, way] = process.argv.slice(2);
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
  if (kind === 'behind' && name === 'index.txt') bytes = bytes.subarray(0, bytes.indexOf('\n', bytes.indexOf(day.slice(0, 10))) + 1);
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
  const named = {genesis: native.genesis};
  const essentials = (log) => [log.error, log.assurance, log.root, log.genesis, log.last_header];
  for (const kind of [...WORKING, ...ONLY_IN_NODE]) assert.deepEqual(essentials(await verifier.verifyLog(at(kind), named)), essentials(native), kind);
  const pinned = await verifier.verifyLog(`${at('gap')}/`, {genesis: native.genesis, mirrors: [at('plain')]});
  assert.deepEqual(essentials(pinned), essentials(native));
  assert.doesNotMatch(pinned.verdict, /own genesis/);
  assert.equal((await command(at('gap'), '--mirror', at('hidden-gap'), '--mirror', at('plain')).done).root, native.root);
  assert.match((await verifier.verifyLog(at('plain'), {...named, from: 'seq:2', to: 'seq:3'})).verdict, /^valid: batches 2 to 3 /);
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
  const {audit, openCapsule, replay, result, showsStatus, start, verified} = require('./verifier_page.js');
  const {genesis, root, last_header: {height, hash}} = native, named = ['--genesis', 'net/genesis.json'], BOX = '#result .outcome';
  await audit(page, {url: at('plain')});
  await showsStatus(page, BOX, await verified(6, at('plain')));
  for (const kind of WORKING)
    assert.match(await audit(page, {url: at(kind), genesis}), new RegExp(`^Valid.*Genesis hash${genesis}Last header${height}:${hash}.*State root${root}Assurancecanonical`));

  const finished = day.replace('.dsdn', ''), oneDay = ['--from', finished, '--to', finished], ofDay = await verified(0, at('plain'), ...named, ...oneDay);
  assert.ok((await audit(page, {url: at('plain'), from: finished, to: finished})).includes(`Periodfrom ${finished} to ${finished} (UTC)`));
  assert.equal(await showsStatus(page, BOX, ofDay), ofDay.summary);
  assert.ok((await result(page)).includes(ofDay.root));
  assert.match(await audit(page, {from: '', to: '31 March'}), /^Not checked.*“Last day” expects/);
  await audit(page, {to: ''});
  for (const kind of ['gap', 'hidden-gap']) assert.match(await audit(page, {url: at(kind)}), missing);
  await audit(page, {url: at('damaged')});
  assert.match(await showsStatus(page, BOX, await verified(4, at('damaged'), ...named)), /this copy of the records is damaged/);
  assert.match(await audit(page, {url: at('closed')}), /^Not checked.*: the server does not allow requests from this page \(CORS\)/);
  assert.match(await audit(page, {url: at('plain'), genesis: other}), /^Failed.*another network/);
  assert.match(await audit(page, {genesis, header: `${height}:${other}`}), /^Failed.*FAILED: false/);
  await Promise.all([once(server, 'silent'), start(page, {url: at('silent'), header: ''})]);
  await page.click('#stop');
  assert.match(await result(page), /was stopped/);

  await page.setOfflineMode(true);
  await require('./verifier_example.js')(page);

  async function isCanonical(name, expected) {
    assert.match(await openCapsule(page, name), /It agrees with the sender's/, name);
    assert.match(await page.$eval('#verdict', (node) => node.textContent), /the network's canonical log/, name);
    assert.ok(!expected || await showsStatus(page, '#state .outcome', expected) === expected.summary, name);
  }
  for (const name of ['days', 'noon', 'height', 'unsigned', 'data']) await isCanonical(`${name}.html`);
  await isCanonical('period.html', report('period'));

  // These name the published days.  The second has the first's saved progress.
  await page.setOfflineMode(false);
  const capsule = (url, ...args) => replay('capsule', ...args, '--published', url, '-o', 'published.html', '--force');
  for (const [args, expected] of [[['net/days', '--state', 'saved'], native], [['net/days', '--state', 'saved', ...oneDay], ofDay], [['net/data', ...oneDay], ofDay]]) {
    const {status, err} = await capsule(at('plain'), ...args, ...named);
    assert.equal(status, 0, err);
    assert.ok(!fs.readFileSync('published.html', 'utf8').includes('class="archive">'));
    await isCanonical('published.html', expected);
  }
  const requests = [];
  page.on('request', (request) => requests.push(request.url()));
  await page.reload();
  await page.waitForSelector('#ask:not([hidden])');
  assert.deepEqual(requests.filter((url) => url.startsWith('http')), []);
  fs.writeFileSync('moved.html', fs.readFileSync('published.html', 'utf8').replace(at('plain'), at('closed')));
  assert.match(await openCapsule(page, 'moved.html'), /^Not checked.*CORS/);
  const unfinished = await capsule(at('behind'), 'net/days', ...named, ...oneDay); // the batch that closes the day is in the next one
  assert.match(unfinished.err, /the days of --published end at height/);
  assert.match((await capsule(at('plain'), 'fast/days', '--genesis', 'fast/genesis.json')).err, /--published names the days of another network/);
}

server.listen(0, '127.0.0.1', async () => {
  try {
    await (way === 'node' ? inNode() : require('./verifier_page.js').withVerifierPage(dist, inChromium));
  } finally {
    server.closeAllConnections();
    server.close();
  }
});
