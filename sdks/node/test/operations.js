// Every operation against a real network.  tests/e2e/test_sdks.sh runs it in a folder that has count.wasm and site/.
import assert from 'node:assert/strict';
import {readFileSync, writeFileSync} from 'node:fs';
import {connect, DsdnError} from 'dsdn';

const code = (code) => (error) => error instanceof DsdnError && error.code === code;
const binary = Buffer.from([0, 255, 1, 254]);

await assert.rejects(connect({hoem: 'x'}), code('USAGE'));
const net = await connect({gasPrice: undefined});
assert.match(net.publicKey, /^[0-9a-f]{64}$/);
assert.ok((await net.balance()) > 0n);
const gift = {type: 'Transfer', payload: {to: '1'.repeat(64), amount: {asset: 0, units: 1n}, max_fee: {asset: 0, units: 10n ** 8n}}};
assert.equal((await net.send(gift)).outcome, 'applied');
await assert.rejects(net.send([gift], {soft: true}), (error) => /not joined/.test(error.cause));

await net.put('box', 'empty', '', {flush: false});
await net.put('box', 'view', new DataView(binary.buffer, binary.byteOffset + 1, 2), {flush: false});
await net.putFile('box', 'folder/module', 'count.wasm', {flush: false});
assert.equal(await net.flush(), 0);
assert.deepEqual(await Promise.all([net.get('box', 'empty'), net.get('box', 'view')]), [Buffer.alloc(0), binary.subarray(1, 3)]);
assert.equal(`${await net.get('box', 'folder/module', {offset: 1, length: 3})}`, 'asm');
assert.equal((await net.getFile('box', 'view', 'view')).size, 2);
const entries = await net.list({bucket: 'box', recursive: true});
assert.deepEqual(entries.map(({key}) => key).sort(), ['empty', 'folder/module', 'view']);
assert.equal(typeof entries[0].timeMs, 'number');
assert.equal((await net.sync('dsdn://box', 'copy', {dryRun: true})).copied, 3);
assert.equal(await net.remove('box', 'empty', {flush: false}), 1);

await net.setVersioning('box', 'on');
await net.put('box', 'view', 'new', {flush: false});
const [newest, oldest] = await net.versions('box', {prefix: 'view'});
assert.deepEqual([newest.latest, oldest.latest, oldest.versionId], [true, false, 'null']);
assert.deepEqual(await net.get('box', 'view', {versionId: 'null'}), binary.subarray(1, 3));
assert.equal(await net.remove('box', 'view', {versionId: newest.versionId, flush: false}), 1);
const [gone] = await net.versions('box', {deleted: true});
assert.equal((await net.restore('box', `commit:${gone.generation}`, {dryRun: true})).restored, 1);
assert.equal((await net.undelete('box', gone.key)).restored, 1);

const file = await net.uploadFile('view', {public: true});
assert.equal((await net.downloadFile(file.id, 'view', {replace: true})).public, true);
assert.deepEqual(readFileSync('view'), binary.subarray(1, 3));
assert.ok((await net.fileStatus('view')).copiesWanted > 0);
assert.equal(await net.delete('view'), 1);

const workload = net.workload((await net.run('count.wasm', {audience: 'public', env: {LANG: 'C'}, maxFee: 10n ** 10n, steps: 1e6})).id);
await assert.rejects(workload.wait(), (error) => error.code === 'INCOMPLETE' && `${error.log}`.startsWith('usage'));
assert.equal((await workload.wait({check: false})).exitCode, 2);
assert.equal((await workload.status()).state, 'failed');
await assert.rejects(net.run('count.wasm'), {code: 'USAGE'});
await assert.rejects(net.run('count.wasm', {audience: 'public', on: ['any']}), {code: 'USAGE'});
const local = await net.run('count.wasm', {audience: 'local', args: ['a'], input: 'a b'});
assert.equal(`${(await local.wait()).output}`, '1 of 2 words are "a"\n');

process.env.GREETING = 'hello'; // build tools get the current environment
writeFileSync('site/package.json', JSON.stringify({scripts: {build: 'mkdir dist && echo $GREETING >dist/index.html'}}));
assert.equal((await net.deploy('site', {name: 'page'})).intent.type, 'static');
assert.equal(`${await net.get('page', 'index.html')}`, 'hello\n');
assert.equal((await net.deployment('page')).name, 'page');
assert.equal((await net.status()).deployments[0].name, 'page');

await assert.rejects(net.upload('x', 7), TypeError);
await assert.rejects(net.balance({signal: AbortSignal.abort()}), {name: 'AbortError'});
await assert.rejects(net.upload('x', binary, {onProgress: () => assert.fail('thrown')}), /thrown/);
const interrupted = assert.rejects(net.upload('y', binary), code('INTERRUPTED'));
await Promise.all([net[Symbol.asyncDispose](), net.close(), interrupted]);
await assert.rejects(net.balance(), /closed/);
