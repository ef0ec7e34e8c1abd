// The checks that use transactions. Each check uses its topic's name as the transactional id.
package main

import (
	"context"
	"slices"
	"time"

	"github.com/IBM/sarama"

	"millrace/tests/zoo/go/zoo"
)

func transactional(id string) sarama.SyncProducer {
	c := config()
	c.Producer.Idempotent, c.Net.MaxOpenRequests, c.Producer.Transaction.ID = true, 1, id
	return zoo.Must(sarama.NewSyncProducer([]string{zoo.Bootstrap}, c))
}

// begin begins a transaction and waits until the broker has its records.
func begin(producer sarama.SyncProducer, topic string, values [][]byte) {
	sent := messages(values)
	for _, message := range sent {
		message.Topic = topic
	}
	zoo.Require(producer.BeginTxn())
	zoo.Require(producer.SendMessages(sent))
}

func end(producer sarama.SyncProducer, commit bool) error {
	if commit {
		return producer.CommitTxn()
	}
	return producer.AbortTxn()
}

func expectValues(topic string, isolation sarama.IsolationLevel, want [][]byte) error {
	c := config()
	c.Consumer.IsolationLevel = isolation
	return zoo.SameValues(values(zoo.Must(readWith(c, topic, len(want), 0))), want)
}

func transactions() (string, error) {
	topic, sent := zoo.Must(create("transactions", 1)), zoo.Numbers(30)
	producer := transactional(topic)
	defer producer.Close()
	for from := 0; from < 30; from += 10 {
		begin(producer, topic, sent[from:from+10])
		zoo.Require(end(producer, from != 10))
	}
	return "", zoo.First(expectValues(topic, sarama.ReadUncommitted, sent),
		expectValues(topic, sarama.ReadCommitted, slices.Concat(sent[:10], sent[20:])))
}

func transactionFencing() (string, error) {
	topic, sent := zoo.Must(create("fencing", 1)), zoo.Numbers(20)
	first := transactional(topic)
	defer first.Close()
	begin(first, topic, sent[:10])
	second := transactional(topic)
	defer second.Close()
	begin(second, topic, sent[10:])
	zoo.Must(refused(first.CommitTxn(), sarama.ErrProducerFenced))
	zoo.Require(second.CommitTxn())
	return "", expectValues(topic, sarama.ReadCommitted, sent[10:])
}

func describeTransaction() (string, error) {
	topic := zoo.Must(create("describe-transaction", 1))
	producer := transactional(topic)
	defer producer.Close()
	begin(producer, topic, zoo.Numbers(10))
	asked := admin.(sarama.TransactionClusterAdmin)
	described := zoo.Must(asked.DescribeTransactions([]string{topic}))[topic]
	listed := zoo.Must(asked.ListTransactions([]string{"Ongoing"}, []int64{described.ProducerID}, -1))
	return "", zoo.First(zoo.Expect(described.Topics, "[{"+topic+" [0]}]", "partitions"),
		zoo.Expect(len(listed), 1, "open transactions of the producer"), producer.CommitTxn())
}

// claimed passes a member's session and messages to another goroutine.
type claimed struct {
	session  sarama.ConsumerGroupSession
	messages chan (<-chan *sarama.ConsumerMessage)
}

func (c *claimed) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (c *claimed) Cleanup(sarama.ConsumerGroupSession) error { return nil }

func (c *claimed) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	c.session = session
	c.messages <- claim.Messages()
	<-session.Context().Done()
	return nil
}

// copyTens copies ten records in each transaction, and commits or aborts it.
func copyTens(input, output string, commits ...bool) {
	producer := transactional(output)
	defer producer.Close()
	member := zoo.Must(sarama.NewConsumerGroup([]string{zoo.Bootstrap}, output, config()))
	defer member.Close()
	limit, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	claim, ended := &claimed{messages: make(chan (<-chan *sarama.ConsumerMessage), 1)}, make(chan error, 1)
	go func() { ended <- member.Consume(limit, []string{input}, claim) }()
	select {
	case err := <-ended:
		panic(zoo.First(err, limit.Err()))
	case incoming := <-claim.messages:
		for _, commit := range commits {
			var ten []*sarama.ConsumerMessage
			for range 10 {
				ten = append(ten, <-incoming)
			}
			begin(producer, output, values(ten))
			membership := sarama.NewConsumerGroupMetadataFromSession(claim.session, output, nil)
			zoo.Require(producer.AddMessageToTxnWithGroupMetadata(ten[9], membership, nil))
			zoo.Require(end(producer, commit))
		}
	}
}

func exactlyOnce() (string, error) {
	input, output := zoo.Must(numberedTopic("copy-in")), zoo.Must(create("copy-out", 1))
	copyTens(input, output, true, true, false)
	copyTens(input, output, true, true)
	return "", expectValues(output, sarama.ReadCommitted, zoo.Numbers(40))
}

func classicGroupsOnly() (string, error) {
	return "", zoo.NotOffered("sarama has only the classic group protocol")
}
