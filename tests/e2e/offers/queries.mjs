// The JavaScript client gives the rows that queries.py has left in cases.json, and follows a selection.  Usage: node queries.mjs LEDGER_URL
import assert from 'node:assert/strict';
import {readFileSync} from 'node:fs';
import {connect, Key} from '../../../sdks/node/ledger.js';

Date.now = () => 0;
const ledger = await connect(process.argv[2]), key = await Key.generate();
for (const [selection, rows] of JSON.parse(readFileSync('cases.json', 'utf8'))) {
  assert.deepEqual(await ledger.rows('offer', selection), rows);
}
for (const wrong of [{prefx: 1}, {prefix: undefined}, {prefix: null}, {from: 0.5}]) await assert.rejects(ledger.rows('offer', wrong), {code: 'INVALID'});
await assert.rejects(ledger.rows('offer', {index: 'by_nothing'}), {code: 'NOT_FOUND'});

const offer = (number, count, gain, owner = key.publicKey) => ({type: 'Offered', payload: {price: -5n, number, count, owner, gain, label: ''}});
const mine = {index: 'by_owner', prefix: key.publicKey};
for (let first = 0; first < 1200; first += 200) await ledger.send(key, offer(first, 200, 0));
const {after, cursor} = await ledger.page('offer', {...mine, limit: 2});
const watcher = ledger.watch('offer', mine), messages = ledger.subscribe({table: 'offer', cursor, ...mine});
assert.equal((await watcher.next()).value.length, 1200);

await ledger.send(key, [offer(1, 1, 0, '00'.repeat(32)), offer(9, 1, -1)]);
const numbers = (rows) => rows.slice(0, 3).map(({number}) => number);
assert.deepEqual(numbers((await watcher.next()).value), [9, 0, 2]);
assert.deepEqual(numbers((await ledger.page('offer', {...mine, after})).rows), [2, 3, 4]);
assert.deepEqual((await messages.next()).value.changes.map(({left}) => left), [true, undefined]);
await Promise.all([watcher.return(), messages.return()]);
