// The JavaScript client takes the names of an enumeration's values.  Usage: node names.mjs LEDGER_URL
import assert from 'node:assert/strict';
import {connect, Key} from '../../../sdks/node/ledger.js';

const ledger = await connect(process.argv[2]), key = await Key.generate();
const metered = (reading) => ({type: 'Metered', payload: {readings: [{plant: 3, ...reading}]}});
const named = metered({source: 'Wind', grade: 'green', shift: 'night'}), numbered = metered({source: '0', grade: 2n ** 64n - 1n, shift: 1});
assert.equal((await ledger.sign(key, named, {nonce: 1})).id, (await ledger.sign(key, numbered, {nonce: 1})).id);

await ledger.send(key, named);
const row = {source: 0, plant: 3, grade: String(2n ** 64n - 1n)};
assert.deepEqual(await ledger.row('plant', ['wind', 3]), row);
const watcher = ledger.watch('plant', {prefix: 'wind'});
assert.deepEqual((await watcher.next()).value, [row]);
await ledger.send(key, [metered({source: 'solar', grade: 1}), metered({source: 'wind', grade: 'grey'})]);
assert.deepEqual((await watcher.next()).value, [{...row, grade: '1'}]);
await watcher.return();

await assert.rejects(ledger.send(key, metered({source: 'coal', grade: 1})), {code: 'INVALID', message: /readings\[0\]\.source .* "wind", "solar", "wave power"$/});
