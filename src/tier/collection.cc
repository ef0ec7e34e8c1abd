#include "tier/collection.h"

#include <set>

#include "tier/object_names.h"

namespace millrace::tier {
namespace {

constexpr int64_t kMarkTimeoutMs = 3'600'000;
constexpr size_t kRemovalsAtOnce = 8;

class Collection : public std::enable_shared_from_this<Collection> {
 public:
  Collection(io::Loop& loop, const RemoteStorage& storage, std::string folder, LeaderEpoch epoch,
             meta::TierState state, std::vector<meta::ObjectRange> borrowers,
             std::function<void(Result<size_t>)> done)
      : loop_(loop),
        storage_(storage),
        folder_(std::move(folder)),
        epoch_(epoch),
        state_(std::move(state)),
        done_(std::move(done)),
        roots_(std::move(borrowers)) {
    roots_.push_back(state_.manifest);
  }

  void start() {
    retry_while_pending(
        loop_, kMarkTimeoutMs, [this](const WaiterRef& waiter) { return mark(waiter); },
        [self = shared_from_this()](const Status& marked) {
          marked ? self->list() : self->done_(marked.error());
        });
  }

 private:
  Status mark(const WaiterRef& waiter) {
    for (; !roots_.empty(); roots_.pop_back()) {
      if (!roots_.back().key.empty()) TRY(mark_from(roots_.back(), waiter));
      manifest_.reset();
      marked_ = 0;
    }
    return {};
  }

  Status mark_from(const meta::ObjectRange& root, const WaiterRef& waiter) {
    if (!manifest_) {
      TRY_ASSIGN(manifest_, storage_.manifests->get(root, waiter));
      reached_.insert(root.key);
    }
    for (; marked_ < manifest_->extents.size(); ++marked_) {
      const Extent& extent = manifest_->extents[marked_];
      reached_.insert(extent.range.key);
      if (!extent.is_page) continue;
      TRY_ASSIGN(const auto page, storage_.page(extent, waiter));
      for (const Extent& block : page->extents) reached_.insert(block.range.key);
      storage_.manifests->release(extent.range);
    }
    return {};
  }

  bool is_garbage(const std::string& key) const {
    const std::optional<ObjectName> name = object_name_of(folder_, key);
    if (!name || name->sequence > state_.sequence || reached_.contains(key)) return false;
    return name->sequence <= state_.spared_after || name->sequence > state_.spared_to;
  }

  // A node of the old quorum may still run, and commit the same sequences as the new one. A slightly later epoch proves nothing, because
  // restored disks bring back older ones.
  Status check_no_later_recovery(const io::ObjectListing& listing) const {
    for (const auto& [key, bytes] : listing.objects) {
      const std::optional<ObjectName> name = object_name_of(folder_, key);
      if (!name || int64_t{name->epoch.v} - epoch_.v < meta::kRecoveryEpochStep / 2) continue;
      return Error(
          ErrorCode::fenced_leader_epoch,
          "the object " + key +
              " was written after a forced recovery that these metadata do not know. If this node belongs "
              "to the old quorum, stop it. If its disks were restored, see \"Lost disks and restored copies "
              "of disks\" in "
              "docs/operating/tiered-storage.md");
    }
    return {};
  }

  void list() {
    storage_.store.list(folder_, after_, loop_,
                        [this, self = shared_from_this()](const Result<io::ObjectListing>& listing) {
                          const Status listed = listing ? check_no_later_recovery(*listing) : listing.error();
                          if (!listed) return done_(listed.error());
                          for (const auto& [key, bytes] : listing->objects) {
                            if (!is_garbage(key)) continue;
                            if (is_second_pass_ || key.ends_with(kManifestSuffix)) {
                              garbage_.push_back(key);
                            } else {
                              needs_second_pass_ = true;
                            }
                          }
                          after_ = listing->next;
                          sweep();
                        });
  }

  // The first pass deletes only manifests, so that a manifest that reconcile() finds has all of its objects.
  void sweep() {
    for (; status_ && !garbage_.empty() && removing_ < kRemovalsAtOnce; garbage_.pop_back()) {
      ++removing_;
      storage_.store.remove(garbage_.back(), loop_, [this, self = shared_from_this()](const Status& removed) {
        --removing_;
        ++removed_;
        if (!removed) status_ = removed;
        sweep();
      });
    }
    if (removing_ > 0) return;
    if (!status_) return done_(status_.error());
    if (after_.empty() && (!needs_second_pass_ || std::exchange(is_second_pass_, true)))
      return done_(removed_);
    list();
  }

  io::Loop& loop_;
  const RemoteStorage& storage_;
  const std::string folder_;
  const LeaderEpoch epoch_;
  const meta::TierState state_;
  const std::function<void(Result<size_t>)> done_;

  std::vector<meta::ObjectRange> roots_;  // the manifests that are not marked yet
  std::shared_ptr<const Manifest> manifest_;
  size_t marked_ = 0;  // extents of the manifest
  std::set<std::string> reached_;

  std::string after_;
  std::vector<std::string> garbage_;
  bool needs_second_pass_ = false;
  bool is_second_pass_ = false;
  size_t removing_ = 0;
  size_t removed_ = 0;
  Status status_;
};

}  // namespace

void collect(io::Loop& loop, const RemoteStorage& storage, std::string folder, LeaderEpoch epoch,
             std::optional<meta::TierState> state, std::vector<meta::ObjectRange> borrowers,
             std::function<void(Result<size_t>)> done) {
  const meta::TierState deleted{.sequence = INT64_MAX};
  std::make_shared<Collection>(loop, storage, std::move(folder), epoch, state.value_or(deleted),
                               std::move(borrowers), std::move(done))
      ->start();
}

}  // namespace millrace::tier
