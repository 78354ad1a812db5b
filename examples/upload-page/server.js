// Serves a page on which a visitor publishes a file. The visitor has no key: the file goes to the S3 gateway with a presigned URL,
// and this server then stores it as a public file and pays for that. A real server would check who the visitor is.
import {execFile} from 'node:child_process';
import {randomUUID} from 'node:crypto';
import {readFile} from 'node:fs/promises';
import {createServer} from 'node:http';
import {promisify} from 'node:util';
import {connect} from 'dsdn';

const verifier = import.meta.resolve('dsdn/browser');
const files = new Map([
  ['/', {type: 'text/html', url: new URL('index.html', import.meta.url)}],
  ['/publish.js', {type: 'text/javascript', url: new URL('publish.js', import.meta.url)}],
  ['/verifier/index.js', {type: 'text/javascript', url: new URL(verifier)}],
  ['/verifier/verifier.wasm', {type: 'application/wasm', url: new URL('verifier.wasm', verifier)}],
]);
const net = await connect();

async function begin() {
  const key = randomUUID();
  const {stdout} = await promisify(execFile)('dsdn', ['s3', 'presign', `inbox/${key}`, '--put', '--expires', '600']);
  return {key, url: stdout.trim()};
}

/** @param {URLSearchParams} query */
async function finish(query) {
  const bytes = await net.get('inbox', query.get('key') ?? '');
  const {id} = await net.upload(query.get('name') ?? '', bytes, {public: true});
  return {id, gateway: process.env.DSDN_GATEWAY_URL};
}

const server = createServer(async (request, response) => {
  try {
    const {pathname, searchParams} = new URL(request.url ?? '/', 'http://localhost');
    const file = files.get(pathname);
    const step = request.method === 'POST' && {'/begin': begin, '/finish': finish}[pathname];
    if (!file && !step) return void response.writeHead(404).end();
    const body = step ? JSON.stringify(await step(searchParams)) : await readFile(file?.url ?? '');
    response.writeHead(200, {'Content-Type': file?.type ?? 'application/json'}).end(body);
  } catch (error) {
    response.writeHead(500, {'Content-Type': 'text/plain'}).end(String(error));
  }
});
server.listen(0, '127.0.0.1', () => {
  console.log(`http://127.0.0.1:${/** @type {import('node:net').AddressInfo} */ (server.address()).port}/`);
});
