// Opens a dashboard as people do, and fails on the first thing that is wrong:
//
//     node dashboard.js URL overview|storage|nodes|computing|market|log|phantom|addresses|example|unindexed|empty|docs [URL PAGE]...
//
// `tabs` in place of a page opens many at once; it registers a node, so URL is that of `dsdn-coordinator serve --mock-da`.
// CHROMIUM names the browser (default: chromium on PATH), and PICTURES a folder for screenshots.  It says what it saw, one line a check.
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const os = require('node:os');
const path = require('node:path');
const {execFileSync} = require('node:child_process');
const axe = fs.readFileSync(require.resolve('axe-core'), 'utf8'); // the page's policy lets no other script in by a tag
const puppeteer = require('puppeteer-core');

const visits = process.argv.slice(2), pictures = process.env.PICTURES;
const browserPath = process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim();

const patience = 300000; // ms: a crowded machine shows the same page, only later
const open = (profile) => puppeteer.launch({
  executablePath: browserPath, userDataDir: profile, headless: true, timeout: patience, protocolTimeout: patience,
  args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
    '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost', '--no-proxy-server',
    ...(process.getuid() === 0 ? ['--no-sandbox'] : [])]});

const text = (page, id) => page.$eval('#' + id, (node) => node.textContent);
/** The address of each page, and how many figures it begins with. */
const pages = {overview: {end: '', cnt: 6}, storage: {end: '#/storage', cnt: 4}, nodes: {end: '#/nodes', cnt: 5}, computing: {end: '#/computing', cnt: 5},
  market: {end: '#/computing?show=market', cnt: 5}, log: {end: '#/log', cnt: 3}, phantom: {end: '#state', cnt: 5}};
const figures = '#view .figures:first-child';
const settled = (page, {cnt}) => page.waitForFunction((id, n) => document.querySelectorAll(id + ' dd').length === n, {}, figures, cnt);
const titled = (page, title) => page.waitForFunction((start) => document.title.startsWith(start), {}, title);
/** In one step, like focus(). */
const click = (page, selector) => page.evaluate((one) => document.querySelector(one).click(), selector);
const go = async (page, hash) => {
  await page.evaluate((to) => { document.title = ''; location.hash = to; }, hash);
  await page.waitForFunction(() => document.title);
  return (await page.title()).split(',')[0];
};

/** Colours, names, order, roles: whatever axe-core knows to be wrong, and nothing wider than the window. */
const accessible = async (page) => {
  const {violations} = await page.evaluate(() => window.axe.run());
  assert.deepEqual(violations.map((one) => `${one.id}: ${one.nodes.map((node) => node.html.slice(0, 120)).slice(0, 3).join(' ')}`), []);
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), 'it is wider than the window');
};

const looks = async (page, url, name, scheme, width) => {
  await page.setViewport({width, height: width < 600 ? 780 : 1080});
  await page.emulateMediaFeatures([{name: 'prefers-color-scheme', value: scheme}]);
  await page.goto('about:blank');
  await page.goto(url + pages[name].end, {waitUntil: 'domcontentloaded'});
  await settled(page, pages[name]);
  if (pictures) await page.screenshot({path: path.join(pictures, `${name}-${scheme}-${width}.png`), fullPage: width < 600});
  await page.evaluate(axe);
  await accessible(page);
  console.log(`ok ${name}, ${scheme}, ${width} pixels`);
};

/** In one step: the page may be drawn anew at any time, and then gives the focus to the button that is there now. */
const focus = (page, buttons, number = 0) => page.evaluate((all, i) => document.querySelectorAll(all)[i].focus(), buttons, number);

/** The sheet gives the focus back some time after it has closed, and would take it from whatever has it by then. */
const shut = async (page) => {
  const sheet = await page.evaluateHandle(() => ({closed: new Promise((done) => document.getElementById('behind').addEventListener('close', done, {once: true}))}));
  await page.keyboard.press('Escape');
  await page.waitForFunction(() => !document.querySelector('#behind[open]'));
  await sheet.evaluate(async ({closed}) => { await closed; });
};

const keyboard = async (page, name) => {
  const shows = (pattern) => page.waitForFunction((source) => new RegExp(source).test(document.getElementById('when').textContent), {}, pattern.source);
  await page.focus('#at');
  await page.keyboard.press('Home');
  await shows(/batch 0; the latest is [1-9]/);
  assert.equal(await page.$eval('#now', (node) => node.getAttribute('aria-pressed')), 'false');
  await page.keyboard.press('End');
  await shows(/, the latest$/);
  console.log('ok the slider by keys');

  assert.equal((await page.$$(figures + ' button')).length, pages[name].cnt);
  for (let i = 0; i < pages[name].cnt; i++) {
    await focus(page, figures + ' button', i);
    await page.keyboard.press('Enter');
    await page.waitForSelector('#behind[open] #events li');
    assert.notEqual(await text(page, 'command'), '');
    await shut(page);
    await page.waitForFunction((id) => document.activeElement?.closest(id), {}, figures); // or the focus is lost
  }
  console.log(`ok every figure about ${name} leads to its events`);
};

/** From a node to its receipts, and from one of them to the events of its life. */
const payments = async (page) => {
  await click(page, '#earnings tbody a');
  await titled(page, 'Node ');
  await click(page, '#receipts button');
  await page.waitForFunction(() => /^Receipt /.test(document.getElementById('behind-title').textContent) && document.querySelector('#events li'));
  assert.match(await text(page, 'command'), /why LOG --table receipt --key [0-9a-f]{64}/);
  const events = await page.$$eval('#events strong', (all) => all.map((one) => one.textContent));
  assert.ok(events.includes('ReceiptSigned') || events.includes('RentCollected') || events.includes('UsageProofSubmitted'), events.join());
  await shut(page);
  await go(page, '#/nodes');
  await page.type('#find-node', 'nobody has this name');
  await page.waitForFunction(() => !document.querySelector('#earnings table'));
  console.log('ok from a node to its receipts and their events');
};

/** From a status to its workloads, and from one of them to the events of its life. */
const workloads = async (page) => {
  const events = () => page.$$eval('#events strong', (all) => all.map((one) => one.textContent));
  const only = async (word, start) => {
    await page.$eval('#find-work', (input) => input.select());
    await page.type('#find-work', word);
    await page.waitForFunction((first) => {
      const cells = [...document.querySelectorAll('#workloads tbody td:nth-child(2)')];
      return cells.length && cells.every((one) => one.textContent.startsWith(first));
    }, {}, start);
  };
  await only('failed', 'Failed');
  await only('final', 'Ended');
  await click(page, '#workloads tbody a');
  await titled(page, 'Workload ');
  assert.match(await text(page, 'view'), /Completed workload.*Submitted workload \w+ for at most [\d,.]+ NUSA/);
  await click(page, '.facts button');
  await page.waitForFunction(() => /^Workload /.test(document.getElementById('behind-title').textContent) && document.querySelector('#events li'));
  assert.match(await text(page, 'command'), /why LOG --table workload --key [0-9a-f]{64}/);
  for (const type of ['WorkloadSubmitted', 'WorkloadAssigned', 'ExecutionCommitted']) assert.ok((await events()).includes(type), `no ${type} in ${await events()}`);
  await shut(page);
  console.log('ok from a status to its workloads and their events');
};

/** The table browser of a log that has no other page, with 30 nodes and one rejected event far back. */
const tables = async (page) => {
  const keys = () => page.$$eval('#rows tbody td:first-child', (all) => all.map((one) => one.title));
  const shows = (cnt) => page.waitForFunction((n) => document.querySelectorAll('#rows tbody tr').length === n, {}, cnt);
  const press = (name) => page.$$eval('#rows button', (all, title) => all.find((one) => one.textContent === title).click(), name);
  assert.deepEqual(await page.$$eval('nav a', (all) => all.filter((one) => one.checkVisibility()).map((one) => one.textContent)), ['Log']);
  await shows(25);
  const first = await keys();
  await press('Next');
  await shows(5);
  assert.ok((await keys())[0] > first[24]);
  await press('Previous');
  await shows(25);
  await page.type('#find-key', first[3].slice(0, 2));
  await shows(1);
  assert.deepEqual(await keys(), [first[3]]);
  await page.select('#table', 'system.head');
  await page.waitForFunction(() => document.querySelector('#rows h2').textContent === 'system.head' && document.querySelector('#rows td'));
  console.log('ok the table browser');

  await focus(page, figures + ' button', 2);
  await page.keyboard.press('Enter');
  await page.waitForSelector('#behind[open] #events li');
  assert.match(await text(page, 'events'), /Rejected: .*StakeUpdated/);
  await shut(page);
  console.log('ok a search continues until it finds an event');

  await page.setRequestInterception(true);
  page.on('request', (request) => (request.url().endsWith('/catalogue') ?
    request.respond({body: JSON.stringify({name: 'other', time_unit: 'anchor', pages: ['log']})}) : request.continue()));
  await page.reload({waitUntil: 'domcontentloaded'});
  await settled(page, pages.log);
  assert.match(await text(page, 'when'), /^anchor [\d,]+ · batch/);
  console.log('ok the unit of time is the catalogue’s');
};

/** The fixture of tests/phantom, whose two unspent outputs have 80.0294 PC. */
const phantom = async (page) => {
  assert.match(await text(page, 'coins'), /Outputs \(the rest\)80\.0294\sPC/);
  assert.equal((await page.$$('#seats table[aria-label="Committee"] tbody tr')).length, 2);
  await focus(page, '#anchors button');
  await page.keyboard.press('Enter');
  await page.waitForSelector('#behind[open] #events li');
  assert.deepEqual(await page.$$eval('#events strong', (all) => all.map((one) => one.textContent)), ['AnchorFinalized', 'UtxoTxSubmitted', 'VertexOrdered']);
  await shut(page);
  console.log('ok the supply, the committee and the events of an anchor');
};

/** On a phone, from the search box through the pages of the fixture v4-users-text, whose texts have markup and bidi controls. */
const overview = async (page) => {
  const shows = async (title) => {
    await titled(page, title);
    assert.doesNotMatch(await page.evaluate(() => document.title + document.body.textContent), /[\u202a-\u202e\u2066-\u2069]/);
    assert.equal(await page.$('#view img, #view script, #view a:not([href^="#"])'), null);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), title + ' is wider than the window');
    return text(page, 'view');
  };
  const search = async (words) => {
    await page.keyboard.press('/');
    await page.keyboard.type(words + '\n');
  };
  const follow = (to) => click(page, `a[href^="#/${to}"]`);
  assert.deepEqual(await page.$$eval('.chart', (all) => all.map((chart) => ['h2', 'figcaption small', '.y span', '.x span', '.legend li'].every(
    (part) => chart.querySelector(part).textContent))), [true, true, true]);
  await search('onerror');
  assert.match(await shows('Validator <img'), /<img src=x onerror=alert\(1\)>\ufffdevil.*javascript:alert\(1\)/);
  assert.match(await text(page, 'view'), /profile with the name “<img src=x/);
  await accessible(page);
  await follow('transaction/');
  assert.match(await shows('Transaction '), /Applied/);
  await follow('account/');
  assert.ok((await shows('Account ')).includes(page.url().split('/').pop())); // the page and the server write the same address
  await search('<script>');
  assert.match(await shows('Proposal 1'), /<script>alert\(1\)<\/script>.*100 %/);
  await follow('economy');
  assert.match(await shows('Economy'), /\$0\.05/);
  await accessible(page);
  await follow('validators');
  assert.match(await shows('Validators'), /Governance.*<script>.*Sequencer key.*[0-9a-f]{64}/);
  await accessible(page);
  await follow('log');
  assert.match(await shows('Log'), /No fallback layer has been activated/);
  await search('nothing at all');
  assert.match(await shows('Search'), /Nothing was found/);
  console.log('ok a search finds a validator and a proposal, and their texts stay text');
};

/** The fixture v5-auction ends with two workers and a model. */
const market = async (page) => {
  const rows = (title) => page.$$eval(`section[aria-label="${title}"] tbody tr`, (all) => all.length);
  assert.deepEqual([await rows('Workers'), await rows('Models')], [2, 1]);
  await page.$eval('section[aria-label="Models"] a[href^="#/market/"]', (link) => link.click());
  await page.waitForSelector('section[aria-label="History"]');
  assert.match(await text(page, 'view'), /Published the model “.*” with a royalty of [\d,.]+ NUSA/);
  console.log('ok the market lists workers and models, and a model leads to its events');
};

/** Every released address: the title of the page that it opens, and the card that it leads to. */
const released = [['#/', 'Overview'], ['#/?period=3600000', 'Overview'], ['#/batches', 'Log', 'Batches'], ['#/transactions', 'Log', 'Transactions'],
  ['#/accounts', 'Economy', 'Accounts'], ['#/validators', 'Validators'], ['#/nodes', 'Nodes'], ['#/files', 'Storage', 'Files'], ['#/economy', 'Economy'],
  ['#/committee', 'Validators', 'Committee'], ['#/fallback', 'Log', 'DA layers'], ['#/market', 'Computing', 'Market'], ['#/proposals', 'Validators', 'Governance'],
  ['#storage', 'Storage'], ['#money', 'Economy'], ['#computing', 'Computing'], ['#log', 'Log'], ['#files', 'Storage', 'Under-replicated files'],
  ['#healing', 'Storage', 'Repairs in progress'], ['#health', 'Nodes'], ['#room', 'Nodes', 'Zones'], ['#refused', 'Log', 'Latest rejected events'],
  ['#earned', 'Nodes', 'Earnings'], ['#unpaid', 'Nodes', 'Unpaid rewards by cause'], ['#leases', 'Storage', 'Rent'], ['#supply', 'Economy', 'Where the tokens are'],
  ['#workloads', 'Computing', 'Workloads'], ['#workers', 'Computing', 'Work by node'], ['#games', 'Computing', 'Disputes'], ['#undone', 'Computing', 'Failures by cause'],
  ['#table-rows', 'Log', 'coordinator.node'], ['#/batch/1', 'Batch 1'], ['#/transaction/1.0', 'Transaction 1.0'], ['#/search/nothing', 'Search'],
  ['#/nodes?cursor=1', 'Nodes', 'Nodes'], ['#/batches?cursor=3', 'Log', 'Batches']];

/** On the fixture v5-auction, which has eight batches. */
const addresses = async (page, url) => {
  const batches = () => page.evaluate(() => [...document.querySelectorAll('#batches tbody th')].map((one) => one.textContent.trim()).join(''));
  await page.goto(url + 'dashboard#money', {waitUntil: 'domcontentloaded'});
  await titled(page, 'Economy');
  assert.match(await text(page, 'audit'), /^Not audited/);
  for (const [hash, title, card] of released) {
    assert.equal(await go(page, hash), title, hash);
    if (card) assert.equal(await page.evaluate(() => document.activeElement.querySelector('h2').textContent), card, hash);
  }
  assert.equal(await batches(), '210');
  await go(page, '#/log');
  assert.equal(await batches(), '765432');
  await go(page, await page.$eval('#batches .pager a', (link) => link.hash));
  assert.equal(await batches(), '76543210');
  for (const [tab, kind] of [['storage', 'File'], ['nodes', 'Node'], ['computing', 'Workload'], ['economy', 'Account'], ['validators', 'Validator']]) {
    await go(page, '#/' + tab);
    assert.ok((await go(page, await page.$eval(`a[href^="#/${kind.toLowerCase()}/"]`, (link) => link.hash))).startsWith(kind + ' '), kind);
  }
  console.log(`ok ${released.length} released addresses, and the page of each thing`);
};

/** examples/celestia-network, served with --verify and true pins. */
const example = async (page, url) => {
  await page.goto(url + '#/economy', {waitUntil: 'domcontentloaded'});
  await titled(page, 'Economy');
  assert.match(await page.$eval('#audit.green', (node) => node.textContent), /^Valid\. This is a check .* none was changed.*dsdn-replay --verify .*--expect-root e028c674/);
  assert.match(await text(page, 'supply'), /Prepaid rent0\.005\d* .*Deposits for rows0\.36 /);
  await go(page, '#/log');
  assert.match(await text(page, 'fallback'), /50 to 55Quorum182.*61Quorum223.*64 to 65Quorum274/);
  await go(page, '#/transaction/16.0');
  assert.match(await text(page, 'view'), /Proofdsdn-replay why LOG --event 16\.0\.1.*The account can spend 14\.99534080 NUSA, but needs 30\.0/);
  await go(page, '#/search/0e8a6ed9f8c1'); // a chunk, as its file's page shortens it
  await titled(page, 'File ');
  assert.match(await text(page, 'view'), /0e8a6ed9f8c1/);
  console.log('ok the verdict, the rent, the outages, a rejection and a chunk of the example');
};

/** The fixture v5-auction, on a server that could not create its index. */
const unindexed = async (page, url) => {
  await page.goto(url, {waitUntil: 'domcontentloaded'});
  await titled(page, 'Overview');
  assert.match(await text(page, 'notice'), /not available.*index/);
  for (const title of ['Storage', 'Computing', 'Economy', 'Validators', 'Log', 'Nodes']) assert.equal(await go(page, '#/' + title.toLowerCase()), title);
  await click(page, '#nodes tbody a');
  await titled(page, 'Node ');
  await click(page, '.facts a[href^="#/account/"]');
  await titled(page, 'Not available');
  await click(page, '[aria-label="History"] button');
  await page.waitForSelector('#events li');
  assert.match(await text(page, 'events'), /Registered node/);
  console.log('ok every tab and a history without the index');
};

/** A new coordinator.  It writes a batch after an idle minute, so its response before that is held fixed here. */
const empty = async (page, url) => {
  let waiting = true;
  await page.setRequestInterception(true);
  page.on('request', (request) => (waiting && request.url().endsWith('/catalogue') ?
    request.respond({status: 503, body: JSON.stringify({code: 'AGAIN', message: 'no batch of the log has been read yet'})}) : request.continue()));
  await page.goto(url, {waitUntil: 'domcontentloaded'});
  await page.waitForSelector('::-p-text(Waiting for the log)');
  waiting = false;
  await fetch(url + 'register', {method: 'POST', body: JSON.stringify({id: 'first', zone: 'first', addr: '127.0.0.1:1'})});
  await titled(page, 'Overview');
  for (const title of ['Storage', 'Nodes', 'Computing', 'Economy', 'Validators', 'Log']) assert.equal(await go(page, '#/' + title.toLowerCase()), title);
  console.log('ok the page waits for the first batch');
};

/** The page /docs of `dsdn-coordinator serve --mock-da` sends a request, and its examples print the same when they are run. */
const docs = async (page, url) => {
  await page.goto(url + 'docs');
  const route = await page.waitForSelector('::-p-xpath(//details[summary/code="POST /schedule"])');
  await (await route.$('summary')).click();
  await route.$eval('textarea', (body) => {
    body.value = JSON.stringify({...JSON.parse(body.value), cpu: 1, mem: 1, disk: 1, id: 'it\'s <b>"$HOME"'});
    body.dispatchEvent(new Event('input', {bubbles: true}));
  });
  await (await route.$('button')).click();
  await page.waitForFunction((output) => output.textContent.includes('{\n  "'), {}, await route.$('.response'));
  const [, shown] = (await route.$eval('.response', (output) => output.textContent)).split('200 application/json');
  assert.equal(JSON.parse(shown).summary.id, 'it\'s <b>"$HOME"');
  const examples = await route.$$eval('div pre', (all) => all.map((source) => source.textContent));
  [['sh', '-c'], ['python3', '-c'], ['node', '--input-type=module', '-e']].forEach(([program, ...options], i) => {
    const output = execFileSync(program, [...options, examples[i]], {encoding: 'utf8', stdio: 'pipe', env: {...process.env, no_proxy: '*'}});
    assert.deepEqual(JSON.parse(output).summary, JSON.parse(shown).summary);
  });
  await page.evaluate(axe);
  await accessible(page);
  console.log('ok /docs sends a request, and its three examples run');
};

/** More tabs than a browser has connections to one server; and the first of them catches up when it is shown again. */
const tabs = async (browser, first, url) => {
  const show = async (tab) => {
    tab.setDefaultTimeout(patience);
    const listens = tab.waitForResponse((answer) => answer.url().endsWith('/live'));
    await Promise.all([listens, tab.goto(url + pages.storage.end, {waitUntil: 'domcontentloaded'})]);
    await settled(tab, pages.storage);
    await tab.waitForSelector('#course rect');
  };
  await show(first);
  let last;
  for (let i = 0; i < 7; i++) await show(last = await browser.newPage());
  console.log('ok eight tabs');

  const batches = (tab) => tab.evaluate(() => document.getElementById('course').viewBox.baseVal.width);
  const grows = (tab, before) => tab.waitForFunction((cnt) => document.getElementById('course').viewBox.baseVal.width > cnt, {}, before);
  const before = Math.max(await batches(first), await batches(last));
  const answer = await fetch(url + 'register', {method: 'POST', body: JSON.stringify({id: 'late', zone: 'late', addr: '127.0.0.1:1'})});
  assert.equal(answer.status, 202);
  await grows(last, before);
  await first.bringToFront();
  await grows(first, before);
  console.log('ok the tab in sight follows the log, and a hidden one catches up');
};

const visit = async (browser, url, name) => {
  const page = await browser.newPage(), wrong = [];
  page.setDefaultTimeout(patience);
  page.on('pageerror', (error) => wrong.push(error.message));
  const tour = {docs, addresses, example, unindexed, empty}[name], expected = (said) => (tour === unindexed || tour === empty) && said.text().includes('status of 503');
  page.on('console', (said) => { if (said.type() === 'error' && !expected(said)) wrong.push(said.text()); });
  page.on('request', (request) => { if (!request.url().startsWith(new URL(url).origin) && !/^(data|file):/.test(request.url())) wrong.push('asks ' + request.url()); });
  if (name === 'tabs') {
    await tabs(browser, page, url);
  } else if (tour) {
    await tour(page, url);
  } else if (name === 'overview' || name === 'market') {
    await looks(page, url, name, 'light', 360);
    await {overview, market}[name](page);
  } else {
    await looks(page, url, name, 'light', 360);
    await looks(page, url, name, 'dark', 1920);
    await keyboard(page, name);
  }
  if (name === 'nodes') await payments(page);
  if (name === 'computing') await workloads(page);
  if (name === 'log') await tables(page);
  if (name === 'phantom') await phantom(page);
  assert.deepEqual(wrong, []);
  console.log('ok no error, no other host');
  await page.close();
};

(async () => {
  assert.ok(visits.length > 0 && visits.length % 2 === 0, 'expected pairs of URL and page');
  const profile = fs.mkdtempSync(path.join(os.tmpdir(), 'dsdn-browser-'));
  const browser = await open(profile);
  try {
    for (let i = 0; i < visits.length; i += 2) await visit(browser, visits[i], visits[i + 1]);
  } finally {
    await browser.close();
    await fs.promises.rm(profile, {recursive: true, force: true, maxRetries: 10}); // the browser's child processes may still write there
  }
})().catch((error) => { console.error(error); process.exitCode = 1; });
