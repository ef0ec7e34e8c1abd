#include "meta/records.h"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "base/binary/protobuf_bytes.h"
#include "base/strings/utf8.h"
#include "proto/metadata.pb.h"

namespace millrace::meta {
namespace {

namespace pb = millrace::internal::v1;

Error corrupt_record(const char* what) {
  return Error(ErrorCode::corrupt, std::string("metadata record: ") + what);
}

Error from_newer_release(int64_t level) {
  return Error(ErrorCode::unsupported_version,
               fmt::format("a newer release of Millrace has written metadata of {} {}, and this release "
                           "supports levels up to {}. The files are intact: install the newer release",
                           kFormatFeature, level, kFormatLatest));
}

int16_t level_of(const Record& record) {
  if (const auto* r = std::get_if<ScramCredentialRecord>(&record);
      r && r->credential && r->credential->has_old_password())
    return kFormatTeams;
  return std::visit([]<class Kind>(const Kind&) { return Kind::kLevel; }, record);
}

// --- helpers ---

Status uuid_from_pb(const std::string& in, Uuid& out) {
  return parse_protobuf_uuid(in, out) ? Status() : corrupt_record("a uuid has 16 bytes");
}

template <class Field>
void brokers_to_pb(const std::vector<BrokerId>& in, Field* out) {
  out->Reserve(static_cast<int>(in.size()));
  for (const BrokerId b : in) out->Add(b.v);
}

template <class Field>
std::vector<BrokerId> brokers_from_pb(const Field& in) {
  std::vector<BrokerId> out;
  out.reserve(static_cast<size_t>(in.size()));
  for (const int32_t b : in) out.emplace_back(b);
  return out;
}

template <class Field>
Status uuids_from_pb(const Field& in, std::vector<Uuid>& out) {
  out.reserve(static_cast<size_t>(in.size()));
  for (const std::string& id : in) TRY(uuid_from_pb(id, out.emplace_back()));
  return {};
}

template <class Narrow, class Wide>
Status narrow_from_pb(Wide in, Narrow& out) {
  if (in < static_cast<Wide>(std::numeric_limits<Narrow>::min()) ||
      in > static_cast<Wide>(std::numeric_limits<Narrow>::max())) {
    return corrupt_record("a number is out of range");
  }
  out = static_cast<Narrow>(in);
  return {};
}

template <class Enum>
Status enum_from_pb(int32_t in, Enum& out) {
  std::underlying_type_t<Enum> number = 0;
  TRY(narrow_from_pb(in, number));
  out = static_cast<Enum>(number);
  return {};
}

// --- conversion of each record to a message and back ---

void put_record(const NoOpRecord&, pb::Record& out) {
  out.mutable_no_op();
}

void put_record(const ClusterRecord& in, pb::Record& out) {
  pb::Cluster& m = *out.mutable_cluster();
  m.set_cluster_id(protobuf_uuid(in.cluster_id));
  m.set_next_broker_epoch(in.next_broker_epoch.v);
}

Result<Record> get_record(const pb::Cluster& in) {
  ClusterRecord r;
  TRY(uuid_from_pb(in.cluster_id(), r.cluster_id));
  r.next_broker_epoch = BrokerEpoch(in.next_broker_epoch());
  return Record(std::move(r));
}

void put_record(const FeatureLevelRecord& in, pb::Record& out) {
  pb::FeatureLevel& m = *out.mutable_feature_level();
  m.set_name(in.name);
  m.set_level(in.level);
}

Result<Record> get_record(const pb::FeatureLevel& in) {
  FeatureLevelRecord r;
  r.name = in.name();
  TRY(narrow_from_pb(in.level(), r.level));
  if (r.name == kFormatFeature && r.level > kFormatLatest) return from_newer_release(r.level);
  return Record(std::move(r));
}

void put_record(const TopicRecord& in, pb::Record& out) {
  pb::Topic& m = *out.mutable_topic();
  m.set_name(in.name);
  m.set_topic_id(protobuf_uuid(in.id));
}

Result<Record> get_record(const pb::Topic& in) {
  TopicRecord r;
  r.name = in.name();
  TRY(uuid_from_pb(in.topic_id(), r.id));
  return Record(std::move(r));
}

void put_record(const PartitionRecord& in, pb::Record& out) {
  pb::Partition& m = *out.mutable_partition();
  m.set_topic_id(protobuf_uuid(in.topic_id));
  m.set_partition(in.partition.v);
  const Partition& p = in.state;
  brokers_to_pb(p.replicas, m.mutable_replicas());
  brokers_to_pb(p.isr, m.mutable_isr());
  brokers_to_pb(p.adding_replicas, m.mutable_adding_replicas());
  brokers_to_pb(p.removing_replicas, m.mutable_removing_replicas());
  brokers_to_pb(p.elr, m.mutable_elr());
  brokers_to_pb(p.last_known_elr, m.mutable_last_known_elr());
  m.set_leader(p.leader.v);
  m.set_leader_epoch(p.leader_epoch.v);
  m.set_partition_epoch(p.partition_epoch);
  m.set_leader_recovering(p.leader_recovering);
  if (p.unclean_epoch != kNoLeaderEpoch) m.set_unclean_epoch(p.unclean_epoch.v);
  if (p.unclean_election_epoch != kNoLeaderEpoch) m.set_unclean_election_epoch(p.unclean_election_epoch.v);
  if (p.earlier_election_epoch != kNoLeaderEpoch) m.set_earlier_election_epoch(p.earlier_election_epoch.v);
  if (p.reset_epoch != kNoLeaderEpoch) m.set_reset_epoch(p.reset_epoch.v);
  for (const Uuid& d : p.directories) m.add_directories(protobuf_uuid(d));
}

Result<Record> get_record(const pb::Partition& in) {
  PartitionRecord r;
  TRY(uuid_from_pb(in.topic_id(), r.topic_id));
  r.partition = PartitionId(in.partition());
  Partition& p = r.state;
  p.replicas = brokers_from_pb(in.replicas());
  p.isr = brokers_from_pb(in.isr());
  p.adding_replicas = brokers_from_pb(in.adding_replicas());
  p.removing_replicas = brokers_from_pb(in.removing_replicas());
  p.elr = brokers_from_pb(in.elr());
  p.last_known_elr = brokers_from_pb(in.last_known_elr());
  p.leader = BrokerId(in.leader());
  p.leader_epoch = LeaderEpoch(in.leader_epoch());
  p.partition_epoch = in.partition_epoch();
  p.leader_recovering = in.leader_recovering();
  if (in.has_unclean_epoch()) p.unclean_epoch = LeaderEpoch(in.unclean_epoch());
  if (in.has_unclean_election_epoch()) p.unclean_election_epoch = LeaderEpoch(in.unclean_election_epoch());
  if (in.has_earlier_election_epoch()) p.earlier_election_epoch = LeaderEpoch(in.earlier_election_epoch());
  if (in.has_reset_epoch()) p.reset_epoch = LeaderEpoch(in.reset_epoch());
  TRY(uuids_from_pb(in.directories(), p.directories));
  return Record(std::move(r));
}

void put_record(const PartitionChangeRecord& in, pb::Record& out) {
  pb::PartitionChange& m = *out.mutable_partition_change();
  m.set_topic_id(protobuf_uuid(in.topic_id));
  m.set_partition(in.partition.v);
  if (in.leader) m.set_leader(in.leader->v);
  if (in.replicas) brokers_to_pb(*in.replicas, m.mutable_replicas()->mutable_ids());
  if (in.isr) brokers_to_pb(*in.isr, m.mutable_isr()->mutable_ids());
  if (in.adding_replicas) brokers_to_pb(*in.adding_replicas, m.mutable_adding_replicas()->mutable_ids());
  if (in.removing_replicas)
    brokers_to_pb(*in.removing_replicas, m.mutable_removing_replicas()->mutable_ids());
  if (in.elr) brokers_to_pb(*in.elr, m.mutable_elr()->mutable_ids());
  if (in.last_known_elr) brokers_to_pb(*in.last_known_elr, m.mutable_last_known_elr()->mutable_ids());
  if (in.leader_recovering) m.set_leader_recovering(*in.leader_recovering);
  if (in.directories) {
    pb::UuidList& list = *m.mutable_directories();
    for (const Uuid& d : *in.directories) list.add_ids(protobuf_uuid(d));
  }
}

Result<Record> get_record(const pb::PartitionChange& in) {
  PartitionChangeRecord r;
  TRY(uuid_from_pb(in.topic_id(), r.topic_id));
  r.partition = PartitionId(in.partition());
  if (in.has_leader()) r.leader = BrokerId(in.leader());
  if (in.has_replicas()) r.replicas = brokers_from_pb(in.replicas().ids());
  if (in.has_isr()) r.isr = brokers_from_pb(in.isr().ids());
  if (in.has_adding_replicas()) r.adding_replicas = brokers_from_pb(in.adding_replicas().ids());
  if (in.has_removing_replicas()) r.removing_replicas = brokers_from_pb(in.removing_replicas().ids());
  if (in.has_elr()) r.elr = brokers_from_pb(in.elr().ids());
  if (in.has_last_known_elr()) r.last_known_elr = brokers_from_pb(in.last_known_elr().ids());
  if (in.has_leader_recovering()) r.leader_recovering = in.leader_recovering();
  if (in.has_directories()) TRY(uuids_from_pb(in.directories().ids(), r.directories.emplace()));
  return Record(std::move(r));
}

void put_record(const RemoveTopicRecord& in, pb::Record& out) {
  out.mutable_remove_topic()->set_topic_id(protobuf_uuid(in.id));
}

Result<Record> get_record(const pb::RemoveTopic& in) {
  RemoveTopicRecord r;
  TRY(uuid_from_pb(in.topic_id(), r.id));
  return Record(std::move(r));
}

void put_record(const ConfigRecord& in, pb::Record& out) {
  pb::Config& m = *out.mutable_config();
  m.set_resource_type(static_cast<int32_t>(in.resource.type));
  m.set_resource_name(in.resource.name);
  m.set_key(in.key);
  if (in.value) m.set_value(*in.value);
}

Result<Record> get_record(const pb::Config& in) {
  ConfigRecord r;
  TRY(enum_from_pb(in.resource_type(), r.resource.type));
  r.resource.name = in.resource_name();
  r.key = in.key();
  if (in.has_value()) r.value = in.value();
  return Record(std::move(r));
}

void put_record(const RegisterBrokerRecord& in, pb::Record& out) {
  pb::RegisterBroker& m = *out.mutable_register_broker();
  const Broker& b = in.broker;
  m.set_broker_id(b.id.v);
  m.set_broker_epoch(b.epoch.v);
  m.set_incarnation_id(protobuf_uuid(b.incarnation));
  for (const Endpoint& e : b.endpoints) {
    pb::Endpoint& p = *m.add_endpoints();
    p.set_name(e.name);
    p.set_host(e.host);
    p.set_port(e.port);
    p.set_security_protocol(static_cast<int32_t>(e.protocol));
  }
  for (const auto& [name, range] : b.features) {
    pb::FeatureRange& f = *m.add_features();
    f.set_name(name);
    f.set_min_level(range.min_level);
    f.set_max_level(range.max_level);
  }
  if (b.rack) m.set_rack(*b.rack);
  for (const Uuid& d : b.log_dirs) m.add_log_dirs(protobuf_uuid(d));
  m.set_fenced(b.fenced);
  m.set_in_controlled_shutdown(b.in_controlled_shutdown);
  for (const auto& [key, value] : b.retention_defaults) {
    pb::RegisterBroker::Setting& setting = *m.add_retention_defaults();
    setting.set_key(key);
    setting.set_value(value);
  }
}

Result<Record> get_record(const pb::RegisterBroker& in) {
  RegisterBrokerRecord r;
  Broker& b = r.broker;
  b.id = BrokerId(in.broker_id());
  b.epoch = BrokerEpoch(in.broker_epoch());
  TRY(uuid_from_pb(in.incarnation_id(), b.incarnation));
  for (const pb::Endpoint& p : in.endpoints()) {
    Endpoint& e = b.endpoints.emplace_back();
    e.name = p.name();
    e.host = p.host();
    TRY(narrow_from_pb(p.port(), e.port));
    TRY(enum_from_pb(p.security_protocol(), e.protocol));
  }
  for (const pb::FeatureRange& p : in.features()) {
    FeatureRange range;
    TRY(narrow_from_pb(p.min_level(), range.min_level));
    TRY(narrow_from_pb(p.max_level(), range.max_level));
    b.features[p.name()] = range;
  }
  if (in.has_rack()) b.rack = in.rack();
  TRY(uuids_from_pb(in.log_dirs(), b.log_dirs));
  b.fenced = in.fenced();
  b.in_controlled_shutdown = in.in_controlled_shutdown();
  for (const auto& setting : in.retention_defaults()) b.retention_defaults[setting.key()] = setting.value();
  return Record(std::move(r));
}

void put_record(const BrokerChangeRecord& in, pb::Record& out) {
  pb::BrokerChange& m = *out.mutable_broker_change();
  m.set_broker_id(in.id.v);
  m.set_broker_epoch(in.epoch.v);
  if (in.fenced) m.set_fenced(*in.fenced);
  if (in.in_controlled_shutdown) m.set_in_controlled_shutdown(*in.in_controlled_shutdown);
  if (in.log_dirs) {
    pb::UuidList& list = *m.mutable_log_dirs();
    for (const Uuid& d : *in.log_dirs) list.add_ids(protobuf_uuid(d));
  }
}

Result<Record> get_record(const pb::BrokerChange& in) {
  BrokerChangeRecord r;
  r.id = BrokerId(in.broker_id());
  r.epoch = BrokerEpoch(in.broker_epoch());
  if (in.has_fenced()) r.fenced = in.fenced();
  if (in.has_in_controlled_shutdown()) r.in_controlled_shutdown = in.in_controlled_shutdown();
  if (in.has_log_dirs()) TRY(uuids_from_pb(in.log_dirs().ids(), r.log_dirs.emplace()));
  return Record(std::move(r));
}

void put_record(const UnregisterBrokerRecord& in, pb::Record& out) {
  pb::UnregisterBroker& m = *out.mutable_unregister_broker();
  m.set_broker_id(in.id.v);
  m.set_broker_epoch(in.epoch.v);
}

Result<Record> get_record(const pb::UnregisterBroker& in) {
  return Record(UnregisterBrokerRecord{BrokerId(in.broker_id()), BrokerEpoch(in.broker_epoch())});
}

void put_record(const ProducerIdsRecord& in, pb::Record& out) {
  pb::ProducerIds& m = *out.mutable_producer_ids();
  m.set_broker_id(in.broker.v);
  m.set_broker_epoch(in.broker_epoch.v);
  m.set_next_producer_id(in.next_producer_id.v);
}

Result<Record> get_record(const pb::ProducerIds& in) {
  return Record(ProducerIdsRecord{BrokerId(in.broker_id()), BrokerEpoch(in.broker_epoch()),
                                  ProducerId(in.next_producer_id())});
}

void put_record(const AclRecord& in, pb::Record& out) {
  pb::Acl& m = *out.mutable_acl();
  m.set_resource_type(static_cast<int32_t>(in.acl.resource_type));
  m.set_resource_name(in.acl.resource_name);
  m.set_pattern_type(static_cast<int32_t>(in.acl.pattern_type));
  m.set_principal(in.acl.principal);
  m.set_host(in.acl.host);
  m.set_operation(static_cast<int32_t>(in.acl.operation));
  m.set_permission(static_cast<int32_t>(in.acl.permission));
  m.set_removed(in.removed);
}

Result<Record> get_record(const pb::Acl& in) {
  AclRecord r{{.resource_name = in.resource_name(), .principal = in.principal(), .host = in.host()},
              in.removed()};
  TRY(enum_from_pb(in.resource_type(), r.acl.resource_type));
  TRY(enum_from_pb(in.pattern_type(), r.acl.pattern_type));
  TRY(enum_from_pb(in.operation(), r.acl.operation));
  TRY(enum_from_pb(in.permission(), r.acl.permission));
  return Record(std::move(r));
}

void put_record(const ScramCredentialRecord& in, pb::Record& out) {
  pb::ScramCredential& m = *out.mutable_scram_credential();
  m.set_user(in.user);
  m.set_mechanism(static_cast<int32_t>(in.mechanism));
  if (!in.credential) return;
  m.set_iterations(in.credential->iterations);
  m.set_salt(std::string(as_text(in.credential->salt)));
  m.set_stored_key(std::string(as_text(in.credential->stored_key)));
  m.set_server_key(std::string(as_text(in.credential->server_key)));
  m.set_old_stored_key(std::string(as_text(in.credential->old_stored_key)));
  m.set_old_server_key(std::string(as_text(in.credential->old_server_key)));
}

Result<Record> get_record(const pb::ScramCredential& in) {
  ScramCredentialRecord r;
  r.user = in.user();
  TRY(enum_from_pb(in.mechanism(), r.mechanism));
  if (in.has_iterations()) {
    r.credential = security::ScramCredential{to_bytes(in.salt()),           to_bytes(in.stored_key()),
                                             to_bytes(in.server_key()),     in.iterations(),
                                             to_bytes(in.old_stored_key()), to_bytes(in.old_server_key())};
  }
  return Record(std::move(r));
}

void put_record(const TokenRecord& in, pb::Record& out) {
  pb::Token& m = *out.mutable_token();
  m.set_id(in.token.id);
  m.set_owner(in.token.owner);
  m.set_requester(in.token.requester);
  for (const std::string& renewer : in.token.renewers) m.add_renewers(renewer);
  m.set_issue_ms(in.token.issue_ms);
  m.set_expiry_ms(in.token.expiry_ms);
  m.set_max_ms(in.token.max_ms);
  m.set_fingerprint(std::string(as_text(in.token.fingerprint)));
}

Result<Record> get_record(const pb::Token& in) {
  return Record(TokenRecord{{.id = in.id(),
                             .owner = in.owner(),
                             .requester = in.requester(),
                             .renewers = {in.renewers().begin(), in.renewers().end()},
                             .issue_ms = in.issue_ms(),
                             .expiry_ms = in.expiry_ms(),
                             .max_ms = in.max_ms(),
                             .fingerprint = to_bytes(in.fingerprint())}});
}

void put_record(const RemoveTokenRecord& in, pb::Record& out) {
  out.mutable_remove_token()->set_id(in.id);
}

void put_record(const QuotaRecord& in, pb::Record& out) {
  pb::Quota& m = *out.mutable_quota();
  for (const auto& [type, name] : in.entity) {
    pb::Quota::EntityPart& part = *m.add_entity();
    part.set_type(type);
    if (name) part.set_name(*name);
  }
  for (const auto& [kind, limit] : in.values) {
    pb::Quota::Value& value = *m.add_values();
    value.set_key(std::string(security::quota_key(kind)));
    value.set_limit(limit);
  }
}

Result<Record> get_record(const pb::Quota& in) {
  QuotaRecord r;
  for (const pb::Quota::EntityPart& part : in.entity())
    r.entity[part.type()] = part.has_name() ? std::optional(part.name()) : std::nullopt;
  for (const pb::Quota::Value& value : in.values()) {
    const std::optional<security::QuotaKind> kind = security::parse_quota_key(value.key());
    if (!kind) return corrupt_record("an unknown quota");
    r.values[*kind] = value.limit();
  }
  return Record(std::move(r));
}

void put_record(const TierRecord& in, pb::Record& out) {
  pb::Tier& tier = *out.mutable_tier();
  tier.set_topic_id(protobuf_uuid(in.topic_id));
  tier.set_partition(in.partition.v);
  if (!in.state) return;
  pb::Tier::State& m = *tier.mutable_state();
  m.set_sequence(in.state->sequence);
  m.set_manifest_key(in.state->manifest.key);
  m.set_manifest_size(in.state->manifest.size);
  m.set_manifest_crc(in.state->manifest.crc);
  m.set_start(in.state->start.v);
  m.set_end(in.state->end.v);
  m.set_bytes(in.state->bytes);
  m.set_max_timestamp(in.state->max_timestamp);
  for (const auto& [epoch, start] : in.state->epochs) {
    pb::Tier::Epoch& entry = *m.add_epochs();
    entry.set_epoch(epoch.v);
    entry.set_start(start.v);
  }
  m.set_spared_after(in.state->spared_after);
  m.set_spared_to(in.state->spared_to);
  m.set_compacted_end(in.state->compacted_end.v);
  m.set_borrowed_end(in.state->borrowed.end.v);
  m.set_copied_end(in.state->borrowed.copied_end.v);
  for (const Uuid& lender : in.state->borrowed.topics) m.add_lenders(protobuf_uuid(lender));
  m.set_history_end(in.state->history.end.v);
  m.set_history_crc(in.state->history.crc);
  m.set_history_begin(in.state->history.begin.v);
  m.set_history_last_crc(in.state->history.last_crc);
  m.set_begun_ms(in.state->begun_ms);
  m.set_begun_cleaned_end(in.state->begun_cleaned_end.v);
  if (!in.state->cut) return;
  pb::Tier::Cut& cut = *m.mutable_cut();
  cut.set_stable(in.state->cut->stable.v);
  cut.set_end(in.state->cut->end.v);
  cut.set_last_epoch(in.state->cut->last_epoch.v);
  cut.set_leader_epoch(in.state->cut->leader_epoch.v);
  cut.set_time_ms(in.state->cut->time_ms);
  for (const ProducerId producer : in.state->cut->aborted) cut.add_aborted_producers(producer.v);
}

Result<Record> get_record(const pb::Tier& in) {
  TierRecord r{{}, PartitionId(in.partition())};
  TRY(uuid_from_pb(in.topic_id(), r.topic_id));
  if (!in.has_state()) return Record(std::move(r));
  const pb::Tier::State& m = in.state();
  const pb::Tier::Cut& cut = m.cut();
  if (std::min({m.sequence(), m.start(), m.end(), cut.stable(), cut.time_ms()}) < 0 ||
      cut.end() < cut.stable() || cut.leader_epoch() < 0 || cut.leader_epoch() > INT32_MAX - Cut::kEpochGap ||
      static_cast<size_t>(cut.aborted_producers_size()) > Cut::kAbortedMax ||
      std::ranges::any_of(cut.aborted_producers(), [](int64_t producer) { return producer < 0; }) ||
      static_cast<size_t>(m.lenders_size()) > Borrowed::kTopicsMax ||
      static_cast<size_t>(m.epochs_size()) > TierState::kEpochsMax)
    return corrupt_record("the state of a tiered partition is out of range");
  r.state = {m.sequence(),
             {m.manifest_key(), 0, m.manifest_size(), m.manifest_crc()},
             Offset(m.start()),
             Offset(m.end()),
             m.bytes(),
             m.max_timestamp(),
             {},
             m.spared_after(),
             m.spared_to(),
             Offset(m.compacted_end()),
             {Offset(m.borrowed_end()), Offset(m.copied_end())}};
  for (const std::string& lender : m.lenders())
    TRY(uuid_from_pb(lender, r.state->borrowed.topics.emplace_back()));
  if (m.has_cut())
    r.state->cut = {Offset(cut.stable()), Offset(cut.end()), LeaderEpoch(cut.last_epoch()),
                    LeaderEpoch(cut.leader_epoch()), cut.time_ms()};
  for (const int64_t producer : cut.aborted_producers()) r.state->cut->aborted.emplace_back(producer);
  r.state->history = {Offset(m.history_begin()), Offset(m.history_end()), m.history_crc(),
                      m.history_last_crc()};
  r.state->begun_ms = m.begun_ms();
  r.state->begun_cleaned_end = Offset(m.begun_cleaned_end());
  for (const pb::Tier::Epoch& e : m.epochs())
    r.state->epochs.push_back({LeaderEpoch(e.epoch()), Offset(e.start())});
  return Record(std::move(r));
}

void put_record(const PointRecord& in, pb::Record& out) {
  pb::Point& m = *out.mutable_point();
  m.set_number(in.number);
  m.set_removed(!in.point);
  if (!in.point) return;
  m.set_time_ms(in.point->time_ms);
  m.set_key(in.point->object.key);
  m.set_size(in.point->object.size);
  m.set_crc(in.point->object.crc);
  m.set_expires_with(in.point->expires_with);
  for (const Loan& loan : in.point->loans) {
    pb::Point::Loan& entry = *m.add_loans();
    for (const Uuid& lender : loan.lenders) entry.add_lenders(protobuf_uuid(lender));
    for (const ObjectRange& range : loan.manifests) {
      pb::Point::Loan::Manifest& manifest = *entry.add_manifests();
      manifest.set_key(range.key);
      manifest.set_size(range.size);
      manifest.set_crc(range.crc);
    }
  }
}

Result<Record> get_record(const pb::Point& in) {
  PointRecord r{in.number()};
  if (in.removed()) return Record(std::move(r));
  r.point = {in.time_ms(), {in.key(), 0, in.size(), in.crc()}, in.expires_with()};
  for (const pb::Point::Loan& entry : in.loans()) {
    Loan& loan = r.point->loans.emplace_back();
    TRY(uuids_from_pb(entry.lenders(), loan.lenders));
    for (const auto& manifest : entry.manifests())
      loan.manifests.push_back({manifest.key(), 0, manifest.size(), manifest.crc()});
  }
  return Record(std::move(r));
}

void put_record(const TimelinesRecord& in, pb::Record& out) {
  pb::Timelines& m = *out.mutable_timelines();
  m.set_term(in.timelines.term.v);
  for (const Timeline& timeline : in.timelines.ancestry) {
    m.add_ids(timeline.id.v);
    m.add_last_point_numbers(timeline.last_point_number);
  }
}

Result<Record> get_record(const pb::Timelines& in) {
  if (in.ids_size() != in.last_point_numbers_size() || std::cmp_greater(in.ids_size(), Timelines::kMax))
    return corrupt_record("the timelines are out of range");
  TimelinesRecord r{{.term = Term(in.term())}};
  for (int i = 0; i < in.ids_size(); ++i)
    r.timelines.ancestry.push_back({TimelineId(in.ids(i)), in.last_point_numbers(i)});
  return Record(std::move(r));
}

Result<MirrorPhase> phase_from_pb(uint32_t number) {
  if (number > static_cast<uint32_t>(MirrorPhase::failed_over))
    return corrupt_record("an unknown phase of a mirror");
  return static_cast<MirrorPhase>(number);
}

using PbClusterSettings = google::protobuf::RepeatedPtrField<pb::Mirror::Setting>;

void put_cluster_settings(const ClusterSettings& in, PbClusterSettings& out) {
  for (const auto& [setting, value] : in) {
    pb::Mirror::Setting& s = *out.Add();
    s.set_owner(static_cast<uint32_t>(setting.owner));
    s.set_name(setting.name);
    for (const auto& [type, name] : setting.entity) {
      pb::Mirror::Setting::EntityPart& part = *s.add_entity();
      part.set_type(type);
      if (name) part.set_name(*name);
    }
    s.set_key(setting.key);
    s.set_value(value);
  }
}

ClusterSettings get_cluster_settings(const PbClusterSettings& in) {
  ClusterSettings out;
  for (const pb::Mirror::Setting& s : in) {
    ClusterSetting setting{static_cast<ClusterSetting::Owner>(s.owner()), s.name(), {}, s.key()};
    for (const pb::Mirror::Setting::EntityPart& part : s.entity())
      setting.entity[part.type()] = part.has_name() ? std::optional(part.name()) : std::nullopt;
    out.emplace(std::move(setting), s.value());
  }
  return out;
}

void put_record(const MirrorRecord& in, pb::Record& out) {
  pb::Mirror& m = *out.mutable_mirror();
  m.set_name(in.name);
  m.set_removed(!in.state);
  if (!in.state) return;
  const Mirror& state = *in.state;
  m.set_revision(state.revision);
  m.set_bootstrap(state.bootstrap);
  m.set_secrets(state.secrets);
  m.set_source_cluster(state.source_cluster);
  m.set_topics(state.topics);
  m.set_groups(state.groups);
  m.set_copies_acls(state.copies_acls);
  m.set_follows_start(state.follows_start);
  m.set_bytes_per_second(state.bytes_per_second);
  m.set_phase(static_cast<uint32_t>(state.phase));
  for (const security::Acl& acl : state.acls) put_record(AclRecord{acl}, *m.add_acls());
  for (const std::string& cluster : state.upstream_clusters) m.add_upstream_clusters(cluster);
  m.set_copies_settings(state.copies_settings);
  put_cluster_settings(state.settings, *m.mutable_settings());
  for (const std::string& cluster : state.upstream_of_settings) m.add_upstream_of_settings(cluster);
  m.set_transactional_ids(state.transactional_ids);
  m.set_reversed_ms(state.reversed_ms);
  put_cluster_settings(state.resynced_settings, *m.mutable_resynced_settings());
}

Result<Record> get_record(const pb::Mirror& in) {
  if (in.removed()) return Record(MirrorRecord{in.name()});
  Mirror state;
  state.revision = in.revision();
  state.bootstrap = in.bootstrap();
  state.secrets = in.secrets();
  state.source_cluster = in.source_cluster();
  state.topics = in.topics();
  state.groups = in.groups();
  state.copies_acls = in.copies_acls();
  state.follows_start = in.follows_start();
  state.bytes_per_second = in.bytes_per_second();
  state.upstream_clusters = {in.upstream_clusters().begin(), in.upstream_clusters().end()};
  TRY_ASSIGN(state.phase, phase_from_pb(in.phase()));
  state.copies_settings = in.copies_settings();
  state.settings = get_cluster_settings(in.settings());
  state.upstream_of_settings = {in.upstream_of_settings().begin(), in.upstream_of_settings().end()};
  state.transactional_ids = in.transactional_ids();
  state.reversed_ms = in.reversed_ms();
  state.resynced_settings = get_cluster_settings(in.resynced_settings());
  for (const pb::Record& entry : in.acls()) {
    TRY_ASSIGN(const Record acl, get_record(entry.acl()));
    state.acls.insert(std::get<AclRecord>(acl).acl);
  }
  return Record(MirrorRecord{in.name(), std::move(state)});
}

void put_record(const MirroredTopicRecord& in, pb::Record& out) {
  pb::MirroredTopic& m = *out.mutable_mirrored_topic();
  m.set_name(in.name);
  m.set_removed(!in.state);
  if (!in.state) return;
  const MirroredTopic& state = *in.state;
  m.set_revision(state.revision);
  m.set_phase_revision(state.phase_revision);
  m.set_mirror(state.mirror);
  m.set_problem(state.problem);
  m.set_followed_ms(state.followed_ms);
  m.set_accepts_compaction(state.accepts_compaction);
  m.set_id(protobuf_uuid(state.id));
  m.set_source_id(protobuf_uuid(state.source_id));
  m.set_phase(static_cast<uint32_t>(state.phase));
  m.mutable_ends()->Add(state.ends.begin(), state.ends.end());
  m.mutable_own_epochs()->Add(state.own_epochs.begin(), state.own_epochs.end());
  m.mutable_initial_ends()->Add(state.initial_ends.begin(), state.initial_ends.end());
  for (const std::string& cluster : state.upstream_clusters) m.add_upstream_clusters(cluster);
  for (const auto& [key, value] : state.settings) {
    pb::MirroredTopic::Setting& setting = *m.add_settings();
    setting.set_key(key);
    setting.set_value(value);
  }
}

Result<Record> get_record(const pb::MirroredTopic& in) {
  if (in.removed()) return Record(MirroredTopicRecord{in.name()});
  MirroredTopic state;
  state.revision = in.revision();
  state.phase_revision = in.phase_revision();
  state.mirror = in.mirror();
  state.problem = in.problem();
  state.followed_ms = in.followed_ms();
  state.accepts_compaction = in.accepts_compaction();
  TRY(uuid_from_pb(in.id(), state.id));
  TRY(uuid_from_pb(in.source_id(), state.source_id));
  TRY_ASSIGN(state.phase, phase_from_pb(in.phase()));
  state.ends.assign(in.ends().begin(), in.ends().end());
  state.own_epochs.assign(in.own_epochs().begin(), in.own_epochs().end());
  state.initial_ends.assign(in.initial_ends().begin(), in.initial_ends().end());
  state.upstream_clusters = {in.upstream_clusters().begin(), in.upstream_clusters().end()};
  for (const auto& setting : in.settings()) state.settings[setting.key()] = setting.value();
  return Record(MirroredTopicRecord{in.name(), std::move(state)});
}

Result<Record> from_message(const pb::Record& in) {
  if (in.level() > uint32_t{kFormatLatest}) return from_newer_release(in.level());
  switch (in.kind_case()) {
    case pb::Record::kNoOp:
      return Record(NoOpRecord{});
    case pb::Record::kCluster:
      return get_record(in.cluster());
    case pb::Record::kFeatureLevel:
      return get_record(in.feature_level());
    case pb::Record::kTopic:
      return get_record(in.topic());
    case pb::Record::kPartition:
      return get_record(in.partition());
    case pb::Record::kPartitionChange:
      return get_record(in.partition_change());
    case pb::Record::kRemoveTopic:
      return get_record(in.remove_topic());
    case pb::Record::kConfig:
      return get_record(in.config());
    case pb::Record::kRegisterBroker:
      return get_record(in.register_broker());
    case pb::Record::kBrokerChange:
      return get_record(in.broker_change());
    case pb::Record::kUnregisterBroker:
      return get_record(in.unregister_broker());
    case pb::Record::kProducerIds:
      return get_record(in.producer_ids());
    case pb::Record::kAcl:
      return get_record(in.acl());
    case pb::Record::kScramCredential:
      return get_record(in.scram_credential());
    case pb::Record::kToken:
      return get_record(in.token());
    case pb::Record::kRemoveToken:
      return Record(RemoveTokenRecord{in.remove_token().id()});
    case pb::Record::kQuota:
      return get_record(in.quota());
    case pb::Record::kTier:
      return get_record(in.tier());
    case pb::Record::kPoint:
      return get_record(in.point());
    case pb::Record::kMirror:
      return get_record(in.mirror());
    case pb::Record::kMirroredTopic:
      return get_record(in.mirrored_topic());
    case pb::Record::kTimelines:
      return get_record(in.timelines());
    case pb::Record::KIND_NOT_SET:
      break;
  }
  return corrupt_record("this record type does not exist at its metadata level");
}

}  // namespace

Uuid Partition::directory_of(BrokerId broker) const {
  const auto at = static_cast<size_t>(std::find(replicas.begin(), replicas.end(), broker) - replicas.begin());
  return at < directories.size() ? directories[at] : Uuid{};
}

Status check_format_level(int16_t in_force, int16_t needed) {
  if (in_force >= needed) return {};
  return Error(ErrorCode::unsupported_version,
               fmt::format("This needs {} {}, and the cluster is at level {}. Upgrade all nodes, then run "
                           "`millrace cluster finalize`.",
                           kFormatFeature, needed, in_force));
}

Status check_writable(const Record& record, int16_t in_force) {
  // Protobuf writes a `string` field that is not UTF-8, but refuses to read it.
  const auto text = [](const std::string& field) { return is_utf8(as_bytes(field)); };
  bool readable = true;
  if (const auto* c = std::get_if<ConfigRecord>(&record)) {
    readable = text(c->resource.name) && text(c->key) && text(c->value.value_or(""));
  } else if (const auto* r = std::get_if<RegisterBrokerRecord>(&record)) {
    readable = text(r->broker.rack.value_or(""));
    for (const Endpoint& e : r->broker.endpoints) readable = readable && text(e.name) && text(e.host);
  }
  if (!readable) return Error(ErrorCode::invalid_request, "Names and values of settings must be UTF-8.");
  return check_format_level(in_force, level_of(record));
}

Bytes encode_entry(std::span<const Record> records) {
  pb::MetadataEntry entry;
  for (const Record& r : records) {
    pb::Record& out = *entry.add_records();
    out.set_level(static_cast<uint32_t>(level_of(r)));
    std::visit([&out](const auto& record) { put_record(record, out); }, r);
  }
  return protobuf_bytes(entry);
}

Result<std::vector<Record>> decode_entry(ByteView bytes) {
  google::protobuf::Arena arena;
  pb::MetadataEntry& entry = *google::protobuf::Arena::CreateMessage<pb::MetadataEntry>(&arena);
  if (!parse_protobuf(bytes, entry)) return corrupt_record("not an entry");
  std::vector<Record> records;
  records.reserve(static_cast<size_t>(entry.records_size()));
  for (const pb::Record& r : entry.records()) {
    TRY_ASSIGN(Record record, from_message(r));
    records.push_back(std::move(record));
  }
  return records;
}

std::string encode_tier_record(const TierRecord& record) {
  const Record one[] = {record};
  return std::string(as_text(encode_entry(one)));
}

Result<TierRecord> decode_tier_record(std::string_view bytes) {
  TRY_ASSIGN(const std::vector<Record> records, decode_entry(as_bytes(bytes)));
  if (records.size() != 1 || !std::holds_alternative<TierRecord>(records[0]))
    return corrupt_record("not a tier record");
  return std::get<TierRecord>(records[0]);
}

}  // namespace millrace::meta
