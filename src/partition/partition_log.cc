#include "partition/partition_log.h"

#include <algorithm>
#include <utility>

#include "log/segment/file_names.h"

namespace millrace::partition {

PartitionLog::PartitionLog(PartitionName name, Uuid topic_id, LogHome home,
                           std::shared_ptr<const PartitionConfig> config, std::unique_ptr<log::Log> log,
                           const log::RestingLog& rest)
    : name_(std::move(name)),
      topic_id_(topic_id),
      config_(std::move(config)),
      log_(std::move(log)),
      rest_(log_ ? nullptr : std::make_unique<log::RestingLog>(rest)),
      verified_(log_ ? log_->log_end_offset() : rest.log_end),
      resting_(log_ == nullptr),
      used_(log_ != nullptr),
      changed_(log_ != nullptr) {
  ASSERT(config_ != nullptr);
  move_home(std::move(home));
  aborts_.reset(end());
  if (log_) set_write_options();
}

std::string PartitionLog::directory_name() const {
  return log::partition_directory_name(name_.topic, name_.partition);
}

std::string PartitionLog::path() const {
  return io::join_path(home().path, directory_name());
}

void PartitionLog::set_write_options() {
  const std::shared_ptr<TailBuffer>& buffer = home().tail_buffer;
  log_->writer().set_options(home().writing,
                             buffer ? buffer->files_of(directory_name(), topic_id_) : log::TailFileFactory());
}

void PartitionLog::mark_damaged() {
  damaged_.store(true, std::memory_order_relaxed);
  if (home().state) home().state->note_damage();
}

void PartitionLog::mark_damaged_below(Offset end) {
  damage_end_ = std::max(damage_end_, end);
  if (home().state) home().state->note_damage();
}

void PartitionLog::record_durable_end() {
  if (log_ && home().recorder && !came_back_failed_ && !removed_)
    home().recorder->note(commit_key(), log_->durable_end(), log_->log_start_offset());
}

void PartitionLog::configure(std::shared_ptr<const PartitionConfig> config) {
  config_ = std::move(config);
  if (log_) log_->configure(config_->log);
}

void PartitionLog::set_opened(std::unique_ptr<log::Log> log) {
  install(std::move(log));
  set_write_options();
  forget_verified();
  used_ = true;
  aborts_.reset(end());
}

std::unique_ptr<log::Log> PartitionLog::take_out(bool to_rest) {
  rest_ = std::make_unique<log::RestingLog>(log_->outline());
  if (to_rest) resting_.store(true, std::memory_order_release);
  return std::move(log_);
}

void PartitionLog::put_back(std::unique_ptr<log::Log> log) {
  came_back_failed_ = log->failed();
  install(std::move(log));
  changed_ = true;
}

void PartitionLog::install(std::unique_ptr<log::Log> log) {
  log_ = std::move(log);
  rest_.reset();
  resting_.store(false, std::memory_order_release);
  log_->configure(config_->log);  // it may have changed meanwhile
}

void PartitionLog::set_closed(const log::RestingLog& rest) {
  *rest_ = rest;
  resting_.store(true, std::memory_order_release);
}

void PartitionLog::note_cut(Offset end) {
  verified_.truncate(end);
  aborts_.reset(std::min(aborts_.indexed_from(), end));
  ++cuts_;
}

void PartitionLog::note_compacted(const log::CleanedGroup& group) {
  if (group.horizon.removed_end > Offset(0)) ++cuts_;
  aborts_.reset(std::max(aborts_.indexed_from(), group.next_offset));
}

void PartitionLog::exchange(std::unique_ptr<log::Log>& other, const LogHome& to) {
  std::swap(log_, other);
  // The leadership goes on, so its transactions do. A compaction that was planned for the other log ends.
  std::swap(log_->txn_guard(), other->txn_guard());
  log_->segment_list().next_generation(other->segment_list().generation());
  aborts_.reset(end());
  move_home(to);
  set_write_options();
}

void PartitionLog::move_home(LogHome to) {
  homes_.push_back(std::make_unique<const LogHome>(std::move(to)));
  home_.store(homes_.back().get(), std::memory_order_release);
}

void PartitionLog::forget_verified() {
  verified_.forget(log_ ? log_->log_end_offset() : Offset(0));
}

void PartitionLog::take_over(const log::Log& copy) {
  forget_verified();
  log_->take_over(copy);
}

}  // namespace millrace::partition
