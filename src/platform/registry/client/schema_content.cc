#include "platform/registry/client/schema_content.h"

#include <fmt/core.h>
#include <openssl/evp.h>

#include <nlohmann/json.hpp>
#include <set>

#include "base/strings/json_string.h"
#include "platform/http/message.h"
#include "platform/registry/client/contract.h"
#include "platform/registry/client/subject_name.h"

namespace millrace::registry {
namespace {

constexpr size_t kReferencesMax = 1000;
constexpr size_t kReferenceDepthMax = 100;

/// Collects references depth first. Of several references with the same name the first one counts.
struct ReferenceWalk {
  const std::function<Result<ContentPtr>(const SubjectVersion&)>& find;
  std::vector<serde::Reference> found{};
  std::set<std::string> names{};
  std::set<SubjectVersion> path{};
  size_t bytes = 0;

  Status visit(const SchemaContent& content, std::string_view subject) {
    for (const SchemaReference& reference : content.references) {
      const SubjectVersion target{resolve_subject(reference.subject, subject), reference.version};
      if (path.contains(target))
        return Error(ErrorCode::invalid_argument,
                     fmt::format("the reference '{}' is part of a cycle", reference.name));
      if (!names.insert(reference.name).second) continue;
      TRY_ASSIGN(const ContentPtr next, find(target));
      if (next->format != content.format)
        return Error(ErrorCode::invalid_argument,
                     fmt::format("the reference '{}' has another schema type", reference.name));
      bytes += next->text.size();
      if (names.size() > kReferencesMax || path.size() >= kReferenceDepthMax ||
          bytes > serde::kSchemaBytesMax)
        return Error(ErrorCode::limit_exceeded, "the references are too many, too deep or too large");
      path.insert(target);
      TRY(visit(*next, target.subject));
      path.erase(target);
      found.push_back({reference.name, next->text});
    }
    return {};
  }
};

}  // namespace

Result<SchemaContent> content_from_json(const serde::Json& object) {
  SchemaContent content;
  if (const std::string type = serde::text_member(object, "schemaType"); !type.empty()) {
    const auto format = serde::format_from_name(type);
    if (!format) return Error(ErrorCode::invalid_argument, "schemaType must be AVRO, PROTOBUF or JSON");
    content.format = *format;
  }
  if (const serde::Json* text = serde::find_member(object, "schema"); text != nullptr && !text->is_null()) {
    if (!text->is_string())
      return Error(ErrorCode::invalid_argument, "'schema' must be a string that contains the schema");
    content.text = text->get<std::string>();
  }
  if (const serde::Json* references = serde::find_member(object, "references")) {
    if (references->size() > kReferencesMax) return Error(ErrorCode::invalid_argument, "too many references");
    for (const serde::Json& reference : *references) {
      const auto name = serde::string_member(reference, "name");
      const auto subject = serde::string_member(reference, "subject");
      const int64_t version = serde::integer_member(reference, "version").value_or(0);
      if (!name || !subject || version == 0 || version < kLatestVersion || version > INT32_MAX)
        return Error(ErrorCode::invalid_argument, "a reference needs a name, a subject and a version");
      content.references.push_back({*name, *subject, static_cast<int32_t>(version)});
    }
  }
  TRY_ASSIGN(content.metadata, canonical_metadata(serde::find_member(object, "metadata")));
  TRY_ASSIGN(content.rule_set, canonical_rule_set(serde::find_member(object, "ruleSet")));
  return content;
}

std::string content_members(const SchemaContent& content) {
  std::string out;
  if (content.format != serde::Format::avro)
    out = fmt::format(R"("schemaType":"{}",)", serde::format_name(content.format));
  if (!content.references.empty()) {
    out += R"("references":[)";
    for (const SchemaReference& r : content.references)
      out += fmt::format(R"({{"name":{},"subject":{},"version":{}}},)", json_quoted(r.name),
                         json_quoted(r.subject), r.version);
    out.back() = ']';
    out += ',';
  }
  if (!content.metadata.empty()) out += fmt::format(R"("metadata":{},)", content.metadata);
  if (!content.rule_set.empty()) out += fmt::format(R"("ruleSet":{},)", content.rule_set);
  out.append(R"("schema":)").append(json_quoted(content.text));
  return out;
}

Uuid guid_of(const SchemaContent& content) {
  std::string input = content.text;
  for (const SchemaReference& reference : content.references) {
    input.append(reference.name).append(reference.subject);
    for (int shift = 24; shift >= 0; shift -= 8) input += static_cast<char>(reference.version >> shift);
  }
  append_guid_input(content.metadata, input);
  append_guid_input(content.rule_set, input);
  Uuid guid;
  const int hashed = EVP_Digest(input.data(), input.size(), guid.bytes.data(), nullptr, EVP_md5(), nullptr);
  ASSERT(hashed == 1);
  return guid;
}

Result<serde::ParsedSchemaPtr> parse_content(
    const SchemaContent& content, std::string_view subject,
    const std::function<Result<ContentPtr>(const SubjectVersion&)>& find) {
  ReferenceWalk walk{find};
  TRY(walk.visit(content, subject));
  return serde::parse_schema(content.format, content.text, walk.found);
}

}  // namespace millrace::registry
