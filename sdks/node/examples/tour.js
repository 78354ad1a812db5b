// A tour of the SDK.  Usage: node tour.js COUNT.wasm, where the module is built from sdks/tour/count.c.
import {connect, DsdnError} from 'dsdn';

const net = await connect();
try {
  const file = await net.upload('tour.txt', 'the cat and the hat');
  console.log(`uploaded ${file.name}: ${file.size} bytes, ${file.public ? 'public' : 'encrypted'}`);
  const text = await net.download('tour.txt');
  console.log(`downloaded: ${text}`);

  let last = '';
  const workload = await net.run(process.argv[2], {audience: 'public', args: ['the'], input: text});
  const result = await workload.wait({onProgress: ({percent, stage}) => (last = `${percent}% ${stage}`)});
  console.log(`progress: ${last}`);
  process.stdout.write(`exit code ${result.exitCode}: ${result.output}`);

  const controller = new AbortController();
  const upload = net.upload('large.bin', Buffer.alloc(1 << 20), {signal: controller.signal});
  controller.abort();
  await upload.catch((error) => {
    if (error.name !== 'AbortError') throw error;
    console.log('cancelled an upload');
  });

  await workload.cancel().catch((error) => console.log(`too late to cancel the workload: ${error.code}`));

  try {
    await net.download('missing.txt');
  } catch (error) {
    if (!(error instanceof DsdnError)) throw error;
    console.log(`error: ${error.code}`);
    console.log(`en: ${error.message} ${error.suggestion}`);
    console.log(`id: ${error.messageId} ${error.suggestionId}`);
  }
} finally {
  await net.close();
}
