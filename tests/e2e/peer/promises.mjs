// Collects the promises that a peer gossips, checks them by docs/formats/promises.md, and prints the parameters of devnet.Post for
// every blob that can be made out of the newest one.
// usage: node promises.mjs IPV4_ADDRESS GENESIS_HASH SEQUENCER_KEY NAMESPACE COUNT
import assert from 'node:assert/strict';
import { hex, join, sha256, tagged, verifies, zeros } from './bytes.mjs';
import { GOSSIP, OK, dial } from './link.mjs';

const [IHAVE, GRAFT] = [0x63, 0x64];
const [host, genesis, sequencer, namespace, count] = [process.argv[2], ...process.argv.slice(3, 6).map(hex), Number(process.argv[6])];

function read(message) {
    const end = 3 + message.readUInt16LE(1);
    const [head, body] = [message.subarray(3, end), message.subarray(end)];
    const [header, signature] = [head.subarray(0, 225), head.subarray(257, 321)];
    assert.deepEqual([header.subarray(5, 37), header.subarray(153, 185), head.subarray(225, 257)], [genesis, sequencer, sequencer]);
    assert(verifies(sequencer, tagged('dsdn/promise/1', head.subarray(0, 257), head.subarray(321)), signature));
    assert.deepEqual(head.subarray(321), body.length ? sha256(body) : zeros(0));
    assert.deepEqual(header.subarray(193), tagged('dsdn/body/1', body));
    assert(!verifies(sequencer, tagged('dsdn/batch/1', header), signature));
    return { sequence: Number(header.readBigUInt64LE(37)), header, signature, body };
}

const link = await dial(host);
await link.greet({ genesis });
const promises = new Map();
while (promises.size < count) {
    for (let entries = await link.next(IHAVE); entries.length; entries = entries.subarray(17)) {
        const response = await link.request(GRAFT, GOSSIP, entries.subarray(0, 17));
        if (response[0] !== OK) continue;
        const promise = read(response.subarray(1));
        promises.set(promise.sequence, promise);
    }
}
await link.bye();

const { header, signature, body } = promises.get(Math.max(...promises.keys()));
const blobs = [zeros(64), signature].map((guess) => ({
    namespace: namespace.toString('base64'),
    data: join(header, guess, body).toString('base64'),
    share_version: 0,
}));
console.log(JSON.stringify([blobs]));
