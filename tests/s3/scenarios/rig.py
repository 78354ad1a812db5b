"""What the scenarios of tests/s3/run-scenarios share: a network from scripts/dev-run.sh, gateways, and a small S3 client."""
import hashlib
import hmac
import http.client
import json
import os
import random
import re
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import quote
from urllib.request import urlopen
from xml.etree import ElementTree

ROOT = Path(__file__).resolve().parents[3]
PATIENCE = int(os.environ.get('DSDN_PATIENCE', 180))
OLD_NODES = 'DSDN_OLD_NODES' in os.environ
MIB = 1 << 20
EMPTY_HASH = hashlib.sha256().hexdigest()
BROKEN = (OSError, http.client.HTTPException)  # what a client sees of a gateway that is killed


def check(condition, message):
    if not condition:
        raise AssertionError(message)


def wait_for(what, condition, seconds=PATIENCE):
    """Returns how many seconds it took."""
    start = time.monotonic()
    while not condition():
        check(time.monotonic() - start < seconds, f'waited {seconds} s for {what}')
        time.sleep(0.1)
    return time.monotonic() - start


def content(seed, size):
    return random.Random(seed).randbytes(size)


def in_parallel(function, items, threads=8):
    with ThreadPoolExecutor(threads) as pool:
        return list(pool.map(function, items))


def write_folder(folder, files):
    for name, data in files.items():
        Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
        Path(folder, name).write_bytes(data)


def read_folder(folder):
    return {str(path.relative_to(folder)): path.read_bytes() for path in Path(folder).rglob('*') if path.is_file()}


def check_same(what, found, expected):
    wrong = sorted(key for key in found.keys() | expected.keys() if found.get(key) != expected.get(key))
    check(not wrong, f'{what}: {len(wrong)} of {len(expected)} objects are missing, extra or different, such as {wrong[:5]}')


def disk_bytes(folder):
    return sum(path.stat().st_size for path in Path(folder).rglob('*') if path.is_file())


class Network:
    """A network in the current directory.  The arguments are variables of dev-run.sh."""

    def __init__(self, **variables):
        self.dir = Path('network').resolve()
        self.home = self.dir / 'user'
        self.variables = {'DSDN_DEV': str(self.dir), 'DSDN_S3': '0', 'DSDN_BLOCK_MS': '200', 'DSDN_PARAMETERS': 'answer_ms=3600000', **variables}
        self.run('start')

    def run(self, *arguments):
        done = subprocess.run([ROOT / 'scripts/dev-run.sh', *map(str, arguments)], env=os.environ | self.variables, capture_output=True, text=True)
        check(done.returncode == 0, f'dev-run.sh {arguments}: {done.stderr}')

    def said(self, program, key):
        return json.loads((self.dir / f'{program}.out').read_text().splitlines()[0])[key]

    def dsdn(self, *arguments, home=None, succeeds=True):
        """Returns the output, or the error message of a command that must fail."""
        done = subprocess.run(['dsdn', *map(str, arguments)], env=os.environ | {'DSDN_HOME': str(home or self.home)}, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=3 * PATIENCE)
        check((done.returncode == 0) == succeeds, f'dsdn {arguments} ended with {done.returncode}: {done.stderr[-800:]}')
        return done.stdout.strip() if succeeds else done.stderr

    def details(self, *arguments, **options):
        return json.loads(self.dsdn(*arguments, '--json', **options))['details']

    def status(self, bucket, home=None):
        return self.details('bucket', 'status', bucket, home=home)

    def new_home(self, key=True):
        """Another machine, with the user's key or with one of its own."""
        home = Path(tempfile.mkdtemp(prefix='home-', dir='.')).resolve()
        for file in ['network', 'genesis.json'] + ['key'] * key:
            shutil.copy(self.home / file, home)
        if not key:
            self.dsdn('key', home / 'key')
        return home

    def download(self, address, *options, home=None):
        """By default on a new machine, which has nothing but the network to read from."""
        with tempfile.TemporaryDirectory(dir='.') as folder:
            self.dsdn('sync', address, folder, *options, home=home or self.new_home())
            return read_folder(folder)

    def replay(self, command, *options):
        return subprocess.run(['dsdn-replay', command, self.dir / 'coordinator/log', '--genesis', self.dir / 'genesis.json', '--format', 'ndjson',
                               '--require', 'authorised', *options], capture_output=True, check=True).stdout

    def events(self):
        return self.replay('inspect')

    def nodes_on_ring(self):
        return sum(json.loads(row)['on_ring'] for row in self.replay('query', '--table', 'node').splitlines())

    def last_batch(self):
        with urlopen(f'{self.said("coordinator", "listening")}/status') as response:
            return int(re.search(rb'"next":"?([0-9]+)', response.read())[1]) - 1

    def chunks(self, node='*'):
        return list(self.dir.glob(f'node-{node}/chunks/objects/*/*'))


class Gateway:
    started = []

    def __init__(self, network, *options, home=None, data=None, tokens=1000):
        self.network, self.home, self.process = network, home or network.home, None
        self.data = Path(data or self.home / 's3')
        space = network.dsdn('s3', 'init', '--no-fund', '--quiet', '--data', self.data, home=self.home)
        if tokens:
            network.dsdn('pay', space, tokens, '--yes')
        self.key = self.add_key('owner')
        Gateway.started.append(self)
        self.start(*options)

    def add_key(self, name, *scope):
        key = self.network.details('s3', 'key', 'add', name, *scope, '--data', self.data, home=self.home)
        return key['access_key_id'], key['secret_access_key']

    def start(self, *options):
        poll = min(1000, int(self.network.variables['DSDN_BLOCK_MS']) * 2 // 5)
        listen = [] if '--listen' in options else ['--listen', '127.0.0.1:0']
        self.log = Path(f'{self.home.name}-s3.log')
        with self.log.open('a') as log:
            self.process = subprocess.Popen(['dsdn-s3', '--data', self.data, '--poll', str(poll), *listen, *map(str, options)],
                                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
        line = self.process.stdout.readline()
        check(line, 'the gateway does not start')
        self.port = int(json.loads(line)['listening'].rsplit(':', 1)[1])

    def kill(self):
        self.process.kill()
        self.process.communicate()

    def restart(self, *options):
        self.process.terminate()
        self.process.communicate(timeout=PATIENCE)
        check(self.process.returncode == 0, f'the gateway ended with {self.process.returncode}')
        self.start(*options)

    def erase(self, *options):
        """Kills the gateway, and starts one with an empty disk."""
        self.kill()
        shutil.rmtree(self.data)
        self.__init__(self.network, *options, home=self.home, data=self.data, tokens=0)

    def send(self, method, target, body=None, headers=None):
        connection = http.client.HTTPConnection('127.0.0.1', self.port, timeout=PATIENCE)
        try:
            connection.request(method, target, body, headers or {})
            response = connection.getresponse()
            response.body = response.read()
            return response
        finally:
            connection.close()

    def metric(self, name):
        lines = (line.split() for line in self.send('GET', '/metrics').body.decode().splitlines())
        return next(int(words[1]) for words in lines if words[0] in (f'dsdn_s3_{name}', f'dsdn_s3_{name}_total'))

    def wait_until_published(self, seconds=PATIENCE):
        """Unlike a flush, this does not hurry the gateway."""
        return wait_for('the spool to be published', lambda: self.metric('serving') and not self.metric('unpublished_changes'), seconds)

    def request(self, method, path, body=b'', query=None, headers=None, key=None, encode=None):
        """`encode` makes the body from the request's signature and a function that signs further text."""
        key_id, secret = key or self.key
        now = time.strftime('%Y%m%dT%H%M%SZ', time.gmtime())
        scope = f'{now[:8]}/us-east-1/s3/aws4_request'
        signing_key = f'AWS4{secret}'.encode()
        for part in scope.split('/'):
            signing_key = hmac.digest(signing_key, part.encode(), 'sha256')

        def sign(algorithm, *lines):
            return hmac.digest(signing_key, '\n'.join([algorithm, now, scope, *lines]).encode(), 'sha256').hex()

        headers = {'host': f'127.0.0.1:{self.port}', 'x-amz-date': now, 'x-amz-content-sha256': 'UNSIGNED-PAYLOAD', **(headers or {})}
        path, names = quote(f'/{path}'), sorted(headers)
        query = '&'.join(f'{name}={quote(str(value), safe="")}' for name, value in sorted((query or {}).items()))
        canonical = [method, path, query, *(f'{name}:{headers[name]}' for name in names), '', ';'.join(names), headers['x-amz-content-sha256']]
        signature = sign('AWS4-HMAC-SHA256', hashlib.sha256('\n'.join(canonical).encode()).hexdigest())
        headers['authorization'] = f'AWS4-HMAC-SHA256 Credential={key_id}/{scope},SignedHeaders={";".join(names)},Signature={signature}'
        return self.send(method, path + (query and f'?{query}'), encode(signature, sign) if encode else body, headers)

    def ok(self, method, path, *arguments, **options):
        response = self.request(method, path, *arguments, **options)
        check(response.status < 300, f'{method} {path}: {response.status} {response.body[:400]}')
        return response

    def put(self, path, body=b'', **options):
        return self.ok('PUT', path, body, **options)

    def put_parts(self, path, parts):
        upload = {'uploadId': ElementTree.fromstring(self.ok('POST', path, query={'uploads': ''}).body).findtext('{*}UploadId')}
        tags = [self.put(path, part, query=upload | {'partNumber': n}).headers['etag'] for n, part in enumerate(parts, 1)]
        listed = ''.join(f'<Part><PartNumber>{n}</PartNumber><ETag>{tag}</ETag></Part>' for n, tag in enumerate(tags, 1))
        return self.ok('POST', path, f'<CompleteMultipartUpload>{listed}</CompleteMultipartUpload>'.encode(), query=upload)

    def get(self, path):
        """None: there is no such key."""
        response = self.request('GET', path)
        check(response.status == 200 or b'NoSuchKey' in response.body, f'GET {path}: {response.status} {response.body[:400]}')
        return response.body if response.status == 200 else None

    def list(self, bucket, prefix='', key=None):
        keys, query = [], {'list-type': 2, 'prefix': prefix}
        while True:
            page = ElementTree.fromstring(self.ok('GET', bucket, query=query, key=key).body)
            keys += [element.text for element in page.iterfind('{*}Contents/{*}Key')]
            if page.findtext('{*}IsTruncated') != 'true':
                return keys
            query['continuation-token'] = page.findtext('{*}NextContinuationToken')


def main(*scenarios):
    """Runs each function, or those that the command line names, in a folder of its own, and prints the figures that it returns."""
    failed = False
    for scenario in scenarios:
        if sys.argv[1:] and scenario.__name__ not in sys.argv[1:]:
            continue
        work, start = Path(tempfile.mkdtemp(prefix=f'{scenario.__name__}-')), time.monotonic()
        os.chdir(work)
        try:
            print(f'{scenario.__name__}: {scenario()} ({time.monotonic() - start:.0f} s)', flush=True)
        except (AssertionError, subprocess.SubprocessError, *BROKEN) as error:
            failed = True
            print(f'FAIL: {scenario.__name__}: {error!r}', flush=True)
            for log in work.glob('*.log'):
                print(f'--- {log.name}', *log.read_text().splitlines()[-8:], sep='\n', flush=True)
        finally:
            while Gateway.started:
                Gateway.started.pop().process.kill()
            subprocess.run([ROOT / 'scripts/dev-run.sh', 'stop'], env=os.environ | {'DSDN_DEV': str(work / 'network')})
            if not os.environ.get('KEEP'):
                shutil.rmtree(work, ignore_errors=True)
    sys.exit(failed)
