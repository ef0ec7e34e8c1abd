// Removes the secrets of a connector from text that leaves the worker: logs, statuses and errors.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

namespace millrace::connect {

/// Whether the name of a key suggests a secret, for keys that have no row of their own.
bool looks_secret(std::string_view key);

/// Stands in the place of a secret.
inline constexpr std::string_view kHidden = "[hidden]";

/// `value` without the passwords that Secrets::add_embedded() finds. Only their places change, so an equal user name
/// stays and does not give the password away.
std::string without_embedded_secrets(std::string_view value);
/// The reverse, for a value that may have been edited around its placeholders. Nothing unless it has one for each
/// password of `original`, with the same text directly before it.
std::optional<std::string> with_embedded_secrets(std::string_view hidden, std::string_view original);
/// Whether `value` is only a reference to a provider: `${file:PATH:KEY}`.
bool is_reference(std::string_view value);

class Secrets {
 public:
  /// Values of fewer than three bytes are ignored: they occur in every sentence. The percent-encoded form is added, too.
  /// A secret with a '/' may be used as a path or a URL, which errors repeat in other forms: these are its normal form,
  /// its request target and its long parts.
  void add(std::string_view secret);
  /// Adds the passwords in a URL, a connection string or a JAAS entry: `user:PASSWORD@` and `password=PASSWORD`.
  void add_embedded(std::string_view value);
  /// Also removes the start of a secret that bounded_text() has cut. A text that would take too long is hidden whole.
  std::string remove_from(std::string text) const;

 private:
  std::set<std::string> secrets_;
};

}  // namespace millrace::connect
