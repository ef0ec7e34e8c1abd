#include "check/refusal.h"

namespace millrace::check {

bool says_nothing_stored(ErrorCode code) {
  switch (code) {
    case ErrorCode::not_leader_or_follower:
    case ErrorCode::not_enough_replicas:
    case ErrorCode::kafka_storage_error:
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::unknown_topic_id:
    case ErrorCode::record_list_too_large:
    case ErrorCode::message_too_large:
    case ErrorCode::corrupt_message:
    case ErrorCode::invalid_record:
    case ErrorCode::invalid_timestamp:
    case ErrorCode::invalid_required_acks:
    case ErrorCode::topic_authorization_failed:
      return true;
    default:
      return false;
  }
}

bool says_nothing_committed(ErrorCode code) {
  switch (code) {
    case ErrorCode::illegal_generation:
    case ErrorCode::stale_member_epoch:
    case ErrorCode::unknown_member_id:
    case ErrorCode::rebalance_in_progress:
    case ErrorCode::fenced_instance_id:
    case ErrorCode::not_coordinator:
    case ErrorCode::coordinator_load_in_progress:
    case ErrorCode::unknown_topic_or_partition:
    case ErrorCode::group_id_not_found:
    case ErrorCode::non_empty_group:
      return true;
    default:
      return false;
  }
}

bool says_transaction_unchanged(ErrorCode code) {
  switch (code) {
    case ErrorCode::concurrent_transactions:
    case ErrorCode::invalid_producer_epoch:
    case ErrorCode::invalid_producer_id_mapping:
    case ErrorCode::invalid_txn_state:
    case ErrorCode::producer_fenced:
    case ErrorCode::transaction_abortable:
      return true;
    default:
      return says_nothing_stored(code) || says_nothing_committed(code);
  }
}

}  // namespace millrace::check
