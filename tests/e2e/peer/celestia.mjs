// Celestia's headers, commits and row sets (docs/formats/celestia.md).
import assert from 'node:assert/strict';
import { Reader, join, sha256, u64, u8, varint, verifies, zeros } from './bytes.mjs';

const TRUSTING_PERIOD_SECONDS = 7n * 86400n;
const [ABSENT, FOR_BLOCK] = [1, 2];

// Protocol Buffers.  An object maps field numbers to integers, bytes or further objects.
function encode(fields) {
    const encoded = Object.entries(fields).map(([number, value]) => {
        if (!value || value.length === 0) return zeros(0);
        if (typeof value !== 'object') return join(u8(number << 3), varint(value));
        if (value.fixed !== undefined) return value.fixed ? join(u8((number << 3) | 1), u64(value.fixed)) : zeros(0);
        const bytes = Buffer.isBuffer(value) ? value : encode(value);
        return join(u8((number << 3) | 2), varint(bytes.length), bytes);
    });
    return join(...encoded);
}

function decode(bytes = zeros(0)) {
    const fields = {};
    for (const input = new Reader(bytes); input.rest.length; ) {
        const tag = input.u8();
        fields[tag >> 3] = tag & 7 ? input.counted() : input.varint();
    }
    return fields;
}

const leaf = (item) => sha256(u8(0), item);
const inner = (left, right) => sha256(u8(1), left, right);

function merkleRoot(items) {
    if (items.length === 1) return leaf(items[0]);
    const split = 2 ** Math.floor(Math.log2(items.length - 1));
    return inner(merkleRoot(items.slice(0, split)), merkleRoot(items.slice(split)));
}

export function readHeader(bytes) {
    const fields = decode(bytes);
    const [time, last] = [decode(fields[4]), decode(fields[5])];
    const wrapped = (...numbers) => numbers.map((number) => ({ 1: fields[number] }));
    const items = [decode(fields[1]), ...wrapped(2, 3), time, { 1: last[1], 2: decode(last[2]) }, ...wrapped(6, 7, 8, 9, 10, 11, 12, 13, 14)];
    const hash = merkleRoot(items.map(encode));
    return { hash, chain: fields[2], height: fields[3], seconds: time[1], parent: last[1], dataRoot: fields[7], validators: fields[8] };
}

// Reads a step, and checks that more than two thirds of its own validators signed its header.
export function readStep(input) {
    const step = new Reader(input.bytes(input.u32()));
    const header = readHeader(step.bytes(step.u16()));
    const round = step.u32();
    const block = { 1: step.bytes(32), 2: { 1: step.u32(), 2: step.bytes(32) } };
    assert.deepEqual(block[1], header.hash, 'the commit is for another header');
    const validators = Array.from({ length: step.u16() }, () => {
        const [key, power, flag] = [step.bytes(32), step.u64(), step.u8()];
        if (flag !== ABSENT) {
            const time = { 1: step.u64(), 2: step.u32() };
            const vote = encode({ 1: 2, 2: { fixed: header.height }, 3: { fixed: round }, 4: flag === FOR_BLOCK && block, 5: time, 6: header.chain });
            assert(verifies(key, join(varint(vote.length), vote), step.bytes(64)), 'a vote has a false signature');
        }
        return { key, power, signed: flag === FOR_BLOCK };
    });
    const set = merkleRoot(validators.map(({ key, power }) => encode({ 1: { 1: key }, 2: power })));
    assert.deepEqual(set, header.validators, 'the header names other validators');
    const result = { ...header, validators };
    assert(thirdsExceeded(2n, validators, result), 'too few validators signed');
    return result;
}

function thirdsExceeded(thirds, validators, step) {
    const power = (list) => list.reduce((sum, validator) => sum + validator.power, 0n);
    const signers = validators.filter(({ key }) => step.validators.some((other) => other.signed && other.key.equals(key)));
    return 3n * power(signers) > thirds * power(validators);
}

export function checkSkip(trusted, step) {
    const now = BigInt(Math.floor(Date.now() / 1000));
    assert.deepEqual(step.chain, trusted.chain, 'the header is of another chain');
    assert(step.height > trusted.height && step.seconds >= trusted.seconds && step.seconds <= now + 10n, 'the height or time is wrong');
    assert(now - trusted.seconds < TRUSTING_PERIOD_SECONDS, 'the trusted header has expired');
    assert(thirdsExceeded(1n, trusted.validators, step), 'too few of the trusted validators signed');
}

function rowSetRoot(input) {
    const [width, firstRow, count] = [input.u16(), input.u16(), input.u16()];
    let nodes = Array.from({ length: count }, () => leaf(input.bytes(90)));
    for (let size = 2 * width, first = firstRow; size > 1; size /= 2, first >>= 1) {
        if (first % 2) nodes.unshift(input.bytes(32));
        if (nodes.length % 2) nodes.push(input.bytes(32));
        nodes = nodes.flatMap((node, index) => (index % 2 ? [inner(nodes[index - 1], node)] : []));
    }
    return nodes[0];
}

// Returns the header of a proof whose row set lies under that header's data root.  The rows are not read.
export function readProof(bytes) {
    const input = new Reader(bytes);
    assert.equal(input.bytes(8)[0], 1, 'unknown version of a proof');
    const [rowSetLength, , headerLength] = [input.u32(), input.u16(), input.u16()];
    const header = readHeader(input.bytes(headerLength));
    assert.deepEqual(rowSetRoot(new Reader(input.bytes(rowSetLength))), header.dataRoot, 'the row set is of another block');
    return header;
}
