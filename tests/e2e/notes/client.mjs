// The JavaScript client of a ledger.  Usage: node client.mjs node|browser|scripted LEDGER_URL
import assert from 'node:assert/strict';
import {execFileSync} from 'node:child_process';
import {once} from 'node:events';
import {readFileSync} from 'node:fs';
import {createServer} from 'node:http';
import {createRequire} from 'node:module';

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

  const {code, event} = await failure(ledger.send(key, [written(0), {type: 'Erased', payload: {topic, number: 1}}], {atomic: true}));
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

  const refused = [connect(url, {genesis: '00'}), ledger.rows('other'), ledger.subscribe({cursor: `1-${'0'.repeat(32)}`}).next()];
  seen.refusals = (await Promise.all(refused.map(failure))).map((error) => error.code);
  seen.showsSecret = JSON.stringify(key).includes(key.seed);
  return seen;
}

const expected = {
  payload: JSON.parse(samples).good, accepted: [], atomic: ['NO_NOTE', 1, null], count: '6', rows: [1, 1100, 1100], stopped: true,
  refusals: ['WRONG_GENESIS', 'NOT_FOUND', 'CURSOR_GONE'], showsSecret: false,
};

async function inNode() {
  assert.deepEqual(await tour(localModule, url, 'a/b %41+&é', samples), expected);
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
  const {connect, Key} = await import(localModule);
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

  await assert.rejects(ledger.page('t', {prefix: 'x'}), {code: 'UNSUPPORTED'});
  await assert.rejects(ledger.subscribe({cursor: '8a', table: 't', prefix: 'x'}).next(), {code: 'UNSUPPORTED'});
  const both = await connect([`${url}/a`, `${url}/b`]), readsGood = async () => assert.equal((await both.row('t', 1)).v, 'good');
  await readsGood();
  await assert.rejects(both.row('t', 1), {code: 'WRONG_GENESIS'});
  assert.equal((await both.send(key, event)).sequence, 4);
  await readsGood();
  await readsGood();
  assert.equal((await both.subscribe({cursor: '4b'}).next()).value.cursor, '5b');
  await readsGood();
}

await {node: inNode, browser: inBrowser, scripted}[mode]();
