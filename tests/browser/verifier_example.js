// Takes the README's audit of examples/celestia-network to the verifier's page, a report and a capsule, and compares each with the command.
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {spawnSync} = require('node:child_process');
const {altered, audit, drop, openCapsule, replay, showsStatus, verified} = require('./verifier_page.js');

const folder = path.join(__dirname, '../../examples/celestia-network'), log = `${folder}/log.dsdn`, genesis = `${folder}/genesis.json`;
const header = '288:819d6c556662b775b8502d557f6d80450dd96e731716443332372b538aa9697e';
const root = 'e028c674b0e2b4b05b6361ee2ea5c9d6ec606ec43b8eeb2abb6dfbff1ae21972';
const trust = ['--genesis', genesis, '--trusted-header', header], BOX = '#result .outcome';
const text = (page, selector) => page.$eval(selector, (node) => node.textContent);

/** Each has its status, and what its paragraph must say. */
const periods = [
  ['seq:20', 'seq:52', 0, /from 2027-01-04 14:34:18 to 2027-01-04 14:37:53 \(UTC\)/],
  ['2027-01-03', '2027-01-03', 6, /from 2027-01-03 to 2027-01-03 \(UTC\), but this copy covers only the time from 2027-01-04 14:30:25.*The reason: /],
  ['2027-01-04', '2027-01-04', 6, /from 2027-01-04 to 2027-01-04 \(UTC\), but this copy covers only .* to 2027-01-04 14:42:30.*The reason: /],
  ['2027-01-05', '2027-01-05', 6, /from 2027-01-05 to 2027-01-05 \(UTC\), but .* from 2027-01-04 14:30:25 to 2027-01-04 14:42:30.*The reason: /]];

async function verifierPage(page) {
  await page.reload();
  await drop(page, log);
  assert.match(await showsStatus(page, BOX, await verified(6, log)), /The reason: .*“Genesis hash”/);
  await audit(page, {require: 'authorised'});
  assert.match(await showsStatus(page, BOX, await verified(0, log, '--require', 'authorised')), /Nobody said which network was expected/);

  const native = await verified(0, log, ...trust), canonical = new RegExp(`State root${root}Assurancecanonical`);
  assert.match(await audit(page, {require: '', header, genesis: native.genesis}), canonical);
  assert.equal(await showsStatus(page, BOX, native), native.summary);
  assert.match(await audit(page, {genesis: ''}), /^Incomplete/);
  assert.match(await drop(page, genesis), canonical); // the log stays

  for (const [from, to, status, says] of periods) {
    await audit(page, {from, to});
    assert.match(await showsStatus(page, BOX, await verified(status, log, ...trust, '--from', from, '--to', to)), says);
    assert.doesNotMatch(await text(page, BOX), /--(from|to)\b/);
    assert.ok((await text(page, '#result')).includes(`--from ${from} --to ${to}`));
  }
  for (const [fields, status, says] of [[{from: '4 January', to: ''}, 1, /^“First day” expects/], [{from: '', header: '288'}, 1, /“Trusted Celestia header”/],
    [{header: header.replace('288', '298')}, 6, /“Trusted Celestia header” was not compared: heights 5 to 288 are not linked/],
    [{header, genesis: '1'.repeat(64)}, 1, /^The genesis file and the genesis hash are of different networks/],
    [{header: header.replace(/e$/, 'f'), genesis: ''}, 3, /do not agree with “Trusted Celestia header”\. Check what was given/]]) {
    await audit(page, fields);
    assert.match(await showsStatus(page, BOX, {status}), says);
  }

  await page.reload();
  assert.match(await drop(page, genesis, log), canonical);
  assert.match(await drop(page, log, `${folder}/README.md`), /^Not checkedSeveral files/);
  await drop(page, `${folder}/README.md`);
  assert.match(await showsStatus(page, BOX, await verified(4, `${folder}/README.md`)), /this file is not a log/);
}

/** The command that a page offers must give that page's result. */
async function repeats(page, expected) {
  const command = (await text(page, '#again')).replace(/--verify \S+/, `--json --verify '${log}'`).replace(/--genesis FILE/, `--genesis '${genesis}'`);
  const {status, stdout} = spawnSync('sh', ['-c', command]), {root: again, period} = JSON.parse(stdout);
  assert.deepEqual([status, again, period], [expected.status, expected.root, expected.period], command);
}

async function reportsAndCapsules(page) {
  const cases = [[[], 6, /The reason: /], [['--expect-root', root], 0, /left out/],
    ...periods.map(([from, to, ...rest]) => [[...trust, '--from', from, '--to', to], ...rest]), [trust, 0, /left out/]];
  for (const [options, status, says] of cases) {
    const native = await verified(status, log, ...options);
    for (const command of ['report', 'capsule']) assert.equal((await replay(command, log, ...options, '-o', `${command}.html`, '--force')).status, status);
    await page.goto(`file://${path.resolve('report.html')}`);
    assert.match(await showsStatus(page, '#verdict', native), says);
    assert.ok((await page.title()).startsWith(`${native.title}: `));
    await repeats(page, native);
    assert.match(await openCapsule(page, 'capsule.html'), /It agrees with the sender's/);
    assert.match(await showsStatus(page, '#state .outcome', native), says);
    await repeats(page, native);
  }
  assert.match(await text(page, '#report'), /16\.0\.12027-01-04 14:32:58Transferauthor: 8404fcae\w+to: 3176641f\w+amount: 30\.00000000 tokens/);

  const changes = {
    tokens: (report) => { report.tokens.closing.treasury = '1'; },
    outages: (report) => { delete report.outages; },
    period: (report) => { report.run.period.last_day = '2027-01-31'; },
    root: (report) => { report.run.root = '0'.repeat(64); },
    invented: (report) => { report.invented = true; },
  };
  for (const [name, change] of Object.entries(changes)) {
    fs.writeFileSync('altered.html', altered('capsule.html', change));
    assert.match(await openCapsule(page, 'altered.html'), new RegExp(`^The claim does not hold.* in: ${name}\\.`));
  }
}

module.exports = async (page) => {
  await verifierPage(page);
  await reportsAndCapsules(page);
};
