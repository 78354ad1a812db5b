"""Checks a server against its own /openapi.json.

usage: openapi.py URL [RECORDING...]

It requests every GET route that needs no argument.  Each response must have a status, a media type and a body that the description
gives.  So must the recordings, which are files with the line `METHOD PATH STATUS` followed by a JSON body.
Then it requests every route, with made-up arguments and an empty body, as a three-part response.
"""
import contextlib
import http.client
import json
import os
import re
import sys
import urllib.error
import urllib.parse
import urllib.request

TYPES = {'object': (dict,), 'array': (list,), 'string': (str,), 'integer': (int,), 'number': (int, float), 'boolean': (bool,)}
PATIENCE = float(os.environ.get('DSDN_PATIENCE', 120))
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def get(url):
    try:
        return opener.open(url, timeout=PATIENCE)
    except urllib.error.HTTPError as refusal:
        return refusal


def misfits(api, schema, value, where):
    if '$ref' in schema:
        schema = api['components']['schemas'][schema['$ref'].rpartition('/')[2]]
    for part in schema.get('allOf', []):
        yield from misfits(api, part, value, where)
    if 'type' not in schema or (value is None and schema.get('nullable')):
        return
    if type(value) not in TYPES[schema['type']] or ('pattern' in schema and not re.search(schema['pattern'], value)):
        yield f'{where} is {json.dumps(value)[:80]}, not {schema["type"]} {schema.get("pattern", "")}'
    elif isinstance(value, list):
        for item in value:
            yield from misfits(api, schema['items'], item, where + '[]')
    elif isinstance(value, dict):
        yield from (f'{where} lacks {name}' for name in schema.get('required', []) if name not in value)
        for name, member in schema.get('properties', {}).items():
            if name in value:
                yield from misfits(api, member, value[name], f'{where}.{name}')
        for name in value.keys() - schema.get('properties', {}).keys():
            yield from misfits(api, schema.get('additionalProperties', {}), value[name], f'{where}.{name}')


def check(api, method, target, status, media_type, read):
    what, path = f'{method} {target} {status}', target.partition('?')[0]
    operations = [methods[method.lower()] for template, methods in api['paths'].items()
                  if method.lower() in methods and re.fullmatch(re.sub(r'\{\w+\}', '[^/]+', template), path)]
    if not operations:
        if status not in ('404', '405'):
            yield f'{what}: the route is not described'
        return
    responses = operations[0]['responses']
    content = responses.get(status, {} if status < '400' else responses.get('default', {})).get('content', {})
    schemas = [entry['schema'] for name, entry in content.items() if name.partition(';')[0] == media_type]
    if not schemas:
        yield f'{what}: no such response of type {media_type} is described'
    elif media_type == 'application/json':
        body = json.loads(read())
        if status == '404' and body.get('message', '').startswith('no such path'):
            yield f'{what}: the route is described, but does not exist'
        yield from misfits(api, schemas[0], body, f'{what}: body')


def plain_form(body):
    """Has the members of the plain response, whether or not that has three parts itself."""
    if list(body['details']) == ['items']:
        return body['details']['items']
    return body | body['details'] | {name: value for name, value in body['summary'].items() if name == 'reason'}


def check_envelope(api, url, number, method, path, operation):
    for parameter in operation['parameters']:
        made_up = '0' if parameter['schema'].get('type') == 'integer' else '0' * 64
        if parameter['name'] == 'part':
            made_up = 'head' if 'explorer' in path else 'course'
        path = path.replace('{' + parameter['name'] + '}', made_up)
    query, headers = [('?envelope=true', {}), ('?level=3', {}), ('', {'Accept': 'application/json; profile=dsdn-envelope'})][number % 3]
    # An address of its own has a whole allowance of requests.
    with contextlib.closing(http.client.HTTPConnection(urllib.parse.urlsplit(url).netloc, timeout=PATIENCE,
                                                       source_address=('127.0.0.60', 0))) as connection:
        connection.request(method, path + query, headers=headers)
        response = connection.getresponse()
        media_type = response.headers.get_content_type()
        body = json.load(response) if media_type == 'application/json' else None
    what = f'{method} {path}{query} in three parts'
    if body is not None:
        if sorted(body) != ['audit', 'details', 'summary']:
            yield f'{what}: the members are {sorted(body)}'
            return
        yield from misfits(api, {'$ref': 'Envelope'}, body, what)
        good, summary = response.status < 400, body['summary']
        if (summary['http_status'], summary['ok'], summary['error'] is None) != (response.status, good, good):
            yield f'{what}: {response.status} with {summary}'
        if 'service' not in body['audit'] or (response.headers['Vary'], response.headers['Cache-Control']) != ('Accept', 'no-store'):
            yield f'{what}: {body["audit"]} with {response.headers}'
    yield from check(api, method, path, str(response.status), media_type, lambda: json.dumps(plain_form(body)))


def problems(url, recordings):
    api = json.load(get(url + '/openapi.json'))
    names = [operation['operationId'] for methods in api['paths'].values() for operation in methods.values()]
    if len(set(names)) != len(names):
        yield 'an operationId is used twice'
    for path, methods in api['paths'].items():
        if 'get' in methods and '{' not in path:
            with get(url + path) as response:
                yield from check(api, 'GET', path, str(response.status), response.headers.get_content_type(), response.read)
    for name in recordings:
        with open(name, 'rb') as recording:
            method, target, status = recording.readline().decode().split()
            yield from check(api, method, target, status, 'application/json', recording.read)
    for number, (path, methods) in enumerate(api['paths'].items()):
        for method, operation in methods.items():
            yield from check_envelope(api, url, number, method.upper(), path, operation)


if __name__ == '__main__':
    sys.exit('\n'.join(problems(sys.argv[1], sys.argv[2:])) or 0)
