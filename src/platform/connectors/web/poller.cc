#include "platform/connectors/web/poller.h"

#include "base/strings/json_string.h"
#include "io/posix_clock.h"

namespace millrace::connectors::web {
namespace {

class Poller final : public connect::SourceTask {
 public:
  Poller(const Polling& polling, connect::SourceContext& context)
      : context_(context), caller_(polling.call, context), interval_ms_(polling.interval_ms) {}

  Status add(const std::string& name, std::unique_ptr<Feed> feed) {
    std::string partition = fmt::format(R"({{"entity":{}}})", json_quoted(name));
    if (const auto offset = context_.offset(partition)) TRY(feed->seek(*offset));
    turns_.push_back({std::move(partition), std::move(feed)});
    return {};
  }

  Status poll(connect::SourceBatch& batch) override {
    constexpr int64_t kWaitMsMax = 200;
    const auto turn = std::ranges::min_element(turns_, {}, &Turn::due_ms);
    if (const int64_t wait_ms = turn == turns_.end() ? kWaitMsMax : turn->due_ms - now_ms(); wait_ms > 0) {
      context_.sleep(std::min(wait_ms, kWaitMsMax));
      return {};
    }
    const std::string before = turn->feed->offset();
    TRY_ASSIGN(const bool has_more, turn->feed->read(caller_, batch));
    if (std::string after = turn->feed->offset(); after != before)
      batch.offsets.push_back({turn->partition, std::move(after)});
    turn->due_ms = now_ms() + (has_more ? 0 : interval_ms_);
    return {};
  }

 private:
  struct Turn {
    std::string partition;
    std::unique_ptr<Feed> feed;
    int64_t due_ms = 0;
  };

  int64_t now_ms() const { return clock_.mono_ns() / 1'000'000; }

  connect::SourceContext& context_;
  HttpCaller caller_;
  const int64_t interval_ms_;
  io::PosixClock clock_;
  std::vector<Turn> turns_;
};

}  // namespace

connect::ConnectorPlugin polling_source(connect::PluginInfo info, std::string_view names_key,
                                        Result<Polling> (*polling_of)(const service::Options&,
                                                                      connect::Context&)) {
  connect::ConnectorPlugin plugin{std::move(info)};
  plugin.make_source = [=](const service::Options& options,
                           connect::SourceContext& context) -> Result<std::unique_ptr<connect::SourceTask>> {
    TRY_ASSIGN(Polling polling, polling_of(options, context));
    auto poller = std::make_unique<Poller>(polling, context);
    for (int32_t index = 0; auto& [name, feed] : polling.feeds) {
      if (index++ % context.task_count() == context.task()) TRY(poller->add(name, std::move(feed)));
    }
    return {std::move(poller)};
  };
  plugin.check = [=](const service::Options& options, connect::Context& context) -> Status {
    constexpr size_t kFeedsMax = 200;
    const std::vector<std::string> names = options.list(names_key);
    if (names.size() > kFeedsMax || std::set(names.begin(), names.end()).size() < names.size())
      return connect::wrong_setting(names_key, fmt::format("use at most {} names, each once", kFeedsMax));
    TRY_ASSIGN(const Polling polling, polling_of(options, context));
    return polling.feeds.empty() ? connect::wrong_setting(names_key, "a name is required") : Status();
  };
  plugin.test_connection = [=](const service::Options& options, connect::Context& context) -> Status {
    TRY_ASSIGN(Polling polling, polling_of(options, context));
    polling.call.use_short_timeout();
    HttpCaller caller(polling.call, context);
    connect::SourceBatch unused;
    TRY(polling.feeds[0].second->read(caller, unused));
    return {};
  };
  plugin.tasks_max = [=](const service::Options& options) {
    return std::max(1, static_cast<int32_t>(options.list(names_key).size()));
  };
  return plugin;
}

}  // namespace millrace::connectors::web
