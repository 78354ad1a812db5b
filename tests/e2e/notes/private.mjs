// The JavaScript side of test_ledger_private_clients.sh.  Usage: private.mjs gate URL | private.mjs real SEQUENCER_URL AUDITOR_URL | private.mjs holder
import assert from 'node:assert/strict';
import {hash} from 'node:crypto';
import {once} from 'node:events';
import {readFileSync, writeFileSync} from 'node:fs';
import {get} from 'node:http';
import {json} from 'node:stream/consumers';
import {mock} from 'node:test';
import {setTimeout as sleep} from 'node:timers/promises';
import {inspect} from 'node:util';
import {Key, checkRow, checkRows, conceal, connect, reveal, sign} from '../../../sdks/node/ledger.js';

const [part, url, auditorUrl] = process.argv.slice(2), timeout = Number(process.env.DSDN_PATIENCE ?? 120);
const load = (name) => JSON.parse(readFileSync(name, 'utf8'));
const auditor = await Key.fromSeed(readFileSync('auditor.key', 'utf8')), key = await Key.generate();
const zero = {genesis: '00'.repeat(32), vouchedBy: auditor.publicKey};

async function fails(code, promise) {
  const error = await promise.then(() => assert.fail(`no ${code}`), (failure) => failure);
  assert.equal(error.code, code, error.stack);
  assert.doesNotMatch(inspect(error, {showHidden: true, depth: 9}), /0123456789/);
  return error;
}

async function concealsValues() {
  for (const {salt, text, bytes, hash: expected} of load(new URL('../../concealed.json', import.meta.url))) {
    const value = text ?? Uint8Array.fromHex(bytes);
    assert.equal(await reveal(expected.toUpperCase(), {salt, value}), value);
    for (const wrong of [{salt, value: 'other'}, {salt: '01'.repeat(32), value}]) await fails('BAD_OPENING', reveal(expected, wrong));
  }
  const [first, second] = [await conceal('Ann'), await conceal('Ann')];
  assert.notEqual(first.hash, second.hash);
  assert.equal(await reveal(first.hash, JSON.parse(JSON.stringify(first.opening))), 'Ann');
  await fails('INVALID', reveal(first.hash, {salt: `${first.opening.salt}41`, value: 'nn'}));
  await fails('INVALID', reveal(first.hash, null));
  for (const value of [undefined, 7, {name: 'Ann'}, '\ud800']) await fails('INVALID', conceal(value));
}

async function signed(page, signer = auditor) {
  const row = {v: '\ufffd'}, body = JSON.stringify({...zero, cursor: '3a', next: 3, as_of_ms: 1e12, row, rows: [{row}], more: false, ...page});
  const signature = (await signer.sign(hash('sha256', `\x0ddsdn/answer/1${body}`, 'buffer'))).toHex();
  return {format: 'dsdn-answer-1', key: signer.publicKey, signature, body};
}

async function checksEvidence() {
  const clock = mock.method(Date, 'now');
  for (const each of load(new URL('answers.json', import.meta.url))) {
    const evidence = await Promise.all(each.pages.map((page) => signed(page))), trust = {...zero, maxAge: each.max_age};
    clock.mock.mockImplementation(() => 1e12 + 1000 * (each.age ?? 0));
    const result = each.selection ? checkRows(evidence, 't', each.selection, trust) : checkRow(evidence[0], 't', each.key, trust);
    assert.equal(await result.then(({row, rows = [row]}) => rows.length === evidence.length && 'OK', ({code}) => code), each.gives, JSON.stringify(each));
  }
  clock.mock.restore();
  const page = {question: '/row/t?key=7'}, good = await signed(page), forged = await signed(page, key), kept = {...zero, maxAge: Infinity};
  assert.deepEqual(await checkRow(good, 't', 7, kept), {row: {v: '\ufffd'}, cursor: '3a', next: 3, as_of_ms: 1e12, evidence: good});
  const altered = ['x', '\ud800'].map((text) => ({...good, body: good.body.replace('\ufffd', text)}));
  for (const bad of [...altered, forged, {...forged, key: good.key}, {...good, format: 'dsdn-answer-2'}, {...good, signature: ''}, null, [good]]) {
    await fails('BAD_ANSWER', checkRow(bad, 't', 7, kept));
  }
  for (const wrong of [{genesis: undefined}, {vouchedBy: undefined}, {maxAge: NaN}, {maxAge: '9'}, {max_age: 9}]) {
    await fails('INVALID', checkRow(good, 't', 7, {...kept, ...wrong}));
  }
}

async function keepsToken() {
  const token = 'right-0123456789', event = {type: 'E', payload: {}}, options = {token: `\ufeff# ours\r\n${token}\r\nsecond\n`, timeout: 36000};
  const seen = async () => json((await once(get(`${url}/seen`), 'response'))[0]);
  assert.match((await fails('UNAUTHORIZED', connect(`${url}/locked`, {timeout: 36000}))).message, /needs a token/);
  await fails('UNAUTHORIZED', connect([`${url}/locked`, `${url}/503`], {...options, token: 'wrong-0123456789'}));
  await fails('REFUSED', connect(`${url}/403`, options));
  for (const wrong of ['', null, `${token} x`, `${token}\u00e9`]) await fails('INVALID', connect(url, {token: wrong}));
  assert.match((await fails('UNSUPPORTED', connect(`${url}/moved`, options))).message, /redirects/);

  const ledger = await connect(`${url}/revoking-js`, options);
  assert.doesNotMatch(inspect(ledger, {showHidden: true, depth: 9}), /0123456789/);
  const doubt = await fails('UNAUTHORIZED', ledger.send(key, event));
  assert.deepEqual([doubt.outcome, doubt.transaction.id], ['unknown', doubt.id]);
  const [unsent, stored] = [await fails('UNAUTHORIZED', ledger.send(key, event)), await fails('UNAUTHORIZED', ledger.submit(doubt.transaction))];
  assert.deepEqual([unsent.outcome, unsent.transaction, stored.outcome, stored.id], [undefined, undefined, 'unknown', doubt.id]);
  for (const call of [() => ledger.row('t', 1), () => ledger.subscribe({cursor: '3a'}).next(), () => ledger.prepare(key, event)]) await fails('UNAUTHORIZED', call());
  await connect([`${url}/revoking-js`, `${url}/locked`], options);

  const remote = `${url.replace('127.0.0.1', '0.0.0.0')}/locked`; // the same server, by a name that is not known to be local
  await fails('INVALID', connect([url, remote], options));
  assert.deepEqual((await seen()).filter((request) => request.path.startsWith('/elsewhere') || (request.token && request.is_proxied)), []);
  await connect(remote, {...options, allowPlainHttp: true});
  assert.ok((await seen()).some((request) => request.token && request.is_proxied));
}

async function checksReads() {
  const client = (...names) => connect(names.map((name) => `${url}/${name}-js`), {...zero, timeout: 36000});
  const honest = await client('honest'), first = await honest.page('t'), replay = await client('replay');
  assert.deepEqual([await honest.row('t', 1), (await honest.page('t', {after: first.after})).after], [{v: 'é'}, null]);
  assert.deepEqual((await checkRows((await honest.list('t', {prefix: 'a b'})).evidence, 't', {prefix: 'a b'}, zero)).rows, [{v: 0}, {v: 1}]);
  for (const name of ['schema', 'send', 'submit', 'confirm', 'watch', 'subscribe']) assert.equal(honest[name], undefined);
  for (const call of ['row', 'read']) await fails('INVALID', honest[call]('t', 1, {state: 'preconfirmed'}));
  for (const call of ['page', 'rows']) await fails('INVALID', honest[call]('t', {state: 'preconfirmed'}));

  for (const call of ['row', 'read', 'page', 'rows', 'list']) await fails('BAD_ANSWER', (await client('unsigned'))[call]('t', call.match(/^r(ow|ead)$/) ? 1 : {}));
  await fails('OLD_ANSWER', (await client('old')).row('t', 1));
  await replay.row('t', 1);
  await fails('BAD_ANSWER', replay.row('t', 1));
  assert.deepEqual(await (await client('unsigned', 'old', 'honest')).row('t', 1), {v: 'é'});

  assert.deepEqual(await (await client('moving')).rows('t'), [{v: 2}, {v: 3}]);
  const restless = await client('restless');
  await fails('CURSOR_GONE', restless.page('t', {after: (await restless.page('t')).after}));
  await fails('UNAVAILABLE', (await connect(`${url}/restless-js`, {...zero, timeout: 0.5})).rows('t'));
  for (const wrong of [{vouchedBy: zero.vouchedBy}, {...zero, vouchedBy: undefined}, {maxAge: 9}, {...zero, allowStale: true}]) await fails('INVALID', connect(url, wrong));
}

async function gate() {
  for (const check of [concealsValues, checksEvidence, keepsToken, checksReads]) await check();
}

async function real() {
  const token = readFileSync('api.token', 'utf8'), topic = "js /%+&'é";
  const written = (number) => ({type: 'Written', payload: {topic, number, add: 5}}), erased = (number) => ({type: 'Erased', payload: {topic, number}});
  const rowsOf = ({changes}) => changes.map(({row}) => row), note = (number, count) => ({topic, number, count});
  for (const address of [url, auditorUrl]) await fails('UNAUTHORIZED', connect(address, {token: 'wrong-0123456789', timeout}));
  const ledger = await connect(url, {token, timeout}), watcher = ledger.watch('note', {prefix: topic});
  assert.deepEqual((await watcher.next()).value, []);

  const first = await ledger.send(key, written(0), {reference: 'first'});
  assert.deepEqual([first.changes[0].table, rowsOf(first), (await watcher.next()).value], ['note', [note(0, '5')], [note(0, '5')]]);
  await watcher.return();
  const offline = await sign(ledger.schema, key, written(0), {nonce: await ledger.nextNonce(key.publicKey)});
  assert.deepEqual(rowsOf(await ledger.submit(offline)), [note(0, '10')]);
  assert.deepEqual((await ledger.send(key, written(0), {reference: 'first'})).changes, first.changes);
  assert.deepEqual(rowsOf(await fails('NO_NOTE', ledger.send(key, [erased(0), erased(0)]))), []);
  assert.deepEqual(rowsOf(await fails('NO_NOTE', ledger.send(key, [erased(0), erased(0)], {atomic: false}))), [null]);
  const many = await ledger.send(key, Array.from({length: 1001}, (_, number) => written(number)));
  assert.deepEqual([first.changesTruncated, many.changesTruncated], [undefined, true]);

  const trust = {genesis: ledger.schema.genesis, vouchedBy: auditor.publicKey}, vouched = await connect(auditorUrl, {...trust, token, timeout});
  while (!await vouched.row('note', [topic, 1000])) await sleep(50);
  const [one, absent, all] = [await vouched.read('note', [topic, 7]), await vouched.read('note', [topic, 1001]), await vouched.list('note', {prefix: topic})];
  assert.deepEqual([one.row, absent.row, all.rows, all.evidence.length], [note(7, '5'), null, await ledger.rows('note', {prefix: topic}), 2]);
  await fails('BAD_ANSWER', (await connect(url, {...trust, token, timeout})).row('note', [topic, 7]));
  await fails('NOT_FOUND', vouched.row('other', 7));
  writeFileSync('javascript.json', JSON.stringify({genesis: trust.genesis, topic, one: one.evidence, all: all.evidence}));
}

/** It has what Python's back end has passed on. */
async function holder() {
  const {genesis, topic, one, all} = load('python.json'), trust = {genesis, vouchedBy: auditor.publicKey, maxAge: Infinity};
  assert.equal((await checkRow(one, 'note', [topic, 7], trust)).row.count, '5');
  assert.equal((await checkRows(all, 'note', {prefix: topic}, trust)).rows.length, 1001);
  await fails('BAD_ANSWER', checkRow(one, 'note', [topic, 8], trust));
}

await {gate, real, holder}[part]();
