// payer.py in JavaScript.  Usage: node payer.mjs in-order|stored URL...
import {randomInt} from 'node:crypto';
import {appendFileSync, existsSync, readFileSync} from 'node:fs';
import {setTimeout as sleep} from 'node:timers/promises';
import {connect, Key} from '../../../sdks/node/ledger.js';

const NAME = 'javascript', WORKERS = 70;
const [part, ...urls] = process.argv.slice(2);
const ledger = await connect(urls, {timeout: Number(process.env.DSDN_PATIENCE ?? 120)});
const [key, shared] = await Promise.all([NAME, 'shared'].map((name) => Key.fromSeed(readFileSync(`${name}.key`, 'utf8'))));

const written = (topic, number, add) => ({type: 'Written', payload: {topic, number, add}});
const record = (entry) => appendFileSync(`${NAME}.journal`, `${JSON.stringify(entry)}\n`);
const isFinished = (entry) => ['applied', 'rejected'].includes(entry?.answer);

async function inOrder() {
  const send = (first, length) => Array.from({length}, (_, i) => ledger.send(key, written(`order ${NAME}`, first + i, 1)));
  const calls = send(0, 150);
  while (!existsSync('lost')) await sleep(20);
  await Promise.all([...calls, ...send(150, 10)]);
}

async function answerTo(stored) {
  for (;;) {
    try {
      return {answer: 'applied', sequence: (await ledger.submit(stored)).sequence};
    } catch (failure) {
      if (['rejected', 'never'].includes(failure.outcome)) return {answer: failure.outcome};
      console.log(failure.message);
      await sleep(100);
    }
  }
}

async function pay(number, entry) {
  for (let isHeldBack = !entry && number % 50 === 3; !isFinished(entry); isHeldBack = false) {
    if (!entry || entry.answer) {
      const tag = randomInt(2 ** 47);
      const events = [written(NAME, number, tag), ...(number % 7 ? [] : [{type: 'Erased', payload: {topic: 'absent', number: 0}}])];
      const {bytes} = await ledger.prepare(key, events, {atomic: true, ...(isHeldBack && {expiresIn: 1})});
      record(entry = {number, tag, bytes: Buffer.from(bytes).toString('hex')});
    }
    if (isHeldBack) await sleep(2100);
    record(entry = {...entry, ...await answerTo(entry.bytes)});
  }
}

async function sendWithSharedKey() {
  const tag = randomInt(2 ** 47);
  record({tag});
  record({tag, answer: 'applied', sequence: (await ledger.send(shared, written('sent', 0, tag))).sequence});
}

async function stored() {
  const lines = readFileSync(`${NAME}.journal`, 'utf8').split('\n').filter(Boolean).map((line) => JSON.parse(line));
  const entries = new Map(lines.filter((entry) => 'number' in entry).map((entry) => [entry.number, entry]));
  let next = [...entries.keys()].reduce((a, b) => Math.max(a, b), -1) + 1;
  async function work(_, worker) {
    while (!existsSync('enough')) await (worker < 5 ? sendWithSharedKey() : pay(next++));
  }
  await Promise.all([...Array.from(entries, ([number, entry]) => pay(number, entry)), ...Array.from({length: WORKERS}, work)]);
}

await {'in-order': inOrder, stored}[part]();
