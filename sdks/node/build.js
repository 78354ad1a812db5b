// The package's two build steps, which npm runs.  Neither downloads anything.
//   node build.js verifier    before packing: adds the browser's verifier.wasm from a build of this tree, or from an installation
//   node build.js addon       after installing: compiles addon.c with the headers of this Node, if DSDN is installed
import {execFileSync} from 'node:child_process';
import {copyFileSync, existsSync, readdirSync, statSync} from 'node:fs';
import path from 'node:path';

/** @param {string[]} options @returns {string | undefined} */
function pkgConfig(...options) {
  try {
    return execFileSync('pkg-config', [...options, 'dsdn-sdk'], {encoding: 'utf8', stdio: 'pipe'}).trim();
  } catch {
    return undefined;
  }
}

/** @param {string} message @returns {never} */
function fail(message) {
  console.error(`dsdn: ${message}`);
  process.exit(1);
}

const moduleIn = (/** @type {string} */ folder) => `${folder}/verifier.wasm`;

/** The newest build of this source tree, whatever its preset, comes first. */
function verifierFolder() {
  const built = (existsSync('../../build') ? readdirSync('../../build') : []).map((preset) => `../../build/${preset}/verifier/dist`)
    .filter((folder) => existsSync(moduleIn(folder))).sort((a, b) => statSync(moduleIn(b)).mtimeMs - statSync(moduleIn(a)).mtimeMs);
  const include = pkgConfig('--variable=includedir'), libdir = pkgConfig('--variable=libdir'); // PREFIX/include/dsdn, and BUILD/lib of a build tree
  const found = include ? [`${include}/../../share/dsdn/verifier`, `${libdir}/../verifier/dist`] : [];
  return [...built, ...found].find((folder) => existsSync(moduleIn(folder)));
}

function addVerifier() {
  const folder = verifierFolder();
  if (folder) for (const name of readdirSync(folder).filter((file) => file.endsWith('.wasm'))) copyFileSync(`${folder}/${name}`, `browser/${name}`);
  if (existsSync(moduleIn('browser'))) return;
  const advice = 'In the source tree, run `scripts/packages release` and `scripts/build quick verifier`, and pack again.';
  if (!pkgConfig('--variable=libdir')) fail(`verifier.wasm has not been built, and DSDN is not installed. ${advice}`);
  console.error(`dsdn: this DSDN has no verifier.wasm, so the package has its client, but no working dsdn-verify. ${advice}`);
}

function compileAddon() {
  const libdir = pkgConfig('--variable=libdir');
  if (!libdir) {
    console.error('dsdn: pkg-config does not find dsdn-sdk, so the native client is left out. dsdn-verify, dsdn/browser and dsdn/ledger work without it.');
    return;
  }
  const headers = path.resolve(process.env.npm_config_nodedir ?? `${process.execPath}/../..`, 'include/node');
  if (!existsSync(`${headers}/node_api.h`)) fail(`${headers}/node_api.h is missing. Install the headers of Node (Debian: libnode-dev).`);
  const flags = (pkgConfig('--cflags', '--libs') ?? '').split(/(?<!\\)\s+/).map((flag) => flag.replace(/\\(.)/g, '$1'));
  const [compiler, ...options] = (process.env.CC || 'cc').split(' ');
  options.push('-O2', '-D_GNU_SOURCE', '-shared', '-fPIC', `-I${headers}`, 'addon.c', '-o', 'dsdn.node', ...flags, '-ldl', `-Wl,-rpath,${libdir}`);
  try {
    execFileSync(compiler, options, {stdio: 'inherit'});
  } catch (error) {
    fail(`cannot compile the addon: ${error}`);
  }
}

if (process.argv[2] === 'verifier') addVerifier();
else compileAddon();
