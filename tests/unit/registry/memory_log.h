// The registry without a broker: its topic in memory, and its endpoints called directly.
#pragma once

#include <fmt/core.h>

#include "base/strings/json_string.h"
#include "platform/registry/endpoints.h"
#include "platform/registry/writer.h"
#include "support/catch.h"

namespace millrace::registry {

class MemoryLog : public SchemaLog {
 public:
  StorePtr snapshot() const override { return std::make_shared<const Store>(store); }

  /// Follows a broker's rules for idempotent producers.
  Status append(const ProducerStamp& stamp, const std::vector<RawRecord>& batch) override {
    if (before_append) TRY(std::exchange(before_append, nullptr)(stamp, batch));
    if (const auto known = next_.find(stamp.id); known != next_.end()) {
      if (stamp.epoch < known->second.epoch) return ErrorCode::invalid_producer_epoch;
      const int32_t expected = stamp.epoch == known->second.epoch ? known->second.sequence : 0;
      if (stamp.sequence < expected) return {};  // a duplicate
      REQUIRE(stamp.sequence == expected);
    }
    next_[stamp.id] = {stamp.id, stamp.epoch, stamp.sequence + static_cast<int32_t>(batch.size())};
    for (const RawRecord& raw : batch) add(raw);
    return {};
  }

  void add(const RawRecord& raw) {
    fold(store, std::ssize(records), raw);
    records.push_back(raw);
  }

  /// The state of an instance that starts after compaction has removed old values and all tombstones.
  Store compacted() const {
    std::map<std::string, size_t> last;
    for (size_t i = 0; i < records.size(); ++i) last[records[i].key] = i;
    Store out;
    for (size_t i = 0; i < records.size(); ++i) {
      if (last[records[i].key] == i && records[i].value) fold(out, static_cast<int64_t>(i), records[i]);
    }
    return out;
  }

  /// The body of the answer, or the error code.
  std::string run(Outcome (*endpoint)(const RegistryCall&), const http::Fields& parameters,
                  std::string body = "") {
    const http::Request request{
        .path_params = parameters, .query_params = parameters, .body = std::move(body)};
    const Outcome outcome = endpoint({store, policy, request});
    if (!outcome.ok()) return std::to_string(outcome.error().number());
    for (const RawRecord& raw : store.encode(outcome->records)) add(raw);
    return outcome->body;
  }

  /// The id, or the error code. `more` are further members, each after a comma.
  int32_t post(const std::string& subject, std::string_view schema, std::string_view more = "") {
    const std::string answer = run(register_version, {{"subject", subject}},
                                   fmt::format(R"({{"schema":{}{}}})", json_quoted(schema), more));
    return std::stoi(answer.starts_with('{') ? answer.substr(answer.find("\"id\":") + 5) : answer);
  }

  Store store;
  Policy policy;
  std::vector<RawRecord> records;
  /// Runs once, when the next batch is on its way. An error means that the batch does not arrive.
  std::function<Status(const ProducerStamp&, const std::vector<RawRecord>&)> before_append;

 private:
  static void fold(Store& into, int64_t offset, const RawRecord& raw) {
    const Result<Record> decoded = RecordDecoder().decode(offset, raw.key, raw.value);
    REQUIRE(decoded.ok());
    into.apply(*decoded, raw.key);
  }

  std::map<int64_t, ProducerStamp> next_;
};

}  // namespace millrace::registry
