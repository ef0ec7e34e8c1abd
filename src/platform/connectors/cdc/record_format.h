// The settings that decide the names of a connector's topics and the types in them. They are stored with the offsets,
// because the topics and their consumers outlive a change of the settings, or of their defaults.
#pragma once

#include "platform/connectors/cdc/table.h"

namespace millrace::connectors::cdc {

class RecordFormat {
 public:
  /// `table` has the connector's options.
  RecordFormat(service::OptionTable table, const service::Options& options,
               const connect::SourceContext& context);

  /// The connector's settings, and for each mode of a type that they leave out, the one that its topics already have.
  const service::Settings::Values& values() const { return values_; }
  /// Stores the format. Error: also invalid_config, if one of `tables` would leave its topic for another one.
  Status confirm(connect::SourceContext& context, const Product& product, const TableRules& rules,
                 std::span<const TableName> tables) const;

 private:
  service::OptionTable table_;
  service::Settings::Values values_;
  service::Settings::Values stored_;
  service::Settings::Values current_;
  std::string prefix_;
  bool has_position_ = false;
};

}  // namespace millrace::connectors::cdc
