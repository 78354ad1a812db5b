// A private ledger in the verifier's API, on its page, and in capsules.  It runs in the folder that tests/matrix/private_ledger.py makes.
//
//     node verifier_private.js DIST node|chromium
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');

const [dist, way] = process.argv.slice(2);
const read = (name) => fs.readFileSync(name);
const [, firstDay, keyEnds, secret] = read('short.key').toString().split(' ');
const NO_KEY = /the ledger is private; pass its key/, FOREIGN = /the key of another ledger/, SHORT = new RegExp(`the reading key ends on ${keyEnds}`);

async function inNode() {
  const verifier = await (await import(path.resolve(dist, 'index.js'))).load();
  const verify = (options) => verifier.verifyLog(read('log.dsdn'), {genesisFile: read('genesis.json'), ...options});
  for (const [key, message] of [[undefined, NO_KEY], ['foreign.key', FOREIGN], ['short.key', SHORT]]) {
    const log = await verify({readingKey: key && read(key)});
    assert.deepEqual([log.ok, log.status], [false, 6], log.verdict);
    assert.match(log.verdict, message);
  }
  const day = await verify({readingKey: new Blob([read('short.key')]), to: firstDay});
  assert.deepEqual([day.ok, day.assurance, day.private], [true, 'canonical', {key_ends: keyEnds, unread_from_height: null}], day.verdict);
  assert.ok(day.check_again.includes('--reading-key reading.key') && !JSON.stringify(day).includes(secret));
  assert.match((await verify({})).verdict, NO_KEY, 'a key must not outlast its call');
  assert.match((await verify({readingKey: read('genesis.json').subarray(0, 99)})).verdict, /this is not a reading key/);
  await assert.rejects(verify({readingKey: read('short.key').toString()}), {code: 'USAGE'});
}

async function inChromium(page) {
  const {audit, drop, replay, showsStatus, verified} = require('./verifier_page.js');
  const named = ['log.dsdn', '--genesis', 'genesis.json'], BOX = '#result .outcome';
  assert.match(await drop(page, 'log.dsdn', 'genesis.json'), /^Not checked.*pass its key with “Reading key”/);
  assert.match(await drop(page, 'short.key'), SHORT);
  await showsStatus(page, BOX, {status: 6});
  const day = await verified(0, ...named, '--reading-key', 'short.key', '--to', firstDay);
  assert.ok((await audit(page, {to: firstDay})).includes(`State root${day.root}Assurancecanonical`));
  await showsStatus(page, BOX, day);

  assert.equal((await replay('capsule', ...named, '-o', 'capsule.html')).status, 6);
  assert.ok(!fs.existsSync('capsule.html'), 'without a key, the plain batches must not be packed');
  assert.equal((await replay('capsule', 'log.dsdn', '--genesis', '1'.repeat(64), '-o', 'other.html')).status, 3);
  assert.ok(!read('other.html').includes('class="archive">'), 'nor if the audit has failed before it needed one');
  const packed = await replay('capsule', ...named, '--reading-key', 'reading.key', '-o', 'capsule.html');
  assert.equal(packed.status, 0, packed.err);
  assert.match(packed.err, /a capsule is not encrypted/);
  assert.ok(!read('capsule.html').includes(read('reading.key').toString().split(' ')[3]));
  const outcomes = {'reading.key': /^Valid.*It agrees with the sender's/, 'foreign.key': /^Not checked.*another ledger/, 'short.key': /^Not checked.*your reading key ends on/};
  for (const [key, outcome] of Object.entries(outcomes)) {
    await page.goto(`file://${path.resolve('capsule.html')}`);
    await (await page.waitForSelector('#ask-key:not([hidden]) input')).uploadFile(key);
    await page.waitForSelector('#state .done');
    assert.match(await page.$eval('#state', (node) => node.textContent), outcome);
  }
}

void (way === 'node' ? inNode() : require('./verifier_page.js').withVerifierPage(dist, inChromium));
