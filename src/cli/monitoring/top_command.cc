// `millrace top`: rates from two successive readings of every broker's metrics.
#include <unistd.h>

#include <algorithm>
#include <cmath>

#include "cli/monitoring/monitoring_commands.h"
#include "cli/output/json.h"
#include "client/admin/cluster/cluster_state.h"
#include "client/admin/cluster/reports.h"
#include "client/admin/security/connections.h"

namespace millrace::cli {
namespace {

using client::MetricsPage;

struct BrokerReading {
  std::optional<MetricsPage> page;  // nullopt: the broker did not answer
  int64_t mono_ms = 0;
};
using BrokerReadings = std::map<int32_t, BrokerReading>;

/// Fails only if no broker answers.
Result<BrokerReadings> read_all_metrics(Session& session) {
  TRY(session.metadata(std::vector<std::string>{}));
  TRY_ASSIGN(const auto brokers, read_brokers(session));
  BrokerReadings out;
  Error failure(ErrorCode::broker_not_available);
  bool any = false;
  for (const auto& [id, broker] : brokers) {
    BrokerReading& reading = out[id];
    if (!broker.alive) continue;
    const Result<std::string> text = client::read_report(session, id, kMetricsReport);
    reading.mono_ms = session.mono_ms();
    if (text.ok()) {
      reading.page.emplace(*text);
      any = true;
    } else {
      failure = text.error();
    }
  }
  if (!any || failure.code == ErrorCode::cancelled) return failure;
  return out;
}

Cell whole_number(double value) {
  return int64_t{std::llround(value)};
}

/// The names with the largest values, in descending order.
std::vector<std::string> largest_of(const std::map<std::string, double>& values, size_t count) {
  std::multimap<double, std::string> ranked;
  for (const auto& [name, value] : values) ranked.emplace(-value, name);
  std::vector<std::string> names;
  for (auto at = ranked.begin(); at != ranked.end() && names.size() < count; ++at)
    names.push_back(at->second);
  return names;
}

/// Also sums up the pages of all brokers in `all_now` and their rates in `all_rates`.
Table top_brokers(const BrokerReadings& before, const BrokerReadings& after, MetricsPage& all_now,
                  MetricsPage& all_rates) {
  Table table({{"broker", "BROKER"},
               {"state", "STATE"},
               {"cpu_percent", "CPU %"},
               {"memory_mib", "MiB"},
               {"connections", "CONNS"},
               {"leaders", "LEADERS"},
               {"under_replicated", "UNDER-REPL"},
               {"requests_per_s", "REQ/s"},
               {"in_kib_per_s", "IN KiB/s"},
               {"out_kib_per_s", "OUT KiB/s"}});
  for (const auto& [id, reading] : after) {
    std::vector<Cell> row{int64_t{id}, std::string(reading.page ? "up" : "down")};
    if (reading.page && before.contains(id) && before.at(id).page) {
      const MetricsPage& now = *reading.page;
      const MetricsPage rates = now.rates_since(
          *before.at(id).page, static_cast<double>(reading.mono_ms - before.at(id).mono_ms) / 1000);
      if (now.sum("millrace_active_controller") > 0) row[1] = std::string("controller");
      for (const double value :
           {rates.sum("process_cpu_seconds_total") * 100,
            now.sum("process_resident_memory_bytes") / (1 << 20), now.sum("millrace_connections"),
            now.sum("millrace_leader_partitions"), now.sum("millrace_under_replicated_partitions"),
            rates.sum("millrace_requests_total"), rates.sum("millrace_produced_bytes_total") / 1024,
            rates.sum("millrace_fetched_bytes_total") / 1024}) {
        row.push_back(whole_number(value));
      }
      all_now.add(now);
      all_rates.add(rates);
    }
    row.resize(table.columns().size());
    table.add(std::move(row));
  }
  return table;
}

Table top_topics(const MetricsPage& now, const MetricsPage& rates, size_t rows) {
  Table table({{"topic", "TOPIC"},
               {"records_per_s", "RECORDS/s"},
               {"in_kib_per_s", "IN KiB/s"},
               {"out_kib_per_s", "OUT KiB/s"},
               {"stored_mib", "STORED MiB"}});
  auto records = rates.sum_by("millrace_topic_produced_records_total", "topic");
  auto in = rates.sum_by("millrace_topic_produced_bytes_total", "topic");
  auto out = rates.sum_by("millrace_topic_fetched_bytes_total", "topic");
  auto stored = now.sum_by("millrace_log_bytes", "topic");
  auto traffic = in;
  for (auto& [topic, bytes] : traffic) bytes += out[topic];
  for (const std::string& topic : largest_of(traffic, rows)) {
    table.add({topic, whole_number(records[topic]), whole_number(in[topic] / 1024),
               whole_number(out[topic] / 1024), whole_number(stored[topic] / (1 << 20))});
  }
  return table;
}

Table top_producers(const std::vector<client::ClientConnections::Entry>& producers) {
  Table table({{"topic", "TOPIC"},
               {"principal", "PRODUCER"},
               {"client_id", "CLIENT ID"},
               {"connections", "CONNS"},
               {"records_per_s", "RECORDS/s"},
               {"in_kib_per_s", "IN KiB/s"}});
  for (const auto& p : producers) {
    table.add({p.topics[0].name, p.principal, p.client_id, int64_t{p.connections},
               whole_number(p.topics[0].produced_record_rate), whole_number(p.produced_byte_rate / 1024)});
  }
  return table;
}

Table top_requests(const MetricsPage& rates, size_t rows) {
  Table table({{"api", "API"},
               {"requests_per_s", "REQ/s"},
               {"mean_us", "MEAN us"},
               {"p99_below_us", "99% BELOW us"}});
  auto counts = rates.sum_by("millrace_request_seconds_count", "api");
  auto seconds = rates.sum_by("millrace_request_seconds_sum", "api");
  std::map<std::string, std::set<double>> bounds;  // of the buckets that hold at least 99 %
  for (const auto& [labels, rate] : rates.series("millrace_request_seconds_bucket")) {
    MetricsPage::LabelValues of = labels;
    if (of["le"] != "+Inf" && rate >= 0.99 * counts[of["api"]])
      bounds[of["api"]].insert(std::strtod(of["le"].c_str(), nullptr));
  }
  for (const std::string& api : largest_of(counts, rows)) {
    if (counts[api] <= 0) break;
    table.add({api, whole_number(counts[api]), whole_number(seconds[api] / counts[api] * 1e6),
               bounds[api].empty() ? Cell() : whole_number(*bounds[api].begin() * 1e6)});
  }
  return table;
}

Table top_groups(const MetricsPage& now, size_t rows) {
  Table table({{"group", "GROUP"}, {"state", "STATE"}, {"lag", "LAG"}});
  std::map<std::string, std::string> states;
  for (const auto& [labels, one] : now.series("millrace_group_state")) {
    MetricsPage::LabelValues of = labels;
    states[of["group"]] = of["state"];
  }
  auto lags = now.sum_by("millrace_group_lag_records", "group");
  for (const std::string& group : largest_of(lags, rows))
    table.add({group, states[group], whole_number(lags[group])});
  return table;
}

std::string top_screen(const BrokerReadings& before, const BrokerReadings& after, const Table& producers,
                       size_t rows, int64_t wall_ms, Output output) {
  std::string text = utc_time(wall_ms) + "\n";
  Json json = Json::object();
  json["time_ms"] = wall_ms;
  const auto show = [&](const char* name, const Table& table) {
    json[name] = json_of(table);
    if (table.size() > 0) text += "\n" + table.text();
  };
  MetricsPage now;
  MetricsPage rates;
  show("brokers", top_brokers(before, after, now, rates));
  show("topics", top_topics(now, rates, rows));
  show("producers", producers);
  show("groups", top_groups(now, rows));
  show("requests", top_requests(rates, rows));
  return output == Output::json ? render_json_line(json) : text;
}

Status show_top(const Top& options, const CommandContext& context) {
  const bool live = options.count == 0 && ::isatty(STDOUT_FILENO) == 1;
  const std::string clear = live && context.output == Output::text ? "\x1b[H\x1b[J" : "";
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(BrokerReadings before, read_all_metrics(*session));
  for (int64_t shown = 0; live || shown < std::max(options.count, 1); ++shown) {
    TRY(session->pause(static_cast<int64_t>(options.interval_s * 1000)));
    TRY_ASSIGN(BrokerReadings after, read_all_metrics(*session));
    const auto producers = client::describe_producing_clients(*session, "", options.rows);
    if (producers.code() == ErrorCode::cancelled) return producers.error();
    const Table table =
        top_producers(producers.ok() ? producers->entries : client::ClientConnections().entries);
    TRY(print(clear + top_screen(before, after, table, static_cast<size_t>(options.rows), session->wall_ms(),
                                 context.output)));
    before = std::move(after);
  }
  return {};
}

}  // namespace

Status execute(const Top& options, const CommandContext& context) {
  const Status shown = show_top(options, context);
  return shown.code() == ErrorCode::cancelled ? Status() : shown;
}

}  // namespace millrace::cli
