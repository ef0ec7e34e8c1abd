// The checks that use transactions. Each check uses its topic's name as the transactional id.
package main

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/tests/zoo/go/zoo"
)

func transactional(topic string) *kgo.Client {
	return open(kgo.TransactionalID(topic), kgo.DefaultProduceTopic(topic))
}

// begin begins a transaction and waits until the broker has its records.
func begin(client *kgo.Client, values [][]byte) {
	zoo.Require(client.BeginTransaction())
	zoo.Require(client.ProduceSync(within(20), records(values)...).FirstErr())
}

func expectValues(topic string, isolation kgo.IsolationLevel, want [][]byte) error {
	client := open(kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(isolation))
	defer client.Close()
	return zoo.SameValues(values(zoo.Must(poll(client, len(want), 20))), want)
}

func transactions() (string, error) {
	topic, sent := zoo.Must(create("transactions", 1)), zoo.Numbers(30)
	client := transactional(topic)
	defer client.Close()
	for from := 0; from < 30; from += 10 {
		begin(client, sent[from:from+10])
		zoo.Require(client.EndTransaction(within(20), from != 10))
	}
	return "", zoo.First(expectValues(topic, kgo.ReadUncommitted(), sent),
		expectValues(topic, kgo.ReadCommitted(), slices.Concat(sent[:10], sent[20:])))
}

func transactionFencing() (string, error) {
	topic, sent := zoo.Must(create("fencing", 1)), zoo.Numbers(20)
	first, second := transactional(topic), transactional(topic)
	defer first.Close()
	defer second.Close()
	begin(first, sent[:10])
	begin(second, sent[10:])
	zoo.Must(refused(first.EndTransaction(within(20), kgo.TryCommit), kerr.ProducerFenced))
	zoo.Require(second.EndTransaction(within(20), kgo.TryCommit))
	return "", expectValues(topic, kgo.ReadCommitted(), sent[10:])
}

func describeTransaction() (string, error) {
	topic := zoo.Must(create("describe-transaction", 1))
	client := transactional(topic)
	defer client.Close()
	begin(client, zoo.Numbers(10))
	described := zoo.Must(admin.DescribeTransactions(within(10), topic))[topic]
	listed := zoo.Must(admin.ListTransactions(within(10), nil, nil))[topic]
	return "", zoo.First(described.Err, zoo.Expect(listed.State, "Ongoing", "state"),
		zoo.Expect(described.Topics.Lookup(topic, 0), true, "has the partition"), client.EndTransaction(within(20), kgo.TryCommit))
}

// copyTens copies ten records in each transaction, and commits or aborts it.
func copyTens(input, output string, commits ...kgo.TransactionEndTry) {
	session := zoo.Must(kgo.NewGroupTransactSession(kgo.SeedBrokers(zoo.Bootstrap), kgo.TransactionalID(output),
		kgo.DefaultProduceTopic(output), kgo.ConsumerGroup(output), kgo.ConsumeTopics(input),
		kgo.FetchIsolationLevel(kgo.ReadCommitted())))
	defer session.Close()
	for _, commit := range commits {
		begin(session.Client(), values(zoo.Must(poll(session.Client(), 10, 20))))
		zoo.Require(zoo.Expect(zoo.Must(session.End(within(20), commit)), commit, "committed"))
	}
}

func exactlyOnce() (string, error) {
	input, output := zoo.Must(numberedTopic("copy-in")), zoo.Must(create("copy-out", 1))
	copyTens(input, output, true, true, false)
	copyTens(input, output, true, true)
	return "", expectValues(output, kgo.ReadCommitted(), zoo.Numbers(40))
}
