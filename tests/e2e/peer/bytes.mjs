// Integers, hashes and signatures as docs/formats/wire.md defines them.
import crypto from 'node:crypto';

export const join = (...parts) => Buffer.concat(parts);
export const hex = (text) => Buffer.from(text.replaceAll(' ', ''), 'hex');
export const zeros = (count) => Buffer.alloc(count);

function integer(size, value) {
    const bytes = zeros(8);
    bytes.writeBigUInt64LE(BigInt(value));
    return bytes.subarray(0, size);
}
export const [u8, u16, u32, u64] = [1, 2, 4, 8].map((size) => (value) => integer(size, value));

export function varint(value) {
    const rest = BigInt(value) >> 7n;
    return rest ? join(u8(BigInt(value) | 128n), varint(rest)) : u8(value);
}

export class Reader {
    constructor(bytes) {
        this.rest = bytes;
    }
    bytes(count) {
        if (count > this.rest.length) throw new Error(`${count} bytes are needed, and ${this.rest.length} are left`);
        const taken = this.rest.subarray(0, count);
        this.rest = this.rest.subarray(count);
        return taken;
    }
    u8 = () => this.bytes(1).readUInt8();
    u16 = () => this.bytes(2).readUInt16LE();
    u32 = () => this.bytes(4).readUInt32LE();
    u64 = () => this.bytes(8).readBigUInt64LE();
    varint() {
        const byte = BigInt(this.u8());
        return byte < 128n ? byte : (byte & 127n) | (this.varint() << 7n);
    }
    // A varint count, and that many items of this size.
    counted = (size = 1) => this.bytes(Number(this.varint()) * size);
}

export const sha256 = (...parts) => crypto.createHash('sha256').update(join(...parts)).digest();
export const tagged = (tag, ...parts) => sha256(u8(tag.length), Buffer.from(tag), ...parts);

const keyPrefix = hex('302a 300506032b6570 032100');

export function verifies(key, message, signature) {
    return crypto.verify(null, message, { key: join(keyPrefix, key), format: 'der', type: 'spki' }, signature);
}

// A key pair, and the certificate that docs/formats/peers.md derives from it.
export class Identity {
    constructor(seed = crypto.randomBytes(32)) {
        this.secret = crypto.createPrivateKey({ key: join(hex('302e020100300506032b657004220420'), seed), format: 'der', type: 'pkcs8' });
        this.key = crypto.createPublicKey(this.secret).export({ format: 'der', type: 'spki' }).subarray(-32);
        const algorithm = hex('30 05 06 03 2b 65 70');
        const name = join(hex('30 0f 31 0d 30 0b 06 03 55 04 03 0c 04'), Buffer.from('dsdn'));
        const validity = join(hex('30 20 17 0d'), Buffer.from('700101000000Z'), hex('18 0f'), Buffer.from('99991231235959Z'));
        const signed = join(hex('30 7f a0 03 02 01 02 02 01 01'), algorithm, name, validity, name, keyPrefix, this.key);
        this.certificate = join(hex('30 81 cb'), signed, algorithm, hex('03 41 00'), this.sign(signed));
    }
    sign = (message) => crypto.sign(null, message, this.secret);
}
