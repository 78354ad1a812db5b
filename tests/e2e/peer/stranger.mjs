// Submits a transaction of a key without an account, and checks the gates of a relay that is at least two hops from the pool.
// usage: node stranger.mjs IPV4_ADDRESS GENESIS_HASH SEQUENCER_KEY
import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { Identity, hex, join, sha256, tagged, u16, u32, u64, u8, varint, verifies, zeros } from './bytes.mjs';
import { BULK, OK, REFUSED, SUBMIT, dial } from './link.mjs';
import { awaitBeacon } from './network.mjs';

const [host, genesis, sequencer] = [process.argv[2], ...process.argv.slice(3).map(hex)];
const [NO_WORK, WORK_USED, TOO_MANY_HOPS] = [6, 8, 15];
const NONCE_FAR = 7;

// A Transfer (docs/reference/events.md) in a bundle of kind 1.
function transfer(author, nonce) {
    const payload = join(sha256(author.key), u8(0), u64(1), u8(0), u8(0), u64(0));
    const events = join(u16(0x0801), u8(1), varint(payload.length), payload);
    const head = join(u8(1), author.key, u64(nonce), u64(0), u16(1), u32(events.length));
    const id = tagged('dsdn/bundle/1', genesis, head, events);
    return { id, bytes: join(u8(1), head, author.sign(id), events) };
}

function work(id, batchHash) {
    const hash = crypto.hash ?? ((name, bytes) => crypto.createHash(name).update(bytes).digest('hex'));
    const input = join(tagged('dsdn/work/1', id, batchHash), u64(0));
    for (let nonce = 1; !hash('sha256', input).startsWith('00000'); nonce++) input.writeUInt32LE(nonce, 32);
    return join(batchHash, input.subarray(32));
}

const link = await dial(host);
await link.greet({ genesis });

// The pool refuses this nonce, so the transaction never reaches the log and only its work can be used up.
const { id, bytes } = transfer(new Identity(), 1_000_000);
const proof = work(id, (await awaitBeacon(link, genesis, sequencer)).batchHash);

async function submit(hops, workFields) {
    const attempt = crypto.randomBytes(8);
    const response = await link.request(SUBMIT, BULK, u8(hops), attempt, u32(bytes.length), u32(0), workFields, bytes);
    return { attempt, status: response[0], body: response.subarray(1) };
}

// With two hops, the second relay refuses whatever the first one lets pass.
async function expectRefusal(reason, workFields) {
    const { status, body } = await submit(2, workFields);
    assert.deepEqual([status, body[0]], [REFUSED, reason], `${body}`);
    console.log(`refused: ${body.subarray(1)}`);
}

await expectRefusal(NO_WORK, zeros(40));
await expectRefusal(TOO_MANY_HOPS, proof);
const { attempt, status, body } = await submit(3, proof);
assert.deepEqual([status, body.subarray(0, 32), body[96]], [OK, sequencer, NONCE_FAR], `${body}`);
assert(verifies(sequencer, tagged('dsdn/answer/1', genesis, id, attempt, body.subarray(96)), body.subarray(32, 96)));
console.log(`answered: ${body.subarray(97)}`);
await expectRefusal(WORK_USED, proof);
await link.bye();
