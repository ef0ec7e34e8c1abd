#include "txn/draft.h"

#include <algorithm>
#include <utility>

namespace millrace::txn {

std::optional<Response> Draft::answer(const Request& request) {
  // This might be the commit of a later transaction, and must not be taken for a retry.
  if (t_.distrusted && std::holds_alternative<End>(request.what)) return Response{ErrorCode::producer_fenced};
  return std::visit([&](const auto& what) { return answer(what, request.fresh_id); }, request.what);
}

std::optional<Response> Draft::answer(const Init& init, ProducerId fresh_id) {
  if (t_.prepared()) return std::nullopt;
  const bool known = t_.producer.id != kNoProducerId;
  if (known && init.producer.id != kNoProducerId) {
    if (t_.state == State::empty && last_init_.from == init.producer && last_init_.to == t_.producer)
      return Response{.producer = t_.producer};
    if (init.producer != t_.producer && !raised_from(init.producer))
      return Response{ErrorCode::producer_fenced};
  }
  if (t_.state == State::ongoing) {
    fence();
    return answer(init, fresh_id);
  }
  if (known && !t_.adopted && t_.producer.epoch < kLastEpoch) {
    ++t_.producer.epoch;
  } else if (fresh_id != kNoProducerId) {
    replace_id(fresh_id);
  } else {
    return Response{.needs_fresh_id = true};
  }
  last_init_ = {init.producer, t_.producer};
  t_.timeout_ms = init.timeout_ms;
  t_.started_wall_ms = -1;
  t_.version2 = false;
  write(State::empty);
  return Response{.producer = t_.producer};
}

std::optional<Response> Draft::answer(const Add& add, ProducerId) {
  if (t_.adopted) return Response{ErrorCode::invalid_producer_id_mapping};
  if (t_.prepared() && add.producer == next_producer()) return std::nullopt;
  if (const ErrorCode error = check(add.producer); error != ErrorCode::none) return Response{error};
  const auto more = static_cast<size_t>(std::ranges::count_if(
      add.partitions, [&](const TopicPartition& p) { return !t_.partitions.contains(p); }));
  if (more == 0) return Response{};
  if (t_.partitions.size() + more > kPartitionsMax) return Response{ErrorCode::policy_violation};
  if (t_.state != State::ongoing) t_.started_wall_ms = now_.wall_ms;
  t_.partitions.insert(add.partitions.begin(), add.partitions.end());
  t_.version2 = add.version2;
  write(State::ongoing);
  return Response{};
}

std::optional<Response> Draft::answer(const Verify& verify, ProducerId) const {
  Response response{check(verify.producer)};
  for (const TopicPartition& p : verify.partitions) {
    if (t_.state != State::ongoing || !t_.partitions.contains(p)) response.missing.insert(p);
  }
  return response;
}

std::optional<Response> Draft::answer(const End& end, ProducerId fresh_id) {
  if (end.version2 && raised_from(end.producer)) return repeat_end(end, fresh_id);
  if (end.version2 && t_.prepared() && end.producer == next_producer()) return std::nullopt;
  if (const ErrorCode error = check(end.producer); error != ErrorCode::none) return Response{error};
  if (!end.version2 && t_.decided()) return repeat_end(end, fresh_id);
  // In version 2 a producer does not know whether its batches have begun a transaction, so it may abort
  // without one. The new epoch fences those batches.
  if (t_.state != State::ongoing && (end.commit || !end.version2))
    return Response{ErrorCode::invalid_txn_state};
  if (end.version2 && t_.producer.epoch == kLastEpoch) {
    if (fresh_id == kNoProducerId) return Response{.needs_fresh_id = true};
    t_.next_id = fresh_id;
  }
  decide(end.commit, end.version2);
  return Response{.producer = next_producer()};
}

// The transaction was decided before: by an earlier copy of the request, or by fence().
std::optional<Response> Draft::repeat_end(const End& end, ProducerId fresh_id) {
  if (end.commit != t_.commits()) return Response{ErrorCode::invalid_txn_state};
  if (next_producer().epoch > kLastEpoch) {  // fence() has used the reserved epoch
    if (t_.prepared()) return std::nullopt;
    if (fresh_id == kNoProducerId) return Response{.needs_fresh_id = true};
    replace_id(fresh_id);
    write(t_.state);
  }
  return Response{.producer = next_producer()};
}

std::optional<Response> Draft::answer(const Describe&, ProducerId) const {
  Response response;
  Transaction& shown = response.transactions.emplace_back(id_, t_).second;
  if (!shown.unfinished()) shown.started_wall_ms = -1;  // tools would show a duration that keeps growing
  return response;
}

std::optional<Response> Draft::answer(const Adopt& adopt, ProducerId) {
  const bool is_finished = adopt.state == State::empty || adopt.state == State::complete_commit ||
                           adopt.state == State::complete_abort;
  if (!is_finished || adopt.producer.id.v < 0 || adopt.producer.epoch.v < 0 || adopt.timeout_ms < 0)
    return Response{ErrorCode::invalid_request};
  const bool is_same_producer = adopt.producer.id == t_.producer.id;
  if (t_.adopted) {
    const bool is_outdated = adopt.producer.epoch < t_.producer.epoch ||
                             (adopt.producer.epoch == t_.producer.epoch && adopt.state == t_.state);
    if (is_same_producer && is_outdated) return Response{};
  } else if (t_.producer.id != kNoProducerId) {
    const bool is_continued_here = is_same_producer || adopt.producer.id == t_.previous_id;
    if (is_continued_here || t_.unfinished() || t_.updated_wall_ms >= adopt.replaces_before_ms)
      return Response{};
  }
  // The source does not say which version has ended the transaction. With version2, the retries of both are recognized.
  t_ = {.producer = adopt.producer,
        .version2 = adopt.state != State::empty,
        .timeout_ms = adopt.timeout_ms,
        .partitions = {},
        .adopted = true};
  write(adopt.state);
  return Response{};
}

ErrorCode Draft::check(Producer producer) const {
  if (producer == t_.producer && producer.epoch <= kLastEpoch) return ErrorCode::none;
  const bool of_this_id =
      producer.id == t_.producer.id || (producer.id == t_.previous_id && producer.id != kNoProducerId);
  return of_this_id ? ErrorCode::producer_fenced : ErrorCode::invalid_producer_id_mapping;
}

bool Draft::raised_from(Producer producer) const {
  if (!t_.decided() || !t_.version2) return false;
  if (t_.producer.epoch == ProducerEpoch(0)) return producer == Producer{t_.previous_id, kLastEpoch};
  return producer == Producer{t_.producer.id, t_.producer.epoch - 1};
}

Producer Draft::next_producer() const {
  return t_.next_id == kNoProducerId ? t_.producer : Producer{t_.next_id, ProducerEpoch(0)};
}

void Draft::fence() {
  ASSERT(t_.state == State::ongoing);
  decide(false, true);
}

void Draft::decide(bool commit, bool raise_epoch) {
  t_.version2 = raise_epoch;
  if (raise_epoch) ++t_.producer.epoch;
  write(commit ? State::prepare_commit : State::prepare_abort);
  if (t_.partitions.empty()) return complete();
  out_.messages.push_back({id_, t_.producer, commit, raise_epoch, t_.partitions});
}

void Draft::complete() {
  ASSERT(t_.prepared());
  t_.partitions.clear();
  if (t_.next_id != kNoProducerId) replace_id(std::exchange(t_.next_id, kNoProducerId));
  if (std::exchange(t_.distrusted, false)) t_.producer.epoch = kLastEpoch + 1;
  write(t_.commits() ? State::complete_commit : State::complete_abort);
}

void Draft::replace_id(ProducerId fresh_id) {
  t_.previous_id = t_.producer.id;
  t_.producer = {fresh_id, ProducerEpoch(0)};
  t_.adopted = false;
}

void Draft::write(State state) {
  t_.state = state;
  t_.updated_wall_ms = now_.wall_ms;
  out_.records.push_back({encode_key(id_), encode_value(t_)});
}

}  // namespace millrace::txn
