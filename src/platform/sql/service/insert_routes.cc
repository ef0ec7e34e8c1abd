// INSERT VALUES, and POST /inserts-stream: a line with the target, then a line for each row.
#include <nlohmann/json.hpp>
#include "base/strings/text.h"
#include "platform/sql/planner/inserts.h"
#include "platform/sql/service/handlers.h"

namespace millrace::sql {
namespace {

constexpr size_t kInsertBytesMax = 4 << 20;  // of a line, and of the records that are sent together

client::ProducerRecord record_to_insert(const Source& target, InsertedRecord inserted) {
  return {target.topic,
          std::nullopt,
          std::move(inserted.key),
          std::move(inserted.value),
          {},
          inserted.timestamp_ms.value_or(-1)};
}

Error insert_failure(const Error& error) {
  return Error(error.code, fmt::format("The row {} written: {} ({})",
                                       client::may_be_stored(error.code) ? "may or may not be" : "was not",
                                       error.message, error_name(error.code)));
}

class InsertStream {
 public:
  explicit InsertStream(ClientCall& call)
      : call_(call),
        type_(call.request()
                  .negotiate({"application/vnd.ksqlapi.delimited.v1", "application/json"})
                  .value_or("")) {}

  Status run() {
    const Status outcome = read_lines();
    if (!inserter_)
      return outcome.ok() ? refusal(Refusal::bad_request, R"(The first line must be {"target":"NAME"}.)")
                          : outcome;
    send_pending();
    if (!outcome.ok()) call_.job.write(acknowledgement(outcome));
    if (in_array()) call_.job.write("]\n");
    call_.job.exchange().end();
    return {};
  }

 private:
  bool in_array() const { return type_ == "application/json"; }

  Status read_lines() {
    std::string input;
    for (bool more = true; more && !failed_; send_pending()) {
      const size_t searched = input.size();
      more = call_.job.read(input);
      TRY(call_.job.stop_reason());
      if (!more) input += '\n';
      size_t start = 0;
      for (size_t end = input.find('\n', searched); end != std::string::npos && !failed_;
           end = input.find('\n', start)) {
        TRY(take_line(trim(std::string_view(input).substr(start, end - start))));
        start = end + 1;
      }
      if (input.erase(0, start).size() > kInsertBytesMax)
        return refusal(Refusal::bad_request, "A line is longer than 4 MiB.");
    }
    return {};
  }

  Status take_line(std::string_view line) {
    if (line.empty()) return {};
    if (!inserter_) return open(line);
    TRY_ASSIGN(InsertedRecord row, inserter_->from_json(line));
    pending_bytes_ += sizeof(client::ProducerRecord) + (row.key ? row.key->size() : 0) +
                      (row.value ? row.value->size() : 0);
    pending_.push_back(record_to_insert(*target_, std::move(row)));
    if (pending_bytes_ > kInsertBytesMax) send_pending();
    return {};
  }

  Status open(std::string_view line) {
    TRY_ASSIGN(const Json arguments, parse_body(line));
    const std::string name = serde::text_member(arguments, "target");
    if (name.empty()) return refusal(Refusal::bad_request, "The first line has no member 'target'.");
    const bool quoted = name.size() > 2 && name.front() == name.back() && (name[0] == '`' || name[0] == '"');
    TRY_ASSIGN(const StatePtr state, call_.engine.current_state());
    const ast::Name target{quoted ? name.substr(1, name.size() - 2) : upper_case(name)};
    TRY(call_.check_describe({.kind = ast::StatementKind::insert_values, .name = target}, state->catalog));
    TRY_ASSIGN(target_, insert_target(target, state->catalog));
    TRY(call_.check_write(target_->topic));
    state_sequence_ = state->sequence;
    inserter_.emplace(target_, call_.caller->schemas());
    call_.job.exchange().begin({200, in_array() ? "[" : "", type_});
    return {};
  }

  /// Every row that was sent is acknowledged, also after one that has failed.
  void send_pending() {
    if (pending_.empty()) return;
    pending_bytes_ = 0;
    std::string text;
    for (const auto& sent : call_.caller->send(std::exchange(pending_, {}), state_sequence_))
      text += acknowledgement(sent.ok() ? Status() : insert_failure(sent.error()));
    // Many clients read nothing until they have sent everything, so waiting for them would never end.
    call_.job.exchange().write(std::move(text));
  }

  std::string acknowledgement(const Status& outcome) {
    const char* separator = in_array() && sequence_ > 0 ? "," : "";
    if (outcome.ok()) return fmt::format("{}{{\"status\":\"ok\",\"seq\":{}}}\n", separator, sequence_++);
    failed_ = true;
    Json entity = error_entity(outcome.error());
    entity.update({{"@type", "insert_error"}, {"status", "error"}, {"seq", sequence_++}});
    return fmt::format("{}{}\n", separator, serde::dump_json(entity));
  }

  ClientCall& call_;
  const std::string type_;
  SourcePtr target_;
  int64_t state_sequence_ = 0;
  std::optional<Inserter> inserter_;
  std::vector<client::ProducerRecord> pending_;
  size_t pending_bytes_ = 0;
  int64_t sequence_ = 0;
  bool failed_ = false;
};

}  // namespace

Status insert_values(ClientCall& call, const ast::Statement& statement) {
  // As in /inserts-stream, only the first of several rows waits for the command topic and registers the schemas.
  TRY_ASSIGN(const StatePtr state, call.inserter ? call.engine.state() : call.engine.current_state());
  TRY(call.check_describe(statement, state->catalog));
  TRY_ASSIGN(const SourcePtr target, insert_target(statement.name, state->catalog));
  TRY(call.check_write(target->topic));
  if (!call.inserter || call.inserter->target() != target)
    call.inserter = std::make_shared<Inserter>(target, call.caller->schemas());
  TRY_ASSIGN(InsertedRecord row, call.inserter->from_values(statement, call.environment(state->catalog)));
  const blocking::Deliveries sent =
      call.caller->send({record_to_insert(*target, std::move(row))}, state->sequence);
  return sent[0].ok() ? Status() : insert_failure(sent[0].error());
}

Status serve_inserts(ClientCall& call) {
  return InsertStream(call).run();
}

}  // namespace millrace::sql
