// What the parts of one task share. It outlives them.
#pragma once

#include "platform/connectors/cdc/postgres/followed_tables.h"

namespace millrace::connectors::cdc::postgres {

struct Environment {
  Environment(Settings own_settings, Catalog own_catalog, Events& task_events,
              connect::SourceContext& task_context)
      : settings(std::move(own_settings)),
        catalog(std::move(own_catalog)),
        events(task_events),
        context(task_context) {}

  /// For a condition that is found again and again.
  void warn_once(const std::string& text) {
    constexpr size_t kWarningsMax = 10'000;
    if (warned.size() == kWarningsMax) warned.clear();
    if (warned.insert(text).second) context.trace().warn("{}", text);
  }

  const Settings settings;
  Catalog catalog;
  Events& events;
  connect::SourceContext& context;
  Publication publication{settings, catalog, events};
  FollowedTables followed{settings, context, events, catalog, publication};
  std::set<std::string> warned;
};

}  // namespace millrace::connectors::cdc::postgres
