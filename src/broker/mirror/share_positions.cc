#include "broker/mirror/share_positions.h"

#include <fmt/format.h>

#include "wire/messages/find_coordinator.h"
#include "wire/messages/read_share_group_state.h"

namespace millrace::broker {
namespace {

ErrorCode error_of_share_group(const wire::DescribeShareGroupOffsetsResponse& response) {
  return response.groups.size() == 1 ? error_from_wire(response.groups[0].error_code) : ErrorCode::corrupt;
}

Result<int64_t> first_incomplete_in(Result<wire::ReadShareGroupStateResponse> response) {
  constexpr int8_t kAcknowledged = 2, kArchived = 4;
  TRY(response);
  if (response->results.size() != 1 || response->results[0].partitions.size() != 1) return ErrorCode::corrupt;
  auto& state = response->results[0].partitions[0];
  TRY(Status(error_from_wire(state.error_code)));
  std::ranges::sort(state.state_batches, {}, [](const auto& batch) { return batch.first_offset; });
  int64_t start = state.start_offset;
  for (const auto& batch : state.state_batches) {
    if (batch.last_offset < start) continue;
    const bool is_complete = batch.delivery_state == kAcknowledged || batch.delivery_state == kArchived;
    if (!is_complete || batch.first_offset > start || batch.last_offset == INT64_MAX) break;
    start = batch.last_offset + 1;
  }
  return start;
}

class SharePositionsRead : public std::enable_shared_from_this<SharePositionsRead> {
 public:
  SharePositionsRead(client::Client& source, std::string group, client::Done<SharePositions> done)
      : source_(source), group_(std::move(group)), done_(std::move(done)) {}

  void on_described(const Result<wire::DescribeShareGroupOffsetsResponse>& response) {
    Result<StartOffsets> offsets = start_offsets_in(response);
    if (!offsets) return done_(offsets.error());
    positions_.offsets = std::move(*offsets);
    for (const auto& topic : response->groups[0].topics) {
      for (const auto& p : topic.partitions) {
        // The stored leader epoch leaves the state as it is. A higher one would fence the partition's leader.
        if (p.error_code == 0 && p.start_offset >= 0)
          unread_.push_back({{topic.topic_name, p.partition_index}, topic.topic_id, p.leader_epoch});
      }
    }
    source_.reach(client::Target::any(), source_.deadline_after(0),
                  [self = shared_from_this(), life = source_.life()](const Result<client::Link>& link) {
                    if (life.expired()) return;
                    if (!link) return self->done_(link.error());
                    // Millrace does not offer the request, and reports exact offsets.
                    if (!(*link)->ranges().choose(wire::ApiKey::read_share_group_state, 0, 0, ""))
                      self->unread_.clear();
                    self->find_next();
                  });
  }

 private:
  struct Unread {
    client::TopicPartition where;
    Uuid topic_id;
    int32_t leader_epoch = 0;
  };

  void find_next() {
    constexpr int8_t kShareKeyType = 2;
    if (unread_.empty()) return done_(std::move(positions_));
    wire::FindCoordinatorRequest request;
    request.key_type = kShareKeyType;
    request.coordinator_keys = {
        fmt::format("{}:{}:{}", group_, unread_.back().topic_id.to_string(), unread_.back().where.partition)};
    source_.call<wire::FindCoordinatorRequest>(
        client::Target::any(), std::move(request), {}, nullptr,
        std::bind_front(&SharePositionsRead::on_found, shared_from_this()));
  }

  void on_found(const Result<wire::FindCoordinatorResponse>& response) {
    if (!response) return done_(response.error());
    const ErrorCode code = response->coordinators.size() == 1
                               ? error_from_wire(response->coordinators[0].error_code)
                               : ErrorCode::corrupt;
    positions_.is_denied = code == ErrorCode::cluster_authorization_failed;
    if (positions_.is_denied) return done_(std::move(positions_));
    if (code != ErrorCode::none) return done_(code);
    wire::ReadShareGroupStateRequest request;
    request.group_id = group_;
    request.topics.push_back(
        {unread_.back().topic_id, {{unread_.back().where.partition, unread_.back().leader_epoch}}});
    source_.call<wire::ReadShareGroupStateRequest>(
        client::Target::broker(response->coordinators[0].node_id), std::move(request),
        {.version_max = 0, .once = true}, nullptr,
        std::bind_front(&SharePositionsRead::on_read, shared_from_this()));
  }

  void on_read(Result<wire::ReadShareGroupStateResponse> response) {
    const Result<int64_t> start = first_incomplete_in(std::move(response));
    if (!start) return done_(start.error());
    positions_.offsets[unread_.back().where].offset = *start;
    unread_.pop_back();
    find_next();
  }

  client::Client& source_;
  const std::string group_;
  const client::Done<SharePositions> done_;
  SharePositions positions_;
  std::vector<Unread> unread_;
};

}  // namespace

wire::DescribeShareGroupOffsetsRequest request_for_start_offsets(const std::string& group) {
  wire::DescribeShareGroupOffsetsRequest request;
  request.groups.push_back({group, std::nullopt});
  return request;
}

Result<StartOffsets> start_offsets_in(const Result<wire::DescribeShareGroupOffsetsResponse>& response) {
  TRY(response);
  StartOffsets offsets;
  if (error_of_share_group(*response) == ErrorCode::group_id_not_found) return offsets;
  TRY(Status(error_of_share_group(*response)));
  for (const auto& topic : response->groups[0].topics) {
    for (const auto& p : topic.partitions)
      offsets[{topic.topic_name, p.partition_index}] = {error_from_wire(p.error_code), p.start_offset, ""};
  }
  return offsets;
}

void read_share_positions(client::Client& source, const std::string& group,
                          client::Done<SharePositions> done) {
  const auto read = std::make_shared<SharePositionsRead>(source, group, std::move(done));
  source.call<wire::DescribeShareGroupOffsetsRequest>(
      client::Target::coordinator(group), request_for_start_offsets(group), {}, error_of_share_group,
      std::bind_front(&SharePositionsRead::on_described, read));
}

}  // namespace millrace::broker
