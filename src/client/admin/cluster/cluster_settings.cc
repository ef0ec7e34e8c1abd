#include "client/admin/cluster/cluster_settings.h"

#include <fmt/format.h>

#include "base/strings/text.h"
#include "client/admin/security/quotas.h"
#include "wire/messages/describe_configs.h"
#include "wire/messages/list_config_resources.h"

namespace millrace::client {
namespace {

class SettingsRead : public std::enable_shared_from_this<SettingsRead> {
 public:
  SettingsRead(Client& client, std::function<bool(const std::string&)> wants_group, Done<FoundSettings> done)
      : client_(client), wants_group_(std::move(wants_group)), done_(std::move(done)) {}

  void start() {
    client_.reach(Target::any(), client_.deadline_after(0),
                  [self = shared_from_this(), life = client_.life()](const Result<Link>& link) {
                    if (life.expired()) return;
                    if (!link) return self->done_(link.error());
                    self->found_.lists_groups =
                        (*link)->ranges().choose(wire::ApiKey::list_config_resources, 1, 1, "").ok();
                    self->ask(wire::DescribeClientQuotasRequest(), &SettingsRead::on_quotas);
                  });
  }

 private:
  using Owner = ClusterSetting::Owner;

  template <class Request>
  void ask(Request request, void (SettingsRead::*then)(const Result<typename Request::Response>&)) {
    client_.call<Request>(Target::any(), std::move(request), {}, nullptr,
                          std::bind_front(then, shared_from_this()));
  }

  /// Ends the read unless `status` is a success, or says that the request is not served.
  bool fails(const std::string& subject, const Status& status) {
    if (status || status.code() == ErrorCode::unsupported_version) return false;
    done_(Error(status.code(), fmt::format("{} cannot be read: {}", subject, error_name(status.code()))));
    return true;
  }

  void on_quotas(const Result<wire::DescribeClientQuotasResponse>& response) {
    const Result<std::vector<QuotaSetting>> quotas = response ? quotas_in(*response) : response.error();
    if (quotas) {
      for (const QuotaSetting& quota : *quotas)
        found_.values[{Owner::quota, "", quota.entity, quota.key}] = fmt::to_string(quota.value);
    } else if (fails("the quotas", quotas.error())) {
      return;
    }
    wire::ListConfigResourcesRequest request;
    if (found_.lists_groups)
      request.resource_types = {static_cast<int8_t>(Owner::group),
                                static_cast<int8_t>(Owner::client_metrics)};
    ask(std::move(request), &SettingsRead::on_resources);
  }

  void on_resources(const Result<wire::ListConfigResourcesResponse>& response) {
    if (fails("the groups with settings",
              response ? Status(error_from_wire(response->error_code)) : response.error()))
      return;
    unread_.push_back({static_cast<int8_t>(Owner::brokers), "", std::nullopt});
    for (size_t i = 0; response && i < response->config_resources.size(); ++i) {
      const auto& resource = response->config_resources[i];
      const auto owner = static_cast<Owner>(resource.resource_type);
      if (owner == Owner::client_metrics || (owner == Owner::group && wants_group_(resource.resource_name)))
        unread_.push_back({resource.resource_type, resource.resource_name, std::nullopt});
    }
    describe_next();
  }

  void describe_next() {
    constexpr size_t kResourcesAtOnce = 200;
    if (unread_.empty()) return done_(std::move(found_));
    wire::DescribeConfigsRequest request;
    for (; !unread_.empty() && request.resources.size() < kResourcesAtOnce; unread_.pop_back())
      request.resources.push_back(std::move(unread_.back()));
    ask(std::move(request), &SettingsRead::on_configs);
  }

  void on_configs(const Result<wire::DescribeConfigsResponse>& response) {
    // The sources of values that are set for all brokers, for a subscription and for a group (KIP-226).
    constexpr int8_t kDynamicSources[] = {3, 7, 8};
    if (!response) return fails("the settings", response.error()) ? void() : describe_next();
    for (const auto& result : response->results) {
      const auto owner = static_cast<Owner>(result.resource_type);
      const std::string subject =
          owner == Owner::brokers ? "the brokers" : bounded_text(result.resource_name);
      if (fails("the settings of " + subject, Status(error_from_wire(result.error_code)))) return;
      const int8_t own_source = kDynamicSources[owner == Owner::brokers ? 0 : owner == Owner::group ? 2 : 1];
      for (const auto& config : result.configs) {
        if (config.value && config.config_source == own_source)
          found_.values[{owner, result.resource_name, {}, config.name}] = *config.value;
      }
    }
    describe_next();
  }

  Client& client_;
  const std::function<bool(const std::string&)> wants_group_;
  const Done<FoundSettings> done_;
  std::vector<wire::DescribeConfigsRequest::DescribeConfigsResource> unread_;
  FoundSettings found_;
};

}  // namespace

void read_cluster_settings(Client& client, std::function<bool(const std::string&)> wants_group,
                           Done<FoundSettings> done) {
  std::make_shared<SettingsRead>(client, std::move(wants_group), std::move(done))->start();
}

}  // namespace millrace::client
