// Reads the settings that the HTTP source and sink share. All errors are wrong_setting().
#pragma once

#include <bitset>

#include "platform/connectors/transport/http_caller.h"

namespace millrace::connectors::web {

class Statuses {
 public:
  /// From "404,500-503,505-".
  static Result<Statuses> of(const service::Options& options, std::string_view key);
  bool has(int status) const { return status >= 0 && status < 600 && set_[static_cast<size_t>(status)]; }

 private:
  std::bitset<600> set_;
};

/// From kCallOptions.
Result<HttpCaller::Config> call_config(const service::Options& options, connect::Context& context);
Status add_headers(const service::Options& options, std::string_view key, std::string_view separator,
                   http::Fields& headers);
/// Its host has no variable, so that no record or response can choose where the credentials go.
Result<std::string> url_setting(const service::Options& options, std::string_view key);
/// Each of `keys` must have a value if and only if `needed`. `reason` is the setting that needs them.
Status set_only_if(bool needed, std::string_view reason, const service::Options& options,
                   std::initializer_list<std::string_view> keys);

}  // namespace millrace::connectors::web
