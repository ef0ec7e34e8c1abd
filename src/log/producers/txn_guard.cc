#include "log/producers/txn_guard.h"

#include "log/producers/producer_state.h"

namespace millrace::log {

std::optional<Verification> TxnGuard::begin(const Verification& wanted, const ProducerEntry* known) {
  if (known != nullptr && wanted.epoch < known->epoch) return std::nullopt;
  if (known != nullptr && wanted.epoch == known->epoch && known->in_transaction()) return std::nullopt;
  Entry& entry = entry_of(wanted.producer);
  if (!entry.verification || entry.verification->epoch != wanted.epoch ||
      entry.verification->leader_epoch != wanted.leader_epoch) {
    entry.verification = wanted;
    entry.confirmed = false;
  }
  return entry.verification;
}

void TxnGuard::confirm(const Verification& verification, bool added) {
  Entry& entry = entry_of(verification.producer);
  if (entry.verification != verification) return;
  entry.confirmed = true;
  entry.added = added;
}

Status TxnGuard::check_batch(const BatchHeader& batch, const ProducerEntry* known) const {
  if (known != nullptr && known->in_transaction() && known->epoch == batch.producer_epoch) return {};
  const Entry* entry = find(batch.producer_id);
  // In another leader epoch, another broker may have appended the marker.
  if (entry == nullptr || !entry->confirmed || entry->verification->epoch != batch.producer_epoch ||
      entry->verification->leader_epoch != batch.leader_epoch) {
    return Error(ErrorCode::concurrent_transactions, "the transaction has to be verified again");
  }
  // In version 2 each transaction begins with sequence 0, so a lost first batch is always detected.
  if (entry->added && known == nullptr && batch.base_sequence > 0)
    return Error(ErrorCode::out_of_order_sequence_number, "a transaction must begin with sequence 0");
  return {};
}

Status TxnGuard::check_marker(const TxnMarker& marker, LeaderEpoch leader_epoch,
                              const ProducerEntry* known) const {
  const record::EndTransactionMarker& content = marker.content;
  if (marker.leader_epoch != kNoLeaderEpoch && marker.leader_epoch != leader_epoch)
    return ErrorCode::not_leader_or_follower;
  if (marker.first_offset != kNoOffset &&
      (known == nullptr || known->txn_first_offset != marker.first_offset ||
       known->last_offset() != marker.last_offset))
    return ErrorCode::invalid_txn_state;
  if (known == nullptr) return {};
  if (content.coordinator_epoch < known->coordinator_epoch) return ErrorCode::transaction_coordinator_fenced;
  if (content.producer_epoch < known->epoch) return ErrorCode::invalid_producer_epoch;
  if (marker.raises_epoch) {
    const bool next_is_open = content.producer_epoch == known->epoch && known->in_transaction();
    return next_is_open ? ErrorCode::invalid_producer_epoch : ErrorCode::none;
  }
  const Entry* entry = find(content.producer_id);
  const bool overtaken = entry != nullptr && entry->marker_coordinator_epoch == content.coordinator_epoch &&
                         marker.sent_ms >= 0 && marker.sent_ms < entry->marker_sent_ms;
  return overtaken ? ErrorCode::transaction_coordinator_fenced : ErrorCode::none;
}

void TxnGuard::on_marker(const TxnMarker& marker) {
  const record::EndTransactionMarker& content = marker.content;
  Entry& entry = entry_of(content.producer_id);
  if (!marker.raises_epoch) {
    entry = {std::nullopt, false, false, content.coordinator_epoch, marker.sent_ms};
  } else if (!entry.verification || entry.verification->epoch < content.producer_epoch) {
    entries_->erase(content.producer_id);  // otherwise the verification belongs to the next transaction
  }
}

const TxnGuard::Entry* TxnGuard::find(ProducerId producer) const {
  if (!entries_) return nullptr;
  const auto it = entries_->find(producer);
  return it == entries_->end() ? nullptr : &it->second;
}

TxnGuard::Entry& TxnGuard::entry_of(ProducerId producer) {
  if (!entries_) entries_ = std::make_unique<std::map<ProducerId, Entry>>();
  if (entries_->size() >= kProducersMax && !entries_->contains(producer)) {
    // A verification is simply repeated, so the entries that protect from delayed markers are dropped last.
    std::erase_if(*entries_, [](const auto& entry) { return entry.second.marker_sent_ms < 0; });
    while (entries_->size() > kProducersMax / 2) entries_->erase(entries_->begin());
  }
  return (*entries_)[producer];
}

}  // namespace millrace::log
