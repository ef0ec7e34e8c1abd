#include "tier/upload.h"

#include <fmt/format.h>

#include <deque>
#include <map>

#include "base/binary/crc32c.h"
#include "tier/object_names.h"

namespace millrace::tier {
namespace {

constexpr int64_t kManifestTimeoutMs = 60'000;
constexpr size_t kCandidatesMax = 16;

/// The steps that all changes share.
class Change : public std::enable_shared_from_this<Change> {
 public:
  explicit Change(LeaderContext leader) : leader_(std::move(leader)) {}
  virtual ~Change() = default;

 protected:
  virtual void finish(const Status& status) = 0;

  /// A callback that ends the change after an error, and otherwise passes the value to `next`.
  template <class Next>
  auto then(Next next) {
    return [self = shared_from_this(), next](const auto& result) {
      if (!result) return self->finish(result.error());
      if constexpr (std::is_invocable_v<Next>) {
        next();
      } else {
        next(*result);
      }
    };
  }

  /// `done` must keep this object alive.
  void await(std::function<Status(const WaiterRef&)> attempt, std::function<void(Status)> done) {
    retry_while_pending(leader_.loop, kManifestTimeoutMs, std::move(attempt), std::move(done));
  }

  /// Begins the edit with the committed manifest. One whose records are all deleted is not read, so that deleting them
  /// is a way out if it is lost.
  Status load(const WaiterRef& waiter) {
    if (leader_.state.empty()) return {};
    const auto manifest = leader_.storage.manifests->get(leader_.state.manifest, waiter);
    // The metadata come from an old copy of the disks, and the retention has removed everything since.
    if (manifest.code() == ErrorCode::not_found && leader_.state.max_timestamp >= 0 &&
        leader_.state.max_timestamp < leader_.limits.timestamp_min) {
      edit_.state().start = leader_.state.end;
      return {};
    }
    if (!manifest)
      return Error(manifest.code(), fmt::format("{} (it lists the records before offset {})",
                                                manifest.error().message, leader_.state.end.v));
    edit_ = ManifestEdit(leader_.state, (*manifest)->extents);
    return {};
  }

  std::string new_key(std::string_view suffix) const {
    return object_key(leader_.folder, sequence_, leader_.epoch, leader_.random.next_u64(), suffix);
  }

  void store_and_commit() {
    edit_.state().sequence = sequence_;
    const auto key = [this](std::string_view suffix) { return new_key(suffix); };
    for (NewObject& object : edit_.finish(leader_.topic_id, leader_.partition, leader_.is_tiered,
                                          leader_.sizes.page_extents, key))
      objects_.push_back(std::move(object));
    put_next();
  }

  const LeaderContext leader_;
  int64_t sequence_ = leader_.state.sequence + 1;
  ManifestEdit edit_{leader_.state, {}};
  std::deque<NewObject> objects_;

 private:
  void put_next() {
    if (objects_.empty()) return leader_.commit(edit_.state(), then([this] { finish({}); }));
    NewObject object = std::move(objects_.front());
    objects_.pop_front();
    leader_.storage.store.put(object.key, std::move(object.content), leader_.loop,
                              then([this] { put_next(); }));
  }
};

class Upload final : public Change {
 public:
  Upload(LeaderContext leader, UploadKind kind, int64_t now_ms, std::function<void(Result<Uploaded>)> done)
      : Change(std::move(leader)), kind_(kind), now_ms_(now_ms), done_(std::move(done)) {}

  void start() {
    if (kind_ == UploadKind::replace || kind_ == UploadKind::renew) return replace();
    if (leader_.is_tiered && !leader_.state.empty() && leader_.state.end < leader_.local_start) {
      return finish(
          Error(ErrorCode::corrupt,
                fmt::format("the offsets {} to {} are neither on this broker nor in the object store; see "
                            "\"Missing or damaged objects\" in docs/operating/tiered-storage.md",
                            leader_.state.end.v, leader_.local_start.v - 1)));
    }
    await([this](const WaiterRef& waiter) { return load(waiter); }, after_reading([this] { trim(); }));
  }

 private:
  /// As then(), but a backup whose manifest or page is lost is replaced.
  std::function<void(Status)> after_reading(std::function<void()> next) {
    return [this, next = then(std::move(next))](const Status& status) {
      is_lost(status.code()) && !leader_.is_tiered ? replace() : next(status);
    };
  }

  void replace() {
    kind_ = UploadKind::replace;
    edit_ = ManifestEdit({.start = leader_.local_start, .end = leader_.local_start}, {});
    edit_.state().spare_as(leader_.state);
    piece_.content = {};
    read_block();
  }

  void trim() {
    if (leader_.state.empty()) edit_.state().start = std::max(leader_.state.start, leader_.local_start);
    await(
        [this](const WaiterRef& waiter) -> Status {
          if (leader_.state.cut && edit_.oldest())
            TRY(edit_.truncate(leader_.state.end, leader_.storage, waiter));
          TRY(edit_.expire(leader_.limits, leader_.storage, waiter));
          return kind_ == UploadKind::none ? Status() : edit_.find_split_aborts(leader_.storage, waiter);
        },
        after_reading([this] { read_block(); }));
  }

  void read_block() {
    const Offset from = edit_.state().covered_end();
    if (kind_ == UploadKind::none || from >= leader_.stable_end) return write();
    if (piece_.content.size() + leader_.sizes.block_bytes > leader_.sizes.piece_bytes &&
        piece_.content.size() > 0)
      return takes_all_ ? put_piece() : write();
    leader_.read(from, leader_.sizes.block_bytes,
                 then([this, from](const LocalBatches& read) { add(from, read); }));
  }

  // Blocks that were uploaded before a tombstone or a marker was removed would bring back what it has deleted.
  void add(Offset from, const LocalBatches& read) {
    if (!leader_.is_tiered && read.horizon.removed_end > from) {
      if (kind_ != UploadKind::replace) return replace();
      if (read.removals != leader_.removals)
        return finish(Error(ErrorCode::cancelled, "compaction has removed tombstones during the upload"));
      takes_all_ = true;
    }
    if (read.batches.bytes.empty()) return takes_all_ ? finish(ErrorCode::offset_not_available) : write();
    if (read.horizon.compacted_end > from)
      edit_.state().compacted_end = std::max(edit_.state().compacted_end, read.horizon.compacted_end);
    bytes_ += read.batches.bytes.size();
    edit_.append(read.batches, now_ms_, piece_);
    read_block();
  }

  void put_piece() {
    NewObject full = std::exchange(piece_, {new_key(kPieceSuffix)});
    leader_.storage.store.put(full.key, std::move(full.content), leader_.loop,
                              then([this] { read_block(); }));
  }

  void write() {
    const bool drops_blocks =
        edit_.oldest() ? edit_.state() != leader_.state : !leader_.state.manifest.key.empty();
    if (bytes_ == 0 && !drops_blocks && kind_ != UploadKind::replace && !leader_.state.cut) return finish({});
    if (piece_.content.size() > 0) objects_.push_back(std::move(piece_));
    store_and_commit();
  }

  void finish(const Status& status) override {
    if (!status) return done_(status.error());
    done_(Uploaded{bytes_, edit_.oldest()});
  }

  UploadKind kind_;
  const int64_t now_ms_;
  const std::function<void(Result<Uploaded>)> done_;
  // Until the seal is in the store, a new leader may need the records of the cut.
  bool takes_all_ = leader_.state.cut.has_value() || kind_ == UploadKind::renew;
  NewObject piece_{new_key(kPieceSuffix)};
  uint64_t bytes_ = 0;
};

class BorrowedCopy final : public Change {
 public:
  BorrowedCopy(LeaderContext leader, std::string own, std::function<void(Result<Uploaded>)> done)
      : Change(std::move(leader)), own_(std::move(own)), done_(std::move(done)) {}

  void start() {
    await(
        [this](const WaiterRef& waiter) -> Status {
          TRY(load(waiter));
          TRY_ASSIGN(blocks_,
                     edit_.next_foreign_blocks(own_, leader_.sizes.piece_bytes, leader_.storage, waiter));
          return {};
        },
        then([this] { copy(0); }));
  }

 private:
  void copy(size_t index) {
    if (index == blocks_.size()) {
      bytes_ = piece_.content.size();
      if (bytes_ > 0) objects_.push_back(std::move(piece_));
      return store_and_commit();
    }
    meta::ObjectRange& range = blocks_[index]->range;
    const auto fail = [this, &range](ErrorCode code, std::string_view why) {
      finish(Error(
          code, fmt::format("the object {} of the restored cluster cannot be copied: {}", range.key, why)));
    };
    if (range.size == 0 || range.size > kRangeBytesMax)
      return fail(ErrorCode::corrupt, "its size is impossible");
    leader_.storage.store.get(
        range.key, range.position, range.size, std::bind_front(verify_range, range), leader_.loop,
        [this, self = shared_from_this(), &range, index, fail](const Result<Slice>& bytes) {
          if (!bytes) return fail(bytes.code(), bytes.error().message);
          range.key = piece_.key;
          range.position = piece_.content.size();
          piece_.content.append(*bytes);
          copy(index + 1);
        });
  }

  void finish(const Status& status) override {
    if (!status) return done_(status.error());
    done_(Uploaded{bytes_, edit_.oldest()});
  }

  const std::string own_;
  const std::function<void(Result<Uploaded>)> done_;
  std::vector<Extent*> blocks_;
  NewObject piece_{new_key(kPieceSuffix)};
  uint64_t bytes_ = 0;
};

// The manifests above the committed sequence usually continue the committed one. But if an older copy of the disks was restored and used
// before the present one, they have other records at the same offsets.
class Reconciliation final : public Change {
 public:
  Reconciliation(LeaderContext leader, bool has_state, std::optional<Offset> first_log_end,
                 std::function<void(Status)> done)
      : Change(std::move(leader)),
        has_state_(has_state),
        first_log_end_(first_log_end),
        done_(std::move(done)) {}

  void start() {
    if (!leader_.is_tiered) return list([this] { decide_for_backup(); });
    list([this] {
      await([this](const WaiterRef& waiter) { return load(waiter); },
            [this, self = shared_from_this()](const Status& loaded) { decide(loaded); });
    });
  }

 private:
  /// Finds the newest manifests that were not tried yet.
  void list(std::function<void()> next, const std::string& after = {}) {
    leader_.storage.store.list(leader_.folder,
                               after.empty() ? sequence_prefix(leader_.folder, sequence_) : after,
                               leader_.loop, then([this, next](const io::ObjectListing& listing) {
                                 for (const auto& [key, bytes] : listing.objects) note(key, bytes);
                                 listing.next.empty() ? next() : list(next, listing.next);
                               }));
  }

  void note(const std::string& key, uint64_t bytes) {
    const int64_t sequence = object_name_of(leader_.folder, key).value_or(ObjectName{}).sequence;
    if (sequence <= leader_.state.sequence) return;
    newest_ = std::max(newest_, sequence);
    if (!tried_.manifest.key.empty() && key >= tried_.manifest.key) return;
    if (key.ends_with(kManifestSuffix) && bytes > 0 && bytes <= kRangeBytesMax) candidates_[key] = bytes;
    if (candidates_.size() > kCandidatesMax) candidates_.erase(candidates_.begin());
  }

  bool lacks_records() const { return !loaded_ || leader_.state.covered_end() < leader_.local_start; }

  // Objects of the next sequence alone prove nothing: every upload that was not committed leaves some.
  bool has_gone_back() const { return newest_ > sequence_; }

  void decide(const Status& loaded) {
    if (!loaded && loaded.code() != ErrorCode::not_found) return finish(loaded);
    loaded_ = loaded;
    // Committing the same state shows that it is not only this broker's copy of the metadata that is old.
    if (!candidates_.empty()) return leader_.commit(leader_.state, then([this] { try_candidate(); }));
    has_state_ ? finish(loaded) : commit(leader_.state);
  }

  // Switching tiering off raises the sequence, so even a tiered manifest of the next sequence shows that the metadata are old.
  void decide_for_backup() { candidates_.empty() ? continue_backup() : try_candidate(); }

  void continue_backup() {
    if (has_gone_back()) return commit(with_earlier_spared(new_backup()));
    has_state_ ? finish({}) : commit(leader_.state);
  }

  // The collector of another history may have deleted pieces of the committed manifest.
  meta::TierState new_backup() const {
    meta::TierState state = leader_.state.cut ? leader_.state : meta::TierState();
    state.sequence = newest_ + 1;
    return state;
  }

  // The topic was tiered after these metadata were written, so the store may have the only copy of some records.
  void protect_tier() {
    if (tried_.end < leader_.local_start) return leave_out_older_records(new_backup());
    if (tried_.start >= leader_.local_start) {
      report_lost_records();
      return commit(with_spared_objects(new_backup()));
    }
    ask_for_setting("remote.storage.enable=true");
  }

  // While the sequence stays, the collector deletes none of these objects.
  void ask_for_setting(std::string_view setting) {
    const std::string advice = fmt::format(
        "the metadata are older than the object store, which alone has the offsets {} to {}. To get them "
        "back, set {} for the topic again. In the same command, give it the retention that it had, because "
        "a shorter one deletes them",
        tried_.start.v, leader_.local_start.v - 1, setting);
    finish(Error(ErrorCode::invalid_config, advice));
  }

  void leave_out_older_records(meta::TierState state) {
    leader_.trace.error(
        "{}: the object store has older records that the metadata do not know, and that the topic cannot "
        "continue. It begins at offset {}, and their objects are kept",
        leader_.name, leader_.local_start.v);
    state.sequence = newest_ + 1;
    commit(with_spared_objects(std::move(state)));
  }

  void commit(const meta::TierState& state) {
    leader_.commit(state, then([this] { finish({}); }));
  }

  void try_candidate() {
    if (candidates_.empty())
      return list([this] { candidates_.empty() ? end_without_candidate() : try_candidate(); });
    const auto newest = candidates_.extract(std::prev(candidates_.end()));
    const std::string& key = newest.key();
    leader_.storage.store.get(
        key, 0, newest.mapped(), {}, leader_.loop, then([this, key](const Slice& bytes) {
          Result<Manifest> manifest = Manifest::decode(bytes);
          if (!manifest || !manifest->record || !manifest->record->state)
            return finish(Error(ErrorCode::corrupt, "the object " + key + " is damaged"));
          tried_ = *manifest->record->state;
          tried_.manifest = {key, 0, static_cast<uint32_t>(bytes.size()), crc32c(bytes.view())};
          tried_extents_ = std::move(manifest->extents);
          if (leader_.is_tiered) return compare_histories();
          manifest->is_tiered ? protect_tier() : continue_backup();
        }));
  }

  // If the committed state has records, upload() stops at the gap instead.
  void end_without_candidate() {
    leader_.state.empty() ? leave_out_older_records(leader_.state) : finish(loaded_);
  }

  void compare_histories() {
    const meta::TierState& own = leader_.state;
    const bool has_nothing_more = !lacks_records() || (own.empty() && tried_.start >= leader_.local_start);
    if (!has_gone_back() && has_nothing_more) return keep_own();
    if (tried_.end < own.end) return reject();
    if (tried_.end < end_) return lacks_records() ? try_candidate() : keep_own();
    if (!own.knows_history()) return adopt();
    if (tried_.start < own.history.end)
      return find_history(tried_, [this](bool is_found) { is_found ? adopt() : reject(); });
    // Nothing shows which history has deleted these records, so they stay unless their newest object is gone, too.
    if (lacks_records() || own.start >= own.history.end) return adopt();
    find_history(own, [this](bool is_found) { is_found ? keep_own() : adopt(); });
  }

  /// Whether the objects of `state` continue the history of the committed state. `state` must outlive the call.
  void find_history(const meta::TierState& state, std::function<void(bool)> next) {
    const auto is_found = std::make_shared<bool>(false);
    const auto read = [this, &state, is_found](const WaiterRef& waiter) -> Status {
      const meta::TierHistory& own = leader_.state.history;
      const Result<meta::TierHistory> found = RemoteLog(leader_.storage, state, own.end, waiter).history();
      if (found.code() == ErrorCode::not_found) return {};
      TRY(found);
      *is_found = found->matches(own);
      return {};
    };
    await(read, then([is_found, next] { next(*is_found); }));
  }

  void reject() {
    has_other_history_ = true;
    lacks_records() ? try_candidate() : keep_own();
  }

  // The higher sequence ends the search for later leaders, too. They could not tell an upload that was not committed from
  // one that older metadata lack, once its records have expired.
  void keep_own() {
    meta::TierState state = leader_.state;
    state.sequence = newest_ + 1;
    commit(report_lost_records() ? with_spared_objects(state) : with_earlier_spared(state));
  }

  // Above `end_`, the manifest may have other records than this log, so those are uploaded again.
  void adopt() {
    // The controller accepts no first records then. A single upload may be one that it has refused for that reason.
    if (!leader_.uploads && leader_.state.empty() && !leader_.state.cut && tried_.start < end_) {
      return has_gone_back() ? ask_for_setting("remote.log.copy.disable=false")
                             : leave_out_older_records(leader_.state);
    }
    leader_.trace.warn(
        "{}: the metadata are older than the object store; the records below offset {} are taken from {}",
        leader_.name, end_.v, tried_.manifest.key);
    meta::TierState state = report_lost_records() ? with_spared_objects(tried_) : tried_;
    if (state.history.end > end_) state.history = leader_.state.history;
    sequence_ = newest_ + 1;
    edit_ = ManifestEdit(std::move(state), std::move(tried_extents_));
    await([this](const WaiterRef& waiter) { return edit_.truncate(end_, leader_.storage, waiter); },
          then([this] { store_and_commit(); }));
  }

  /// Returns whether there are any.
  bool report_lost_records() const {
    if (has_other_history_) {
      leader_.trace.error(
          "{}: the object store also has records that were written after another copy of the disks was "
          "restored. They are not part of this topic, but their objects are kept",
          leader_.name);
    } else if (first_log_end_ && tried_.end > *first_log_end_) {
      leader_.trace.error(
          "{}: the brokers have lost the offsets {} to {}. The objects of {} have them, and are kept",
          leader_.name, first_log_end_->v, tried_.end.v - 1, tried_.manifest.key);
    } else {
      return false;
    }
    return true;
  }

  meta::TierState with_spared_objects(meta::TierState state) const {
    state.spare(leader_.state.sequence, newest_);
    return state;
  }

  // After an earlier restore, only the manifests may remember them.
  meta::TierState with_earlier_spared(meta::TierState state) const {
    state.spare_as(tried_);
    return state;
  }

  void finish(const Status& status) override { done_(status); }

  const bool has_state_;
  const std::optional<Offset> first_log_end_;
  const std::function<void(Status)> done_;
  const Offset end_ = std::max(leader_.state.covered_end(), leader_.local_start);  // the store must reach it
  int64_t newest_ = 0;                          // the greatest sequence in the store
  std::map<std::string, uint64_t> candidates_;  // the newest manifests and their sizes
  Status loaded_;                               // of the committed manifest
  meta::TierState tried_;                       // of the latest candidate
  std::vector<Extent> tried_extents_;
  bool has_other_history_ = false;
};

}  // namespace

void upload(LeaderContext leader, UploadKind kind, int64_t now_ms,
            std::function<void(Result<Uploaded>)> done) {
  std::make_shared<Upload>(std::move(leader), kind, now_ms, std::move(done))->start();
}

void copy_borrowed(LeaderContext leader, std::string own, std::function<void(Result<Uploaded>)> done) {
  std::make_shared<BorrowedCopy>(std::move(leader), std::move(own), std::move(done))->start();
}

void reconcile(LeaderContext leader, bool has_state, std::optional<Offset> first_log_end,
               std::function<void(Status)> done) {
  std::make_shared<Reconciliation>(std::move(leader), has_state, first_log_end, std::move(done))->start();
}

}  // namespace millrace::tier
