// What the verifier's page says of preconfirmations.  It runs in the folder of test_false_preconfirmations.sh.
//
//     node verifier_preconfirmations.js DIST
'use strict';
const assert = require('node:assert/strict');
const {readFileSync} = require('node:fs');
const {audit, result, withVerifierPage} = require('./verifier_page.js');

const firstId = readFileSync('known.txt', 'utf8').slice(0, 64);
const cases = [
  ['kept.json', /^Valid/, 'Every preconfirmation that was given to this check has been kept'],
  ['rejected.json', /^Incomplete$/, 'The rules rejected a transaction'],
  ['pending.json', /^Pending$/, 'its batch is due by height'],
  ['lapsed.json', /^Incomplete$/, 'another key signed it'],
  ['forged.json', /^Incomplete$/, 'its signature does not verify'],
  ['evidence.json', /^Failed$/, `(ID ${firstId})`],
  ['cut.json', /^Not checked$/, 'cannot read preconfirmation'],
];

void withVerifierPage(process.argv[2], async (page) => {
  await (await page.$('#genesis-file')).uploadFile('genesis.json');
  await (await page.$('#file')).uploadFile('recording.dsdn');
  await result(page);
  for (const [file, title, part] of cases) {
    await (await page.$('#preconfirmations')).uploadFile(file);
    const text = await audit(page, {});
    assert.match(await page.$eval('#result .outcome strong', (node) => node.textContent), title, text);
    assert.ok(text.includes(part), text);
  }
});
