// Preconfirmations in the JavaScript client.  Usage: node preconfirmed.mjs lies|kept|lapsed URL
import assert from 'node:assert/strict';
import {once} from 'node:events';
import {existsSync, readFileSync} from 'node:fs';
import net from 'node:net';
import {setTimeout as sleep} from 'node:timers/promises';
import {Key, connect} from '../../../sdks/node/ledger.js';

const [part, url] = process.argv.slice(2);
const timeout = Number(process.env.DSDN_PATIENCE ?? 120), key = await Key.generate();
const early = {wait: 'preconfirmed'}, ahead = {state: 'preconfirmed'}, note = [`js ${part}`, 0];
const written = (add = 1) => ({type: 'Written', payload: {topic: note[0], number: 0, add}});
const absent = {type: 'Erased', payload: {topic: 'absent', number: 0}};
const failure = (promise) => promise.then((sent) => assert.fail(`it gave ${JSON.stringify(sent)}`), (error) => error);

async function lies() {
  const send = async (lie, reference) => {
    const ledger = await connect(`${url}/${lie}`, {timeout});
    return {ledger, ...await ledger.send(key, {type: 'E', payload: {}}, {...reference && {reference}, ...early})};
  };
  for (const lie of ['ledger', 'transaction', 'events', 'stranger', 'epoch', 'signature', 'member', 'unreferenced']) {
    const {code, outcome, preconfirmation, transaction} = await failure(send(lie));
    assert.deepEqual([code, outcome, preconfirmation, transaction.id.length], ['BAD_PRECONFIRMATION', 'unknown', undefined, 64], lie);
  }
  for (const lie of ['replaced', 'version']) assert.equal((await send(lie)).state, 'included', lie);
  await assert.rejects(send('rejected'), {code: 'CONFLICT', outcome: 'rejected', state: 'preconfirmed'}); // although the line says otherwise

  const repetition = await send('repeated', 'invoice 1');
  assert.deepEqual([repetition.state, repetition.repeated, repetition.id], ['preconfirmed', true, repetition.transaction.id]);
  await assert.rejects(send('other-events', 'invoice 1'), {code: 'BAD_PRECONFIRMATION'});

  const verdicts = {moved: 'NOT_KEPT', postponed: 'NOT_KEPT', late: 'NOT_KEPT', misreported: 'NOT_KEPT', undated: 'OUTCOME_UNKNOWN', missing: 'OUTCOME_UNKNOWN'};
  for (const [lie, code] of Object.entries(verdicts)) {
    const {preconfirmation} = await send(lie);
    await assert.rejects((await connect(`${url}/${lie}`)).confirm(preconfirmation), {code}, lie);
  }
  const {ledger, preconfirmation} = await send('none');
  assert.equal((await ledger.confirm(preconfirmation)).state, 'included');
  assert.deepEqual(await ledger.read('t', 1, ahead), {row: {has_it: true}, state: 'preconfirmed', cursor: '7a', next: 7});

  const lost = await send('never-js'), verdict = failure(lost.ledger.confirm(lost.preconfirmation)), outcome = failure(lost.ledger.submit(lost.transaction));
  await lost.ledger.row('t', 1);
  assert.deepEqual([(await verdict).code, (await outcome).code, await lost.ledger.row('t', 1)], ['NOT_KEPT', 'NEVER', {posted: [lost.id]}]);

  const {valid, invalid} = JSON.parse(readFileSync(new URL('../../log/preconfirmation_vectors.json', import.meta.url), 'utf8'));
  const confirm = async (number, vector) => (await connect(`${url}/vector/${number}`)).confirm(vector.preconfirmation);
  for (const [number, vector] of valid.entries()) {
    if (vector.rejected_events) await assert.rejects(confirm(number, vector), {outcome: 'rejected', event: vector.event});
    else assert.equal((await confirm(number, vector)).sequence, vector.preconfirmation.sequence);
  }
  for (const vector of [...invalid, {}]) await assert.rejects(confirm(0, vector), {code: 'BAD_PRECONFIRMATION'}, vector.name);
}

/** A proxy holds back three requests, and passes them on in reverse.  The client must have made all, and their order must hold. */
async function overlaps() {
  const held = [];
  const proxy = net.createServer((socket) => {
    const server = net.connect(new URL(url).port, '127.0.0.1').on('error', () => {}).unref();
    server.pipe(socket.on('error', () => {}).unref());
    socket.on('data', (bytes) => (held.length < 3 && bytes.includes('&join=') ? held.push(() => server.write(bytes)) : server.write(bytes)));
  });
  await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
  const ledger = await connect(`http://127.0.0.1:${proxy.address().port}`, {timeout}), own = await Key.generate();
  const send = () => ledger.send(own, {type: 'Written', payload: {topic: 'js overlap', number: 0, add: 1}}, early), calls = [await send()];
  while (held.length < 3) {
    if (calls.length === held.length + 1) calls.push(send());
    await sleep(5);
  }
  for (const pass of held.toReversed()) await sleep(20, pass());
  const places = (await Promise.all(calls)).map(({preconfirmation: {sequence, bundle}}) => 1e6 * sequence + bundle);
  assert.deepEqual(places, places.toSorted((a, b) => a - b));
}

/** Celestia takes no batch until this has printed "promised". */
async function kept() {
  await overlaps();
  const ledger = await connect(url, {timeout}), other = await connect(url, {timeout});
  const patient = ledger.send(key, written());
  const sent = await ledger.send(key, written(10), early);
  assert.deepEqual([sent.state, sent.preconfirmation.transaction, sent.transaction.id], ['preconfirmed', sent.id, sent.id]);
  assert.deepEqual(sent.changes.map(({row}) => row.count), ['11']);
  assert.ok(Buffer.from(sent.transaction.bytes).readBigUInt64LE(42) > Date.now() + 23 * 3600000, 'it outlives its promise');

  const stored = await ledger.prepare(key, written(100)), submitted = ledger.submit(stored);
  await ledger.send(key, written(1000), early); // so the stored one waits at the server already
  for (const client of [ledger, ledger, other]) assert.equal((await client.submit(stored, early)).preconfirmation.transaction, stored.id);
  const rejected = await failure(other.send(key, [written(), absent], {atomic: true, ...early}));
  assert.deepEqual([rejected.code, rejected.event, rejected.outcome, rejected.state, rejected.changes], ['NO_NOTE', 1, 'rejected', 'preconfirmed', []]);

  const reading = await ledger.read('note', note, ahead), page = await ledger.page('note', {prefix: note[0], ...ahead});
  assert.deepEqual([reading.row.count, reading.state, page.rows, page.state], ['1111', 'preconfirmed', [reading.row], 'preconfirmed']);
  assert.deepEqual([await ledger.row('note', note), (await ledger.read('note', note)).state], [null, 'included']);
  const mistakes = [() => ledger.send(key, written(), {wait: 'preconfirm'}), () => ledger.submit(stored, {wait: true}), () => ledger.row('note', note, early),
    () => ledger.page('note', {state: 'final'}), () => ledger.rows('note', ahead), () => ledger.prove('note', note, ahead)];
  for (const mistake of mistakes) await assert.rejects(mistake, {code: 'INVALID'}, String(mistake));

  const copy = JSON.parse(JSON.stringify(sent.preconfirmation));
  const answers = Promise.all([ledger.confirm(copy), other.confirm(copy), ledger.submit(sent.transaction)]);
  console.log('promised');
  for (const answer of await answers) assert.deepEqual(answer, {id: sent.id, sequence: sent.sequence, state: 'included', changes: sent.changes});
  await assert.rejects(other.confirm(rejected.preconfirmation), {code: 'NO_NOTE', event: 1, outcome: 'rejected', state: 'included'});
  for (const answer of await Promise.all([patient, submitted, ledger.submit(stored, early)])) assert.equal(answer.state, 'included');
  assert.equal((await ledger.row('note', note)).count, '1111');
}

/** The sequencer loses its disk.  A later call would make most of these nonces stale, if it got there first. */
async function lapsed() {
  const ledger = await connect(url, {timeout});
  const promised = await Promise.all(Array.from({length: 100}, () => ledger.send(key, written(), early)));
  assert.ok(promised.every(({state}) => state === 'preconfirmed'));
  console.log('promised');
  while (!existsSync('lost')) await sleep(20);
  await ledger.send(key, written(1000));
  assert.equal((await ledger.row('note', note)).count, '1100');
  for (const {id, preconfirmation, transaction} of [promised[0], promised[99]]) {
    await assert.rejects(ledger.confirm(preconfirmation), {code: 'NOT_KEPT', id});
    assert.equal((await ledger.submit(transaction)).id, id);
  }
}

await {lies, kept, lapsed}[part]();
