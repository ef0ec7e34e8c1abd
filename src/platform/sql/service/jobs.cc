#include "platform/sql/service/jobs.h"

#include "platform/sql/service/errors.h"

namespace millrace::sql {

namespace {

constexpr int64_t kSpareJobs = 4;

}  // namespace

Error too_many_requests() {
  return refusal(Refusal::overloaded,
                 "Too many requests are running, in total or for this user (ksql.max.concurrent.requests).");
}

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

bool Jobs::has_room_locked(const std::string& user, int64_t wanted, int64_t limit,
                           int64_t (*held)(const Entry&)) const {
  int64_t free = limit;
  int64_t own = 0;
  for (const Entry& entry : entries_) {
    free -= held(entry);
    if (entry.user == user) own += held(entry);
  }
  return wanted == 0 || (wanted <= free && (!limits_.shared_by_users || own < free));
}

void Jobs::start(const http::ExchangePtr& exchange, std::function<void(Job&)> work, bool urgent) {
  const auto refuse = [&](const Error& error) { exchange->respond(failure_response(error_entity(error))); };
  const std::lock_guard lock(mutex_);
  if (stopping_) return refuse(Error(ErrorCode::cancelled, "The server is stopping."));
  entries_.remove_if([](Entry& old) {
    if (!old.job) old.thread.join();
    return !old.job;
  });
  const std::string& user = exchange->request().principal.text;
  const bool spare =
      !has_room_locked(user, 1, limits_.requests, [](const Entry& e) -> int64_t { return !e.job->spare(); });
  if (spare && !(urgent && has_room_locked(user, 1, kSpareJobs,
                                           [](const Entry& e) -> int64_t { return e.job->spare(); })))
    return refuse(too_many_requests());
  Entry& entry = entries_.emplace_back(Entry{std::make_shared<Job>(exchange, spare), user});
  exchange->on_close(
      [job = entry.job] { job->stop(Error(ErrorCode::cancelled, "The client has disconnected.")); });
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
  if (!has_room_locked(query.user, 1, limits_.queries,
                       [](const Entry& e) -> int64_t { return e.runs_query(); }))
    return refusal(Refusal::too_many_push_queries,
                   "Too many push queries are running, in total or for this user (ksql.max.push.queries).");
  if (!has_room_locked(query.user, query.cache_bytes, limits_.cache_bytes,
                       [](const Entry& e) { return e.runs_query() ? e.query->cache_bytes : 0; }))
    return refusal(Refusal::too_many_push_queries,
                   "The caches of push queries, in total or for this user, would be too large "
                   "(ksql.query.transient.max.bytes.buffering.total). End one, or set a smaller "
                   "cache.max.bytes.buffering.");
  std::ranges::find_if(entries_, [&](const Entry& e) { return e.job.get() == &job; })->query =
      std::move(query);
  return {};
}

std::vector<TransientQuery> Jobs::queries() const {
  const std::lock_guard lock(mutex_);
  std::vector<TransientQuery> all;
  for (const Entry& entry : entries_) {
    if (entry.runs_query()) all.push_back(*entry.query);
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
