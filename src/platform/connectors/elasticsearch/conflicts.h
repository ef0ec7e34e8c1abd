// Tells the two causes of a version conflict apart, when the offset is the version.
//
// A record that is sent again after a restart finds the version of a later record with its key. That is harmless, and
// the later record follows. If it does not follow, the version is from another partition or from an earlier topic of
// this name, and the server has refused a change that it never had. So no offset is committed beyond an open conflict.
#pragma once

#include <algorithm>
#include <map>
#include <optional>

#include "client/topic_partition.h"

namespace millrace::connectors::elasticsearch {

class Conflicts {
 public:
  struct Conflict {
    int64_t offset = 0;   ///< of the refused record
    int64_t version = 0;  ///< the higher one that the document has
  };
  using Entry = std::pair<const std::string, Conflict>;  ///< by document

  void add(const client::TopicPartition& where, const std::string& document, Conflict conflict) {
    if (Documents& documents = open_[where]; documents.size() < kOpenMax)
      documents.try_emplace(document, conflict);
  }
  /// The server has accepted a record for `document`.
  void settle(const client::TopicPartition& where, const std::string& document) {
    const auto found = open_.find(where);
    if (found != open_.end() && found->second.erase(document) > 0 && found->second.empty())
      open_.erase(found);
  }
  void forget(const client::TopicPartition& where) { open_.erase(where); }
  bool empty() const { return open_.empty(); }

  std::optional<int64_t> first_offset(const client::TopicPartition& where) const {
    if (!open_.contains(where)) return std::nullopt;
    return std::ranges::min_element(open_.at(where), {}, [](const Entry& e) { return e.second.offset; })
        ->second.offset;
  }
  /// Those with the lowest and the highest version; null if the partition has none.
  std::pair<const Entry*, const Entry*> extremes(const client::TopicPartition& where) const {
    if (!open_.contains(where)) return {};
    const auto [lowest, highest] =
        std::ranges::minmax_element(open_.at(where), {}, [](const Entry& e) { return e.second.version; });
    return {&*lowest, &*highest};
  }

 private:
  using Documents = std::map<std::string, Conflict>;
  static constexpr size_t kOpenMax = 5'000;  // for each partition

  std::map<client::TopicPartition, Documents> open_;
};

}  // namespace millrace::connectors::elasticsearch
