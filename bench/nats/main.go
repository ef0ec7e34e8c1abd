// The load of the production cluster, for NATS JetStream. It prints the acknowledged bytes when the measurement begins and when
// it ends, and fails if the consumers have fallen behind.
package main

import (
	"context"
	"crypto/rand"
	"flag"
	"fmt"
	"log"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	producers    = 12
	inFlight     = 20    // five requests of four batches
	messageBytes = 16434 // a compressed batch of the other brokers' load
	streams      = 12    // each has one leader, so several are needed to use all servers
)

var (
	servers   = flag.String("servers", "", "URLs with user and password")
	authority = flag.String("ca", "", "the certificate of the authority")
	warmup    = flag.Duration("warmup", 8*time.Second, "")
	duration  = flag.Duration("duration", 10*time.Second, "")

	produced, consumed atomic.Int64
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func connect() jetstream.JetStream {
	return must(jetstream.New(must(nats.Connect(*servers, nats.RootCAs(*authority)))))
}

func subject(stream int) string { return fmt.Sprintf("production%d", stream%streams) }

// A new cluster refuses streams until it has a leader.
func createStream(js jetstream.JetStream, name string) jetstream.Stream {
	for attempt := 1; ; attempt++ {
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		stream, err := js.CreateStream(ctx, jetstream.StreamConfig{Name: name, Replicas: 3})
		cancel()
		if err == nil || attempt == 30 {
			return must(stream, err)
		}
		time.Sleep(time.Second)
	}
}

// Like a consumer group, it stores its position once a second.
func consume(stream jetstream.Stream) {
	config := jetstream.ConsumerConfig{Durable: "group", AckPolicy: jetstream.AckAllPolicy, MaxAckPending: -1}
	committed := time.Now()
	must(must(stream.CreateConsumer(context.Background(), config)).Consume(func(message jetstream.Msg) {
		consumed.Add(int64(len(message.Data())))
		if time.Since(committed) >= time.Second {
			committed = time.Now()
			must(0, message.Ack())
		}
	}))
}

func produce(js jetstream.JetStream, first int) {
	message := make([]byte, messageBytes)
	must(rand.Read(message))
	for i := first; ; i++ {
		must(js.Publish(context.Background(), subject(i), message))
		produced.Add(messageBytes)
	}
}

func main() {
	flag.Parse()
	reader := connect()
	for i := range streams {
		consume(createStream(reader, subject(i)))
	}
	for range producers {
		js := connect()
		for i := range inFlight {
			go produce(js, i)
		}
	}
	for _, pause := range []time.Duration{*warmup, *duration} {
		time.Sleep(pause)
		fmt.Println(produced.Load())
	}
	if consumed.Load() < produced.Load()/10*9 {
		log.Fatalf("the consumers have read only %d of %d bytes", consumed.Load(), produced.Load())
	}
}
