#include "platform/connectors/iceberg/router.h"

#include "base/strings/text.h"
#include "platform/connect/api/change_event.h"

namespace millrace::connectors::iceberg {

std::span<const std::string_view> Router::tables_of(const connect::Record& record, const Change& change) {
  std::string choice;
  if (!settings_.route_field.empty()) {
    for (const connect::Datum part : {record.value, change.row, change.before, change.key}) {
      if (choice.empty()) choice = text_at(part, settings_.route_field);
    }
    // The tombstones of a truncation have the source in their headers.
    if (std::string_view field = settings_.route_field; choice.empty() && take_prefix(field, "source."))
      choice = connect::header_text(record, fmt::format("{}{}", connect::kSourceHeaderPrefix, field));
  }
  const std::string_view subject = settings_.tables.empty() ? std::string_view(choice) : record.topic;
  if (subject_ != subject) {
    subject_ = subject;
    routes_.clear();
    if (settings_.tables.empty() && !subject.empty()) routes_.push_back({nullptr, lower_case(subject)});
    for (const std::string& name : settings_.tables)
      routes_.push_back({settings_.table(name).route.get(), table_for_topic(name, *subject_)});
  }
  chosen_.clear();
  for (const Route& route : routes_) {
    if (route.pattern == nullptr || (!choice.empty() && RE2::FullMatch(choice, *route.pattern)))
      chosen_.push_back(route.table);
  }
  return chosen_;
}

}  // namespace millrace::connectors::iceberg
