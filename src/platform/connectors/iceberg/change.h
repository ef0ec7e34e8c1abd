// What a record asks of a table: a new row, the deletion of one, or both.
#pragma once

#include "platform/connectors/iceberg/settings.h"

namespace millrace::connectors::iceberg {

struct Change {
  connect::Datum row{};     ///< null for a deletion
  connect::Datum before{};  ///< the row that is deleted or replaced, if the record has it
  connect::Datum key{};
  const client::TopicPartition* where = nullptr;  ///< Origin::where
  bool is_event = false;                          ///< the record is a change event of Debezium
};

/// Only a change stream has its envelopes opened. Nothing for a record that needs no action. Error: invalid_record.
Result<std::optional<Change>> change_of(const connect::Record& record, const Settings& settings);

/// The scalar at a path such as "source.table", as text. Empty if there is none.
std::string text_at(connect::Datum object, std::string_view path);

}  // namespace millrace::connectors::iceberg
