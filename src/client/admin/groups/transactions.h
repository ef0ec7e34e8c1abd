// Lists and describes transactions, finds those that hang, and aborts them (KIP-664).
#pragma once

#include "client/session.h"
#include "client/topic_partition.h"
#include "wire/messages/describe_producers.h"
#include "wire/messages/describe_transactions.h"

namespace millrace::client {

struct ListedTransaction {
  int32_t coordinator = -1;
  int64_t producer_id = -1;
  std::string state;
};
using ListedTransactions = std::map<std::string, ListedTransaction>;  // by transactional id
using DescribedTransaction = wire::DescribeTransactionsResponse::TransactionState;
/// The producers with an open transaction, by partition and first offset of the transaction.
using OpenTransactions =
    std::map<std::pair<TopicPartition, int64_t>, wire::DescribeProducersResponse::ProducerState>;

/// The ids in one of `states`; empty: all. Errors: invalid_argument (no such state), and that of any coordinator.
Result<ListedTransactions> list_transactions(Session& session, const std::vector<std::string>& states);
/// Errors: transactional_id_not_found, and the coordinator's other codes.
Result<DescribedTransaction> describe_transaction(Session& session, const std::string& id);
/// The open transactions in `topics` (empty: in all) that no coordinator will end. Fails if a leader or a
/// coordinator cannot answer.
Result<OpenTransactions> find_hanging_transactions(Session& session, const std::vector<std::string>& topics);

/// Takes the id over as a new producer would. The coordinator aborts the transaction in all partitions. Returns the
/// id of the fenced producer. Errors: invalid_txn_state (none is open), and the coordinator's codes.
Result<int64_t> abort_by_fencing(Session& session, const std::string& id);
/// Writes an abort marker to one partition. That would split a transaction that its producer can still commit,
/// and Apache Kafka does not prevent it, so this function checks first that the transaction hangs. Returns it.
/// Errors: not_found, invalid_txn_state (it does not hang), and the leader's codes.
Result<OpenTransactions> abort_by_marker(Session& session, const TopicPartition& where, int64_t start_offset);

}  // namespace millrace::client
