// The package's two build steps, which npm runs.  Neither downloads anything.
//   node build.js verifier    before packing: adds the browser's verifier.wasm, if it has been built or installed
//   node build.js addon       after installing: compiles addon.c with the headers of this Node, if DSDN is installed
import {execFileSync} from 'node:child_process';
import {copyFileSync, existsSync, readdirSync} from 'node:fs';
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

function addVerifier() {
  const include = pkgConfig('--variable=includedir'); // PREFIX/include/dsdn
  const folders = ['../../build/release/verifier/dist', ...(include ? [`${include}/../../share/dsdn/verifier`] : [])];
  const built = folders.find((folder) => existsSync(`${folder}/verifier.wasm`));
  if (built) for (const name of readdirSync(built).filter((file) => file.endsWith('.wasm'))) copyFileSync(`${built}/${name}`, `browser/${name}`);
  else console.error('dsdn: verifier.wasm has not been built, so dsdn-verify will not work, and dsdn/browser will need its URL');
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
