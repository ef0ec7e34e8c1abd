#include "platform/connectors/iceberg/format/metadata.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"

namespace millrace::connectors::iceberg {
namespace {

using serde::integer_member;
using serde::Json;
using serde::string_member;

std::span<const Json::object_t::value_type> members_of(const Json* object) {
  if (object == nullptr || !object->is_object()) return {};
  const auto& members = object->get_ref<const Json::object_t&>();
  return {members.data(), members.size()};
}

Result<Offsets> parse_offsets(std::string_view text) {
  const Result<Json> json = serde::parse_json(text);
  if (!json || !json->is_object()) return bad_metadata("the connector's offsets are not a JSON object");
  Offsets offsets;
  for (const auto& [topic, partitions] : members_of(&*json)) {
    for (const auto& [name, offset] : members_of(&partitions)) {
      const std::optional<int32_t> partition = parse_integer<int32_t>(name);
      if (!partition || !offset.is_number_integer())
        return bad_metadata("an offset of the connector is not a number");
      offsets[topic][*partition] = offset.get<int64_t>();
    }
  }
  return offsets;
}

Status parse_history(const Json& json, const std::string& branch, std::string_view connector, Metadata& out) {
  std::map<int64_t, const Json*> sources;
  for (const Json& snapshot : elements_of(json, "snapshots")) {
    const int64_t id = integer_member(snapshot, "snapshot-id").value_or(-1);
    out.snapshots[id] = {id, integer_member(snapshot, "parent-snapshot-id"),
                         integer_member(snapshot, "timestamp-ms").value_or(INT64_MAX),
                         string_member(snapshot, "manifest-list").value_or("")};
    constexpr size_t kFixedBytes = 400, kMemberBytes = 8;
    size_t& bytes = out.snapshots[id].bytes = kFixedBytes;
    for (const auto& [key, value] : members_of(serde::find_member(snapshot, "summary"))) {
      // The offsets are JSON in a string, so some of their characters are escaped.
      if (value.is_string())
        bytes += kMemberBytes + key.size() + value.get_ref<const std::string&>().size() * 5 / 4;
    }
    sources[id] = &snapshot;
  }
  if (const int64_t current = integer_member(json, "current-snapshot-id").value_or(-1); current != -1)
    out.references["main"] = {current};
  for (const auto& [name, reference] : members_of(serde::find_member(json, "refs"))) {
    out.references[name] = {
        integer_member(reference, "snapshot-id").value_or(-1), string_member(reference, "type") == "branch",
        integer_member(reference, "min-snapshots-to-keep"), integer_member(reference, "max-snapshot-age-ms"),
        integer_member(reference, "max-ref-age-ms")};
  }
  if (const auto own = out.references.find(out.references.contains(branch) ? branch : "main");
      own != out.references.end()) {
    out.head = own->second.snapshot;
    if (!own->second.is_branch || !sources.contains(*out.head))
      return bad_metadata(branch + " is a tag, or its snapshot is missing");
    out.summary = properties_of(*sources[*out.head], "summary");
  }
  const auto read = [&](const Properties& properties, const std::string& of_branch) -> Status {
    TRY_ASSIGN(out.offsets,
               parse_offsets(text_of(properties, branch_property(offsets_key(connector), of_branch), "{}")));
    TRY_ASSIGN(out.checksums, parse_offsets(text_of(
                                  properties, branch_property(checksums_key(connector), of_branch), "{}")));
    return {};
  };
  const std::string latest = text_of(out.properties, branch_property(offsets_key(connector), branch), "{}");
  TRY_ASSIGN(out.reached,
             parse_offsets(text_of(out.properties, branch_property(reached_key(connector), branch), latest)));
  const std::vector<const Snapshot*> line = out.ancestors(out.head);
  for (const Snapshot* snapshot : line) {
    const Properties summary = properties_of(*sources[snapshot->id], "summary");
    if (summary.contains(offsets_key(connector))) return read(summary, "main");
  }
  // The connector's latest snapshot has left the branch's line by a rollback to a time before its first one.
  for (const auto& [id, source] : sources) {
    if (text_of(properties_of(*source, "summary"), offsets_key(connector)) != latest) continue;
    const std::vector<const Snapshot*> own = out.ancestors(id);
    if (std::ranges::find_first_of(own, line) != own.end()) return {};
  }
  return read(out.properties, branch);
}

}  // namespace

Properties properties_of(const Json& parent, std::string_view key) {
  Properties properties;
  for (const auto& [name, value] : members_of(serde::find_member(parent, key))) {
    if (value.is_string()) properties[name] = value.get_ref<const std::string&>();
  }
  return properties;
}

std::string print_properties(const Properties& properties) {
  std::vector<std::string> members;
  for (const auto& [name, value] : properties)
    members.push_back(json_quoted(name) + ":" + json_quoted(value));
  return fmt::format("{{{}}}", fmt::join(members, ","));
}

std::string text_of(const Properties& properties, std::string_view key, std::string_view otherwise) {
  const auto found = properties.find(key);
  return found != properties.end() ? found->second : std::string(otherwise);
}

int64_t number_of(const Properties& properties, std::string_view key, int64_t otherwise) {
  return parse_integer(text_of(properties, key), 0).value_or(otherwise);
}

std::string print_offsets(const Offsets& offsets) {
  std::vector<std::string> topics;
  for (const auto& [topic, partitions] : offsets) {
    std::vector<std::string> members;
    for (const auto& [partition, offset] : partitions)
      members.push_back(fmt::format("\"{}\":{}", partition, offset));
    topics.push_back(fmt::format("{}:{{{}}}", json_quoted(topic), fmt::join(members, ",")));
  }
  return fmt::format("{{{}}}", fmt::join(topics, ","));
}

Result<Metadata> Metadata::parse(const Json& json, const std::string& branch, std::string_view connector) {
  if (const int64_t format = integer_member(json, "format-version").value_or(0); format != 2)
    return bad_metadata(fmt::format("its format-version is {}, and only 2 is supported", format));
  Metadata out;
  out.uuid = string_member(json, "table-uuid").value_or("");
  out.location = string_member(json, "location").value_or("");
  while (out.location.ends_with('/')) out.location.pop_back();
  out.last_sequence = integer_member(json, "last-sequence-number").value_or(0);
  out.updated_ms = integer_member(json, "last-updated-ms").value_or(0);
  out.properties = properties_of(json, "properties");
  if (out.properties.contains("encryption.key-id")) return bad_metadata("encrypted tables are not supported");
  out.schema_id = integer_member(json, "current-schema-id").value_or(0);
  for (const Json& schema : elements_of(json, "schemas")) {
    const int64_t id = integer_member(schema, "schema-id").value_or(0);
    out.last_schema_id = std::max(out.last_schema_id, id);
    out.schemas_bytes += serde::dump_json(schema).size();
    if (id != out.schema_id) continue;
    TRY_ASSIGN(out.row, parse_schema(schema));
  }
  const int64_t last_column_id = integer_member(json, "last-column-id").value_or(0);
  if (out.row.children.empty() || last_column_id < 1 ||
      std::max(last_column_id, out.last_schema_id) > INT32_MAX / 2 || out.last_sequence == INT64_MAX)
    return bad_metadata("it has no columns, or an id is out of range");
  out.last_column_id = static_cast<int32_t>(last_column_id);
  out.spec_id = integer_member(json, "default-spec-id").value_or(0);
  for (const Json& spec : elements_of(json, "partition-specs"))
    out.specs.emplace(integer_member(spec, "spec-id").value_or(0), PartitionSpec::parse(spec, out.row));
  TRY(out.spec(out.spec_id));
  TRY(parse_history(json, branch, connector, out));
  return out;
}

Result<PartitionSpec> Metadata::spec(int64_t id) const {
  const auto found = specs.find(id);
  if (found == specs.end()) return bad_metadata("a partition spec is missing");
  return found->second;
}

std::vector<const Snapshot*> Metadata::ancestors(std::optional<int64_t> id) const {
  std::vector<const Snapshot*> line;
  while (id && snapshots.contains(*id) && line.size() < snapshots.size())
    id = line.emplace_back(&snapshots.at(*id))->parent;
  return line;
}

}  // namespace millrace::connectors::iceberg
