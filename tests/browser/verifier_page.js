// Opens the verifier's page in Chromium.  As a program, it audits a URL there and prints what the page says.
//
//     node verifier_page.js DIST URL
'use strict';
const path = require('node:path');
const {execFileSync} = require('node:child_process');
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

module.exports = {withVerifierPage, start, result, audit};
if (require.main === module) void withVerifierPage(process.argv[2], async (page) => console.log(await audit(page, {url: process.argv[3]})));
