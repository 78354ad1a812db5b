// Bytes, hashes, signatures and the proof of work (docs/formats/peers.md).

/** @param {Uint8Array} bytes */
export const toHex = (bytes) => Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('');
/** @param {string} hex */
export const fromHex = (hex) => Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
/** @param {Uint8Array} bytes */
export const view = (bytes) => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
/** @param {Uint8Array} bytes @param {number} at */
export const u64 = (bytes, at) => Number(view(bytes).getBigUint64(at, true));

/** A node's text, with "?" for everything but printable ASCII. @param {Uint8Array} bytes */
export const toText = (bytes) => Array.from(bytes, (byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : '?')).join('');

/** @param {ArrayLike<number>[]} parts */
export function concat(...parts) {
  const all = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** H(tag, parts). @param {string} tag @param {Uint8Array[]} parts */
export async function hash(tag, ...parts) {
  return new Uint8Array(await crypto.subtle.digest('SHA-256', concat([tag.length], new TextEncoder().encode(tag), ...parts)));
}

/** @param {Uint8Array} key */
export const importKey = (key) => crypto.subtle.importKey('raw', concat(key), 'Ed25519', false, ['verify']);

/** @param {Uint8Array} key @param {Uint8Array} digest @param {Uint8Array} signature */
export async function isSigned(key, digest, signature) {
  const imported = await importKey(key).catch(() => null);
  return imported !== null && crypto.subtle.verify('Ed25519', imported, concat(signature), concat(digest));
}

// ---- proof of work ----

const WORK_BITS = 20;
const WORK_SLICE = 1 << 15; // attempts before the page has its turn

// The constants of SHA-256 (FIPS 180-4) are the first bits after the point of the roots of the first primes.
const primes = [2];
for (let n = 3; primes.length < 64; n++) if (primes.every((prime) => n % prime)) primes.push(n);
const INITIAL = Int32Array.from(primes.slice(0, 8), (prime) => (Math.sqrt(prime) % 1) * 2 ** 32);
const ROUND = Int32Array.from(primes, (prime) => (Math.cbrt(prime) % 1) * 2 ** 32);

/** @param {number} x @param {number} bits */
const rotate = (x, bits) => (x >>> bits) | (x << (32 - bits));

/**
 * The first word of the SHA-256 of the padded block in w[0..15].  A million calls of WebCrypto would take many seconds.
 * @param {Int32Array} w
 */
function firstWord(w) {
  let a = INITIAL[0], b = INITIAL[1], c = INITIAL[2], d = INITIAL[3], e = INITIAL[4], f = INITIAL[5], g = INITIAL[6], h = INITIAL[7];
  for (let i = 0; i < 64; i++) {
    if (i >= 16) {
      const x = w[i - 15], y = w[i - 2];
      w[i] = w[i - 16] + (rotate(x, 7) ^ rotate(x, 18) ^ (x >>> 3)) + w[i - 7] + (rotate(y, 17) ^ rotate(y, 19) ^ (y >>> 10));
    }
    const t1 = (h + (rotate(e, 6) ^ rotate(e, 11) ^ rotate(e, 25)) + ((e & f) ^ (~e & g)) + ROUND[i] + w[i]) | 0;
    const t2 = ((rotate(a, 2) ^ rotate(a, 13) ^ rotate(a, 22)) + ((a & b) ^ (a & c) ^ (b & c))) | 0;
    h = g; g = f; f = e; e = (d + t1) | 0;
    d = c; c = b; b = a; a = (t1 + t2) | 0;
  }
  return (a + INITIAL[0]) | 0;
}

/**
 * Returns the 40 bytes of work in SUBMIT.
 * @param {Uint8Array} id @param {Uint8Array} batchHash @param {AbortSignal} signal
 */
export async function work(id, batchHash, signal) {
  const block = concat(await hash('dsdn/work/1', id, batchHash), crypto.getRandomValues(new Uint8Array(4)), new Uint8Array(28));
  block[40] = 0x80;
  view(block).setUint16(62, 40 * 8);
  const w = Int32Array.from({length: 64}, (_, i) => (i < 16 ? view(block).getInt32(4 * i) : 0));
  while (firstWord(w) >>> (32 - WORK_BITS)) {
    if (++w[9] % WORK_SLICE) continue;
    await new Promise((resolve) => setTimeout(resolve));
    signal.throwIfAborted();
  }
  view(block).setInt32(36, w[9]);
  return concat(batchHash, block.subarray(32, 40));
}
