#include "broker/mirror/mirror_part.h"

#include "base/strings/text.h"
#include "broker/cluster/controller_channel.h"
#include "client/addresses.h"
#include "link/client_session.h"
#include "wire/mirror_action.h"

namespace millrace::broker {
namespace {

Result<SourceMirrors> mirrors_in(const Result<wire::MirrorResponse>& response, std::string source_cluster) {
  TRY(response);
  if (response->error_code != 0)
    return Error(error_from_wire(response->error_code), response->error_message.value_or(""));
  TRY_ASSIGN(std::vector<meta::Record> records, meta::decode_entry(response->state));
  SourceMirrors of_source{std::move(source_cluster)};
  for (meta::Record& record : records) {
    if (auto* mirror = std::get_if<meta::MirrorRecord>(&record); mirror != nullptr && mirror->state)
      of_source.mirrors[mirror->name] = std::move(*mirror->state);
    if (auto* topic = std::get_if<meta::MirroredTopicRecord>(&record); topic != nullptr && topic->state)
      of_source.topics[topic->name] = std::move(*topic->state);
  }
  return of_source;
}

Result<SourceMirrors::Clusters> upstream_of(const SourceMirrors& source, const std::string& own_cluster,
                                            bool meta::Mirror::* copies,
                                            SourceMirrors::Clusters meta::Mirror::* upstream,
                                            std::string_view what) {
  SourceMirrors::Clusters clusters{source.source_cluster};
  for (const auto& [name, mirror] : source.mirrors) {
    if (!(mirror.*copies) || has_ended(mirror.phase)) continue;
    clusters.insert(mirror.source_cluster);
    clusters.insert((mirror.*upstream).begin(), (mirror.*upstream).end());
    if (clusters.contains(own_cluster))
      return Error(
          ErrorCode::invalid_request,
          fmt::format("the source's mirror '{0}' still copies the {1} of this cluster, so one that is "
                      "removed could come back. Promote that mirror, or run `millrace mirror "
                      "alter {0} --no-{2}` with -b for the source",
                      bounded_text(name), what, lower_case(what)));
  }
  return clusters;
}

}  // namespace

std::string text_of_error(const Error& error) {
  return error.message.empty() ? std::string(error_name(error.code)) : error.message;
}

void MirrorPart::run_all(size_t count, std::function<void(size_t, Next)> job, Next done) {
  constexpr size_t kAtOnce = 16;
  struct Jobs {
    MirrorPart& part;
    size_t count;
    std::function<void(size_t, Next)> job;
    Next done;
    size_t started = 0;
    size_t ended = 0;

    static void start_next(const std::shared_ptr<Jobs>& jobs) {
      if (jobs->started == jobs->count) return;
      const auto finish =
          jobs->part.guarded([jobs] { ++jobs->ended == jobs->count ? jobs->done() : start_next(jobs); });
      jobs->job(jobs->started++, [&home = jobs->part.loop(), finish] { home.post(finish); });
    }
  };
  if (count == 0) return done();
  const auto jobs = std::make_shared<Jobs>(Jobs{*this, count, std::move(job), std::move(done)});
  for (size_t i = 0; i < kAtOnce; ++i) Jobs::start_next(jobs);
}

void MirrorPart::change(control::ChangeMirror request, Done done) {
  const auto answered = [done = std::move(done)](const Result<control::ChangeMirrorReply>& reply) {
    if (!reply)
      return done(Error(ErrorCode::request_timed_out,
                        "the controller has not confirmed the change: " + text_of_error(reply.error())));
    done(reply->outcome.ok() ? Status() : Error(reply->outcome.error, reply->outcome.message));
  };
  state_.broker.controller().ask_from(loop(), std::move(request), guarded(answered));
}

std::map<std::string, meta::MirroredTopicRef> MirrorPart::topics_of(const std::string& mirror) const {
  std::map<std::string, meta::MirroredTopicRef> topics;
  image().mirrored_topics().for_each([&](const std::string& name, const meta::MirroredTopicRef& topic) {
    if (topic->mirror == mirror) topics.emplace_hint(topics.end(), name, topic);
  });
  return topics;
}

SourceMirrors::Clusters SourceMirrors::upstream_of_topic(const std::string& name) const {
  const auto copy = topics.find(name);
  Clusters clusters;
  if (copy != topics.end() && !has_ended(copy->second.phase)) clusters = copy->second.upstream_clusters;
  clusters.insert(source_cluster);
  return clusters;
}

Result<SourceMirrors::Clusters> SourceMirrors::upstream_of_acls(const std::string& own_cluster) const {
  return upstream_of(*this, own_cluster, &meta::Mirror::copies_acls, &meta::Mirror::upstream_clusters,
                     "ACLs");
}

Result<SourceMirrors::Clusters> SourceMirrors::upstream_of_settings(const std::string& own_cluster) const {
  return upstream_of(*this, own_cluster, &meta::Mirror::copies_settings, &meta::Mirror::upstream_of_settings,
                     "settings");
}

void MirrorSource::read_mirrors(std::function<void(const Result<SourceMirrors>&)> done) {
  wire::MirrorRequest question;
  question.action = static_cast<int8_t>(MirrorAction::describe);
  client_->call<wire::MirrorRequest>(
      client::Target::any(), std::move(question), {},
      [](const wire::MirrorResponse&) { return ErrorCode::none; },
      guarded([this, done = std::move(done)](const Result<wire::MirrorResponse>& response) {
        done(mirrors_in(response, client_->view().cluster_id()));
      }));
}

void MirrorSource::refresh(const meta::Mirror& mirror, std::optional<std::vector<std::string>> topics,
                           Done done) {
  if (client_) {
    return client_->refresh(std::move(topics), false, 0, [this, done](const Status& refreshed) {
      was_rejected_ = link::is_login_error(refreshed.code());
      done(refreshed);
    });
  }
  const auto access = std::make_shared<Result<SourceAccess>>(SourceAccess());
  env().disk->run(
      loop(),
      [access, mirror, load = env().source_access] {
        if (load) *access = load(mirror);
      },
      guarded([this, access, mirror, topics, done] {
        const Status opened = open(mirror, *access);
        opened ? refresh(mirror, topics, done) : done(opened);
      }));
}

Status MirrorSource::open(const meta::Mirror& mirror, const Result<SourceAccess>& access) {
  TRY(access);
  client::ClientOptions options;
  TRY_ASSIGN(options.bootstrap, client::parse_bootstrap(mirror.bootstrap));
  options.client_id = "millrace-mirror";
  options.call_timeout_ms = kMirrorCallMs;
  options.unknown_topic_grace_ms = 0;
  options.login = access->login;
  options.check_cluster = [expected = mirror.source_cluster](const std::string& found) -> Status {
    if (expected.empty() || found == expected) return {};
    return Error(ErrorCode::closed, fmt::format("the source is now the cluster {} instead of {}",
                                                bounded_text(found), expected));
  };
  network_ = access->network;
  client_ = std::make_unique<client::Client>(loop(), network_ ? *network_ : *env().network, *env().clock,
                                             std::move(options));
  return {};
}

}  // namespace millrace::broker
