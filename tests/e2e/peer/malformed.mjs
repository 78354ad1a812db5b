// Sends bad input, each on a link of its own, and checks the BYE.  The last one gets this host banned.
// usage: node malformed.mjs IPV4_ADDRESS
import assert from 'node:assert/strict';
import { Identity, join, u16, u32, u64, u8, zeros } from './bytes.mjs';
import { BEACONS, BULK, CONTROL, GOSSIP, HELLO, PEER, PING, PORT, RECORD, SPANS, address, dial, frame } from './link.mjs';
import { signRecord } from './network.mjs';

const host = process.argv[2];
const [OTHER_NETWORK, INCOMPATIBLE, INVALID_HANDSHAKE, BANNED, MALFORMED] = [4, 5, 6, 8, 10];
const UNKNOWN = 0xff;

const control = (kind, body) => frame({ kind, lane: CONTROL, body });
const full = (kind, lane) => frame({ kind, lane, more: true, body: zeros(16384) });
const record = (identity, count, ...addresses) => control(RECORD, signRecord(identity, join(u8(0), u8(255), u8(count), ...addresses)));
const tcp = (link) => join(u8(1), u8(18), address(link.socket.localAddress, PORT));
const withFalseSignature = (bytes) => join(bytes.subarray(0, -64), zeros(64));

const inPlaceOfHello = [
    [INVALID_HANDSHAKE, 'is not HELLO', () => frame({ kind: PING, lane: CONTROL, number: 1 })],
    [INVALID_HANDSHAKE, 'HELLO is truncated', (link) => control(HELLO, link.hello().subarray(0, -1))],
    [INVALID_HANDSHAKE, 'longer than 2048', (link) => control(HELLO, join(link.hello(), zeros(2049 - 67)))],
    [INCOMPATIBLE, 'version', (link) => control(HELLO, link.hello({ major: 2 }))],
    [OTHER_NETWORK, 'network', (link) => control(HELLO, link.hello({ genesis: Buffer.alloc(32, 1) }))],
];
const afterHello = [
    [MALFORMED, 'longer than 16 KiB', () => frame({ kind: UNKNOWN, lane: BULK, body: zeros(16385) })],
    [MALFORMED, 'unknown lane', () => frame({ kind: PING, lane: 3, number: 1 })],
    [MALFORMED, 'is not full', () => frame({ kind: UNKNOWN, lane: BULK, more: true, body: zeros(16383) })],
    [MALFORMED, 'no request number', () => frame({ kind: PING, lane: CONTROL, response: true, body: u8(0) })],
    [MALFORMED, 'does not continue', () => join(full(UNKNOWN, BULK), frame({ kind: UNKNOWN - 1, lane: BULK }))],
    [MALFORMED, 'longer than 61440', () => join(...Array(4).fill(full(UNKNOWN, GOSSIP)))],
    [MALFORMED, 'too short', () => control(RECORD, zeros(106))],
    [MALFORMED, 'longer than 512', (_, own) => record(own, 0, zeros(513 - 107))],
    [MALFORMED, 'more than 8 addresses', (link, own) => record(own, 9, ...Array(9).fill(tcp(link)))],
    [MALFORMED, 'cut short', (link, own) => record(own, 2, tcp(link))],
    [MALFORMED, 'not 18 bytes', (_, own) => record(own, 1, u8(1), u8(4), zeros(4))],
    [MALFORMED, 'another key', (link) => record(new Identity(), 1, tcp(link))],
    [MALFORMED, 'cut short', () => control(PEER, join(zeros(18), u32(0), u16(200), zeros(199)))],
    [MALFORMED, 'spans', () => control(SPANS, join(u64(9), u64(8)))],
    [MALFORMED, 'beacon is cut off', () => frame({ kind: BEACONS, lane: GOSSIP, body: join(zeros(3), u8(3), zeros(127)) })],
    [BANNED, 'false signature', (link, own) => withFalseSignature(record(own, 1, tcp(link)))],
    [BANNED, 'is banned', () => zeros(0)],
];

for (const entry of [...inPlaceOfHello, ...afterHello]) {
    const [reason, text, bytes] = entry;
    const own = new Identity();
    const link = await dial(host, own);
    if (afterHello.includes(entry)) link.notify(HELLO, CONTROL, link.hello());
    link.socket.write(bytes(link, own));
    const ending = await link.ended();
    console.log(ending);
    assert.match(ending, new RegExp(`^BYE ${reason}: .*${text}`));
}
