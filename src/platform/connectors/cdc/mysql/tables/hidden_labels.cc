#include "platform/connectors/cdc/mysql/tables/hidden_labels.h"

#include <fmt/format.h>

#include <algorithm>

namespace millrace::connectors::cdc::mysql {
namespace {

std::string printed_label(std::string_view label) {
  std::string printed;
  while (!label.empty()) {
    const bool has_four_bytes = static_cast<unsigned char>(label.front()) >= 0xF0;
    printed += has_four_bytes ? '?' : label.front();
    label.remove_prefix(std::min<size_t>(has_four_bytes ? 4 : 1, label.size()));
  }
  return printed;
}

bool may_hide_characters(const std::string& label) {
  return label.contains('?') && printed_label(label) == label;
}

}  // namespace

void HiddenLabels::attach(const QualifiedName& name, const TableDefinition& definition,
                          PreparedTable& table) {
  if (server_.version().is_mariadb) return;
  const std::vector<std::string> key = definition.key_columns();
  for (size_t at = 0; at < definition.columns.size(); ++at) {
    const ColumnDefinition& column = definition.columns[at];
    if (std::ranges::none_of(column.labels, may_hide_characters) || character_bytes_max(column.charset) != 4)
      continue;
    table.columns[at].true_label =
        [this, name, column, is_key = std::ranges::contains(key, column.name), form = table.columns[at].form,
         findings = std::vector<Finding>(column.labels.size())](size_t index) mutable -> Result<std::string> {
      const std::string& printed = column.labels[index];
      if (!may_hide_characters(printed) || std::ranges::contains(column.true_labels, index)) return printed;
      TRY_ASSIGN(std::optional<std::string> label, find(name, column, index, findings));
      if (label) return std::move(*label);
      // A later change replaces the value in every copy, but it cannot correct a key.
      if (is_key)
        TRY(form.lose(fmt::format("the true text of the label '{}', which no row has any more", printed),
                      "set the server's binlog_row_metadata=FULL and reset the offsets, or "));
      return printed;
    };
  }
}

Result<std::optional<std::string>> HiddenLabels::find(const QualifiedName& name,
                                                      const ColumnDefinition& column, size_t index,
                                                      std::vector<Finding>& findings) {
  Finding& finding = findings[index];
  if (finding.label || place_ < finding.unused_until) return finding.label;
  TRY_ASSIGN(finding.unused_until, server_.end_of_log());
  TRY_ASSIGN(finding.label, server_.label_in_rows(name, column, index, std::nullopt));
  // Later DDL can have given the number to another label. It makes the table be read again.
  if (finding.label && printed_label(*finding.label) != column.labels[index]) finding.label.reset();
  return finding.label;
}

}  // namespace millrace::connectors::cdc::mysql
