// The headline of bench/ledger-sequencer --costs: one client, and one payment a call.
// usage: node ledger_client.mjs CLIENT URL KEY_FILE COUNT PURSES     It prints the seconds until every call has its outcome.
import {readFileSync} from 'node:fs';
import {pathToFileURL} from 'node:url';

const OPEN_CALLS = 40_000; // each waits some seconds for Celestia
const [client, url, keyFile] = process.argv.slice(2);
const [count, purses] = process.argv.slice(5).map(Number);
const {Key, connect} = await import(pathToFileURL(client).href);
const ledger = await connect(url, {timeout: 300});
const key = await Key.fromSeed(readFileSync(keyFile, 'utf8').trim());

let sent = 0;
async function keepPaying() {
  while (sent < count) {
    const number = sent++;
    await ledger.send(key, {type: 'Paid', payload: {payer: number % purses, payee: (7 * number + 1) % purses, amount: 1}});
  }
}

const begun = performance.now();
await Promise.all(Array.from({length: OPEN_CALLS}, keepPaying));
console.log((performance.now() - begun) / 1000);
