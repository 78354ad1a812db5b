// Opens two sites of test_sites.sh, and fails on the first thing that is wrong:
//
//     node sites.js SITE-URL OTHER-SITE-URL SANDBOX-URL
//
// CHROMIUM names the browser (default: chromium on PATH).
'use strict';
const assert = require('node:assert/strict');
const {execFileSync} = require('node:child_process');
const puppeteer = require('puppeteer-core');

const [site, other, sandbox] = process.argv.slice(2);
const browserPath = process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim();
const patience = 300000; // ms

const open = async (page, url) => {
  await page.goto(url, {timeout: patience});
  return {title: await page.title(), colour: await page.$eval('h1', (node) => window.getComputedStyle(node).color)};
};

/** Runs in a page: what it can read of its own storage, and of a frame with `url`. */
const pry = async (url) => {
  const frame = document.body.appendChild(Object.assign(document.createElement('iframe'), {src: url}));
  await new Promise((loaded) => frame.addEventListener('load', loaded));
  const own = {storage: window.localStorage.getItem('secret'), cookie: document.cookie};
  try {
    return {...own, framed: frame.contentWindow.localStorage.getItem('secret')};
  } catch (error) {
    return {...own, framed: error.name};
  }
};

const main = async () => {
  const browser = await puppeteer.launch({
    executablePath: browserPath, headless: true, timeout: patience, protocolTimeout: patience,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost', '--no-proxy-server',
      '--disable-site-isolation-trials', // fewer processes; origins are kept apart all the same
      ...(process.getuid() === 0 ? ['--no-sandbox'] : [])]});
  try {
    const [page] = await browser.pages();
    assert.deepEqual(await open(page, site), {title: 'ran', colour: 'rgb(255, 0, 0)'});
    await page.evaluate(() => {
      window.localStorage.setItem('secret', 'mine');
      document.cookie = 'secret=mine';
    });
    assert.deepEqual(await page.evaluate(pry, site), {storage: 'mine', cookie: 'secret=mine', framed: 'mine'});
    assert.equal(await page.evaluate(async () => (await fetch('/status')).status), 404);
    console.log('ok the script runs, and the stylesheet loads');

    await open(page, other);
    assert.deepEqual(await page.evaluate(pry, site), {storage: null, cookie: '', framed: 'SecurityError'});
    console.log('ok another site cannot read its storage');

    assert.deepEqual(await open(page, sandbox), {title: 'static', colour: 'rgb(255, 0, 0)'});
    console.log('ok under /object/ the stylesheet loads, and the script does not run');
  } finally {
    await browser.close();
  }
};

main().catch((error) => {
  console.error(error);
  process.exit(1);
});
