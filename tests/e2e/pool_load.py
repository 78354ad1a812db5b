"""Sends transfers to a real coordinator, and compares its event stream with the log.  test_pool.sh prepares the network.

usage: pool_load.py keys AUTHORS
       pool_load.py scenario AUTHORS TRANSACTIONS URL COORDINATOR_COMMAND...
       pool_load.py rate AUTHORS SECONDS URL COORDINATOR_COMMAND...
"""
import bisect
import collections
import ctypes
import ctypes.util
import hashlib
import http.client
import json
import os
import random
import struct
import subprocess
import sys
import threading
import time
import urllib.request

sodium = ctypes.CDLL(ctypes.util.find_library('sodium'))
PATIENCE = float(os.environ.get('DSDN_PATIENCE', 120))
CHUNK = 500  # transactions in one request
HOUR_MS = 3600000


def now_ms():
    return int(time.time() * 1000)


def check(condition, message):
    if not condition:
        sys.exit(f'FAIL: {message}')


def wait_for(condition, what, progress=lambda: None):
    """Gives up only when `progress` has not changed for a long time."""
    last, deadline = None, time.time() + PATIENCE
    while not condition():
        if progress() != last:
            last, deadline = progress(), time.time() + PATIENCE
        check(time.time() < deadline, f'waiting in vain for {what}')
        time.sleep(0.1)


class Key:
    def __init__(self, seed):
        public, self.secret = ctypes.create_string_buffer(32), ctypes.create_string_buffer(64)
        sodium.crypto_sign_seed_keypair(public, self.secret, seed)
        self.public, self.nonce = public.raw, 0

    def next_nonce(self):
        self.nonce += 1
        return self.nonce


def author_keys(count):
    return [Key(hashlib.sha256(b'author %d' % i).digest()) for i in range(count)]


def frame(event_type, payload):
    return struct.pack('<HBB', event_type, 1, len(payload)) + payload


class Transaction:
    """The log does not list IDs, so each one carries its serial number: as the amount, or as the price of a report."""

    def __init__(self, network, key, nonce, price, valid_until):
        self.serial = len(network.sent) + 1
        self.key, self.nonce, self.price, self.valid_until = key, nonce, price, valid_until
        self.accepted_ms = self.batch = self.outcome = None
        self.in_doubt = False  # the coordinator was killed before it answered
        if price is None:
            events = [frame(0x080E, struct.pack('<QQ32xQQ8x', 2**62, 0, 4 << 32, self.serial))]
        else:
            events = [frame(0x080F, struct.pack('<QQ', 30000, price)), frame(0x0801, network.recipient + struct.pack('<xQ10x', self.serial))]
        body = b''.join(events)
        head = struct.pack('<B32sQQHI', 1, key.public, nonce, valid_until, len(events), len(body))
        digest = hashlib.sha256(b'\x0ddsdn/bundle/1' + network.genesis + head + body).digest()
        signature = ctypes.create_string_buffer(64)
        sodium.crypto_sign_detached(signature, None, digest, ctypes.c_ulonglong(32), key.secret)
        self.id, self.bytes = digest.hex(), b'\x01' + head + signature.raw + body
        network.sent.append(self)


class Network:
    def __init__(self, url, command):
        self.url, self.command, self.process = url, command, None
        with open('init.out') as hash_file, open('genesis.json') as genesis_file, open('v1.key') as key_file:
            self.genesis = bytes.fromhex(json.load(hash_file)['genesis'])
            parameters = {p['key']: int(p['value']) for p in json.load(genesis_file)['payload']['params']}
            self.validator = Key(bytes.fromhex(key_file.read()))
        self.batch_bundles, self.interval_ms = parameters['batch_bundles'], parameters['batch_interval_ms']
        self.recipient = self.validator.public
        self.sent, self.ends = [], collections.defaultdict(list)
        self.confirmed = 0
        self.last_id, self.gaps, self.hang_up = '', [], threading.Event()

    def get(self, path):
        try:
            with urllib.request.urlopen(self.url + path, timeout=PATIENCE) as response:
                return json.load(response)
        except (OSError, http.client.HTTPException):
            check(self.process.poll() is None, 'the coordinator has exited; see coordinator.log')
            return None

    def start(self):
        with open('coordinator.log', 'a') as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
        check(self.process.stdout.readline(), 'the coordinator does not start; see coordinator.log')
        self.connect()
        self.listening_ms = now_ms()
        wait_for(lambda: self.get('/ready'), 'the coordinator')

    def connect(self):
        request = urllib.request.Request(self.url + '/events', headers={'Last-Event-ID': self.last_id})
        self.listener = threading.Thread(target=self.listen, args=[urllib.request.urlopen(request)], daemon=True)
        self.listener.start()

    def listen(self, stream):
        event = {}
        try:
            for line in stream:
                if line != b'\n':
                    name, _, value = line.decode().rstrip('\n').partition(': ')
                    event[name] = value
                    continue
                self.last_id, kind = event.get('id', self.last_id), event.get('event', '')
                if kind == 'gap':
                    self.gaps.append(json.loads(event['data'])['reason'])
                elif kind.startswith('tx_'):
                    end = json.loads(event['data'])
                    self.ends[end['id']].append((kind, end.get('reason'), end.get('sequence')))
                    self.confirmed += kind == 'tx_confirmed'
                    if self.hang_up.is_set():
                        return stream.close()
                event = {}
        except (OSError, http.client.HTTPException):
            pass

    def post(self, transactions):
        request = urllib.request.Request(self.url + '/bundles', b''.join(t.bytes for t in transactions))
        try:
            response = urllib.request.urlopen(request, timeout=PATIENCE)
        except urllib.error.HTTPError as refusal:
            response = refusal
        answer = json.load(response)
        check('accepted' in answer, f'the coordinator answers {answer}')
        accepted, time_ms = set(answer['accepted']), now_ms()
        for t in transactions:
            if t.id in accepted:
                t.accepted_ms = time_ms
        for refusal in answer['refused']:
            check(refusal['code'] in ('NONCE_TAKEN', 'NONCE_USED', 'EXPIRED'), f'unexpected refusal: {refusal}')

    def report(self):
        if self.validator.nonce < 500:  # the free allowance of a day
            self.post([Transaction(self, self.validator, self.validator.next_nonce(), None, now_ms() + HOUR_MS)])

    def drain(self, reporting):
        def empty():
            pool = self.get('/status')['pool']
            if reporting and pool['waiting'] > self.batch_bundles:
                self.report()
                time.sleep(0.2)
            return not pool['waiting'] and not pool['taken']

        wait_for(empty, 'an empty pool', lambda: len(self.ends))
        recent = [t.id for t in self.sent if t.accepted_ms and t.accepted_ms > self.listening_ms and not t.in_doubt]
        wait_for(lambda: not self.listener.is_alive() or all(i in self.ends for i in recent), 'the last reports', lambda: len(self.ends))
        check(self.listener.is_alive(), 'the event stream was cut off')

    def stop(self):
        if self.process:
            self.process.terminate()
            self.process.wait()

    def read_log(self):
        """Returns the time and the transactions of each batch that has some of ours, by sequence number."""
        batches = {}
        listing = subprocess.Popen(['dsdn-replay', 'inspect', 'coordinator/log', '--require', 'authorised', '--format', 'ndjson', '--quiet',
                                    '--where', 'type == Transfer || type == ValidatorReported'], stdout=subprocess.PIPE)
        for event in map(json.loads, listing.stdout):
            payload = event['payload']
            t = self.sent[int(payload['amount']['units'] if event['type'] == 'Transfer' else payload['price']) - 1]
            check(t.batch is None, f'transaction {t.id} is in the log twice')
            t.batch, t.outcome = int(event['seq']), event['outcome']
            batches.setdefault(t.batch, (int(event['time_ms']), []))[1].append(t)
        check(listing.wait() == 0, 'cannot read the log')
        periods = [time_ms // self.interval_ms for time_ms, _ in batches.values()]
        check(len(set(periods)) == len(periods), 'two batches were made in one period of batch_interval_ms')
        check(all(len(ts) <= self.batch_bundles for _, ts in batches.values()), 'a batch exceeds batch_bundles')
        return batches


# ---- the scenario ----

def make_chunk(network, keys, rng, late):
    """Mostly plain transfers.  `late` holds those that are kept back, to fill a gap with the next chunk."""
    chunk = late[:]
    late.clear()
    while len(chunk) < CHUNK:
        key, luck = rng.choice(keys), rng.random()
        old = rng.choice(network.sent[-2000:] or [None]) if luck < 0.05 else None
        if old and old.price:
            chunk.append(Transaction(network, old.key, old.nonce, 2 * old.price, now_ms() + HOUR_MS))
        elif luck < 0.06:
            key.next_nonce()  # a gap that stays
        elif luck < 0.07:
            late.append(Transaction(network, key, key.next_nonce(), rng.randint(8, 80), now_ms() + HOUR_MS))
        elif luck < 0.10:
            chunk.append(Transaction(network, key, key.next_nonce(), 8, now_ms() + rng.randint(500, 3000)))
        else:
            chunk.append(Transaction(network, key, key.next_nonce(), rng.randint(8, 80), 0 if luck < 0.15 else now_ms() + HOUR_MS))
    return chunk


def kill_during(network, chunk):
    for t in chunk:
        t.in_doubt = True
    killer = threading.Timer(0.02, network.process.kill)
    killer.start()
    try:
        network.post(chunk)
    except (OSError, http.client.HTTPException, ValueError):
        pass
    killer.join()
    network.process.wait()
    network.listener.join()
    network.start()
    network.post(chunk)


def restart_unheard(network, chunk):
    """Transactions end while nobody listens, and then the coordinator is restarted."""
    def confirmed():
        return network.get('/status')['pool']['tx_confirmed']

    network.hang_up.set()
    network.post(chunk[:len(chunk) // 2])
    network.listener.join()
    network.hang_up.clear()
    before = confirmed()
    network.post(chunk[len(chunk) // 2:])
    wait_for(lambda: confirmed() > before, 'a confirmation that nobody hears')
    network.stop()
    network.start()


def check_ends(network, batches):
    """Returns how the accepted transfers ended.  The kill can lose the one report that is being written."""
    tally, used = collections.Counter(), collections.Counter((t.key, t.nonce) for t in network.sent if t.batch is not None)
    check(max(used.values()) == 1, 'two transactions with one nonce are in the log')
    for t in network.sent:
        ends = network.ends.get(t.id, [])
        check(len(ends) <= 1, f'transaction {t.id} was reported twice: {ends}')
        check(t.accepted_ms or t.in_doubt or (not ends and t.batch is None), f'transaction {t.id} was refused, but has ended')
        if not t.accepted_ms or t.price is None:
            continue
        check(t.outcome in (None, 'OK'), f'transaction {t.id} was published, and has the outcome {t.outcome}')
        if t.batch is not None:
            check(ends in ([], [('tx_confirmed', None, t.batch)]), f'transaction {t.id} is in batch {t.batch}, but the report is {ends}')
            ended_ms = batches[t.batch][0]
        else:
            replaced = t.replaced_ms is not None
            expired = 0 < t.valid_until < now_ms()
            check(replaced or expired or ends and ends[0][1] == 'NONCE_USED', f'transaction {t.id} is lost: {ends}')
            check(not ends or ends[0][0] != 'tx_confirmed', f'transaction {t.id} is confirmed, but is not in the log')
            ended_ms = min(t.replaced_ms if replaced else 2**63, t.valid_until if expired else 2**63)
        check(ends or ended_ms <= network.listening_ms, f'transaction {t.id} ended after the restart without a report')
        tally[(ends[0][1] or 'confirmed').lower() if ends else 'ended during the kill'] += 1
    return tally


def note_replacements(network):
    newest = {}
    for t in reversed(network.sent):
        later = newest.get((t.key, t.nonce))
        t.replaced_ms = later and (0 if later.in_doubt else later.accepted_ms)
        if t.accepted_ms or t.in_doubt:
            newest[t.key, t.nonce] = t


def check_order(network, batches):
    """No batch takes a cheaper transfer while a dearer one is ready, or leaves a report waiting.  Returns the number of cases."""
    times = [time_ms for time_ms, _ in batches.values()]
    cheapest = [min((t.price for t in ts if t.price), default=2**63) for _, ts in batches.values()]
    place = {sequence: i for i, sequence in enumerate(batches)}
    overtaken = reports_in_full = 0
    free_ms, included = collections.Counter(), {(t.key, t.nonce) for t in network.sent if t.batch is not None}
    for t in sorted((t for t in network.sent if t.accepted_ms or t.in_doubt), key=lambda t: (t.nonce, t.batch is None)):
        if t.batch is None:
            check(t.price, f'the report {t.id} is not in the log')
            if t.valid_until < now_ms():  # until it expired, it kept its author's later transactions waiting
                free_ms[t.key] = max(free_ms[t.key], t.valid_until + 1)
            continue
        if t.price is None:
            check(place[t.batch] <= bisect.bisect_right(times, t.accepted_ms + 1), f'the report {t.id} was crowded out')
            reports_in_full += len(batches[t.batch][1]) == network.batch_bundles
        elif t.accepted_ms and (t.nonce == 1 or (t.key, t.nonce - 1) in included):
            passed = cheapest[bisect.bisect_right(times, max(t.accepted_ms + 1, free_ms[t.key])):place[t.batch]]
            check(min(passed, default=t.price) >= t.price, f'transaction {t.id} offers {t.price}, but waited behind {passed}')
            overtaken += bool(passed)
        free_ms[t.key] = max(free_ms[t.key], batches[t.batch][0])
    return overtaken, reports_in_full


def scenario(network, keys, count):
    rng, late, chunks = random.Random(5), [], count // CHUNK
    for i in range(chunks):
        if i == chunks // 2:
            wait_for(lambda: network.confirmed, 'the first confirmation')
            kill_during(network, make_chunk(network, keys, rng, late))
        elif i == chunks // 4:
            restart_unheard(network, make_chunk(network, keys, rng, late))
        else:
            network.post(make_chunk(network, keys, rng, late))
        network.report()
    network.drain(reporting=True)
    network.stop()
    batches = network.read_log()
    note_replacements(network)
    tally = check_ends(network, batches)
    check(network.gaps == ['CRASH'], f'the stream reports the gaps {network.gaps}')
    unreported = [t.id for t in network.sent if t.accepted_ms and not t.in_doubt and t.id not in network.ends]
    check(len(unreported) <= 1, f'{len(unreported)} reports are lost')
    overtaken, reports_in_full = check_order(network, batches)
    print(f'{sum(tally.values())} of {chunks * CHUNK} transfers were accepted, and each ended once: {dict(tally)}')
    print(f'{len(batches)} batches; {overtaken} transfers waited, all behind dearer ones; {network.validator.nonce} reports were in the '
          f'next batch, {reports_in_full} of them in a full one')
    check(tally['confirmed'] and tally['replaced'] and overtaken and reports_in_full, 'the run did not cover every case')


# ---- throughput ----

def rate(network, keys, seconds):
    """Offers the target rate, with a lead of two batches so that the first ones are full too."""
    target = 1000 * network.batch_bundles / network.interval_ms
    start = time.time()
    while (elapsed := time.time() - start) < seconds:
        due = [keys[i % len(keys)] for i in range(len(network.sent), 2 * network.batch_bundles + int(elapsed * target))]
        if due:
            network.post([Transaction(network, key, key.next_nonce(), 8, now_ms() + HOUR_MS) for key in due])
        time.sleep(0.1)
    end_ms = now_ms()
    network.drain(reporting=False)
    network.stop()
    batches = [(time_ms // network.interval_ms, len(ts)) for time_ms, ts in network.read_log().values() if time_ms <= end_ms]
    check(network.confirmed == len(network.sent), f'{network.confirmed} of {len(network.sent)} transfers are confirmed')
    check(len(batches) > 1, 'the run is too short')
    measured = 1000 * sum(count for _, count in batches[1:]) / ((batches[-1][0] - batches[0][0]) * network.interval_ms)
    print(f'{measured:.1f} transfers a second for {seconds} s (target {target:.1f}); all {network.confirmed} are confirmed')
    sys.exit(0 if measured >= 0.995 * target else 3)


def main(mode, authors, size=None, url=None, *command):
    keys = author_keys(int(authors))
    if mode == 'keys':
        print('\n'.join(key.public.hex() for key in keys))
        return
    network = Network(url, command)
    try:
        network.start()
        {'scenario': scenario, 'rate': rate}[mode](network, keys, int(size))
    finally:
        network.stop()


main(*sys.argv[1:])
