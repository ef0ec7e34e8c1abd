#include "broker/request/throttling.h"

#include "base/binary/endian.h"
#include "broker/request/authorization.h"
#include "broker/request/broker_requests.h"
#include "security/quotas/quota_usage.h"

namespace millrace::broker {
namespace {

using security::QuotaKind;

/// nullptr: the client has no quotas.
const security::ClientQuotas* quotas_of(const Call& call) {
  if (!call.has_quotas() || from_broker(call)) return nullptr;
  const std::shared_ptr<const security::QuotaTable>& table = call.view().image->quotas();
  std::shared_ptr<const security::ClientQuotas>& kept = call.connection().quotas;
  if (!kept || !kept->is_for(table, call.client_id_view()))
    kept = std::make_shared<security::ClientQuotas>(table, call.principal().name(), call.client_id_view());
  return kept.get();
}

/// True: the client is above the quota now, and was throttled.
bool charge_quota(Call& call, QuotaKind kind, size_t amount) {
  const security::ClientQuotas* quotas = quotas_of(call);
  if (quotas == nullptr || quotas->per_second(kind) == 0) return false;
  security::QuotaUsage& usage = call.broker().quota_usage();
  const int64_t now_ms = call.now().mono_ms;
  const int64_t wait_ms = usage.charge(*quotas, kind, static_cast<double>(amount), now_ms);
  if (wait_ms == 0) return false;
  if (kind == QuotaKind::fetch) call.connection().waited_for_fetch_quota = true;
  const int64_t muted_until_ms = call.connection().throttled_until_ms;
  if (now_ms + wait_ms > muted_until_ms) usage.count_throttle(kind, wait_ms);
  if ((now_ms + wait_ms) / 1000 > muted_until_ms / 1000) {  // at most once a second for each connection
    call.broker().environment().control_loop->post([=, &usage, client = call.connection().quotas] {
      usage.note_throttled(*client, kind, wait_ms, now_ms);
    });
  }
  // A member whose heartbeats are muted would be removed from its group. Its further topics are refused instead.
  if (kind != QuotaKind::mutation || call.api().key != wire::ApiKey::streams_group_heartbeat)
    call.throttle(wait_ms);
  return true;
}

/// The first version with THROTTLING_QUOTA_EXCEEDED; nullopt for all but the three APIs of KIP-599.
std::optional<int16_t> strict_mutations_from(wire::ApiKey api) {
  if (api == wire::ApiKey::create_topics) return 6;
  if (api == wire::ApiKey::delete_topics) return 5;
  if (api == wire::ApiKey::create_partitions) return 3;
  return std::nullopt;
}

}  // namespace

// The connection is muted here and not with the response, because a client may send many requests before the
// first is answered.
void RequestMeter::begin(Call& call, size_t frame_bytes) {
  if (call.api().key == wire::ApiKey::api_versions) return;  // may precede the login: the user is not known
  const security::ClientQuotas* quotas = quotas_of(call);
  if (quotas == nullptr) return;
  if (call.api().key == wire::ApiKey::produce) charge_quota(call, QuotaKind::produce, frame_bytes);
  if (quotas->per_second(QuotaKind::request) == 0) return;
  charge_quota(call, QuotaKind::request, 0);  // throttles for the time of earlier requests
  timed_ = call.connection().quotas;
  start_ns_ = call.start_ns();
}

void RequestMeter::resume(Call& call) {
  begin(call, 0);
  start_ns_ = state_.broker.environment().clock->mono_ns();
}

void RequestMeter::charge_time() {
  const io::Clock& clock = *state_.broker.environment().clock;
  const auto spent_ns = static_cast<double>(clock.mono_ns() - start_ns_);
  state_.broker.quota_usage().charge(*timed_, QuotaKind::request, spent_ns, clock.now().mono_ms);
}

int32_t fetch_bytes_within_quota(Call& call, int32_t max_bytes) {
  const security::ClientQuotas* quotas = quotas_of(call);
  const double per_second = quotas == nullptr ? 0 : quotas->per_second(QuotaKind::fetch);
  return per_second > 0 && per_second < max_bytes ? static_cast<int32_t>(per_second) : max_bytes;
}

bool throttle_new_fetcher(Call& call) {
  return !call.connection().waited_for_fetch_quota && charge_quota(call, QuotaKind::fetch, 0);
}

void charge_fetch(Call& call, size_t bytes) {
  if (bytes > 0) charge_quota(call, QuotaKind::fetch, bytes);
}

Status charge_mutation(Call& call, int64_t partitions) {
  if (partitions <= 0) return {};
  if (call.version() >= strict_mutations_from(call.api().key).value_or(0) &&
      charge_quota(call, QuotaKind::mutation, 0))
    return Error(ErrorCode::throttling_quota_exceeded, "The quota controller_mutation_rate is exceeded.");
  charge_quota(call, QuotaKind::mutation, static_cast<size_t>(partitions));
  return {};
}

// All served versions of the three responses begin with the throttle time.
void adopt_throttle(Call& call, ByteView response_body) {
  if (!strict_mutations_from(call.api().key) || response_body.size() < sizeof(int32_t)) return;
  if (const auto wait_ms = load_be<int32_t>(response_body.data()); wait_ms > 0) call.throttle(wait_ms);
}

std::shared_ptr<security::QuotaUsage> make_quota_usage(const BrokerEnvironment& env,
                                                       const BrokerConfig& config, const meta::Image& image) {
  const auto window_ms = [&](const std::string& prefix) {
    return config.setting_int(image, prefix + ".num") * config.setting_int(image, prefix + ".size.seconds") *
           1000;
  };
  auto usage = std::make_shared<security::QuotaUsage>(window_ms("quota.window"),
                                                      window_ms("controller.quota.window"), *env.metrics);
  env.metrics->gauge("millrace_quota_client_throttle_seconds",
                     "Latest throttle time of each client that was throttled within the last 30 seconds.",
                     [usage, clock = env.clock](MetricsRegistry::Samples& out) {
                       usage->list_throttled(clock->now().mono_ms, out);
                     });
  return usage;
}

}  // namespace millrace::broker
