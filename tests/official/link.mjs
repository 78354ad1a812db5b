// Random programs end in the same way, with the same output and memory, in V8 and after linking.
// usage: node link.mjs DIRECTORY-WITH-link-compare FIRST-SEED COUNT
// Every fifth program comes from binaryen, if wasm-opt is installed.  The files stay if a run differs.
import { execFileSync, spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

import { aroundTheLinker, fromBinaryen, generator } from "./link_programs.mjs";

const CASES = 8;
const BATCH = 100;
const FEATURES = ["--mvp-features", "--enable-multivalue", "--enable-bulk-memory", "--enable-sign-ext", "--enable-nontrapping-float-to-int"];
const TRAPS = [
  [/unreachable/, "unreachable"],
  [/by zero|unrepresentable/, "arithmetic"],
  [/memory access|data segment/, "memory"],
  [/table index|table access|element segment/, "table"],
  [/null function|signature mismatch/, "call"],
];
const hasBinaryen = !spawnSync("wasm-opt", ["--version"]).error;

function build(seed, file) {
  const draw = generator(seed);
  let text;
  if (hasBinaryen && seed % 5 === 0) {
    writeFileSync(`${file}.seed`, Uint8Array.from({ length: 2000 + draw(20000) }, () => draw(256)));
    const options = { encoding: "utf8", stdio: "pipe", maxBuffer: 1 << 28, env: { ...process.env, BINARYEN_CORES: "1" } };
    // What is not a number has other bits in V8.
    execFileSync("wasm-opt", ["-ttf", `${file}.seed`, "--denan", ...FEATURES, "-g", "-o", file], options);
    text = fromBinaryen(execFileSync("wasm2wat", ["--generate-names", file], options));
  } else {
    text = aroundTheLinker(draw);
  }
  execFileSync("wat2wasm", ["-", "-o", file], { input: text });
}

class Exit {
  constructor(code) {
    this.code = code;
  }
}

// A start function that ends the program leaves no instance, and so no memory to look at: "?".
function inV8(module, pick) {
  const hash = (bytes) => createHash("sha256").update(bytes).digest("hex").slice(0, 16);
  const output = [];
  const integer = (value) => output.push(Buffer.from(BigUint64Array.of(value).buffer));
  const float = (value) => output.push(Buffer.from(Float64Array.of(value).buffer));
  const wasi = {
    "log-i32": (value) => integer(BigInt(value >>> 0)),
    "log-i64": integer,
    "log-f32": float,
    "log-f64": float,
    pick: () => pick,
    proc_exit: (code) => {
      throw new Exit(code);
    },
  };
  let instance;
  let end = "exit-0";
  try {
    instance = new WebAssembly.Instance(module, { wasi_snapshot_preview1: wasi });
    instance.exports._start();
  } catch (error) {
    if (error instanceof Exit) end = `exit-${error.code}`;
    else if (error instanceof RangeError) end = "limit";
    else end = TRAPS.find(([pattern]) => pattern.test(error.message))?.[1] ?? error.message;
  }
  const memory = instance?.exports.memory;
  return [end, hash(Buffer.concat(output)), memory ? hash(new Uint8Array(memory.buffer)) : "?"];
}

function compare(bin, files, ends) {
  const lines = execFileSync(join(bin, "link-compare"), [String(CASES), ...files], { encoding: "utf8" }).split("\n");
  files.forEach((file, index) => {
    const module = new WebAssembly.Module(readFileSync(file));
    for (let pick = 0; pick < CASES; pick++) {
      const linked = lines[index * CASES + pick].split(" ");
      const expected = linked[0] === "limit" ? linked : inV8(module, pick); // the stacks have different sizes
      if (expected.some((part, i) => part !== "?" && part !== linked[i])) {
        throw new Error(`${file}, pick ${pick}: V8 has ${expected.join(" ")}, the linked module ${linked.join(" ")}`);
      }
      const kind = expected[0].replace(/^exit-[1-9].*/, "exit");
      ends.set(kind, (ends.get(kind) ?? 0) + 1);
    }
  });
}

const [bin, first, count] = [process.argv[2], Number(process.argv[3]), Number(process.argv[4])];
const folder = mkdtempSync(join(tmpdir(), "dsdn-link-"));
const ends = new Map();
for (let done = 0; done < count; done += BATCH) {
  const files = Array.from({ length: Math.min(BATCH, count - done) }, (_, i) => join(folder, `${i}.wasm`));
  files.forEach((file, i) => build(first + done + i, file));
  compare(bin, files, ends);
}
rmSync(folder, { recursive: true });
console.log(`${count * CASES} runs agree: ${[...ends].map(([kind, runs]) => `${runs} ${kind}`).join(", ")}`);
for (const kind of ["exit-0", "exit", "memory"]) {
  if (!ends.has(kind)) throw new Error(`no run ended with ${kind}`);
}
