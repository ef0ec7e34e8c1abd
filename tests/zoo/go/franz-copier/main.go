// Copies a topic in transactions with franz-go; see "Copiers" in tests/zoo/README.md.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func number(text string) int {
	n, err := strconv.Atoi(text)
	must(err)
	return n
}

// copies returns the copies of the next size records, or of fewer if the input pauses.
func copies(session *kgo.GroupTransactSession, size int) (made []*kgo.Record) {
	for len(made) < size {
		limit, cancel := context.WithTimeout(context.Background(), 100*time.Millisecond)
		fetches := session.PollRecords(limit, size-len(made))
		cancel()
		if !errors.Is(fetches.Err(), context.DeadlineExceeded) {
			must(fetches.Err())
		} else if len(made) > 0 {
			break
		}
		for _, record := range fetches.Records() {
			made = append(made, &kgo.Record{Partition: int32(number(string(record.Key))), Key: record.Key, Value: record.Value})
		}
	}
	return made
}

func main() {
	log.SetFlags(0)
	input, output, id, protocol, size := os.Args[2], os.Args[3], os.Args[4], os.Args[5], number(os.Args[6])
	membership := kgo.InstanceID(id)
	if protocol == "consumer" {
		membership = kgo.ServerSideBalancer()
	}
	session, err := kgo.NewGroupTransactSession(kgo.SeedBrokers(strings.Split(os.Args[1], ",")...), kgo.TransactionalID(id),
		kgo.DefaultProduceTopic(output), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.ConsumeTopics(input),
		kgo.ConsumerGroup(output), membership, kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.SessionTimeout(6*time.Second),
		kgo.HeartbeatInterval(500*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond), kgo.FetchMaxWait(500*time.Millisecond))
	must(err)
	forever := context.Background()
	// This aborts the previous process's transaction, whose pending offsets would block the consumer.
	_, _, err = session.Client().ProducerID(forever)
	must(err)
	for {
		must(session.Begin())
		must(session.ProduceSync(forever, copies(session, size)...).FirstErr())
		fmt.Println()
		if _, err := os.Stdin.Read(make([]byte, 1)); err != nil {
			return
		}
		// After a rebalance the session aborts instead, and returns to the committed offsets.
		_, err := session.End(forever, kgo.TryCommit)
		must(err)
	}
}
