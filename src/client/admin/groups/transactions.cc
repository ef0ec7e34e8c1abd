#include "client/admin/groups/transactions.h"

#include <fmt/core.h>
#include <algorithm>

#include "client/offsets.h"
#include "wire/messages/init_producer_id.h"
#include "wire/messages/list_transactions.h"
#include "wire/messages/write_txn_markers.h"

namespace millrace::client {
namespace {

constexpr const char* kTransactionStateTopic = "__transaction_state";

/// Sends `request` to every coordinator, because each one lists only its own ids.
Result<ListedTransactions> list_at_coordinators(Session& session,
                                                const wire::ListTransactionsRequest& request) {
  TRY_ASSIGN(const auto brokers, session.coordinators(kTransactionStateTopic));
  const auto error_of = [](const wire::ListTransactionsResponse& r) { return error_from_wire(r.error_code); };
  ListedTransactions out;
  for (const int32_t id : brokers) {
    TRY_ASSIGN(const auto response, session.call(Target::broker(id), request, error_of));
    if (response.error_code != 0)
      return Error(error_of(response), fmt::format("transactions of broker {}", id));
    if (!response.unknown_state_filters.empty()) {
      return Error(ErrorCode::invalid_argument,
                   "there is no transaction state " + response.unknown_state_filters[0]);
    }
    for (const auto& t : response.transaction_states)
      out[t.transactional_id] = {id, t.producer_id, t.transaction_state};
  }
  return out;
}

/// Asks the leaders of `partitions`. Fails if one of them cannot answer.
Result<OpenTransactions> open_transactions(Session& session, const ClusterView& view,
                                           const std::set<TopicPartition>& partitions) {
  std::map<int32_t, wire::DescribeProducersRequest> requests;
  for (const TopicPartition& where : partitions) {
    const TopicInfo* topic = view.topic(where.topic);
    const PartitionInfo* info = topic == nullptr ? nullptr : topic->partition(where.partition);
    if (info == nullptr)
      return Error(ErrorCode::unknown_topic_or_partition, "there is no partition " + to_string(where));
    if (info->leader < 0) return Error(ErrorCode::leader_not_available, to_string(where) + " has no leader");
    auto& topics = requests[info->leader].topics;
    if (topics.empty() || topics.back().name != where.topic) topics.emplace_back().name = where.topic;
    topics.back().partition_indexes.push_back(where.partition);
  }
  const auto error_of = [](const wire::DescribeProducersResponse& r) { return first_partition_error(r); };
  OpenTransactions out;
  for (const auto& [leader, request] : requests) {
    TRY_ASSIGN(const auto response, session.call(Target::broker(leader), request, error_of));
    if (error_of(response) != ErrorCode::none)
      return Error(error_of(response), fmt::format("producers on broker {}", leader));
    for (const auto& topic : response.topics) {
      for (const auto& p : topic.partitions) {
        for (const auto& producer : p.active_producers) {
          if (producer.current_txn_start_offset < 0) continue;
          out[{{topic.name, p.partition_index}, producer.current_txn_start_offset}] = producer;
        }
      }
    }
  }
  return out;
}

/// The leader epoch of each partition of `__transaction_state`.
Result<std::vector<int32_t>> coordinator_epochs(Session& session) {
  TRY_ASSIGN(const ClusterView view, session.metadata(std::vector<std::string>{kTransactionStateTopic}));
  std::vector<int32_t> out;
  if (const TopicInfo* topic = view.topic(kTransactionStateTopic)) {
    for (const PartitionInfo& p : topic->partitions) out.push_back(p.leader_epoch);
  }
  return out;
}

/// Those of `open` that no coordinator will end.
Result<OpenTransactions> hanging_among(Session& session, const ClusterView& view,
                                       const OpenTransactions& open) {
  if (open.empty()) return OpenTransactions{};
  wire::ListTransactionsRequest request;
  for (const auto& [place, producer] : open) request.producer_id_filters.push_back(producer.producer_id);
  // A coordinator that moves can be missing in the list, and its transactions would seem to hang.
  TRY_ASSIGN(const auto epochs_before, coordinator_epochs(session));
  TRY_ASSIGN(const ListedTransactions listed, list_at_coordinators(session, request));
  TRY_ASSIGN(const auto epochs_after, coordinator_epochs(session));
  if (epochs_before != epochs_after)
    return Error(ErrorCode::not_coordinator, "a coordinator has just moved; try again");

  std::set<std::pair<TopicPartition, int64_t>> coordinated;  // partition and producer id
  for (const auto& [id, entry] : listed) {
    TRY_ASSIGN(const DescribedTransaction t, describe_transaction(session, id));
    for (const auto& topic : t.topics) {
      for (const int32_t p : topic.partitions)
        coordinated.emplace(TopicPartition{topic.topic, p}, t.producer_id);
    }
  }
  // A transaction may have ended before its coordinator answered, so the leaders are asked again.
  std::set<TopicPartition> partitions;
  for (const auto& [place, producer] : open) partitions.insert(place.first);
  TRY_ASSIGN(OpenTransactions hanging, open_transactions(session, view, partitions));
  std::erase_if(hanging, [&](const auto& entry) {
    return !open.contains(entry.first) || coordinated.contains({entry.first.first, entry.second.producer_id});
  });
  return hanging;
}

}  // namespace

Result<ListedTransactions> list_transactions(Session& session, const std::vector<std::string>& states) {
  wire::ListTransactionsRequest request;
  request.state_filters = states;
  return list_at_coordinators(session, request);
}

Result<DescribedTransaction> describe_transaction(Session& session, const std::string& id) {
  wire::DescribeTransactionsRequest request;
  request.transactional_ids = {id};
  const auto error_of = [](const wire::DescribeTransactionsResponse& r) {
    return r.transaction_states.empty() ? ErrorCode::corrupt
                                        : error_from_wire(r.transaction_states[0].error_code);
  };
  TRY_ASSIGN(auto response, session.call(Target::transaction_coordinator(id), request, error_of));
  if (error_of(response) != ErrorCode::none) return Error(error_of(response), "transactional id " + id);
  return std::move(response.transaction_states[0]);
}

Result<OpenTransactions> find_hanging_transactions(Session& session, const std::vector<std::string>& topics) {
  TRY_ASSIGN(const ClusterView view, session.metadata(topics.empty() ? std::nullopt : std::optional(topics)));
  for (const std::string& name : topics) {
    if (view.topic(name) == nullptr)
      return Error(ErrorCode::unknown_topic_or_partition, "there is no topic " + name);
  }
  std::set<TopicPartition> partitions;
  for (const auto& [name, topic] : view.topics()) {
    for (const PartitionInfo& p : topic.partitions) partitions.insert({name, p.id});
  }
  TRY_ASSIGN(const OpenTransactions open, open_transactions(session, view, partitions));
  return hanging_among(session, view, open);
}

Result<int64_t> abort_by_fencing(Session& session, const std::string& id) {
  TRY_ASSIGN(const DescribedTransaction t, describe_transaction(session, id));
  if (t.transaction_state != "Ongoing") {
    return Error(ErrorCode::invalid_txn_state,
                 id + " has no open transaction: its state is " + t.transaction_state);
  }
  wire::InitProducerIdRequest request;
  request.transactional_id = id;
  request.transaction_timeout_ms = t.transaction_timeout_ms;
  const auto error_of = [](const wire::InitProducerIdResponse& r) { return error_from_wire(r.error_code); };
  TRY_ASSIGN(const auto response, session.call(Target::transaction_coordinator(id), request, error_of));
  if (response.error_code != 0) return Error(error_of(response), "transactional id " + id);
  return t.producer_id;
}

Result<OpenTransactions> abort_by_marker(Session& session, const TopicPartition& where,
                                         int64_t start_offset) {
  TRY_ASSIGN(const ClusterView view, session.metadata(std::vector<std::string>{where.topic}));
  TRY_ASSIGN(OpenTransactions open, open_transactions(session, view, {where}));
  std::erase_if(open, [&](const auto& entry) { return entry.first.second != start_offset; });
  if (open.empty()) {
    return Error(ErrorCode::not_found, fmt::format("no open transaction starts at offset {} of {}",
                                                   start_offset, to_string(where)));
  }
  TRY_ASSIGN(const OpenTransactions hanging, hanging_among(session, view, open));
  if (hanging.empty()) {
    return Error(
        ErrorCode::invalid_txn_state,
        fmt::format("the transaction of producer {} is not hanging; abort it by its transactional id",
                    open.begin()->second.producer_id));
  }
  const auto& producer = hanging.begin()->second;
  wire::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = producer.producer_id;
  marker.producer_epoch = static_cast<int16_t>(producer.producer_epoch);
  marker.transaction_result = false;
  marker.coordinator_epoch =
      std::max(0, producer.coordinator_epoch);  // -1 before the producer's first marker
  marker.topics.emplace_back().name = where.topic;
  marker.topics.back().partition_indexes = {where.partition};
  const auto error_of = [](const wire::WriteTxnMarkersResponse& r) {
    return r.markers.empty() ? ErrorCode::corrupt : first_partition_error(r.markers[0]);
  };
  TRY_ASSIGN(const auto response,
             session.call(Target::leader(where.topic, where.partition), request, error_of));
  if (error_of(response) != ErrorCode::none)
    return Error(error_of(response), "abort marker for " + to_string(where));
  return hanging;
}

}  // namespace millrace::client
