#include "broker/mirror/source_read.h"

#include <fmt/ranges.h>

#include "base/strings/name_list.h"
#include "base/strings/text.h"
#include "client/admin/topics/records.h"
#include "wire/messages/describe_user_scram_credentials.h"
#include "wire/mirror_action.h"

namespace millrace::broker {
namespace {

constexpr size_t kUserNamesMax = 10;

Error unreadable_source(const Error& why, bool is_unreachable) {
  is_unreachable = is_unreachable || wire_code(why.code) != why.code;
  return Error(is_unreachable ? ErrorCode::network_exception : why.code,
               "The brokers cannot read the source: " + text_of_error(why));
}

}  // namespace

void SourceRead::run(const wire::MirrorRequest& request, const Answer& done) {
  constexpr int32_t kSourceReadBytes = 4 << 20;
  const bool is_about_users = static_cast<MirrorAction>(request.action) == MirrorAction::compare_users;
  const meta::MirrorRef* mirror = image().mirrors().find(request.name);
  if (mirror == nullptr)
    return done(Error(ErrorCode::resource_not_found, "There is no mirror of that name."));
  const meta::MirroredTopicRef* topic = image().mirrored_topics().find(request.topics);
  if (!is_about_users && (topic == nullptr || (*topic)->mirror != request.name))
    return done(Error(ErrorCode::resource_not_found, "The mirror has no such topic."));
  const auto fail = [done](const Error& why, bool is_unreachable = false) {
    done(unreadable_source(why, is_unreachable));
  };
  if (!is_open_) {
    return source_.refresh(**mirror, std::vector<std::string>(),
                           [this, request, done, fail](const Status& opened) {
                             is_open_ = opened.ok();
                             opened ? run(request, done) : fail(opened.error(), true);
                           });
  }
  if (is_about_users) return compare_users(done);
  const client::TopicPartition where{request.topics, request.partition};
  if (request.offset >= 0) {
    return client::batch_at(source_.client(), where, request.offset, kSourceReadBytes,
                            guarded([done, fail](Result<Bytes> batches) {
                              if (!batches) return fail(batches.error());
                              wire::MirrorResponse response;
                              response.state = std::move(*batches);
                              done(std::move(response));
                            }));
  }
  const auto listed = [where, done,
                       fail](const Result<std::map<client::TopicPartition, client::OffsetAt>>& found) {
    if (!found) return fail(found.error());
    const client::OffsetAt at = found->contains(where) ? found->at(where) : client::OffsetAt();
    if (at.error != ErrorCode::none || at.offset < 0)
      return fail(Error(at.error == ErrorCode::none ? ErrorCode::offset_not_available : at.error, ""));
    wire::MirrorResponse response;
    response.offset = at.offset;
    done(std::move(response));
  };
  const int64_t which = request.offset == client::kEarliest ? client::kEarliest : client::kLatest;
  client::list_offsets(source_.client(), {{where, which}}, false, 0, guarded(listed));
}

void SourceRead::compare_users(const Answer& done) {
  const auto compare = [this, done](const Result<wire::DescribeUserScramCredentialsResponse>& response) {
    const ErrorCode code = response ? error_from_wire(response->error_code) : response.code();
    // A hosted service may keep its users elsewhere, and a mirror of single topics needs no right on the cluster.
    if (code == ErrorCode::unsupported_version || code == ErrorCode::cluster_authorization_failed)
      return done(wire::MirrorResponse());
    if (code != ErrorCode::none)
      return done(unreadable_source(response ? Error(code) : response.error(), false));
    std::set<std::string> names;
    for (const auto& result : response->results) {
      if (!result.credential_infos.empty()) names.insert(result.user);
    }
    const std::string difference = difference_of_users(names);
    difference.empty() ? done(wire::MirrorResponse()) : done(Error(ErrorCode::policy_violation, difference));
  };
  wire::DescribeUserScramCredentialsRequest request;
  request.users.reset();
  source_.client().call<wire::DescribeUserScramCredentialsRequest>(client::Target::any(), std::move(request),
                                                                   {}, nullptr, guarded(compare));
}

// A user that the source has deleted since the import would get in again, with the ACLs that the deletion has left.
std::string SourceRead::difference_of_users(const std::set<std::string>& of_source) const {
  std::vector<std::string> missing, extra;
  for (const std::string& name : of_source) {
    if (!image().users().contains(name)) missing.push_back(bounded_text(name));
  }
  if (!missing.empty())
    return fmt::format("only the source has {}. Run `millrace user import` or `millrace user create`",
                       first_names(missing, kUserNamesMax));
  image().users().for_each([&](const std::string& name, const meta::UserRef&) {
    if (!of_source.contains(name) && !state_.broker.config().authorizer.is_super_user("User:" + name))
      extra.push_back(bounded_text(name));
  });
  if (extra.empty() || of_source.empty()) return "";
  return fmt::format(
      "only this cluster has {}. Run `millrace user delete` for those that the source has deleted",
      first_names(extra, kUserNamesMax));
}

}  // namespace millrace::broker
