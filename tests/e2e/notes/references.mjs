// Sends events for references.py, and prints the answer.  Usage: references.mjs REFERENCE EVENTS WAIT URL...
import fs from 'node:fs';
import {connect, Key} from '../../../sdks/node/ledger.js';

const [reference, events, wait, ...urls] = process.argv.slice(2);
const ledger = await connect(urls, {timeout: Number(process.env.DSDN_PATIENCE ?? 120)});
const key = await Key.fromSeed(fs.readFileSync('app.key', 'utf8'));
const answer = await ledger.send(key, JSON.parse(events), {reference, wait}).catch((error) => error);
const {code = 'OK', repeated = false, sequence = null} = answer;
process.stdout.write(JSON.stringify([code, repeated, sequence]), () => process.exit());
