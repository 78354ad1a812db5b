// The SIMD back ends for Ed25519, as Node runs them, against the plain one and against BigInt.  tests/log/test_ed25519_bounds.c proves their bounds.
//
//     node verifier_arithmetic.js FOLDER_WITH_THE_NAMED_MODULES
const assert = require('node:assert/strict');
const {createHash} = require('node:crypto');
const fs = require('node:fs');
const path = require('node:path');

const P = 2n ** 255n - 19n, LIMB = 2n ** 51n - 1n, LIMB_MAX = LIMB + 2n ** 17n, HALF = 2n ** 26n - 1n;
const EDGES = [0n, 1n, HALF, HALF + 1n, LIMB - HALF, LIMB - 18n, LIMB, LIMB + 1n, LIMB_MAX - 1n, LIMB_MAX];
const KEY_BYTES = 3136, COMB_END = 3104; // of struct dsdn_ed25519_key

let drawn = 0;
const random = () => createHash('sha256').update(String(drawn++)).digest();
const numberOf = (digits, bits) => [...digits].reduceRight((sum, digit) => (sum << bits) + digit, 0n);
const reduced = (number) => (number % P + P) % P;

function load(name) {
  const module = new WebAssembly.Module(fs.readFileSync(path.join(process.argv[2], name))), imports = {};
  for (const {module: from, name: field, kind} of WebAssembly.Module.imports(module))
    (imports[from] ??= {})[field] = kind === 'memory' ? new WebAssembly.Memory({initial: 1024, maximum: 1024, shared: true}) : () => assert.fail(field);
  const {memory, malloc, dsdn_ed25519_backends: list, __indirect_function_table: table} = new WebAssembly.Instance(module, imports).exports;
  const room = (malloc(2 ** 16) + 63) & ~63, view = (type, at, count) => new type(memory.buffer, at, count);
  const backEnds = [...view(Uint32Array, room, list(room))].map((at) => {
    const [text, , , makeKeys, products] = view(Uint32Array, at, 5); // struct dsdn_ed25519_backend
    return {name: String.fromCharCode(...view(Uint8Array, text, 16)).split('\0')[0], makeKeys: table.get(makeKeys), products: table.get(products)};
  });
  return {backEnds, room, view};
}

/** Each limb at its greatest or zero, in all ways; then other edges and random limbs. */
function* operands() {
  for (const greatest of [LIMB, LIMB_MAX])
    for (let bits = 0; bits < 2 ** 10; bits++) yield Array.from({length: 10}, (_, i) => (bits >> i & 1 ? greatest : 0n));
  for (let round = 0; round < 3000; round++)
    yield Array.from({length: 10}, random).map((bytes) => EDGES[bytes[8] % 13] ?? bytes.readBigUInt64LE() & LIMB);
}

function products({backEnds, room, view}) {
  for (const limbs of operands()) {
    const a = numberOf(limbs.slice(0, 5), 51n), b = numberOf(limbs.slice(5), 51n);
    const wanted = [a * b, a * a, (a * b - a * a) * (2n * a * a - a * b)].map(reduced);
    for (const backEnd of backEnds) {
      view(BigUint64Array, room, 22).fill(0n).set(limbs);
      backEnd.products(room, room + 40, room + 80);
      assert.deepEqual([0, 1, 2].map((i) => numberOf(view(BigUint64Array, room + 80 + 32 * i, 4), 64n)), wanted, `${backEnd.name}: ${limbs}`);
    }
  }
}

/** Here the lanes differ.  One in sixteen strings of bytes is a key. */
function keys({backEnds, room, view}) {
  const COUNT = 5, pointers = room + COUNT * KEY_BYTES, verdicts = pointers + 4 * COUNT;
  let validCount = 0;
  for (let round = 0; round < 40; round++) {
    const given = Array.from({length: COUNT}, random), places = given.map((_, i) => room + i * KEY_BYTES);
    const [plain, ...others] = backEnds.map(({makeKeys}) => {
      view(Uint8Array, room, verdicts + COUNT - room).fill(0);
      view(Uint32Array, pointers, COUNT).set(places);
      places.forEach((at, i) => view(Uint8Array, at, 32).set(given[i]));
      makeKeys(pointers, COUNT, verdicts);
      return places.map((at, i) => view(Uint8Array, verdicts, COUNT)[i] && Buffer.from(view(Uint8Array, at, COMB_END)).toString('hex'));
    });
    for (const combs of others) assert.deepEqual(combs, plain);
    validCount += plain.filter(Boolean).length;
  }
  assert.ok(validCount >= 5);
}

// A page from the disk has no shared memory, and not every browser has relaxed SIMD.
const page = new WebAssembly.Module(fs.readFileSync(path.join(process.argv[2], 'named.wasm')));
assert.doesNotMatch(Buffer.from(WebAssembly.Module.customSections(page, 'target_features')[0]).toString(), /\+.(atomics|relaxed-simd)/s);

for (const name of ['named.wasm', 'named-threads.wasm']) {
  const module = load(name);
  assert.deepEqual(module.backEnds.slice(0, 2).map((backEnd) => backEnd.name), ['portable', 'simd128']);
  products(module);
  keys(module);
}
