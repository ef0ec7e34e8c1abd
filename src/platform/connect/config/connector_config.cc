#include "platform/connect/config/connector_config.h"

#include <re2/re2.h>

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "base/strings/utf8.h"
#include "platform/connect/config/catalog.h"
#include "platform/connect/config/client_settings.h"
#include "platform/connect/config/connector_options.h"

namespace millrace::connect {
namespace {

constexpr size_t kProblemsMax = 100;
constexpr size_t kTransformsMax = 100;
/// Connector files often give these to a converter that has no use for them.
constexpr std::string_view kIgnoredConverterKeys =
    "schemas.enable,schema.registry.*,basic.auth.*,converter.type,plugin.version";

Properties keys_behind(const Properties& properties, std::string_view prefix) {
  Properties out;
  for (auto at = properties.lower_bound(prefix); at != properties.end() && at->first.starts_with(prefix);
       ++at)
    out.emplace(at->first.substr(prefix.size()), at->second);
  return out;
}

std::string take_key(Properties& keys, const std::string& key) {
  const auto node = keys.extract(key);
  return node.empty() ? "" : std::string(trim(node.mapped()));
}

class ConnectorReader {
 public:
  ConnectorReader(const WorkerConfig& worker, ConnectorConfig& out) : worker_(worker), out_(out) {}

  void read(const Properties& given) {
    for (const auto& [key, value] : given) resolve(key, value);
    out_.all = service::Settings(keys_);
    out_.name = out_.all.text("name");
    add_all("", service::validate(kConnectorOptions, keys_));
    if (std::ranges::any_of(out_.name, [](unsigned char c) { return c < ' '; }) ||
        out_.name.size() > kNameBytesMax || !is_utf8(as_bytes(out_.name)))
      problem("name",
              fmt::format("a name has at most {} bytes of UTF-8 and no control characters", kNameBytesMax));
    if (const auto name = given.find("name"); name != given.end() && name->second != out_.name)
      problem("name", "a name cannot contain a reference");

    const std::string class_name = out_.all.text("connector.class");  // validate() has reported an empty one
    if (class_name.empty() ||
        !find(worker_.plugins.connectors, "connector.class", trim(class_name), out_.connector))
      return;
    read_own_keys();
    read_converter("key.converter", out_.key_converter);
    read_converter("value.converter", out_.value_converter);
    read_converter("header.converter", out_.header_converter);
    read_transforms();
    read_client();
    if (out_.problems.empty()) check_topic("errors.deadletterqueue.topic.name", out_.dead_letter_topic());
    if (out_.problems.empty()) out_.is_sink() ? check_sink() : check_source();
  }

 private:
  static constexpr size_t kNameBytesMax = 200;
  static constexpr size_t kResolvedBytesMax = 8 << 20;  // of all values together

  void problem(std::string key, std::string message) {
    if (out_.problems.size() < kProblemsMax) out_.problems.push_back({std::move(key), std::move(message)});
  }
  void ignore(std::string key) {
    // A converter also has keys from the worker.
    if (keys_.contains(key) && out_.ignored_keys.size() < kProblemsMax)
      out_.ignored_keys.push_back(std::move(key));
  }
  /// Rules for new topics in a sink, and the tuning of a client without "override". Kafka Connect ignores both.
  bool is_misplaced(std::string_view key) const {
    if (key.starts_with("topic.creation.")) return out_.is_sink();
    return (take_prefix(key, "producer.") || take_prefix(key, "consumer.")) &&
           (key_in_list(kIgnoredClientKeys, key) ||
            key_in_list("max.poll.*,session.timeout.ms,client.id", key));
  }
  void add_all(const std::string& prefix, const std::vector<service::OptionProblem>& problems) {
    for (const service::OptionProblem& p : problems) problem(prefix + p.key, p.message);
  }

  void resolve(const std::string& key, const std::string& value) {
    if (resolved_bytes_ > kResolvedBytesMax) return;
    Result<std::string> resolved = out_.access.resolve(value, out_.secrets);
    if (!resolved.ok()) return problem(key, resolved.error().message);
    resolved_bytes_ += resolved->size();
    if (resolved_bytes_ > kResolvedBytesMax)
      return problem(key, "the settings are too long when their references are replaced");
    if (looks_secret(key)) out_.secrets.add(*resolved);
    out_.secrets.add_embedded(*resolved);
    // The TLS and login code of the clients opens these files itself.
    std::string_view path = *resolved;
    const bool is_tls_file = key.ends_with(".location") && key.contains("ssl.");
    const bool is_token_file = key.ends_with("token.endpoint.url") && take_prefix(path, "file:");
    if (!path.empty() && (is_tls_file || is_token_file)) {
      const Result<std::string> allowed = out_.access.allowed_path(path);
      if (!allowed.ok()) return problem(key, allowed.error().message);
      // The client reads it as ${file:PATH}, where these characters would end the path that was checked.
      if (is_token_file && allowed->find_first_of(":}") != std::string::npos)
        return problem(key, "the path of a token cannot contain ':' or '}'");
      *resolved = (is_token_file ? "file:" : "") + *allowed;
    }
    keys_[key] = std::move(*resolved);
  }

  template <class Plugin>
  bool find(const std::vector<Plugin>& plugins, const std::string& key, std::string_view name,
            Configured<Plugin>& part) {
    const Result<const Plugin*> found = find_plugin(plugins, name);
    if (!found.ok()) problem(key, name.empty() ? "a value is required" : found.error().message);
    part.plugin = found.ok() ? *found : nullptr;
    return found.ok();
  }

  /// Checks `keys` against the plug-in's table. `others` are further names for the hint.
  service::Settings checked(const PluginInfo& info, const std::string& prefix, Properties keys,
                            std::string_view ignored, std::vector<std::string_view> others = {}) {
    add_all(prefix, service::validate(info.options, keys));
    for (const service::Option& option : info.options) others.push_back(option.name);
    for (const auto& [key, value] : keys) {
      const service::Option* row = row_of(info.options, key);
      if (row != nullptr && row->secret) {
        out_.secrets.add(value);
        out_.secret_keys.insert(prefix + key);
      }
      if (row != nullptr) continue;
      if (key_in_list(info.ignored, key) || key_in_list(ignored, key) ||
          (prefix.empty() && is_misplaced(key))) {
        ignore(prefix + key);
      } else if (out_.problems.size() < kProblemsMax) {
        problem(prefix + key, fmt::format("{} has no such setting{}", simple_name(info.class_name),
                                          nearest_hint(key, others)));
      }
    }
    return service::Settings(std::move(keys));
  }

  void read_own_keys() {
    const PluginInfo& info = out_.connector.plugin->info;
    add_all("", service::validate(out_.kind_table(), keys_));
    Properties own = keys_;
    std::erase_if(own, [&](const auto& entry) {
      return row_of(info.options, entry.first) == nullptr &&
             (row_of(kConnectorOptions, entry.first) != nullptr ||
              row_of(out_.kind_table(), entry.first) != nullptr);
    });
    std::vector<std::string_view> shared;
    for (const service::OptionTable table : {service::OptionTable(kConnectorOptions), out_.kind_table()}) {
      for (const service::Option& option : table) shared.push_back(option.name);
    }
    out_.connector.settings = checked(info, "", std::move(own), kIgnoredConnectorKeys, std::move(shared));
  }

  void read_converter(const std::string& key, Configured<ConverterPlugin>& part) {
    const std::string own_name(trim(out_.all.text(key)));
    const std::string name = own_name.empty() ? worker_.converters.at(key) : own_name;
    part.prefix = key + ".";
    Properties keys = keys_behind(own_name.empty() ? worker_.converters : keys_, part.prefix);
    // Kafka's worker ignores such keys. Applying them would change the records of a connector that is taken over.
    for (const auto& [setting, value] : keys_behind(own_name.empty() ? keys_ : Properties(), part.prefix)) {
      if (const auto inherited = keys.find(setting); inherited == keys.end() || inherited->second != value)
        problem(part.prefix + setting,
                fmt::format("has no effect unless the connector also sets {}; add that, or remove this key",
                            key));
    }
    if ((name.empty() && key == "header.converter") || !find(worker_.plugins.converters, key, name, part))
      return;
    if (!worker_.registry_url.empty()) keys.emplace("schema.registry.url", worker_.registry_url);
    for (const auto& [setting, value] : keys) out_.secrets.add_embedded(value);
    part.settings = checked(part.plugin->info, part.prefix, std::move(keys), kIgnoredConverterKeys);
  }

  /// The keys of each name in the list `key`, in its order. A name may contain dots.
  std::vector<std::pair<std::string, Properties>> named_parts(const std::string& key) {
    const std::string list = out_.all.text(key);
    std::vector<std::pair<std::string, Properties>> parts;
    for (const std::string_view name : split_list(list)) {
      if (parts.size() == kTransformsMax ||
          std::ranges::any_of(parts, [&](const auto& part) { return part.first == name; })) {
        problem(key, fmt::format("use at most {} names, each once", kTransformsMax));
        return {};
      }
      parts.emplace_back(name, Properties());
    }
    for (const auto& [rest, value] : keys_behind(keys_, key + ".")) {
      std::pair<std::string, Properties>* owner = nullptr;
      for (auto& part : parts) {
        if (rest.starts_with(part.first + ".") &&
            (owner == nullptr || part.first.size() > owner->first.size()))
          owner = &part;
      }
      if (owner != nullptr) owner->second.emplace(rest.substr(owner->first.size() + 1), value);
      if (owner == nullptr) problem(key + "." + rest, fmt::format("its name is not in the list '{}'", key));
    }
    return parts;
  }

  template <class Plugin>
  void read_part(const std::vector<Plugin>& plugins, std::string prefix, Properties keys,
                 Configured<Plugin>& part) {
    part.prefix = std::move(prefix);
    if (find(plugins, part.prefix + "type", take_key(keys, "type"), part))
      part.settings = checked(part.plugin->info, part.prefix, std::move(keys), "plugin.version");
  }

  void read_transforms() {
    std::map<std::string, Configured<PredicatePlugin>> predicates;
    for (auto& [name, keys] : named_parts("predicates"))
      read_part(worker_.plugins.predicates, "predicates." + name + ".", std::move(keys), predicates[name]);
    for (auto& [name, keys] : named_parts("transforms")) {
      const std::string prefix = "transforms." + name + ".";
      TransformStep& step = out_.transforms.emplace_back();
      const std::string predicate = take_key(keys, "predicate");
      const std::string negate = lower_case(take_key(keys, "negate"));
      step.negate = negate == "true";
      if (predicates.contains(predicate)) {
        step.predicate = predicates[predicate];
      } else if (!predicate.empty() || step.negate) {
        problem(prefix + "predicate", "use a name from the list 'predicates'");
      }
      if (!negate.empty() && negate != "true" && negate != "false")
        problem(prefix + "negate", "use true or false");
      read_part(worker_.plugins.transforms, prefix, std::move(keys), step.transform);
    }
  }

  void read_client() {
    const std::string prefix = out_.is_sink() ? "consumer.override." : "producer.override.";
    Properties keys = keys_behind(keys_, prefix);
    const Properties& inherited = out_.is_sink() ? worker_.consumer : worker_.producer;
    add_all(prefix, check_client_keys(keys));
    for (const auto& [key, value] : keys) {
      const bool is_login = key_in_list("security.protocol,sasl.jaas.config,sasl.mechanism", key);
      if (worker_.override_policy == "None" || (worker_.override_policy == "Principal" && !is_login)) {
        problem(prefix + key, "the worker's connector.client.config.override.policy does not allow it");
      } else if (key == "bootstrap.servers" && !(inherited.contains(key) && inherited.at(key) == value)) {
        problem(prefix + key,
                "a connector uses the brokers of its worker");  // it would get the worker's login
      }
    }
    const bool own_login =
        std::ranges::any_of(keys, [](const auto& e) { return e.first.starts_with("sasl."); });
    for (const auto& [key, value] : inherited) {
      if (!own_login || !key.starts_with("sasl.") || key == "sasl.mechanism") keys.emplace(key, value);
    }
    out_.client = service::Settings(std::move(keys), worker_.brokers.check_cluster);
    if (const auto brokers = out_.client.brokers(""); !brokers.ok())
      problem(prefix + "*", brokers.error().message);
  }

  void check_topic(const std::string& key, std::string_view name) {
    if (!name.empty() && !is_topic_name(name))
      problem(key, fmt::format("'{}' is not a valid topic name; use letters, digits, '.', '_' and '-'",
                               bounded_text(name)));
  }

  void check_sink() {
    const service::Options options = out_.kind_options();
    const std::string topics = options.text("topics");
    const std::string regex(trim(options.text("topics.regex")));
    if (split_list(topics).empty() == regex.empty())
      return problem("topics", "set either topics or topics.regex");
    const RE2 pattern(regex, RE2::Quiet);
    if (!pattern.ok()) return problem("topics.regex", pattern.error());
    const std::string dead_letters = out_.dead_letter_topic();
    for (const std::string_view topic : split_list(topics)) check_topic("topics", topic);
    if (std::ranges::count(split_list(topics), dead_letters) > 0 ||
        (!dead_letters.starts_with(kDeadLetterPrefix) && RE2::FullMatch(dead_letters, pattern)))
      problem("errors.deadletterqueue.topic.name", "the connector would read its own dead letter topic");
    if (!worker_.standalone() && out_.consumer_group() == worker_.group)
      problem("name",
              fmt::format("the connector's consumer group would be {}, that of the workers", worker_.group));
  }

  void check_source() {
    Result<TopicRules> rules = TopicRules::read(keys_behind(keys_, "topic.creation."));
    if (!rules.ok()) return out_.add_problem("", rules.error());
    out_.topic_rules = std::move(*rules);
    // A placeholder or a transform can still make the name valid.
    for (const service::Option& option : out_.connector.plugin->info.options) {
      if (!option.topic || !out_.transforms.empty()) continue;
      for (const std::string_view key : {option.name, option.older_name}) {
        const std::string name = out_.all.text(key);
        if (!name.contains("${")) check_topic(std::string(key), trim(name));
      }
    }
    const service::Options options = out_.kind_options();
    const std::string own_offsets = options.text("offsets.storage.topic");
    check_topic("offsets.storage.topic", own_offsets);
    if (own_offsets == worker_.config_topic.name || own_offsets == worker_.status_topic.name)
      problem("offsets.storage.topic", "the workers use this topic for something else");
    if (options.text("exactly.once.support") != "required") return;
    const auto& supported = out_.connector.plugin->supports_exactly_once;
    if (!worker_.exactly_once) {
      problem("exactly.once.support", "the worker's exactly.once.source.support is not enabled");
    } else if (!supported || !supported(out_.connector.options())) {
      problem("exactly.once.support", "with these settings the connector cannot write exactly once");
    }
  }

  const WorkerConfig& worker_;
  ConnectorConfig& out_;
  Properties keys_;  // resolved
  size_t resolved_bytes_ = 0;
};

}  // namespace

ConnectorConfig ConnectorConfig::read(const WorkerConfig& worker, const Properties& properties,
                                      bool trusted) {
  ConnectorConfig out;
  out.access = trusted ? worker.access.unlimited() : worker.access;
  ConnectorReader(worker, out).read(properties);
  for (service::OptionProblem& problem : out.problems)
    problem.message = out.secrets.remove_from(problem.message);
  return out;
}

void ConnectorConfig::add_problem(const std::string& prefix, const Error& error) {
  const size_t colon = error.message.find(": ");
  const std::string_view word = std::string_view(error.message).substr(0, colon);
  const service::OptionTable own =
      prefix.empty() && connector.plugin != nullptr ? connector.plugin->info.options : service::OptionTable();
  const bool names_key = colon != std::string::npos && !word.contains(' ') &&
                         (error.code == ErrorCode::invalid_config || row_of(own, word) != nullptr);
  std::string key = prefix.empty() ? "connector.class" : prefix.substr(0, prefix.size() - 1);
  // Any other error of a connector comes from the test of its connection.
  if (const auto row = std::ranges::find_if(own, &service::Option::address); row != own.end())
    key = row->name;
  problems.push_back({names_key ? prefix + std::string(word) : key,
                      secrets.remove_from(error.message.substr(names_key ? colon + 2 : 0))});
}

void ConnectorConfig::check_beside(const WorkerConfig& worker, const Properties& other) {
  if (!problems.empty() || !connector.plugin->exclusive_use) return;
  const ConnectorConfig theirs = read(worker, other, false);
  if (theirs.name == name || theirs.connector.plugin != connector.plugin || !theirs.problems.empty()) return;
  const auto [key, used] = connector.plugin->exclusive_use(connector.options());
  if (!used.empty() && used == connector.plugin->exclusive_use(theirs.connector.options()).second)
    add_problem("", wrong_setting(
                        key, fmt::format("connector {} has the same value, and each connector needs its own",
                                         theirs.name)));
}

Status ConnectorConfig::status() const {
  std::string message;
  for (const service::OptionProblem& problem : problems)
    message +=
        fmt::format("{}{}: {}", message.empty() ? "" : "\n", bounded_text(problem.key), problem.message);
  return problems.empty() ? Status() : Error(ErrorCode::invalid_config, std::move(message));
}

service::Options ConnectorConfig::common_options() const {
  return service::Options::read(kConnectorOptions, all).value();
}

service::OptionTable ConnectorConfig::kind_table() const {
  return is_sink() ? service::OptionTable(kSinkOptions) : kSourceOptions;
}

service::Options ConnectorConfig::kind_options() const {
  return service::Options::read(kind_table(), all).value();
}

service::Options ConnectorConfig::client_options() const {
  return service::Options::read(kClientOptions, client).value();
}

int32_t ConnectorConfig::task_count() const {
  const auto wanted = static_cast<int32_t>(common_options().number("tasks.max"));
  const auto& limit = connector.plugin->tasks_max;
  return limit ? std::clamp(limit(connector.options()), 1, wanted) : wanted;
}

bool ConnectorConfig::is_transactional(const WorkerConfig& worker) const {
  if (is_sink() || worker.standalone()) return false;
  if (worker.exactly_once) return true;
  if (kind_options().is_set("source.fencing")) return kind_options().flag("source.fencing");
  return connector.plugin->needs_fencing && connector.plugin->needs_fencing(connector.options());
}

std::string ConnectorConfig::consumer_group() const {
  const std::string given = client.text("group.id");
  return given.empty() ? "connect-" + name : given;
}

std::string ConnectorConfig::dead_letter_topic() const {
  const std::string given(trim(all.text("errors.deadletterqueue.topic.name")));
  if (!given.empty()) return given;
  std::string topic = std::string(kDeadLetterPrefix) + name;
  std::ranges::replace_if(topic, [](unsigned char c) { return std::isalnum(c) == 0 && c != '_'; }, '-');
  return topic;
}

}  // namespace millrace::connect
