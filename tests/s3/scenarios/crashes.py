"""Scenario 3: no acknowledged write is lost when the gateway or the network around it fails."""
import itertools
import os
import random
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from rig import BROKEN, MIB, Gateway, Network, check, check_same, content, main, wait_for

SEED = int(os.environ.get('DSDN_SEED', random.randrange(1 << 30)))


class Writer:
    """Changes a few keys of its own at random, and knows what they must hold."""

    def __init__(self, gateway, number):
        self.gateway, self.random = gateway, random.Random(SEED + number)
        self.objects = {f'writer-{number}/{n}': None for n in range(12)}
        self.unanswered, self.acknowledged = None, 0

    def change(self):
        key, source = self.random.sample(sorted(self.objects), 2)
        path, draw = f'data/{key}', self.random.random()
        if draw < 0.15:
            self.unanswered = key, None
            self.gateway.ok('DELETE', path)
        elif draw < 0.3 and self.objects[source] is not None:
            self.unanswered = key, self.objects[source]
            self.gateway.put(path, headers={'x-amz-copy-source': f'data/{source}'})
        elif draw < 0.305:
            parts = [self.random.randbytes(5 * MIB), self.random.randbytes(1000)]
            self.unanswered = key, b''.join(parts)
            self.gateway.put_parts(path, parts)
        else:
            self.unanswered = key, self.random.randbytes(self.random.randrange(2 * MIB if draw < 0.33 else 9000))
            self.gateway.put(path, self.unanswered[1])
        self.objects[key], self.unanswered = self.unanswered[1], None
        self.acknowledged += 1

    def write_until_killed(self):
        try:
            while True:
                self.change()
        except BROKEN:
            pass

    def verify(self):
        for key, expected in self.objects.items():
            self.objects[key] = found = self.gateway.get(f'data/{key}')
            check(found == expected or (key, found) == self.unanswered, f'{key} is neither the acknowledged nor the next version (seed {SEED})')
        self.unanswered = None


def objects_of(writers):
    return {key: data for writer in writers for key, data in writer.objects.items() if data is not None}


def kills():
    network, rounds, timing = Network(), int(os.environ.get('DSDN_KILLS', 40)), random.Random(SEED)
    options = '--commit-every', 1, '--spool', 64
    gateway = Gateway(network, *options)
    gateway.put('data')
    writers = [Writer(gateway, n) for n in range(4)]
    with ThreadPoolExecutor(len(writers)) as pool:
        for _ in range(rounds):
            running = [pool.submit(writer.write_until_killed) for writer in writers]
            time.sleep(timing.uniform(0, timing.choice([0.3, 2])))
            gateway.kill()
            for future in running:
                future.result()
            gateway.start(*options)
            if timing.random() < 0.25:  # also while it recovers
                time.sleep(timing.uniform(0, 0.2))
                gateway.kill()
                gateway.start(*options)
            list(pool.map(Writer.verify, writers))
    gateway.wait_until_published()
    check_same(f'the network (seed {SEED})', network.download('dsdn://data'), objects_of(writers))
    network.dsdn('bucket', 'verify', 'data')
    return (f'{rounds} kills, {sum(writer.acknowledged for writer in writers)} acknowledged writes, '
            f'{network.status("data")["generation"]} commits, none lost')


def erased_disk():
    network, kept = Network(), []
    gateway = Gateway(network, '--commit-every', 1)
    gateway.put('data')
    for attempt in range(4):
        keys, acknowledged = [], 0
        killer = threading.Timer(random.Random(SEED + attempt).uniform(0.1, 2.5), gateway.process.kill)
        try:
            for n in itertools.count():
                keys.append(f'{attempt}/{n:06}')
                gateway.put(f'data/{keys[-1]}', content(keys[-1], 2000), headers={'if-none-match': '*'} if n == 20 else {})
                acknowledged = n + 1
                if n == 20:
                    killer.start()
                time.sleep(0.005)
        except BROKEN:
            pass
        gateway.erase('--commit-every', 1)
        gateway.put(f'data/after-{attempt}', headers={'if-none-match': '*'})  # a commit that was under way has arrived or lost by then
        found = gateway.list('data', f'{attempt}/')
        check(found == keys[:len(found)], f'the bucket is not a prefix of the writes (seed {SEED})')
        check(len(found) >= acknowledged > 20, f'{len(found)} writes are left, and {acknowledged} were acknowledged')
        check(all(gateway.get(f'data/{key}') == content(key, 2000) for key in found), 'an object has other bytes')
        kept.append(f'{len(found)} of {len(keys) - 1}')
    return f'prefixes of {", ".join(kept)} writes are left'


def failing_network():
    """Nobody touches the gateway."""
    network, waits = Network(), []
    gateway = Gateway(network, '--commit-every', 1, '--ack', 'spool')
    gateway.put('data')
    writer = Writer(gateway, 0)

    def write():
        for _ in range(100):
            writer.change()
            time.sleep(0.02)

    for victims in ['coordinator'], ['devnet'], [1, 2, 3, 4]:
        write()
        for victim in victims:
            network.run('kill', victim)
        write()
        for victim in victims:
            network.run('again', victim)
        waits.append(gateway.wait_until_published())
    write()
    network.run('wipe', 2)
    write()
    waits.append(gateway.wait_until_published())
    network.run('kill', 3)  # for good
    write()
    waits.append(gateway.wait_until_published(900))
    check_same(f'the network (seed {SEED})', network.download('dsdn://data'), objects_of([writer]))
    return ('published {:.0f} s after the return of the coordinator, {:.0f} s of the primary, {:.0f} s of all nodes, '
            '{:.0f} s after a node lost its disk, and {:.0f} s after one left'.format(*waits))


def first_holder_dies():
    """A large pack goes to one node, from which the others fetch it.  A main network counts a dead node's copy for half an hour."""
    network = Network(DSDN_CHAIN_ID='celestia', DSDN_BLOCK_MS='1000', DSDN_PARAMETERS='')
    gateway, data = Gateway(network, '--ack', 'spool'), content(0, 4 * MIB)
    gateway.put('data')
    gateway.put('data/large', data)

    def holders():
        return {node for node in (1, 2, 3, 4) if any(chunk.stat().st_size > MIB for chunk in network.chunks(node))}

    wait_for('the first copy', holders)
    first = min(holders())
    others = [int((network.dir / f'node-{node}.pid').read_text()) for node in (1, 2, 3, 4) if node != first]
    for pid in others:
        os.kill(pid, signal.SIGSTOP)
    time.sleep(5)  # for its proof to reach the log
    copies = len(holders())
    network.run('kill', first)
    for pid in others:
        os.kill(pid, signal.SIGCONT)
    waited = gateway.wait_until_published()
    check(network.download('dsdn://data') == {'large': data}, 'the object has other bytes')
    return f'published {waited:.0f} s after the death of a node with one of {copies} copies'


def full_disk():
    network, disk, objects = Network(), Path('disk').resolve(), {}
    disk.mkdir()
    subprocess.run(['mount', '-t', 'tmpfs', '-o', 'size=96m', 'tmpfs', disk], check=True)
    try:
        gateway = Gateway(network, '--commit-every', 1, data=disk / 's3')
        gateway.put('data')
        with open(disk / 'ballast', 'wb') as ballast:
            os.posix_fallocate(ballast.fileno(), 0, 80 * MIB)

        def accepts():
            key = str(len(objects))
            try:
                status = gateway.request('PUT', f'data/{key}', content(key, 300000)).status
            except ConnectionError:  # refused before the body was sent
                status = 503
            check(status == 200 or status >= 500, f'status {status} on a full disk')
            if status == 200:
                objects[key] = content(key, 300000)
            return status == 200

        while accepts():
            check(len(objects) < 1000, 'the disk never fills')
        for _ in range(10):
            accepts()
            time.sleep(0.5)
        check(gateway.process.poll() is None, 'the gateway has ended')
        check_same('the full gateway', {key: gateway.get(f'data/{key}') for key in objects}, objects)
        (disk / 'ballast').unlink()
        waited = wait_for('a write to be accepted', accepts) + gateway.wait_until_published()
        check_same('the network', network.download('dsdn://data'), objects)
        return f'{len(objects)} acknowledged writes, all published {waited:.0f} s after space was freed'
    finally:
        subprocess.run(['umount', '--lazy', disk], check=True)


main(kills, erased_disk, failing_network, first_holder_dies, full_disk)
