// The storage module in Chromium, against the gateway that the AWS_ variables name.  tests/s3/clients/javascript.sh runs it.
'use strict';
const assert = require('node:assert/strict');
const fs = require('node:fs');
const http = require('node:http');
const path = require('node:path');
const {execFileSync} = require('node:child_process');
const {once} = require('node:events');
const {createRequire} = require('node:module');
const puppeteer = require('puppeteer-core');

const requireS3 = createRequire(path.join(__dirname, '../s3/package.json'));
const {S3} = requireS3('@aws-sdk/client-s3');
const browserPath = process.env.CHROMIUM || execFileSync('sh', ['-c', 'command -v chromium'], {encoding: 'utf8'}).trim();
const patience = 1000 * Number(process.env.DSDN_PATIENCE || 300);
const s3 = new S3({forcePathStyle: true}), Bucket = 'page', size = 1500000;

const presign = (key, ...options) =>
  execFileSync('dsdn', ['s3', 'presign', `${Bucket}/${key}`, '--endpoint', process.env.AWS_ENDPOINT_URL, ...options], {encoding: 'utf8'}).trim();

const files = http.createServer((request, response) => {
  if (request.url !== '/storage.js') return void response.writeHead(200, {'Content-Type': 'text/html'}).end();
  response.writeHead(200, {'Content-Type': 'text/javascript'}).end(fs.readFileSync(path.join(__dirname, '../../sdks/node/browser/storage.js')));
});

/** Runs in the page. */
async function roundTrip(put, get, absent, size) {
  const {upload, download} = await import('/storage.js');
  const percents = [], failure = (promise) => promise.then(() => 'none', (error) => `${error.name} ${error.code}`), stop = new AbortController();
  await upload(put, new Blob([new Uint8Array(size).fill(7)], {type: 'image/png'}), {onProgress: ({percent}) => percents.push(percent)});
  const blob = await download(get), stopped = failure(download(get, {signal: stop.signal}));
  stop.abort();
  const intact = blob.size === size && new Uint8Array(await blob.arrayBuffer()).every((byte) => byte === 7);
  return {percents: percents.slice(-2), type: blob.type, intact, failures: [await stopped, await failure(download(absent)), await failure(upload(get, 'other'))]};
}

const main = async () => {
  await once(files.listen(0, '127.0.0.1').unref(), 'listening');
  await s3.createBucket({Bucket});
  const origin = `http://127.0.0.1:${files.address().port}`, put = presign('photo', '--put');
  const browser = await puppeteer.launch({
    executablePath: browserPath, headless: true, timeout: patience, protocolTimeout: patience, acceptInsecureCerts: true,
    args: ['--disable-gpu', '--disable-quic', '--no-first-run', '--disable-background-networking', '--disable-component-update', '--disable-sync',
      '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost, EXCLUDE *.localhost', '--no-proxy-server',
      '--disable-site-isolation-trials', ...(process.getuid() === 0 ? ['--no-sandbox'] : [])]});
  try {
    const [page] = await browser.pages();
    await page.goto(origin, {timeout: patience});
    assert.match(await page.evaluate(async (url) => (await import('/storage.js')).upload(url, 'early').catch((error) => error.message), put), /CORS/);
    await s3.putBucketCors({Bucket, CORSConfiguration: {CORSRules: [{AllowedOrigins: [origin], AllowedMethods: ['GET', 'PUT'], AllowedHeaders: ['*']}]}});
    assert.deepEqual(await page.evaluate(roundTrip, put, presign('photo'), presign('absent'), size), {
      percents: [99, 100], type: 'image/png', intact: true, failures: ['AbortError 20', 'StorageError NoSuchKey', 'StorageError SignatureDoesNotMatch']});
    assert.equal((await s3.headObject({Bucket, Key: 'photo'})).ContentLength, size);
    await s3.deleteObject({Bucket, Key: 'photo'});
    await s3.deleteBucket({Bucket});
  } finally {
    await browser.close();
  }
};

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
