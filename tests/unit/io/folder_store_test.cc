// A folder as the object store, while its volume goes away.
#include "io/folder_store.h"

#include <atomic>
#include <filesystem>
#include <functional>
#include <thread>

#include "support/catch.h"
#include "unit/io/temp_directory.h"

namespace millrace::io {
namespace {

constexpr int kRounds = 300;

struct FolderRig {
  TempDirectory temp;
  const std::string root = temp.at("store");
  const std::unique_ptr<BlockingStore> store = make_folder_store(root);
  const Payload content{Slice::copy_of(as_bytes("records"))};

  FolderRig() {
    std::filesystem::create_directory(root);
    REQUIRE(store->put("cluster/topic/piece", content).ok());
  }
  /// Takes the root away while another thread repeats `call`. Returns whether every call has returned true.
  bool goes_away_during(const std::function<bool()>& call) const {
    std::atomic<bool> has_begun = false, is_away = false;
    bool all_true = true;
    std::thread caller([&] {
      while (!is_away) {
        all_true = call() && all_true;
        has_begun = true;
      }
    });
    while (!has_begun) std::this_thread::yield();
    std::filesystem::rename(root, temp.at("away"));
    is_away = true;
    caller.join();
    return all_true;
  }
  void bring_back() const { std::filesystem::rename(temp.at("away"), root); }
};

}  // namespace

TEST_CASE("a put does not create the folder of a store whose volume has just gone away") {
  FolderRig r;
  // This put fails after it has made its directories. One that succeeds would spend all of its time in syncs.
  const std::string key = "cluster/topic/" + std::string(300, 'x');
  for (int round = 0; round < kRounds; ++round) {
    REQUIRE(r.goes_away_during([&] { return !r.store->put(key, r.content).ok(); }));
    REQUIRE_FALSE(std::filesystem::exists(r.root));
    r.bring_back();
  }
}

TEST_CASE("an object does not count as missing because its volume has just gone away") {
  FolderRig r;
  const auto gets = [&] { return r.store->get("cluster/topic/piece", 0, 1).code() != ErrorCode::not_found; };
  const auto lists = [&] {
    const Result<ObjectListing> listing = r.store->list("cluster/topic/", "");
    return !listing || listing->objects.size() == 1;
  };
  for (int round = 0; round < kRounds; ++round) {
    REQUIRE(r.goes_away_during(gets));
    r.bring_back();
    REQUIRE(r.goes_away_during(lists));
    r.bring_back();
  }
  CHECK(r.store->get("cluster/topic/other", 0, 1).code() == ErrorCode::not_found);
  CHECK(r.store->list("cluster/other/", "")->objects.empty());
}

}  // namespace millrace::io
