#include "sim/clients/brancher.h"

#include "wire/backup_action.h"
#include "wire/messages/backup.h"
#include "wire/messages/delete_topics.h"

namespace millrace::sim {
namespace {

constexpr uint64_t kCopyNames = 4;
constexpr int32_t kCopyWaitMs = 4'000;

}  // namespace

void SimBrancher::next() {
  later(dice_.skewed(200, 4'000), [this] {
    if (!world_.producing || world_.is_metadata_saturated) return;
    if (dice_.percent(75)) return copy();
    wire::DeleteTopicsRequest request;
    request.timeout_ms = kCopyWaitMs;
    request.topics.emplace_back().name = fmt::format("copy{}", dice_.below(kCopyNames));
    call(client::Target::controller(), std::move(request));
  });
}

void SimBrancher::copy() {
  wire::BackupRequest request;
  int32_t partition = 0;
  if (!pick_partition(world_, dice_, request.topic, partition)) return next();
  const bool restores = dice_.percent(30);
  request.action = static_cast<int8_t>(restores ? BackupAction::restore_topic : BackupAction::branch);
  request.timeout_ms = kCopyWaitMs;
  request.new_topic = fmt::format("copy{}", dice_.below(kCopyNames));
  if (dice_.percent(25)) {
    request.topic = fmt::format("copy{}", dice_.below(kCopyNames));
  } else if (!restores && dice_.percent(30)) {
    for (int32_t i = 0; i < world_.topics[request.topic]; ++i)
      request.offsets.push_back(dice_.between(0, world_.offsets.read_to[{request.topic, i}]));
  }
  call(client::Target::any(), std::move(request));
}

template <class Request>
void SimBrancher::call(client::Target target, Request request) {
  busy_ = true;
  const client::CallOptions options{
      .timeout_ms = 2 * kCopyWaitMs, .request_timeout_ms = 2 * kCopyWaitMs, .once = true};
  client().call<Request>(std::move(target), std::move(request), options, nullptr, [this](const auto&) {
    busy_ = false;
    next();
  });
}

}  // namespace millrace::sim
