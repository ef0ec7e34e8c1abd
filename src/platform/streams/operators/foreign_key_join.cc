// The join of two tables by a foreign key (KIP-213). The rows are in different partitions, so a left row
// subscribes to its right row through one topic, and gets that row and its updates through another. Responses
// from different partitions can overtake each other. Each has the hash of the left row that it was sent for,
// and is dropped if that row has changed.
//
// The layouts are those of Kafka Streams. A deleted left row has no hash; then bit 7 of the version is set.
//
//   subscription   right key -> version 1 | request | hash | left key | left partition i32
//   in the store   size i32 of right key | right key | left key -> the same value
//   response       left key -> version 0 | hash | right row, if any
//   no partner     left key -> 0x40 | hash
//
// Kafka Streams sends no response for a new left row of an inner join that has no partner. If the response that would
// have deleted the earlier result is then dropped for its hash, that result stays for ever. "No partner" deletes it.
#include "platform/streams/operators/foreign_key_join.h"

#include <algorithm>

#include "platform/streams/operators/codecs.h"
#include "platform/streams/operators/murmur3.h"
#include "platform/streams/state/task_state.h"

namespace millrace::streams {
namespace {

constexpr uint8_t kWithoutRowHash = 0x80;
constexpr uint8_t kNoPartner = 0x40;
constexpr size_t kRowHashBytes = 16;
constexpr char kResponseTopicEnd[] = "-subscription-response-topic";

std::array<uint8_t, 1> version_byte(uint8_t version, ByteView hash) {
  return {static_cast<uint8_t>(hash.empty() ? version | kWithoutRowHash : version)};
}

/// The size of the hash, if the message has this version and at least `other_bytes` besides the hash.
std::optional<size_t> hash_size_in(ByteView message, uint8_t version, size_t other_bytes) {
  if (message.empty() || (message[0] & ~kWithoutRowHash) != version) return std::nullopt;
  const size_t size = message[0] == version ? kRowHashBytes : 0;
  return message.size() >= size + other_bytes ? std::optional(size) : std::nullopt;
}

/// Empty for null.
ByteView hash_of_row(Value row, ValueCodec& codec, ProcessorContext& context) {
  OptionalBytes bytes;
  return codec.encode(row, bytes) && bytes ? concatenate(context, {murmur3(*bytes)}) : ByteView();
}

struct RowSubscription {
  enum class Request : uint8_t { cancel, cancel_and_respond, respond_always, respond_if_found };

  Request request;
  ByteView hash;
  ByteView left_key;
  int32_t partition;

  ByteView encode(ProcessorContext& context) const {
    return concatenate(context, {version_byte(1, hash), big_endian(static_cast<uint8_t>(request)), hash,
                                 left_key, big_endian(partition)});
  }

  static std::optional<RowSubscription> decode(ByteView data) {
    constexpr size_t kFixedBytes = 6;
    const auto size = hash_size_in(data, 1, kFixedBytes);
    if (!size || Request{data[1]} > Request::respond_if_found) return std::nullopt;
    return RowSubscription{Request{data[1]}, data.subspan(2, *size),
                           data.subspan(2 + *size, data.size() - *size - kFixedBytes),
                           load_be<int32_t>(data.last(4).data())};
  }
};

/// Two formats cannot share a subject in a schema registry, so some get a topic name with a suffix.
struct ForeignKeyTopics {
  std::string subscriptions;
  std::string responses;
};

/// In the task of the left table.
class RowSubscriber final : public Operator {
 public:
  RowSubscriber(const Setup& setup, const Join& how, const ForeignKeyTopics& topics,
                const PerTask<Mapper>& foreign_key)
      : Operator(setup),
        foreign_key_(foreign_key()),
        left_keys_(setup, how.left.key, topics.subscriptions + "-pk"),
        left_rows_(setup, how.left.value, topics.subscriptions + "-vh"),
        partition_(setup.partition),
        inner_(how.kind == JoinKind::inner) {}

  void process(const Event& event, size_t) override {
    using Request = RowSubscription::Request;
    Event update = event;
    if ((event.value.is_null() && event.old_value.is_null()) || !left_keys_.encode(update)) return;
    const ByteView hash = hash_of_row(event.value, left_rows_, context_);
    const auto send = [&](Value right_key, Request request) {
      const RowSubscription subscription{request, hash, update.key_bytes, partition_};
      forward(event.with({right_key, Value::bytes(subscription.encode(context_))}));
    };
    const Value from = foreign_key_of(event.with_value(event.old_value));
    const Value to = foreign_key_of(event);
    const bool moved = !from.is_null() && from != to;
    const bool leaves_result = inner_ && to.is_null();
    if (moved) send(from, leaves_result ? Request::cancel_and_respond : Request::cancel);
    if (!leaves_result) send(to, inner_ && !moved ? Request::respond_if_found : Request::respond_always);
  }

 private:
  Value foreign_key_of(const Event& row) {
    return row.value.is_null() ? Value() : foreign_key_(row, context_);
  }

  Mapper foreign_key_;
  KeyCodec left_keys_;
  ValueCodec left_rows_;
  int32_t partition_;
  bool inner_;
};

/// In the task of the right table. Its left parent gives the subscriptions.
class RowPublisher final : public Operator {
 public:
  RowPublisher(const Setup& setup, const Join& how, const ForeignKeyTopics& topics)
      : Operator(setup),
        table_(setup.parent(kRight)),
        subscriptions_(setup.state.key_value(setup.store())),
        right_keys_(setup, how.right.key, topics.subscriptions),
        left_keys_(setup, how.left.key, topics.subscriptions + "-pk"),
        right_rows_(setup, how.right.value, topics.responses) {}

  void process(const Event& input, size_t side) override {
    Event event = input;
    if (!event.key.is_null() && !right_keys_.encode(event)) return;
    if (side == kLeft) return subscribe(event);
    OptionalBytes row;
    if (!right_rows_.encode(event.value, row)) return;
    subscriptions_.scan_prefix(store_key(event, {}), [&](const StoreEntry& entry) {
      if (const auto subscription = RowSubscription::decode(entry.value)) respond(*subscription, row, event);
      return true;
    });
  }

 private:
  void subscribe(Event& event) {
    using Request = RowSubscription::Request;
    const ByteView message = event.value.is_null() ? ByteView() : event.value.as_bytes();
    const auto subscription = RowSubscription::decode(message);
    if (!subscription) return report_malformed();
    const Request request = subscription->request;
    const bool cancels = request == Request::cancel || request == Request::cancel_and_respond;
    if (!event.key.is_null()) {
      subscriptions_.put(store_key(event, subscription->left_key), cancels ? OptionalBytes() : message,
                         event.timestamp_ms);
    }
    if (request == Request::cancel) return;
    const TableRow right = table_.lookup(event);
    if (request == Request::respond_if_found && right.value.is_null())
      return respond(*subscription, {}, event, kNoPartner);
    event.timestamp_ms = std::max(event.timestamp_ms, right.timestamp_ms);
    OptionalBytes row;
    if (cancels || right_rows_.encode(right.value, row)) respond(*subscription, row, event);
  }

  void respond(const RowSubscription& to, OptionalBytes row, const Event& cause, uint8_t version = 0) {
    const Scratch scratch(*this);
    Event response = cause.with_value(Value::bytes(
        concatenate(context_, {version_byte(version, to.hash), to.hash, row.value_or(ByteView())})));
    response.partition = to.partition;
    if (left_keys_.load(to.left_key, response)) forward(response);
  }

  ByteView store_key(const Event& right, ByteView left_key) {
    return concatenate(
        context_, {big_endian(static_cast<uint32_t>(right.key_bytes.size())), right.key_bytes, left_key});
  }

  Operator& table_;
  KeyValueStore& subscriptions_;
  KeyCodec right_keys_;
  KeyCodec left_keys_;
  ValueCodec right_rows_;
};

/// In the task of the left table.
class ResponseJoin final : public Operator {
 public:
  ResponseJoin(const Setup& setup, const Join& how, const ForeignKeyTopics& topics)
      : Operator(setup),
        table_(setup.lookup_table()),
        result_(setup.operators[node_.children.front().child]),
        joiner_(how.joiner()),
        left_rows_(setup, how.left.value, topics.subscriptions + "-vh"),
        right_rows_(setup, how.right.value, topics.responses),
        inner_(how.kind == JoinKind::inner) {}

  void process(const Event& event, size_t) override {
    const ByteView message = event.value.is_null() ? ByteView() : event.value.as_bytes();
    const bool no_partner = !message.empty() && message[0] == kNoPartner;
    const auto hash_size = hash_size_in(message, no_partner ? kNoPartner : 0, 1);
    if (!hash_size) return report_malformed();
    const Value left = table_.lookup(event).value;
    if (as_text(message.subspan(1, *hash_size)) != as_text(hash_of_row(left, left_rows_, context_))) return;
    if (no_partner && result_->lookup(event).value.is_null()) return;
    Value right;
    const ByteView row = message.subspan(1 + *hash_size);
    if (!row.empty() && !right_rows_.decode(row, right)) return;
    const bool matches = !left.is_null() && (!inner_ || !right.is_null());
    forward(event.with_value(matches ? joiner_(event.with_value(left), right, context_) : Value()));
  }

 private:
  Operator& table_;
  const std::unique_ptr<Operator>& result_;  // is made after this one
  Joiner joiner_;
  ValueCodec left_rows_;
  ValueCodec right_rows_;
  bool inner_;
};

}  // namespace

bool is_no_partner_response(std::string_view topic, ByteView value) {
  return topic.ends_with(kResponseTopicEnd) && !value.empty() && value[0] == kNoPartner;
}

Table TopologyBuilder::join(Table left, Table right, PerTask<Mapper> foreign_key, const Join& how,
                            const Materialized& result) {
  Graph& graph = *graph_;
  graph.require(how.kind != JoinKind::outer, "a foreign-key join cannot be an outer join");
  graph.require(how.left.value != nullptr, "a foreign-key join needs the formats of both sides");
  for (const Table side : {left, right}) {
    graph.require(graph.nodes[side.node].windows.kind == WindowKind::none,
                  "windowed tables do not support foreign-key joins");
    graph.request_old_values(side.node);
  }
  const std::string subscription_name = how.name + "-subscription-registration-topic";
  const std::string response_name = how.name + kResponseTopicEnd;
  const ForeignKeyTopics topics{graph.internal_name(subscription_name), graph.internal_name(response_name)};

  const size_t subscriber = graph.add("FOREIGN-KEY-SUBSCRIBE", {left.node},
                                      maker<RowSubscriber>(how, topics, std::move(foreign_key)));
  const size_t subscriptions =
      graph.add_round_trip(subscriber, subscription_name, {how.right.key, bytes_format()});
  graph.join_keys(subscriptions, right.node);

  const size_t publisher =
      graph.add("FOREIGN-KEY-RESPOND", {subscriptions, right.node}, maker<RowPublisher>(how, topics));
  graph.add_store(publisher, {.name = how.name + "-subscription-store"}, how.right);
  const size_t responses =
      graph.add_round_trip(publisher, response_name, {how.left.key, bytes_format()}, true);
  graph.join_keys(responses, left.node);

  const size_t joined = graph.add("FOREIGN-KEY-JOIN", {responses}, maker<ResponseJoin>(how, topics));
  graph.nodes[joined].lookups = {left.node};
  return to_table(Stream{joined}, result);
}

}  // namespace millrace::streams
