// Prints one transaction of transfers that has almost the given size.
// usage: node transfers.mjs GENESIS_HASH SECRET_KEY BYTES
import { Identity, hex, join, sha256, tagged, u16, u32, u64, u8, varint } from './bytes.mjs';

const author = new Identity(hex(process.argv[3]));
const payload = join(sha256(author.key), u8(0), u64(1), u8(0), u8(0), u64(0));
const event = join(u16(0x0801), u8(1), varint(payload.length), payload);
const count = Math.floor((Number(process.argv[4]) - 120) / event.length);
const events = Buffer.concat(Array(count).fill(event));
const head = join(u8(1), author.key, u64(1), u64(0), u16(count), u32(events.length));
process.stdout.write(join(u8(1), head, author.sign(tagged('dsdn/bundle/1', hex(process.argv[2]), head, events)), events));
