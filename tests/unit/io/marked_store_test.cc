// A node's store, while another one takes its place.
#include "io/marked_store.h"

#include <filesystem>
#include <fstream>
#include <functional>

#include "io/folder_store.h"
#include "support/catch.h"
#include "unit/io/temp_directory.h"

namespace millrace::io {
namespace {

/// Calls `around` before and after each request for an object that is no marker.
class HookedStore final : public BlockingStore {
 public:
  HookedStore(const std::string& root, const std::function<void()>& around)
      : store_(make_folder_store(root)), around_(around) {}

  Status put(const std::string& key, const Payload& content) override {
    return hooked(key, [&] { return store_->put(key, content); });
  }
  Result<Slice> get(const std::string& key, uint64_t position, size_t size) override {
    return hooked(key, [&] { return store_->get(key, position, size); });
  }
  Result<ObjectListing> list(const std::string& folder, const std::string& after) override {
    return hooked(folder, [&] { return store_->list(folder, after); });
  }
  Status remove(const std::string& key) override { return store_->remove(key); }

 private:
  template <class Request>
  std::invoke_result_t<Request> hooked(const std::string& key, const Request& request) {
    if (key.contains("markers")) return request();
    around_();
    auto result = request();
    around_();
    return result;
  }

  const std::unique_ptr<BlockingStore> store_;
  const std::function<void()>& around_;
};

struct MarkedRig {
  TempDirectory temp;
  const std::string root = temp.at("store");
  const std::string record = temp.at("record");
  const Payload content{Slice::copy_of(as_bytes("records"))};
  int calls_until_swap = -1;
  const std::function<void()> around = [this] {
    if (calls_until_swap-- == 0) swap_folders();
  };
  std::unique_ptr<BlockingStore> store;

  MarkedRig() {
    std::filesystem::create_directory(root);
    std::filesystem::create_directory(temp.at("other"));
    restart();
    REQUIRE(store->put("cluster/piece", content).ok());
  }
  void restart() { store = make_marked_store(std::make_unique<HookedStore>(root, around), record); }
  void swap_folders() const {
    std::filesystem::rename(root, temp.at("between"));
    std::filesystem::rename(temp.at("other"), root);
    std::filesystem::rename(temp.at("between"), temp.at("other"));
  }
};

}  // namespace

TEST_CASE("a node neither writes nor deletes in a store without its marker, also after a restart") {
  MarkedRig r;
  r.swap_folders();
  const auto other_node = make_marked_store(make_folder_store(r.root), r.temp.at("other-record"));
  REQUIRE(other_node->put("cluster/foreign", r.content).ok());
  for (int start = 0; start < 2; ++start, r.restart()) {
    CHECK(r.store->put("cluster/new", r.content).code() == ErrorCode::io_error);
    CHECK(r.store->remove("cluster/foreign").code() == ErrorCode::io_error);
    CHECK(r.store->get("cluster/piece", 0, 1).code() == ErrorCode::io_error);
    CHECK(r.store->list("cluster/", "").code() == ErrorCode::io_error);
  }
  CHECK(other_node->get("cluster/new", 0, 1).code() == ErrorCode::not_found);
  CHECK(other_node->get("cluster/foreign", 0, 1).ok());

  r.swap_folders();
  CHECK(r.store->put("cluster/new", r.content).ok());
  CHECK(r.store->get("cluster/foreign", 0, 1).code() == ErrorCode::not_found);
}

TEST_CASE("a request does not count if the store is replaced after the check") {
  MarkedRig r;
  r.calls_until_swap = 0;
  SECTION("a put") {
    CHECK(r.store->put("cluster/new", r.content).code() == ErrorCode::io_error);
  }
  SECTION("a listing") {
    CHECK(r.store->list("cluster/", "").code() == ErrorCode::io_error);
  }
}

TEST_CASE("an object is not missing if the right store has returned just after the get") {
  MarkedRig r;
  r.swap_folders();
  r.calls_until_swap = 1;
  CHECK(r.store->get("cluster/piece", 0, 1).ok());
}

TEST_CASE("a damaged record of the marker stops the store until it is removed") {
  MarkedRig r;
  std::ofstream(r.record) << GENERATE("", "cluster/\n", "../record");
  r.restart();
  const Status refused = r.store->put("cluster/new", r.content);
  REQUIRE(refused.code() == ErrorCode::io_error);
  CHECK(refused.error().message.starts_with(r.record + " is damaged"));
  std::filesystem::remove(r.record);
  CHECK(r.store->put("cluster/new", r.content).ok());
}

}  // namespace millrace::io
