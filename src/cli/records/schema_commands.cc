#include "cli/records/schema_commands.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "cli/arguments.h"
#include "cli/output/json.h"
#include "cli/output/line_diff.h"
#include "cli/records/registry_access.h"
#include "cli/units.h"
#include "io/text_file.h"
#include "meta/options.h"

namespace millrace::cli {
namespace {

/// JSON is indented, unless that would rewrite one of its numbers; other text is unchanged.
std::string readable_schema(const std::string& text) {
  const Result<Json> json = serde::parse_json(text);
  const Result<Json> exact = serde::parse_exact(text);
  const bool is_kept = json.ok() && exact.ok() && serde::dump_exact(*json) == serde::dump_exact(*exact);
  return is_kept ? render_json(*json) : std::string(trim(text)) + "\n";
}

/// What `check` prints, in both forms.
struct CheckReport {
  std::string text;
  Json findings = Json::array();

  void add(std::string_view kind, int32_t version, const std::string& heading,
           const std::vector<serde::Incompatibility>& found) {
    if (!found.empty()) text += fmt::format("\n{}:\n", heading);
    for (const serde::Incompatibility& one : found) {
      text += fmt::format("  {} ({})\n", printable(one.message), one.rule);
      findings.push_back({{"kind", kind},
                          {"version", version},
                          {"rule", one.rule},
                          {"path", one.path},
                          {"message", one.message}});
    }
  }

  void compare(const serde::ParsedSchema& proposed, const serde::ParsedSchema& old, int32_t version,
               const std::string& level) {
    const auto remark = [&level](std::string_view direction) {
      return level.starts_with(direction) || level.starts_with("FULL") ? "" : " (" + level + " allows this)";
    };
    add("backward", version,
        fmt::format("Consumers with the new schema cannot read records of version {}{}", version,
                    remark("BACKWARD")),
        proposed.incompatibilities(old));
    add("forward", version,
        fmt::format("Consumers with version {} cannot read records of the new schema{}", version,
                    remark("FORWARD")),
        old.incompatibilities(proposed));
    add("warning", version, fmt::format("Records of version {} change their meaning", version),
        proposed.warnings(old));
  }
};

class SchemaTool {
 public:
  SchemaTool(const SchemaCommand& options, Output output, registry::Client& remote)
      : options_(options),
        output_(output),
        remote_(remote),
        subject_path_(options.subject.empty() ? "" : "/" + http::percent_encode(options.subject)) {}

  Status run() {
    switch (options_.verb) {
      case SchemaCommand::Verb::list:
        return list();
      case SchemaCommand::Verb::get:
        return get();
      case SchemaCommand::Verb::add:
        return add();
      case SchemaCommand::Verb::check:
        return check();
      case SchemaCommand::Verb::remove:
        return remove();
      case SchemaCommand::Verb::config:
        return setting("/config", "compatibility", "compatibilityLevel");
      case SchemaCommand::Verb::mode:
        return setting("/mode", "mode", "mode");
      case SchemaCommand::Verb::restore:
        return restore();
      case SchemaCommand::Verb::accept_loss:
        return accept_loss();
    }
    return {};
  }

 private:
  Status show(const Json& json, const std::string& text) const {
    return print(output_ == Output::json ? render_json(json) : text);
  }

  /// Version 0 gives the path of all versions.
  std::string versions_path(int32_t version) const {
    return "/subjects" + subject_path_ + "/versions" + (version == 0 ? "" : fmt::format("/{}", version));
  }

  Result<Json> read(const std::string& path) {
    return remote_.call("GET", path + (options_.deleted ? "?deleted=true" : ""));
  }

  Result<std::vector<int32_t>> versions() {
    TRY_ASSIGN(const Json answer, read(versions_path(0)));
    return versions_in(answer);
  }

  Status list() {
    if (options_.subject.empty()) {
      TRY_ASSIGN(const Json subjects, read("/subjects"));
      TRY_ASSIGN(const auto names, subjects_in(subjects));
      std::string text;
      for (const std::string& name : names) text += printable(name) + "\n";
      return show(subjects, text);
    }
    Table table({{"version", "VERSION"}, {"id", "ID"}, {"format", "FORMAT"}});
    TRY_ASSIGN(const std::vector<int32_t> numbers, versions());
    for (const int32_t version : numbers) {
      TRY_ASSIGN(const Json one, read(versions_path(version)));
      table.add({int64_t{version}, serde::integer_member(one, "id").value_or(-1),
                 serde::string_member(one, "schemaType").value_or("AVRO")});
    }
    return print(table.render(output_));
  }

  Status get() {
    if (options_.subject.empty() == (options_.id == 0))
      return Error(ErrorCode::invalid_argument, "name either a subject or --id");
    TRY_ASSIGN(const Json found, read(options_.id != 0 ? fmt::format("/schemas/ids/{}", options_.id)
                                                       : versions_path(options_.version) +
                                                             (options_.version == 0 ? "/latest" : "")));
    const std::optional<std::string> text = serde::string_member(found, "schema");
    return text ? show(found, readable_schema(*text)) : unexpected_registry_answer();
  }

  Result<registry::SchemaContent> content_of_file() {
    TRY_ASSIGN(registry::SchemaContent content, read_schema_file(options_.file, options_.format));
    for (const std::string& given : options_.references) {
      TRY_ASSIGN(const auto pair, parse_pair(given));
      registry::SchemaReference reference{pair.first, pair.second};
      const size_t at = pair.second.rfind('@');
      const Result<int64_t> number = meta::parse_config_int(pair.second.substr(at + 1));
      if (at != std::string::npos && number.ok() && *number > 0 && *number <= INT32_MAX) {
        reference.subject.resize(at);
        reference.version = static_cast<int32_t>(*number);
      } else {
        TRY_ASSIGN(const registry::RegisteredSchema latest, remote_.by_version(reference.subject));
        reference.version = latest.version;
      }
      content.references.push_back(std::move(reference));
    }
    return content;
  }

  Status add() {
    TRY_ASSIGN(const registry::SchemaContent content, content_of_file());
    TRY_ASSIGN(registry::RegisteredSchema added,
               remote_.register_schema(options_.subject, content, options_.normalize));
    if (added.version == 0) {
      TRY_ASSIGN(added, remote_.look_up(options_.subject, content, options_.normalize));
    }
    return show({{"subject", options_.subject}, {"version", added.version}, {"id", added.id}},
                fmt::format("{}: version {}, id {}\n", options_.subject, added.version, added.id));
  }

  /// The newest first. Empty if the subject does not exist.
  Result<std::vector<int32_t>> versions_to_compare(const std::string& level) {
    if (options_.version != 0) return std::vector{options_.version};
    const Result<std::vector<int32_t>> all = versions();
    if (!all.ok() && all.code() != ErrorCode::not_found) return all;
    if (!all.ok() || all->empty()) return std::vector<int32_t>();
    return std::vector(all->rbegin(), level.ends_with("_TRANSITIVE") ? all->rend() : all->rbegin() + 1);
  }

  // The verdict is the registry's. The comparison here only explains it, and covers both directions.
  Status check() {
    TRY_ASSIGN(const registry::SchemaContent content, content_of_file());
    TRY_ASSIGN(const serde::ParsedSchemaPtr proposed, remote_.parse(content, options_.subject));
    // Also proves that this is a registry: the 404 of another server must not count as a new subject.
    TRY_ASSIGN(const std::string level, effective("/config", "compatibilityLevel"));
    TRY_ASSIGN(const std::vector<int32_t> numbers, versions_to_compare(level));
    Json verdict = {{"is_compatible", true}};
    if (!numbers.empty()) {
      TRY_ASSIGN(verdict, remote_.call("POST",
                                       fmt::format("/compatibility{}?verbose=true&normalize={}",
                                                   versions_path(options_.version), options_.normalize),
                                       "{" + registry::content_members(content) + "}"));
    }
    const std::optional<bool> compatible = serde::boolean_member(verdict, "is_compatible");
    if (!compatible) return unexpected_registry_answer();

    CheckReport report;
    report.text = fmt::format("{} is {}compatible with {} ({})\n", options_.file, *compatible ? "" : "not ",
                              options_.subject, numbers.empty() ? "a new subject" : level);
    for (const int32_t version : numbers) {
      TRY_ASSIGN(const registry::RegisteredSchema old, remote_.by_version(options_.subject, version));
      if (old.parsed->format() != proposed->format()) continue;
      if (version == numbers.front()) {
        const std::string diff = line_diff(readable_schema(old.parsed->canonical_text()),
                                           readable_schema(proposed->canonical_text()));
        if (!diff.empty()) report.text += fmt::format("\nChanges since version {}:\n{}", version, diff);
      }
      report.compare(*proposed, *old.parsed, version, level);
    }
    const Json messages = verdict.value("messages", Json::array());
    if (!*compatible && report.findings.empty()) report.text += render_json(messages);
    TRY(show({{"compatible", *compatible},
              {"level", level},
              {"findings", report.findings},
              {"messages", messages}},
             report.text));
    if (!*compatible) return Error(ErrorCode::policy_violation, "the registry would refuse this schema");
    return {};
  }

  Status remove() {
    if (options_.permanent) TRY(confirm(options_.yes, "records with these schemas may become unreadable"));
    const std::string path =
        options_.version == 0 ? "/subjects" + subject_path_ : versions_path(options_.version);
    // A registry deletes permanently only what is already marked as deleted.
    Result<Json> removed = remote_.call("DELETE", path);
    if (options_.permanent && (removed.ok() || removed.code() == ErrorCode::not_found))
      removed = remote_.call("DELETE", path + "?permanent=true");
    if (!removed.ok()) return removed.error();
    const Json numbers = removed->is_array() ? *removed : Json::array({*removed});
    return show(numbers,
                fmt::format("{}: deleted the versions {}", options_.subject, render_json_line(numbers)));
  }

  Result<std::string> effective(const std::string& resource, const char* member) {
    TRY_ASSIGN(Json answer, remote_.call("GET", resource + subject_path_ + "?defaultToGlobal=true"));
    if (!serde::string_member(answer, member)) {  // the subject has only other settings of its own
      TRY_ASSIGN(answer, remote_.call("GET", resource));
    }
    if (const std::optional<std::string> value = serde::string_member(answer, member))
      return printable(*value);
    return unexpected_registry_answer();
  }

  Status setting(const std::string& resource, const char* written, const char* returned) {
    const std::string path = resource + subject_path_;
    if (options_.unset) TRY(remote_.call("DELETE", path));
    std::string value = upper_case(options_.set);
    if (value.empty()) {
      TRY_ASSIGN(value, effective(resource, returned));
    } else {
      TRY(remote_.call("PUT", path + (options_.force ? "?force=true" : ""),
                       serde::dump_json({{written, value}})));
    }
    return show({{written, value}}, value + "\n");
  }

  Result<Json> saved_schemas() {
    if (options_.file.empty())
      return remote_.call("GET", "/v1/history/schemas?subjectPrefix=:*:&deleted=true");
    TRY_ASSIGN(const std::string text, io::read_text_file(options_.file));
    return serde::parse_json(text);
  }

  /// Leaves the subject in the mode that it had.
  Status import_version(const Json& saved) {
    const auto subject = serde::string_member(saved, "subject");
    const auto version = serde::integer_member(saved, "version");
    if (!subject || !version || !serde::integer_member(saved, "id")) return unexpected_registry_answer();
    const std::string name = http::percent_encode(*subject);
    const Result<Json> own_mode = remote_.call("GET", "/mode/" + name);
    if (own_mode.code() != ErrorCode::not_found) TRY(own_mode);
    TRY(remote_.call("PUT", "/mode/" + name + "?force=true", R"({"mode":"IMPORT"})"));
    Result<Json> done = remote_.call("POST", "/subjects/" + name + "/versions", serde::dump_json(saved));
    if (done.ok() && serde::boolean_member(saved, "deleted") == true)
      done = remote_.call("DELETE", fmt::format("/subjects/{}/versions/{}", name, *version));
    const Result<Json> reset =
        own_mode.ok() ? remote_.call("PUT", "/mode/" + name + "?force=true", serde::dump_json(*own_mode))
                      : remote_.call("DELETE", "/mode/" + name);
    if (reset.code() != ErrorCode::not_found) TRY(reset);  // the mode is deleted with the last version
    if (done.ok()) return {};
    return Error(done.code(),
                 fmt::format("version {} of {}: {}", *version, printable(*subject), done.error().message));
  }

  // A version may refer to one that comes later in the list, so those that fail are tried again.
  Status restore() {
    TRY_ASSIGN(Json left, saved_schemas());
    if (!left.is_array()) return unexpected_registry_answer();
    const size_t count = left.size();
    if (count == 0)
      return Error(
          ErrorCode::not_found,
          "there is no schema to restore: use an instance that was running when the records were lost");
    while (!left.empty()) {
      Json failed = Json::array();
      Status last;
      for (const Json& saved : left) {
        Status imported = import_version(saved);
        if (imported.ok()) continue;
        failed.push_back(saved);
        last = std::move(imported);
      }
      if (failed.size() == left.size())
        return Error(last.code(), fmt::format("{} of {} could not be restored; {}", left.size(),
                                              counted(count, "version"), last.error().message));
      left = std::move(failed);
    }
    // Another kind of registry has no such route, and records no loss.
    const Result<Json> history = remote_.call("GET", "/v1/history");
    const bool lost = history.ok() && serde::string_member(*history, "loss").has_value();
    return show({{"restored", count}},
                fmt::format("Restored {}.{}\n", counted(count, "version"),
                            lost ? " Run `millrace schema accept-loss` to allow changes." : ""));
  }

  Status accept_loss() {
    TRY_ASSIGN(const Json answer,
               remote_.call("POST", fmt::format("/v1/history/accept?highestId={}", options_.id), "{}"));
    const std::optional<int64_t> highest = serde::integer_member(answer, "highestId");
    if (!highest) return unexpected_registry_answer();
    return show(answer,
                fmt::format("The registry accepts changes. New schemas get ids above {}.\n", *highest));
  }

  const SchemaCommand& options_;
  const Output output_;
  registry::Client& remote_;
  const std::string subject_path_;  // "/NAME", or empty
};

}  // namespace

Status execute(const SchemaCommand& options, const CommandContext& context) {
  TRY_ASSIGN(const auto remote, open_registry(context));
  const Status done = SchemaTool(options, context.output, *remote).run();
  return done.ok() ? done : registry_error(done.error(), context);
}

}  // namespace millrace::cli
