// The headline of bench/ledger-sequencer --costs: one client, and one payment a call.
// usage: node ledger_client.mjs CLIENT URL KEY_FILE COUNT PURSES     It prints the seconds until every call has its outcome.
import {readFileSync} from 'node:fs';
import {pathToFileURL} from 'node:url';

const OPEN_CALLS = 40_000; // each waits some seconds for Celestia
const [client, url, keyFile, count, purses] = process.argv.slice(2);
const {Key, connect} = await import(pathToFileURL(client));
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
