#include "broker/shares/dead_letters.h"

#include "broker/request/broker_requests.h"
#include "broker/request/handler_context.h"
#include "broker/request/loop_state.h"
#include "broker/shares/dead_letter_tally.h"
#include "broker/tiering/remote_reads.h"
#include "meta/config_view.h"
#include "meta/dead_letter_topic.h"
#include "meta/topic_config.h"
#include "security/acls/readers.h"
#include "share/dead_letter_batch.h"
#include "wire/messages/produce.h"

namespace millrace::broker {
namespace {

constexpr size_t kLetterBytesMax = 1 << 20;  // of the originals that are read at once
constexpr size_t kDefaultLetterBytesMax = 32 << 20;
constexpr int32_t kLetterTimeoutMs = 10'000;
constexpr int16_t kLetterProduceVersion = 11;

struct LetterTarget {
  std::string topic;
  int32_t partition = 0;
  BrokerId leader;
  size_t batch_bytes_max = 0;
};

// The prefix and the topic's own key keep a group's configuration from writing to just any topic.
Result<LetterTarget> letter_target(LoopState& state, const std::string& name, bool is_default,
                                   PartitionId source) {
  const BrokerConfig& config = state.broker.config();
  const meta::Image& image = *state.view->image;
  const auto refuse = [&](const char* why) { return Error(ErrorCode::invalid_config, name + why); };
  if (!is_default &&
      !name.starts_with(config.setting(image, "errors.deadletterqueue.topic.name.prefix").value_or("")))
    return refuse(" does not begin with errors.deadletterqueue.topic.name.prefix");
  const meta::Topic* topic = image.topic(name);
  if (topic == nullptr || topic->partitions.size() == 0) {
    // A letter is the last copy of its record, and is larger than that record.
    if (is_default || config.setting_bool(image, "errors.deadletterqueue.auto.create.topics.enable"))
      state.broker.create_automatically(name,
                                        {{"errors.deadletterqueue.group.enable", "true"},
                                         {"cleanup.policy", "delete"},
                                         {"retention.ms", "-1"},
                                         {"retention.bytes", "-1"},
                                         {"max.message.bytes", std::to_string(kDefaultLetterBytesMax)}});
    return refuse(" does not exist");
  }
  const meta::TopicConfig own = meta::topic_config({image, config.node_id, *config.settings}, name);
  if (!own.takes_dead_letters) return refuse(" lacks errors.deadletterqueue.group.enable=true");
  const size_t number = static_cast<size_t>(source.v) % topic->partitions.size();
  const int32_t segment_bytes = config.segment_bytes.value_or(own.log.segment_bytes);
  return LetterTarget{name, static_cast<int32_t>(number), topic->partitions[number].leader,
                      static_cast<size_t>(std::min(own.validation.max_message_bytes, segment_bytes))};
}

// Decompresses the batches. Records that are deleted or damaged get letters without key and value.
Status copy_letters(const partition::Partition& source, Offset first, const Result<partition::Fetched>& read,
                    const partition::Offsets& offsets, share::DeadLetterBatch& letters) {
  if (read) {
    if (first >= offsets.high_watermark && !offsets.end_known) return ErrorCode::offset_not_available;
    letters.add_copies(read->verified);
  } else if (read.code() != ErrorCode::offset_out_of_range &&
             (read.code() != ErrorCode::kafka_storage_error || source.offline())) {
    return read.error();
  }
  letters.add_plain(std::max(first + 1, offsets.log_start));
  return {};
}

void produce_letters(LoopState& state, const LetterTarget& target, share::DeadLetterBatch& letters,
                     const DeadLettersDone& done) {
  const std::vector<share::DeadRange> added = letters.added();
  Bytes batch = letters.build();
  wire::ProduceRequest request;
  request.acks = -1;
  request.timeout_ms = kLetterTimeoutMs;
  request.topic_data.emplace_back().name = target.topic;
  request.topic_data.back().partition_data.push_back(
      {target.partition, wire::Records(MutableByteView(batch))});
  requests_of(state).send(target.leader, kLetterProduceVersion, request, kLetterTimeoutMs,
                          [added, done](const Result<wire::ProduceResponse>& r) {
                            if (!r) return done(r.error());
                            if (r->responses.empty() || r->responses[0].partition_responses.empty())
                              return done(ErrorCode::corrupt);
                            const int16_t code = r->responses[0].partition_responses[0].error_code;
                            if (code != 0) return done(static_cast<ErrorCode>(code));
                            done(added);
                          });
}

DeadLettersDone with_tally(LoopState& state, const std::string& topic, DeadLettersDone done) {
  return
      [&broker = state.broker, topic, done = std::move(done)](Result<std::vector<share::DeadRange>> written) {
        broker.environment().control_loop->post([&broker, topic, written] {
          if (!written) return broker.dead_letters().failed(topic, written.error());
          broker.dead_letters().written(topic, std::ssize(*written));
        });
        done(std::move(written));
      };
}

}  // namespace

void send_dead_letters(LoopState& state, const std::string& group, const PartitionRef& source,
                       const ShareSettings& settings, const std::vector<share::DeadRange>& dead,
                       DeadLettersDone then) {
  const partition::PartitionName& name = source->name();
  const bool is_default = settings.dead_letter_topic.empty();
  const std::string topic = is_default ? meta::default_dead_letter_topic(group) : settings.dead_letter_topic;
  if (name.topic == topic) return then(dead);  // they are there already
  const DeadLettersDone done = with_tally(state, topic, std::move(then));
  const Result<LetterTarget> target = letter_target(state, topic, is_default, name.partition);
  if (!target) return done(target.error());
  const auto letters = std::make_shared<share::DeadLetterBatch>(
      share::DeadLetterBatch::Source{group, name.topic, name.partition.v}, dead, target->batch_bytes_max,
      state.broker.environment().clock->now().wall_ms);
  // Nobody has chosen the default topic, so it must not show a record to more users than the record's own topic does.
  const bool copies_records = is_default
                                  ? !security::has_other_readers(state.broker.config().authorizer,
                                                                 state.view->image->acls(), topic, name.topic)
                                  : settings.dead_letter_copies_record;
  if (!copies_records) {
    letters->add_plain(dead.back().last + 1);
    return produce_letters(state, *target, *letters, done);
  }
  const auto copied = std::make_shared<Status>();
  const auto produce = [&state, target, letters, copied, done] {
    if (!*copied) return done(copied->error());
    produce_letters(state, *target, *letters, done);
  };
  const BrokerEnvironment& env = state.broker.environment();
  const Offset first = dead.front().first;
  read_either_tier(env, *state.loop, {source, first, kLetterBytesMax},
                   [=, &env, &state](Result<partition::Fetched> fetched, const partition::Offsets& offsets) {
                     env.disk->run_in(
                         io::Lane::read, *state.loop,
                         [=, read = std::move(fetched)] {
                           *copied = copy_letters(*source, first, read, offsets, *letters);
                         },
                         produce);
                   });
}

}  // namespace millrace::broker
