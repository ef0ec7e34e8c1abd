#include "platform/connectors/cdc/mysql/tables/vacated_names.h"

#include <nlohmann/json.hpp>

#include "platform/serde/json/document.h"

namespace millrace::connectors::cdc::mysql {

VacatedNames::VacatedNames(connect::SourceContext& context, const std::string& server,
                           std::string_view subject)
    : context_(context), partition_(serde::dump_json({{"server", server}, {"subject", subject}})) {
  const Result<serde::Json> stored = serde::parse_json(context.offset(partition_).value_or(""));
  if (!stored.ok() || !stored->is_object()) return;
  for (const auto& item : stored->items())
    versions_[item.key()] = serde::integer_member(*stored, item.key()).value_or(0);
}

void VacatedNames::add(const std::string& name, int64_t version) {
  constexpr size_t kNamesMax = 1000;  // they must fit into one record
  versions_[name] = version;
  has_changed_ = true;
  if (versions_.size() > kNamesMax)
    versions_.erase(std::ranges::min_element(versions_, {}, [](const auto& entry) { return entry.second; }));
}

bool VacatedNames::take(const std::string& name, int64_t version) {
  const auto found = versions_.find(name);
  if (found == versions_.end() || found->second > version) return false;
  versions_.erase(found);
  has_changed_ = true;
  return true;
}

Status VacatedNames::save() {
  if (!std::exchange(has_changed_, false)) return {};
  return context_.store({{{partition_, versions_.empty() ? "" : serde::dump_json(versions_)}}});
}

}  // namespace millrace::connectors::cdc::mysql
