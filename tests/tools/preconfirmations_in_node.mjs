// The forms in which verifyLog takes preconfirmations.  It runs in the folder of test_false_preconfirmations.sh.
//
//     node preconfirmations_in_node.mjs DIST
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import {resolve} from 'node:path';

const {load} = await import(resolve(process.argv[2], 'index.js'));
const verifier = await load(), recording = readFileSync('recording.dsdn'), genesisFile = readFileSync('genesis.json');
const verify = (/** @type {unknown} */ preconfirmation) => verifier.verifyLog(recording, {genesisFile, preconfirmation});
const values = JSON.parse(readFileSync('array.json', 'utf8'));

const one = await verify(values[0]);
assert.deepEqual([one.ok, one.preconfirmations.result, one.preconfirmations.total], [true, 'kept', 1]);
const many = await verify(values);
assert.deepEqual([many.ok, many.preconfirmations.result, many.preconfirmations.total], [false, 'lapsed', values.length]);
const rejected = readFileSync('rejected.json');
for (const [allowRejected, result] of [[false, 'rejected'], [true, 'kept']]) {
  const {ok, preconfirmations} = await verifier.verifyLog(recording, {genesisFile, preconfirmation: rejected, allowRejected});
  assert.deepEqual([ok, preconfirmations.result], [allowRejected, result]);
}
assert.equal((await verify([])).error.code, 'USAGE');
for (const none of [undefined, null, '']) await assert.rejects(verify(none), {code: 'USAGE'});
