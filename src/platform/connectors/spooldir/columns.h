// From the named text cells of a row to the typed key and value of its record.
#pragma once

#include "platform/connect/api/date_pattern.h"
#include "platform/connect/api/plugin.h"
#include "platform/serde/codec.h"
#include "platform/serde/time/zone.h"

namespace millrace::connectors::spooldir {

class Columns {
 public:
  /// Error: wrong_setting().
  static Result<Columns> of(const service::Options& options, connect::Context& context);

  /// The fields of value.schema, then the others of key.schema. Empty if the schemas are generated.
  std::vector<std::string> declared() const;
  /// Names the cells of the following rows. Error: invalid_record.
  Status set_names(const std::vector<std::string>& names, bool ignore_case);
  /// Which names of the last set_names() are in neither schema, or which fields lack their column. Empty if all fit.
  const std::string& mismatch() const { return mismatch_; }
  /// `cells` has null or a string for each name. Error: invalid_record.
  Status fill(std::span<const serde::Value> cells, serde::Arena& arena, connect::Record& record);

 private:
  /// The key or the value.
  struct Part {
    const serde::Schema* schema = nullptr;
    std::vector<size_t> cells{};  // for each field; beyond the row if it has no column
  };

  explicit Columns(connect::Context& context) : context_(&context) {}
  Status read_time_settings(const service::Options& options);
  Result<connect::Datum> datum_of(const Part& part, std::span<const serde::Value> cells, serde::Arena& arena);
  Result<serde::Value> value_of(const serde::Schema& field, serde::Value cell, serde::Arena& arena);
  std::optional<int64_t> time_of(serde::Logical logical, std::string_view text) const;

  connect::Context* context_;
  Part key_;
  Part value_;
  std::optional<std::string> generated_name_;
  std::string mismatch_;
  std::optional<size_t> timestamp_field_;
  std::vector<connect::DatePattern> formats_;
  serde::Zone zone_;
  std::map<const serde::Schema*, std::shared_ptr<serde::Decoder>> decoders_;  // for cells that hold JSON
};

/// In lower case, and without the characters by which "Order ID", "order-id" and "order_id" differ.
std::string loose_name(std::string_view name);

/// A struct of optional strings.
const serde::Schema* struct_of_strings(std::string name, const std::vector<std::string>& fields,
                                       connect::Schemas& schemas);

}  // namespace millrace::connectors::spooldir
