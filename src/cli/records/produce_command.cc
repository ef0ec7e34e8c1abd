#include "cli/records/produce_command.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <map>

#include "base/strings/text.h"
#include "base/strings/text_decoder.h"
#include "cli/arguments.h"
#include "cli/output/json.h"
#include "cli/output/progress_line.h"
#include "cli/records/record_format.h"
#include "cli/records/registry_access.h"
#include "cli/topics/topic_names.h"
#include "cli/units.h"
#include "client/admin/topics/delay_check.h"
#include "client/admin/topics/expiry_check.h"
#include "io/posix_clock.h"
#include "io/posix_error.h"
#include "platform/serde/time/iso_time.h"
#include "record/delivery_time.h"

namespace millrace::cli {
namespace {

constexpr size_t kReadBytes = 64 * 1024;
constexpr size_t kHeldBytesMax = 32 << 20;   // of records in flight, before reading pauses
constexpr size_t kChunkRecords = 1'000;      // records handed to the loop at once
constexpr size_t kFileBytesMax = 256 << 20;  // of a file that is one record

/// The results of the sent records. Used on the loop while the producer exists, then on the main thread.
struct Tally {
  struct Range {
    int64_t first = -1;
    int64_t last = -1;
    int64_t records = 0;
  };
  std::map<int32_t, Range> partitions;
  int64_t delivered = 0;
  int64_t failed = 0;
  int64_t first_failed = INT64_MAX;  // its number in the input, from 1
  Error first_error{ErrorCode::none};

  void add(int64_t number, const Result<client::Delivery>& d) {
    if (!d.ok()) {
      ++failed;
      if (number < first_failed) first_error = d.error();
      first_failed = std::min(first_failed, number);
      return;
    }
    ++delivered;
    Range& r = partitions[d->partition];
    ++r.records;
    if (d->offset < 0) return;
    if (r.first < 0 || d->offset < r.first) r.first = d->offset;
    if (d->offset > r.last) r.last = d->offset;
  }
};

size_t payload_bytes(const client::ProducerRecord& record) {
  return (record.key ? record.key->size() : 0) + (record.value ? record.value->size() : 0);
}

/// Lets the broker create the topic, as the producer would, and reports it: the name may be mistyped.
Status create_missing_topic(Session& session, const std::string& name) {
  TRY_ASSIGN(const client::ClusterView view, session.metadata(std::vector<std::string>{name}));
  if (view.topic_error(name) != ErrorCode::unknown_topic_or_partition) return {};
  const auto topic = session.wait<client::TopicInfo>([&](client::Done<client::TopicInfo> done) {
    session.client().with_topic(name, true, session.timeout_ms(), std::move(done));
  });
  if (topic.code() == ErrorCode::unknown_topic_or_partition)
    return Error(topic.code(), topic.error().message + similar_topics(session, name));
  TRY(topic);
  complain(
      printable(fmt::format("topic {} was created, with {}{}", name,
                            counted(topic->partitions.size(), "partition"), similar_topics(session, name))));
  return {};
}

/// A producer on the session's loop, which gets its records from the main thread.
class Feed {
 public:
  Feed(Session& session, const client::ProducerOptions& options, RecordEncoder encode, bool allows_expired)
      : session_(session), encode_(std::move(encode)) {
    if (!allows_expired) expiry_.emplace(session);
    session_.on_loop([&] { producer_ = std::make_unique<client::Producer>(session_.client(), options); });
  }
  ~Feed() {
    session_.on_loop([this] { producer_.reset(); });
  }

  /// Waits while too much is in flight. Errors: those of the encoder, cancelled, the first delivery's failure.
  Status add(client::ProducerRecord record, const registry::JsonLine* line = nullptr) {
    TRY(encode_(record, line));
    if (!std::exchange(has_begun_, true)) TRY(create_missing_topic(session_, record.topic));
    if (const Status kept = expiry_ ? expiry_->check(record.topic, record.timestamp_ms) : Status();
        !kept.ok()) {
      if (kept.code() != ErrorCode::invalid_argument) return kept;
      return Error(kept.code(), kept.error().message +
                                    ". Raise the retention, give the records the current time with "
                                    "--timestamp now, or send them anyway with --allow-expired");
    }
    chunk_bytes_ += payload_bytes(record);
    chunk_.push_back(std::move(record));
    ++added_;
    if (chunk_.size() < kChunkRecords && chunk_bytes_ < kReadBytes) return {};
    return hand_over();
  }
  Status hand_over() {
    auto chunk = std::make_shared<std::vector<client::ProducerRecord>>(std::exchange(chunk_, {}));
    chunk_bytes_ = 0;
    const auto waited = session_.wait<int64_t>([this, chunk](client::Done<int64_t> done) {
      for (const client::ProducerRecord& r : *chunk) {
        const auto bytes = static_cast<int64_t>(payload_bytes(r));
        producer_->send(r, [this, bytes, number = ++sent_](Result<client::Delivery> d) {
          tally_.add(number, d);
          delivered_ = tally_.delivered;
          if (d.ok()) delivered_bytes_ += bytes;
        });
      }
      producer_->when_below(kHeldBytesMax, [this, done] {
        if (tally_.failed > 0) return done(tally_.first_error);
        done(tally_.delivered);
      });
    });
    if (!waited.ok()) return waited.error();
    return {};
  }
  /// Waits until every record was delivered or has failed.
  Status finish() {
    if (const Status handed = hand_over(); handed.code() == ErrorCode::cancelled) return handed;
    return session_.wait<void>([this](client::Done<void> done) { producer_->flush([done] { done({}); }); });
  }
  /// Gives up the records that have not been sent yet.
  void drop_unsent() { chunk_.clear(); }
  Tally tally() {
    Tally copy;
    session_.on_loop([&] { copy = tally_; });
    return copy;
  }
  /// For a ProgressLine. `input_bytes` is the size of the whole input, or 0.
  std::string progress_text(int64_t input_bytes, int64_t elapsed_ms) const {
    const int64_t delivered = delivered_;
    const int64_t added = added_;
    // Reading is ahead of delivery.
    const double share = added == 0 ? 0 : static_cast<double>(delivered) / static_cast<double>(added);
    return fmt::format("produced {}{}{}", records_and_rate(delivered, delivered_bytes_, elapsed_ms),
                       share_and_time_left(static_cast<int64_t>(static_cast<double>(read_bytes_) * share),
                                           input_bytes, elapsed_ms),
                       added > delivered ? fmt::format("; {} not yet acknowledged", added - delivered) : "");
  }
  void note_read(size_t bytes) { read_bytes_ += static_cast<int64_t>(bytes); }

 private:
  Session& session_;
  const RecordEncoder encode_;
  std::optional<client::ExpiryCheck> expiry_;
  std::unique_ptr<client::Producer> producer_;
  Tally tally_;
  int64_t sent_ = 0;  // for the loop
  std::vector<client::ProducerRecord> chunk_;
  size_t chunk_bytes_ = 0;
  bool has_begun_ = false;
  // The thread of the progress line reads these.
  std::atomic<int64_t> read_bytes_ = 0;
  std::atomic<int64_t> added_ = 0;
  std::atomic<int64_t> delivered_ = 0;
  std::atomic<int64_t> delivered_bytes_ = 0;
};

client::ProducerRecord bare_record(const Produce& options) {
  client::ProducerRecord r;
  r.topic = options.topic;
  if (options.partition >= 0) r.partition = options.partition;
  if (options.has_key) r.key = to_bytes(options.key);
  r.timestamp_ms = options.timestamp_ms;
  for (const std::string& text : options.headers) {
    const auto pair = parse_pair(text);
    if (pair.ok()) r.headers.emplace_back(pair->first, to_bytes(pair->second));
  }
  const int64_t due_ms =
      options.delay_ms >= 0 ? io::PosixClock().now().wall_ms + options.delay_ms : options.deliver_at_ms;
  if (due_ms >= 0) r.headers.emplace_back(record::kDeliverAt, to_bytes(serde::iso_time(due_ms)));
  return r;
}

Status feed_lines(const Produce& options, Session& session, Feed& feed, JsonInput json, int descriptor) {
  std::optional<TextDecoder> decoder;
  const bool is_text = options.encoding != "binary";
  if (is_text) {
    TRY_ASSIGN(decoder, TextDecoder::of(options.encoding));
  }
  LineReader lines(std::move(decoder));
  std::string buffer(kReadBytes, '\0');
  // An empty line can be a plain value, but nothing else.
  const bool skips_blank_lines = options.input == "json" || !options.key_separator.empty() ||
                                 options.tombstone || !options.schemas.value.empty() ||
                                 options.schemas.format;
  const registry::JsonLine* const copied = options.input == "json" ? &json.line : nullptr;
  const std::function<Status(std::string_view)> one = [&](std::string_view line) -> Status {
    const int64_t number = lines.number();
    if (is_text)
      (void)take_prefix(line, "\xef\xbb\xbf");  // each of several concatenated files can have the mark
    if (skips_blank_lines && trim(line).empty() &&
        (options.key_separator.empty() || !line.contains(options.key_separator)))
      return {};
    if (number == 1 && options.input.empty() && is_record_json(line)) {
      return Error(
          ErrorCode::invalid_argument,
          "the input comes from \"consume --json\": --input json copies its records, and --input lines "
          "stores each line as a value");
    }
    auto record = record_of_line(options, line, json);
    const bool is_read = record.ok();
    if (record.code() == ErrorCode::invalid_record)
      feed.drop_unsent();  // the lines before are out of order, too
    const Status added = is_read ? feed.add(std::move(record).value(), copied) : record.error();
    if (added.ok() || (is_read && added.code() != ErrorCode::invalid_argument)) return added;
    const bool is_indented = trim(line) == "{" || trim(line) == "[";
    return Error(added.code(),
                 fmt::format("line {}: {}{}", number, added.error().message,
                             is_indented ? "; each record must be on one line, as `jq -c` writes it" : ""));
  };
  while (true) {
    // What was read is sent before this waits for more: a user may be typing.
    TRY(feed.hand_over());
    if (!session.interrupts().wait_readable(descriptor)) return Error(ErrorCode::cancelled, "interrupted");
    const ssize_t n = ::read(descriptor, buffer.data(), buffer.size());
    if (n < 0) {
      if (errno == EINTR) continue;
      return Error(ErrorCode::io_error, std::string("reading: ") + io::posix_message(errno));
    }
    feed.note_read(static_cast<size_t>(n));
    const Status read = lines.read({buffer.data(), static_cast<size_t>(n)}, n == 0, one);
    if (read.code() == ErrorCode::parse_error)
      return Error(ErrorCode::invalid_argument,
                   fmt::format("{}, {}; name its encoding with --encoding, or use --encoding binary",
                               options.file.empty() ? "standard input" : options.file, read.error().message));
    if (n == 0 || !read.ok()) return read;
  }
}

Status feed_whole(const Produce& options, Feed& feed, int descriptor) {
  std::string content;
  std::string buffer(kReadBytes, '\0');
  while (true) {
    const ssize_t n = ::read(descriptor, buffer.data(), buffer.size());
    if (n < 0) {
      if (errno == EINTR) continue;
      return Error(ErrorCode::io_error, options.file + ": " + io::posix_message(errno));
    }
    if (n == 0) break;
    content.append(buffer.data(), static_cast<size_t>(n));
    if (content.size() > kFileBytesMax)
      return Error(ErrorCode::limit_exceeded, options.file + " is too large for a record");
  }
  const bool is_json = !options.schemas.value.empty() || options.schemas.format;
  if (options.encoding != "binary" && (is_json || options.encoding != Produce().encoding)) {
    TRY_ASSIGN(content, decode_text(content, options.file, options.encoding));
  }
  client::ProducerRecord r = bare_record(options);
  r.value = to_bytes(content);
  return feed.add(std::move(r));
}

Result<client::ProducerOptions> producer_options(const Produce& options, const CommandContext& context) {
  client::ProducerOptions p{.stops_at_failure = true};
  TRY_ASSIGN(p.codec, record::parse_codec(options.compression));
  TRY_ASSIGN(p.acks, parse_acks(options.acks));
  p.idempotent = options.idempotent || (p.acks == -1 && !options.may_repeat);
  if (p.idempotent && p.acks != -1) {
    return Error(ErrorCode::invalid_argument, "--idempotent needs --acks all");
  }
  p.delivery_timeout_ms = context.connection.timeout_ms;
  p.request_timeout_ms = context.connection.timeout_ms;
  if (::getrandom(&p.seed, sizeof(p.seed), 0) < 0) p.seed = static_cast<uint64_t>(::getpid());
  if (options.tombstone && options.key_separator.empty() && !options.file.empty()) {
    return Error(ErrorCode::invalid_argument, "--tombstone with --file needs --key-separator");
  }
  if (options.input == "json" && (options.tombstone || !options.key_separator.empty()))
    return Error(ErrorCode::invalid_argument, "--input json excludes --key-separator and --tombstone");
  if (options.keep_partition && options.input != "json")
    return Error(ErrorCode::invalid_argument, "--keep-partition needs --input json");
  for (const std::string& text : options.headers) TRY(parse_pair(text));
  return p;
}

}  // namespace

Result<client::ProducerRecord> record_of_line(const Produce& options, std::string_view line,
                                              JsonInput& json) {
  client::ProducerRecord r = bare_record(options);
  if (options.input == "json") {
    TRY(json.line.parse(line));
    if (const Status ordered = json.order.check(json.line); !ordered.ok() && !options.any_order)
      return Error(ordered.code(), ordered.error().message + "; sort the lines, or use --any-order");
    TRY_ASSIGN(client::ProducerRecord read, json.reader.read(json.line));
    if (options.keep_partition && !read.partition)
      return Error(ErrorCode::invalid_argument, "--keep-partition needs the field \"partition\"");
    if (options.keep_partition) r.partition = read.partition;
    if (!options.has_key) r.key = std::move(read.key);
    if (r.timestamp_ms < 0) r.timestamp_ms = read.timestamp_ms;
    r.value = std::move(read.value);
    r.headers.insert(r.headers.begin(), read.headers.begin(), read.headers.end());
    return r;
  }
  std::string_view value = line;
  if (!options.key_separator.empty()) {
    const size_t at = line.find(options.key_separator);
    if (at == std::string_view::npos) {
      if (!options.tombstone) {
        return Error(ErrorCode::invalid_argument,
                     "there is no \"" + options.key_separator + "\" between key and value");
      }
      r.key = to_bytes(line);
      value = {};
    } else {
      r.key = to_bytes(line.substr(0, at));
      value = line.substr(at + options.key_separator.size());
    }
  } else if (options.tombstone && !options.has_key) {
    r.key = to_bytes(line);
  }
  if (options.empty_is_null && r.key && r.key->empty()) r.key.reset();
  if (!options.tombstone && !(options.empty_is_null && value.empty())) r.value = to_bytes(value);
  return r;
}

Status execute(const Produce& options, const CommandContext& context) {
  TRY_ASSIGN(auto p, producer_options(options, context));
  TRY_ASSIGN(const auto encode, make_record_encoder(options.schemas, options.topic, context));
  TRY_ASSIGN(const auto schemas, open_registry(context));
  int descriptor = STDIN_FILENO;
  if (!options.file.empty()) {
    descriptor = ::open(options.file.c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor < 0) {
      return Error(errno == ENOENT ? ErrorCode::not_found : ErrorCode::io_error,
                   options.file + ": " + io::posix_message(errno));
    }
  }
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  if (options.needs_topic) {
    TRY(topic_named(*session, options.topic));
    p.create_topics = false;
  }
  if (options.delay_ms >= 0 || options.deliver_at_ms >= 0) TRY(client::check_delays(*session, options.topic));
  Feed feed(*session, p, encode, options.allows_expired);
  std::optional<ProgressLine> line;
  if (::isatty(descriptor) != 1) {  // it would overwrite what the user types
    struct stat input{};
    const int64_t input_bytes =
        ::fstat(descriptor, &input) == 0 && S_ISREG(input.st_mode) ? input.st_size : 0;
    line.emplace(
        [&feed, input_bytes](int64_t elapsed_ms) { return feed.progress_text(input_bytes, elapsed_ms); });
  }
  Status done;
  if (options.tombstone && options.has_key) {
    done = feed.add(bare_record(options));
  } else if (options.file.empty() || options.lines || !options.input.empty()) {
    done = feed_lines(options, *session, feed, {registry::JsonLineReader(schemas.get(), options.topic)},
                      descriptor);
  } else {
    done = feed_whole(options, feed, descriptor);
  }
  if (descriptor != STDIN_FILENO) ::close(descriptor);
  // What was read before an error is still sent or awaited, so that the count is exact.
  if (done.code() != ErrorCode::cancelled) {
    const Status flushed = feed.finish();
    if (done.ok() && !flushed.ok()) done = flushed.error();
  }
  line.reset();
  const Tally tally = feed.tally();
  if (done.ok() && tally.failed > 0) done = tally.first_error;
  if (context.output == Output::json) {
    Json json = Json::object();
    json["topic"] = options.topic;
    json["delivered"] = tally.delivered;
    json["failed"] = tally.failed;
    Json partitions = Json::array();
    for (const auto& [id, r] : tally.partitions) {
      Json one = Json::object();
      one["partition"] = id;
      one["records"] = r.records;
      one["first_offset"] = r.first;
      one["last_offset"] = r.last;
      partitions.push_back(std::move(one));
    }
    json["partitions"] = std::move(partitions);
    if (const Status printed = print(render_json(json)); !printed.ok() && done.ok()) done = printed.error();
  }
  if (!done.ok()) {
    if (tally.delivered > 0)
      complain(counted(tally.delivered, "record was", "records were") + " delivered before this error");
    if (tally.delivered > 0 && tally.failed > 0)
      complain(
          fmt::format("record {} of the input has failed; later records of other partitions may be stored",
                      tally.first_failed));
    return done.error();
  }
  if (progress_wanted()) complain("produced " + counted(tally.delivered, "record"));
  return {};
}

}  // namespace millrace::cli
