// Confluent's Drop, ExtractTopic and TombstoneHandler, from their documentation. content_filter.cc has its Filter.
#include "base/strings/text.h"
#include "platform/connect/transforms/part_transform.h"
#include "platform/connect/transforms/renaming.h"

namespace millrace::connect::transforms {
namespace {

constexpr std::string_view kConfluentPackage = "io.confluent.connect.transforms";

constexpr service::Option kDropPartOptions[] = {
    {.name = "schema.behavior",
     .type = service::OptionType::choice,
     .default_value = "nullify",
     .allowed = "nullify,retain,validate,force_optional",
     .doc = "The schema is removed, kept, required to be optional, or made optional."}};

class DropPart final : public PartTransform {
  bool hides() const override { return true; }

  Status configure(const service::Options& options) override {
    behavior_ = options.text("schema.behavior");
    return {};
  }

  Status change(Datum& datum, Record&, Arena&) override {
    datum.value = Value();
    if (behavior_ == "nullify") datum.schema = nullptr;
    if (datum.schema == nullptr || is_optional(*datum.schema) || behavior_ == "retain") return {};
    if (behavior_ == "validate") return bad_record("the schema is not optional; see schema.behavior");
    const auto make = [&]() -> Result<const Schema*> { return schemas().optional(datum.schema); };
    TRY_ASSIGN(const Schema** optional, optional_schemas_.find(datum.schema, make));
    datum.schema = *optional;
    return {};
  }

  std::string behavior_;
  Plans<const Schema*> optional_schemas_;
};

constexpr service::Option kExtractTopicOptions[] = {
    {.name = "field",
     .doc = "The field or the header with the name. Without it, the whole key or value is the name."},
    {.name = "field.format",
     .type = service::OptionType::choice,
     .default_value = "PLAIN",
     .allowed = "PLAIN,JSON_PATH",
     .doc = "With `JSON_PATH`, `field` leads into structs: `$.a.b` or `$[\"a\"][\"b\"]`."},
    {.name = "skip.missing.or.null",
     .type = service::OptionType::flag,
     .default_value = "false",
     .doc = "Whether a record without such a name keeps its topic. Otherwise it is invalid."}};

/// The names in `$.a['b']["c"]`. Nothing if the path has any other part.
std::optional<std::vector<std::string>> names_in_json_path(std::string_view path) {
  const RE2 step(R"re(\.?\['([^'\\]+)'\]|\.?\["([^"\\]+)"\]|\.?([^.\[\]*()?@ ]+))re");
  take_prefix(path, "$");
  std::vector<std::string> names;
  for (re2::StringPiece rest(path.data(), path.size()); !rest.empty();) {
    std::string single, twice, bare;
    if (!RE2::Consume(&rest, step, &single, &twice, &bare)) return std::nullopt;
    names.push_back(single + twice + bare);
  }
  return names;
}

class ExtractTopic final : public Transform {
 public:
  /// `part` is null for a header.
  explicit ExtractTopic(Datum Record::* part) : part_(part) {}

  Status configure(const service::Options& options) {
    field_ = trim(options.text("field"));
    skips_ = options.flag("skip.missing.or.null");
    if (part_ == nullptr && field_.empty()) return wrong_setting("field", "the name of a header is required");
    if (options.text("field.format") == "PLAIN") {
      if (!field_.empty()) path_ = {field_};
      return {};
    }
    if (part_ == nullptr) return wrong_setting("field.format", "must be PLAIN for a header");
    std::optional<std::vector<std::string>> names = names_in_json_path(field_);
    if (!names)
      return wrong_setting("field", "expected only the names of fields, such as $.a.b or $['a']['b']");
    path_ = std::move(*names);
    return {};
  }

  Result<bool> apply(Record& record, Arena& arena) override {
    const Value name = name_in(record);
    if (name.kind() == Kind::string && !name.as_string().empty())
      return route(record, name.as_string(), arena);
    // The header converter turns a text of digits into a number.
    if (name.kind() == Kind::integer) return route(record, std::to_string(name.as_integer()), arena);
    if (!name.is_null())
      return bad_record("the name of the topic must be a string that is not empty, and this is {}",
                        serde::kind_name(name.kind()));
    if (skips_) return true;
    return bad_record("the name of the topic{} is missing or null; see skip.missing.or.null",
                      field_.empty() ? "" : " in " + field_);
  }

 private:
  Value name_in(const Record& record) const {
    Datum found;
    if (part_ != nullptr) {
      found = record.*part_;
      for (const std::string& name : path_) found = member_of(found, name).value_or(Datum());
      return found.value;
    }
    for (const Header& header : record.headers) {
      if (header.name == field_) found = header.datum;
    }
    return found.value.kind() == Kind::bytes ? Value::string(found.value.as_string()) : found.value;
  }

  Datum Record::* const part_;
  std::string field_;
  std::vector<std::string> path_;
  bool skips_ = false;
};

constexpr service::Option kTombstoneHandlerOptions[] = {
    {.name = "behavior",
     .type = service::OptionType::choice,
     .default_value = "warn",
     .allowed = "ignore,warn,fail",
     .doc = "A tombstone is dropped, dropped with a warning (at most one a minute), or invalid."}};

class TombstoneHandler final : public Transform {
 public:
  Status configure(const service::Options& options, Context& context) {
    behavior_ = options.text("behavior");
    context_ = &context;
    return {};
  }

  Result<bool> apply(Record& record, Arena&) override {
    constexpr int64_t kWarningIntervalMs = 60'000;
    if (!record.value.value.is_null()) return true;
    if (behavior_ == "fail") return bad_record("the record is a tombstone; see behavior");
    ++dropped_;
    if (behavior_ == "warn" && context_->wall_ms() >= next_warning_ms_) {
      next_warning_ms_ = context_->wall_ms() + kWarningIntervalMs;
      context_->trace().warn("TombstoneHandler has dropped a tombstone of {} ({} so far)",
                             bounded_text(record.topic), dropped_);
    }
    return false;
  }

 private:
  Context* context_ = nullptr;
  std::string behavior_;
  uint64_t dropped_ = 0;
  int64_t next_warning_ms_ = 0;
};

}  // namespace

void add_confluent_transforms(Plugins& plugins) {
  add_part_transform(plugins, "Drop", "Sets the key or the value to null.", kDropPartOptions,
                     new_part_transform<DropPart>, kConfluentPackage);
  const std::pair<std::string_view, Datum Record::*> parts[] = {
      {"Key", &Record::key}, {"Value", &Record::value}, {"Header", nullptr}};
  for (const auto& [suffix, part] : parts) {
    plugins.transforms.push_back(
        {{.class_name = fmt::format("{}.ExtractTopic${}", kConfluentPackage, suffix),
          .summary = "Takes the name of the topic from the record.",
          .options = kExtractTopicOptions},
         [from = part](const service::Options& options, Context&) -> Result<std::unique_ptr<Transform>> {
           auto transform = std::make_unique<ExtractTopic>(from);
           TRY(transform->configure(options));
           return {std::move(transform)};
         }});
  }
  plugins.transforms.push_back({{.class_name = fmt::format("{}.TombstoneHandler", kConfluentPackage),
                                 .summary = "Drops tombstones, or rejects them.",
                                 .options = kTombstoneHandlerOptions},
                                make_configured<TombstoneHandler>});
}

}  // namespace millrace::connect::transforms
