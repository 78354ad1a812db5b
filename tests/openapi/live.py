"""Checks a running server against its /openapi.json, with validators that are not our own.

usage: live.py URL [--bilingual] ['METHOD TARGET STATUS [BODY]'...]

The document must be valid OpenAPI.  Each request must get its status and fit the schema, and the schema must name
every member of the response, except in a value that it describes only as `object`.  It also asks for each GET
route without arguments.  Any other GET route that answers with JSON must be among the requests.
"""

import json
import os
import re
import sys
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

from openapi_schema_validator import OAS30Validator
from openapi_spec_validator import OpenAPIV30SpecValidator

Json = dict[str, Any]
JSON = "application/json"
PATIENCE = float(os.environ.get("DSDN_PATIENCE", "120"))
# Each of their parts has another layout, of which the document gives only the top.
OPEN_ENDED = ("/explorer/{part}", "/dashboard/{part}", "/openapi.json")
opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def ask(url: str, method: str = "GET", body: str = "") -> tuple[str, Any]:
    data = body.encode() if method == "POST" else None
    request = urllib.request.Request(url, data, {"Content-Type": JSON} if body else {}, method=method)
    try:
        response = opener.open(request, timeout=PATIENCE)
    except urllib.error.HTTPError as refusal:
        response = refusal
    with response:
        return str(response.status), json.load(response)


def parts(api: Json, schema: Json) -> Iterator[Json]:
    if "$ref" in schema:
        yield from parts(api, api["components"]["schemas"][schema["$ref"].rpartition("/")[2]])
        return
    yield schema
    for part in schema.get("allOf", []):
        yield from parts(api, part)


def unnamed(api: Json, schemas: list[Json], value: Any, where: str) -> Iterator[str]:
    every = [part for schema in schemas for part in parts(api, schema)]
    if isinstance(value, list):
        for item in value:
            yield from unnamed(api, [part["items"] for part in every if "items" in part], item, where + "[]")
    elif isinstance(value, dict) and any("properties" in part for part in every):
        for name, member in value.items():
            described = [part.get("properties", {}).get(name, part.get("additionalProperties")) for part in every]
            known = [schema for schema in described if schema is not None]
            if known:
                yield from unnamed(api, known, member, f"{where}.{name}")
            else:
                yield f"{where}.{name} is not described: {json.dumps(member)[:200]}"


def route_of(api: Json, method: str, target: str) -> str | None:
    path = target.partition("?")[0]
    for template, methods in api["paths"].items():
        if method.lower() in methods and re.fullmatch(re.sub(r"\{\w+\}", "[^/]+", template), path):
            return str(template)
    return None


def check(api: Json, url: str, line: str, bilingual: bool) -> Iterator[str]:
    method, target, expected, *body = line.split(" ", 3)
    status, value = ask(url + target, method, *body)
    if not re.fullmatch(expected, status):
        yield f"{line}: {status} {value}"
        return
    route = route_of(api, method, target)
    schema: Json = {"$ref": "#/components/schemas/Error"}
    if route:
        responses = api["paths"][route][method.lower()]["responses"]
        response = responses.get(status, responses.get("default") if status >= "400" else None)
        if not response:
            yield f"{line}: the status is not described"
            return
        schema = response["content"][JSON]["schema"]
    for error in OAS30Validator({"allOf": [schema], "components": api["components"]}).iter_errors(value):
        yield f"{line}: {error.json_path}: {error.message[:200]}"
    if route not in OPEN_ENDED:
        yield from unnamed(api, [schema], value, f"{line}: $")
    if bilingual and status >= "400" and route != "/ready":
        texts = {value.get("message_en"), value.get("message_id")}
        if len(texts) != 2 or not all(texts):
            yield f"{line}: the error is not in two languages: {value}"


def problems(url: str, arguments: list[str]) -> Iterator[str]:
    api = ask(url + "/openapi.json")[1]
    yield from (f"the document: {error.message[:300]}" for error in OpenAPIV30SpecValidator(api).iter_errors())
    lines = [line for line in arguments if line != "--bilingual"]
    asked = {(line.split()[0], route_of(api, *line.split()[:2])) for line in lines}
    for path, methods in api["paths"].items():
        operation = methods.get("get")
        if not operation or ("GET", path) in asked or JSON not in operation["responses"]["200"]["content"]:
            continue
        if "{" in path:
            yield f"nobody asks for {path}"
        else:
            lines.append(f"GET {path} 200|503" if path == "/ready" else f"GET {path} 200")
    for line in lines:
        yield from check(api, url, line, "--bilingual" in arguments)


if __name__ == "__main__":
    sys.exit("\n".join(dict.fromkeys(problems(sys.argv[1], sys.argv[2:]))) or 0)
