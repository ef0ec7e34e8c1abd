// The node that a request between nodes is meant for. An outdated DNS entry can lead to any other node, also of another cluster, which must
// not serve the request. The addressee is at the end of the client id, so that one check covers all APIs.
#pragma once

#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/uuid.h"

namespace millrace::link {

struct Addressee {
  BrokerId node = kNoBroker;
  Uuid quorum;  ///< not the cluster id, which two clusters share if their configuration was copied

  /// What the sender appends to its client id.
  std::string id_suffix() const {
    return std::string(kMark) + std::to_string(node.v) + " of quorum " + quorum.to_string();
  }
  /// Whether `client_id` names an addressee, and that is not this one.
  bool differs_from(std::string_view client_id) const {
    const size_t mark = client_id.find(kMark);
    return mark != std::string_view::npos && client_id.substr(mark) != id_suffix();
  }

  static constexpr std::string_view kMark = " to Millrace node ";
};

}  // namespace millrace::link
