// A schema as the registry stores it, and the names under which it is registered.
#pragma once

#include <compare>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/uuid.h"
#include "platform/serde/json/document.h"
#include "platform/serde/parsed_schema.h"

namespace millrace::registry {

inline constexpr int32_t kLatestVersion = -1;
inline constexpr std::string_view kMediaType = "application/vnd.schemaregistry.v1+json";

struct SubjectVersion {
  std::string subject{};
  int32_t version = 0;
  auto operator<=>(const SubjectVersion&) const = default;
};

struct SchemaReference {
  std::string name{};  ///< as serde::Reference::name
  std::string subject{};
  int32_t version = 0;
  auto operator<=>(const SchemaReference&) const = default;
};

/// Equal contents have the same id within a context.
struct SchemaContent {
  serde::Format format = serde::Format::avro;
  std::string text{};
  std::vector<SchemaReference> references{};
  std::string metadata{};  ///< a JSON object, or empty
  std::string rule_set{};  ///< a JSON object, or empty
  bool operator==(const SchemaContent&) const = default;
};

using ContentPtr = std::shared_ptr<const SchemaContent>;

/// Reads the members schemaType, schema, references, metadata and ruleSet. Error: invalid_argument.
Result<SchemaContent> content_from_json(const serde::Json& object);
/// The same members without braces around them. Those that are empty, and the type AVRO, are left out.
std::string content_members(const SchemaContent& content);

/// The MD5 of the content, as Confluent computes it. Clients can send it in a record header instead of the id.
Uuid guid_of(const SchemaContent& content);

/// Parses a schema of `subject`. `find` supplies its direct and indirect references. Errors: those of `find`
/// and serde::parse_schema(), invalid_argument (a cycle), limit_exceeded.
Result<serde::ParsedSchemaPtr> parse_content(
    const SchemaContent& content, std::string_view subject,
    const std::function<Result<ContentPtr>(const SubjectVersion&)>& find);

}  // namespace millrace::registry
