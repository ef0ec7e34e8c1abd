// From a record of a topic to the row of a PlanInput.

#include <fmt/format.h>

#include "platform/sql/execution/steps.h"
#include "platform/sql/formats/row_codec.h"
#include "platform/sql/functions/time_pattern.h"

namespace millrace::sql {
namespace {

/// The properties TIMESTAMP and TIMESTAMP_FORMAT, which analysis has checked.
class TimestampColumn {
 public:
  explicit TimestampColumn(const Source& source)
      : name_(source.timestamp_column), units_(source.timestamp_units) {
    if (!source.timestamp_format.empty()) pattern_ = *TimePattern::compile(source.timestamp_format);
  }

  [[gnu::noinline]] Result<int64_t> read(Value column) const {
    if (column.is_null()) return failure("it is NULL");
    // A negative time stays negative, and so invalid.
    if (!pattern_)
      return units_ == 1 || column.as_integer() < 0 ? column.as_integer() : column.as_integer() / units_;
    const Result<int64_t> parsed = pattern_->parse_timestamp(column.as_string());
    return parsed ? parsed : failure(parsed.error().message);
  }

 private:
  [[gnu::cold, gnu::noinline]] Error failure(std::string_view reason) const {
    return {ErrorCode::invalid_record,
            fmt::format("Failed to extract the timestamp from `{}`: {}", name_, reason)};
  }

  std::string name_;
  int64_t units_;
  std::optional<TimePattern> pattern_;
};

Value header_value(record::OptionalBytes bytes) {
  return bytes ? Value::bytes(*bytes) : Value();
}

Value header_column(const Column& column, record::HeaderRange headers, Arena& arena) {
  if (column.role == ast::ColumnRole::header) return header_value(headers.last(column.header_key));
  const std::span<Value> items = arena.values(static_cast<size_t>(headers.size()));
  for (size_t i = 0; const record::Header& header : headers)
    items[i++] = arena.record({Value::string(as_text(header.key)), header_value(header.value)});
  return Value::array(items);
}

class InputReader {
 public:
  InputReader(const PlanInput& input, const SchemasPtr& schemas)
      : source_(input.source), row_(input.used.size()), timestamp_(*source_) {
    std::vector<bool> used = input.used;
    if (!source_->timestamp_column.empty()) {
      timestamp_slot_ = find_slot(*source_, source_->timestamp_column);
      used[*timestamp_slot_] = true;
    }
    for (size_t slot = 0; slot < row_.size(); ++slot) {
      if (!used[slot]) continue;
      if (slot < kFirstColumnSlot) {
        pseudo_slots_.push_back(slot);
      } else if (source_->columns[slot - kFirstColumnSlot].is_header()) {
        header_slots_.push_back(slot);
      }
    }
    const Encoding& key = source_->key;
    value_codec_ = make_codec(source_->value, schemas, select(serde::RecordPart::value, used, value_copies_));
    select(serde::RecordPart::key, used, key_copies_);
    for (const auto* copies : {&key_copies_, &value_copies_}) {
      for (const Copy& copy : *copies) decoded_slots_.push_back(copy.slot);
    }
    const std::vector<size_t> slots = slots_of(*source_, serde::RecordPart::value);
    if (!slots.empty() && slots.back() - slots.front() + 1 == slots.size())
      value_columns_ = std::span(row_).subspan(slots.front(), slots.size());
    has_metadata_ = !pseudo_slots_.empty() || !header_slots_.empty();
    has_key_ = !key.columns.empty();
    if (!has_key_) return;
    const bool is_primitive = key.format == DataFormat::kafka;
    // Any bytes are a STRING, so such a key needs no check.
    if (!is_primitive || key.columns[0].type.id() != TypeId::string || !key_copies_.empty() || key.holds_null)
      key_codec_ = make_codec(key, schemas);
    // Equal keys must have equal bytes, however their producers spell them.
    if (key.registry_format() || !is_primitive) normal_key_codec_ = make_codec(input.key, nullptr);
    if (!input.key.holds_null) return;
    (void)make_codec(input.key, nullptr)
        ->encode(Value::record(std::array<Value, 1>()), null_key_);  // cannot fail
  }

  /// The row is valid until the next call: a task has finished a record before it reads the next one.
  Status read(const record::OptionalBytes& key, const record::OptionalBytes& value, streams::Record& out,
              Arena& arena) {
    const std::span<Value> row = row_;
    for (const size_t slot : decoded_slots_) row[slot] = Value();
    out.key = key && has_key_ ? Value::bytes(*key) : Value();
    if (key && key_codec_) TRY(read_key(out, row, arena));
    if (!null_key_.empty() && !source_->table) {
      if (out.key.is_null()) {
        out.key = Value::bytes(null_key_);
      } else if (as_text(out.key.as_bytes()) == as_text(null_key_)) {
        return reserved_key();
      }
    }
    const bool names_schema = !out.headers.empty() && has_schema_header(out.headers);
    bool has_row = value && !names_schema && !value_columns_.empty() &&
                   value_codec_->decode_columns(*value, arena, value_columns_);
    if (value && !has_row) {
      TRY_ASSIGN(has_row, read_value(*value, out.headers, arena));
    }
    if (out.key.is_null() && has_row && source_->table) return missing_primary_key();
    if (has_row && timestamp_slot_) {
      TRY_ASSIGN(out.timestamp_ms, timestamp_.read(row[*timestamp_slot_]));
    }
    if (has_row && has_metadata_) add_metadata(out, row, arena);
    out.value = has_row ? Value::record(row) : Value();
    // The results inherit the headers, but they have other schemas.
    if (names_schema) out.headers = {};
    return {};
  }

 private:
  struct Copy {
    size_t column;
    size_t slot;
  };

  /// Returns for each column of the part whether it is used.
  std::vector<bool> select(serde::RecordPart part, const std::vector<bool>& used,
                           std::vector<Copy>& copies) const {
    std::vector<bool> wanted;
    for (const size_t slot : slots_of(*source_, part)) {
      if (used[slot]) copies.push_back({wanted.size(), slot});
      wanted.push_back(used[slot]);
    }
    return wanted;
  }

  [[gnu::noinline]] static bool has_schema_header(record::HeaderRange headers) {
    return serde::schema_header(headers, serde::RecordPart::key) ||
           serde::schema_header(headers, serde::RecordPart::value);
  }

  /// False for the format's own null.
  [[gnu::noinline]] Result<bool> read_value(ByteView value, record::HeaderRange headers, Arena& arena) {
    const Result<Value> columns = value_codec_->decode_record(value, headers, arena);
    if (!columns) return unreadable(source_->value, columns.error());
    if (columns->is_null()) return false;
    for (const Copy& copy : value_copies_) row_[copy.slot] = (*columns)[copy.column];
    return true;
  }

  [[gnu::noinline]] Status read_key(streams::Record& out, std::span<Value> row, Arena& arena) {
    const Result<Value> columns = key_codec_->decode_record(out.key.as_bytes(), out.headers, arena);
    if (!columns) return unreadable(source_->key, columns.error());
    if (columns->is_null() || is_null_row(source_->key, columns->items())) {
      out.key = null_key_.empty() || !source_->table ? Value() : Value::bytes(null_key_);
      return {};
    }
    for (const Copy& copy : key_copies_) row[copy.slot] = (*columns)[copy.column];
    if (!normal_key_codec_) return {};
    TRY_ASSIGN(const ByteView normal, normal_key_codec_->encode_view(*columns, buffer_));
    out.key = arena.bytes(normal);
    return {};
  }

  [[gnu::noinline]] void add_metadata(const streams::Record& from, std::span<Value> row, Arena& arena) const {
    const int64_t pseudo[kFirstColumnSlot] = {from.timestamp_ms, from.partition, from.offset,
                                              from.window.start_ms, from.window.end_ms};
    for (const size_t slot : pseudo_slots_) row[slot] = Value::integer(pseudo[slot]);
    for (const size_t slot : header_slots_)
      row[slot] = header_column(source_->columns[slot - kFirstColumnSlot], from.headers, arena);
  }

  [[gnu::cold, gnu::noinline]] static Error missing_primary_key() {
    return {ErrorCode::invalid_record,
            "Failed to deserialize the key: a row of a table needs one, but it is null"};
  }

  [[gnu::cold, gnu::noinline]] static Error unreadable(const Encoding& encoding, const Error& error) {
    return {error.code, fmt::format("Failed to deserialize the {} as {}: {}", serde::part_name(encoding.part),
                                    format_name(encoding.format), error.message)};
  }

  const SourcePtr source_;
  std::vector<Value> row_;
  std::span<Value> value_columns_;     // in `row_`; empty if other columns are between them
  std::vector<size_t> decoded_slots_;  // of the key's and the value's columns that are used
  const TimestampColumn timestamp_;
  std::optional<size_t> timestamp_slot_;
  bool has_key_ = false;
  bool has_metadata_ = false;
  std::unique_ptr<RowCodec> key_codec_;
  std::unique_ptr<RowCodec> normal_key_codec_;
  std::unique_ptr<RowCodec> value_codec_;
  std::vector<Copy> key_copies_;
  std::vector<Copy> value_copies_;
  std::vector<size_t> pseudo_slots_;
  std::vector<size_t> header_slots_;
  Bytes buffer_;
  Bytes null_key_;  // empty unless the query has a row or a group for the key NULL
};

}  // namespace

streams::SourceReader make_source_reader(const PlanInput& input, const SchemasPtr& schemas) {
  return [reader = std::make_shared<InputReader>(input, schemas)](
             const record::OptionalBytes& key, const record::OptionalBytes& value, streams::Record& out,
             streams::ProcessorContext& task)
             __attribute__((flatten)) { return reader->read(key, value, out, task.arena()); };
}

streams::TimestampExtractor make_sink_timestamp(const QueryPlan& plan) {
  const Source& sink = *plan.sink;
  const std::optional<size_t> in_value = SqlType::structure(sink.value.columns).find(sink.timestamp_column);
  const std::optional<size_t> in_key = SqlType::structure(sink.key.columns).find(sink.timestamp_column);
  return [in_value, in_key, column = TimestampColumn(sink),
          key_codec = std::shared_ptr(in_key && !plan.key_as_text ? make_codec(plan.key, nullptr) : nullptr)](
             const streams::Record& in, streams::ProcessorContext& task) -> Result<int64_t> {
    if (in.value.is_null() || (!in_value && !key_codec)) return in.timestamp_ms;
    if (in_value) return column.read(in.value[*in_value]);
    if (in.key.is_null()) return column.read(in.key);
    TRY_ASSIGN(const Value key, key_codec->decode(in.key.as_bytes(), task.arena()));
    return column.read(key.is_null() ? key : key[*in_key]);
  };
}

}  // namespace millrace::sql
