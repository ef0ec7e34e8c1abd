// The checks of KIP-848 groups and share groups. Each group has the name of its topic.
package main

import (
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/tests/zoo/go/zoo"
)

func consumerProtocol() (string, error) {
	topic, seen := zoo.Must(create("kip-848", 2)), zoo.NewSeen()
	join := func(name string) *kgo.Client {
		return groupClient(topic, topic, func(held int) { seen.Hold(name, held) }, kgo.ServerSideBalancer(),
			kgo.FetchMaxWait(100*time.Millisecond))
	}
	sendToBoth := func(value []byte) {
		zoo.Require(send(topic, []*kgo.Record{{Value: value}, {Value: value, Partition: 1}}))
	}
	a, b := join("a"), join("b")
	defer a.CloseAllowingRebalance()
	zoo.Require(zoo.WaitUntil("one partition each", 20*time.Second, func() bool { return seen.Held("a") == 1 && seen.Held("b") == 1 }))
	zoo.Require(zoo.Expect(len(zoo.Must(admin.DescribeConsumerGroups(within(10), topic))[topic].Members), 2, "KIP-848 members"))
	sendToBoth([]byte("first"))
	for _, member := range []*kgo.Client{a, b} {
		zoo.Require(member.CommitRecords(within(10), zoo.Must(poll(member, 1, 20))[0]))
	}
	b.Close()
	second := []byte("second")
	sendToBoth(second)
	return "", zoo.SameValues(values(zoo.Must(poll(a, 2, 20))), [][]byte{second, second})
}

// deliveries joins the share group and counts deliveries by "VALUE/DELIVERY COUNT". It releases 3 once and rejects 5.
func deliveries(topic string, count int) map[string]int {
	client := open(kgo.ShareGroup(topic), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(100*time.Millisecond))
	defer client.Close()
	got := map[string]int{}
	for limit := within(20); len(got) < count; {
		fetches := client.PollFetches(limit)
		zoo.Require(fetches.Err())
		for _, record := range fetches.Records() {
			delivery := fmt.Sprintf("%s/%d", record.Value, record.DeliveryCount())
			got[delivery]++
			switch delivery {
			case "3/1":
				record.Ack(kgo.AckRelease)
			case "5/1":
				record.Ack(kgo.AckReject)
			default:
				record.Ack(kgo.AckAccept)
			}
		}
		zoo.Require(client.FlushAcks(limit))
	}
	return got
}

func shareConsumer() (string, error) {
	topic, client := zoo.Must(numberedTopic("share")), open()
	defer client.Close()
	request := kmsg.IncrementalAlterConfigsRequest{Resources: []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeGroupConfig, ResourceName: topic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "share.auto.offset.reset", Value: new("earliest")}}}}}
	zoo.Require(kerr.ErrorForCode(zoo.Must(request.RequestWith(within(10), client)).Resources[0].ErrorCode))
	want := map[string]int{"3/2": 1}
	for i := range 40 {
		want[fmt.Sprint(i, "/1")] = 1
	}
	zoo.Require(zoo.Expect(deliveries(topic, 41), want, "deliveries"))
	zoo.Require(send(topic, records(zoo.Numbers(41)[40:])))
	return "", zoo.Expect(deliveries(topic, 1), map[string]int{"40/1": 1}, "deliveries to the next member")
}
