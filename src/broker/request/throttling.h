// Charges requests to the quotas of their clients. A client above a quota gets its response at once, with a
// throttle time, and its connection is not read for that time (KIP-219). Other brokers have no quotas.
#pragma once

#include <memory>
#include <vector>

#include "broker/request/call.h"
#include "broker/request/handler_context.h"

namespace millrace::broker {

/// Charges the bytes of a Produce request, and the time from the start of a call until this object's end.
class RequestMeter {
 public:
  explicit RequestMeter(LoopState& state) : state_(state) {}
  RequestMeter(const RequestMeter&) = delete;
  RequestMeter& operator=(const RequestMeter&) = delete;
  ~RequestMeter() {
    if (timed_) charge_time();
  }

  /// Call it before the handler runs, if there are quotas.
  void begin(Call& call, size_t frame_bytes);
  /// Instead of begin(), for work that continues in a later turn of the loop: charges the time from now on.
  void resume(Call& call);

 private:
  void charge_time();

  LoopState& state_;
  std::shared_ptr<const security::ClientQuotas> timed_;  // null unless there is a quota of request time
  int64_t start_ns_ = 0;
};

/// Lowers the MaxBytes of a fetch to the quota of one second, so that throttle times stay short.
int32_t fetch_bytes_within_quota(Call& call, int32_t max_bytes);
/// Throttles a client that is above its fetch quota and has never waited on this connection. True: the fetch
/// must get no records. Otherwise a client could avoid the wait by connecting again.
bool throttle_new_fetcher(Call& call);
/// Charges the records of a Fetch or ShareFetch response. Call it before the reply.
void charge_fetch(Call& call, size_t bytes);

/// Charges partitions that are about to be created or deleted (KIP-599). Errors: throttling_quota_exceeded,
/// if the client was above its quota before and the version of its request has that error.
Status charge_mutation(Call& call, int64_t partitions);
/// Charges `partitions_of(topic)` for each of `topics`. Removes the throttled ones and adds their errors to `results`.
template <class Topics, class Results, class PartitionsOf>
void take_throttled_topics(Call& call, Topics& topics, Results& results, const PartitionsOf& partitions_of) {
  if (!call.has_quotas()) return;
  std::erase_if(topics, [&](const typename Topics::value_type& topic) {
    const Status charged = charge_mutation(call, partitions_of(topic));
    if (charged.ok()) return false;
    auto& result = results.emplace_back();
    result.name = topic.name;
    if constexpr (requires { topic.id; }) result.topic_id = topic.id;
    result.error_code = static_cast<int16_t>(charged.code());
    result.error_message = charged.error().message;
    return true;
  });
}
/// Mutes the connection for the throttle time in a response of the controller, which keeps the mutation
/// quotas.
void adopt_throttle(Call& call, ByteView response_body);

std::shared_ptr<security::QuotaUsage> make_quota_usage(const BrokerEnvironment& env,
                                                       const BrokerConfig& config, const meta::Image& image);

}  // namespace millrace::broker
