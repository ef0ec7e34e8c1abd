// Connect's values in the binary form of Cassandra's types (native_protocol_v4.spec, section 6). Errors: invalid_record.
#pragma once

#include "platform/connectors/cassandra/protocol.h"
#include "platform/connectors/cassandra/settings.h"
#include "platform/serde/codec.h"

namespace millrace::connectors::cassandra {

/// False for counters, whose updates cannot be repeated safely, and for unknown types.
bool can_encode(const Column& column);
/// The unit of a logical type of Connect or Debezium for dates and times.
std::optional<int64_t> unit_ns_of(const serde::Schema* schema);
/// `count` units in another unit, rounded down. One unit is a multiple of the other.
Result<int64_t> in_unit(int64_t count, int64_t from_ns, int64_t to_ns);

class Encoder {
 public:
  explicit Encoder(const TimeRules& times);

  /// Appends the length and the bytes.
  Status put(const Column& column, connect::Datum datum, std::string& out);
  /// The content of a string with JSON; any other datum is unchanged. Valid until reset().
  Result<connect::Datum> structured(connect::Datum datum);
  /// A number or a boolean of exactly this type, also from another one or from text.
  Result<serde::Value> scalar(serde::Type type, connect::Datum datum);
  void reset() { arena_.reset(); }

 private:
  Status put_content(const Column& column, connect::Datum datum, std::string& out);
  Status put_fixed(serde::Type type, size_t width, connect::Datum datum, std::string& out);
  Status put_from_text(TypeId type, std::string_view text, std::string& out);
  Status put_time(TypeId type, connect::Datum datum, std::string& out);
  Status put_collection(const Column& column, connect::Datum datum, std::string& out);
  Status put_fields(const Column& column, connect::Datum datum, std::string& out);

  const TimeRules times_;
  const std::unique_ptr<serde::Decoder> json_;
  serde::Arena arena_;
};

}  // namespace millrace::connectors::cassandra
