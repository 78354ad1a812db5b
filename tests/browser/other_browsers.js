// Opens the verifier's page and a capsule from the disk.  The current directory must have the files that test_other_browsers.sh makes.
//
//     node other_browsers.js webkit PORT | firefox
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const {execFileSync, spawn} = require('node:child_process');
const {once} = require('node:events');
const {setTimeout: sleep} = require('node:timers/promises');

const [engine, port] = process.argv.slice(2), patience = 600000;

async function until(attempt) {
  for (const end = Date.now() + patience; Date.now() < end; await sleep(100)) {
    const value = await attempt();
    if (value) return value;
  }
  throw new Error(`no result from ${attempt}`);
}

/** Each engine gives the same four functions. */
const engines = {
  async webkit() {
    const driver = spawn('WebKitWebDriver', [`--port=${port}`], {stdio: 'ignore'});
    process.on('exit', () => driver.kill());
    driver.unref();
    async function call(route, body, method = 'POST') {
      const {value} = await (await fetch(`http://127.0.0.1:${port}/session${route}`, {method, body: JSON.stringify(body)})).json();
      assert.ok(!value?.error, JSON.stringify(value));
      return value;
    }
    await until(() => fetch(`http://127.0.0.1:${port}/status`).catch(() => false));
    const {sessionId: id} = await call('', {capabilities: {}});
    return {
      open: (url) => call(`/${id}/url`, {url}),
      evaluate: (expression) => call(`/${id}/execute/sync`, {script: `return ${expression}`, args: []}),
      async choose(value, text) {
        const [field] = Object.values(await call(`/${id}/element`, {using: 'css selector', value}));
        await call(`/${id}/element/${field}/value`, {text});
      },
      close: () => call(`/${id}`, {}, 'DELETE'),
    };
  },
  async firefox() {
    const executablePath = execFileSync('sh', ['-c', 'command -v firefox-esr'], {encoding: 'utf8'}).trim();
    const browser = await require('puppeteer-core').launch({browser: 'firefox', executablePath, timeout: patience, protocolTimeout: patience,
      extraPrefsFirefox: {'network.dns.forceResolve': '127.0.0.1', 'network.proxy.type': 0}});
    const page = await browser.newPage();
    return {
      open: (url) => page.goto(url, {timeout: patience}),
      evaluate: (expression) => page.evaluate(expression),
      choose: async (selector, file) => (await page.$(selector)).uploadFile(file),
      close: () => browser.close(),
    };
  },
};

async function check(browser, site) {
  const open = (name) => browser.open(`file://${path.resolve(name)}`);
  const textOf = (selector) => until(() => browser.evaluate(`document.querySelector('${selector}')?.parentNode.textContent`));
  const verified = (source, genesis) => JSON.parse(execFileSync('dsdn-replay', ['--verify', '--json', source, '--genesis', genesis]));
  const recorded = verified('log.dsdn', 'genesis.json');

  await open('verifier.html');
  await browser.choose('#genesis-file', path.resolve('genesis.json'));
  await browser.choose('#file', path.resolve('log.dsdn'));
  assert.match(await textOf('#result .outcome'), new RegExp(`^Valid.*${recorded.root}Assurancecanonical`));
  for (const [name, {genesis, root}] of [['log.dsdn', recorded], ['net/days', verified('net/days', 'net/genesis.json')]]) {
    await open('verifier.html');
    await browser.evaluate(`document.getElementById('genesis').value = '${genesis}'`);
    await browser.evaluate(`(document.getElementById('url').value = '${site}/${name}', document.getElementById('start').click())`);
    assert.match(await textOf('#result .outcome'), new RegExp(`^Valid.*${root}`));
  }
  await open('capsule.html');
  assert.match(await textOf('#state .done'), /^Valid.*It agrees/);
}

const server = http.createServer(({url}, response) => {
  const file = path.join('.', url.replace(/\?.*/, '')), exists = fs.existsSync(file);
  response.writeHead(exists ? 200 : 404, {'Access-Control-Allow-Origin': '*'}).end(exists ? fs.readFileSync(file) : '');
});

(async () => {
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  const browser = await engines[engine]();
  await check(browser, `http://127.0.0.1:${server.address().port}`).finally(browser.close);
  console.log(`ok ${engine}`);
})().catch((error) => { console.error(error); process.exitCode = 1; });
