#include "platform/registry/history.h"

#include <fmt/core.h>

#include <algorithm>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "platform/registry/endpoints.h"

namespace millrace::registry {
namespace {

/// `store` with the highest ids, term and count of losses of both.
Store with_marks_of(Store store, const Store& other) {
  History history = store.history();
  history.losses = std::max(history.losses, other.history().losses);
  history.id_floor = std::max(history.id_floor, other.history().id_floor);
  store.apply(history, "");
  store.apply(other.id_marks(), "");
  if (other.claim().term > store.claim().term) store.apply(other.claim(), "");
  return store;
}

std::string history_json(const Store& store, const History& history) {
  return fmt::format(R"({{"loss":{},"highestId":{}}})",
                     history.loss.empty() ? "null" : json_quoted(history.loss),
                     std::max(history.id_floor, store.highest_id(kDefaultContext)));
}

}  // namespace

bool lacks_loss(const Store& store, const Store& earlier) {
  return store.history().losses <= earlier.history().losses ||
         store.history().id_floor < earlier.history().id_floor ||
         std::ranges::any_of(
             earlier.id_marks().highest,
             [&](const auto& mark) { return store.highest_id(mark.first) < mark.second; });
}

std::vector<Record> loss_records(const Store& store, const Store* earlier, int64_t log_start) {
  // Compaction does not move the start of a log.
  const bool cut = log_start > store.history().log_start;
  if (!cut && (earlier == nullptr || !lacks_loss(store, *earlier))) return {};
  const Store known = earlier != nullptr ? with_marks_of(store, *earlier) : store;
  History history = known.history();
  ++history.losses;
  history.log_start = log_start;
  history.loss = cut ? fmt::format("the records before offset {} were deleted", log_start)
                     : "it was created again, restored or truncated";
  // The ids of the deleted records may be unknown, but each record has taken at most one new id.
  if (cut) {
    const int64_t floor = history.id_floor + std::min<int64_t>(log_start, INT32_MAX);
    history.id_floor = static_cast<int32_t>(std::min<int64_t>(floor, INT32_MAX));
  }
  return {known.id_marks(), history};
}

Store remembered(const Store& store, const Store* earlier) {
  if (earlier == nullptr) return store;
  const bool accepted = store.history().loss.empty() && !lacks_loss(store, *earlier);
  return accepted ? with_marks_of(store, *earlier) : with_marks_of(*earlier, store);
}

Checked<> check_no_loss(const Store& store) {
  if (store.history().loss.empty()) return {};
  return Refusal{
      Code::store_error,
      fmt::format("The registry's topic has lost records: {}. Their ids may still be in use. Changes "
                  "are refused until an administrator runs `millrace schema restore` and `millrace schema "
                  "accept-loss`.",
                  store.history().loss)};
}

Outcome get_history(const RegistryCall& call) {
  return Answer{history_json(call.store, call.store.history())};
}

Outcome accept_loss(const RegistryCall& call) {
  const std::optional<int32_t> highest =
      parse_integer<int32_t>(call.request.query("highestId").value_or("0"));
  if (!highest || *highest < 0 || *highest == INT32_MAX)
    return Refusal{Code::bad_request, "highestId must be a number from 0 to 2147483646."};
  History history = call.store.history();
  const bool changes = !history.loss.empty() || *highest > history.id_floor;
  history.loss.clear();
  history.id_floor = std::max(history.id_floor, *highest);
  Answer answer{history_json(call.store, history)};
  // Compaction keeps only the last marks, and several instances may have written theirs.
  if (changes) answer.records = {call.store.id_marks(), history};
  return answer;
}

}  // namespace millrace::registry
