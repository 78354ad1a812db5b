// Prints the report of the WebAssembly verifier, like `dsdn-replay --verify --require authorised --json`.  For bench/browser and scripts/determinism.
//
//     node verify_in_node.mjs DIST ARCHIVE [FILE_OF_RULES]
import {readFileSync} from 'node:fs';
import {resolve} from 'node:path';

const [dist, archive, rules] = process.argv.slice(2);
const {load} = await import(resolve(dist, 'index.js'));
const report = await (await load()).verifyLog(readFileSync(archive), {name: archive, require: 'authorised', rules: rules && readFileSync(rules, 'utf8')});
console.log(JSON.stringify({...report, check_again: undefined}));
process.exitCode = report.ok ? 0 : 3;
