#include "io/marked_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>

#include "base/strings/hex.h"
#include "io/posix_disk.h"
#include "io/posix_random.h"

namespace millrace::io {
namespace {

class MarkedStore final : public BlockingStore {
 public:
  MarkedStore(std::unique_ptr<BlockingStore> store, std::string record_path)
      : store_(std::move(store)), record_path_(std::move(record_path)) {}

  // The store can be replaced at any moment, so it is checked both before and after a request.
  Status put(const std::string& key, const Payload& content) override {
    TRY(mark(key));
    TRY(check());
    TRY(store_->put(key, content));
    return check();
  }

  Result<Slice> get(const std::string& key, uint64_t position, size_t size) override {
    Result<Slice> found = store_->get(key, position, size);
    if (found.code() != ErrorCode::not_found) return found;
    TRY(check());
    found = store_->get(key, position, size);
    TRY(check());
    return found;
  }

  Result<ObjectListing> list(const std::string& folder, const std::string& after) override {
    TRY(check());
    TRY_ASSIGN(ObjectListing listing, store_->list(folder, after));
    TRY(check());
    return listing;
  }

  Status remove(const std::string& key) override {
    TRY(check());
    return store_->remove(key);
  }

  void cancel() override { store_->cancel(); }

 private:
  static constexpr size_t kRecordBytesMax = 1'000;

  Status check() {
    TRY_ASSIGN(const std::string key, marker());
    if (key.empty()) return {};
    const Result<Slice> found = store_->get(key, 0, 1);
    if (found.code() == ErrorCode::not_found)
      return Error(
          ErrorCode::io_error,
          fmt::format(
              "this is not the store that the broker has used before: it lacks the marker {}. Mount "
              "its volume, or correct remote.log.storage.url. If the store is lost, see \"The store is "
              "lost\" in docs/operating/tiered-storage.md",
              key));
    TRY(found);
    return {};
  }

  Status mark(const std::string& beside) {
    const std::lock_guard lock(mutex_);
    TRY(load());
    if (!marker_->empty()) return {};
    const std::string key = fmt::format("{}markers/{}", beside.substr(0, beside.find('/') + 1), new_name_);
    TRY(store_->put(key, Payload(to_bytes("A Millrace broker recognizes its store by this object.\n"))));
    TRY(disk_.replace_file(record_path_, as_bytes(key)));
    marker_ = key;
    return {};
  }

  Result<std::string> marker() {
    const std::lock_guard lock(mutex_);
    TRY(load());
    return *marker_;
  }

  Status load() {
    if (marker_) return {};
    const Result<Bytes> record = disk_.read_file(record_path_, kRecordBytesMax);
    if (record.code() == ErrorCode::not_found) {
      marker_.emplace();
      return {};
    }
    TRY(record);
    const std::string_view key = as_text(*record);
    const auto is_plain = [](unsigned char c) { return std::isalnum(c) != 0 || c == '/'; };
    // Not `corrupt`, which callers take for a damaged object.
    if (key.empty() || !std::ranges::all_of(key, is_plain))
      return Error(
          ErrorCode::io_error,
          record_path_ +
              " is damaged. Make sure that the broker has the right object store, and remove that file");
    marker_ = key;
    return {};
  }

  const std::unique_ptr<BlockingStore> store_;
  const std::string record_path_;
  const std::string new_name_ = hex_of(PosixRandom().uuid().bytes);  // the same for each attempt to mark
  PosixDisk disk_{PosixDiskOptions{4, 1}};  // its own, so that its errors take no data directory offline
  std::mutex mutex_;                        // only the threads of the store take it, and no loop
  std::optional<std::string> marker_;       // nullopt: the record is not read yet; empty: there is none
};

}  // namespace

std::unique_ptr<BlockingStore> make_marked_store(std::unique_ptr<BlockingStore> store,
                                                 std::string record_path) {
  return std::make_unique<MarkedStore>(std::move(store), std::move(record_path));
}

}  // namespace millrace::io
