"""The options of dsdn-s3 have their effect.  Scenario 5 checks --spool."""
import collections
import subprocess
import time

from rig import MIB, PATIENCE, Gateway, Network, check, content, disk_bytes, main


def new_buckets(network, gateway):
    for name, options, copies, cipher, keep_ms in (('usual', [], 3, 'aes', 86400000),
                                                   ('chosen', ['--copies', 2, '--cipher', 'xchacha20-poly1305', '--keep', 0], 2, 'xchacha', 0)):
        before = {chunk.name for chunk in network.chunks()}
        gateway.restart(*options)
        gateway.put(name)
        for key in 'a', 'b', 'c':
            gateway.put(f'{name}/{key}', content(key, 1000), headers={'if-none-match': '*'})
        status, commits = network.status(name), len(network.details('bucket', 'history', name)['commits'])
        holders = collections.Counter(chunk.name for chunk in network.chunks() if chunk.name not in before)
        check(set(holders.values()) == {copies}, f'{options}: the packs have {holders.values()} copies')
        check((status['cipher'], status['keep_ms']) == (cipher, keep_ms), f'{options}: {status}')
        check(commits >= 3 if keep_ms else commits == 1, f'{options}: {commits} commits are kept')


def commits_during_a_trickle(gateway, seconds):
    gateway.restart('--commit-every', seconds)
    gateway.put('usual/trickle', b'x')
    before, end = gateway.metric('commits'), time.monotonic() + 10
    while time.monotonic() < end:
        gateway.put('usual/trickle', b'x')
        time.sleep(0.05)
    return gateway.metric('commits') - before


def fetched_after_restart(gateway, cache_mib):
    """Returns also the size of the cache.  The object does not fit in memory, so its second reading fetches it again and caches it."""
    gateway.erase('--cache', cache_mib)
    for reading in range(3):
        if reading == 2:
            gateway.restart('--cache', cache_mib)
        check(gateway.get('usual/large') == content(0, 96 * MIB), 'the object has other bytes')
    return gateway.metric('fetched_bytes') // MIB, disk_bytes(gateway.data / 'buckets/cache') // MIB


def proxy(gateway):
    for options, scheme in ([], 'http'), (['--proxy', '--listen', '0.0.0.0:0'], 'https'):
        gateway.restart(*options)
        check(f'<Location>{scheme}://'.encode() in gateway.put_parts('usual/parts', [b'x']).body, f'{options}: Location is not {scheme}')
        status = [gateway.send('GET', '/metrics', headers=headers).status for headers in ({}, {'x-forwarded-for': '127.0.0.1'})]
        check(status == [200, 403], f'{options}: /metrics answers {status} to a direct and a forwarded request')
    refused = subprocess.run(['dsdn-s3', '--data', gateway.data, '--listen', '0.0.0.0:0'], capture_output=True, text=True, timeout=PATIENCE)
    check(refused.returncode == 1 and '--proxy' in refused.stderr, f'without --proxy or TLS, any address is accepted: {refused.stderr}')


def effects():
    network = Network()
    gateway = Gateway(network)
    new_buckets(network, gateway)
    often, rarely = commits_during_a_trickle(gateway, 1), commits_during_a_trickle(gateway, 3600)
    check(often >= 3 and rarely <= 1, f'--commit-every 1 gives {often} commits, and 3600 gives {rarely}')
    gateway.put('usual/large', content(0, 96 * MIB), headers={'if-none-match': '*'})
    small, large = fetched_after_restart(gateway, 4), fetched_after_restart(gateway, 128)
    check(small[0] >= 90 and small[1] <= 4 and large[0] == 0, f'MiB fetched and cached: {small} with --cache 4, {large} with 128')
    proxy(gateway)
    return (f'--copies, --cipher, --keep and --proxy hold; {often} and {rarely} commits in 10 s with --commit-every 1 and 3600; '
            f'a third reading of 96 MiB fetches {small[0]} and {large[0]} MiB with --cache 4 and 128')


main(effects)
