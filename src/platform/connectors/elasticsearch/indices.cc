#include "platform/connectors/elasticsearch/indices.h"

#include <nlohmann/json.hpp>

#include "base/strings/text.h"

namespace millrace::connectors::elasticsearch {

Result<Indices> Indices::of(const service::Options& options) {
  Indices made;
  const std::string pairs = options.text("topic.to.external.resource.mapping");
  for (std::string_view pair : split_list(pairs)) {
    const std::string_view topic = trim(take_until(pair, ':'));
    if (topic.empty() || trim(pair).empty() || !made.names_.emplace(topic, trim(pair)).second)
      return connect::wrong_setting("topic.to.external.resource.mapping",
                                    "expected TOPIC:INDEX, once for each topic");
  }
  const std::string usage = options.text("external.resource.usage");
  made.must_exist_ = usage != "DISABLED";
  made.compact_maps_ = options.flag("compact.map.entries");
  const std::string type = lower_case(options.text("data.stream.type")),
                    dataset = options.text("data.stream.dataset");
  const bool has_type = !type.empty() && type != "none";
  if (has_type == dataset.empty())
    return connect::wrong_setting("data.stream.dataset",
                                  "a data stream needs both data.stream.type and data.stream.dataset");
  if (has_type)
    made.stream_pattern_ = fmt::format("{}-{}-{}", type, dataset, options.text("data.stream.namespace"));
  made.streams_ = has_type || usage.ends_with("DATASTREAM");
  return made;
}

std::string Indices::name_of(std::string_view topic) const {
  if (const auto found = names_.find(topic); found != names_.end()) return found->second;
  std::string name(topic);
  if (!stream_pattern_.empty()) {
    constexpr std::string_view kTopic = "${topic}";
    name = stream_pattern_;
    if (const size_t at = name.find(kTopic); at != std::string::npos) name.replace(at, kTopic.size(), topic);
  }
  name = lower_case(name.substr(0, 255));
  return name.starts_with('-') || name.starts_with('_') ? name.substr(1) : name;
}

Result<serde::Json> Indices::mapping_of(Cluster& cluster, const std::string& name, bool adds_fields) const {
  // In a path, these would mean several indices.
  if (name.empty() || name == "_all" || name.find_first_of("*,") != std::string::npos)
    return Error(ErrorCode::invalid_request,
                 fmt::format("'{}' is not the name of an index", bounded_text(name)));
  const std::string path = "/" + http::percent_encode(name);
  TRY_ASSIGN(http::Response response, cluster.send("GET", path + "/_mapping"));
  if (response.status == 404 && !must_exist_) {
    // The server maps a field by its first value. After a 3, it would index 3.5 as 3 unless it is told to reject that.
    const char* settings = streams_ || adds_fields ? "" : R"({"settings":{"index.mapping.coerce":false}})";
    TRY_ASSIGN(response, cluster.send("PUT", streams_ ? "/_data_stream" + path : path, settings));
    if (const Refusal refusal = Refusal::of(response);
        response.status != 200 && refusal.type != "resource_already_exists_exception")
      return refusal.to_error("cannot create " + name);
    // A template may have given it a mapping.
    TRY_ASSIGN(response, cluster.send("GET", path + "/_mapping"));
  }
  if (response.status != 200) return Refusal::of(response).to_error("cannot read the mapping of " + name);
  TRY_ASSIGN(const serde::Json indices, serde::parse_json(response.body));
  // An alias or a data stream has several. After a rollover, the last name is that of the newest.
  serde::Json mapping = serde::Json::object();
  std::string newest;
  for (const auto& index : indices.items()) {
    const serde::Json* found = serde::find_member(index.value(), "mappings");
    if (found == nullptr || index.key() < newest) continue;
    newest = index.key();
    mapping = *found;
  }
  return mapping;
}

Result<connect::TargetFinding> Indices::inspect(Cluster& cluster, const std::string& name,
                                                const std::string& earlier) {
  const serde::Json before = serde::parse_json_or_null(earlier);
  const bool is_known = serde::text_member(before, "name") == name;
  TRY_ASSIGN(
      const http::Response response,
      cluster.send("GET", fmt::format("/{}/_settings?flat_settings=true", http::percent_encode(name))));
  if (response.status == 404)
    return connect::TargetFinding{.loss = is_known ? fmt::format("the index {} was deleted", name) : ""};
  if (response.status != 200) return Refusal::of(response).to_error("cannot read the settings of " + name);
  TRY_ASSIGN(const serde::Json indices, serde::parse_json(response.body));
  const auto id_of = [&](const std::string& index) {
    const serde::Json& settings = serde::member(serde::member(indices, index), "settings");
    return serde::text_member(settings, "index.uuid") + serde::text_member(settings, "index.history.uuid");
  };
  // An alias or a data stream may have left the earlier index, but then a user or a policy has chosen that.
  const std::string former = is_known ? serde::text_member(before, "index") : "";
  if (!id_of(former).empty() && id_of(former) != serde::text_member(before, "id"))
    return connect::TargetFinding{.loss = fmt::format("the index {} was recreated or restored", former)};
  std::string newest;
  for (const auto& index : indices.items()) newest = std::max(newest, index.key());
  if (id_of(newest).empty()) return connect::TargetFinding();
  return connect::TargetFinding{serde::dump_json({{"name", name}, {"index", newest}, {"id", id_of(newest)}})};
}

Result<const Indices::Prepared*> Indices::prepare(Cluster& cluster, const std::string& name,
                                                  const serde::Schema* schema, bool add_fields) {
  constexpr size_t kPreparedMax = 1000;
  if (const auto found = prepared_.find({schema, name}); found != prepared_.end()) return &found->second;
  add_fields = add_fields && schema != nullptr;
  Result<serde::Json> mapping = mapping_of(cluster, name, add_fields);
  // A user who may only write can still write.
  if (mapping.code() == ErrorCode::permission_denied && !add_fields && !streams_ && !must_exist_)
    mapping = serde::Json::object();
  if (!mapping) return mapping.error();
  if (std::string missing = add_fields ? missing_mapping(*schema, *mapping, compact_maps_) : "";
      !missing.empty()) {
    TRY_ASSIGN(
        const http::Response response,
        cluster.send("PUT", fmt::format("/{}/_mapping", http::percent_encode(name)), std::move(missing)));
    // If a field of this schema cannot be mapped, the server refuses its documents, too, and only those.
    if (const Refusal refusal = Refusal::of(response); response.status != 200 && !refusal.blames_record())
      return refusal.to_error("cannot add fields to the mapping of " + name);
  }
  if (prepared_.size() >= kPreparedMax) prepared_.clear();
  return &(prepared_[{schema, name}] = {
               schema != nullptr ? TimeForms::of(*schema, *mapping, compact_maps_) : TimeForms{},
               doubts_of(*mapping)});
}

}  // namespace millrace::connectors::elasticsearch
