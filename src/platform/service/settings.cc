#include "platform/service/settings.h"

#include <fmt/core.h>

#include "base/strings/text.h"
#include "io/local_file.h"
#include "platform/service/options.h"

namespace millrace::service {

std::optional<std::string> Settings::find(std::string_view key) const {
  const auto found = values_.find(key);
  if (found == values_.end()) return std::nullopt;
  read_.insert(found->first);
  return found->second;
}

std::string Settings::text(std::string_view key, std::string_view otherwise) const {
  return find(key).value_or(std::string(otherwise));
}

Settings::Values Settings::with_prefix(std::string_view prefix) const {
  Values found;
  for (const auto& [key, value] : values_) {
    if (!key.starts_with(prefix)) continue;
    read_.insert(key);
    found.emplace(key.substr(prefix.size()), value);
  }
  return found;
}

Result<client::ClientProperties> Settings::brokers(std::string_view prefix) const {
  return read_brokers(prefix, {});
}

Result<client::ClientProperties> Settings::brokers_for_callers(std::string_view prefix) const {
  return read_brokers(prefix, {{"sasl.mechanisms", "SCRAM-SHA-512"},
                               {"sasl.username", "-"},
                               {"sasl.password", "-"},
                               {"sasl.oauthbearer.token", "-"}});
}

Result<client::ClientProperties> Settings::read_brokers(std::string_view prefix, Values sasl_defaults) const {
  const std::string stem(prefix);
  Values keys;
  for (const char* subject : {"security.protocol", "client.id", "ssl.", "sasl."}) {
    for (const auto& [rest, value] : with_prefix(stem + subject)) keys[subject + rest] = value;
  }
  const std::string servers = text(stem + "bootstrap.servers", text("bootstrap.servers", "localhost:9092"));
  std::string& addresses = keys["bootstrap.servers"];
  for (std::string_view address : split_list(servers)) {
    if (const size_t end = address.find("://"); end != address.npos) {
      // Never speak plain text to an address that asks for more.
      const std::string_view scheme = address.substr(0, end);
      if (scheme == "SSL" || scheme.starts_with("SASL_")) keys.emplace("security.protocol", scheme);
      address.remove_prefix(end + 3);
    }
    addresses.append(addresses.empty() ? "" : ",").append(address);
  }
  if (keys.contains("security.protocol")) keys.merge(sasl_defaults);
  Result<client::ClientProperties> parsed = client::client_properties_of(
      std::move(keys), {io::read_local_file, [](const std::string&) { return std::nullopt; }});
  if (!parsed.ok())
    return Error(ErrorCode::invalid_config, fmt::format("{}*: {}", prefix, parsed.error().message));
  parsed->check_cluster = check_cluster_;
  return parsed;
}

Result<http::ClientConfig> Settings::http_client(std::string_view prefix) const {
  const auto value_of = [&](std::string_view key) { return find(std::string(prefix).append(key)); };
  http::ClientConfig out;
  TRY_ASSIGN(out.tls, security::tls_config_of(value_of));
  if (const auto info = value_of("basic.auth.user.info"); info && !info->empty()) {
    std::string_view password = *info;
    const std::string user(take_until(password, ':'));
    out.credentials = {http::Credentials::Kind::basic, user, std::string(password)};
  }
  return out;
}

Result<http::ServerConfig> Settings::http_server() const {
  constexpr Option kConsent[] = {
      {.name = "allow.unauthenticated", .type = OptionType::flag, .default_value = "false"}};
  TRY_ASSIGN(const Options consent, Options::read(kConsent, *this));
  const bool allowed = consent.flag("allow.unauthenticated");
  return http::server_config_of([this](std::string_view key) { return find(key); }, "http://127.0.0.1:0",
                                allowed);
}

std::vector<std::string> Settings::unread() const {
  std::vector<std::string> keys;
  for (const auto& [key, value] : values_) {
    if (!read_.contains(key)) keys.push_back(key);
  }
  return keys;
}

}  // namespace millrace::service
