"""Scenario 6: several writers, and a rollback of the log."""
import itertools
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from rig import MIB, Gateway, Network, check, check_same, content, in_parallel, main, wait_for, write_folder

CONFLICTS = '.dsdn/conflicts/'


def read_anew(network):
    """With the conflicts, which `dsdn sync` leaves out."""
    gateway = Gateway(network, home=network.new_home(), tokens=0)
    return {key: gateway.get(f'data/{key}') for key in gateway.list('data')}


def takeover():
    network, stop = Network(), threading.Event()
    first = Gateway(network, '--commit-every', 2)
    first.put('data', b'')
    first.put('data/ready', headers={'if-none-match': '*'})
    second = Gateway(network, home=network.new_home(), tokens=0)
    check(second.request('PUT', 'data/early', b'x').status == 403, 'a second gateway writes without a takeover')
    written, granted, numbers = {first: {}, second: {}}, {first: [], second: []}, itertools.count()

    def write(gateway):  # the second goes on where the first is, so both write the same keys
        for n in itertools.count(len(written[first])):
            key, data = f'object/{n}', f'{gateway.port} {n}'.encode()
            if stop.wait(0.01):
                return
            response = gateway.request('PUT', f'data/{key}', data)
            check(response.status in (200, 403), f'PUT: {response.status} {response.body}')
            if response.status == 200:
                written[gateway][key] = data
            elif gateway is first:
                return

    def lock(gateway):  # the second asks for the locks that the first may be about to grant
        while not stop.wait(0.05):
            n = next(numbers) if gateway is first else next(contested)
            response = gateway.request('PUT', f'data/lock/{n}', str(gateway.port).encode(), headers={'if-none-match': '*'})
            check(response.status in (200, 403, 409, 412), f'lock: {response.status} {response.body}')
            if response.status == 200:
                granted[gateway].append(n)

    with ThreadPoolExecutor(16) as pool:
        running = [pool.submit(write, first)] + [pool.submit(lock, first) for _ in range(4)]
        try:
            wait_for('locks of the first gateway', lambda: len(granted[first]) >= 8)
            second.restart('--take-over', '--commit-every', 2)
            contested = itertools.count(max(granted[first]) - 2)
            running += [pool.submit(write, second)] + [pool.submit(lock, second) for _ in range(4)]
            wait_for('locks of the second gateway', lambda: len(granted[second]) >= 8)
            wait_for('the first gateway to stop writing', running[0].done)
        finally:
            stop.set()
        for future in running:
            future.result()
    first.wait_until_published()
    second.wait_until_published()

    found = read_anew(network)
    rescued = {(key.split('/', 3)[3], data) for key, data in found.items() if key.startswith(CONFLICTS)}
    check(not set(granted[first]) & set(granted[second]), 'a lock was granted twice')
    for gateway in first, second:
        check(all(found.get(f'lock/{n}') == str(gateway.port).encode() for n in granted[gateway]), 'a lock has another holder')
        lost = [key for key, data in written[gateway].items() if found.get(key) != data and (key, data) not in rescued]
        # What the first had committed before the second wrote the key is an ordinary overwrite.
        lost = [key for key in lost if gateway is second or key not in written[second]]
        check(not lost, f'acknowledged writes are neither in the bucket nor among the conflicts: {lost[:5]}')
    return (f'{len(written[first])} + {len(written[second])} writes, {len(rescued)} conflicts, '
            f'{len(granted[first])} + {len(granted[second])} locks, none twice')


def absent_writer():
    """The first gateway is down during the takeover, with writes that it has confirmed from its spool."""
    network = Network()
    first = Gateway(network, '--ack', 'spool')
    first.put('data')
    first.put('data/ready')
    first.wait_until_published()
    network.run('kill', 'coordinator')
    for n in range(20):
        first.put(f'data/{n}', b'first')
    first.kill()
    network.run('again', 'coordinator')
    second = Gateway(network, '--take-over', home=network.new_home(), tokens=0)
    for n in range(10):
        second.put(f'data/{n}', b'second', headers={'if-none-match': '*'} if n == 9 else {})
    first.start()
    first.wait_until_published()
    found = read_anew(network)
    rescued = {key.split('/', 3)[3]: found.pop(key) for key in list(found) if key.startswith(CONFLICTS)}
    check_same('the bucket', found, {str(n): b'second' if n < 10 else b'first' for n in range(20)} | {'ready': b''})
    check_same('the conflicts', rescued, {str(n): b'first' for n in range(10)})
    check(first.request('PUT', 'data/late', b'x').status == 403, 'the former writer still writes')
    return 'of 20 unpublished writes, 10 are applied and 10 are among the conflicts'


def two_syncs():
    network, expected = Network(), {}
    homes = [network.home, network.new_home(), network.home]
    for attempt in range(3):  # in the first, none of them finds a bucket or a funded space
        for n in range(len(homes)):
            files = {f'{attempt}-{n}/{i}': content(f'{attempt} {n} {i}', 3000) for i in range(300)}
            write_folder(f'folder-{n}', files)
            expected |= files
        in_parallel(lambda n: network.dsdn('sync', f'folder-{n}', 'dsdn://shared', home=homes[n]), range(len(homes)))
        check_same('the bucket', network.download('dsdn://shared'), expected)
    return f'three times three at once from two homes, all {len(expected)} files arrive'


def rollback():
    """During an outage a quorum certifies batches, and the spool fills.  The quorum is then lost with the coordinator, whose backup
    continues on the primary."""
    key = subprocess.run(['dsdn', 'key', 'validator.key'], capture_output=True, text=True, check=True).stdout.strip()
    network = Network(DSDN_VALIDATOR=key, DSDN_FALLBACK='quorum:127.0.0.1:19000', FALLBACK_TRIGGER_SECS='2',
                      DSDN_PARAMETERS='answer_ms=3600000 authority_timeout_ms=2000')
    with open('validator.log', 'w') as log:
        validator = subprocess.Popen(['dsdn-validator', '--genesis', network.dir / 'genesis.json', '--da', network.said('devnet', 'url'), '--key',
                                      'validator.key', '--data', 'validator', '--poll', '80', '--listen', '127.0.0.1:19000', '--http', '127.0.0.1:0'],
                                     stdout=log, stderr=log)
    try:
        gateway, objects = Gateway(network, '--spool', 64, '--fallback', network.variables['DSDN_FALLBACK']), {}
        gateway.put('data')

        def commit(name):
            for n in range(20):
                objects[f'{name}/{n}'] = content(f'{name} {n}', 50000)
                gateway.put(f'data/{name}/{n}', objects[f'{name}/{n}'], headers={'if-none-match': '*'} if n == 19 else {})

        commit('before')
        network.run('kill', 'coordinator')
        shutil.copytree(network.dir / 'coordinator', 'backup', ignore=shutil.ignore_patterns('*.sock'))
        network.run('again', 'coordinator')
        time.sleep(2)
        network.run('kill', 'devnet')
        commit('first')
        commit('second')
        for n in itertools.count():
            data = content(n, 8 * MIB if n < 7 else MIB)
            try:
                status = gateway.request('PUT', f'data/large/{n}', data, headers={'if-none-match': '*'}).status
            except ConnectionError:  # refused before the body was sent
                status = 503
            if status == 503:
                break
            check(status == 200 and n < 18, f'status {status} for object {n}: the spool has made room during the outage')
            objects[f'large/{n}'] = data
        network.run('kill', 'coordinator')
    finally:
        validator.kill()
        validator.wait()
    shutil.rmtree(network.dir / 'coordinator')
    shutil.move('backup', network.dir / 'coordinator')
    network.run('again', 'devnet')
    wait_for('a rollback', lambda: 'rolled back' in gateway.log.read_text())
    check_same('the gateway', {key: gateway.get(f'data/{key}') for key in objects}, objects)
    waited = gateway.wait_until_published()
    check_same('the network', network.download('dsdn://data'), objects)
    network.dsdn('bucket', 'verify', 'data')
    line = next(line for line in gateway.log.read_text().splitlines() if 'rolled back' in line)
    return f'{line[line.index("rolled back"):]}; all {len(objects)} objects of a full spool are in the log again after {waited:.0f} s'


main(takeover, absent_writer, two_syncs, rollback)
