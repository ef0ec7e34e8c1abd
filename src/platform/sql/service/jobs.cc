#include "platform/sql/service/jobs.h"

#include <nlohmann/json.hpp>
#include "platform/sql/service/errors.h"

namespace millrace::sql {

void Job::stop(Status reason) {
  const std::lock_guard lock(signals_->mutex);
  if (!stopped_.exchange(true)) reason_ = std::move(reason);
  signals_->changed.notify_all();
}

Status Job::stop_reason() {
  const std::lock_guard lock(signals_->mutex);
  return reason_;
}

bool Job::pause(int64_t ms) {
  std::unique_lock lock(signals_->mutex);
  return !signals_->changed.wait_for(lock, std::chrono::milliseconds(ms), [this] { return stopped_.load(); });
}

bool Job::write(std::string piece) {
  if (exchange_->write(std::move(piece))) return !stopped_;
  exchange_->when_writable([signals = signals_] {
    const std::lock_guard held(signals->mutex);
    signals->writable = true;
    signals->changed.notify_all();
  });
  std::unique_lock lock(signals_->mutex);
  signals_->changed.wait(lock, [this] { return stopped_ || std::exchange(signals_->writable, false); });
  return !stopped_;
}

bool Job::read(std::string& out) {
  exchange_->read([signals = signals_](std::string bytes, bool last) {
    const std::lock_guard held(signals->mutex);
    signals->piece.emplace(std::move(bytes), last);
    signals->changed.notify_all();
  });
  std::unique_lock lock(signals_->mutex);
  signals_->changed.wait(lock, [this] { return stopped_ || signals_->piece; });
  if (stopped_) return false;
  out += signals_->piece->first;
  return !std::exchange(signals_->piece, std::nullopt)->second;
}

void Jobs::start(const http::ExchangePtr& exchange, std::function<void(Job&)> work) {
  const auto refuse = [&](const Error& error) { exchange->respond(failure_response(error_entity(error))); };
  const std::lock_guard lock(mutex_);
  if (stopping_) return refuse(Error(ErrorCode::cancelled, "The server is stopping."));
  entries_.remove_if([](Entry& old) {
    if (!old.job) old.thread.join();
    return !old.job;
  });
  if (std::ssize(entries_) >= jobs_max_)
    return refuse(
        refusal(Refusal::overloaded, "Too many requests are running (ksql.max.concurrent.requests)."));
  Entry& entry = entries_.emplace_back(Entry{std::make_shared<Job>(exchange)});
  exchange->on_close([job = entry.job] { job->stop(Error(ErrorCode::cancelled, "The client has left.")); });
  try {
    entry.thread = std::thread([this, &entry, run = std::move(work)] {
      run(*entry.job);
      const std::lock_guard held(mutex_);
      entry.query.reset();
      entry.job.reset();
    });
  } catch (const std::system_error&) {
    entries_.pop_back();
    refuse(refusal(Refusal::overloaded, "The server cannot start another thread."));
  }
}

Status Jobs::declare(const Job& job, TransientQuery query) {
  const std::lock_guard lock(mutex_);
  if (std::ranges::count_if(entries_, [](const Entry& e) { return e.query && !e.job->stopped(); }) >=
      queries_max_)
    return refusal(Refusal::too_many_push_queries,
                   "Too many push queries are running (ksql.max.push.queries).");
  std::ranges::find_if(entries_, [&](const Entry& e) { return e.job.get() == &job; })->query =
      std::move(query);
  return {};
}

std::vector<TransientQuery> Jobs::queries() const {
  const std::lock_guard lock(mutex_);
  std::vector<TransientQuery> all;
  for (const Entry& entry : entries_) {
    if (entry.query && !entry.job->stopped()) all.push_back(*entry.query);
  }
  return all;
}

void Jobs::stop_query(const std::string& id) {
  const std::lock_guard lock(mutex_);
  for (const Entry& entry : entries_) {
    if (entry.query && entry.query->id == id) entry.job->stop();
  }
}

void Jobs::stop() {
  const std::lock_guard lock(mutex_);
  stopping_ = true;
  for (const Entry& entry : entries_) {
    if (entry.job) entry.job->stop(Error(ErrorCode::cancelled, "The server is stopping."));
  }
}

void Jobs::join() {
  stop();
  for (Entry& entry : entries_) entry.thread.join();
  entries_.clear();
}

}  // namespace millrace::sql
