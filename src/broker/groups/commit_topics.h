// The topics of an OffsetCommit or TxnOffsetCommit request, and their errors in the response.
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "broker/request/call.h"

namespace millrace::broker {

/// A mirror's late request must not overwrite the offsets that were copied for a promotion, or committed after it.
/// `phase_revision` is 0 in the requests of clients.
inline bool is_late_copy(const meta::Image& image, const std::string& topic, int64_t phase_revision) {
  if (phase_revision == 0) return false;
  const meta::MirroredTopic* mirrored = image.mirrored(topic);
  return mirrored == nullptr || mirrored->phase_revision != phase_revision;
}

/// A response that gives every partition of `topics` the error `code`.
template <class Response, class Topics>
Response commit_refused(const Topics& topics, ErrorCode code) {
  Response r;
  for (const auto& t : topics) {
    auto& out = r.topics.emplace_back();
    out.name = t.name;
    out.topic_id = t.topic_id;
    for (const auto& p : t.partitions)
      out.partitions.push_back({p.partition_index, static_cast<int16_t>(wire_code(code))});
  }
  return r;
}

/// Removes the partitions that do not exist or that the client may not read, and returns their errors. The
/// remaining topics have both name and id. `by_id`: the request names its topics by id.
template <class Response, class Topics>
Response take_refused_partitions(const Call& call, Topics& topics, bool by_id) {
  const meta::Image& image = *call.view().image;
  Response refused;
  for (auto& t : topics) {
    const meta::Topic* known = by_id ? image.topic(t.topic_id) : image.topic(t.name);
    if (known != nullptr) t.topic_id = known->id;
    if (known != nullptr && by_id) t.name = known->name;
    const bool denied = (known != nullptr || !by_id) && !call.may(Operation::read, Resource::topic(t.name));
    if (denied) known = nullptr;
    const auto missing = [known](const auto& p) {
      return known == nullptr || static_cast<size_t>(p.partition_index) >= known->partitions.size();
    };
    if (std::none_of(t.partitions.begin(), t.partitions.end(), missing)) continue;
    const ErrorCode code = denied                      ? ErrorCode::topic_authorization_failed
                           : known == nullptr && by_id ? ErrorCode::unknown_topic_id
                                                       : ErrorCode::unknown_topic_or_partition;
    auto& out = refused.topics.emplace_back();
    out.name = t.name;
    out.topic_id = t.topic_id;
    for (const auto& p : t.partitions) {
      if (missing(p)) out.partitions.push_back({p.partition_index, static_cast<int16_t>(code)});
    }
    std::erase_if(t.partitions, missing);
  }
  std::erase_if(topics, [](const auto& t) { return t.partitions.empty(); });
  return refused;
}

/// Both responses as one, in which a topic of both appears once.
template <class Response>
Response merge_commits(Response into, Response more) {
  if (into.topics.empty()) return more;
  std::map<std::string, size_t> known;
  for (size_t i = 0; i < into.topics.size(); ++i) known.emplace(into.topics[i].name, i);
  for (auto& t : more.topics) {
    const auto it = known.find(t.name);
    if (it == known.end()) {
      into.topics.push_back(std::move(t));
    } else {
      auto& partitions = into.topics[it->second].partitions;
      partitions.insert(partitions.end(), t.partitions.begin(), t.partitions.end());
    }
  }
  return into;
}

}  // namespace millrace::broker
