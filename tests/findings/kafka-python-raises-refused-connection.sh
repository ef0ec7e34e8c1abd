#!/usr/bin/env bash
# kafka-python 3.0.12 raises KafkaConnectionError from a consumer's commit(), although only one broker of three has stopped and
# the call is documented to retry. If a broker stops while it has the FindCoordinator request, the client refreshes its metadata,
# at times from the same broker, and passes a failure of that refresh on to the application. The next call succeeds.
# Shown on franz-go's test cluster. Seen: "11 of 30 commits raised KafkaConnectionError, and succeeded when they were
# repeated"; the first number varies.
set -euo pipefail
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
cat >go.mod <<'MOD'
module finding

go 1.26.0

require (
	github.com/twmb/franz-go v1.22.2
	github.com/twmb/franz-go/pkg/kfake v0.0.0-20260918054303-01f206a7e32c
)
MOD
cat >main.go <<'GO'
// Three brokers, until standard input ends. The first one that is asked for a coordinator stops instead of answering.
package main

import (
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func main() {
	cluster := kfake.MustCluster(kfake.NumBrokers(3), kfake.SeedTopics(1, "t"))
	cluster.ControlKey(kmsg.FindCoordinator.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		node := cluster.CurrentNode()
		cluster.SleepControl(func() { cluster.RemoveNode(node) })
		return nil, io.EOF, true
	})
	fmt.Println(strings.Join(cluster.ListenAddrs(), ","))
	io.Copy(io.Discard, os.Stdin)
}
GO
cat >commit.py <<'PY'
import subprocess
import sys

from kafka import KafkaConsumer, OffsetAndMetadata, TopicPartition
from kafka.errors import KafkaConnectionError

RUNS, raised = 30, 0
offsets = {TopicPartition("t", 0): OffsetAndMetadata(0, "", -1)}
for _ in range(RUNS):
    with subprocess.Popen(["./cluster"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as cluster:
        servers = cluster.stdout.readline().strip().split(",")
        consumer = KafkaConsumer(bootstrap_servers=servers, group_id="g", enable_auto_commit=False)
        try:
            consumer.commit(offsets)
        except KafkaConnectionError:
            raised += 1
            consumer.commit(offsets)
        consumer.close()
print(f"{raised} of {RUNS} commits raised KafkaConnectionError, and succeeded when they were repeated")
sys.exit(raised == 0)
PY
go build -mod=mod -o cluster .
python3 -m venv venv
venv/bin/pip install --quiet --disable-pip-version-check kafka-python==3.0.12
venv/bin/python commit.py
