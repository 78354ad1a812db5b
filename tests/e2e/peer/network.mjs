// What a peer without a state can fetch and verify: records, the genesis, beacons and heights (docs/formats/peers.md).
import assert from 'node:assert/strict';
import { Reader, join, tagged, u16, u32, u64, u8, verifies, zeros } from './bytes.mjs';
import { checkSkip, readHeader, readProof, readStep } from './celestia.mjs';
import { BEACONS, CONTROL, FOLLOW, GENESIS, GET_PEERS, HEADERS, RECENT, SPANS, STEP } from './link.mjs';

export function signRecord(identity, content) {
    const signed = join(identity.key, u64(Date.now()), content);
    return join(signed, identity.sign(tagged('dsdn/peer-record/1', signed)));
}

export function readRecord(bytes) {
    const signed = bytes.subarray(0, -64);
    const input = new Reader(signed);
    const [key, , role] = [input.bytes(32), input.u64(), input.u8(), input.u8()];
    assert(verifies(key, tagged('dsdn/peer-record/1', signed), bytes.subarray(-64)), 'a record has a false signature');
    const all = Array.from({ length: input.u8() }, () => ({ transport: input.u8(), address: input.bytes(input.u8()) }));
    return { key, role, addresses: all.filter(({ transport }) => transport === 1).map(({ address }) => address) };
}

export async function exchangePeers(link) {
    const peers = [];
    for (const input = await link.ask(GET_PEERS, u8(0), u16(25)); input.rest.length; ) {
        const [address, , record] = [input.bytes(18), input.u32(), readRecord(input.bytes(input.u16()))];
        if (record.addresses.some((own) => own.equals(address))) peers.push({ ...record, address });
    }
    return peers;
}

// The fields of GenesisDeclared (docs/reference/events.md) that are needed here.
export async function fetchGenesis(link, hash) {
    let bytes = zeros(0);
    for (let length = 1; bytes.length < length; ) {
        const piece = await link.ask(GENESIS, u32(bytes.length));
        length = piece.u32();
        bytes = join(bytes, piece.rest);
    }
    assert.deepEqual(tagged('dsdn/genesis/1', bytes), hash, 'the genesis is false');
    const input = new Reader(bytes);
    const [name] = [input.counted(), input.counted(), input.bytes(29)];
    const start = { height: input.u64(), hash: input.bytes(32) };
    return { hash, name: name.toString(), start };
}

// Returns the first coordinator beacon, which must be signed by this key.
export async function awaitBeacon(link, genesis, key) {
    link.notify(FOLLOW, CONTROL, u8(1));
    for (;;) {
        for (const input = new Reader((await link.next(BEACONS)).subarray(1)); input.rest.length; ) {
            input.u16();
            const [signed, signature] = [input.bytes(input.rest[0] === 3 ? 65 : 25), input.bytes(64)];
            if (signed[0] !== 3) continue;
            assert.deepEqual(signed.subarray(1, 17), key.subarray(0, 16), 'the beacon is of another coordinator');
            assert(verifies(key, tagged('dsdn/beacon/1', genesis, signed), signature), 'the beacon has a false signature');
            return { batches: signed.readBigUInt64LE(25), batchHash: signed.subarray(33) };
        }
    }
}

// Turns a trusted header hash into a trusted validator set.
export async function trustedStep(link, { height, hash }) {
    const step = readStep(await link.ask(STEP, u64(height), u64(height > 1024n ? height - 1023n : 1n)));
    while (height > step.height) {
        for (const input = await link.ask(HEADERS, u64(height), u64(step.height + 1n)); input.rest.length; height--) {
            const header = readHeader(input.bytes(input.u16()));
            assert.deepEqual(header.hash, hash, 'a header is not the parent of the one above');
            hash = header.parent;
        }
    }
    assert.deepEqual(step.hash, hash, 'the step does not follow from the trusted header');
    return step;
}

// Waits for a new height, pulls its proof and step, and verifies both.
export async function awaitAnnouncement(link, trusted) {
    const lastOf = (spans) => (spans.length ? spans.readBigUInt64LE(spans.length === 8 ? 0 : 8) : 0n);
    const before = lastOf(await link.next(SPANS));
    let height = before;
    while (height <= before) height = lastOf(await link.next(SPANS));
    let [proof, step] = [zeros(0)];
    for (let length = 1; proof.length < length; ) {
        const entry = await link.ask(RECENT, u64(height), u32(proof.length), u32(1));
        length = entry.u32();
        const [pieceLength, stepLength] = [entry.u32(), entry.u32()];
        proof = join(proof, entry.bytes(pieceLength));
        if (stepLength) step = readStep(entry);
    }
    assert.equal(step?.height, height, 'the announced height has no step');
    checkSkip(trusted, step);
    assert.deepEqual(readProof(proof).hash, step.hash, 'the proof is of another block');
    return step;
}
