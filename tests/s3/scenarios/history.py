"""Scenario 7: earlier states, purging, removed readers, and what nodes and the log get to see."""
import base64
import os
import shutil
import time
from contextlib import suppress

from rig import Gateway, Network, check, check_same, content, main, write_folder


def old_bytes_and_purge():
    network, states = Network(DSDN_IDLE_MS='1000'), []
    for version in range(3):
        files = {str(n): f'version {version} '.encode() + content(f'{version} {n}', 40000) for n in range(version, 50)}
        shutil.rmtree('folder', ignore_errors=True)
        write_folder('folder', files)
        if not version:
            network.dsdn('bucket', 'create', 'data', '--public')  # so that old bytes can be recognised on the nodes
        network.dsdn('sync', 'folder', 'dsdn://data', '--delete', '--public')
        moments = [f'seq:{network.last_batch()}']
        if not version:
            network.dsdn('bucket', 'snapshot', 'create', 'data', 'first')
            moments.append('first')
        time.sleep(1)
        moments.append(time.strftime('%Y-%m-%dT%H:%M:%SZ', time.gmtime()))
        states += [(moment, files) for moment in moments]
        if version == 1:
            old_packs = {chunk.name for chunk in network.chunks()}
        time.sleep(1)
    for moment, expected in states:
        check_same(f'--at {moment}', network.download('dsdn://data', '--at', moment), expected)

    network.dsdn('bucket', 'snapshot', 'delete', 'data', 'first')
    start = time.monotonic()
    network.dsdn('bucket', 'purge', 'data')
    seconds = time.monotonic() - start
    stored = [path for path in network.dir.glob('node-*/chunks/**/*') if path.is_file()]  # with the trash
    left = [str(path) for path in stored if path.name in old_packs or any(b'version %d ' % n in path.read_bytes() for n in (0, 1))]
    check(not left, f'old packs are left after the purge: {left}')
    network.dsdn('ls', 'dsdn://data', '--at', states[0][0], succeeds=False)
    check_same('the purged bucket', network.download('dsdn://data'), files)
    return f'{len(states)} moments have their bytes; a purge of {seconds:.0f} s leaves none of {len(old_packs)} old packs on any node'


def purge_beside_gateway():
    network = Network(DSDN_IDLE_MS='1000')
    gateway = Gateway(network)
    gateway.put('data')
    gateway.put('data/secret', content(1, 300000))
    gateway.put('data/kept', content(2, 300000), headers={'if-none-match': '*'})
    old_packs = {chunk.name for chunk in network.chunks()}
    gateway.ok('DELETE', 'data/secret')
    network.dsdn('bucket', 'purge', 'data')
    check(not [path for path in network.dir.glob('node-*/chunks/**/*') if path.name in old_packs], 'old packs are left after the purge')
    check(gateway.get('data/kept') == content(2, 300000), 'the purge has damaged an object')
    gateway.put('data/later', b'later')
    gateway.wait_until_published()
    check_same('the bucket', network.download('dsdn://data'), {'kept': content(2, 300000), 'later': b'later'})
    return f'none of {len(old_packs)} old packs is left, and the gateway goes on'


def privacy():
    network = Network()
    words = {kind: f'{kind}-{os.urandom(8).hex()}' for kind in ('bucket', 'gateway', 'folder', 'name', 'text', 'metadata', 'tag', 'public')}
    files = {f'{words["folder"]}/{words["name"]}-{n}': words['text'].encode() * 3 ** n for n in range(10)}
    write_folder('private', files)
    write_folder('public', {'page': words['public'].encode()})
    network.dsdn('sync', 'private', f'dsdn://{words["bucket"]}')
    network.dsdn('upload', 'public', '--public')
    gateway = Gateway(network, '--cipher', 'aes')
    gateway.put(words['gateway'])
    for key, data in files.items():
        gateway.put(f'{words["gateway"]}/{key}', data, headers={'x-amz-meta-note': words['metadata'], 'x-amz-tagging': f'a={words["tag"]}'})
    network.dsdn('bucket', 'flush')

    reader = network.new_home(key=False)
    public_key = network.dsdn('key', reader / 'key')
    address = network.dsdn('bucket', 'share', words['bucket'], public_key)
    check_same('the reader', network.download(address, home=reader), files)
    network.dsdn('bucket', 'unshare', words['bucket'], public_key)
    write_folder('private', {'later': b'later'})
    network.dsdn('sync', 'private', f'dsdn://{words["bucket"]}')
    for command in ['ls', address], ['get', f'{address}/later', '-o', '-']:
        check('key' in network.dsdn(*command, home=reader, succeeds=False), 'a removed reader is not told why')

    # Blobs and checkpoints may be compressed, so the log is also searched as decoded events.
    others = [path for path in network.dir.rglob('*') if path.is_file() and network.home not in path.parents]
    seen = [network.events()]
    for path in others:
        with suppress(FileNotFoundError):  # the daemons rename their temporary files meanwhile
            seen.append(path.read_bytes())
    for kind, word in words.items():
        forms = word.encode(), word.encode().hex().encode(), base64.b64encode(word.encode()[:18])
        is_seen = any(form in data for data in seen for form in forms)
        check(is_seen == (kind == 'public'), f'the {kind} is {"" if is_seen else "not "}on a node or in the log')
    return f'a removed reader is refused; no private word in {len(others)} files ({sum(map(len, seen)) >> 20} MiB), and the public one is found'


main(old_bytes_and_purge, purge_beside_gateway, privacy)
