#include "broker/mirror/source_read.h"

#include "client/admin/records.h"

namespace millrace::broker {

void SourceRead::run(const wire::MirrorRequest& request,
                     const std::function<void(Result<wire::MirrorResponse>)>& done) {
  constexpr int32_t kSourceReadBytes = 4 << 20;
  const meta::MirrorRef* mirror = image().mirrors().find(request.name);
  const meta::MirroredTopicRef* topic = image().mirrored_topics().find(request.topics);
  if (mirror == nullptr || topic == nullptr || (*topic)->mirror != request.name)
    return done(Error(ErrorCode::resource_not_found, "The mirror has no such topic."));
  const auto fail = [done](const Error& why, bool is_unreachable = false) {
    is_unreachable = is_unreachable || wire_code(why.code) != why.code;
    done(Error(is_unreachable ? ErrorCode::network_exception : why.code,
               "The brokers cannot read the source: " + text_of_error(why)));
  };
  if (!is_open_) {
    return source_.refresh(**mirror, std::vector<std::string>(),
                           [this, request, done, fail](const Status& opened) {
                             is_open_ = opened.ok();
                             opened ? run(request, done) : fail(opened.error(), true);
                           });
  }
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

}  // namespace millrace::broker
