// The key and the value of a record as a user sees them: decoded by the registry, and masked. Filters, pages and
// exports all get their text from here, so none of them can see what a mask hides.
#pragma once

#include <functional>
#include <utility>

#include "client/fetched_batch.h"
#include "platform/registry/client/client.h"
#include "platform/search/masks.h"
#include "platform/serde/framing.h"

namespace millrace::search {

/// A header can take two bytes in the log and hundreds here. A record with more cannot be opened or exported.
inline constexpr int32_t kHeadersMax = 10'000;

struct PartText {
  enum class Kind : uint8_t {
    null,
    plain,     ///< the bytes as they are; format_of() tells more
    decoded,   ///< JSON, by the schema that the record names
    hidden,    ///< by a mask
    redacted,  ///< other text than the stored bytes, from the Redactor
  };
  Kind kind = Kind::null;
  std::string_view text{};
  const registry::RegisteredSchema* schema = nullptr;  ///< if `decoded`
  std::string_view problem{};                          ///< why data that names a schema is not decoded
};

/// Gives the text that is shown instead of a key or value with secrets, and nullopt for one without.
using Redactor = std::function<std::optional<std::string>(const client::FetchedRecord&, serde::RecordPart)>;

/// For one thread and one topic.
class RecordText {
 public:
  /// `schemas` and `redactor` can be null. Unless `redacts_all` is set, the redactor gets only the values that begin
  /// like those of Connect's topic for configs, which can be mirrored or copied under any name.
  RecordText(registry::Client* schemas, std::optional<Mask> mask, Redactor redactor = nullptr,
             bool redacts_all = false);

  bool masked() const { return mask_.has_value(); }
  /// Valid until the next call for that part. Blocks on the registry once for each schema.
  PartText of(const client::FetchedRecord& record, serde::RecordPart part) {
    const record::OptionalBytes& data = part == serde::RecordPart::key ? record.key : record.value;
    if (!data) return {};
    if (!mask_ && record.headers.empty() && (data->empty() || data->front() > 1) && !may_have_secrets(*data))
      return {PartText::Kind::plain, as_text(*data)};
    return decode_and_mask(record, part);
  }
  /// "null", "hidden", "avro", "protobuf", "json-schema", "json", "text" or "binary".
  std::string_view format_of(const PartText& part);
  /// The last PartText::problem since the last call; empty if there was none.
  std::string take_problem() { return std::exchange(last_problem_, {}); }

 private:
  struct Buffers {
    std::string decoded, masked, problem;
  };

  bool may_have_secrets(ByteView data) const {
    constexpr std::string_view kSettings = R"({"properties":)", kSessionKey = R"({"key":)";
    const auto begins = [text = as_text(data)](std::string_view start) {
      return text.size() > 2 && text[2] == start[2] && text.starts_with(start);
    };
    return redacts_all_ || begins(kSettings) || begins(kSessionKey);
  }
  PartText decode_and_mask(const client::FetchedRecord& record, serde::RecordPart part);
  Result<const registry::RegisteredSchema*> decode(const serde::Frame& frame, std::string& out);
  bool is_json_document(std::string_view text);

  registry::Client* const schemas_;
  const std::optional<Mask> mask_;
  const Redactor redactor_;
  const bool redacts_all_;
  const std::unique_ptr<serde::Decoder> json_;
  serde::Arena arena_;
  Buffers buffers_[2];
  std::string last_problem_;
  std::optional<Error> registry_failure_;
  std::map<serde::SchemaTag, Result<registry::RegisteredSchema>> found_;
  std::map<std::pair<const registry::RegisteredSchema*, std::vector<int32_t>>,
           std::unique_ptr<serde::Decoder>>
      decoders_;
};

/// False if neither the key nor the value can begin with a schema tag, or have one in a header.
inline bool may_name_schema(const client::FetchedRecord& record) {
  const auto has_tag = [](const record::OptionalBytes& data) {
    return data && !data->empty() && data->front() <= 1;
  };
  return has_tag(record.key) || has_tag(record.value) ||
         (!record.headers.empty() && (serde::schema_header(record.headers, serde::RecordPart::key) ||
                                      serde::schema_header(record.headers, serde::RecordPart::value)));
}

}  // namespace millrace::search
