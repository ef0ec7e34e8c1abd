// Reads a broker's metrics and latest log lines over the Kafka protocol (base/monitoring/broker_report.h).
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/monitoring/broker_report.h"
#include "client/session.h"

namespace millrace::client {

/// Waits at most five seconds. Errors: cluster_authorization_failed, unsupported_version (the broker has no
/// reports, like Apache Kafka), and those of Client::call().
Result<std::string> read_report(Session& session, int32_t broker, std::string_view name);

/// The samples of a page in Prometheus text format, as a broker writes it.
class MetricsPage {
 public:
  using LabelValues = std::map<std::string, std::string>;
  using Series = std::map<LabelValues, double>;

  /// Skips lines that it cannot parse.
  explicit MetricsPage(std::string_view text = {});

  /// Empty if there is no such metric.
  Series series(const std::string& name) const;
  double sum(const std::string& name) const;
  /// The sums of a metric for each value of one label.
  std::map<std::string, double> sum_by(const std::string& name, const std::string& label) const;
  /// The growth of each series per second since `earlier`. A series that is new or has fallen started at 0.
  MetricsPage rates_since(const MetricsPage& earlier, double seconds) const;
  /// Adds the values of `other` to those with the same name and labels.
  void add(const MetricsPage& other);

 private:
  void parse_line(std::string_view line);

  std::map<std::string, Series> metrics_;
};

}  // namespace millrace::client
