// Uses the template web-app, and then the playground of test_dev.sh with the keyboard.  It fails on the first thing that is wrong:
//
//     node playground.js PLAYGROUND-URL [SITE-URL]
//
// CHROMIUM names the browser (default: chromium on PATH).  With PICTURES, a folder, it also takes screenshots and runs every example.
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const path = require('node:path');
const {execFileSync} = require('node:child_process');
const axe = fs.readFileSync(require.resolve('axe-core'), 'utf8');
const puppeteer = require('puppeteer-core');

const [playground, site] = process.argv.slice(2), pictures = process.env.PICTURES;
const browserPath = process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim();
const patience = 300000; // ms

const text = (page, id) => page.$eval(`#${id}`, (node) => node.textContent);
const focused = (page) => page.evaluate(() => document.activeElement.id);
const settled = (page, id) => page.waitForSelector(`#${id}.good, #${id}.bad`);
const facts = (page, id) => page.$$eval(`#${id} > div`, (pairs) => Object.fromEntries(pairs.map((pair) => [...pair.children].map((node) => node.textContent))));

const withControl = async (page, key) => {
  await page.keyboard.down('Control');
  await page.keyboard.press(key);
  await page.keyboard.up('Control');
};

const replace = async (page, id, value) => {
  await page.focus(`#${id}`);
  await withControl(page, 'a');
  await page.keyboard.sendCharacter(value);
};

const run = async (page) => {
  await withControl(page, 'Enter');
  await settled(page, 'status');
  await page.waitForFunction(() => document.getElementById('run').textContent === 'Run');
};

/** Whatever axe-core knows to be wrong, and nothing wider than the window. */
const looks = async (page, name) => {
  for (const [scheme, width] of [['dark', 380], ...(pictures ? [['light', 380], ['dark', 1280], ['light', 1280]] : [])]) {
    await page.setViewport({width, height: 800});
    await page.emulateMediaFeatures([{name: 'prefers-color-scheme', value: scheme}]);
    if (pictures) await page.screenshot({path: path.join(pictures, `${name}-${scheme}-${width}.png`), fullPage: true});
    await page.evaluate(axe);
    const {violations} = await page.evaluate(() => window.axe.run());
    assert.deepEqual(violations.map((one) => `${one.id}: ${one.nodes[0].html.slice(0, 120)}`), []);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth));
  }
};

const checkKeyboard = async (page) => {
  const order = [];
  for (let i = 0; i < 5; i++) {
    await page.keyboard.press('Tab');
    order.push(await focused(page));
  }
  assert.deepEqual(order, ['example', 'reset', 'run', 'source', 'arguments']);
  await replace(page, 'source', 'int main(void) {');
  for (const key of ['Enter', 'Tab', 'x', 'Escape', 'Tab']) await page.keyboard.press(key);
  assert.equal(await page.$eval('#source', (node) => node.value), 'int main(void) {\n        x');
  assert.equal(await focused(page), 'arguments');
};

const checkCompilerError = async (page) => {
  await run(page);
  assert.match(await text(page, 'compiler'), /main\.c:2:9: error: use of undeclared identifier 'x'/);
  if (pictures) await looks(page, 'error');
  await page.focus('#compiler button');
  await page.keyboard.press('Enter');
  assert.equal(await page.evaluate(() => document.activeElement.value.slice(document.activeElement.selectionStart)), 'x');
};

const checkRun = async (page) => {
  await replace(page, 'source', `#include <stdio.h>
int main(int argc, char **argv) {
    printf("%d %s %c \\xff", argc, argv[1], getchar());
    fputs("<i>a note</i>\\n", stderr);
    return 7;
}`);
  await replace(page, 'arguments', '"<b>two words</b>" more');
  await replace(page, 'input', 'z');
  await page.reload(); // the draft stays
  await page.waitForSelector('#main:not([hidden])');
  await run(page);
  assert.equal(await text(page, 'output'), '3 <b>two words</b> z \ufffd', await text(page, 'status'));
  assert.equal(await text(page, 'log'), '<i>a note</i>\n');
  const figures = await facts(page, 'figures');
  assert.equal(figures['Exit code'], '7');
  assert.match(figures.Steps, /^[1-9][\d,]+$/);
  assert.ok(Number(figures['Cost in tokens']) > 0);
  console.log(`workload ${figures.Workload}`);
};

const checkVerifier = async (page) => {
  if (await page.$eval('#verify', (node) => node.hidden)) return console.log('no verifier');
  await page.focus('#verify');
  await page.keyboard.press('Enter');
  await settled(page, 'verdict');
  assert.match(await text(page, 'verdict'), /^Valid\. This is a check of the records/);
  const report = await facts(page, 'report');
  console.log(`root ${report['State root']} ${report.Batches.replaceAll(',', '')}`);
};

const showExamples = async (page) => {
  await page.click('#reset');
  for (const id of await page.$$eval('#example option', (options) => options.map((option) => option.value))) {
    await page.select('#example', id);
    await run(page);
    console.log(`${id}: ${await text(page, 'status')}\n${await text(page, 'compiler')}${await text(page, 'output')}`, await facts(page, 'figures'));
    if (id === 'mandelbrot') await looks(page, id);
  }
};

const main = async () => {
  const browser = await puppeteer.launch({
    executablePath: browserPath, headless: true, timeout: patience, protocolTimeout: patience,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost', '--no-proxy-server',
      '--disable-site-isolation-trials', ...(process.getuid() === 0 ? ['--no-sandbox'] : [])]});
  try {
    const [page] = await browser.pages();
    page.setDefaultTimeout(patience);
    if (site) {
      await page.goto(site);
      await page.click('button');
      console.log(`site ${await (await page.waitForFunction(() => document.querySelector('output').value)).jsonValue()}`);
    }

    const problems = [];
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('request', (request) => /^(data|blob):/.test(request.url()) || request.url().startsWith(new URL(playground).origin) || problems.push(request.url()));
    await page.goto(`${playground}0`);
    await settled(page, 'refused');
    assert.match(await text(page, 'refused'), /dsdn dev status/);
    await page.goto('about:blank');
    await page.goto(playground);
    await page.waitForSelector('#main:not([hidden])');
    for (const check of [checkKeyboard, checkCompilerError, checkRun, checkVerifier]) await check(page);
    await looks(page, 'result');
    if (pictures) await showExamples(page);
    assert.deepEqual(problems, []);
  } finally {
    await browser.close();
  }
};

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
