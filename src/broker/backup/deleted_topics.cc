#include "broker/backup/deleted_topics.h"

#include <ranges>

#include "broker/request/view_publisher.h"
#include "tier/restore_points.h"

namespace millrace::broker {

tier::Task<std::map<std::string, int64_t>> DeletedTopics::find(const BackupContext& context) {
  const meta::Image image = context.views.image();
  const tier::RestorePoints points = tier::finished_points(image);
  std::map<Uuid, Search> searches;
  image.tiers().for_each([&](const meta::TierKey& key, const meta::TierRef&) {
    if (image.topic(key.topic_id) != nullptr) return;
    const auto known = searches_.find(key.topic_id);
    searches[key.topic_id] = known == searches_.end() ? Search() : known->second;
  });
  for (const auto& [number, point] : points | std::views::reverse) {
    const auto is_open = [&](const Search& search) {
      return number > std::max(search.searched_to, search.point);
    };
    if (std::ranges::none_of(searches | std::views::values, is_open)) break;
    const Result<meta::Image> loaded =
        co_await tier::load_point(context.store(), *context.env.disk, point.object);
    if (tier::is_lost(loaded.code())) continue;
    CO_TRY(loaded);
    for (auto& [id, search] : searches) {
      const meta::TierRef state = loaded->tier(id, PartitionId(0));
      if (is_open(search) && state && state->cut && loaded->topic(id) != nullptr)
        search = {search.searched_to, number, loaded->topic(id)->name};
    }
  }
  std::map<std::string, int64_t> found;
  for (auto& [id, search] : searches) {
    if (!points.empty()) search.searched_to = points.rbegin()->first;
    if (points.contains(search.point)) found[search.name] = std::max(found[search.name], search.point);
  }
  searches_ = std::move(searches);
  co_return found;
}

}  // namespace millrace::broker
