"""Prints every field of these JSON files that a program could read, as `FILE .key[].key TYPE`. A `*` stands for a key that is data."""

import json
import pathlib
import re
import sys


def walk(value, path):
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from walk(inner, path + "." + ("*" if re.search(r"[0-9a-f]{16}|z6Mk|[.:]", key) else key))
    elif isinstance(value, list):
        for inner in value:
            yield from walk(inner, path + "[]")
    elif value is not None:
        yield f"{path} { {str: 'text', bool: 'flag'}.get(type(value), 'number')}"


for file in map(pathlib.Path, sys.argv[1:]):
    for field in walk(json.loads(file.read_text()), ""):
        print(file.name.replace("%2F", "/"), field)
