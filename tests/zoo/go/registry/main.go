// A registry program (see ../../README.md) for franz-go's package sr, which leaves the encoding of values to other libraries.
package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/linkedin/goavro/v2"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

var (
	ctx     = context.Background()
	types   = map[string]sr.SchemaType{"avsc": sr.TypeAvro, "proto": sr.TypeProtobuf, "json": sr.TypeJSON}
	framing sr.ConfluentHeader
)

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func newPayment() proto.Message {
	var files descriptorpb.FileDescriptorSet
	check(proto.Unmarshal(must(os.ReadFile("payment.pb")), &files))
	return dynamicpb.NewMessage(must(protodesc.NewFile(files.File[0], nil)).Messages().Get(0))
}

func encode(registry *sr.Client, topic, format string, value map[string]any) []byte {
	schema := sr.Schema{Schema: string(must(os.ReadFile("payment." + format))), Type: types[format]}
	id := must(registry.CreateSchema(ctx, topic+"-value", schema)).ID
	data := must(json.Marshal(value))
	var index []int
	switch schema.Type {
	case sr.TypeAvro:
		data = must(must(goavro.NewCodec(schema.Schema)).BinaryFromNative(nil, value))
	case sr.TypeProtobuf:
		message := newPayment()
		check(protojson.Unmarshal(data, message))
		data, index = must(proto.Marshal(message)), []int{0}
	}
	return append(must(framing.AppendEncode(nil, id, index)), data...)
}

func show(registry *sr.Client, framed []byte) {
	defer func() {
		if err := recover(); err != nil {
			fmt.Println("error", err)
		}
	}()
	id, data, err := framing.DecodeID(framed)
	check(err)
	switch schema := must(registry.SchemaByID(ctx, id)); schema.Type {
	case sr.TypeAvro:
		native, _, err := must(goavro.NewCodec(schema.Schema)).NativeFromBinary(data)
		data = must(json.Marshal(must(native, err)))
	case sr.TypeProtobuf:
		index, rest, err := framing.DecodeIndex(data, 1)
		if !slices.Equal(must(index, err), []int{0}) {
			panic("not the first message")
		}
		message := newPayment()
		check(proto.Unmarshal(rest, message))
		data = must(protojson.Marshal(message))
	}
	var value map[string]any
	check(json.Unmarshal(data, &value))
	fmt.Println(value["id"], value["amount"])
}

func main() {
	registry := must(sr.NewClient(sr.URLs(os.Args[2])))
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		words := strings.Fields(lines.Text())
		topic := words[1]
		client := must(kgo.NewClient(kgo.SeedBrokers(os.Args[1]), kgo.ConsumeTopics(topic)))
		if words[0] == "write" {
			value := encode(registry, topic, words[2], map[string]any{"id": words[3], "amount": must(strconv.ParseFloat(words[4], 64))})
			check(client.ProduceSync(ctx, &kgo.Record{Topic: topic, Key: []byte(words[3]), Value: value}).FirstErr())
			fmt.Println("ok")
		} else {
			for left := must(strconv.Atoi(words[3])); left > 0; {
				for _, record := range client.PollRecords(ctx, left).Records() {
					show(registry, record.Value)
					left--
				}
			}
		}
		client.Close()
	}
}
