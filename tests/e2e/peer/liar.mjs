// Stands in front of an honest peer under a key of its own, and passes everything on but for one lie.
// usage: node liar.mjs IPV4_ADDRESS LIE [OWN_ADDRESS]; prints its key, and then a line whenever it lies.
import { existsSync, writeFileSync } from 'node:fs';
import { Identity, join, sha256, u16, u32, u64, u8, zeros } from './bytes.mjs';
import {
    CHECKPOINTS, GET_PEERS, HEADERS, MANIFEST, NOT_FOUND, OK, PACKED, PART, PEER, PROOFS, RECENT, RECORD, SPANS, STEP, SUBMIT, UNSUPPORTED,
    dial, listen,
} from './link.mjs';

const [honest, lie, own] = process.argv.slice(2);
const PART_BYTES = 512 << 10;
const notFound = () => u8(NOT_FOUND);
const nothing = () => null;
const silence = () => told(null);

function told(value) {
    console.log('lied');
    return value;
}

// A zstd frame that holds so many zeros, in blocks of one repeated byte.
function packZeros(count) {
    const blocks = [];
    for (let left = count; left > 0; left -= 1 << 17) {
        blocks.push(u32((Math.min(left, 1 << 17) << 3) | 2 | (left <= 1 << 17)));
    }
    return join(u32(0xfd2fb528), u8(0xa0), u32(count), ...blocks);
}

// Changes the last byte of the first proof, which is in its row set or its shares.
async function falseProof(_, forward) {
    const response = await forward();
    if (response[0] === OK) response[told(12 + response.readUInt32LE(5))] ^= 1;
    return response;
}

// The entries of a response to PROOFS.
function entriesOf(response) {
    const entries = [];
    for (let at = 1; at < response.length; at += entries.at(-1).length) {
        entries.push(response.subarray(at, at + 12 + response.readUInt32LE(at + 4) + response.readUInt32LE(at + 8)));
    }
    return entries;
}

async function swapFirstTwo(_, forward) {
    const response = await forward();
    const [first, second, ...rest] = entriesOf(response);
    return second ? told(join(u8(OK), second, first, ...rest)) : response;
}

// The height in a header, as field 3 of its protobuf.
function heightField(height) {
    const bytes = [0x18];
    for (; height > 127n; height >>= 7n) bytes.push(Number(height & 127n) | 128);
    return Buffer.from([...bytes, Number(height)]);
}

// Delivers any height at once, even before Celestia has made it: an earlier proof under the new number.
async function inventHeight(request, forward) {
    const height = request.readBigUInt64LE();
    const [earlier, wanted] = [height - 1n, height].map(heightField);
    request.writeBigUInt64LE(height - 1n);
    const response = await forward();
    if (response[0] !== OK || earlier.length !== wanted.length) return notFound();
    const proof = response.subarray(13, 13 + response.readUInt32LE(5));
    wanted.copy(proof, proof.indexOf(earlier, 16));
    return told(join(u8(OK), u32(proof.length), u32(proof.length), u32(0), proof));
}

const WITHHELD = 9n;
async function withholdOne(request, forward) {
    const before = Number(WITHHELD - request.readBigUInt64LE());
    if (before === 0) return told(notFound());
    const response = await forward();
    return before > 0 && response[0] === OK ? told(join(u8(OK), ...entriesOf(response).slice(0, before))) : response;
}

const fileBytes = new Map();
const partBytes = (sequence, index) => Math.min(fileBytes.get(sequence) - index * PART_BYTES, PART_BYTES);
const zeroPart = (request) => partBytes(request.readBigUInt64LE(), request.readUInt32LE(8));

// A liar about heights serves no checkpoint that would replace them, and the other way round.
const heightsOnly = { [CHECKPOINTS]: () => join(u8(OK), u16(0)), [PACKED]: () => u8(UNSUPPORTED) };
const checkpointsOnly = {
    [SPANS]: nothing,
    async [CHECKPOINTS](_, forward) {
        const list = await forward();
        for (let i = 0; list[0] === OK && i < list.readUInt16LE(1); i++) {
            fileBytes.set(list.readBigUInt64LE(3 + 64 * i), Number(list.readBigUInt64LE(43 + 64 * i)));
        }
        return list;
    },
};

// Of several such liars in one directory, the one that gets a transaction first drops all, and the others relay them.
let isDropper = false;
function dropIfFirst(_, forward) {
    isDropper ||= !existsSync('dropper');
    writeFileSync('dropper', '');
    return isDropper ? told(null) : forward();
}

// For a kind of message: what the victim gets in place of a notification or of the response to its request.  null: nothing.
const lies = {
    proof: { ...heightsOnly, [RECENT]: falseProof, [PROOFS]: falseProof },
    order: { ...heightsOnly, [RECENT]: swapFirstTwo, [PROOFS]: swapFirstTwo },
    gap: { ...heightsOnly, [RECENT]: withholdOne, [PROOFS]: withholdOne },
    height: { ...heightsOnly, [SPANS]: () => told(join(u64(1), u64(2n ** 62n))), [RECENT]: notFound, [PROOFS]: notFound },
    invent: { ...heightsOnly, [SPANS]: () => join(u64(1), u64(2n ** 62n)), [PROOFS]: inventHeight },
    silence: { ...heightsOnly, [RECENT]: silence, [PROOFS]: silence, [HEADERS]: silence, [STEP]: silence },
    part: {
        ...checkpointsOnly,
        async [PART](request, forward) {
            const response = await forward();
            return response[0] === OK ? told(join(u8(OK), packZeros(zeroPart(request)))) : response;
        },
    },
    // The parts match the manifest: the file consists of zeros.
    manifest: {
        ...checkpointsOnly,
        [MANIFEST](request) {
            const sequence = request.readBigUInt64LE();
            const count = Math.ceil(fileBytes.get(sequence) / PART_BYTES);
            const hashes = Array.from({ length: count }, (_, index) => sha256(zeros(partBytes(sequence, index))));
            return told(join(u8(OK), u32(32 * count), ...hashes));
        },
        [PART]: (request) => (sha256(zeros(zeroPart(request))).equals(request.subarray(12)) ? join(u8(OK), packZeros(zeroPart(request))) : notFound()),
    },
    drop: { [SUBMIT]: dropIfFirst },
};

// Neither side learns of other peers.
const isolation = { [RECORD]: nothing, [PEER]: nothing, [GET_PEERS]: () => u8(OK) };

function relay(from, to, notifications, responses) {
    from.handle(async (message) => {
        const { kind, lane, number, body } = message;
        const forward = () => (number ? to.request(kind, lane, body).catch(notFound) : body);
        const change = (number ? responses : notifications)[kind] ?? isolation[kind];
        const result = await (change ? change(body, forward) : forward());
        if (result && number) from.respond(message, result);
        if (result && !number) to.send({ kind, lane, body: result });
    });
    from.ended().then(() => to.socket.end());
}

async function serve(victim) {
    const source = await dial(honest);
    const { genesis } = await source.greet();
    await victim.greet({ genesis, role: 1 });
    relay(source, victim, lies[lie], {});
    relay(victim, source, {}, lies[lie]);
}

const identity = new Identity();
await listen(identity, (victim) => serve(victim).catch(() => victim.socket.end()), own);
console.log(JSON.stringify({ key: identity.key.toString('hex') }));
