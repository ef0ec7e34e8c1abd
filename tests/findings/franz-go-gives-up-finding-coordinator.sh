#!/usr/bin/env bash
# franz-go 1.22.2 fails a request to a group coordinator with "connection refused", although the coordinator is up and
# only one broker of three is down. The search for the coordinator goes to the brokers and the seeds in turn, and ends
# when it meets the stopped broker twice in a row. A consumer then loses its partitions and joins again.
# Shown on franz-go's own test cluster. Seen: "27 of 600 heartbeats failed to dial; 0 of 600 with all brokers up";
# the first number varies. With OffsetCommit in the place of Heartbeat, 23 of 600 failed.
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
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const clients, groups = 30, 20

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// refused counts the heartbeats that end with a refused connection. Each one needs a search for its coordinator.
func refused(stopOne bool) (count int) {
	cluster := must(kfake.NewCluster(kfake.NumBrokers(3)))
	defer cluster.Close()
	var all []*kgo.Client
	for range clients {
		client := must(kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...),
			kgo.RetryBackoffFn(func(int) time.Duration { return time.Millisecond })))
		defer client.Close()
		must(kmsg.NewPtrMetadataRequest().RequestWith(context.Background(), client))
		all = append(all, client)
	}
	if stopOne {
		must(0, cluster.RemoveNode(2))
	}
	for _, client := range all {
		for group := range groups {
			heartbeat := kmsg.NewPtrHeartbeatRequest()
			heartbeat.Group = fmt.Sprint("group-", group)
			if _, err := heartbeat.RequestWith(context.Background(), client); errors.Is(err, syscall.ECONNREFUSED) {
				count++
			}
		}
	}
	return count
}

func main() {
	withOneDown, withAllUp := refused(true), refused(false)
	fmt.Printf("%d of %d heartbeats failed to dial; %d of %[2]d with all brokers up\n", withOneDown, clients*groups, withAllUp)
	if withOneDown == 0 || withAllUp > 0 {
		os.Exit(1)
	}
}
GO
go run -mod=mod .
