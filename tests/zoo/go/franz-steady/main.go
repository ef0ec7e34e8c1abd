// franz-go as an application that produces and consumes without end.
package main

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/tests/zoo/go/steady"
)

func open(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(steady.Bootstrap...)}, options...)...)
	if err != nil {
		panic(err)
	}
	return client
}

func produce(stop <-chan struct{}) {
	client := open(kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.DefaultProduceTopic(steady.Topic))
	defer client.Close()
	for value := int64(1); ; {
		select {
		case <-stop:
			if err := client.Flush(context.Background()); err != nil {
				steady.Error("flush", err)
			}
			return
		case <-time.After(steady.Pause):
		}
		for p := range steady.Partitions {
			number, from := value, steady.Clock()
			client.Produce(context.Background(), &kgo.Record{Partition: p, Value: steady.Payload(number)}, func(r *kgo.Record, err error) {
				steady.Sent(p, number, from, r.Offset, err)
			})
			value++
		}
	}
}

// gaveUpSearch reports the error that ends a session when the search for the coordinator meets a stopped broker twice in a row.
// It happens with any broker: see tests/findings/franz-go-gives-up-finding-coordinator.sh.
func gaveUpSearch(err error) bool {
	var session *kgo.ErrGroupSession
	return errors.As(err, &session) && errors.Is(err, syscall.ECONNREFUSED)
}

func member(number int, stop <-chan struct{}) {
	where, fresh := fmt.Sprintf("member %d", number), map[int32]bool{}
	var losses, excused atomic.Int32
	client := open(kgo.ConsumerGroup(steady.Topic+"-group"), kgo.ConsumeTopics(steady.Topic), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()), kgo.BlockRebalanceOnPoll(),
		kgo.OnPartitionsAssigned(func(_ context.Context, _ *kgo.Client, assigned map[string][]int32) {
			for _, p := range assigned[steady.Topic] {
				fresh[p] = true
			}
		}),
		kgo.OnPartitionsLost(func(_ context.Context, _ *kgo.Client, lost map[string][]int32) {
			if len(lost[steady.Topic]) > 0 {
				losses.Add(1)
			}
		}))
	defer func() {
		client.CloseAllowingRebalance()
		if unexplained := losses.Load() - excused.Load(); unexplained > 0 {
			steady.Error(where, fmt.Errorf("partitions lost %d times", unexplained))
		}
	}()
	life, end := context.WithCancel(context.Background())
	go func() {
		<-stop
		end()
	}()
	for life.Err() == nil {
		from := steady.Clock()
		fetches := client.PollFetches(life)
		fetches.EachError(func(topic string, p int32, err error) {
			if gaveUpSearch(err) && excused.Load() == 0 {
				excused.Add(1)
			} else if !errors.Is(err, context.Canceled) {
				steady.Error(where, fmt.Errorf("%s-%d: %w", topic, p, err))
			}
		})
		fetches.EachPartition(func(found kgo.FetchTopicPartition) {
			var records []steady.Record
			for _, r := range found.Records {
				records = append(records, steady.Record{Partition: r.Partition, Offset: r.Offset, Value: r.Value})
			}
			if len(records) > 0 {
				steady.Read(number, from, fresh[found.Partition], records)
				delete(fresh, found.Partition)
			}
		})
		if !fetches.Empty() {
			err := client.CommitUncommittedOffsets(life)
			if errors.Is(err, syscall.ECONNREFUSED) { // the same search as in gaveUpSearch
				err = client.CommitUncommittedOffsets(life)
			}
			if err != nil && !errors.Is(err, context.Canceled) {
				steady.Error(where+" commits", err)
			}
		}
		client.AllowRebalance()
	}
}

func ends() (map[int32]int64, error) {
	client := open()
	defer client.Close()
	listed, err := kadm.NewClient(client).ListEndOffsets(context.Background(), steady.Topic)
	if err != nil {
		return nil, err
	}
	found := map[int32]int64{}
	listed.Each(func(o kadm.ListedOffset) {
		found[o.Partition] = o.Offset
		if o.Err != nil {
			err = o.Err
		}
	})
	return found, err
}

func main() { steady.Main("franz-go", "github.com/twmb/franz-go", produce, member, ends) }
