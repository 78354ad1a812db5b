// The yardstick of forward.c: the processor time that a js-libp2p peer takes to receive a signed gossipsub message over TLS, verify it
// and pass it on to one more peer.  Prints microseconds for each message.
//
//     node gossipsub.mjs BYTES
//
// `bench/peers forward` installs the packages and runs a copy of this file beside them.
import { fork } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

const TOPIC = 'bench';
const WARM_UP = 500; // without pauses, for the compiler
const MESSAGES = 150;
const PAUSE_MS = 25;

// js-libp2p needs this function, which Node.js 20 lacks.
if (!('withResolvers' in Promise)) {
  const withResolvers = () => {
    const parts = {};
    return Object.assign(parts, { promise: new Promise((resolve, reject) => Object.assign(parts, { resolve, reject })) });
  };
  Object.assign(Promise, { withResolvers });
}

const [{ createLibp2p }, { tcp }, { tls }, { yamux }, { identify }, { gossipsub }, { multiaddr }] = await Promise.all(
  ['libp2p', '@libp2p/tcp', '@libp2p/tls', '@chainsafe/libp2p-yamux', '@libp2p/identify', '@chainsafe/libp2p-gossipsub', '@multiformats/multiaddr'].map(
    (name) => import(name),
  ),
);

/** @param {string[]} listen */
async function openPeer(listen) {
  const peer = await createLibp2p({
    addresses: { listen },
    transports: [tcp()],
    connectionEncrypters: [tls()],
    streamMuxers: [yamux()],
    services: { identify: identify(), pubsub: gossipsub() },
  });
  peer.services.pubsub.subscribe(TOPIC);
  return peer;
}

async function runRelay() {
  const peer = await openPeer(['/ip4/127.0.0.1/tcp/0']);
  process.on('message', () => process.send?.(process.cpuUsage()));
  process.on('disconnect', () => process.exit(0));
  process.send?.(peer.getMultiaddrs()[0].toString());
}

/** @param {number} bytes */
async function measure(bytes) {
  const relay = fork(fileURLToPath(import.meta.url));
  const [address] = await once(relay, 'message');
  const [source, sink] = [await openPeer([]), await openPeer([])];
  const usedUs = async () => {
    relay.send('time');
    const [{ user, system }] = await once(relay, 'message');
    return user + system;
  };
  const sendOne = () => Promise.all([once(sink.services.pubsub, 'message'), source.services.pubsub.publish(TOPIC, randomBytes(bytes))]);

  for (const peer of [source, sink]) await peer.dial(multiaddr(address));
  while ([source, sink].some((peer) => peer.services.pubsub.getMeshPeers(TOPIC).length === 0)) await sleep(100);
  await sleep(500);
  for (let i = 0; i < WARM_UP; i++) await sendOne();
  const before = await usedUs();
  for (let i = 0; i < MESSAGES; i++) await Promise.all([sendOne(), sleep(PAUSE_MS)]);
  process.stdout.write(`${Math.round(((await usedUs()) - before) / MESSAGES)}\n`);
  process.exit(0);
}

await (process.send ? runRelay() : measure(Number(process.argv[2])));
