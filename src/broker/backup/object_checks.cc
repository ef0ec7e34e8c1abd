#include "broker/backup/object_checks.h"

#include <fmt/format.h>

#include <ranges>

#include "tier/collection.h"

namespace millrace::broker {
namespace {

constexpr size_t kManifestsAtOnce = 8;

}  // namespace

tier::Task<> check_manifests(const BackupContext& context, const ClusterCut& cut, int64_t deadline_ms) {
  const tier::Store store = context.store();
  const auto keys = cut.states | std::views::keys | std::ranges::to<std::vector>();
  co_return co_await tier::for_each_at_once(keys.size(), kManifestsAtOnce, [&](size_t i) -> tier::Task<> {
    const meta::TierState& state = cut.states.at(keys[i]);
    if (state.start >= state.cut->end) co_return {};
    if (context.stopping || context.now_ms() >= deadline_ms)
      co_return Error(ErrorCode::request_timed_out, "the time was over before all manifests were read");
    const Result<Slice> read = co_await store.get(state.manifest);
    if (read) co_return {};
    const std::string text = fmt::format("the manifest {} of {} cannot be read: {}", state.manifest.key,
                                         partition_text(*cut.image, keys[i]), read.error().message);
    if (!tier::is_lost(read.code())) co_return Error(read.code(), text);
    co_return Error(ErrorCode::kafka_storage_error, text + ". Run `millrace backup verify`");
  });
}

tier::Task<> check_objects_exist(const BackupContext& context, meta::TierState state) {
  if (state.empty()) co_return {};
  const tier::Store store = context.store();
  std::vector<meta::ObjectRange> manifests{state.manifest};
  CO_TRY_ASSIGN(tier::ObjectKeys unseen,
                co_await tier::reached_from(store, *context.env.remote, std::move(manifests)));
  std::set<std::string> folders;
  for (const std::string& key : unseen) folders.insert(key.substr(0, key.rfind('/') + 1));
  for (const std::string& folder : folders) {
    CO_TRY_ASSIGN(const tier::Store::Objects objects, co_await store.list_all(folder));
    for (const auto& object : objects) unseen.erase(object.key);
  }
  for (const std::string& key : unseen) {  // a listing may lack new objects
    const Result<Slice> read = co_await store.get(key, 0, 1);
    if (!read)
      co_return Error(read.code(),
                      fmt::format("the object {} cannot be read: {}", key, read.error().message));
  }
  co_return {};
}

}  // namespace millrace::broker
