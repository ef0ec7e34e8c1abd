// Pull queries on tables. Another server gets the statement and one partition, and answers with rows in the
// internal format, each after its length (int32). The length -1 ends a complete answer.
#include <nlohmann/json.hpp>
#include "base/binary/endian.h"
#include "base/strings/text.h"
#include "client/partitioner.h"
#include "platform/http/syntax.h"
#include "platform/sql/planner/dialect.h"
#include "platform/sql/service/cluster.h"
#include "platform/sql/service/handlers.h"
#include "platform/sql/service/queries/query_kinds.h"
#include "platform/streams/operators/codecs.h"

namespace millrace::sql {
namespace {

// What is read while a task stands still.
constexpr size_t kPullEntriesMax = 1'000;
constexpr size_t kPullBytesMax = 256 << 10;
constexpr uint32_t kEndOfRows = UINT32_MAX;

/// Two servers whose catalogs differ at the moment must not mix their results.
std::string result_name(const Selection& selection) {
  return fmt::format("{} {}", selection.lookup.query_id, columns_text(selection.columns));
}

std::unique_ptr<RowCodec> forwarding_codec(const Selection& selection) {
  return make_codec(internal_value(fields_of_columns(selection.columns)), nullptr);
}

class TablePull {
 public:
  TablePull(ClientCall& call, const ServiceState& state, const Selection& selection,
            std::function<void(Value)> on_row)
      : call_(call),
        state_(state),
        selection_(selection),
        on_row_(std::move(on_row)),
        properties_(call.engine.config.with(call.overrides)),
        lag_max_(properties_.at(kStandbyReadsKey) == "true" ? number(kStandbyLagKey) : -1) {}

  /// Reads all partitions, here or elsewhere.
  Status run(const std::string& statement) {
    TRY(retried([this] { return locate(); }));
    const auto partitions = static_cast<int32_t>(hosts_.size());
    for (int32_t partition = 0; partition < partitions && !call_.job.stopped(); ++partition) {
      if (std::ranges::any_of(selection_.lookup.reads,
                              [&](const auto& read) { return covers(read, partition); }))
        TRY(retried([&] { return read_anywhere(statement, partition); }));
    }
    return {};
  }

  /// Finds the store and the servers of its partitions.
  Status locate() {
    running_ = call_.engine.runner.find(*state_.catalog.queries.at(selection_.lookup.query_id));
    if (!running_ || !running_->topology())
      return Error(ErrorCode::replica_not_available, "its query is not running");
    const auto store = running_->topology()->find_store(selection_.lookup.store);
    ASSERT(store);
    store_ = *store;
    hosts_ = running_->hosts(store_.sub_topology);
    if (hosts_.empty()) return Error(ErrorCode::replica_not_available, "its query is starting");
    return {};
  }

  Status read_here(int32_t partition) {
    const TableLookup::Reader select = selection_.lookup.make_reader();
    for (const streams::TableQuery& query : selection_.lookup.reads) {
      if (!covers(query, partition)) continue;
      streams::TableReader reader(*running_->topology(), store_, query);
      for (bool done = false; !done && !call_.job.stopped();) {
        TRY_ASSIGN(done, read_some(reader, partition, select));
      }
    }
    return {};
  }

 private:
  int64_t number(const char* key) const {
    return static_cast<int64_t>(*parse_integer<uint64_t>(properties_.at(key)));
  }
  bool covers(const streams::TableQuery& query, int32_t partition) const {
    return !query.key || !selection_.lookup.placed ||
           client::partition_of_key(*query.key, static_cast<int32_t>(hosts_.size())) == partition;
  }
  void emit(Value row) {
    emitted_ = true;
    on_row_(row);
  }

  /// Tasks move and restore. An attempt that has given rows is not repeated, because they would come twice.
  Status retried(const std::function<Status()>& attempt) {
    const int64_t begun_ms = call_.engine.session.mono_ms();
    emitted_ = false;
    while (true) {
      const Status outcome = attempt();
      if (outcome.ok()) return {};
      if (outcome.code() == ErrorCode::invalid_record) return bad_statement(outcome.error().message);
      if (!emitted_ && call_.engine.session.mono_ms() - begun_ms < number(kPullWaitKey) &&
          call_.job.pause(25))
        continue;
      std::string why = outcome.error().message;
      if (const auto status = running_ ? running_->status() : streams::ApplicationStatus();
          status.state == streams::ApplicationState::error && !status.failures.empty())
        why = fmt::format("its query {} has failed: {}", selection_.lookup.query_id,
                          status.failures.back().error.message);
      return refusal(Refusal::not_ready,
                     fmt::format("The table {} cannot be read now: {}", selection_.sources[0]->name, why));
    }
  }

  Status read_anywhere(const std::string& statement, int32_t partition) {
    TRY(locate());
    if (partition >= std::ssize(hosts_))
      return Error(ErrorCode::replica_not_available, "its partitions have changed");
    const streams::TaskHosts& hosts = hosts_[static_cast<size_t>(partition)];
    const auto read_from = [&](const std::string& url) {
      return url == call_.engine.url || url.empty() ? read_here(partition)
                                                    : read_there(url, statement, partition);
    };
    Status outcome = read_from(hosts.active);
    for (const std::string& url : hosts.standbys) {
      if (!outcome.ok() && !emitted_ && lag_max_ >= 0) outcome = read_from(url);
    }
    return outcome;
  }

  /// Copies entries first, so that neither expressions nor the client hold up the task. True at the end.
  Result<bool> read_some(streams::TableReader& reader, int32_t partition, const TableLookup::Reader& select) {
    Arena copies;
    std::vector<streams::StoreEntry> entries;
    size_t bytes = 0;
    const auto copy = [&](const streams::StoreEntry& found) {
      streams::StoreEntry& kept = entries.emplace_back(found);
      kept.key = copies.clone(Value::bytes(found.key)).as_bytes();
      kept.value = copies.clone(Value::bytes(found.value)).as_bytes();
      bytes += found.key.size() + found.value.size();
      return bytes < kPullBytesMax;
    };
    Result<bool> done = false;
    TRY(running_->read({store_.sub_topology, partition}, lag_max_,
                       [&](streams::TaskState& task) { done = reader.read(task, copy, kPullEntriesMax); }));
    for (const streams::StoreEntry& entry : entries) {
      if (call_.job.stopped()) break;
      arena_.reset();
      TRY_ASSIGN(const Value row, select(entry, arena_));
      if (!row.is_null()) emit(row);
    }
    return done;
  }

  Status read_there(const std::string& url, const std::string& statement, int32_t partition) {
    SqlSettings shared = call_.overrides;
    for (const char* key : {kStandbyReadsKey, kStandbyLagKey}) shared[key] = properties_.at(key);
    const Json question = {{"statement", statement},
                           {"overrides", shared},
                           {"partition", partition},
                           {"result", result_name(selection_)}};
    TRY_ASSIGN(http::ClientRequest request,
               peer_request(call_, state_, url + kForwardedPullPath, serde::dump_json(question)));
    const auto codec = forwarding_codec(selection_);
    std::string received;
    bool complete = false;
    request.on_piece = [&](std::string_view piece) {
      received += piece;
      ByteView rest = as_bytes(received);
      while (rest.size() >= sizeof(uint32_t) && !call_.job.stopped()) {
        const size_t length = load_be<uint32_t>(rest.data());
        complete = length == kEndOfRows;
        if (rest.size() - sizeof(uint32_t) < length) break;
        arena_.reset();
        const Result<Value> row = codec->decode(rest.subspan(sizeof(uint32_t), length), arena_);
        if (!row.ok() || row->is_null()) return false;
        emit(*row);
        rest = rest.subspan(sizeof(uint32_t) + length);
      }
      received.erase(0, received.size() - rest.size());
      return !call_.job.stopped() && received.size() <= kEncodedBytesMax;
    };
    const Result<http::Response> response = forward(url, request);
    if (complete || call_.job.stopped()) return {};
    std::string why = response.ok() ? "the answer is incomplete" : response.error().message;
    if (const auto body = serde::parse_json(response.ok() ? response->body : ""); body.ok())
      why = serde::string_member(*body, "message").value_or(why);
    return Error(ErrorCode::replica_not_available,
                 fmt::format("partition {} on {}: {}", partition, url, why));
  }

  /// A scan may be silent for long, so a short request first finds out whether the server hangs.
  Result<http::Response> forward(const std::string& url, const http::ClientRequest& request) const {
    const Engine& engine = call_.engine;
    if (selection_.lookup.reads[0].key) return engine.peers.send(request);
    TRY(engine.peers.send({.url = url + "/chc/live", .cancelled = request.cancelled}));
    return engine.scanning_peers.send(request);
  }

  ClientCall& call_;
  const ServiceState& state_;
  const Selection& selection_;
  const std::function<void(Value)> on_row_;
  const SqlSettings properties_;
  const int64_t lag_max_;  // -1: only active tasks are read
  std::shared_ptr<const RunningQuery> running_;
  streams::StoreLocation store_;
  std::vector<streams::TaskHosts> hosts_;
  Arena arena_;
  bool emitted_ = false;  // by the current attempt
};

}  // namespace

Status run_pull_query(ClientCall& call, const ServiceState& state, const ast::Statement& statement,
                      const Selection& selection, RowWriter& out) {
  return TablePull(call, state, selection, [&out](Value row) { out.row(row.items(), false); })
      .run(statement.text);
}

Status serve_forwarded_pull(ClientCall& call) {
  TRY(check_peer_signature(call));
  TRY_ASSIGN(const Json body, parse_body(call.request().body));
  TRY(call.read_properties(body, "overrides"));
  call.overrides[kDialectKey] = "current";  // that of the sender, because KSQL 5 has no pull queries
  TRY_ASSIGN(const ast::Statement statement, parse_statement(serde::text_member(body, "statement")));
  TRY_ASSIGN(const StatePtr state, call.engine.state());
  TRY_ASSIGN(const Selection selection,
             plan_select(statement.query,
                         call.engine.environment(state->catalog, call.engine.callers.own(), call.overrides)));
  if (selection.kind != Selection::Kind::table_pull ||
      serde::string_member(body, "result") != result_name(selection))
    return refusal(Refusal::not_ready, "the table has just been replaced");

  const auto codec = forwarding_codec(selection);
  http::Exchange& exchange = call.job.exchange();
  std::string unsent;
  Bytes encoded;
  bool begun = false;
  const auto flush = [&] {
    if (!std::exchange(begun, true)) exchange.begin({.content_type = "application/octet-stream"});
    call.job.write(std::exchange(unsent, {}));
  };
  TablePull pull(call, *state, selection, [&](Value row) {
    encoded.clear();
    if (const Status written = codec->encode(row, encoded); !written.ok()) return call.job.stop(written);
    unsent += as_text(streams::big_endian(static_cast<uint32_t>(encoded.size())));
    unsent += as_text(encoded);
    if (unsent.size() >= kPullBytesMax / 4) flush();
  });
  TRY(pull.locate());
  call.job.stop(pull.read_here(static_cast<int32_t>(serde::integer_member(body, "partition").value_or(0))));
  if (!begun) TRY(call.job.stop_reason());
  if (call.job.stop_reason().ok()) unsent += as_text(streams::big_endian(kEndOfRows));
  flush();
  exchange.end();
  return {};
}

}  // namespace millrace::sql
