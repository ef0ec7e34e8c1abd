#include "broker/backup/manifest_check.h"

#include "broker/request/view_publisher.h"
#include "tier/remote_log.h"

namespace millrace::broker {
namespace {

constexpr size_t kManifestsAtOnce = 8;

class ManifestCheck : public std::enable_shared_from_this<ManifestCheck> {
 public:
  ManifestCheck(const BackupContext& context, tier::CutPositions positions, int64_t deadline_ms,
                std::function<void(Status)> done)
      : c_(context), unread_(std::move(positions)), deadline_ms_(deadline_ms), done_(std::move(done)) {}

  void read_more() {
    while (!unread_.empty() && status_ && running_ < kManifestsAtOnce) {
      const auto next = unread_.extract(unread_.begin());
      if (const auto manifest = manifest_of(next.key(), next.mapped()))
        read(next.key(), next.mapped(), *manifest);
    }
    if (running_ == 0) c_.env.control_loop->post([self = shared_from_this()] { self->done_(self->status_); });
  }

 private:
  /// nullopt if the cut needs none. If the cut has become impossible, its user notices that.
  std::optional<meta::ObjectRange> manifest_of(const meta::TierKey& key,
                                               const tier::CutPosition& position) const {
    if (c_.views.image().topic(key.topic_id) == nullptr) return std::nullopt;
    const Result<meta::TierState> state = state_at_cut(c_.views.image(), key, position);
    if (!state || state->start >= position.cut.end) return std::nullopt;
    return state->manifest;
  }

  // Not through the cache, which may have a manifest that the store has lost.
  void read(const meta::TierKey& key, const tier::CutPosition& position, const meta::ObjectRange& manifest) {
    if (c_.stopping || c_.env.clock->now().mono_ms >= deadline_ms_) {
      status_ = Error(ErrorCode::request_timed_out, "the time was over before all manifests were read");
      return;
    }
    ++running_;
    const auto on_read = [this, self = shared_from_this(), key, position,
                          manifest](const Result<Slice>& bytes) {
      --running_;
      if (!bytes && manifest_of(key, position) != manifest)
        unread_[key] = position;  // an upload has replaced it meanwhile
      else if (!bytes && status_)
        status_ = failure(key, manifest, bytes.error());
      read_more();
    };
    c_.env.remote->store.get(manifest.key, manifest.position, manifest.size,
                             std::bind_front(tier::verify_range, manifest), *c_.env.control_loop, on_read);
  }

  Error failure(const meta::TierKey& key, const meta::ObjectRange& manifest, const Error& why) const {
    const std::string text = fmt::format("the manifest {} of {} cannot be read: {}", manifest.key,
                                         partition_text(c_.views.image(), key), why.message);
    if (!tier::is_lost(why.code)) return Error(why.code, text);
    return Error(ErrorCode::kafka_storage_error, text + ". Run `millrace backup verify`");
  }

  const BackupContext& c_;
  tier::CutPositions unread_;
  const int64_t deadline_ms_;
  const std::function<void(Status)> done_;
  size_t running_ = 0;
  Status status_;
};

}  // namespace

void check_manifests(const BackupContext& context, tier::CutPositions positions, int64_t deadline_ms,
                     std::function<void(Status)> done) {
  std::make_shared<ManifestCheck>(context, std::move(positions), deadline_ms, std::move(done))->read_more();
}

}  // namespace millrace::broker
