// Keys of a Kafka 4.x broker that Millrace accepts and ignores, sorted. The keys that it uses are in the
// table of broker options. For listener.name.<listener>.<key> the last part decides.
#include <algorithm>
#include <array>

#include "meta/options.h"

namespace millrace::meta {
namespace {

constexpr std::string_view kReadOnlyKeys[] = {
    "add.partitions.to.txn.retry.backoff.max.ms",
    "add.partitions.to.txn.retry.backoff.ms",
    "alter.config.policy.class.name",
    "alter.config.policy.kraft.compatibility.enable",
    "alter.log.dirs.replication.quota.window.num",
    "alter.log.dirs.replication.quota.window.size.seconds",
    "auto.include.jmx.reporter",
    "client.quota.callback.class",
    "controlled.shutdown.enable",
    "controller.performance.always.log.threshold.ms",
    "controller.performance.sample.period.ms",
    "controller.quorum.append.linger.ms",
    "controller.quorum.fetch.max.bytes",
    "controller.quorum.fetch.snapshot.max.bytes",
    "controller.socket.timeout.ms",
    "create.topic.policy.class.name",
    "create.topic.policy.kraft.compatibility.enable",
    "delete.records.purgatory.purge.interval.requests",
    "early.start.listeners",
    "fetch.purgatory.purge.interval.requests",
    "group.consumer.regex.refresh.interval.ms",
    "group.coordinator.append.linger.ms",
    "group.coordinator.append.max.buffer.size",
    "group.coordinator.background.threads",
    "group.coordinator.rebalance.protocols",
    "group.coordinator.threads",
    "group.share.assignors",
    "group.share.dlq.manager.class.name",
    "group.share.initialize.retry.interval.ms",
    "group.share.persister.class.name",
    "group.streams.acceptable.recovery.lag",
    "group.streams.assignors",
    "group.streams.max.warmup.replicas",
    "group.streams.min.task.offset.interval.ms",
    "group.streams.num.warmup.replicas",
    "group.streams.task.offset.interval.ms",
    "group.streams.topology.description.plugin.class",
    "initial.broker.registration.timeout.ms",
    "inter.broker.protocol.version",
    "kafka.metrics.polling.interval.secs",
    "kafka.metrics.reporters",
    "log.dir.failure.timeout.ms",
    "max.request.partition.size.limit",
    "metadata.log.max.record.bytes.between.snapshots",
    "metadata.log.max.snapshot.interval.ms",
    "metadata.log.segment.bytes",
    "metadata.log.segment.min.bytes",
    "metadata.log.segment.ms",
    "metadata.max.idle.interval.ms",
    "metadata.max.retention.bytes",
    "metadata.max.retention.ms",
    "metrics.num.samples",
    "metrics.recording.level",
    "metrics.sample.window.ms",
    "num.replica.alter.log.dirs.threads",
    "offsets.commit.timeout.ms",
    "offsets.load.buffer.size",
    "offsets.topic.compression.codec",
    "producer.id.expiration.check.interval.ms",
    "producer.purgatory.purge.interval.requests",
    "remote.log.index.file.cache.ttl.ms",
    "remote.log.manager.copy.quota.window.num",
    "remote.log.manager.copy.quota.window.size.seconds",
    "remote.log.manager.fetch.quota.window.num",
    "remote.log.manager.fetch.quota.window.size.seconds",
    "remote.log.manager.task.retry.backoff.max.ms",
    "remote.log.manager.task.retry.backoff.ms",
    "remote.log.manager.task.retry.jitter",
    "remote.log.manager.thread.pool.size",
    "remote.log.metadata.custom.metadata.max.bytes",
    "remote.log.metadata.manager.class.name",
    "remote.log.metadata.manager.class.path",
    "remote.log.metadata.manager.impl.prefix",
    "remote.log.metadata.manager.listener.name",
    "remote.log.reader.max.pending.tasks",
    "remote.log.storage.manager.class.name",
    "remote.log.storage.manager.class.path",
    "remote.log.storage.manager.impl.prefix",
    "replica.high.watermark.checkpoint.interval.ms",
    "replica.socket.receive.buffer.bytes",
    "replication.quota.window.num",
    "replication.quota.window.size.seconds",
    "request.timeout.ms",
    "sasl.client.callback.handler.class",
    "sasl.login.callback.handler.class",
    "sasl.login.class",
    "sasl.login.connect.timeout.ms",
    "sasl.login.read.timeout.ms",
    "sasl.login.retry.backoff.max.ms",
    "sasl.login.retry.backoff.ms",
    "sasl.oauthbearer.allow.unverified.audience",
    "sasl.oauthbearer.allow.unverified.issuer",
    "sasl.oauthbearer.assertion.algorithm",
    "sasl.oauthbearer.assertion.claim.aud",
    "sasl.oauthbearer.assertion.claim.exp.seconds",
    "sasl.oauthbearer.assertion.claim.iss",
    "sasl.oauthbearer.assertion.claim.jti.include",
    "sasl.oauthbearer.assertion.claim.nbf.seconds",
    "sasl.oauthbearer.assertion.claim.sub",
    "sasl.oauthbearer.assertion.file",
    "sasl.oauthbearer.assertion.private.key.file",
    "sasl.oauthbearer.assertion.private.key.passphrase",
    "sasl.oauthbearer.assertion.template.file",
    "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.credentials.client.secret",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.jwks.endpoint.retry.backoff.ms",
    "sasl.oauthbearer.jwt.retriever.class",
    "sasl.oauthbearer.jwt.validator.class",
    "sasl.oauthbearer.scope",
    "sasl.oauthbearer.scope.claim.name",
    "sasl.oauthbearer.token.endpoint.url",
    "sasl.server.callback.handler.class",
    "security.inter.broker.protocol",
    "security.providers",
    "server.max.startup.time.ms",
    "share.coordinator.append.linger.ms",
    "share.coordinator.cold.partition.snapshot.interval.ms",
    "share.coordinator.load.buffer.size",
    "share.coordinator.state.topic.compression.codec",
    "share.coordinator.threads",
    "share.coordinator.write.timeout.ms",
    "share.fetch.purgatory.purge.interval.requests",
    "socket.connection.setup.timeout.max.ms",
    "socket.connection.setup.timeout.ms",
    "ssl.allow.dn.changes",
    "ssl.allow.san.changes",
    "ssl.engine.factory.class",
    "ssl.keymanager.algorithm",
    "ssl.protocol",
    "ssl.provider",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
    "transaction.abort.timed.out.transaction.cleanup.interval.ms",
    "transaction.remove.expired.transaction.cleanup.interval.ms",
    "transaction.state.log.load.buffer.size",
    "transaction.two.phase.commit.enable",
    "unstable.api.versions.enable",
    "unstable.feature.versions.enable",
};

// The keys that a Kafka broker lets AlterConfigs change. Left out are ssl.* (only per listener) and secrets:
// they are not used, so they should not be stored in the metadata log.
constexpr std::string_view kAlterableKeys[] = {
    "background.threads",
    "config.providers",
    "cordoned.log.dirs",
    "follower.fetch.last.tiered.offset.enable",
    "group.consumer.assignor.offload.enable",
    "group.coordinator.cached.buffer.max.bytes",
    "group.share.assignor.offload.enable",
    "group.streams.assignor.offload.enable",
    "metric.reporters",
    "num.io.threads",
    "num.network.threads",
    "num.replica.fetchers",
    "principal.builder.class",
    "remote.log.index.file.cache.total.size.bytes",
    "remote.log.manager.expiration.thread.pool.size",
    "remote.log.manager.follower.thread.pool.size",
    "sasl.kerberos.kinit.cmd",
    "sasl.kerberos.min.time.before.relogin",
    "sasl.kerberos.ticket.renew.jitter",
    "sasl.kerberos.ticket.renew.window.factor",
    "sasl.login.refresh.buffer.seconds",
    "sasl.login.refresh.min.period.seconds",
    "sasl.login.refresh.window.factor",
    "sasl.login.refresh.window.jitter",
    "share.coordinator.cached.buffer.max.bytes",
    "transaction.partition.verification.enable",
};

constexpr auto kKnownKeys = [] {
  std::array<std::string_view, std::size(kReadOnlyKeys) + std::size(kAlterableKeys)> keys;
  std::ranges::merge(kReadOnlyKeys, kAlterableKeys, keys.begin());
  return keys;
}();

constexpr std::string_view kSecretKeys[] = {
    "sasl.oauthbearer.assertion.private.key.passphrase",
    "sasl.oauthbearer.client.credentials.client.secret",
};

bool is_among(std::span<const std::string_view> sorted, std::string_view name) {
  return std::binary_search(sorted.begin(), sorted.end(), name);
}

/// The key of the table that `listener.name.<listener>.[<mechanism>.]<key>` overrides; nullptr for other names.
const OptionDef* overridden_by_listener(std::string_view name) {
  constexpr std::string_view kPrefix = "listener.name.";
  if (!name.starts_with(kPrefix)) return nullptr;
  name.remove_prefix(kPrefix.size());
  const size_t dot = name.find('.');
  if (dot == std::string_view::npos) return nullptr;
  const size_t sasl = name.find(".sasl.");
  return find_broker_option(name.substr((sasl != std::string_view::npos ? sasl : dot) + 1));
}

// The keys that AlterConfigs can set for one listener (KIP-226).
constexpr std::string_view kListenerStoreKeys[] = {"ssl.keystore.location", "ssl.keystore.type",
                                                   "ssl.truststore.location", "ssl.truststore.type"};

}  // namespace

std::span<const std::string_view> kafka_known_keys() {
  return kKnownKeys;
}

bool is_kafka_known_key(std::string_view name) {
  return is_among(kKnownKeys, name);
}

bool is_kafka_alterable_key(std::string_view name) {
  return is_among(kAlterableKeys, name);
}

bool is_secret_key(std::string_view name) {
  const OptionDef* option = find_broker_option(name);
  if (option == nullptr) option = overridden_by_listener(name);
  if (option == nullptr) return is_among(kSecretKeys, name);
  // Kafka hides certificates like passwords, but they are public.
  return option->sensitive && !option->name.contains(".certificate");
}

OptionDef unlisted_broker_option(std::string_view name) {
  if (const OptionDef* general = overridden_by_listener(name)) {
    const bool lower_case = std::ranges::none_of(name, [](char c) { return c >= 'A' && c <= 'Z'; });
    const bool limit = general->name == "max.connections" || general->name == "max.connection.creation.rate";
    const bool alterable = lower_case && (limit || is_among(kListenerStoreKeys, general->name));
    return {.name = name,
            .type = general->type,
            .doc = general->doc,
            .min = general->min,
            .mode = alterable ? OptionMode::cluster_wide : OptionMode::read_only,
            .sensitive = general->sensitive};
  }
  const bool known = is_kafka_known_key(name);
  OptionDef option{.name = name, .type = known ? ConfigType::string : ConfigType::unknown};
  option.sensitive = !known || is_among(kSecretKeys, name);
  option.mode = is_kafka_alterable_key(name) ? OptionMode::cluster_wide : OptionMode::read_only;
  option.used = false;
  return option;
}

}  // namespace millrace::meta
