#include "platform/connectors/cdc/mysql/tables/cascades.h"

#include <algorithm>

namespace millrace::connectors::cdc::mysql {
namespace {

template <typename T>
void add_once(std::vector<T>& items, const T& item) {
  if (!std::ranges::contains(items, item)) items.push_back(item);
}

}  // namespace

void Cascades::set(const QualifiedName& child, std::vector<ForeignKey> keys, bool is_captured) {
  if (keys.empty()) {
    has_changed_ |= children_.erase(child) > 0;
    return;
  }
  Child now{std::move(keys), is_captured};
  Child& known = children_[child];
  has_changed_ |= known != now;
  known = std::move(now);
}

std::vector<QualifiedName> Cascades::children_of(const QualifiedName& parent) const {
  std::vector<QualifiedName> names;
  for (const auto& [name, child] : children_) {
    if (std::ranges::count(child.keys, parent, &ForeignKey::parent) > 0) names.push_back(name);
  }
  return names;
}

const std::map<QualifiedName, Cascades::Reach>& Cascades::parents() {
  if (!std::exchange(has_changed_, false)) return parents_;
  parents_.clear();
  for (const auto& [name, child] : children_) {
    if (child.is_captured) add_parents_of(name);
  }
  return parents_;
}

void Cascades::add_parents_of(const QualifiedName& captured) {
  std::vector<QualifiedName> found{captured};
  for (size_t next = 0; next < found.size(); ++next) {
    const auto child = children_.find(found[next]);
    if (child == children_.end()) continue;
    for (const ForeignKey& key : child->second.keys) {
      if (!key.acts_on_delete && !key.acts_on_update) continue;
      add_once(found, key.parent);
      Reach& reach = parents_[key.parent];
      if (key.acts_on_delete) add_once(reach.by_delete, captured);
      if (!key.acts_on_update) continue;
      add_once(reach.by_update, captured);
      if (key.parent_columns.empty()) add_once(reach.columns, std::string());
      for (const std::string& column : key.parent_columns) add_once(reach.columns, column);
    }
  }
}

}  // namespace millrace::connectors::cdc::mysql
