#!/usr/bin/env bash
# connect() of jetblack-ksql-dbapi fails before it sends anything: the published package lacks the grammar ksql.lark, with which
# it tells queries from other statements. The zoo therefore uses the package's AsyncKsqlDbClient. Needs Python 3.12.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
PYENV_VERSION=3.12 python3.12 -m venv "$folder"
"$folder/bin/pip" install -q --no-compile --only-binary :all: 'jetblack-ksql-dbapi[httpx]==0.2.1' httpx==0.29.0 lark==1.3.1
"$folder/bin/python" - <<'PYTHON'
from importlib.metadata import version

import jetblack_ksql_dbapi

try:
    seen = jetblack_ksql_dbapi.connect("http://127.0.0.1:8088")
except FileNotFoundError as error:
    seen = error
print(f"jetblack-ksql-dbapi {version('jetblack-ksql-dbapi')}\nexpected: a connection\nseen: {seen}")
assert "ksql.lark" in str(seen)
PYTHON
