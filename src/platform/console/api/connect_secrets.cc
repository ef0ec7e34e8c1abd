#include "platform/console/api/connect_secrets.h"

#include "base/strings/text.h"
#include "platform/sql/syntax/printer.h"

namespace millrace::console {
namespace {

constexpr size_t kAskedPluginsMax = 100;

std::string class_of(const Json& settings) {
  return serde::text_member(settings, "connector.class");
}

class ConnectRedactor {
 public:
  explicit ConnectRedactor(const Call& call)
      : call_(call), is_own_topic_(ConnectTopics(call).contains(call.name())) {}

  std::optional<std::string> operator()(const client::FetchedRecord& record, serde::RecordPart part) {
    const std::string_view key = as_text(record.key.value_or(ByteView()));
    const std::string_view text = part == serde::RecordPart::key ? key : as_text(*record.value);
    std::string shown(text);
    if (part == serde::RecordPart::value && key == "session-key") {
      shown = connect::kHidden;  // with it, anybody could pose as a worker (KIP-507)
    } else if (part == serde::RecordPart::value &&
               (key.starts_with("connector-") || key.starts_with("task-"))) {
      shown = without_secret_settings(text);
    } else if (is_own_topic_) {
      shown = connect::without_embedded_secrets(text);
    }
    return shown == text ? std::nullopt : std::optional(std::move(shown));
  }

 private:
  std::string without_secret_settings(std::string_view text) {
    Result<Json> value = serde::parse_json(text);
    if (!value.ok()) return std::string(is_own_topic_ ? connect::kHidden : text);
    const Json& settings = member(*value, "properties");
    if (!settings.is_object() ||
        !(is_own_topic_ || settings.contains("connector.class") || settings.contains("task.class")))
      return std::string(text);
    const std::string plugin = class_of(settings);
    if (!declared_.contains(plugin) && declared_.size() < kAskedPluginsMax && worker_answers_) {
      const Result<SecretSettings::Declared> found = SecretSettings::declared(call_, settings);
      worker_answers_ = found.ok();
      if (found.ok()) declared_[plugin] = *found;
    }
    const Json shown = SecretSettings(settings, declared_.contains(plugin) ? declared_[plugin] : std::nullopt)
                           .shown(settings);
    if (shown == settings) return std::string(text);
    (*value)["properties"] = shown;
    return serde::dump_json(*value);
  }

  const Call& call_;
  const bool is_own_topic_;
  bool worker_answers_ = true;
  std::map<std::string, SecretSettings::Declared> declared_;
};

}  // namespace

SecretSettings::SecretSettings(const Json& settings, Declared keys) : declared_(std::move(keys)) {
  for (const auto& setting : settings.items()) {
    const std::string value = serde::text_member(settings, setting.key());
    if (is_secret(setting.key(), value)) secrets_.add(value);
    secrets_.add_embedded(value);
  }
}

Result<SecretSettings::Declared> SecretSettings::declared(const Call& call, const Json& settings) {
  const auto plugin = path_segment(class_of(settings));
  const Result<Json> keys =
      plugin.ok() ? call.console.connect.get(call.credentials(), "/connector-plugins/" + *plugin + "/config")
                  : ErrorCode::not_found;
  if (keys.code() == ErrorCode::not_found) return Declared();
  TRY(keys);
  std::set<std::string> names;
  for (const Json& key : *keys) {
    if (member(key, "type") != "PASSWORD") continue;
    for (const char* name : {"name", "older_name"}) names.insert(serde::text_member(key, name));
  }
  return Declared(std::move(names));
}

Result<SecretSettings> SecretSettings::of(const Call& call, const Json& settings) {
  TRY_ASSIGN(Declared keys, declared(call, settings));
  return SecretSettings(settings, std::move(keys));
}

std::string SecretSettings::shown(const std::string& key, const std::string& value) const {
  const bool doubtful = !declared_ && key != "name" && key != "connector.class";
  return doubtful || is_secret(key, value) ? std::string(connect::kHidden)
                                           : connect::without_embedded_secrets(value);
}

Json SecretSettings::shown(const Json& settings) const {
  Json out = Json::object();
  for (const auto& setting : settings.items())
    out[setting.key()] = shown(setting.key(), serde::text_member(settings, setting.key()));
  return out;
}

bool SecretSettings::is_secret(const std::string& key, const std::string& value) const {
  const bool reference = value.starts_with("${") && value.find('}') == value.size() - 1;
  const auto covers = [&key](std::string_view name) {
    return name == key || (name.ends_with('*') && key.starts_with(name.substr(0, name.size() - 1)));
  };
  return !value.empty() && !reference &&
         (connect::looks_secret(key) || sql::mentions_secret(key) ||
          (declared_ && std::ranges::any_of(*declared_, covers)));
}

ConnectTopics::ConnectTopics(const Call& call)
    : reported_(call.visitor->connect_topics([&call]() -> Result<std::set<std::string>> {
        TRY_ASSIGN(const Json topics, call.console.connect.get(call.credentials(), "/admin/topics"));
        std::set<std::string> names;
        for (const Json& name : topics) {
          if (name.is_string()) names.insert(name.get<std::string>());
        }
        return names;
      })) {}

bool ConnectTopics::contains(const std::string& topic) const {
  std::string name = lower_case(topic);
  std::ranges::replace(name, '_', '-');
  return reported_.contains(topic) ||
         std::ranges::any_of(std::array{"connect-configs", "connect-config", "connect-offsets",
                                        "connect-status", "connect-statuses"},
                             [&](std::string_view usual) { return name.ends_with(usual); });
}

search::Redactor connect_redactor(const Call& call) {
  return ConnectRedactor(call);
}

}  // namespace millrace::console
