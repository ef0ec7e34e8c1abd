// The tables to which the settings send a record.
#pragma once

#include "platform/connectors/iceberg/change.h"

namespace millrace::connectors::iceberg {

class Router {
 public:
  /// `settings` must outlive the router.
  explicit Router(const Settings& settings) : settings_(settings) {}

  /// The names have not been checked. They are valid until the next call.
  std::span<const std::string_view> tables_of(const connect::Record& record, const Change& change);

 private:
  struct Route {
    const RE2* pattern;
    std::string table;
  };

  const Settings& settings_;
  std::optional<std::string>
      subject_;  // of the routes: a topic, or the value of a route field that names the table
  std::vector<Route> routes_;
  std::vector<std::string_view> chosen_;
};

}  // namespace millrace::connectors::iceberg
