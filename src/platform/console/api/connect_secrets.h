// Keeps the secrets of connectors from the browser: in their settings, in their errors, and in Connect's own topics.
#pragma once

#include "platform/connect/config/secrets.h"
#include "platform/console/api/call.h"
#include "platform/search/record_text.h"

namespace millrace::console {

/// The secrets in the settings of one connector.
class SecretSettings {
 public:
  /// The keys that a plug-in declares as passwords; nullopt if the plug-in is not known.
  using Declared = std::optional<std::set<std::string>>;

  /// A key is secret by its name, or because the plug-in says so. Of an unknown plug-in, all keys are.
  SecretSettings(const Json& settings, Declared keys);
  /// Both fail if the plug-in cannot be asked.
  static Result<Declared> declared(const Call& call, const Json& settings);
  static Result<SecretSettings> of(const Call& call, const Json& settings);

  std::string shown(const std::string& key, const std::string& value) const;
  Json shown(const Json& settings) const;
  std::string cleaned(std::string text) const { return secrets_.remove_from(std::move(text)); }

 private:
  bool is_secret(const std::string& key, const std::string& value) const;

  Declared declared_;
  connect::Secrets secrets_;
};

/// The topics in which Connect keeps its configs, offsets and statuses. They are known by their usual names, and from
/// the worker.
class ConnectTopics {
 public:
  explicit ConnectTopics(const Call& call);
  bool contains(const std::string& topic) const;

 private:
  std::set<std::string> reported_;
};

/// For one search. It must not outlive `call`.
search::Redactor connect_redactor(const Call& call);

}  // namespace millrace::console
