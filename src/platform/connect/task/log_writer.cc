#include "platform/connect/task/log_writer.h"

#include "base/strings/text.h"
#include "base/strings/topic_name.h"
#include "client/admin/topics/configs.h"

namespace millrace::connect {
namespace {

constexpr size_t kWriterBatchBytes = 512 << 10;
constexpr size_t kWriterInFlightBytes = 8 << 20;
constexpr size_t kDefaultMessageBytesMax = (1 << 20) + 12;  // of brokers
constexpr size_t kEmptyBatchBytes = 61;
constexpr int64_t kTopicAgeMsMax = 60'000;
constexpr int64_t kDeliveryTimeoutMs = 30'000;

Error about_topic(std::string_view verb, std::string_view topic, const Error& why) {
  return Error(why.code, fmt::format("cannot {} topic {}: {}", verb, topic,
                                     why.message.empty() ? error_name(why.code) : why.message));
}

/// Whether a batch of only this record has at most `bytes_max`. A refusal by the broker would name no record.
bool fits_compressed(const client::RecordView& view, record::Codec codec, size_t bytes_max) {
  if (codec == record::Codec::none) return false;
  record::BatchBuilder batch({.codec = codec});
  batch.append(0, view.key, view.value, view.headers);
  record::Codecs codecs;
  const Result<Bytes> built = batch.build(codecs);
  return built.ok() && built->size() <= bytes_max;
}

}  // namespace

LogWriter::LogWriter(TaskContext& context, blocking::Session& session, NewTopicOf new_topic,
                     std::string transactional_id)
    : context_(context), session_(session), new_topic_(std::move(new_topic)), client_(session.new_client()) {
  const service::Options options = context.config().client_options();
  codec_ = record::parse_codec(options.text("compression.type")).value();
  producer_ = std::make_unique<client::Producer>(
      *client_,
      client::ProducerOptions{
          .idempotent = options.flag("enable.idempotence") || !transactional_id.empty(),
          .delivery_timeout_ms = kDeliveryTimeoutMs,
          .request_timeout_ms = kDeliveryTimeoutMs / 2,
          .create_topics = false,
          .transactional_id = std::move(transactional_id),
          .transaction_timeout_ms = static_cast<int32_t>(options.number("transaction.timeout.ms"))});
}

LogWriter::~LogWriter() {
  session_.on_loop([this] {
    producer_.reset();
    client_.reset();
  });
}

Result<bool> is_topic_missing(client::Session& session, const std::string& name) {
  const Result<client::ClusterView> view = session.metadata(std::vector{name});
  if (!view.ok()) return about_topic("find", name, view.error());
  return view->topic(name) == nullptr && view->topic_error(name) == ErrorCode::unknown_topic_or_partition;
}

Status LogWriter::describe(const std::string& name, Topic& topic) {
  const auto look_up = [&](bool broker_creates) {
    return session_.wait<client::TopicInfo>([&](auto done) {
      client_->forget_topic(name);
      client_->with_topic(name, broker_creates, session_.timeout_ms(), std::move(done));
    });
  };
  TRY_ASSIGN(const bool is_new, topic.partitions == 0 ? is_topic_missing(session_, name) : false);
  Result<client::TopicInfo> info =
      is_new ? Error(ErrorCode::unknown_topic_or_partition, name) : look_up(false);
  if (info.code() == ErrorCode::unknown_topic_or_partition) {
    const std::optional<client::NewTopic> wanted = new_topic_(name);
    const Status created = wanted ? client::create_topic(session_, *wanted) : Status();
    if (!created.ok() && created.code() != ErrorCode::topic_already_exists && !look_up(false).ok())
      return about_topic("create", name, created.error());
    if (wanted) TRY(client::await_topic(session_, name));
    info = look_up(!wanted);
  }
  if (!info.ok()) return about_topic("find", name, info.error());
  if (info->partitions.empty()) return unavailable(fmt::format("topic {} has no partitions yet", name));
  topic.partitions = static_cast<int32_t>(info->partitions.size());
  topic.described_ms = round_ms_;
  topic.sticky = context_.task();
  // A user without the right to describe the settings gets no value.
  TRY_ASSIGN(auto limits, client::config_of_topics(session_, {name}, "max.message.bytes"));
  topic.record_bytes_max = parse_integer<size_t>(limits[name]).value_or(kDefaultMessageBytesMax);
  return {};
}

Result<LogWriter::Topic*> LogWriter::topic_named(std::string_view name) {
  constexpr size_t kKnownTopicsMax = 10'000;
  auto found = topics_.find(name);
  if (found == topics_.end()) {
    if (!is_topic_name(name))
      return Error(ErrorCode::invalid_record,
                   fmt::format("'{}' is not a valid topic name", bounded_text(name)));
    if (topics_.size() >= kKnownTopicsMax)
      std::erase_if(topics_, [](const auto& t) { return t.second.open.empty(); });
    found = topics_.emplace(name, Topic()).first;
  }
  Topic& topic = found->second;
  if (topic.partitions == 0 || std::abs(round_ms_ - topic.described_ms) > kTopicAgeMsMax)
    TRY(describe(found->first, topic));
  return &topic;
}

Status LogWriter::add(const client::RecordView& record) {
  if (round_ms_ == 0) round_ms_ = context_.wall_ms();
  TRY_ASSIGN(Topic* const topic, topic_named(record.topic));
  ASSERT(topic->partitions > 0);
  const size_t size = record::BatchBuilder::record_size_max(record.key, record.value, record.headers);
  if (size + kEmptyBatchBytes > topic->record_bytes_max &&
      !fits_compressed(record, codec_, topic->record_bytes_max))
    return Error(ErrorCode::invalid_record,
                 fmt::format("it has {} bytes, and max.message.bytes of topic {} is {}", size, record.topic,
                             topic->record_bytes_max));
  const int32_t partition = record.partition ? *record.partition
                            : record.key     ? client::partition_of_key(*record.key, topic->partitions)
                                             : topic->sticky % topic->partitions;
  if (partition < 0 || partition >= topic->partitions)
    return Error(ErrorCode::invalid_record,
                 fmt::format("topic {} has no partition {}", record.topic, partition));

  const record::BatchOptions options{.codec = codec_};
  record::BatchBuilder* batch = &topic->open.try_emplace(partition, options).first->second;
  if (!batch->empty() && batch->size() + size > std::min(kWriterBatchBytes, topic->record_bytes_max)) {
    close_batch(record.topic, *topic, partition);
    batch = &topic->open.try_emplace(partition, options).first->second;
  }
  batch->append(record.timestamp_ms < 0 ? round_ms_ : record.timestamp_ms, record.key, record.value,
                record.headers);
  return {};
}

void LogWriter::close_batch(std::string_view name, Topic& topic, int32_t partition) {
  full_.emplace_back(client::TopicPartition{std::string(name), partition},
                     std::move(topic.open.extract(partition).mapped()));
  if (partition == topic.sticky % topic.partitions) topic.sticky = partition + 1;
}

void LogWriter::discard_unsent() {
  for (auto& [name, topic] : topics_) topic.open.clear();
  full_.clear();
}

Result<uint64_t> LogWriter::send() {
  for (auto& [name, topic] : topics_) {
    while (!topic.open.empty()) close_batch(name, topic, topic.open.begin()->first);
  }
  round_ms_ = 0;
  const std::shared_ptr<Round> round = rounds_.emplace_back(std::make_shared<Round>());
  round->missing = full_.size();
  if (!full_.empty()) {
    TRY(session_.wait<void>([&](client::Done<void> ready) {
      for (auto& [where, batch] : std::exchange(full_, {})) {
        producer_->queue_batch(where, std::move(batch),
                               [round, topic = where.topic](Result<client::Delivery> sent) {
                                 if (!sent.ok() && round->outcome.ok())
                                   round->outcome = about_topic("write to", topic, sent.error());
                                 --round->missing;
                               });
      }
      producer_->send_all();
      producer_->when_below(kWriterInFlightBytes, [ready] { ready({}); });
    }));
  }
  return done_ + rounds_.size();
}

Status LogWriter::check() {
  for (; !rounds_.empty() && rounds_.front()->missing == 0; rounds_.pop_front()) {
    TRY(rounds_.front()->outcome);
    ++done_;
  }
  return {};
}

Status LogWriter::flush() {
  TRY(send());
  TRY(session_.wait<void>([this](client::Done<void> ready) { producer_->flush([ready] { ready({}); }); }));
  return check();
}

Status LogWriter::begin_transactions() {
  return session_.wait<void>([this](auto ready) { producer_->init_transactions(std::move(ready)); });
}

Status LogWriter::commit() {
  TRY(flush());
  return session_.wait<void>([this](auto ready) { producer_->commit_transaction(std::move(ready)); });
}

Status LogWriter::abort() {
  return session_.wait<void>([this](auto ready) { producer_->abort_transaction(std::move(ready)); });
}

}  // namespace millrace::connect
