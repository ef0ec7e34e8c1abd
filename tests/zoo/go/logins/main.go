// The login programs of franz-go and sarama; see README.md. The first argument names the client.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"sync"

	"github.com/IBM/sarama"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"
	xdg "github.com/xdg-go/scram"
)

type login struct {
	file, topic, address, mechanism, user, password string
	tls                                             *tls.Config
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func load(file string) login {
	s := map[string]string{}
	for line := range strings.SplitSeq(string(must(os.ReadFile(file))), "\n") {
		key, value, _ := strings.Cut(line, "=")
		s[key] = value
	}
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(s["ssl.ca.location"])))
	if key := s["ssl.key.location"]; key != "" {
		config.Certificates = []tls.Certificate{must(tls.LoadX509KeyPair(s["ssl.certificate.location"], key))}
	}
	topic, _, _ := strings.Cut(file, ".")
	return login{file, topic, s["bootstrap.servers"], s["sasl.mechanism"], s["sasl.username"], s["sasl.password"], config}
}

func (l login) Token() (*sarama.AccessToken, error) {
	token, err := os.ReadFile(l.file + ".token")
	return &sarama.AccessToken{Token: string(token)}, err
}

func withFranz(l login) error {
	var mechanisms []sasl.Mechanism
	switch l.mechanism {
	case "PLAIN":
		mechanisms = append(mechanisms, plain.Auth{User: l.user, Pass: l.password}.AsMechanism())
	case "SCRAM-SHA-256":
		mechanisms = append(mechanisms, scram.Auth{User: l.user, Pass: l.password}.AsSha256Mechanism())
	case "SCRAM-SHA-512":
		mechanisms = append(mechanisms, scram.Auth{User: l.user, Pass: l.password}.AsSha512Mechanism())
	case "OAUTHBEARER":
		mechanisms = append(mechanisms, oauth.Auth{Token: must(l.Token()).Token}.AsMechanism())
	}
	ctx := context.Background()
	client := must(kgo.NewClient(kgo.SeedBrokers(l.address), kgo.DialTLSConfig(l.tls), kgo.SASL(mechanisms...),
		kgo.ConsumeTopics(l.topic)))
	defer client.Close()
	if err := client.Ping(ctx); err != nil {
		return err
	}
	err := client.ProduceSync(ctx, &kgo.Record{Topic: l.topic, Value: []byte(l.file)}).FirstErr()
	for found := false; !found && err == nil; {
		fetches := client.PollFetches(ctx)
		fetches.EachRecord(func(r *kgo.Record) { found = found || string(r.Value) == l.file })
		err = fetches.Err()
	}
	return err
}

// sarama leaves SCRAM to another library.
type conversation struct {
	*xdg.ClientConversation
	hash xdg.HashGeneratorFcn
}

func (c *conversation) Begin(user, password, authorizationID string) error {
	c.ClientConversation = must(c.hash.NewClient(user, password, authorizationID)).NewConversation()
	return nil
}

func withSarama(l login) error {
	c := sarama.NewConfig()
	c.Version, c.Producer.Return.Successes, c.Metadata.Retry.Max = sarama.MaxVersion, true, 0
	c.Producer.RequiredAcks = sarama.WaitForAll
	c.Net.TLS.Enable, c.Net.TLS.Config = true, l.tls
	s := &c.Net.SASL
	s.Enable, s.Mechanism = l.mechanism != "", sarama.SASLMechanism(l.mechanism)
	s.User, s.Password, s.TokenProvider = l.user, l.password, l
	hashes := map[string]xdg.HashGeneratorFcn{"SCRAM-SHA-256": xdg.SHA256, "SCRAM-SHA-512": xdg.SHA512}
	s.SCRAMClientGeneratorFunc = func() sarama.SCRAMClient { return &conversation{hash: hashes[l.mechanism]} }
	client, err := sarama.NewClient([]string{l.address}, c)
	if err != nil {
		return err
	}
	message := &sarama.ProducerMessage{Topic: l.topic, Value: sarama.StringEncoder(l.file)}
	_, offset, err := must(sarama.NewSyncProducerFromClient(client)).SendMessage(message)
	if err != nil {
		return err
	}
	read := <-must(must(sarama.NewConsumerFromClient(client)).ConsumePartition(l.topic, 0, offset)).Messages()
	if string(read.Value) != l.file {
		return fmt.Errorf("read %q", read.Value)
	}
	return nil
}

func main() {
	writeAndRead := map[string]func(login) error{"franz-go": withFranz, "sarama": withSarama}[os.Args[1]]
	var all sync.WaitGroup
	for _, file := range os.Args[2:] {
		all.Go(func() {
			outcome := "ok"
			if err := writeAndRead(load(file)); err != nil {
				outcome = strings.ReplaceAll(err.Error(), "\n", " ")
			}
			fmt.Println(file, outcome)
		})
	}
	all.Wait()
}
