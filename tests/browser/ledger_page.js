// Uses the web client of the template ledger-rust in Chromium, and asks its back end for more than a holder may see.  With DIST, it then
// checks the ledger in a capsule and in the verifier's page.  The current directory has the project, the sequencer's `data`, and the tokens of its dsdn-devnet.
//
//     node ledger_page.js PAGE_URL DEVNET_URL [DIST]
'use strict';
const assert = require('node:assert/strict');
const {readFileSync} = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const {execFileSync} = require('node:child_process');
const {once} = require('node:events');
const puppeteer = require('puppeteer-core');

const patience = 1000 * (process.env.DSDN_PATIENCE ?? 120);
const [site, devnetUrl, verifierFolder] = process.argv.slice(2);
const open = (page, ...parts) => page.goto(`file://${path.resolve(...parts)}`);
const replay = (...args) => execFileSync('dsdn-replay', args, {encoding: 'utf8'});

async function shows(page, selector, text) {
  await page.waitForFunction((where, what) => document.querySelector(where)?.textContent.includes(what), {polling: 100}, selector, text)
    .catch(async () => assert.fail(`no "${text}" in: ${await page.$eval('body', (body) => body.innerText)}`));
}

async function devnet(method, parameter) {
  const headers = {'Authorization': `Bearer ${readFileSync('token.admin', 'utf8').trim()}`, 'Content-Type': 'application/json'};
  const body = JSON.stringify({jsonrpc: '2.0', id: 1, method: `devnet.${method}`, params: [parameter]});
  assert.equal((await (await fetch(devnetUrl, {method: 'POST', headers, body})).json()).error, undefined);
}

async function client(page) {
  await page.goto(site);
  await shows(page, 'output', 'Connected.');
  await page.type('[name=seat]', '12');
  await devnet('Fault', {kind: 'status', method: 'blob.Submit', value: 503});
  await page.click('[value=TicketIssued]');
  await shows(page, 'ul', 'Seat 12 (preconfirmed)');
  await shows(page, 'output', 'Seat 12: preconfirmed.');
  await devnet('Clear', 0);
  await shows(page, 'ul', 'Seat 12 (✓ on Celestia)');
  await shows(page, 'output', 'Seat 12: on Celestia.');

  await page.goto(site); // the key stays
  await shows(page, 'ul', 'Seat 12');
  await page.type('[name=seat]', '12');
  await page.type('[name=to]', 'ab'.repeat(32));
  await page.click('[value=TicketGiven]');
  await page.waitForSelector('ul:empty'); // nor does it list anybody else's
  await shows(page, 'output', 'Seat 12: on Celestia.');
  await page.click('[value=TicketGiven]');
  await shows(page, 'output', 'NOT_AUTHORISED');
}

async function backEnd() {
  const {Key, sign} = await import(path.resolve('ledger.mjs')), [ann, ben] = [await Key.generate(), await Key.generate()];
  async function ask(key, route, {body, time = Date.now(), signer = key, signedRoute = route} = {}) {
    const method = body ? 'POST' : 'GET', signature = await signer.sign(Buffer.from(`request ${method} ${site}${signedRoute} at ${time}`));
    const headers = {Authorization: `Holder ${key.publicKey} ${time} ${signature.toHex()}`};
    const response = await fetch(site + route, {method, headers, body: JSON.stringify(body)});
    return response.ok ? response.json() : response.status;
  }
  const {schema, ...terms} = await ask(ann, '/terms');
  const body = {bytes: (await sign(schema, ann, {type: 'TicketIssued', payload: {seat: 13, valid_s: 86400}}, terms)).bytes.toHex()};
  assert.deepEqual([await ask(ben, '/submit', {body}), await ask(ann, '/submit', {body})], [403, {state: 'included'}]);
  assert.deepEqual([await ask(ann, '/tickets'), await ask(ben, '/tickets')], [[{seat: 13, isExpired: false, isSettled: true}], []]);

  for (const wrong of [{signer: ben}, {time: Date.now() - 600000}, {signedRoute: '/terms'}]) assert.equal(await ask(ann, '/tickets', wrong), 401);
  for (const route of ['/terms', '/tickets', '/changes']) assert.equal((await fetch(site + route)).status, 401, route);
  for (const route of ['/rows/ticket', '/schema', `/tickets?prefix=${ann.publicKey}`, '/api.token', '/server.mjs']) assert.equal(await ask(ben, route), 404, route);
  for (const [bytes, status] of [[body.bytes.slice(0, -2), 400], [body.bytes.repeat(99), 413]]) assert.equal(await ask(ann, '/submit', {body: {bytes}}), status);
  const [response] = await once(http.get(site, {headers: {Host: 'other.example'}}), 'response');
  assert.equal(response.resume().statusCode, 421);
}

async function verification(page, dist) {
  replay('export', 'data', '-o', 'log.dsdn');
  replay('capsule', 'log.dsdn', '--require', 'authorised', '-o', 'capsule.html');
  const {root} = JSON.parse(replay('--verify', 'log.dsdn', '--require', 'authorised', '--json'));
  await page.setOfflineMode(true);
  await open(page, 'capsule.html');
  await shows(page, '#state', 'ValidThis is a check of the records');
  await shows(page, '#state', 'The report below is the one that this browser computed. It agrees with the sender');
  await shows(page, '#report', root);
  await open(page, dist, 'verifier.html');
  await page.select('#require', 'authorised');
  await (await page.$('#file')).uploadFile(path.resolve('log.dsdn'));
  await shows(page, '#result .green', 'Valid');
  await shows(page, '#result', root);
}

(async () => {
  const browser = await puppeteer.launch({
    executablePath: process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim(),
    userDataDir: path.resolve('profile'), headless: true, timeout: patience, protocolTimeout: 2 * patience,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1', '--no-proxy-server', ...(process.getuid() === 0 ? ['--no-sandbox'] : [])]});
  try {
    const [page] = await browser.pages();
    page.setDefaultTimeout(patience);
    await client(page);
    await backEnd();
    if (verifierFolder) await verification(page, verifierFolder);
  } finally {
    await browser.close();
  }
})().catch((error) => { console.error(error); process.exitCode = 1; });
