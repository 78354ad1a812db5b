"""A NATS client for tests, which shares nothing with dsdn-mirror.  It talks only to 127.0.0.1.

dump PORT STREAM [SUBJECT]     prints the subject, id and body of each message
check PORT STREAM LOG [NEXT]   the stream, less what it rolls back, has the log's events once and in order, and leads to its state
kills PORT LOG COUNT           runs dsdn-mirror and nats-server, kills one or both COUNT times, and lets them finish
"""
import json
import random
import socket
import subprocess
import sys
import time

PATIENCE = 120


class Client:
    def __init__(self, port):
        self.socket = socket.create_connection(('127.0.0.1', int(port)), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.file = self.socket.makefile('rb', 1 << 20)
        self.file.readline()
        self.socket.sendall(b'CONNECT {"verbose":false,"headers":true,"no_responders":true}\r\nSUB reply 1\r\n')

    def send(self, subject, body):
        self.socket.sendall(f'PUB {subject} reply {len(body)}\r\n{body}\r\n'.encode())

    def receive(self):
        while True:
            words = self.file.readline().split()
            if not words or words[0] == b'-ERR':
                raise ConnectionError(words)
            if words[0] == b'PING':
                self.socket.sendall(b'PONG\r\n')
            elif words[0] in (b'MSG', b'HMSG'):
                data = self.file.read(int(words[-1]) + 2)[:-2]
                split = int(words[-2]) if words[0] == b'HMSG' else 0
                return words[1].decode(), data[:split], data[split:]

    def request(self, subject, body=''):
        self.send(subject, body)
        return json.loads(self.receive()[2] or '{}')

    def last(self, stream):
        return self.request(f'$JS.API.STREAM.INFO.{stream}').get('state', {}).get('last_seq', 0)

    def messages(self, stream, only=''):
        config = {'ack_policy': 'none', 'mem_storage': True, 'filter_subject': only}
        made = self.request(f'$JS.API.CONSUMER.CREATE.{stream}', json.dumps({'stream_name': stream, 'config': config}))
        left = made['num_pending']
        while left:
            count = min(left, 5000)
            left -= count
            self.send(f'$JS.API.CONSUMER.MSG.NEXT.{stream}.{made["name"]}', str(count))
            for _ in range(count):
                yield self.receive()
        self.request(f'$JS.API.CONSUMER.DELETE.{stream}.{made["name"]}')


def id_of(headers):
    return headers.split(b'Nats-Msg-Id: ')[1].split(b'\r')[0].decode()


def replay(*arguments):
    return subprocess.run(['dsdn-replay', *arguments, '--require', 'authorised', '--format', 'ndjson', '--quiet'], check=True, stdout=subprocess.PIPE).stdout.splitlines()


def check(port, stream, log, batches=None):
    groups, events, rows, ids, rollbacks = [], [], [], set(), 0  # groups[0] is the initial state, groups[n + 1] batch n
    previous, chained = '', 0
    for subject, headers, body in Client(port).messages(stream):
        assert id_of(headers) not in ids, f'{id_of(headers)} is there twice'
        assert b'Nats-Expected-Last-Sequence: %d\r' % len(ids) in headers, headers
        chained += f'Nats-Expected-Last-Msg-Id: {previous}\r'.encode() in headers
        previous = id_of(headers)
        ids.add(previous)
        kind, _, name = subject[len(stream) + 1:].partition('.')
        if kind == 'event':
            assert not rows and f'"type":"{name}"'.encode() in body and body.startswith(b'{"seq":"%d"' % (len(groups) - 1)), body
            events.append(body)
            continue
        message = json.loads(body)
        if kind == 'row':
            assert message['table'] == name and message['seq'] == (str(len(groups) - 1) if groups else None), body
            rows.append(message)
            continue
        if kind == 'rollback':
            del groups[int(message['next']) + 1:]
            assert groups[-1][2] == message['hash'], body
            rollbacks += 1
        else:
            assert (kind, message.get('seq')) == (('batch', str(len(groups) - 1)) if groups else ('start', None)), body
            assert len({(row['table'], row['key']) for row in rows}) == len(rows), f'a row is twice before {body}'
            groups.append((events, rows, message['hash']))
        events, rows = [], []
    assert not events and not rows, 'the last batch is incomplete'
    assert chained > len(ids) / 2, 'messages do not name their predecessors'
    found = [event for group in groups for event in group[0]]
    wanted = replay('inspect', log, *(['--to', f'seq:{int(batches) - 1}'] if batches else []))
    wanted = [line[:line.rindex(b',"transaction_id":')] + b'}' for line in wanted]
    assert len(found) == len(wanted), f'{len(found)} events, not {len(wanted)}'
    omitted = 0
    for have, want in zip(found, wanted):
        if have != want:
            assert have == want[:want.index(b',"payload":')] + b',"omitted":true}', (have, want)
            omitted += 1
    tables = {}
    for group in groups:
        for row in group[1]:
            tables.setdefault(row['table'], {})[row['key']] = row.get('row')
    for table in () if omitted else ('head', 'parameter', 'node', 'chunk', 'deadline'):
        have = sorted(json.dumps(row) for row in tables.get(table, {}).values() if row)
        want = sorted(json.dumps(json.loads(line)) for line in replay('query', log, '--table', table, '--at', f'seq:{len(groups) - 2}'))
        assert have == want, f'the table {table} differs: {sorted(set(have) ^ set(want))[:2]}'
    print(f'{len(groups) - 1} batches, {len(found)} events, {omitted} omitted, {rollbacks} rollbacks, {len(ids)} messages')


def kills(port, log, count):
    commands = {'server': ['nats-server', '-js', '-a', '127.0.0.1', '-p', port, '-sd', 'store', '-l', 'server.log'],
                'mirror': ['dsdn-mirror', '--nats', f'nats://127.0.0.1:{port}', '--log', log, '--listen', '127.0.0.1:0', '--quiet']}
    running, seeded, interrupted = {}, random.Random(1), 0

    def reach(sequence):
        """Returns the last sequence once it is this one or higher, or the mirror has exited."""
        client, end = None, time.monotonic() + PATIENCE
        while time.monotonic() < end:
            try:
                client = client or Client(port)
                last = client.last('dsdn')
                if last >= sequence or running['mirror'].poll() == 0:
                    return last
            except OSError:
                client = None
            if running['mirror'].poll():  # with --once it gives up while the server is down
                start('mirror')
            time.sleep(0.003)
        sys.exit(f'the stream does not reach message {sequence}')

    def start(name):
        running[name] = subprocess.Popen(commands[name] + ['--once'] * (name == 'mirror'), stdout=subprocess.DEVNULL, stderr=said)

    with open('kills.log', 'w') as said:
        try:
            for name in commands:
                start(name)
            for i in range(int(count)):
                reach(reach(0) + seeded.randrange(1, 500))
                interrupted += running['mirror'].poll() is None
                victims = [['mirror'], ['server'], ['server', 'mirror']][i % 3]
                for name in victims:
                    running[name].kill()
                for name in victims:
                    running[name].wait()
                    start(name)
            reach(1 << 60)
        finally:
            for process in running.values():
                process.kill()
                process.wait()
    print(f'{count} kills, {interrupted} of them while publishing')


def dump(port, stream, only=''):
    for subject, headers, body in Client(port).messages(stream, only):
        print(subject, id_of(headers), body.decode())


if __name__ == '__main__':
    {'dump': dump, 'check': check, 'kills': kills}[sys.argv[1]](*sys.argv[2:])
