#include "platform/connectors/batch_sink.h"

namespace millrace::connectors {

Error unwanted_tombstone(std::string_view or_else) {
  return Error(
      ErrorCode::invalid_record,
      fmt::format("the record is a tombstone, and the sink cannot delete its row. To leave deletions out, "
                  "add the transform TombstoneHandler with behavior=ignore{}",
                  or_else));
}

Status BatchSink::put(std::span<const connect::Record> records) {
  uncommitted_ = undelivered_ = records.data();
  committed_ms_ = context_.wall_ms();
  if (Status status = put_in_batches(records); !status) {
    (void)commit_progress();  // otherwise these records are sent again
    return status;
  }
  taken_ += records.size();
  std::string words = fmt::format("{} records written", taken_ - rejected_ - tombstones_);
  if (rejected_ > 0) words += fmt::format("; {} skipped as invalid", rejected_);
  if (tombstones_ > 0) words += fmt::format("; {} tombstones left out", tombstones_);
  context_.set_activity(words);
  return {};
}

Status BatchSink::put_in_batches(std::span<const connect::Record> records) {
  std::vector<Item> batch;
  size_t bytes = 0;
  for (const connect::Record& record : records) {
    Item item{&record};
    const Result<bool> wanted = encode(item);
    if (wanted && !*wanted) {
      ++tombstones_;
      continue;
    }
    const bool is_full = batch.size() == batch_records_ || bytes + item.text.size() > kBatchBytesMax;
    if (!batch.empty() && (!wanted || is_full || item.target != batch[0].target)) {
      TRY(deliver(batch));
      batch.clear();
      bytes = 0;
    }
    if (wanted) {
      bytes += item.text.size();
      batch.push_back(std::move(item));
    } else {
      TRY(wanted.code() == ErrorCode::invalid_record ? reject(record, wanted.error()) : wanted.error());
      undelivered_ = &record + 1;
    }
  }
  return batch.empty() ? Status() : deliver(batch);
}

Status BatchSink::deliver(std::span<const Item> batch) {
  ASSERT(!batch.empty() && batch[0].record >= undelivered_);
  if (context_.stopping()) return connect::unavailable("the task ends");
  Status sent = send(batch);
  if (sent.code() == ErrorCode::invalid_record && !rejection_failed_) {
    if (batch.size() > 1) {
      TRY(deliver(batch.first(batch.size() / 2)));
      return deliver(batch.subspan(batch.size() / 2));
    }
    sent = reject(*batch[0].record, sent.error());
  }
  TRY(sent);
  undelivered_ = batch.back().record + 1;
  return context_.wall_ms() - committed_ms_ >= kCommitIntervalMs ? commit_progress() : Status();
}

Status BatchSink::reject(const connect::Record& record, const Error& why) {
  Status status = skips_ ? context_.skip(record, why) : context_.reject(record, why);
  ++rejected_;
  rejection_failed_ = !status;
  return status;
}

Status BatchSink::commit_progress() {
  ASSERT(uncommitted_ <= undelivered_);
  std::map<client::TopicPartition, int64_t> next;
  for (; uncommitted_ != undelivered_; ++uncommitted_)
    next[*uncommitted_->origin.where] = uncommitted_->origin.fetched->offset + 1;
  for (const auto& [where, offset] : next) TRY(context_.commit_note(where, offset, ""));
  committed_ms_ = context_.wall_ms();
  return {};
}

std::string BatchSink::joined(std::span<const Item> batch, std::string_view separator) {
  std::string text;
  for (const Item& item : batch) text.append(&item == batch.data() ? "" : separator).append(item.text);
  return text;
}

}  // namespace millrace::connectors
