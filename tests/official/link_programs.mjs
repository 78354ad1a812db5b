// Random WASI programs in the text format, for link.mjs.  They import the functions of tests/wasm/link_probe.wat.

const PAGE = 65536;
const WASI = '"wasi_snapshot_preview1"';
const PICK = `(import ${WASI} "pick" (func $pick (result i32)))`;
const logImports = (name) => ["i32", "i64", "f32", "f64"].map((t) => `(import ${WASI} "log-${t}" (func $${name}-${t} (param ${t})))`).join(" ");

// Returns a function that draws integers below its argument.
export function generator(seed) {
  let state = BigInt(seed);
  return (bound) => {
    state = BigInt.asUintN(64, state * 6364136223846793005n + 1442695040888963407n);
    return Number(state >> 32n) % bound;
  };
}

// A module of `wasm-opt -ttf`, as wasm2wat prints it, becomes a program whose _start calls the export that `pick` selects and
// logs its results.
export function fromBinaryen(text) {
  const names = [...text.matchAll(/\(export "[^"]*" \(func (\S+)\)\)/g)].map(([, name]) => name);
  const lines = text.split("\n");
  const cases = names.map((name, index) => {
    const head = lines.find((line) => line.startsWith(`  (func ${name} `));
    const params = [...head.matchAll(/\(param \S+ (\w+)\)/g)].map(([, type], i) => `(${type}.const ${i + 1})`);
    const results = head.match(/\(result ([^)]*)\)/)?.[1].split(" ") ?? [];
    const logs = results.reverse().map((type) => `(call $result-${type})`);
    return `(if (i32.eq (i32.rem_u (call $pick) (i32.const ${names.length})) (i32.const ${index}))
      (then (call ${name} ${params.join(" ")}) ${logs.join(" ")}))`;
  });
  return text
    .replaceAll('"fuzzing-support"', WASI)
    .replace("(module", () => `(module ${PICK} ${logImports("result")}`)
    .replace(/\)\s*$/, () => `(func (export "_start") ${cases.join("\n")}))`);
}

// A program of what the linker rewrites: addresses at the edges of memory, bulk operations, segments, tables, branches to the
// function's label, and calls that exit.
export function aroundTheLinker(draw) {
  const choose = (list) => list[draw(list.length)];
  const times = (count, make) => Array.from({ length: count }, (_, i) => make(i));
  const i32 = (value) => `(i32.const ${value})`;
  const signatures = [[], ["i32"], ["i64", "f32"], ["f64", "funcref", "i32"]];
  const types = times(3 + draw(6), () => draw(signatures.length));
  const pages = 1 + draw(2);
  const passive = times(4, () => draw(2) === 0);

  const edge = () => choose([pages * PAGE, (pages + 1) * PAGE, 2 ** 31, 2 ** 32, 2 ** 32 - PAGE * choose([1, 2, 3, 4, 5, 6, 7, 64])]);
  const extreme = () => Math.min(edge() + draw(24) - 16, 2 ** 32 - 1);
  const sometimes = () => `(i32.eqz (i32.rem_u (i32.add (call $pick) ${i32(draw(8))}) ${i32(2 + draw(5))}))`;
  const rarely = (usual) => (draw(14) ? i32(usual) : `(select ${i32(extreme())} ${i32(usual)} ${sometimes()})`);
  const address = () => rarely(draw(300));
  const length = () => rarely(draw(3) ? draw(12) : 0);
  const offset = () => `offset=${draw(60) ? draw(200) : extreme()}`;
  const value = (type) => (type === "funcref" ? "(ref.null func)" : `(${type}.const ${1 + draw(1000)})`);
  const values = (f) => signatures[types[f]].map(value).join(" ");
  const consume = (f) => signatures[types[f]].map((type) => (type === "funcref" ? "(drop)" : `(call $log-${type})`)).reverse().join(" ");
  const exit = () => choose([`(call $exit ${i32(draw(5))})`, `(call_indirect $exits (param i32) ${i32(draw(5))} ${i32(draw(2))})`]);

  // Function f calls only later ones, so every program ends.
  function call(f) {
    if (f + 1 === types.length) return "(nop)";
    const g = f + 1 + draw(types.length - f - 1);
    const type = `(type $t${types[g]})`;
    const forms = [
      `(call $f${g})`,
      `(call_indirect $all ${type} ${i32(g)})`,
      `(table.set $one ${i32(0)} (ref.func $f${g})) (call_indirect $one ${type} ${i32(0)})`,
      `(table.copy $one $all ${i32(0)} ${i32(g)} ${i32(1)}) (call_indirect $one ${type} ${i32(0)})`,
      `(table.init $one $spare ${i32(0)} ${i32(g)} ${i32(1)}) (call_indirect $one ${type} ${i32(0)})`,
    ];
    return `${choose(forms)} ${consume(g)}`;
  }

  function statement(f, depth) {
    const drops = "(drop)".repeat(signatures[types[f]].length);
    const segment = draw(passive.length);
    const forms = [
      () => `(${choose(["i64.store", "i64.store8", "i64.store32"])} ${offset()} ${address()} (i64.const -${1 + draw(1e9)}))`,
      () => `(call $log-i64 (${choose(["i64.load", "i64.load8_s", "i64.load16_u"])} ${offset()} ${address()}))`,
      () => `(memory.fill ${address()} ${i32(1 + draw(255))} ${length()})`,
      () => `(memory.copy ${address()} ${address()} ${length()})`,
      () => `(memory.init ${segment} ${address()} ${i32(0)} ${i32(passive[segment] || !draw(10) ? draw(4) : 0)})`,
      () => (draw(4) ? "(call $log-i32 (memory.size))" : `(data.drop ${segment})`),
      () => `(call $log-i32 (memory.grow ${rarely(draw(2))}))`,
      () => `(global.set $g (i32.add (global.get $g) ${i32(draw(9))})) (call $log-i32 (global.get $g))`,
      () => (draw(2) ? `(if ${sometimes()} (then ${exit()}))` : "(call $log-i32 (table.size $all))"),
      () => `${values(f)} (br_if ${depth} ${sometimes()}) ${drops}`,
      () => `(block (type $t${types[f]}) ${values(f)} (br_table 0 ${depth + 1} 0 (i32.rem_u (call $pick) ${i32(4)}))) ${consume(f)}`,
      () => (depth < 3 ? `(${choose(["block", "loop"])} ${statements(f, depth + 1)})` : "(nop)"),
      () => call(f),
      () => `${value("i64")} ${call(f)} (call $log-i64)`, // an operand waits below the call
    ];
    return choose(forms)();
  }
  const statements = (f, depth) => times(1 + draw(depth ? 3 : 8), () => statement(f, depth)).join("\n");

  const bytes = () => times(4 + draw(60), () => `\\${draw(2) ? "00" : (16 + draw(240)).toString(16)}`).join("");
  const all = types.map((_, f) => `$f${f}`).join(" ");
  return `(module
    ${signatures.map((results, i) => `(type $t${i} (func (result ${results.join(" ")})))`).join(" ")}
    ${logImports("log")}
    ${PICK} (import ${WASI} "proc_exit" (func $exit (param i32)))
    (memory (export "memory") ${pages} ${pages + draw(3)})
    (global $g (mut i32) ${i32(draw(100))})
    (table $one 1 1 funcref) (table $all funcref (elem ${all})) (table $exits funcref (elem $exit $log-i32))
    (elem $spare func ${all})
    ${passive.map((is) => `(data ${is ? "" : i32(draw(4) ? draw(100) : pages * PAGE - 64)} "${bytes()}")`).join("\n")}
    ${types.map((type, f) => `(func $f${f} (type $t${type}) ${statements(f, 0)} ${values(f)})`).join("\n")}
    (func $first ${call(0)}) ${draw(4) ? "" : "(start $first)"}
    (func (export "_start") (call $f0) ${consume(0)} ${call(0)} (call $log-i32 (global.get $g))))`;
}
