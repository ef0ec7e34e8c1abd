// Selects clients by their properties: the key `match` of a client metrics subscription (KIP-714).
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace re2 {
class RE2;
}

namespace millrace::security {

struct ClientProperties {
  std::string instance_id;
  std::string id;
  std::string software_name;
  std::string software_version;
  std::string source_address;
  std::string source_port;
};

class ClientMatch {
 public:
  /// `text` is a list such as "client_id=orders-.*,client_software_name=librdkafka". The patterns have the
  /// syntax of RE2. Errors: invalid_config.
  static Result<ClientMatch> parse(std::string_view text);
  /// Whether each pattern matches the whole of its property. An empty list matches every client.
  bool matches(const ClientProperties& client) const;

 private:
  struct Selector {
    std::string ClientProperties::* property;
    std::shared_ptr<const re2::RE2> pattern;
  };
  std::vector<Selector> selectors_;
};

}  // namespace millrace::security
