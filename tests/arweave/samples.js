// Transactions and data items made by arweave-js and arbundles.  `node samples.js > vectors.json` writes the vectors of the unit tests.
const crypto = require('node:crypto');
const Arweave = require('arweave');
const merkle = require('arweave/node/lib/merkle');
const {createData, bundleAndSignData} = require('arbundles');
const {ArweaveSigner, HexSolanaSigner} = require('arbundles/src/signing');
const SolanaSigner = require('arbundles/src/signing/chains/SolanaSigner').default;
const EthereumSigner = require('arbundles/src/signing/chains/ethereumSigner').default;
const bs58 = require('bs58');

const CHUNK = 256 * 1024;
const offline = Arweave.init({host: '127.0.0.1', port: 1, protocol: 'http'}); // it is given all that it would ask for
const encode = bytes => Buffer.from(bytes).toString('base64url');
const pattern = size => Buffer.alloc(size).map((_, i) => i % 251);

async function transaction(wallet, data, tags, fields = {}) {
  const tx = await offline.createTransaction({data, reward: '1000', last_tx: '', ...fields}, wallet);
  for (const [name, value] of Object.entries(tags)) tx.addTag(name, value);
  await offline.transactions.sign(tx, wallet);
  return tx;
}

async function bundle(wallet) {
  const {d, x} = crypto.generateKeyPairSync('ed25519').privateKey.export({format: 'jwk'});
  const solana = bs58.encode(Buffer.concat([d, x].map(text => Buffer.from(text, 'base64url'))));
  const rsa = new ArweaveSigner(wallet);
  const tags = [{name: 'Content-Type', value: 'text/plain'}, {name: 'Title', value: 'é'.repeat(40)}];
  const kinds = {
    rsa: [rsa, {tags}],
    anchored: [rsa, {tags, anchor: 'a'.repeat(32), target: encode(pattern(32))}],
    ed25519: [new SolanaSigner(solana), {}],
    solana: [new HexSolanaSigner(solana), {tags}],
    ethereum: [new EthereumSigner(crypto.randomBytes(32).toString('hex')), {tags}],
  };
  const items = {};
  for (const [kind, [signer, options]] of Object.entries(kinds)) {
    items[kind] = createData(`item ${kind}`, signer, options);
    await items[kind].sign(signer);
  }
  return {items, bytes: (await bundleAndSignData(Object.values(items), rsa)).getRaw()};
}

async function vectors() {
  const wallet = await offline.wallets.generate();
  const {items, bytes} = await bundle(wallet);
  const tags = {'Content-Type': 'text/plain', Title: 'two'};
  const fields = {reward: '98765432109876543210987', last_tx: encode(pattern(48))};
  const all = {trees: [], bundle: encode(bytes)};
  for (const size of [1, CHUNK, CHUNK + 1, CHUNK + 32767, CHUNK + 32768, 2 * CHUNK, 4 * CHUNK + 5, 6 * CHUNK + 40000]) {
    const {data_root, proofs} = await merkle.generateTransactionChunks(pattern(size));
    const hash = crypto.createHash('sha256').update(Buffer.concat(proofs.map(p => p.proof)));
    all.trees.push({size, root: encode(data_root), proofs: hash.digest('base64url')});
  }
  for (const format of [1, 2]) all[`format${format}`] = await transaction(wallet, 'hello', tags, {format, ...fields});
  for (const [kind, item] of Object.entries(items)) {
    const {id, signature, target, owner, rawData} = item;
    all[kind] = {id, signature, anchor: '', recipient: target, owner: {key: owner}, data: {size: `${rawData.length}`}, tags: item.tags};
  }
  console.log(`{\n${Object.entries(all).map(([name, value]) => `"${name}": ${JSON.stringify(value)}`).join(',\n')}\n}`);
}

module.exports = {Arweave, merkle, pattern, transaction, bundle};
if (require.main === module) vectors();
