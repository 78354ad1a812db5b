"""Scenario 8: wrong bytes from a node or a client, and the limits of an access key."""
import base64
import hashlib
import os
import zlib
from pathlib import Path

from rig import EMPTY_HASH, Gateway, Network, check, check_same, content, main, write_folder


def wrong_leaf():
    """The bucket is public, so that only the hashes protect it."""
    network = Network()
    files = {str(n): b''.join(b'true leaf' + content(f'{n} {i}', 4000) for i in range(500)) for n in range(12)}
    write_folder('site', files)
    network.dsdn('upload', 'site', '--public', '--copies', 4)
    gateway, altered = Gateway(network, tokens=0), Path('altered').resolve()
    altered.touch()
    network.variables |= {'LD_PRELOAD': f'{os.environ["DSDN_BIN"]}/wrong_leaf.so', 'WRONG_LEAF_LOG': str(altered)}

    def corrupt(node):
        network.run('kill', node)
        network.run('again', node)

    for node in 1, 2, 3:
        corrupt(node)
    check_same('a command', network.download('dsdn://site'), files)
    check_same('the gateway', {key: gateway.get(f'site/{key}') for key in files}, files)
    wrong = altered.stat().st_size
    check(wrong, 'no node has served a wrong leaf')
    corrupt(4)
    network.dsdn('get', 'dsdn://site/0', '-o', 'copy', '--timeout', 10, home=network.new_home(), succeeds=False)
    check(not Path('copy').exists(), 'a file with wrong bytes is left')
    return f'with three of four nodes altering {wrong} messages every byte is right; with all four the download fails'


def signed_chunks(chunks, altered=None):
    """`altered` is the number of a chunk whose signature is for other bytes."""
    def encode(signature, sign):
        body = b''
        for n, chunk in enumerate([*chunks, b'']):
            signature = sign('AWS4-HMAC-SHA256-PAYLOAD', signature, EMPTY_HASH, hashlib.sha256(chunk + b'x' * (n == altered)).hexdigest())
            body += f'{len(chunk):x};chunk-signature={signature}\r\n'.encode() + chunk + b'\r\n'
        return body
    return {'encode': encode, 'headers': {'x-amz-content-sha256': 'STREAMING-AWS4-HMAC-SHA256-PAYLOAD', 'content-encoding': 'aws-chunked',
                                          'x-amz-decoded-content-length': sum(map(len, chunks))}}


def bodies(data, right):
    """Each way to protect a body, with the error for a wrong one."""
    claimed = data if right else data[:-1] + b'?'
    crc = base64.b64encode(zlib.crc32(claimed).to_bytes(4, 'big')).decode()
    trailer = f'{len(data):x}\r\n'.encode() + data + f'\r\n0\r\nx-amz-checksum-crc32:{crc}\r\n\r\n'.encode()
    yield 'BadDigest', {'body': data, 'headers': {'content-md5': base64.b64encode(hashlib.md5(claimed).digest()).decode()}}
    yield 'BadDigest', {'body': data, 'headers': {'x-amz-checksum-crc32': crc}}
    yield 'BadDigest', {'body': data, 'headers': {'x-amz-checksum-sha256': base64.b64encode(hashlib.sha256(claimed).digest()).decode()}}
    yield 'XAmzContentSHA256Mismatch', {'body': data, 'headers': {'x-amz-content-sha256': hashlib.sha256(claimed).hexdigest()}}
    yield 'BadDigest', {'body': trailer, 'headers': {'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER', 'content-encoding': 'aws-chunked',
                                                     'x-amz-trailer': 'x-amz-checksum-crc32', 'x-amz-decoded-content-length': len(data)}}
    for altered in 1, 2:
        yield 'SignatureDoesNotMatch', signed_chunks([data[:-9000], data[-9000:]], None if right else altered)


def wrong_bodies_and_scope():
    network, refused = Network(), 0
    gateway = Gateway(network)
    gateway.put('data')
    gateway.put('other')
    expected = {'object': b'old', 'ana/note': b'note', 'anabel/note': b'hidden', 'bob/note': b'hidden'}
    for key, data in expected.items():
        gateway.put(f'data/{key}', data)
    gateway.put('other/ana/note', b'hidden')
    for size in 30000, 3000000:  # in memory, and partly in the spool
        expected['control'] = data = content(size, size) + b'.'
        for (code, wrong), (_, right) in zip(bodies(data, False), bodies(data, True)):
            gateway.put('data/control', **right)
            response = gateway.request('PUT', 'data/object', **wrong)
            check(response.status in (400, 403) and f'<Code>{code}<'.encode() in response.body, f'{wrong["headers"]}: {response.body}')
            check(gateway.get('data/object') == b'old' and gateway.get('data/control') == data, f'{wrong["headers"]}: an object has changed')
            refused += 1

    key = gateway.add_key('ana', '--bucket', 'data', '--prefix', 'ana/')
    gateway.put('data/ana/copy', headers={'x-amz-copy-source': 'data/ana/note'}, key=key)
    expected['ana/copy'] = b'note'
    check(gateway.list('data', 'ana/', key) == ['ana/copy', 'ana/note'], 'the key cannot list its prefix')
    outside = 'data/bob/note', 'data/anabel/note', 'other/ana/note'
    attempts = [(method, path, {}) for method in ('GET', 'HEAD', 'PUT', 'DELETE') for path in outside]
    attempts += [('PUT', 'data/ana/taken', {'headers': {'x-amz-copy-source': path}}) for path in outside]
    attempts += [('PUT', path, {'headers': {'x-amz-copy-source': 'data/ana/note'}}) for path in outside]
    attempts += [('GET', 'data', {'query': {'prefix': prefix, **kind}}) for prefix in ('', 'ana', 'bob/')
                 for kind in ({}, {'list-type': 2}, {'versions': ''}, {'uploads': ''})]
    attempts += [('GET', 'other', {'query': {'prefix': 'ana/'}}), ('DELETE', 'data', {}), ('POST', outside[0], {'query': {'uploads': ''}})]
    for method, path, options in attempts:
        check(gateway.request(method, path, key=key, **options).status == 403, f'a key for ana/ may {method} {path} {options}')
    check(gateway.request('GET', 'data/ana/../bob/note', key=key).status == 404, '".." leaves the prefix')
    gateway.request('POST', 'data', b'<Delete><Object><Key>bob/note</Key></Object></Delete>', query={'delete': ''}, key=key)
    network.dsdn('bucket', 'flush')
    check_same('the network', network.download('dsdn://data'), expected)
    return f'{refused} wrong bodies leave the old object; {len(attempts)} requests outside a prefix are refused'


main(wrong_leaf, wrong_bodies_and_scope)
