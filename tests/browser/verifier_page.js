// Opens the verifier's page in Chromium.  As a program, it audits a URL there and prints what the page says.
//
//     node verifier_page.js DIST URL GENESIS_HASH [ACCEPTED_RULES]
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {execFile, execFileSync} = require('node:child_process');
const puppeteer = require('puppeteer-core');

const patience = 900000;

async function withVerifierPage(dist, use) {
  const browser = await puppeteer.launch({
    executablePath: process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim(),
    userDataDir: path.resolve('profile'), headless: true, timeout: patience, protocolTimeout: patience,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost', '--no-proxy-server',
      '--disable-sync', ...(process.getuid() === 0 ? ['--no-sandbox'] : [])]});
  try {
    const [page] = await browser.pages();
    page.setDefaultTimeout(patience);
    await page.goto(`file://${path.resolve(dist, 'verifier.html')}`);
    await use(page);
  } finally {
    await browser.close();
  }
}

/** Fills in fields by their IDs, and presses Verify. */
const start = (page, fields) => page.evaluate((entries) => {
  for (const [id, value] of entries) Object.assign(document.getElementById(id), {value}).dispatchEvent(new window.Event('input', {bubbles: true}));
  document.getElementById('start').click();
}, Object.entries(fields));

const result = async (page) => (await page.waitForSelector('#result .outcome'), page.$eval('#result', (node) => node.textContent));
const audit = async (page, fields) => (await start(page, fields), result(page));

/** Drops files on the page, all at once. */
const drop = async (page, ...names) => (await page.evaluate((files) => {
  const dataTransfer = new window.DataTransfer();
  for (const [name, base64] of files) dataTransfer.items.add(new window.File([Uint8Array.from(atob(base64), (c) => c.charCodeAt(0))], name));
  document.body.dispatchEvent(new window.DragEvent('drop', {dataTransfer, bubbles: true}));
}, names.map((name) => [path.basename(name), fs.readFileSync(name, 'base64')])), result(page));

/** Runs dsdn-replay without blocking the test's own servers. */
const replay = (...args) => new Promise((resolve) => {
  execFile('dsdn-replay', args, {maxBuffer: 1 << 26}, (error, out, err) => resolve({status: error?.code ?? 0, out, err}));
});

/** The JSON of `--verify`, which must end with this status. */
async function verified(status, ...args) {
  const done = await replay('--verify', '--json', ...args);
  assert.equal(done.status, status, done.err);
  return JSON.parse(done.out);
}

const LOOKS = {0: 'green Valid', 1: 'amber Not checked', 3: 'red Failed', 4: 'red Failed', 6: 'amber Incomplete', 7: 'amber Valid, with misconduct'};

/** Fails unless a box has the colour and the title for the status of a command's result.  Returns its paragraph. */
async function showsStatus(page, selector, {status, warnings = []}) {
  const [looks, paragraph] = await page.$eval(selector, (box) =>
    [`${box.className.replace('outcome ', '')} ${box.querySelector('strong').textContent}`, box.querySelector('p').textContent]);
  assert.equal(looks, !status && warnings.length ? 'amber Valid, with warnings' : LOOKS[status], paragraph);
  return paragraph;
}

/** Opens a capsule, lets it read the URL that it may name, and returns what it then says. */
async function openCapsule(page, name) {
  await page.goto(`file://${path.resolve(name)}`);
  await page.waitForSelector('#state .done, #ask:not([hidden])');
  if (await page.$('#ask:not([hidden])')) await page.click('#start');
  await page.waitForSelector('#state .done');
  return page.$eval('#state', (node) => node.textContent);
}

/** A capsule's text, after `change` has altered the sender's report. */
const altered = (name, change) => fs.readFileSync(name, 'utf8').replace(/(?<=id="data">)[^<]*/, (json) => {
  const report = JSON.parse(json);
  change(report);
  return JSON.stringify(report);
});

module.exports = {withVerifierPage, start, result, audit, drop, replay, verified, showsStatus, openCapsule, altered};
const [dist, url, genesis, rules = ''] = process.argv.slice(2);
if (require.main === module) void withVerifierPage(dist, async (page) => console.log(await audit(page, {url, genesis, rules})));
