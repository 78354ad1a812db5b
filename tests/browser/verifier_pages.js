// Uses the verifier's page and capsules in Chromium, from file: URLs.  The current directory must have the files that test_verifier.sh
// makes.  CHROMIUM names the browser.  PICTURES names a folder for screenshots, light and wide, and dark and narrow.
//
//     node verifier_pages.js DIST
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const axe = fs.readFileSync(require.resolve('axe-core'), 'utf8');
const {altered, drop, openCapsule, showsStatus, verified, withVerifierPage} = require('./verifier_page.js');

const pictures = process.env.PICTURES;
const text = (page, selector) => page.$eval(selector, (node) => node.textContent);
const signed = (status, name) => verified(status, name, '--require', 'authorised'), BOX = '#result .outcome';

/** Fails on what axe-core finds, and on anything wider than the window. */
async function looks(page, name, ...views) {
  for (const [scheme, width] of pictures ? [['light', 1280], ['dark', 360]] : views) {
    await page.setViewport({width, height: 900});
    await page.emulateMediaFeatures([{name: 'prefers-color-scheme', value: scheme}]);
    if (pictures) await page.screenshot({path: path.join(pictures, `${name}-${scheme}-${width}.png`), fullPage: name.startsWith('page')});
    await page.evaluate(axe);
    const {violations} = await page.evaluate(() => window.axe.run());
    assert.deepEqual(violations.map((one) => `${one.id}: ${one.nodes[0].html.slice(0, 160)}`), []);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), `${name} is wider than the window`);
  }
}

async function verifierPage(page, server) {
  const result = async () => (await page.waitForSelector('#result .outcome'), text(page, '#result'));
  const fill = (id, value) => page.$eval(`#${id}`, (node, v) => {
    node.value = v;
    node.dispatchEvent(new window.Event('input', {bubbles: true}));
  }, value);
  const submit = async () => (await page.click('#start'), result());
  const choose = async (name) => (await (await page.$('#file')).uploadFile(path.resolve(name)), result());

  assert.match(await submit(), /^Not checkedChoose a file/);
  await choose('format-2.dsdn');
  await showsStatus(page, BOX, await verified(6, 'format-2.dsdn'));
  await fill('require', 'authorised');
  assert.match(await choose('wrong-1.dsdn'), /MisconductBatch 0.*State root.*InvariantssupplyHolds/);
  await showsStatus(page, BOX, await signed(7, 'wrong-1.dsdn'));
  const native = await signed(0, 'format-2.dsdn'), said = await choose('format-2.dsdn');
  assert.equal(await showsStatus(page, BOX, native), native.summary);
  for (const part of [native.verdict, native.genesis, native.root, 'authorised']) assert.ok(said.includes(part), said);
  await looks(page, 'page-valid', ['light', 360]);
  assert.match(await drop(page, 'forged.dsdn'), /Do not rely on them.*false: SIGNATURE/);
  await showsStatus(page, BOX, await signed(3, 'forged.dsdn'));
  await looks(page, 'page-failed', ['dark', 1280]);
  assert.match(await drop(page, 'row.proof'), /^Failed.*this file is not a log/);

  for (const [name, expected] of [['format-2.dsdn', /^Valid/], ['huge', /^Not checked.*larger than 2 GiB/]]) {
    await fill('url', `${server}/${name}`);
    assert.match(await submit(), expected);
  }
  await fill('url', `${server}/slow`);
  await page.click('#start');
  await page.waitForFunction(() => /^Downloaded 4 bytes/.test(document.getElementById('step').textContent));
  await looks(page, 'page-running');
  await page.click('#stop');
  assert.match(await result(), /was stopped/);

  await page.click('[value=proof]');
  await fill('root', native.root);
  assert.match(await choose('row.proof'), /^ProvenThe state with this root contains this row/);
  await looks(page, 'page-proof');

  const [object, name] = fs.readFileSync('objects', 'utf8').split(' ');
  await page.click('[value=file]');
  await fill('url', `${fs.readFileSync('gateway', 'utf8').trim()}/object/${object}`);
  assert.match(await submit(), /^Valid.*grüße\.html.*Save the file/);
  await looks(page, 'page-file');
  await fill('url', `${server}/object/${object}`);
  assert.match(await submit(), /^FailedFalse: PROOF/);
  await fill('object', object);
  assert.match(await choose(name), /^Valid/);
  console.log('ok the page');
}

async function capsules(page) {
  const open = async (name, html) => {
    if (html) fs.writeFileSync(name, html);
    return openCapsule(page, name);
  };
  const claimed = () => page.$eval('body', (body) => body.classList.contains('claimed'));
  await page.setOfflineMode(true);

  const long = await signed(0, 'long.dsdn'), STATE = '#state .outcome';
  assert.match(await open('long.html'), /Checked in this browser.*It agrees with the sender's\.The sender chose.*Compare the genesis hash/);
  assert.equal(await showsStatus(page, STATE, long), long.summary);
  assert.ok((await text(page, '#report')).includes(long.root) && !await claimed());
  await looks(page, 'capsule-valid', ['dark', 360]);

  assert.match(await open('markup.html'), /^ValidThis is a check of the records of the network "<\/script><img>".*It agrees/);
  assert.equal(await text(page, 'h1'), '</script><img>');
  assert.equal(await page.$('img'), null);

  for (const [name, status] of [['forged', 3], ['proof', 4], ['wrong-2', 3]]) {
    assert.match(await open(`${name}.html`), /It agrees/);
    await showsStatus(page, STATE, {status});
  }

  for (const name of ['wrong-1.html', 'known.html']) {
    assert.match(await open(name), /^Valid, with misconduct.*It agrees/);
    assert.match(await text(page, '#verdict'), /^Valid, with misconduct/);
    assert.match(await text(page, '#report'), new RegExp(`Misconductwrong_root.*${fs.readFileSync('known.txt', 'utf8').trim()}Invariants.*supply`));
  }
  await looks(page, 'capsule-misconduct', ['light', 360]);
  const hidden = fs.readFileSync('known.html', 'utf8').replace(/"misconduct":\{"total".*?\]\}/, '"misconduct":{"total":0,"known":0,"cases":[]}');
  assert.match(await open('hidden.html', hidden), /^The claim does not hold.* in: .*misconduct/);

  // A valid report, with the archive of a forged log.
  const archive = /<script type="application\/octet-stream" class="archive">.*/, valid = fs.readFileSync('long.html', 'utf8');
  assert.match(await open('false.html', valid.replace(archive, archive.exec(fs.readFileSync('forged.html', 'utf8'))[0])), /^The claim does not hold/);
  assert.match(await text(page, '#verdict'), /^Failed/);
  await looks(page, 'capsule-false');

  // Bad news that only the sender could see is passed on, and never contradicted.
  const claiming = (members) => altered('long.html', (report) => Object.assign(report.run, members));
  const failure = {ok: false, valid: false, colour: 'red', title: 'Failed', root: null};
  assert.match(await open('unproven.html', claiming(failure)), /^Failed.*can neither confirm nor refute/);
  assert.ok(await claimed());
  for (const members of [{valid: false, batches: 0}, {valid: false}]) // good news is not
    assert.match(await open('disguised.html', claiming(members)), /^The claim does not hold/);
  const greenwashed = altered('wrong-1.html', (report) => Object.assign(report.run, {colour: 'green', title: 'Valid'}));
  assert.match(await open('green.html', greenwashed), /^The claim does not hold.* in: colour\./);
  assert.match(await open('reworded.html', claiming({summary: 'All is complete.'})), /^ValidThis is a check.*its verdict has other words/);
  const warned = {colour: 'amber', title: 'Valid, with warnings', verdict: 'valid; warning: the witness is behind'};
  assert.match(await open('warned.html', claiming(warned)), /^Valid, with warnings.*This verdict is the sender's.*the witness is behind/);
  assert.match(await text(page, '#again'), /^dsdn-replay --verify log.dsdn --require authorised --to seq:\d+ --expect-root \w{64}$/);
  await looks(page, 'capsule-warned', ['light', 360]);

  assert.match(await open('short.html', valid.slice(0, -1000)), /^Not checked.*cut short/);
  assert.ok(await claimed());
  await looks(page, 'capsule-claim');
  console.log('ok capsules');
}

/** Serves the current directory, an endless file, a huge one, and a gateway that sends other bytes. */
const server = http.createServer(({url}, response) => {
  response.setHeader('Access-Control-Allow-Origin', '*');
  response.setHeader('Access-Control-Expose-Headers', 'Content-Disposition');
  response.setHeader('Content-Type', 'application/octet-stream');
  if (url === '/slow' || url === '/huge') response.writeHead(200, {'Content-Length': url === '/huge' ? 2 ** 32 : 100}).write('DSDN');
  else if (url.startsWith('/object/')) response.writeHead(200, {'Content-Disposition': "inline; filename*=UTF-8''gr%C3%BC%C3%9Fe.html"}).end('other');
  else if (url.endsWith('/index.txt')) response.end();
  else response.end(fs.readFileSync(path.basename(url)));
});

server.listen(0, '127.0.0.1', async () => {
  try {
    await withVerifierPage(process.argv[2], async (page) => {
      const errors = [];
      page.on('pageerror', (error) => errors.push(error.message));
      page.on('console', (said) => said.type() === 'error' && errors.push(said.text()));
      await verifierPage(page, `http://127.0.0.1:${server.address().port}`);
      await capsules(page);
      assert.deepEqual(errors, []);
    });
  } catch (error) {
    console.error(error);
    process.exitCode = 1;
  } finally {
    server.closeAllConnections();
    server.close();
  }
});
