// The names that captured tables have left, by DROP or RENAME. Their topics still have the rows, which is wrong once
// another table takes the name. They are a partition of the connector's offsets:
//
//   {"server":"shop","subject":"vacated"}   {"d.t":1798000000005}
//
// The number is the version of the definitions (definition_history.h) with which the name became free. The subject
// "vacated_columns" has the same for the names of columns, as "d.t.c".
#pragma once

#include <map>

#include "platform/connect/api/connector.h"

namespace millrace::connectors::cdc::mysql {

class VacatedNames {
 public:
  /// Loads them. `context` must outlive the object.
  VacatedNames(connect::SourceContext& context, const std::string& server, std::string_view subject);

  /// Beyond 1,000 names, the oldest is forgotten.
  void add(const std::string& name, int64_t version);
  /// Removes the name. False if it was not free at `version`, as when an earlier statement is read again.
  bool take(const std::string& name, int64_t version);
  /// Cheap if nothing has changed. Error: that of SourceContext::store().
  Status save();

 private:
  connect::SourceContext& context_;
  std::string partition_;
  std::map<std::string, int64_t> versions_;
  bool has_changed_ = false;
};

}  // namespace millrace::connectors::cdc::mysql
