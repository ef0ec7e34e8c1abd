// MySQL prints '?' for each character beyond U+FFFF in the label of an ENUM or a SET, and by default its log has only the
// label's number. Nothing but a row shows the true text, so such a label is looked up when the stream first needs it.
#pragma once

#include "platform/connectors/cdc/mysql/tables/server_definitions.h"

namespace millrace::connectors::cdc::mysql {

class HiddenLabels {
 public:
  /// `server` must outlive the object.
  explicit HiddenLabels(ServerDefinitions& server) : server_(server) {}

  /// Sets ColumnFormat::true_label where it is needed. This object must outlive `table`.
  void attach(const QualifiedName& name, const TableDefinition& definition, PreparedTable& table);
  void set_position(LogPosition at) { place_ = ServerDefinitions::place_of(at); }

 private:
  struct Finding {
    std::optional<std::string> label{};
    /// If no row had the label: the end of the log before the search. Any earlier use of it has been replaced by then.
    ServerDefinitions::Place unused_until{};
  };

  Result<std::optional<std::string>> find(const QualifiedName& name, const ColumnDefinition& column,
                                          size_t index, std::vector<Finding>& findings);

  ServerDefinitions& server_;
  ServerDefinitions::Place place_{};
};

}  // namespace millrace::connectors::cdc::mysql
