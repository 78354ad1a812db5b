"""Scenario 4: three shares of the key bring back every bucket, without the home, the spool and half of the nodes."""
import shutil
import time

from rig import MIB, Gateway, Network, check, check_same, content, main, write_folder


def three_shares():
    network, buckets = Network(), {}
    for name, *options in ['photos'], ['papers', '--cipher', 'aes'], ['site', '--public'], ['far', '--space', 19]:
        buckets[name] = {f'é {n % 7}/{name}-{n}': content(f'{name}{n}', n * 37) for n in range(200)}
        write_folder(name, buckets[name])
        network.dsdn('bucket', 'create', name, *options)
        network.dsdn('sync', name, f'dsdn://{name}', *options)
    gateway = Gateway(network)
    gateway.put('backup')
    parts = [content(n, 12 * MIB) for n in range(3)]
    gateway.put_parts('backup/large', parts)
    gateway.put('backup/small', b'small', headers={'x-amz-meta-colour': 'green'})
    buckets['backup'] = {'large': b''.join(parts), 'small': b'small'}
    network.dsdn('bucket', 'flush')
    network.dsdn('keys', 'share', '-o', 'share', '--shares', 5, '--needed', 3)

    gateway.kill()
    shutil.rmtree(network.home)
    network.run('kill', 2)  # each is alone in its zone, so both have a copy of everything
    network.run('kill', 3)
    start = time.monotonic()
    network.dsdn('keys', 'recover', 'share-5', 'share-1', 'share-3')
    network.dsdn('init', '--genesis', network.dir / 'genesis.json', '--da', network.said('devnet', 'url'),
                 '--coordinator', network.said('coordinator', 'listening'))
    check('space 19 ' in network.dsdn('rent'), 'space 19 is not found')
    found = {}
    for space in 0, 19:
        for bucket in network.details('bucket', 'list', '--space', space)['buckets']:
            name = bucket['name']
            found[name] = network.download(f'dsdn://{name}', '--space', space, home=network.home)
    check(found.keys() == buckets.keys(), f'the buckets are {sorted(found)}')
    for name, objects in buckets.items():
        check_same(name, found[name], objects)
    response = Gateway(network, tokens=0).ok('GET', 'backup/small')
    check(response.headers['x-amz-meta-colour'] == 'green', 'metadata is lost')
    sizes = [len(data) for objects in buckets.values() for data in objects.values()]
    return f'{len(buckets)} buckets, {len(sizes)} objects and {sum(sizes) // MIB} MiB are back in {time.monotonic() - start:.0f} s'


main(three_shares)
