// The options of the commands for load and measurement.
#include "cli/command_table.h"
#include "cli/perf/perf_commands.h"

namespace millrace::cli {
namespace {

void add_batch_options(CLI::App* c, perf::PerfLoad& o) {
  c->add_option("--records", o.produce.shape.records, "Records in a batch")
      ->check(CLI::Range(1, 1 << 20))
      ->capture_default_str();
  c->add_option("--batch-bytes", o.produce.batch_bytes,
                "Fill each batch up to this many bytes, instead of --records")
      ->transform(size_in_bytes())
      ->check(CLI::Range(1, 64 << 20));
  c->add_option("--value-size", o.produce.shape.value_bytes, "Bytes of a value")
      ->transform(size_in_bytes())
      ->check(CLI::Range(0, 64 << 20))
      ->capture_default_str();
  c->add_option("--key-size", o.produce.shape.key_bytes, "Bytes of a key; 0: no keys")
      ->transform(size_in_bytes())
      ->check(CLI::Range(0, 1 << 20))
      ->capture_default_str();
  c->add_option("--random-percent", o.produce.shape.random_percent, "Share of a value that does not compress")
      ->check(CLI::Range(0, 100))
      ->capture_default_str();
  c->add_option("--compression", o.produce.compression, "none, gzip, snappy, lz4 or zstd")
      ->capture_default_str();
}

void add_call_options(CLI::App* c, perf::PerfLoad& o) {
  c->add_option("-k,--connections", o.connections, "Connections that produce, or commit")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  c->add_option("-d,--in-flight", o.in_flight, "Requests in flight per connection")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--rate", o.run.rate,
                "Requests per second, on a fixed schedule; 0: send when a response arrives")
      ->check(CLI::Range(0.0, 1e8))
      ->capture_default_str();
  if (o.produces()) {
    c->add_option("--acks", o.produce.acks, "0, 1 or all")->capture_default_str();
    c->add_option("--partitions-per-request", o.produce.partitions_per_request, "Batches in a request")
        ->check(CLI::Range(1, 100'000))
        ->capture_default_str();
    c->add_flag("--idempotent", o.produce.idempotent, "Send producer ids and sequence numbers");
  } else {
    c->add_option("--group", o.group, "Prefix of the group names; each connection has its own group")
        ->capture_default_str();
  }
}

void add_transaction_load_options(CLI::App* c, perf::PerfLoad& o) {
  c->add_option("-k,--producers", o.connections, "Producers; each runs one transaction at a time")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--transactional-id", o.transaction.id, "Prefix of the producers' transactional ids")
      ->capture_default_str();
  c->add_option("--partitions-per-transaction", o.transaction.partitions,
                "Partitions in a transaction; each gets one batch")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  c->add_option("--abort-every", o.transaction.abort_every, "Each producer aborts every Nth transaction")
      ->type_name("N");
  c->add_option("--retry-backoff-ms", o.transaction.retry_backoff_ms,
                "Pause before a request is sent again after a temporary error")
      ->transform(time_in(1))
      ->check(CLI::Range(0, 10'000))
      ->capture_default_str();
}

void add_fetch_options(CLI::App* c, perf::PerfLoad& o) {
  const bool share = o.kind == perf::LoadKind::share;
  c->add_option("--consumers", o.fetch.consumers,
                share ? "Members of the group" : "Number of consumers; each reads all partitions")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--max-bytes", o.fetch.limits.max_bytes, "Maximum bytes of a fetch")
      ->transform(size_in_bytes())
      ->check(positive())
      ->capture_default_str();
  c->add_option("--min-bytes", o.fetch.limits.min_bytes, "A fetch waits until this many bytes are available")
      ->transform(size_in_bytes())
      ->capture_default_str();
  c->add_option("--max-wait-ms", o.fetch.limits.max_wait_ms, "Longest wait for --min-bytes")
      ->transform(time_in(1))
      ->capture_default_str();
  if (share) {
    c->add_option("--group", o.group, "Share group; --from-beginning needs a new one")->capture_default_str();
    c->add_option("--max-records", o.fetch.limits.max_records, "Records that a fetch asks for")
        ->check(positive())
        ->capture_default_str();
  } else {
    c->add_option("--fetchers", o.fetch.fetchers,
                  "Connections per consumer and broker; the partitions are divided among them")
        ->check(CLI::Range(1, 10'000))
        ->capture_default_str();
    c->add_option("--partition-max-bytes", o.fetch.limits.partition_max_bytes,
                  "Maximum bytes per partition in a fetch")
        ->transform(size_in_bytes())
        ->check(positive())
        ->capture_default_str();
    c->add_flag("--verify", o.fetch.verify, "Check CRCs and the order of offsets in all fetched batches");
    c->add_flag("--read-committed", o.fetch.read_committed, "Fetch with the isolation level read_committed");
    c->add_flag("--no-session", o.fetch.no_session,
                "Use no fetch session: list every partition in every fetch");
    c->add_option("--commit-interval-ms", o.fetch.commit_interval_ms,
                  "Each consumer joins its own group, and commits its offsets this often")
        ->check(CLI::Range(1, 5000));
    c->add_option("--group", o.group, "Prefix of the names of these groups")->capture_default_str();
  }
  if (o.only_fetches()) {
    c->add_flag("--from-beginning", o.fetch.from_beginning, "Start at the oldest record instead of the end");
    c->add_flag("--until-end", o.fetch.until_end,
                "Stop at the current end of the partitions, if that comes before --seconds")
        ->needs(c->get_option("--from-beginning"));
  }
}

void add_load(CommandTable& table, CLI::App& perf, const std::string& name, const std::string& what,
              perf::LoadKind kind) {
  auto& o = table.make_options<perf::PerfLoad>(kind);
  CLI::App* c = table.command(perf, name, what, table.runner(o));
  table.add_connection(c);
  c->add_option("--topic", o.topic, "Topic")->type_name("NAME")->capture_default_str();
  c->add_option("--create-partitions", o.create_partitions,
                "Create the topic with this many partitions if it does not exist")
      ->type_name("N")
      ->check(CLI::Range(1, 1'000'000));
  c->add_option("--replication-factor", o.replication_factor, "Replication factor, if the topic is created")
      ->type_name("N");
  c->add_option("--topic-config", o.configs, "Configuration, if the topic is created; may be repeated")
      ->type_name("KEY=VALUE")
      ->allow_extra_args(false);
  if (o.kind == perf::LoadKind::transactions) {
    add_transaction_load_options(c, o);
  } else if (!o.only_fetches()) {
    add_call_options(c, o);
  }
  if (o.produces()) add_batch_options(c, o);
  if (o.fetches()) add_fetch_options(c, o);
  c->add_option("--warmup", o.run.warmup_s, "Seconds of load before the measurement starts")
      ->transform(time_in(1000))
      ->check(CLI::Range(0.0, 86400.0))
      ->capture_default_str();
  c->add_option("--seconds", o.run.seconds, "Duration of the measurement")
      ->transform(time_in(1000))
      ->check(CLI::Range(0.01, 86400.0))
      ->capture_default_str();
  c->add_option("--requests", o.run.requests_max,
                "Measure this many requests instead of a fixed time, without warm-up");
  c->add_flag("--spin", o.run.spin,
              "Poll without sleeping, so that latencies exclude the generator's wake-up time");
  c->add_option("--congestion", o.congestion, "Congestion control of the generator's sockets")
      ->type_name("NAME");
  c->add_option("--broker-pid", o.run.broker_pids, "Report the CPU and memory use of these processes")
      ->type_name("PID")
      ->delimiter(',');
  c->add_flag("--buckets", o.buckets, "Include complete histograms in the JSON");
  c->add_option("--json-file", o.json_file, "Also write the result to this file, as JSON")->type_name("FILE");
}

}  // namespace

void add_perf(CommandTable& table) {
  CLI::App* p = table.family("perf", "Put load on brokers and measure them");
  add_load(table, *p, "produce", "Produce batches", perf::LoadKind::produce);
  add_load(table, *p, "consume", "Fetch existing or new records", perf::LoadKind::consume);
  add_load(table, *p, "both", "Produce and fetch, and measure the end-to-end latency", perf::LoadKind::both);
  add_load(table, *p, "commits", "Commit offsets", perf::LoadKind::commits);
  add_load(table, *p, "transactions", "Produce in transactions; each counts as one request",
           perf::LoadKind::transactions);
  add_load(table, *p, "share", "Fetch and acknowledge records in a share group", perf::LoadKind::share);
  {
    auto& o = table.make_options<perf::PerfConnections>();
    CLI::App* c = table.command(*p, "connections", "Open connections and hold them", table.runner(o));
    table.add_connection(c);
    c->add_option("--count", o.count, "Number of connections")
        ->check(CLI::Range(1, 1'000'000))
        ->capture_default_str();
    c->add_option("--seconds", o.hold_s, "How long the connections stay open")
        ->transform(time_in(1000))
        ->check(CLI::Range(0.0, 86400.0))
        ->capture_default_str();
    c->add_option("--broker-pid", o.broker_pids, "Report the CPU and memory use of these processes")
        ->type_name("PID")
        ->delimiter(',');
  }
  auto& o = table.make_options<perf::PerfGroup>();
  CLI::App* c = table.command(*p, "group", "Measure rebalances while members join and leave a consumer group",
                              table.runner(o));
  table.add_connection(c);
  c->add_option("--topic", o.topic, "Topic")->type_name("NAME")->capture_default_str();
  c->add_option("--group", o.group, "Group")->type_name("NAME")->capture_default_str();
  c->add_option("--members", o.members, "Number of members")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  c->add_option("--heartbeat-ms", o.heartbeat_ms, "Heartbeat interval of the members")
      ->transform(time_in(1))
      ->check(CLI::Range(1, 60'000))
      ->capture_default_str();
  c->add_option("--json-file", o.json_file, "Also write the result to this file, as JSON")->type_name("FILE");
}

}  // namespace millrace::cli
