// The frame that all resources of API v3 have: a kind, their own URL, a resource name (CRN), and links.
#pragma once

#include "platform/rest/members.h"
#include "platform/rest/routes.h"

namespace millrace::rest {

/// Where a resource is.
struct Address {
  std::string cluster_id;
  std::string url;
  std::string crn;

  static Address of_cluster(const ProxyCall& call, const std::string& id);
  static Address of_cluster(const ProxyCall& call) {
    return of_cluster(call, call.request.param("cluster_id"));
  }

  /// Adds "/NOUNs/ID" to the URL and "/NOUN=ID" to the name.
  Address item(const std::string& noun, const std::string& id) const;
  Address item(const std::string& noun, int32_t id) const { return item(noun, std::to_string(id)); }
  Address partition(const client::TopicPartition& where) const {
    return item("topic", where.topic).item("partition", where.partition);
  }
  /// Adds `path` to both.
  Address below(const char* path) const { return {cluster_id, url + path, crn + path}; }

  Json link(const char* path = "") const;
  /// The frame, followed by the members of `fields`.
  Json resource(const std::string& kind, const Json& fields) const;
};

using Resources = std::vector<Json>;

/// The answer to a request for a collection. `kind` is that of its items.
http::Response list_response(const ProxyCall& call, const std::string& kind, Resources items);
/// The item whose members equal the path parameters of the same names.
Answer item_response(const ProxyCall& call, const Resources& items);

/// Make the handlers for a collection, and for one of its items, from a function that lists the items.
template <Result<Resources> (*items)(const ProxyCall&), const char* kKind>
Answer list_of(const ProxyCall& call) {
  TRY_ASSIGN(Resources all, items(call));
  return list_response(call, kKind, std::move(all));
}
template <Result<Resources> (*items)(const ProxyCall&)>
Answer one_of(const ProxyCall& call) {
  TRY_ASSIGN(const Resources all, items(call));
  return item_response(call, all);
}

}  // namespace millrace::rest
