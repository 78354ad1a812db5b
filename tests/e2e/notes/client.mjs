// The JavaScript client of a ledger.  Usage: node client.mjs node|browser|scripted|http LEDGER_URL
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {once} from 'node:events';
import {readFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {createRequire} from 'node:module';
import net from 'node:net';

const [mode, url] = process.argv.slice(2);
const samples = readFileSync(new URL('samples.json', import.meta.url), 'utf8');
const localModule = new URL('../../../sdks/node/ledger.js', import.meta.url).href;

/** Runs in Node, and in a page. */
async function tour(module, url, topic, samples) {
  const {connect, Key} = await import(module);
  const {good, bad} = JSON.parse(samples);
  const ledger = await connect(url), other = await connect(url), key = await Key.generate();
  const failure = (promise) => promise.then(() => ({}), (error) => error);
  const written = (number) => ({type: 'Written', payload: {topic, number, add: 1n}});
  const seen = {};

  const {cursor} = await ledger.prove('note', [topic, 0]);
  const {id} = await ledger.send(key, {type: 'Sampled', payload: good});
  for await (const {events} of ledger.subscribe({cursor})) {
    seen.payload = events.find(({transaction}) => transaction === id)?.payload;
    if (seen.payload) break;
  }
  seen.accepted = [];
  for (const [name, value] of bad) {
    const {code, message} = await failure(ledger.sign(key, {type: 'Sampled', payload: {...good, [name]: value}}, {nonce: 1}));
    if (code !== 'INVALID' || !message.includes(name)) seen.accepted.push([name, value]);
  }

  const {code, event} = await failure(ledger.send(key, [written(0), {type: 'Erased', payload: {topic, number: 1}}]));
  seen.atomic = [code, event, await ledger.row('note', [topic, 0])];
  const sameKey = await Key.fromSeed(`${key.seed}\n`);
  await Promise.all([1, 2, 3].flatMap(() => [ledger.send(key, written(0)), other.send(sameKey, written(0))]));
  seen.count = (await ledger.row('note', [topic, 0])).count;

  const stop = new AbortController(), watcher = ledger.watch('note', {signal: stop.signal});
  const own = (rows) => rows.filter((row) => row.topic === topic).length;
  seen.rows = [own((await watcher.next()).value)];
  await ledger.send(key, Array.from({length: 1100}, (_, number) => written(number)));
  seen.rows.push(own((await watcher.next()).value), own(await ledger.rows('note')));
  const waiting = watcher.next();
  stop.abort();
  seen.stopped = (await waiting).done;

  // A browser has six connections for a server.
  const halt = new AbortController();
  const watchers = Array.from({length: 12}, (_, number) => ledger.watch('note', {prefix: [`w${topic}`, number], signal: halt.signal}));
  await Promise.all(watchers.map((each) => each.next()));
  const changed = Promise.all(watchers.map((each) => each.next()));
  await Promise.all(watchers.map((_, number) => ledger.send(key, {type: 'Written', payload: {topic: `w${topic}`, number, add: number}})));
  seen.watched = (await changed).map(({value}) => value.map(({count}) => count)).join();
  halt.abort();

  const stored = await ledger.prepare(key, written(5000));
  seen.stored = [(await ledger.submit(stored)).id === stored.id, (await other.submit(stored.bytes)).id === stored.id];
  seen.stored.push((await failure(ledger.submit(await ledger.sign(key, written(5000), {nonce: 1})))).outcome, (await ledger.row('note', [topic, 5000])).count);

  const refused = [connect(url, {genesis: '00'}), ledger.rows('other'), ledger.subscribe({cursor: `1-${'0'.repeat(32)}`}).next()];
  seen.refusals = (await Promise.all(refused.map(failure))).map((error) => error.code);
  seen.showsSecret = JSON.stringify(key).includes(key.seed);
  return seen;
}

const expected = {
  payload: JSON.parse(samples).good, accepted: [], atomic: ['NO_NOTE', 1, null], count: '6', rows: [1, 1100, 1100], stopped: true,
  watched: '0,1,2,3,4,5,6,7,8,9,10,11', stored: [true, true, 'never', '1'],
  refusals: ['WRONG_GENESIS', 'NOT_FOUND', 'CURSOR_GONE'], showsSecret: false,
};

const {connect, Key} = await import(localModule);
const written = (topic, add = 1) => ({type: 'Written', payload: {topic, number: 0, add}});
const erased = (topic) => ({type: 'Erased', payload: {topic, number: 0}});

const requests = [];

async function listen(serve) {
  const server = net.createServer({noDelay: true}, (socket) => serve(socket.on('error', () => {}).unref()));
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${server.address().port}`;
}

/** A proxy that notes each request. */
function watch(socket) {
  const server = net.connect({host: '127.0.0.1', port: new URL(url).port, noDelay: true}).on('error', () => {}).unref();
  socket.on('close', () => server.destroy()).pipe(server).pipe(socket);
  socket.on('data', (bytes) => {
    const [, path] = /^(?:GET|POST) (\S+) HTTP/.exec(bytes.toString('latin1')) ?? [];
    if (path) requests.push({path, socket});
  });
}

/** The server gives no preconfirmations. */
async function waitsForCelestia(ledger, key) {
  const {state, preconfirmation} = await ledger.send(key, written('patient'), {wait: 'preconfirmed'});
  const reading = await ledger.read('note', ['patient', 0], {state: 'preconfirmed'});
  assert.deepEqual([state, preconfirmation, reading.state, Boolean(reading.row)], ['included', undefined, 'included', true]);
}

async function countsEventsSinglyIfAsked(ledger, key) {
  await assert.rejects(ledger.send(key, [written('singly'), erased('absent')], {atomic: false}), {code: 'NO_NOTE', event: 1});
  assert.equal((await ledger.row('note', ['singly', 0])).count, '1');
}

async function refusesMistakes(ledger, key) {
  const event = written('once'), stored = await ledger.prepare(key, event);
  const mistakes = [
    () => ledger.send(key, event, {atomc: true}), () => ledger.send(key, event, true), () => ledger.send(key, {...event, atomic: true}),
    () => ledger.send(key, event, {atomic: 'false'}), () => ledger.send(key, event, {nonce: 1}), () => ledger.send(key.seed, event),
    () => ledger.sign(key, event, {nonce: 1, valid_until: 1}), () => ledger.prepare(key, event, {validUntil: 1}),
    () => ledger.prepare(key, event, {expiresIn: '60'}), () => ledger.submit(stored, {timeout: 1}), () => ledger.submit(),
    () => ledger.submit({...stored, id: '00'}), () => ledger.submit(stored.bytes.slice(0, -1)), () => ledger.row('note', ['a', 0], {proof: true}),
    () => ledger.send(key, event, {reference: 117}), () => ledger.send(key, event, {reference: null}), () => ledger.submit(stored, {reference: 'a'}),
    () => ledger.send({publicKey: key.publicKey, sign: () => new Uint8Array(63)}, event),
    () => ledger.page('note', {prefx: 'a'}), () => ledger.rows('note', 'a'), () => ledger.subscribe({finall: true}).next(),
  ];
  const json = JSON.parse(JSON.stringify(stored));
  for (const form of [stored, json, `${json.bytes}\n`]) assert.equal((await ledger.submit(form)).id, stored.id);
  await assert.rejects(ledger.submit(stored.bytes.map((byte, i, {length}) => (i === length - 1 ? 7 : byte))), {code: 'BAD_SIGNATURE'}); // and not "never"
  for (const mistake of mistakes) await assert.rejects(mistake, {code: 'INVALID'}, String(mistake));
}

/** The last call undoes the first, and another program has taken the first nonces.  They need two requests. */
async function keepsOrder(ledger, key) {
  await ledger.send(key, written('before'));
  for (let i = 0; i < 2; i++) await (await connect(url)).send(key, written('before'));
  await Promise.all([written('in turn'), ...Array(1100).fill(written('between')), erased('in turn')].map((event) => ledger.send(key, event)));
  assert.equal(await ledger.row('note', ['in turn', 0]), null);
}

async function sharesRequests(ledger, key) {
  requests.length = 0;
  await Promise.all(Array.from({length: 1500}, () => ledger.send(key, written('crowd'))));
  assert.deepEqual(requests.flatMap(({path}) => /\/nonce\/.*count=(\d+)/.exec(path)?.[1] ?? []), ['1024', '476']);
  assert.ok(requests.length <= 10, `${requests.length} requests`);
  assert.equal((await ledger.row('note', ['crowd', 0])).count, '1500');
}

/** Workers with one key never sign with the same nonce. */
async function sharesKey(_, key) {
  let signatures = 0;
  const counted = {publicKey: key.publicKey, sign: (digest) => (signatures++, key.sign(digest))};
  const workers = await Promise.all(Array.from({length: 4}, () => connect(url)));
  const stored = await Promise.all(workers.flatMap((worker) => [1, 2, 3].map(async () => [worker, await worker.prepare(counted, written('shared'))])));
  await Promise.all(stored.map(([worker, transaction]) => worker.submit(transaction)));
  await Promise.all(workers.flatMap((worker) => [1, 2, 3].map(() => worker.send(counted, written('shared')))));
  assert.deepEqual([(await workers[0].row('note', ['shared', 0])).count, signatures], ['24', 24 + workers.length]); // each signs a permit too
}

/** `idle` falls behind, and must neither hold up the others nor lose a message. */
async function sharesStream(ledger, key) {
  const {cursor} = await ledger.page('note', {limit: 1}), topics = ['x', 'y', 'z'];
  const watchers = topics.map((prefix) => ledger.watch('note', {prefix})), idle = ledger.subscribe({cursor});
  const counts = async () => (await Promise.all(watchers.map((each) => each.next()))).map(({value}) => value.map(({count}) => count)).join();
  const nextCount = async () => (await idle.next()).value.changes[0]?.row.count ?? nextCount();
  requests.length = 0;
  assert.equal(await counts(), ',,');
  for (let count = 1; count <= 11; count++) {
    const changed = Promise.all([counts(), count === 1 && nextCount()]);
    if (count === 2) await assert.rejects(ledger.subscribe({table: 'note', index: 'absent'}).next(), {code: 'NOT_FOUND'});
    await ledger.send(key, topics.map((topic, i) => written(topic, i + 1)));
    assert.equal((await changed)[0], [count, 2 * count, 3 * count].join());
    if (count !== 10) continue;
    for (let missed = 2; missed <= 10; missed++) assert.equal(await nextCount(), String(missed));
    await idle.return();
  }
  assert.equal(requests.filter(({path, socket}) => path.includes('/changes') && !socket.destroyed).length, 1);
  await Promise.all(watchers.map((each) => each.return()));
}

async function inNode() {
  assert.deepEqual(await tour(localModule, url, 'a/b %41+&é', samples), expected);
  const ledger = await connect(await listen(watch));
  for (const part of [refusesMistakes, countsEventsSinglyIfAsked, waitsForCelestia, keepsOrder, sharesRequests, sharesKey, sharesStream]) await part(ledger, await Key.generate());
}

/** The page has another origin than the sequencer. */
async function inBrowser() {
  const puppeteer = createRequire(new URL('../../browser/package.json', import.meta.url))('puppeteer-core');
  const site = createServer((request, response) => response.writeHead(200, {'Content-Type': 'text/html'}).end());
  await once(site.listen(0, '127.0.0.1').unref(), 'listening');
  const browser = await puppeteer.launch({
    executablePath: process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim(),
    timeout: 0,
    args: ['--disable-gpu', '--disable-component-update', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--no-proxy-server',
      ...(process.getuid() === 0 ? ['--no-sandbox'] : [])],
  });
  try {
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${site.address().port}`, {timeout: 0});
    await page.evaluate(() => { Date.now = () => 0; }); // so it must be able to read the server's time
    assert.deepEqual(await page.evaluate(tour, `${url}/ledger.js`, url, 'page', samples), expected);
  } finally {
    await browser.close();
  }
}

async function scripted() {
  for (const options of [{genesisHash: '00'}, {genesis: null}, {allowStale: 'false'}]) {
    await assert.rejects(connect(url, options), {code: 'INVALID'});
  }
  const ledger = await connect(url), key = await Key.generate(), watcher = ledger.watch('t'), event = {type: 'E', payload: {}};
  for (const values of [['a2', 'b2'], ['b2'], ['rolled back'], ['gone']]) {
    assert.deepEqual((await watcher.next()).value.map(({v}) => v), values);
  }
  assert.equal((await ledger.send(key, event)).sequence, 7);
  await assert.rejects(ledger.send(key, event), {code: 'AUTHOR_UNKNOWN'});
  await assert.rejects(ledger.send(key, event, {atomic: true}), {code: 'INVALID'});

  const flag = (name, since) => ({name, since, form: 'integer', width: 1, max: 1});
  const sign = (payload) => ledger.sign(key, {type: 'E', payload}, {nonce: 1});
  Object.assign(ledger.schema.events[0], {version: 3, fields: [flag('a'), flag('b', 2), flag('c', 3)]});
  for (const [payload, end] of [[{a: true}, [1, 1, 1]], [{a: 1, b: false}, [2, 2, 1, 0]], [{a: 1, b: 0, c: 1}, [3, 3, 1, 0, 1]]]) {
    assert.deepEqual([...(await sign(payload)).bytes.slice(-end.length)], end); // version, length, fields
  }
  await assert.rejects(sign({a: 1, c: 1}), /E.b is missing/);

  for (const release of ['0.3.0', '0.4.0']) await assert.rejects(connect(`${url}/${release}`), {code: 'UNSUPPORTED', message: /0\.5\.0 or later/});
  const patient = {timeout: 36000}; // so that no slow answer makes a client ask all servers
  const both = await connect([`${url}/a`, `${url}/b`], patient), readsGood = async () => assert.equal((await both.row('t', 1)).v, 'good');
  await readsGood();
  await assert.rejects(both.row('t', 1), {code: 'WRONG_GENESIS'});
  assert.equal((await both.send(key, event)).sequence, 4);
  await readsGood();
  await readsGood();
  assert.equal((await both.subscribe({cursor: '4b'}).next()).value.cursor, '5b');
  await readsGood();

  const current = await connect([`${url}/c`, `${url}/d`], patient), stored = await ledger.sign(key, {type: 'E', payload: {a: 1}}, {nonce: 9});
  assert.equal((await current.send(key, event)).sequence, 2);
  await assert.rejects(current.send(key, event), ({code, outcome, id, transaction}) => code === 'POOL_FULL' && outcome === 'refused' && id === transaction.id);
  await assert.rejects(current.submit(stored), {code: 'POOL_FULL', outcome: 'refused'});
  await assert.rejects(current.submit(stored), {code: 'OUTCOME_UNKNOWN', outcome: 'unknown'});
  assert.equal((await current.submit(stored)).sequence, 2);

  const proxied = await connect(`${url}/e`);
  for (let i = 0; i < 2; i++) assert.equal((await proxied.send(key, event)).sequence, 2);

  assert.equal((await (await connect([`${url}/silent`, `${url}/f`], {timeout: 60})).row('t', 1)).v, 'good');
  assert.equal((await (await connect([`${url}/standby`, `${url}/f`], patient)).send(key, event)).sequence, 2);

  const repeating = await connect(`${url}/g`);
  for (let i = 0; i < 2; i++) assert.equal((await repeating.send(key, event)).sequence, 2);
  assert.equal((await repeating.send(key, event, {reference: 'invoice 1'})).repeated, true);

  await assert.rejects(proxied.sign(key, event, {nonce: 1, reference: 'invoice 1'}), {code: 'UNSUPPORTED'});
  await hashesReferences();
}

async function hashesReferences() {
  const {hashes, refused} = JSON.parse(readFileSync(new URL('../../references.json', import.meta.url), 'utf8'));
  const sign = async (key, reference, genesis = hashes[0].genesis) =>
    (await connect(`${url}/genesis/${genesis}`)).sign(key, {type: 'E', payload: {}}, {nonce: 1, reference});
  for (const {seed, genesis, text, hash} of hashes) {
    const key = await Key.fromSeed(seed), remote = {publicKey: Buffer.from(key.publicKey, 'hex'), sign: async (digest) => (await key.sign(digest)).buffer};
    for (const signer of [key, remote]) assert.equal((await sign(signer, text, genesis)).bytes.slice(-36).toHex(), `3a000120${hash}`, text);
  }
  const key = await Key.generate(), other = await Key.generate(), turns = [key, other];
  for (const text of [...refused, '\ud800', undefined]) await assert.rejects(sign(key, text), {code: 'INVALID'}, text);
  await assert.rejects(sign({publicKey: key.publicKey, sign: (digest) => turns.shift().sign(digest)}, 'a'), {code: 'INVALID', message: /different ways/});
  await assert.rejects(sign({publicKey: key.publicKey, sign: (digest) => other.sign(digest)}, 'a'), {code: 'INVALID', message: /not a plain/});
}

/** Every form in which a proxy may pass an answer on.  Each comes a byte at a time. */
async function http() {
  const genesis = '00'.repeat(32), row = {v: 'é€'}, body = Buffer.from(JSON.stringify({genesis, events: [], row})).toString('latin1');
  const head = `content-TYPE:application/json\r\nx-dsdn-state: ${JSON.stringify({api: 2, genesis})}\r\n`;
  const whole = `HTTP/1.1 200 OK\r\n${head}Content-Length: ${body.length}\r\n\r\n${body}`;
  const chunks = `${[...body].map((byte) => `1;a=b\r\n${byte}\r\n`).join('')}0\r\nTrailer: x\r\n\r\n`;
  const forms = { // the response, and whether the server then closes the connection
    whole: [whole], chunked: [`HTTP/1.1 200 OK\r\n${head}Transfer-Encoding: chunked\r\n\r\n${chunks}`], hinted: [`HTTP/1.1 103 Early\r\n\r\n${whole}`],
    open: [`HTTP/1.0 200\r\n${head}\r\n${body}`, true], moved: ['HTTP/1.1 307 Moved\r\nLocation: /row/whole\r\nContent-Length: 0\r\n\r\n'],
    short: [whole.slice(0, -1), true], garbled: ['SSH-2.0\r\n'], negative: [whole.replace('Length: ', 'Length: -')],
  };
  const sockets = [];
  const address = await listen((socket) => sockets.push(socket.on('data', async (request) => {
    const name = /^GET \/row\/(\w+)/.exec(request)?.[1], [response, closes] = forms[name] ?? forms.whole;
    if (name === 'expired' && socket.bytesWritten) return socket.end();
    for (const byte of response) await new Promise((resolve) => socket.write(byte, 'latin1', () => setImmediate(resolve)));
    if (closes) socket.end();
  })));
  const ledger = await connect(address);
  for (const name of ['whole', 'chunked', 'hinted', 'whole']) assert.deepEqual(await ledger.row(name, 1), row, name);
  assert.equal(sockets.length, 1);
  for (const name of ['expired', 'open', 'moved']) assert.deepEqual(await ledger.row(name, 1), row, name);
  const hasty = await connect(address, {timeout: 2}).catch(() => ledger);
  await Promise.all(['short', 'garbled', 'negative'].map((name) => assert.rejects(hasty.row(name, 1), {code: 'UNAVAILABLE'}, name)));
  for (const wrong of ['http://', `http://user:secret@${address.slice(7)}`]) await assert.rejects(connect(wrong), {code: 'INVALID'});
}

await {node: inNode, browser: inBrowser, scripted, http}[mode]();
