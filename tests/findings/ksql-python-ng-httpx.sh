#!/usr/bin/env bash
# ksql-python-ng accepts any httpx, but cannot create a client with a current one: it passes `cert` to httpx.get(), also without
# TLS. The zoo therefore pins httpx 0.27.2. Needs Python 3.12 or earlier.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder"
"$folder/bin/pip" install -q --no-compile --only-binary :all: ksql-python-ng==0.29.0.1 httpx==0.29.0
"$folder/bin/python" - <<'PYTHON'
from importlib.metadata import version

from ksql import KSQLAPI

try:
    seen = KSQLAPI("http://127.0.0.1:8088")
except TypeError as error:
    seen = error
print(f"ksql-python-ng {version('ksql-python-ng')}, httpx {version('httpx')}\nexpected: a request for /info\nseen: {seen}")
assert "unexpected keyword argument 'cert'" in str(seen)
PYTHON
