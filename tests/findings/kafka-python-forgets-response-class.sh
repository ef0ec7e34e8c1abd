#!/usr/bin/env bash
# kafka-python 3.0.13 can lose the class of a response if two of its clients start at the same moment in one process. It creates a class
# for each version at its first use, without a lock, and keeps the class that was created last only by a weak reference. If two threads
# create the same one, that reference can die at any later garbage collection. Each response of this API then raises ReferenceError.
# The script gives two threads that order. Seen: "ReferenceError: weakly-referenced object no longer exists".
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
python3 -m venv "$folder"
"$folder/bin/pip" install --quiet --disable-pip-version-check kafka-python==3.0.13
"$folder/bin/python" - <<'PYTHON'
import gc
import sys
import threading
import types

from kafka.protocol.api_header import ResponseClassRegistry
from kafka.protocol.metadata import FindCoordinatorResponse

header = types.SimpleNamespace(request_api_key=FindCoordinatorResponse.API_KEY, request_api_version=4)
register = ResponseClassRegistry.register_response_class


def register_and_be_overtaken(response_class):
    """As if the scheduler ran the other thread right after this call."""
    register(response_class)
    if threading.current_thread() is threading.main_thread():
        other = threading.Thread(target=lambda: FindCoordinatorResponse[4])
        other.start()
        other.join()


ResponseClassRegistry.register_response_class = register_and_be_overtaken
ResponseClassRegistry.get_response_class(header)
gc.collect()
try:
    ResponseClassRegistry.get_response_class(header)
except ReferenceError as error:
    print(f"ReferenceError: {error}")
else:
    sys.exit("the class is still there")
PYTHON
