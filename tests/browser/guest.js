// The guest module and its example page in Chromium, against the network of test_guests.sh:
//
//     node guest.js WS-URL WSS-URL GENESIS COORDINATOR-KEY BUNDLE-FILE
//
// CHROMIUM names the browser (default: chromium on PATH).  With PICTURES, a folder, it also takes a screenshot.
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const net = require('node:net');
const path = require('node:path');
const {execFileSync} = require('node:child_process');
const {once} = require('node:events');
const puppeteer = require('puppeteer-core');

const [direct, proxied, genesis, signer, bundleFile] = process.argv.slice(2);
const browserPath = process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim();
const patience = 1000 * Number(process.env.DSDN_PATIENCE || 300);
const bundle = fs.readFileSync(bundleFile);

const listen = async (server) => {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `127.0.0.1:${server.address().port}`;
};

const files = http.createServer((request, response) => {
  const types = {'.html': 'text/html', '.js': 'text/javascript', '.css': 'text/css'}, name = new URL(request.url, 'http://any').pathname;
  fs.readFile(path.join(__dirname, '../../sdks/node', name), (error, bytes) => {
    response.writeHead(error ? 404 : 200, {'Content-Type': types[path.extname(name)] ?? 'text/plain'}).end(bytes);
  });
});

/** Passes connections on to the node.  It changes one bit of each message from there that begins with these bytes. */
const tamper = (...marks) => net.createServer((page) => {
  const node = net.connect(new URL(direct).port, '127.0.0.1').unref();
  for (const socket of [page, node]) socket.on('error', () => {}).on('close', () => [page, node].forEach((one) => one.destroy()));
  page.pipe(node);
  node.on('data', (bytes) => {
    for (const [mark, offset] of marks) {
      for (let at = -1; (at = bytes.indexOf(Buffer.from(mark, 'hex'), at + 1)) >= 0;) bytes[at + offset] ^= 1;
    }
    page.write(bytes);
  });
});

/** Starts a guest in the page, whose reports collect in window.seen[name]. */
const follow = (page, name, urls, options) => page.evaluate(async (name, urls, options) => {
  const {connect} = await import('/browser/guest/index.js');
  const reports = (window.seen ??= {})[name] = [];
  (window.guests ??= {})[name] = await connect(urls, {...options, onReport: (report) => reports.push(report)});
}, name, urls, options);

const report = async (page, name, fields) => (await page.waitForFunction(
  (name, fields) => window.seen[name].find((one) => Object.entries(fields).every(([key, value]) => one[key] === value)), {polling: 50}, name, fields,
)).jsonValue();
const leave = (page, name) => page.evaluate((name) => window.guests[name].close(), name);
const submit = (page, name, bytes, options) => page.evaluate(
  (name, bytes, options) => window.guests[name].submit(new Uint8Array(bytes), options).catch((error) => `${error.code}: ${error.message}`), name, [...bytes], options);
const shows = (page, id, text) => page.waitForFunction((id, text) => document.getElementById(id).textContent.includes(text), {polling: 50}, id, text);

const fill = async (page, form, values) => {
  for (const [id, value] of Object.entries(values)) await page.$eval(`#${id}`, (node, value) => void (node.value = value), value);
  await page.$eval(`#${form} button`, (button) => button.click()); // reports move the button, so a mouse could miss it
};

const checkTrust = async (page) => {
  const other = '1'.repeat(64);
  await assert.rejects(follow(page, 'wrong', 'http://127.0.0.1/p2p', {genesis}), /not a URL such as/);
  await assert.rejects(follow(page, 'wrong', direct, {genesis: 'abc'}), /64 hex digits/);
  await follow(page, 'wrong', direct, {genesis: other});
  assert.match((await report(page, 'wrong', {type: 'disconnected'})).reason, /another network/);
  assert.match(await submit(page, 'wrong', bundle, {timeoutMs: 50}), /^TIMEOUT: .*no node is connected/);
  await leave(page, 'wrong');
  assert.match(await submit(page, 'wrong', bundle), /^CLOSED/);

  await follow(page, 'wary', direct, {genesis, signers: [other]});
  await report(page, 'wary', {type: 'ignored', signer});
  assert.ok(await page.evaluate(() => !window.seen.wary.some((one) => one.type === 'beacon')));
  await leave(page, 'wary');

  await follow(page, 'naive', direct, {genesis});
  assert.match((await report(page, 'naive', {type: 'beacon'})).unverified[0], /may not be a coordinator/);
  const forged = Buffer.from(bundle);
  forged[0] = 2;
  assert.match(await submit(page, 'naive', forged), /^REFUSED: .*kind 1/);
  assert.match(await submit(page, 'naive', Buffer.alloc(119)), /^USAGE/);
  await leave(page, 'naive');

  assert.equal(await page.evaluate((url) => new Promise((resolve) => {
    Object.assign(new WebSocket(url, 'dsdn-tls.1'), {onopen: () => resolve('open'), onerror: () => resolve('refused')});
  }), direct), 'refused');
};

/** One guest first meets a node that forges beacons and moves on; another stays at one that forges promises. */
const checkFollowing = async (page) => {
  await follow(page, 'main', [`ws://${await listen(tamper([`${signer}03`, 57]))}/p2p`, direct], {genesis, signers: [signer]});
  assert.match((await report(page, 'main', {type: 'disconnected'})).reason, /beacon with a false signature/);
  await report(page, 'main', {type: 'connected', url: direct});
  await report(page, 'main', {type: 'beacon', signer});
  await follow(page, 'fooled', `ws://${await listen(tamper([`4453444201${genesis}`, 37]))}/p2p`, {genesis, signers: [signer]});
  await report(page, 'fooled', {type: 'connected'});

  await fill(page, 'connect', {node: proxied, genesis, signers: signer});
  await shows(page, 'status', 'network "<img src=x>"');
  await shows(page, 'beacon', 'may not be on Celestia');
  await fill(page, 'submit', {transaction: bundle.toString('hex')});
  await shows(page, 'answer', 'ACCEPTED');

  await report(page, 'main', {type: 'promise', signer});
  await page.waitForFunction(() => window.seen.main.some((promise) => promise.type === 'promise' &&
    window.seen.main.some((one) => one.type === 'height' && one.batches === promise.sequence + 1 && one.hash === promise.hash)), {polling: 50});
  await shows(page, 'promise', 'may never reach Celestia');
  assert.match((await report(page, 'fooled', {type: 'disconnected'})).reason, /promise with a false signature/);
  assert.equal(await page.$('img'), null);
};

const main = async () => {
  const browser = await puppeteer.launch({
    executablePath: browserPath, headless: true, timeout: patience, protocolTimeout: patience, acceptInsecureCerts: true,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost', '--no-proxy-server',
      '--disable-site-isolation-trials', ...(process.getuid() === 0 ? ['--no-sandbox'] : [])]});
  const [page] = await browser.pages(), problems = [];
  try {
    page.setDefaultTimeout(patience);
    page.on('pageerror', (error) => problems.push(error.message));
    await page.goto(`http://${await listen(files)}/examples/follow/index.html`);
    await checkTrust(page);
    await checkFollowing(page);
    if (process.env.PICTURES) await page.screenshot({path: path.join(process.env.PICTURES, 'guest.png'), fullPage: true});
    await page.evaluate(fs.readFileSync(require.resolve('axe-core'), 'utf8'));
    assert.deepEqual((await page.evaluate(() => window.axe.run())).violations.map((one) => one.id), []);
    assert.deepEqual(problems, []);
  } catch (error) {
    console.error(await page.evaluate(() => `${document.body.innerText}\n${JSON.stringify(window.seen)}`), problems);
    throw error;
  } finally {
    await browser.close();
  }
};

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
