#include "platform/sql/execution/steps.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/strings/text.h"
#include "platform/sql/expression/values.h"
#include "platform/sql/formats/row_codec.h"

namespace millrace::sql {
namespace {

using SharedCodec = std::shared_ptr<RowCodec>;  // a std::function must be copyable

Value value_or_report(const Result<Value>& result, std::string_view step, streams::ProcessorContext& task) {
  if (result) return *result;
  task.report(step, result.error());
  return {};
}

[[gnu::cold, gnu::noinline]] Value report_formula(const Formula& formula, std::string_view step,
                                                  RowContext& row, streams::ProcessorContext& task) {
  const Error error = row.finish({}).error();
  task.report(step, {error.code, fmt::format("Error computing expression {}: {}", bounded_text(formula.sql),
                                             error.message)});
  return {};
}

[[gnu::always_inline]] inline Value compute_formula(Formula& formula, std::string_view step, RowContext& row,
                                                    streams::ProcessorContext& task) {
  const Value value = formula.expression.evaluate_unchecked(row);
  return row.failed() ? report_formula(formula, step, row, task) : value;
}

/// Empty if one of them fails.
[[gnu::flatten]] std::span<Value> compute_formulas(std::span<Formula> formulas, std::string_view step,
                                                   Value input, streams::ProcessorContext& task) {
  RowContext row(input.items(), task.arena());
  const std::span<Value> results = task.arena().values(formulas.size());
  for (size_t i = 0; i < formulas.size(); ++i) {
    results[i] = formulas[i].expression.evaluate_unchecked(row);
    if (!row.failed()) continue;
    report_formula(formulas[i], step, row, task);
    return {};
  }
  return results;
}

[[gnu::cold, gnu::noinline]] Value report_null_group(streams::ProcessorContext& task) {
  task.report("Key", {ErrorCode::invalid_record,
                      "the value of GROUP BY is NULL, which the key of this table cannot hold; group by "
                      "COALESCE(...), or leave such rows out with WHERE ... IS NOT NULL"});
  return {};
}

/// Between the columns of a key and its bytes. Errors are reported and give NULL.
class KeyBytes {
 public:
  explicit KeyBytes(const Encoding& encoding)
      : codec_(make_codec(encoding, nullptr)),
        primitive_(encoding.format == DataFormat::kafka),
        null_key_(as_text(encoding.null_key())),
        has_reals_(has_real_column(encoding)) {}

  Value write(std::span<const Value> columns, streams::ProcessorContext& task) {
    return columns.empty() || (columns.size() == 1 && columns[0].is_null()) ? Value()
                                                                            : write_any(columns, task);
  }

  /// Also a single NULL, if the encoding has a record around it.
  Value write_any(std::span<const Value> columns, streams::ProcessorContext& task) {
    if (has_reals_) columns = with_canonical_reals(columns, task.arena());
    // In the format KAFKA a string is its own encoding, so no copy is needed.
    if (primitive_ && columns[0].kind() == serde::Kind::string && columns[0].as_string() != null_key_)
      return Value::bytes(columns[0].as_bytes());
    const Result<ByteView> written = codec_->encode_view(Value::record(columns), buffer_);
    return written ? task.arena().bytes(*written) : value_or_report(written.error(), "Key", task);
  }

  /// Empty for NULL.
  std::span<const Value> read(Value key, streams::ProcessorContext& task) {
    const Value columns =
        key.is_null() ? key : value_or_report(codec_->decode(key.as_bytes(), task.arena()), "Key", task);
    return columns.is_null() ? std::span<const Value>() : columns.items();
  }

 private:
  SharedCodec codec_;
  bool primitive_;
  std::string_view null_key_;
  bool has_reals_;
  Bytes buffer_;
};

class ConvertedKeyWriter final : public streams::Serde {
 public:
  ConvertedKeyWriter(const QueryPlan& plan, const SchemasPtr& schemas)
      : from_(make_codec(plan.key, nullptr)),
        to_(make_codec(plan.sink->key, schemas)),
        text_of_(plan.key_as_text ? plan.key.columns : std::vector<SqlField>()) {}

  Result<Value> decode(ByteView data, Arena&) override { return Value::bytes(data); }
  Status encode(Value key, Bytes& out) override {
    scratch_.reset();
    TRY_ASSIGN(const Value columns, from_->decode(key.as_bytes(), scratch_));
    if (columns.is_null()) return Error(ErrorCode::invalid_record, "the key is null");
    return to_->encode(
        text_of_.empty() ? columns : scratch_.record({key_text(text_of_, columns.items(), scratch_)}), out);
  }

 private:
  const std::unique_ptr<RowCodec> from_;
  const std::unique_ptr<RowCodec> to_;
  const std::vector<SqlField> text_of_;  // empty unless the key is written as text
  Arena scratch_;
};

/// A row that has only the timestamp and the window of the record.
std::span<Value> timed_row(const streams::Record& in, size_t width, streams::ProcessorContext& task) {
  const std::span<Value> row = task.arena().values(width);
  row[kRowTimeSlot] = Value::integer(in.timestamp_ms);
  row[kWindowStartSlot] = Value::integer(in.window.start_ms);
  row[kWindowEndSlot] = Value::integer(in.window.end_ms);
  return row;
}

void scatter_columns(std::span<const Value> columns, const std::vector<size_t>& slots, std::span<Value> row) {
  for (size_t i = 0; i < columns.size(); ++i) row[slots[i]] = columns[i];
}

/// Most slots of a row are not used by the query, and stay NULL.
void copy_present(std::span<const Value> from, std::span<Value> to) {
  ASSERT(from.size() <= to.size());
  for (Value* next = to.data(); const Value& value : from) {
    if (!value.is_null()) *next = value;
    ++next;
  }
}

class StoreRowReader final : private streams::ProcessorContext {
 public:
  StoreRowReader(const QueryPlan& table, const QueryPlan& pull)
      : stored_(make_codec(table.keeps_rows ? stored_value(table, kRowsStore) : result_store_value(table),
                           nullptr)) {
    // The store of a SOURCE TABLE has the rows themselves.
    if (table.sink && !table.keeps_rows) {
      if (table.grouping) steps_.push_back(make_group_row(table));
      add_filter(table.grouping ? table.grouping->having : table.where);
      steps_.push_back(make_projection(table));
    }
    if (table.sink) add_table_row(table);
    table_steps_ = steps_.size();
    add_filter(pull.where);
    steps_.push_back(make_projection(pull));
  }

  Result<Value> read(const streams::StoreEntry& entry, Arena& results) {
    arena().reset();
    streams::Record current{
        .key = Value::bytes(entry.key), .timestamp_ms = entry.timestamp, .window = {entry.start, entry.end}};
    TRY_ASSIGN(current.value, stored_->decode(entry.value, arena()));
    for (size_t i = 0; i < steps_.size() && !current.value.is_null(); ++i) {
      current.value = steps_[i](current, *this);
      if (!failure_) continue;
      // The table's own query stops at a row that it cannot compute, or leaves it out.
      const Error failure = *std::exchange(failure_, std::nullopt);
      return i < table_steps_ ? Result<Value>(Value()) : failure;
    }
    return results.clone(current.value);
  }

 private:
  void report(std::string_view, const Error& error) override { failure_ = error; }

  void add_filter(const std::optional<Formula>& condition) {
    if (!condition) return;
    steps_.push_back(
        [holds = make_filter(*condition)](const streams::Record& in, streams::ProcessorContext& task) {
          return holds(in, task) ? in.value : Value();
        });
  }

  /// The row that a reader of the table's topic would get. Its key columns are first.
  void add_table_row(const QueryPlan& table) {
    steps_.push_back([key = KeyBytes(table.key), timestamp = make_sink_timestamp(table),
                      text_of = table.key_as_text ? table.key.columns : std::vector<SqlField>(),
                      width = kFirstColumnSlot + table.columns.size()](
                         const streams::Record& in, streams::ProcessorContext& task) mutable {
      const std::span<Value> row = timed_row(in, width, task);
      if (text_of.empty()) {
        std::ranges::copy(key.read(in.key, task), row.subspan(kFirstColumnSlot).begin());
      } else {
        row[kFirstColumnSlot] = key_text(text_of, key.read(in.key, task), task.arena());
      }
      std::ranges::copy_backward(in.value.items(), row.end());
      if (const Result<int64_t> time = timestamp(in, task)) row[kRowTimeSlot] = Value::integer(*time);
      return Value::record(row);
    });
  }

  const std::unique_ptr<RowCodec> stored_;
  std::vector<streams::Mapper> steps_;
  size_t table_steps_ = 0;  // those before the pull query's
  std::optional<Error> failure_;
};

}  // namespace

Value key_text(std::span<const SqlField> columns, std::span<const Value> values, Arena& arena) {
  std::string text;
  for (size_t i = 0; i < values.size(); ++i) {
    if (i > 0) text += "|+|";
    append_value_text(columns[i].type, values[i], text);
  }
  return arena.string(text);
}

streams::Predicate make_filter(const Formula& condition) {
  // No lambda: GCC and clang share no place for the attribute of a mutable one.
  struct Filter {
    Formula formula;

    [[gnu::flatten]] bool operator()(const streams::Record& in, streams::ProcessorContext& task) {
      if (in.value.is_null()) return false;
      RowContext row(in.value.items(), task.arena());
      const Value result = compute_formula(formula, "Filter", row, task);
      return !result.is_null() && result.as_boolean();
    }
  };
  return Filter{condition};
}

streams::Predicate make_value_filter() {
  return [](const streams::Record& in, streams::ProcessorContext&) { return !in.value.is_null(); };
}

streams::Mapper make_projection(const QueryPlan& plan) {
  const bool unwrapped = plan.sink && !plan.sink->value.wrapped;
  return [formulas = plan.projection, unwrapped](const streams::Record& in,
                                                 streams::ProcessorContext& task) mutable {
    if (in.value.is_null()) return Value();
    const std::span<Value> columns = compute_formulas(formulas, "Project", in.value, task);
    // An unwrapped NULL cannot be told from a record without a value.
    return unwrapped && (columns.empty() || columns[0].is_null()) ? Value() : Value::record(columns);
  };
}

streams::FlatMapper make_table_functions(const QueryPlan& plan) {
  return [calls = plan.table_functions](const streams::Record& in,
                                        streams::ProcessorContext& task) mutable -> std::span<const Value> {
    if (in.value.is_null()) return {};
    const std::span<Value> lists = compute_formulas(calls, "FlatMap", in.value, task);
    // Several table functions are zipped, not multiplied. The shorter lists are filled with NULL.
    size_t count = 0;
    for (Value& list : lists) {
      if (list.is_null()) list = Value::array({});
      count = std::max(count, list.items().size());
    }
    const size_t width = in.value.items().size() + lists.size();
    if (count * width * sizeof(Value) > kRowCostMax) {
      task.report("FlatMap", {ErrorCode::invalid_record, "the table functions give too many rows"});
      return {};
    }
    const std::span<Value> rows = task.arena().values(count);
    for (size_t i = 0; i < count; ++i) {
      const std::span<Value> row = task.arena().values(width);
      auto next = std::ranges::copy(in.value.items(), row.begin()).out;
      for (const Value list : lists) *next++ = i < list.items().size() ? list[i] : Value();
      rows[i] = Value::record(row);
    }
    return rows;
  };
}

streams::Mapper make_key(std::vector<Formula> columns, const Encoding& encoding) {
  return [columns, key = KeyBytes(encoding)](const streams::Record& in,
                                             streams::ProcessorContext& task) mutable {
    if (in.value.is_null()) return Value();
    const std::span<Value> values = compute_formulas(columns, "Key", in.value, task);
    // With a NULL in any column there is no key. PARTITION BY keeps such rows; see below.
    return std::ranges::any_of(values, &Value::is_null) ? Value() : key.write(values, task);
  };
}

streams::Mapper make_group_key(const QueryPlan& plan) {
  return [columns = plan.grouping->keys, has_null_group = plan.has_null_group(), key = KeyBytes(plan.key)](
             const streams::Record& in, streams::ProcessorContext& task) mutable {
    if (in.value.is_null()) return Value();
    const std::span<Value> values = compute_formulas(columns, "Key", in.value, task);
    if (values.empty()) return Value();
    return values[0].is_null() && !has_null_group ? report_null_group(task) : key.write_any(values, task);
  };
}

streams::Predicate make_group_filter() {
  return [](const streams::Record& in, streams::ProcessorContext& task) {
    if (in.key.is_null() && !in.value.is_null()) report_null_group(task);
    return !in.key.is_null() && !in.value.is_null();
  };
}

streams::Mapper make_partition_key(const QueryPlan& plan, const Encoding& before) {
  return [columns = *plan.partition_by, from_key = plan.partition_from_key, old_key = KeyBytes(before),
          new_key = KeyBytes(plan.key), key_slots = slots_of(*plan.inputs[0].source, serde::RecordPart::key),
          width = plan.row.size()](const streams::Record& in, streams::ProcessorContext& task) mutable {
    if (!in.value.is_null())
      return new_key.write(compute_formulas(columns, "PartitionBy", in.value, task), task);
    // Never after a join or a table function.
    const std::span<Value> slots = task.arena().values(width);
    scatter_columns(old_key.read(in.key, task), key_slots, slots);
    RowContext row(slots, task.arena());
    const std::span<Value> values = task.arena().values(columns.size());
    for (size_t i = 0; i < values.size(); ++i) {
      if (from_key[i]) values[i] = compute_formula(columns[i], "PartitionBy", row, task);
    }
    return new_key.write(values, task);
  };
}

streams::Mapper make_key_converter(const Encoding& from, const Encoding& to) {
  return [old_key = KeyBytes(from), new_key = KeyBytes(to)](const streams::Record& in,
                                                            streams::ProcessorContext& task) mutable {
    return new_key.write(old_key.read(in.key, task), task);
  };
}

std::unique_ptr<streams::Serde> make_key_writer(const QueryPlan& plan, const SchemasPtr& schemas) {
  return std::make_unique<ConvertedKeyWriter>(plan, schemas);
}

streams::Joiner make_joiner(const PlanJoin& join, size_t left_width, size_t right_width) {
  // A RIGHT JOIN runs as a LEFT JOIN with its sides exchanged. The row has them in the statement's order
  // again.
  return [=, exchanged = join.kind == ast::JoinKind::right, fills_key = join.fills_key_slot,
          key = KeyBytes(join.key)](const streams::Record& in, Value other,
                                    streams::ProcessorContext& task) mutable {
    const Value left = exchanged ? other : in.value;
    const Value right = exchanged ? in.value : other;
    const std::span<Value> row = task.arena().values(left_width + right_width + 1);
    if (!left.is_null()) copy_present(left.items(), row.first(left_width));
    if (!right.is_null()) copy_present(right.items(), row.subspan(left_width));
    if (fills_key) std::ranges::copy(key.read(in.key, task), &row.back());
    return Value::record(row);
  };
}

streams::Mapper make_group_row(const QueryPlan& plan) {
  return [aggregates = plan.grouping->aggregates, fills_key = plan.grouping->fills_key_slots,
          key = KeyBytes(plan.key), first = kFirstColumnSlot + plan.key.columns.size()](
             const streams::Record& in, streams::ProcessorContext& task) mutable {
    if (in.value.is_null()) return Value();
    const std::span<Value> row = timed_row(in, first + aggregates.size(), task);
    if (fills_key) std::ranges::copy(key.read(in.key, task), &row[kFirstColumnSlot]);
    RowContext no_row({}, task.arena());
    for (size_t i = 0; i < aggregates.size(); ++i)
      row[first + i] = value_or_report(aggregates[i].result(in.value[i], no_row), "Aggregate", task);
    return Value::record(row);
  };
}

streams::Action make_row_output(const QueryPlan& plan, RowCallback on_row) {
  return [on_row, table = plan.table, slots = plan.key_slots, key = KeyBytes(plan.key),
          width = kFirstColumnSlot + plan.key.columns.size()](const streams::Record& in,
                                                              streams::ProcessorContext& task) mutable {
    if (!in.value.is_null()) return on_row(in.value.items(), false);
    if (!table) return;
    // A deleted row has only the columns that come from its key or its window. The others are NULL.
    const std::span<Value> known = timed_row(in, width, task);
    std::ranges::copy(key.read(in.key, task), &known[kFirstColumnSlot]);
    const std::span<Value> row = task.arena().values(slots.size());
    for (size_t i = 0; i < row.size(); ++i) {
      if (slots[i]) row[i] = known[*slots[i]];
    }
    on_row(row, true);
  };
}

TableLookup::Reader make_store_reader(const QueryPlan& table, const QueryPlan& pull) {
  return [reader = std::make_shared<StoreRowReader>(table, pull)](
             const streams::StoreEntry& entry, Arena& arena) { return reader->read(entry, arena); };
}

}  // namespace millrace::sql
