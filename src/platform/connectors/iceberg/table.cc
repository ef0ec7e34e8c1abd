#include "platform/connectors/iceberg/table.h"

#include <fmt/format.h>

#include <nlohmann/json.hpp>

#include "base/strings/hex.h"
#include "base/strings/json_string.h"
#include "io/posix_random.h"

namespace millrace::connectors::iceberg {

namespace {

bool has_reached(Offsets offsets, const Offsets& goal) {
  for (const auto& [topic, partitions] : goal) {
    for (const auto& [partition, offset] : partitions) {
      if (offsets[topic][partition] < offset) return false;
    }
  }
  return true;
}

}  // namespace

Table::Table(std::string name, Environment& environment)
    : name_(std::move(name)),
      environment_(environment),
      storage_(environment.settings.catalog.http.tls, environment.context) {}

Status Table::refresh() {
  const Result<serde::Json> answer = environment_.catalog.load(name_);
  if (answer.code() == ErrorCode::not_found) {
    if (exists()) return connect::unavailable(fmt::format("the table {} was dropped", name_));
    if (environment_.settings.creates) return {};
    return connect::wrong_setting(
        "iceberg.tables",
        fmt::format("the table {} does not exist; create it, or set iceberg.tables.auto-create-enabled=true",
                    name_));
  }
  if (!answer) return answer.error();
  TRY(adopt(*answer));
  storage_.configure(environment_.catalog.storage_properties(*answer, metadata_->location));
  return {};
}

Status Table::probe_storage() {
  if (exists()) return storage_.probe(folder("data"));
  const std::string location = canonical_location(environment_.catalog.likely_location(name_));
  Properties properties = environment_.catalog.storage_properties(serde::Json::object(), location);
  // A catalog may name the store and its key only together with a table.
  const bool is_known = location.starts_with("s3://")
                            ? properties.contains("s3.access-key-id") && properties.contains("s3.endpoint")
                            : location.starts_with('/');
  storage_.configure(std::move(properties));
  return is_known ? storage_.probe(location) : Status();
}

Status Table::update(std::string_view requirements, std::string_view updates) {
  const std::string all = fmt::format(R"({{"type":"assert-table-uuid","uuid":{}}},{})",
                                      json_quoted(metadata_->uuid), requirements);
  TRY_ASSIGN(const serde::Json answer, environment_.catalog.commit(name_, all, updates));
  return adopt(answer);
}

Status Table::adopt(const serde::Json& answer) {
  const serde::Json* json = serde::find_member(answer, "metadata");
  Result<Metadata> parsed = json != nullptr
                                ? Metadata::parse(*json, branch(), environment_.context.connector())
                                : bad_metadata("the catalog has sent none");
  if (!parsed) return Error(parsed.code(), fmt::format("{}: {}", name_, parsed.error().message));
  if (exists() && metadata_->uuid != parsed->uuid)
    return connect::unavailable(fmt::format("the table {} was replaced", name_));
  // A rollback leaves the snapshot, and expiry leaves the offsets.
  if (!parsed->snapshots.contains(committed_.first) && !has_reached(parsed->offsets, committed_.second)) {
    return Error(
        ErrorCode::corrupt,
        fmt::format("the catalog has lost a commit to {} that it had confirmed. Reset the connector's "
                    "offsets to store those records again. If the catalog cannot take concurrent commits, "
                    "set tasks.max=1",
                    name_));
  }
  metadata_ = std::move(*parsed);
  return {};
}

std::string Table::head_requirement() const {
  return fmt::format(R"({{"type":"assert-ref-snapshot-id","ref":{},"snapshot-id":{}}})",
                     json_quoted(branch()),
                     metadata_->references.contains(branch()) ? std::to_string(*metadata_->head) : "null");
}

std::string Table::folder(std::string_view kind) const {
  const std::string path = text_of(metadata_->properties, fmt::format("write.{}.path", kind),
                                   fmt::format("{}/{}", metadata_->location, kind));
  return path.ends_with('/') ? path : path + "/";
}

std::string Table::new_location(std::string_view kind, std::string_view suffix,
                                std::string_view prefix) const {
  const UuidText uuid(io::PosixRandom().uuid().bytes);
  return fmt::format("{}{}{}{}", folder(kind), prefix, uuid.view(), suffix);
}

}  // namespace millrace::connectors::iceberg
