#include "client/admin/cluster/reports.h"

#include <algorithm>
#include <charconv>
#include <cmath>

#include "wire/messages/describe_configs.h"

namespace millrace::client {

Result<std::string> read_report(Session& session, int32_t broker, std::string_view name) {
  wire::DescribeConfigsRequest request;
  request.resources.emplace_back().resource_type = kReportResource;
  request.resources.back().resource_name = name;
  const CallOptions options{.timeout_ms = std::min<int64_t>(session.timeout_ms(), 5'000)};
  const auto response = session.wait<wire::DescribeConfigsResponse>([&](auto done) {
    session.client().call(Target::broker(broker), request, options, nullptr, std::move(done));
  });
  if (!response.ok()) return response.error();
  const ErrorCode code =
      response->results.empty() ? ErrorCode::corrupt : error_from_wire(response->results[0].error_code);
  if (code == ErrorCode::invalid_request)
    return Error(ErrorCode::unsupported_version, "the broker does not report its " + std::string(name));
  if (code != ErrorCode::none) return Error(code, "the broker's " + std::string(name));
  std::string text;
  for (const auto& line : response->results[0].configs) text += line.value.value_or("") + "\n";
  return text;
}

MetricsPage::MetricsPage(std::string_view text) {
  while (!text.empty()) {
    const std::string_view line = text.substr(0, text.find('\n'));
    if (!line.starts_with('#')) parse_line(line);
    text.remove_prefix(std::min(line.size() + 1, text.size()));
  }
}

// name{label="value",label="value"} number
void MetricsPage::parse_line(std::string_view line) {
  const size_t space = line.rfind(' ');
  double number = 0;
  if (space == line.npos ||
      std::from_chars(line.data() + space + 1, line.data() + line.size(), number).ec != std::errc() ||
      !std::isfinite(number))
    return;
  line = line.substr(0, space);
  const std::string name(line.substr(0, line.find('{')));
  LabelValues labels;
  for (size_t at = name.size() + 1; at < line.size(); at += 2) {
    const size_t equals = line.find("=\"", at);
    if (equals == line.npos) return;
    std::string& value = labels[std::string(line.substr(at, equals - at))];
    for (at = equals + 2; at + 1 < line.size() && line[at] != '"'; ++at) {
      const bool escaped = line[at] == '\\';
      if (escaped) ++at;
      value += escaped && line[at] == 'n' ? '\n' : line[at];
    }
  }
  metrics_[name][labels] = number;
}

MetricsPage::Series MetricsPage::series(const std::string& name) const {
  const auto found = metrics_.find(name);
  return found == metrics_.end() ? Series() : found->second;
}

double MetricsPage::sum(const std::string& name) const {
  double total = 0;
  for (const auto& [labels, value] : series(name)) total += value;
  return total;
}

std::map<std::string, double> MetricsPage::sum_by(const std::string& name, const std::string& label) const {
  std::map<std::string, double> sums;
  for (const auto& [labels, value] : series(name)) {
    if (labels.contains(label)) sums[labels.at(label)] += value;
  }
  return sums;
}

MetricsPage MetricsPage::rates_since(const MetricsPage& earlier, double seconds) const {
  MetricsPage rates = *this;
  for (auto& [name, now] : rates.metrics_) {
    Series then = earlier.series(name);
    for (auto& [labels, value] : now)
      value = (value >= then[labels] ? value - then[labels] : value) / seconds;
  }
  return rates;
}

void MetricsPage::add(const MetricsPage& other) {
  for (const auto& [name, more] : other.metrics_) {
    for (const auto& [labels, value] : more) metrics_[name][labels] += value;
  }
}

}  // namespace millrace::client
