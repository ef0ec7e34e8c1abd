#!/usr/bin/env bash
# The Iceberg catalog of SeaweedFS 4.18 answers 200 to two concurrent commits that require the same head of the branch, and keeps
# only one of the snapshots. SeaweedFS's pull request 10775 describes the race. So the Iceberg sink must run there with one task.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
micromamba create -q -y -p "$folder/env" -c conda-forge seaweedfs=4.18 > /dev/null
env/bin/weed version | sed -n 1p
python3 - <<'PYTHON'
import concurrent.futures, http.client, json, socket, subprocess, sys, time

names = [f"{part}.port{kind}" for part in ("master", "volume", "filer", "s3") for kind in ("", ".grpc")] + ["s3.port.iceberg"]
sockets = {name: socket.create_server(("127.0.0.1", 0)) for name in names}
ports = {name: taken.getsockname()[1] for name, taken in sockets.items()}
for taken in sockets.values():
    taken.close()
options = "-dir=. -ip=127.0.0.1 -master.telemetry=false -master.volumeSizeLimitMB=16 -volume.max=50 -s3".split()
command = ["env/bin/weed", "server", *options, *(f"-{name}={port}" for name, port in ports.items())]
server = subprocess.Popen(command, env={}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

def call(path, body=None):
    connection = http.client.HTTPConnection("127.0.0.1", ports["s3.port.iceberg"], timeout=60)
    connection.request("POST" if body else "GET", f"/v1/lake/namespaces{path}", body and json.dumps(body))
    answer = connection.getresponse()
    return answer.status, json.load(answer)

def commit(table, number):
    snapshot = {"snapshot-id": number, "sequence-number": 1, "timestamp-ms": int(time.time() * 1000),
                "manifest-list": f"s3://lake/{number}.avro", "summary": {"operation": "append"}}
    updates = [{"action": "add-snapshot", "snapshot": snapshot},
               {"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": number}]
    return call(table, {"requirements": [{"type": "assert-ref-snapshot-id", "ref": "main", "snapshot-id": None}], "updates": updates})[0]

try:
    for _ in range(120):
        if socket.socket().connect_ex(("127.0.0.1", ports["s3.port.iceberg"])) == 0:
            break
        time.sleep(0.5)
    shell = ["env/bin/weed", "shell", "-master", f"127.0.0.1:{ports['master.port']}.{ports['master.port.grpc']}"]
    subprocess.run(shell, input=b"s3tables.bucket -create -name lake -account 000000000000\n", capture_output=True, check=True)
    call("", {"namespace": ["shop"]})
    schema = {"type": "struct", "fields": [{"id": 1, "name": "id", "type": "long", "required": False}]}
    for attempt in range(200):
        assert (made := call("/shop/tables", {"name": f"t{attempt}", "schema": schema}))[0] == 200, made
        with concurrent.futures.ThreadPoolExecutor() as threads:
            answers = list(threads.map(commit, [table := f"/shop/tables/t{attempt}"] * 2, [1, 2]))
        kept = [snapshot["snapshot-id"] for snapshot in call(table)[1]["metadata"].get("snapshots", [])]
        if answers == [200, 200] and len(kept) == 1:
            print(f"expected: one 200 and one 409\nseen in attempt {attempt + 1}: {answers}, and the table has the snapshots {kept}")
            break
    else:
        sys.exit("no commit was lost")
finally:
    server.kill()
    server.wait()
PYTHON
