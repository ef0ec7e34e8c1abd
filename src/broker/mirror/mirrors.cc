#include "broker/mirror/mirrors.h"

#include <numeric>

#include "broker/request/broker_requests.h"

namespace millrace::broker {
namespace {

constexpr int64_t kMirrorTickMs = 100;
constexpr int64_t kMirrorPublishMs = 5'000;
constexpr int64_t kMirrorWarningMs = 60'000;
constexpr int64_t kMirrorReportMs = 2'000;
constexpr int64_t kMirrorLoginRetryMs = 10'000;
constexpr size_t kMirrorCommandsMax = 16;

Error no_such_mirror() {
  return Error(ErrorCode::resource_not_found, "There is no mirror of that name.");
}

bool has_same_source(const meta::Mirror& a, const meta::Mirror& b) {
  return a.bootstrap == b.bootstrap && a.secrets == b.secrets && a.source_cluster == b.source_cluster;
}

// Only the present leader counts, and it has settled nothing for a phase that it has not seen.
void merge_topic_report(const meta::Image& image, const MirroredTopicStatus& from,
                        MirroredTopicStatus& into) {
  if (from.id != into.id) return;
  const bool is_same_phase = from.phase_revision == into.phase_revision;
  if (into.problem.empty() && is_same_phase) into.problem = from.problem;
  for (size_t i = 0; i < std::min(from.partitions.size(), into.partitions.size()); ++i) {
    const meta::Partition* partition = image.partition(into.id, PartitionId(static_cast<int32_t>(i)));
    if (partition == nullptr || from.partitions[i].leader_epoch != partition->leader_epoch.v) continue;
    into.partitions[i] = from.partitions[i];
    into.partitions[i].is_settled = from.partitions[i].is_settled && is_same_phase;
  }
}

void merge_mirror_report(const meta::Image& image, const MirrorStatus& from, MirrorStatus& into) {
  if (into.problem.empty()) into.problem = from.problem;
  if (into.notes.empty()) into.notes = from.notes;
  for (const MirroredTopicStatus& topic : from.topics) {
    const auto same = std::ranges::lower_bound(into.topics, topic.name, {}, &MirroredTopicStatus::name);
    if (same != into.topics.end() && same->name == topic.name) {
      merge_topic_report(image, topic, *same);
    } else if (topic.phase < 0) {
      into.topics.insert(same, topic);
    }
  }
}

bool is_still_copy(const MirroredTopicStatus& topic) {
  return !topic.partitions.empty() && !has_ended(static_cast<meta::MirrorPhase>(topic.phase));
}

std::string first_problem(const MirrorStatus& mirror) {
  for (const MirroredTopicStatus& topic : mirror.topics) {
    if (!topic.problem.empty()) return fmt::format("topic {}: {}", topic.name, topic.problem);
  }
  return mirror.problem;
}

}  // namespace

wire::MirrorResponse mirror_response_of(const Status& status) {
  wire::MirrorResponse response;
  if (status) return response;
  response.error_code = static_cast<int16_t>(wire_code(status.code()));
  response.error_message = status.error().message;
  return response;
}

Mirrors::Mirrors(LoopState& state) : MirrorPart(state), published_(std::make_shared<wire::MirrorResponse>()) {
  register_metrics();
}

void Mirrors::wake() {
  loop().post(guarded([this] {
    if (!std::exchange(is_ticking_, true)) tick();
  }));
}

void Mirrors::close() {
  is_closed_ = true;
  running_.clear();
  for (const Command& command : std::exchange(commands_, {}))
    command.reply(mirror_response_of(Error(
        ErrorCode::request_timed_out, "The broker is stopping; the change may or may not have been made.")));
}

void Mirrors::tick() {
  if (is_closed_) return;
  std::erase_if(running_, [this](const auto& entry) { return !image().mirrors().contains(entry.first); });
  image().mirrors().for_each(
      [this](const std::string& name, const meta::MirrorRef& mirror) { run(name, mirror); });
  is_ticking_ = !running_.empty();
  if (!is_ticking_ || now().mono_ms >= next_publish_ms_) publish();
  if (is_ticking_) loop().call_after(kMirrorTickMs, guarded([this] { tick(); }));
}

void Mirrors::run(const std::string& name, const meta::MirrorRef& mirror) {
  Running& running = running_[name];
  const bool was_rejected = (running.records && running.records->was_rejected()) ||
                            (running.agent && running.agent->was_rejected());
  if (!running.records || !has_same_source(*running.began_with, *mirror) ||
      (was_rejected && now().mono_ms - running.began_ms > kMirrorLoginRetryMs))
    running = {mirror, now().mono_ms, std::make_unique<RecordCopy>(state_, name), nullptr};
  running.records->tick(mirror);

  const std::vector<BrokerId> live = live_brokers();
  if (live.empty() || live.front() != state_.broker.config().node_id) return running.agent.reset();
  const auto gather_copies = [this, name](const std::function<void(const GroupCopy::Topics&)>& done) {
    gather(name, "", [done](wire::MirrorResponse response) {
      GroupCopy::Topics topics;
      for (MirrorStatus& status : response.mirrors) {
        for (MirroredTopicStatus& topic : status.topics) {
          if (is_still_copy(topic)) topics.emplace(topic.name, topic);
        }
      }
      done(topics);
    });
  };
  if (!running.agent) running.agent = std::make_unique<MirrorAgent>(state_, name, gather_copies);
  running.agent->tick(mirror);
}

std::vector<BrokerId> Mirrors::live_brokers() const {
  std::vector<BrokerId> live;
  image().brokers().for_each([&](BrokerId id, const meta::BrokerRef& broker) {
    if (!broker->fenced) live.push_back(id);
  });
  return live;
}

// --- requests ---

void Mirrors::serve(const wire::MirrorRequest& request, const Reply& reply) {
  const auto action = static_cast<MirrorAction>(request.action);
  if (is_closed_) return reply(mirror_response_of(ErrorCode::broker_not_available));
  if (action == MirrorAction::report) return reply(report(request.name, request.topics));
  if (action == MirrorAction::status) return gather(request.name, request.topics, reply);
  if (action == MirrorAction::describe) return reply(describe());
  if (commands_.size() == kMirrorCommandsMax)
    return reply(mirror_response_of(
        Error(ErrorCode::policy_violation, "This broker works on too many commands for mirrors at once.")));
  if (action == MirrorAction::read_source || action == MirrorAction::compare_users)
    return read_source(request, reply);
  const auto command = std::make_shared<MirrorCommand>(state_, request);
  command->run([finish = begin_command(command, reply)](const Status& outcome) {
    finish(mirror_response_of(outcome));
  });
}

Mirrors::Reply Mirrors::begin_command(std::shared_ptr<MirrorPart> work, const Reply& reply) {
  const auto command = commands_.insert(commands_.end(), {std::move(work), reply});
  return [this, command](wire::MirrorResponse response) {
    loop().post(
        guarded([this, command, answer = std::make_shared<wire::MirrorResponse>(std::move(response))] {
          if (is_closed_) return;
          command->reply(std::move(*answer));
          commands_.erase(command);
        }));
  };
}

void Mirrors::read_source(const wire::MirrorRequest& request, const Reply& reply) {
  const auto running = running_.find(request.name);
  const meta::MirrorRef began_with = running == running_.end() ? nullptr : running->second.began_with;
  std::shared_ptr<SourceRead> read = began_with ? std::move(running->second.idle_read) : nullptr;
  if (!read) read = std::make_shared<SourceRead>(state_);
  read->run(request, [this, name = request.name, began_with, used = std::weak_ptr(read),
                      finish = begin_command(read, reply)](Result<wire::MirrorResponse> response) {
    const auto same = running_.find(name);
    if (response && same != running_.end() && same->second.began_with == began_with)
      same->second.idle_read = used.lock();
    finish(response ? std::move(*response) : mirror_response_of(response.error()));
  });
}

wire::MirrorResponse Mirrors::report(const std::string& name, const std::string& topics) const {
  const Result<group::Regex> chosen = group::Regex::compile(topics);
  if (!chosen) return mirror_response_of(chosen.error());
  if (!name.empty() && !image().mirrors().contains(name)) return mirror_response_of(no_such_mirror());
  wire::MirrorResponse response;
  image().mirrors().for_each([&](const std::string& mirror_name, const meta::MirrorRef& mirror) {
    if (!name.empty() && name != mirror_name) return;
    MirrorStatus& status = response.mirrors.emplace_back();
    status.name = mirror_name;
    status.source = mirror->bootstrap;
    status.phase = static_cast<int8_t>(mirror->phase);
    const auto running = running_.find(mirror_name);
    for (const auto& [topic_name, topic] : topics_of(mirror_name)) {
      const meta::Topic* local = image().topic(topic->id);
      if (local == nullptr) continue;
      status.topics.push_back({topic_name, topic->id, static_cast<int8_t>(topic->phase),
                               topic->phase_revision, topic->problem,
                               std::vector<MirroredPartitionStatus>(local->partitions.size())});
      if (running != running_.end()) running->second.records->report(*topic, status.topics.back());
    }
    if (running != running_.end() && running->second.agent) running->second.agent->report(status);
    if (!topics.empty())
      std::erase_if(status.topics, [&](const auto& topic) { return !chosen->matches(topic.name); });
  });
  return response;
}

// ACLs, quotas and the settings that the comparison does not need are left out, because reading them needs other permissions.
wire::MirrorResponse Mirrors::describe() const {
  std::vector<meta::Record> records;
  image().mirrors().for_each([&](const std::string& name, const meta::MirrorRef& mirror) {
    // The way back removes what an ended mirror has copied and this cluster no longer has. An attempt does not count.
    const bool runs = !has_ended(mirror->phase);
    const bool copies_acls = mirror->copies_acls && (runs || !mirror->acls.empty());
    const bool copies_settings = mirror->copies_settings && (runs || !mirror->settings.empty());
    records.emplace_back(
        meta::MirrorRecord{name, meta::Mirror{.bootstrap = mirror->bootstrap,
                                              .secrets = mirror->secrets,
                                              .source_cluster = mirror->source_cluster,
                                              .topics = mirror->topics,
                                              .groups = mirror->groups,
                                              .copies_acls = copies_acls,
                                              .follows_start = mirror->follows_start,
                                              .bytes_per_second = mirror->bytes_per_second,
                                              .phase = mirror->phase,
                                              .upstream_clusters = mirror->upstream_clusters,
                                              .copies_settings = copies_settings,
                                              .upstream_of_settings = mirror->upstream_of_settings,
                                              .transactional_ids = mirror->transactional_ids}});
    for (const auto& [topic_name, topic] : topics_of(name)) {
      if (image().topic(topic->id) == nullptr) continue;
      meta::MirroredTopic state = *topic;
      std::erase_if(state.settings, [](const auto& setting) {
        return setting.first != "delete.retention.ms" && setting.first != "min.compaction.lag.ms";
      });
      records.emplace_back(meta::MirroredTopicRecord{topic_name, std::move(state)});
    }
  });
  wire::MirrorResponse response;
  response.state = meta::encode_entry(records);
  return response;
}

void Mirrors::gather(const std::string& name, const std::string& topics, const Reply& reply) {
  const auto all = std::make_shared<wire::MirrorResponse>(report(name, topics));
  std::vector<BrokerId> others = all->mirrors.empty() ? std::vector<BrokerId>() : live_brokers();
  std::erase(others, state_.broker.config().node_id);
  wire::MirrorRequest request;
  request.action = static_cast<int8_t>(MirrorAction::report);
  request.name = name;
  request.topics = topics;
  const auto ask = [this, all, others, request](size_t i, const Next& next) {
    requests_of(state_).send(others[i], 0, request, kMirrorReportMs,
                             guarded([this, all, next](const Result<wire::MirrorResponse>& answer) {
                               for (size_t m = 0; answer && m < answer->mirrors.size(); ++m) {
                                 const auto same = std::ranges::find(all->mirrors, answer->mirrors[m].name,
                                                                     &MirrorStatus::name);
                                 if (same != all->mirrors.end())
                                   merge_mirror_report(image(), answer->mirrors[m], *same);
                               }
                               next();
                             }));
  };
  run_all(others.size(), ask, [all, reply] { reply(std::move(*all)); });
}

// --- monitoring ---

void Mirrors::publish() {
  const int64_t now_ms = now().mono_ms;
  next_publish_ms_ = now_ms + kMirrorPublishMs;
  const auto current = std::make_shared<wire::MirrorResponse>(report(""));
  for (const bool may_warn = now_ms >= next_warning_ms_; const MirrorStatus& mirror : current->mirrors) {
    const std::string problem = first_problem(mirror);
    if (problem.empty() || !may_warn) continue;
    state_.trace.warn("mirror {}: {}", mirror.name, problem);
    next_warning_ms_ = now_ms + kMirrorWarningMs;
  }
  env().control_loop->post([published = published_, current] { *published = std::move(*current); });
}

std::vector<std::string> Mirrors::problems() const {
  std::vector<std::string> all;
  for (const MirrorStatus& mirror : published_->mirrors) {
    if (const std::string problem = first_problem(mirror); !problem.empty())
      all.push_back(fmt::format("mirror {}: {}", mirror.name, problem));
  }
  return all;
}

void Mirrors::register_metrics() {
  const auto published = published_;
  const auto per_topic = [&](const char* name, const char* help,
                             double (*add)(double, const MirroredPartitionStatus&)) {
    env().metrics->gauge(name, help, [published, add](MetricsRegistry::Samples& samples) {
      for (const MirrorStatus& mirror : published->mirrors) {
        for (const MirroredTopicStatus& topic : mirror.topics) {
          if (is_still_copy(topic))
            samples.push_back({{{"mirror", mirror.name}, {"topic", topic.name}},
                               std::accumulate(topic.partitions.begin(), topic.partitions.end(), 0.0, add)});
        }
      }
    });
  };
  per_topic("millrace_mirror_lag_records",
            "The offsets that are not yet copied, of the partitions that this broker leads.",
            [](double sum, const MirroredPartitionStatus& p) {
              return sum + static_cast<double>(std::max(p.source_end, p.end) - p.end);
            });
  per_topic("millrace_mirror_lag_seconds",
            "The longest time since one of these partitions had all records of its source.",
            [](double most, const MirroredPartitionStatus& p) {
              return std::max(most, static_cast<double>(p.lag_ms) / 1'000);
            });
  env().metrics->gauge(
      "millrace_mirror_failing",
      "1 while `millrace mirror status` shows a problem that this broker knows of.",
      [published](MetricsRegistry::Samples& samples) {
        for (const MirrorStatus& mirror : published->mirrors)
          samples.push_back({{{"mirror", mirror.name}}, first_problem(mirror).empty() ? 0.0 : 1.0});
      });
}

}  // namespace millrace::broker
