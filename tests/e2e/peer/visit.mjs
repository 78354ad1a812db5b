// Connects to a peer, verifies what it says, and prints that.  This directory depends only on docs/formats, and on no code of DSDN.
// usage: node visit.mjs IPV4_ADDRESS GENESIS_HASH SEQUENCER_KEY
import assert from 'node:assert/strict';
import { Identity, hex, sha256, u8, zeros } from './bytes.mjs';
import { CONTROL, OK, PING, RECORD, UNSUPPORTED, dial } from './link.mjs';
import { awaitAnnouncement, awaitBeacon, exchangePeers, fetchGenesis, readRecord, trustedStep } from './network.mjs';

const [host, genesisHash, sequencer] = process.argv.slice(2);
const print = (...words) => console.log(words.map((word) => (Buffer.isBuffer(word) ? word.toString('hex') : word)).join(' '));

assert.deepEqual(sha256(new Identity(zeros(32)).certificate), hex('ee7dddf3c2637486c0118a8087cdb8234da4e548fcac2ab3227dd3de39a0fd89'));

const link = await dial(host);
const hello = await link.greet({ genesis: hex(genesisHash) });
print('hello from', link.key, 'in', hello.network);
assert.deepEqual(await link.request(PING, CONTROL), u8(OK));
assert.deepEqual(await link.request(0xff, CONTROL), u8(UNSUPPORTED));

assert.deepEqual(readRecord(await link.next(RECORD)).key, link.key);
for (const { key, address } of await exchangePeers(link)) print('peer', key, 'at', `${address.subarray(12, 16).join('.')}:${address.readUInt16LE(16)}`);

const genesis = await fetchGenesis(link, hello.genesis);
print('genesis of', genesis.name);
const beacon = await awaitBeacon(link, genesis.hash, hex(sequencer));
print('beacon after', beacon.batches, 'batches');
const step = await awaitAnnouncement(link, await trustedStep(link, genesis.start));
print('height', step.height, step.hash, 'signed by', step.validators.filter(({ signed }) => signed).length);

await link.until(() => link.pinged);
await link.bye();
