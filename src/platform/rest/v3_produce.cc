// API v3: produces a stream or a batch of records. Each record succeeds or fails by itself.
#include <fmt/format.h>

#include "base/strings/json_string.h"
#include "platform/rest/json_reader.h"
#include "platform/rest/object_splitter.h"
#include "platform/rest/routes.h"
#include "platform/serde/cpu_budget.h"
#include "platform/serde/time/iso_time.h"

namespace millrace::rest {
namespace {

constexpr size_t kRoundRecordsMax = 1'000;   // converted by one task of a worker
constexpr size_t kStreamBytesMax = 4 << 20;  // of one stream's records without a result
constexpr size_t kStreamOverheadBytes = 16 << 10;
constexpr size_t kReceiptBytes = 256;  // an estimate
constexpr int64_t kBudgetCheckMs = 20;

/// The result of one record.
struct Receipt {
  int code = 200;
  std::string members{};  // of its JSON object, without error_code and id

  static Receipt of(const Error& error) {
    // As in Confluent's proxy, the codes that begin with 422 are not told apart here.
    const int code = code_of(error, Version::v3);
    return {status_of(code) == 422 ? 422 : code, "\"message\":" + json_quoted(message_of(error))};
  }
};

using Receipts = std::vector<Receipt>;

/// Converts records and sends them together. Runs on a worker.
class Round {
 public:
  explicit Round(const ProxyCall& call)
      : call_(call),
        topic_(call.request.param("topic_name")),
        now_ms_(call.session().wall_ms()),
        now_(serde::iso_time(now_ms_)) {}

  size_t count() const { return receipts_.size(); }
  size_t bytes() const { return bytes_; }

  void add(Result<Entry> entry) {
    const Status added = entry.ok() ? convert(*entry) : entry.error();
    if (!added.ok()) receipts_.push_back(Receipt::of(added.error()));
    bytes_ += kReceiptBytes;
  }

  /// `done` runs on the loop, with one receipt for each add().
  void send(std::function<void(Receipts)> done) {
    std::string names = fmt::format(R"("cluster_id":{},"topic_name":{})",
                                    json_quoted(call_.request.param("cluster_id")), json_quoted(topic_));
    auto complete = [done, head = std::move(names),
                     receipts = std::move(receipts_)](const Result<Deliveries>& results) mutable {
      size_t next = 0;
      for (Receipt& receipt : receipts) {
        if (receipt.code != 200) continue;
        const Result<client::Delivery> sent = results.ok() ? (*results)[next++] : results.error();
        if (sent.ok()) {
          receipt.members = fmt::format(R"({},"partition_id":{},"offset":{},{})", head, sent->partition,
                                        sent->offset, receipt.members);
        } else {
          receipt = Receipt::of(sent.error());
        }
      }
      done(std::move(receipts));
    };
    call_.caller->send({.topic = topic_,
                        .records = std::move(records_),
                        .lease = call_.proxy.unsent().take(bytes_),
                        .done = std::move(complete)});
  }

 private:
  struct Choice {
    Encoding encoding;
    Result<Encoder> encoder;
  };

  Status convert(Entry& entry) {
    if (bytes_ > kShipmentBytesMax) return problem(Problem::too_large, "the encoded records are too large");
    if (budget_.exhausted())
      return problem(Problem::too_large, "the conversion of the records takes too long");
    client::ProducerRecord& r = entry.record;
    if (r.timestamp_ms < 0) r.timestamp_ms = now_ms_;
    std::string members = fmt::format(R"("timestamp":"{}")",
                                      r.timestamp_ms == now_ms_ ? now_ : serde::iso_time(r.timestamp_ms));
    if (entry.key) TRY(convert_part(serde::RecordPart::key, *entry.key, r.key, members));
    if (entry.value) TRY(convert_part(serde::RecordPart::value, *entry.value, r.value, members));
    bytes_ += memory_of(r);
    records_.push_back(std::move(r));
    receipts_.push_back({.members = std::move(members)});
    return {};
  }

  Status convert_part(serde::RecordPart part, const Encoding& encoding, std::optional<Bytes>& data,
                      std::string& members) {
    if (!data && encoding == Encoding()) return {};
    if (encoding.format && has_schema(*encoding.format) && !encoding.schema)
      return problem(Problem::bad_request,
                     "this type needs schema; leave the type out to use a registered schema");
    std::optional<Choice>& choice = choices_[static_cast<size_t>(part)];
    if (!choice || choice->encoding != encoding) {
      if (registry_failure_ && (!encoding.format || has_schema(*encoding.format))) return *registry_failure_;
      choice = Choice{encoding, Encoder::make(call_.caller->schemas(), topic_, part, encoding)};
    }
    if (!choice->encoder.ok()) {
      const Error& error = choice->encoder.error();
      if (code_of(error, Version::v3) == static_cast<int>(Problem::registry)) registry_failure_ = error;
      return error;
    }
    const Encoder& encoder = *choice->encoder;
    TRY(encoder.encode(data, call_.proxy.config().allows_null_with_schema));
    const auto out = std::back_inserter(members);
    fmt::format_to(out, R"(,"{}":{{"type":"{}","size":{})", serde::part_name(part),
                   format_name(encoder.format), data ? data->size() : 0);
    if (const auto& writer = encoder.writer) {
      fmt::format_to(out, R"(,"subject":{},"schema_id":{})", json_quoted(writer->subject), writer->id);
      if (writer->version) fmt::format_to(out, R"(,"schema_version":{})", *writer->version);
    }
    members += '}';
    return {};
  }

  const ProxyCall& call_;
  const std::string topic_;
  const int64_t now_ms_;
  const std::string now_;
  const serde::CpuBudget budget_{kConversionTimeMax};
  std::array<std::optional<Choice>, 2> choices_;  // of the previous key and value
  std::optional<Error> registry_failure_;         // so that a round waits for only one timeout
  std::vector<client::ProducerRecord> records_;
  Receipts receipts_;
  size_t bytes_ = 0;
};

/// One streamed request. It reads on only while the brokers and the reader of the response keep up. All but
/// convert() and fill() run on the loop.
class RecordStream : public std::enable_shared_from_this<RecordStream> {
 public:
  RecordStream(Proxy& proxy, http::ExchangePtr exchange)
      : proxy_(proxy),
        exchange_(std::move(exchange)),
        splitter_(proxy.config().server.limits.body_bytes_max),
        lease_(proxy.streamed().take(kStreamOverheadBytes)) {}

  void proceed() {
    if (converting_ || exchange_->is_closed()) return;
    if (ended_) {
      if (rounds_.empty()) exchange_->end();
      return;
    }
    if (paused_ || bytes_ >= kStreamBytesMax) return;
    if (std::exchange(reader_behind_, false)) return exchange_->when_writable(pause());
    if (proxy_.unsent().exhausted()) return (void)proxy_.loop().call_after(kBudgetCheckMs, pause());
    converting_ = true;
    const auto got = [self = shared_from_this()](std::string piece, bool last) {
      std::function<void()> work = [self, text = std::move(piece), last] {
        const Status converted = self->convert(text, last);
        if (!converted.ok()) self->proxy_.loop().post([self, converted] { self->fail(converted.error()); });
      };
      self->proxy_.workers().offer(work);  // fails only if the proxy is stopping
    };
    if (needs_input_) return exchange_->read(got);
    got("", input_ended_);
  }

 private:
  struct Slot {
    size_t bytes = 0;
    std::optional<Receipts> receipts{};
  };

  /// Stops reading until the result is called, on any thread.
  std::function<void()> pause() {
    paused_ = true;
    return [self = shared_from_this()] {
      self->proxy_.loop().post([self] {
        self->paused_ = false;
        self->proceed();
      });
    };
  }

  /// An error ends the stream.
  Status convert(std::string_view piece, bool last) {
    if (exchange_->is_closed()) return {};
    TRY_ASSIGN(const auto caller, proxy_.admit(exchange_->request()));
    const ProxyCall call{proxy_, exchange_->request(), caller};
    Round round(call);
    splitter_.append(piece);
    input_ended_ = last;
    const Status split = fill(round);
    const auto self = shared_from_this();
    if (round.count() > 0) {
      const auto slot = std::make_shared<Slot>(Slot{round.bytes()});
      proxy_.loop().post([self, slot] {
        self->rounds_.push_back(slot);
        self->bytes_ += slot->bytes;
      });
      round.send([self, slot](Receipts receipts) {
        slot->receipts = std::move(receipts);
        self->write_results();
      });
    }
    TRY(split);
    proxy_.loop().post([self] {
      self->converting_ = false;
      self->ended_ = self->needs_input_ && self->input_ended_;
      if (self->ended_ && !self->begun_ && self->rounds_.empty())
        return self->fail(problem(Problem::invalid_payload, "The request has no record."));
      self->proceed();
    });
    return {};
  }

  Status fill(Round& round) {
    JsonReader reader;
    do {
      TRY_ASSIGN(const std::string_view object, splitter_.next());
      needs_input_ = object.empty();
      if (!needs_input_) round.add(reader.entry(object));
    } while (!needs_input_ && round.count() < kRoundRecordsMax && round.bytes() < kStreamBytesMax);
    const size_t held = splitter_.held_bytes();
    if (needs_input_ && input_ended_ && held > 0)
      return problem(Problem::bad_request, "the body ends inside a record");
    lease_.reset();
    if (needs_input_ && held > kStreamOverheadBytes && proxy_.streamed().exhausted())
      return problem(Problem::overloaded, "too many incomplete records (producer.buffer.memory)");
    lease_ = proxy_.streamed().take(kStreamOverheadBytes + held);
    return {};
  }

  void fail(const Error& why) {
    if (!begun_ && rounds_.empty()) return exchange_->respond(response_of(why, Version::v3));
    converting_ = false;
    ended_ = true;
    rounds_.push_back(std::make_shared<Slot>(Slot{0, Receipts{Receipt::of(why)}}));
    write_results();
  }

  void write_results() {
    std::string lines;
    for (; !rounds_.empty() && rounds_.front()->receipts; rounds_.pop_front()) {
      bytes_ -= rounds_.front()->bytes;
      for (const Receipt& receipt : *rounds_.front()->receipts)
        lines.append("{\"error_code\":")
            .append(std::to_string(receipt.code))
            .append(",")
            .append(receipt.members)
            .append("}\r\n");
    }
    if (lines.empty()) return;
    if (!std::exchange(begun_, true)) exchange_->begin({});
    reader_behind_ = !exchange_->write(std::move(lines));
    proceed();
  }

  Proxy& proxy_;
  const http::ExchangePtr exchange_;

  // While converting_ is set, only the worker uses these four.
  ObjectSplitter splitter_;
  service::Budget::Lease lease_;
  bool needs_input_ = true;
  bool input_ended_ = false;

  bool converting_ = false;  // or waiting for input
  bool begun_ = false;       // the response
  bool ended_ = false;       // no round will be added
  bool paused_ = false;
  bool reader_behind_ = false;                // the last write has filled the response's buffer
  std::deque<std::shared_ptr<Slot>> rounds_;  // in the order of the request
  size_t bytes_ = 0;                          // of rounds_
};

void produce_stream(Proxy& proxy, const http::ExchangePtr& exchange) {
  if (proxy.streamed().exhausted())
    return exchange->respond(response_of(
        problem(Problem::overloaded, "too many open streams (producer.buffer.memory)"), Version::v3));
  proxy.loop().post([stream = std::make_shared<RecordStream>(proxy, exchange)] { stream->proceed(); });
}

Status produce_batch(const ProxyCall& call, const http::ExchangePtr& exchange) {
  TRY_ASSIGN(std::vector<Entry> entries, JsonReader().batch(call.request.body));
  Round round(call);
  std::vector<std::string> ids;
  for (Entry& entry : entries) {
    ids.push_back(json_quoted(entry.id));
    round.add(std::move(entry));
  }
  round.send([exchange, ids](const Receipts& receipts) {
    std::vector<std::string> successes;
    std::vector<std::string> failures;
    for (size_t i = 0; i < receipts.size(); ++i) {
      const auto& [code, members] = receipts[i];
      if (code == 200) {
        successes.push_back(fmt::format(R"({{"id":{},{}}})", ids[i], members));
      } else {
        failures.push_back(fmt::format(R"({{"id":{},"error_code":{},{}}})", ids[i], code, members));
      }
    }
    exchange->respond({207, fmt::format(R"({{"successes":[{}],"failures":[{}]}})", fmt::join(successes, ","),
                                        fmt::join(failures, ","))});
  });
  return {};
}

}  // namespace

void add_v3_produce(Routes& routes) {
  const std::string path = std::string(kClusterPath) + "/topics/{topic_name}/records";
  routes.add_streaming(path, "Produce a stream of records", produce_stream);
  routes.add_deferred("POST", path + ":batch", "Produce a batch of records", produce_batch);
}

}  // namespace millrace::rest
