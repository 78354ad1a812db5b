"""Scenario 5: blocks of 6 s, the parameters of a main network, and the gateway's defaults."""
import time

from rig import MIB, Gateway, Network, check, check_same, content, disk_bytes, in_parallel, main, wait_for

FILES, SPOOL_MIB = 10000, 64


def small_files(network, gateway):
    objects = {f'{n % 100}/{n}': content(n, 4096) for n in range(FILES)}
    gateway.put('small')
    start = time.monotonic()
    in_parallel(lambda key: gateway.put(f'small/{key}', objects[key]), objects)
    written = time.monotonic()
    check(gateway.list('small') == sorted(objects), 'the listing lacks acknowledged writes')
    listed = time.monotonic()
    gateway.wait_until_published()
    published, chunks = time.monotonic() - written, len({chunk.name for chunk in network.chunks()})
    figures = (f'{FILES} files written in {written - start:.0f} s, listed in {listed - written:.1f} s, '
               f'in the log {published:.0f} s after the last one, in {chunks} chunks')
    check(published <= 60 and chunks <= 6, figures)
    check_same('the network', network.download('dsdn://small'), objects)
    return figures


def outage(network, gateway):
    """The small files are not settled, so they keep their part of the spool."""
    objects, spool = {}, gateway.data / 'buckets/spool'
    gateway.restart('--spool', SPOOL_MIB, '--ack', 'spool')
    gateway.put('large')
    unsettled, room = set(spool.iterdir()), SPOOL_MIB - disk_bytes(spool) // MIB
    check(room <= SPOOL_MIB - FILES * 4096 // MIB, 'the spool has dropped unsettled writes although it had room')
    network.run('kill', 'devnet')
    wait_for('the gateway to notice the outage', lambda: gateway.send('GET', '/ready').status == 503)
    while True:
        key = str(len(objects))
        response = gateway.request('PUT', f'large/{key}', content(key, MIB))
        if response.status != 200:
            break
        objects[key] = content(key, MIB)
        check(len(objects) <= room + 2, '--spool is exceeded')
    check(response.status == 503 and b'SlowDown' in response.body, f'a full spool answers {response.status} {response.body}')
    check(len(objects) >= room - 2, f'the spool is full after {len(objects)} of {room} MiB')
    check(unsettled <= set(spool.iterdir()), 'the spool has dropped unsettled writes during the outage')
    check_same('the gateway', {key: gateway.get(f'large/{key}') for key in objects}, objects)
    network.run('again', 'devnet')
    figures = (f'without the primary {len(objects)} MiB fit into the free {room} MiB of the spool, '
               f'and arrive {gateway.wait_until_published():.0f} s after its return')
    check_same('the network', network.download('dsdn://large'), objects)
    gateway.put('large/more', content(0, 8 * MIB))  # settlement takes hours, and must not hold the spool
    return figures


def slow_blocks():
    network = Network(DSDN_CHAIN_ID='celestia', DSDN_BLOCK_MS='6000', DSDN_IDLE_MS='60000', DSDN_PARAMETERS='')
    wait_for('the new nodes to get their ring positions', lambda: network.nodes_on_ring() == 4)
    gateway = Gateway(network)
    print(small_files(network, gateway), flush=True)
    return outage(network, gateway)


main(slow_blocks)
