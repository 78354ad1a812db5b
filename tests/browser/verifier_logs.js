// Compares the WebAssembly verifier with the native one, on replay fixtures and on damaged archives: on a sample, or with DSDN_ALL=1 on
// all of them.  It writes into the current directory, which must have the files that test_verifier.sh makes.
//
//     node verifier_logs.js DIST BIN
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const {execFileSync} = require('node:child_process');
const {once} = require('node:events');
const {pathToFileURL} = require('node:url');
const {gzipSync} = require('node:zlib');

const [dist, bin] = process.argv.slice(2), root = path.join(__dirname, '../..');
const inFolder = (folder) => fs.readdirSync(path.join(root, folder)).map((name) => path.join(root, folder, name));
const run = (program, ...args) => execFileSync(path.join(bin, program), args, {encoding: 'utf8', maxBuffer: 1 << 28});
const nativeReports = (sources) => run('verdicts', ...sources).trimEnd().split('\n').map((line) => JSON.parse(line));
const sample = (list, step) => list.filter((_, i) => process.env.DSDN_ALL || i % step === 0);
const SIGNED = {require: 'authorised'}; // these logs have no proofs
const untimed = (report) => ({...report, check_again: '', seconds: 0, events_per_second: 0, peak_rss_bytes: 0, apply_cpu_seconds: 0});

async function fixtures(verifier) {
  const all = inFolder('replay-fixtures').filter((folder) => fs.existsSync(path.join(folder, 'story.txt')));
  const folders = [...new Set([...sample(all, 8), path.join(root, 'replay-fixtures/rotation')])]; // it has a key ceremony
  assert.ok(all.length > 200);
  for (const [i, native] of nativeReports(folders).entries()) {
    const name = `${path.basename(folders[i])}.dsdn`, own = await verifier.verifyLog(fs.readFileSync(name), {...SIGNED, name});
    assert.match(native.root + native.transcript, /^[0-9a-f]{128}$/);
    assert.deepEqual(untimed(own), untimed(native));
  }
  console.log(`ok ${folders.length} fixtures`);
}

/** Returns the names of archives that are whole, cut short, changed in one bit, or inputs of the archive fuzzer. */
function writeArchives() {
  const names = ['wrong-1.dsdn', 'wrong-2.dsdn', 'forged.dsdn', 'format-2.dsdn', 'neutral.dsdn', 'range.dsdn', 'bench.bin',
    path.join(root, 'tests/released/log.dsdn'), path.join(root, 'tests/released/log-2.dsdn')];
  const add = (bytes) => {
    names.push(`damaged-${names.length}`);
    fs.writeFileSync(names.at(-1), bytes);
  };
  for (const whole of [fs.readFileSync(path.join(root, 'tests/released/log.dsdn')), fs.readFileSync('format-2.dsdn')]) {
    const places = [...whole.keys()].filter((at) => at < 100 || at > whole.length - 200 || at % 97 === 0); // headers have more fields
    for (const at of sample(places, 19)) add(Buffer.from(whole).fill(whole[at] ^ (1 << at % 8), at, at + 1));
    for (const len of [0, 7, 96, 500, whole.length >> 1, whole.length - 1]) add(whole.subarray(0, len));
    add(Buffer.concat([whole, Buffer.from('more')]));
  }
  for (const file of sample(inFolder('tests/corpus/archive'), 4)) add(fs.readFileSync(file).subarray(1));
  return names;
}

async function archives(verifier) {
  const names = writeArchives(), codes = new Set();
  for (const [i, native] of nativeReports(names).entries()) {
    assert.deepEqual(untimed(await verifier.verifyLog(fs.readFileSync(names[i]), {...SIGNED, name: names[i]})), untimed(native));
    codes.add(native.error?.code ?? 'OK');
  }
  for (const code of ['OK', 'CHECKSUM', 'TRUNCATED', 'FORMAT', 'SIGNATURE', 'INCOMPLETE']) assert.ok(codes.has(code), `no ${code} in ${[...codes]}`);
  console.log(`ok ${names.length} archives: ${[...codes].join(' ')}`);
}

async function misconduct(verifier) {
  const summary = async (name) => {
    const log = await verifier.verifyLog(fs.readFileSync(name), SIGNED);
    assert.ok(log.invariants.find((invariant) => invariant.name === 'supply').holds);
    return [log.valid, log.error.code, log.assurance, log.batches, log.misconduct.total];
  };
  assert.deepEqual(await summary('wrong-1.dsdn'), [true, 'MISCONDUCT', 'authorised', 3, 1]);
  assert.deepEqual(await summary('wrong-2.dsdn'), [false, 'ROOT', 'none', 3, 2]);
  console.log('ok wrong roots of one and of two validators');
}

async function expectations(verifier) {
  const log = fs.readFileSync('format-2.dsdn'), other = '0'.repeat(64), {genesis, root: expectRoot} = await verifier.verifyLog(new Blob([log]));
  assert.match((await verifier.verifyLog(log, {...SIGNED, genesis, expectRoot})).verdict, /^valid: .* the state root is as expected; as of 2023-11-14 22:13 UTC$/);
  assert.equal((await verifier.verifyLog(log, {genesis: other})).error.code, 'WRONG_GENESIS');
  assert.equal((await verifier.verifyLog(log, {expectRoot: other})).error.code, 'ROOT');
  assert.equal((await verifier.reportLog(log, {genesis: other})).run.error?.code, 'WRONG_GENESIS');
  assert.equal((await verifier.reportLog(log, {expectRoot: other})).run.error?.code, 'ROOT');
  assert.match((await verifier.verifyLog(log, {expectRoot: 'abc'})).verdict, /^NOT CHECKED: .*--expect-root/);
  assert.ok((await verifier.verifyLog(log, {...SIGNED, name: '-'})).ok);
  await assert.rejects(verifier.verifyLog(log, {signal: AbortSignal.abort()}), {name: 'AbortError'});

  const recording = fs.readFileSync(path.join(root, 'tests/released/recorded.dsdn')), recorded = await verifier.verifyLog(recording);
  assert.deepEqual([recorded.ok, recorded.assurance, recorded.verified.da], [false, 'authorised', 15]);
  const genesisFile = fs.readFileSync(path.join(root, 'examples/celestia-log/genesis.json'));
  const example = fs.readFileSync(path.join(root, 'examples/celestia-log/log.dsdn'));
  assert.equal((await verifier.verifyLog(example, {genesisFile, genesis: other})).error.code, 'USAGE');
  assert.equal((await verifier.verifyLog(recording, {require: 'authorised'})).status, 0);
  assert.equal((await verifier.verifyLog(recording, {genesis: recorded.genesis, signal: new AbortController().signal})).assurance, 'canonical');

  const proof = fs.readFileSync('row.proof'), native = JSON.parse(run('dsdn-replay', 'prove', '--check', 'row.proof', '--root', expectRoot));
  assert.deepEqual(await verifier.checkProof(proof, expectRoot), {...native, ok: true, error: null});
  for (const [bytes, against] of [[proof, other], [proof.subarray(1), expectRoot], [log, expectRoot], [new Uint8Array(1 << 24), expectRoot]])
    assert.equal((await verifier.checkProof(bytes, against)).ok, false);
  console.log('ok expected hashes and proofs');
}

async function options(verifier) {
  const log = fs.readFileSync('format-2.dsdn'), other = '0'.repeat(64), refusal = {name: 'VerifierError', code: 'USAGE'};
  const empty = ['genesis', 'genesisFile', 'expectRoot', 'trustedHeader', 'require', 'from', 'to', 'timeout', 'mirrors']
    .flatMap((name) => ['', null, false].map((value) => ({[name]: value})));
  const misspelt = [{expectedRoot: other}, {'expect-root': other}, {assurance: 'canonical'}, {witness: undefined}, {toString: 1}, Object.create({root: other})];
  for (const given of [...empty, ...misspelt, {expectRoot: []}, {expectRoot: undefined}, {genesis: undefined}, {to: 0}, {mirrors: ['']}, {signal: new AbortController()}, other, null, new Map()])
    for (const method of ['verifyLog', 'reportLog']) await assert.rejects(verifier[method](log, given), refusal, JSON.stringify(given));
  await assert.rejects(verifier.checkProof(log, other, {genesis: other}), {...refusal, message: /^checkProof has no option "genesis"; it takes onProgress, signal$/});
  await assert.rejects(verifier.checkFile(log, other, {size: 1}), refusal);
  await assert.rejects(verifier.fetchFile('http://127.0.0.1:1', other, {name: 'a'}), refusal);
  for (const given of [{timeout: 0}, {timeout: NaN}, {require: 'all'}, {to: '2026-03-31-18:00'}]) assert.equal((await verifier.verifyLog(log, given)).error.code, 'USAGE');
  const unset = await verifier.verifyLog(log, {...SIGNED, to: undefined, signal: undefined, mirrors: []});
  assert.deepEqual([unset.ok, unset.warnings], [true, []]);
  console.log('ok options');
}

/** Each path gets its own name and zeros, and then its response never ends. */
async function endlessSources(verifier) {
  const log = fs.readFileSync('format-2.dsdn');
  const server = http.createServer(({url}, response) => {
    if (url === '/slow.dsdn') return void response.write(log.subarray(0, 3), () => setTimeout(() => response.end(log.subarray(3)), 50));
    response.write(Buffer.concat([Buffer.from(url.slice(1).replace('.dsdn', '')), Buffer.alloc(url === '/genesis' ? 5 << 20 : 1 << 17)]));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const at = (name) => `http://127.0.0.1:${server.address().port}/${name}`;
  try {
    for (const source of [at('video.dsdn'), at('DSDNARC1.dsdn'), new URL('file:///dev/zero')]) assert.equal((await verifier.verifyLog(source)).error.code, 'FORMAT');
    assert.equal((await verifier.verifyLog(log, {genesisFile: at('genesis')})).error.code, 'TOO_LARGE');
    assert.equal((await verifier.checkProof(at('proof'), '0'.repeat(64))).error.code, 'TOO_LARGE');
    for (const source of [at('slow.dsdn'), pathToFileURL('format-2.dsdn')]) assert.ok((await verifier.verifyLog(source, SIGNED)).ok);
  } finally {
    server.closeAllConnections();
    server.close();
  }
  console.log('ok endless sources');
}

/** `objects` has a line "HASH NAME TYPE" for each uploaded file. */
async function files(verifier) {
  const gateway = fs.readFileSync('gateway', 'utf8').trim();
  for (const [object, name, type = ''] of fs.readFileSync('objects', 'utf8').trim().split('\n').map((line) => line.split(' '))) {
    const bytes = fs.readFileSync(name), file = await verifier.fetchFile(gateway, object);
    assert.deepEqual([file.name, file.type], [name, type]);
    assert.ok(bytes.equals(Buffer.from(await file.arrayBuffer())));
    assert.equal((await verifier.checkFile(bytes, object, {name: `other-${name}`, type})).error.code, 'PROOF');
    bytes[bytes.length - 1] ^= 1;
    assert.equal((await verifier.checkFile(bytes, object, {name, type})).error.code, 'PROOF');
  }
  await assert.rejects(verifier.fetchFile(gateway, '0'.repeat(64)), {code: 'DOWNLOAD', message: /status 404/});
  console.log('ok public files');
}

(async () => {
  fs.cpSync(dist, 'alone', {recursive: true, filter: (file) => !/(-ledgers\.wasm|node\.js)$/.test(file)}); // no archive may need these
  const {load} = await import(path.resolve('alone/index.js')), verifier = await load();
  const size = ['verifier.wasm', 'index.js'].reduce((sum, name) => sum + gzipSync(fs.readFileSync(path.join(dist, name))).length, 0);
  assert.ok(size <= 650000, `the verifier has ${size} bytes when compressed`);
  await assert.rejects(load(new Uint8Array(8)), {code: 'UNSUPPORTED'});
  for (const test of [fixtures, archives, misconduct, expectations, options, endlessSources, files]) await test(verifier);
})().catch((error) => { console.error(error); process.exitCode = 1; });
