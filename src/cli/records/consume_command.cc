#include "cli/records/consume_command.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <map>
#include <optional>
#include <set>

#include "cli/arguments.h"
#include "cli/output/progress_line.h"
#include "cli/records/last_records.h"
#include "cli/records/record_format.h"
#include "cli/records/terminal_records.h"
#include "cli/topics/topic_names.h"
#include "client/admin/groups/group_description.h"
#include "client/consumer.h"
#include "client/offsets.h"
#include "platform/search/text_search.h"

namespace millrace::cli {
namespace {

using client::TopicPartition;
using Offsets = std::map<TopicPartition, int64_t>;

constexpr int64_t kPollMs = 500;
constexpr size_t kPollRecords = 1'000;

Result<Offsets> resolve(Session& session, const Offsets& timestamps, bool read_committed) {
  TRY_ASSIGN(const client::PartitionOffsets found, client::offsets_at(session, timestamps, read_committed));
  Offsets out;
  for (const auto& [where, at] : found) {
    if (at.error != ErrorCode::none) return Error(at.error, to_string(where));
    out[where] = at.offset;
  }
  return out;
}

/// The first offset to read in each of `partitions`.
Result<Offsets> starting_offsets(Session& session, const std::set<TopicPartition>& partitions,
                                 const OffsetSpec& from, bool read_committed) {
  Offsets out;
  Offsets asked;
  for (const TopicPartition& where : partitions) {
    switch (from.kind) {
      case OffsetSpec::Kind::offset:
        out[where] = from.value;
        break;
      case OffsetSpec::Kind::beginning:
        asked[where] = client::kEarliest;
        break;
      case OffsetSpec::Kind::timestamp:
        asked[where] = from.value;
        break;
      case OffsetSpec::Kind::end:
      case OffsetSpec::Kind::before_end:
        asked[where] = client::kLatest;
        break;
    }
  }
  if (asked.empty()) return out;
  TRY_ASSIGN(Offsets found, resolve(session, asked, read_committed));
  if (from.kind == OffsetSpec::Kind::before_end) {
    for (auto& [where, timestamp] : asked) timestamp = client::kEarliest;
    TRY_ASSIGN(const Offsets starts, resolve(session, asked, read_committed));
    return start_of_last_records(session, starts, std::move(found), from.value, read_committed);
  }
  // Where no record is that new, reading begins at the end.
  Offsets ends;
  for (const auto& [where, offset] : found) {
    if (offset < 0) ends[where] = client::kLatest;
  }
  if (!ends.empty()) {
    TRY_ASSIGN(const Offsets at_end, resolve(session, ends, read_committed));
    for (const auto& [where, offset] : at_end) found[where] = offset;
  }
  return found;
}

/// A consumer on the session's loop, used from the main thread.
class Reading {
 public:
  Reading(Session& session, const client::ConsumerOptions& options) : session_(session) {
    session_.on_loop([&] { consumer_ = std::make_unique<client::Consumer>(session_.client(), options); });
  }
  ~Reading() {
    session_.on_loop([this] { consumer_.reset(); });
  }

  void assign(const Offsets& offsets) {
    session_.on_loop([&] { consumer_->assign(offsets); });
  }
  void subscribe(const std::string& group, const std::vector<std::string>& topics) {
    client::GroupOptions g;
    g.group = group;
    g.topics = topics;
    session_.on_loop([&] { consumer_->subscribe(g); });
  }
  void pause(const client::Partitions& partitions) {
    session_.on_loop([&] { consumer_->pause(partitions); });
  }
  Result<std::vector<client::ConsumedRecord>> poll(size_t records_max) {
    using Records = std::vector<client::ConsumedRecord>;
    return session_.wait<Records>([this, records_max, printed = printed_](client::Done<Records> done) {
      consumer_->done_with(printed);
      consumer_->poll(kPollMs, records_max, std::move(done));
    });
  }
  /// Reports that all polled records are printed. The offsets to commit also pass the transaction markers and
  /// aborted records that follow; otherwise the group's lag would never reach 0.
  void all_printed() { printed_ = positions().value_or(Offsets{}); }

  /// The next offset to read in each partition; nullopt while the group has assigned none.
  std::optional<Offsets> positions() {
    std::optional<Offsets> out;
    session_.on_loop([&] {
      if (consumer_->assigned()) out = consumer_->positions();
    });
    return out;
  }
  std::optional<client::Consumer::Trouble> trouble() {
    std::optional<client::Consumer::Trouble> out;
    session_.on_loop([&] { out = consumer_->trouble(); });
    return out;
  }
  Status close() {
    const auto start = [this](client::Done<void> done) {
      consumer_->done_with(printed_);
      consumer_->close(std::move(done));
    };
    return session_.wait<void>(start, false);
  }

 private:
  Session& session_;
  std::unique_ptr<client::Consumer> consumer_;
  Offsets printed_;
};

/// Whether everything that was there has been read. In a group the ends are requested when there is nothing
/// to read. Otherwise `ends` were taken at the start, so that the command ends although others keep writing.
Result<bool> at_end(Session& session, Reading& reading, const std::optional<Offsets>& ends,
                    bool read_committed) {
  const std::optional<Offsets> positions = reading.positions();
  if (!positions) return false;
  Offsets now;
  if (ends) {
    now = *ends;
  } else {
    Offsets asked;
    for (const auto& [where, offset] : *positions) asked[where] = client::kLatest;
    if (asked.empty()) return true;
    TRY_ASSIGN(now, resolve(session, asked, read_committed));
  }
  return std::ranges::all_of(now, [&](const auto& end) {
    const auto at = positions->find(end.first);
    return at != positions->end() && at->second >= end.second;
  });
}

/// Appends a record as the user wants to see it. False if the record is skipped.
using RecordRenderer = std::function<Result<bool>(client::ConsumedRecord&, std::string& out)>;

bool has_text(search::TextSearch& wanted, const client::ConsumedRecord& record) {
  const auto is_in = [&](const std::optional<Bytes>& part) { return part && wanted.is_in(as_text(*part)); };
  return is_in(record.key) || is_in(record.value) ||
         std::ranges::any_of(record.headers, [&](const auto& header) {
           return wanted.is_in(header.first) || is_in(header.second);
         });
}

Result<RecordRenderer> make_renderer(const Consume& options, const CommandContext& context) {
  TRY_ASSIGN(const RecordFormat format, RecordFormat::parse(options.format));
  TRY_ASSIGN(const RecordDecoder decode, make_record_decoder(options.schemas, context));
  TRY_ASSIGN(search::TextSearch wanted, search::TextSearch::of(options.grep));
  RecordPreparer prepare;
  if (::isatty(STDOUT_FILENO) == 1 && !options.raw && context.output == Output::text) {
    TRY_ASSIGN(prepare,
               make_terminal_preparer(!options.schemas.for_keys() && !options.schemas.for_values(), context));
  }
  return RecordRenderer([&options, &context, format, decode, prepare, wanted](
                            client::ConsumedRecord& r, std::string& out) mutable -> Result<bool> {
    const Result<registry::JsonParts> decoded = decode(r);
    if (!decoded.ok()) {
      if (!options.skip_invalid || decoded.code() != ErrorCode::invalid_record) return decoded.error();
      complain("skipped " + printable(decoded.error().message));
      return false;
    }
    if (!options.grep.empty() && !has_text(wanted, r)) return false;
    if (context.output == Output::json) {
      registry::append_record_json(r, *decoded, out);
      out += '\n';
    } else {
      if (prepare) prepare(r);
      format.append(out, r);
    }
    return true;
  });
}

/// What is read. In a group, only `topics` is set.
struct ReadRange {
  std::vector<std::string> topics;
  Offsets starts;
  std::optional<Offsets> ends;  // the first offsets that are not read; nullopt: there is no end
};

/// Shows how far a command has come that writes to a file. Behind a pipe, another program may use the terminal.
class ReadProgress {
 public:
  ReadProgress(const Consume& options, const ReadRange& range) : reached_(range.starts) {
    if (range.ends) {
      for (const auto& [where, end] : *range.ends)
        offsets_total_ += std::max<int64_t>(0, end - range.starts.at(where));
    }
    struct stat output{};
    if (::fstat(STDOUT_FILENO, &output) != 0 || ::isatty(STDOUT_FILENO) == 1 ||
        !(S_ISREG(output.st_mode) || S_ISCHR(output.st_mode)))
      return;
    line_.emplace([this, count = options.count](int64_t elapsed_ms) {
      const bool by_count = count >= 0 && (offsets_total_ == 0 || count < offsets_total_);
      return "consumed " + records_and_rate(records_, bytes_, elapsed_ms) +
             share_and_time_left(by_count ? records_ : offsets_, by_count ? count : offsets_total_,
                                 elapsed_ms);
    });
  }

  void add(const client::ConsumedRecord& record) {
    if (!line_) return;
    ++records_;
    bytes_ += (record.key ? std::ssize(*record.key) : 0) + (record.value ? std::ssize(*record.value) : 0);
    const auto at = reached_.find({record.topic, record.partition});
    if (at != reached_.end()) offsets_ += record.offset + 1 - std::exchange(at->second, record.offset + 1);
  }

 private:
  Offsets reached_;
  int64_t offsets_total_ = 0;
  std::atomic<int64_t> offsets_ = 0;
  std::atomic<int64_t> records_ = 0;
  std::atomic<int64_t> bytes_ = 0;
  std::optional<ProgressLine> line_;
};

Status read_all(const Consume& options, const RecordRenderer& render, Session& session, Reading& reading,
                const ReadRange& range) {
  const std::optional<Offsets>& ends = range.ends;
  ReadProgress shown(options, range);
  int64_t left = options.count;
  std::string out;
  bool idle = true;
  bool told = false;
  while (left != 0) {
    if (ends || (options.exit_at_end && idle)) {
      TRY_ASSIGN(const bool over, at_end(session, reading, ends, options.read_committed));
      if (over) break;
    }
    const size_t records_max =
        left < 0 ? kPollRecords : std::min<size_t>(kPollRecords, static_cast<size_t>(left));
    TRY_ASSIGN(auto records, reading.poll(records_max));
    idle = records.empty();
    if (const auto trouble = idle ? reading.trouble() : std::nullopt;
        trouble && trouble->for_ms > session.timeout_ms()) {
      Error why(trouble->error,
                fmt::format("{} cannot be read: {}", to_string(trouble->where), error_name(trouble->error)));
      if (why.code == ErrorCode::kafka_storage_error)
        why.message +=
            ". The leader's /health shows the damaged file or object; for a tiered topic, so does `millrace "
            "tier verify`";
      if (!options.follows()) return why;
      if (!std::exchange(told, true)) complain(why.message + "; retrying");
    } else if (!idle) {
      told = false;
    }
    out.clear();
    std::set<TopicPartition> finished;
    for (client::ConsumedRecord& r : records) {
      if (const TopicPartition where{r.topic, r.partition}; ends && r.offset >= ends->at(where)) {
        finished.insert(where);
        continue;
      }
      shown.add(r);
      const Result<bool> rendered = render(r, out);
      if (!rendered.ok()) {
        TRY(print(out));
        return rendered.error();
      }
      if (*rendered && left > 0) --left;
    }
    TRY(print(out));
    if (!finished.empty()) reading.pause({finished.begin(), finished.end()});
    reading.all_printed();
  }
  reading.all_printed();
  return {};
}

Result<std::map<std::string, client::TopicInfo>> topics_to_read(Session& session, const Consume& options) {
  std::map<std::string, client::TopicInfo> topics;
  for (const std::string& name : options.topics) {
    if (options.regex) {
      TRY_ASSIGN(const auto matching, topics_matching(session, name));
      for (const client::TopicInfo& topic : matching) topics[topic.name] = topic;
    } else {
      TRY_ASSIGN(topics[name], topic_named(session, name));
    }
  }
  return topics;
}

Status add_partitions_to_read(const Consume& options, const client::TopicInfo& topic,
                              std::set<TopicPartition>& out) {
  if (options.partitions.empty()) {
    for (const auto& p : topic.partitions) out.insert({topic.name, p.id});
    return {};
  }
  TRY_ASSIGN(const std::vector<int32_t> listed, parse_partitions(options.partitions));
  for (const int32_t p : listed) {
    if (topic.partition(p) == nullptr) {
      return Error(ErrorCode::unknown_topic_or_partition,
                   fmt::format("topic {} has no partition {}; its partitions are 0 to {}", topic.name, p,
                               std::ssize(topic.partitions) - 1));
    }
    out.insert({topic.name, p});
  }
  return {};
}

Status check_group_options(const Consume& options, const OffsetSpec& from) {
  if (from.kind != OffsetSpec::Kind::beginning && from.kind != OffsetSpec::Kind::end) {
    return Error(ErrorCode::invalid_argument,
                 "with --group, --from must be beginning or end, and applies only to partitions without "
                 "a committed offset; \"millrace group reset-offsets\" changes committed offsets");
  }
  if (!options.partitions.empty()) {
    return Error(ErrorCode::invalid_argument,
                 "--partition cannot be used with --group: the group assigns the partitions");
  }
  return {};
}

Status mention_open_transactions(Session& session, const std::set<TopicPartition>& partitions,
                                 const Offsets& stable_ends) {
  TRY_ASSIGN(const Offsets ends, starting_offsets(session, partitions, {OffsetSpec::Kind::end, 0}, false));
  if (ends == stable_ends) return {};
  // The ends also differ if records have arrived meanwhile. Those have moved the stable end, too.
  TRY_ASSIGN(const Offsets stable_now,
             starting_offsets(session, partitions, {OffsetSpec::Kind::end, 0}, true));
  for (const auto& [where, stable] : stable_ends) {
    if (ends.at(where) > stable && stable_now.at(where) == stable)
      complain(fmt::format("{} is read up to offset {}, where an open transaction begins", to_string(where),
                           stable));
  }
  return {};
}

Result<ReadRange> range_to_read(Session& session, const Consume& options, const OffsetSpec& from) {
  if (!options.group.empty()) TRY(check_group_options(options, from));
  TRY_ASSIGN(const OffsetSpec until,
             parse_offset_spec(options.until.empty() ? "end" : options.until, session.wall_ms()));
  TRY_ASSIGN(const auto topics, topics_to_read(session, options));
  ReadRange range;
  std::set<TopicPartition> partitions;
  for (const auto& [name, topic] : topics) {
    range.topics.push_back(name);
    TRY(add_partitions_to_read(options, topic, partitions));
  }
  if (!options.group.empty()) return range;
  TRY_ASSIGN(range.starts, starting_offsets(session, partitions, from, options.read_committed));
  if (!options.exit_at_end && options.until.empty()) return range;
  TRY_ASSIGN(range.ends,
             starting_offsets(session, partitions, {OffsetSpec::Kind::end, 0}, options.read_committed));
  if (until.kind == OffsetSpec::Kind::end) {
    if (options.read_committed) TRY(mention_open_transactions(session, partitions, *range.ends));
    return range;
  }
  TRY_ASSIGN(const Offsets limits, starting_offsets(session, partitions, until, options.read_committed));
  for (auto& [where, end] : *range.ends) end = std::min(end, limits.at(where));
  return range;
}

}  // namespace

Result<ExitCode> execute(const Consume& options, const CommandContext& context) {
  TRY_ASSIGN(const auto render, make_renderer(options, context));
  TRY_ASSIGN(const auto session, Session::open(context.connection));
  TRY_ASSIGN(const auto from,
             parse_offset_spec(options.from.empty() ? "beginning" : options.from, session->wall_ms()));
  TRY_ASSIGN(auto range, range_to_read(*session, options, from));
  if (range.ends) {  // a partition with nothing to read is not fetched: its start may lie beyond its end
    std::erase_if(range.starts,
                  [&](const auto& start) { return start.second >= range.ends->at(start.first); });
    std::erase_if(*range.ends, [&](const auto& end) { return !range.starts.contains(end.first); });
    if (range.starts.empty()) return ExitCode::ok;
  }
  client::ConsumerOptions c;
  c.read_committed = options.read_committed;
  c.start = from.kind == OffsetSpec::Kind::end ? client::StartAt::end : client::StartAt::beginning;
  if (from.kind == OffsetSpec::Kind::offset) c.start = client::StartAt::fail;
  Reading reading(*session, c);
  if (options.group.empty()) {
    reading.assign(range.starts);
  } else {
    reading.subscribe(options.group, range.topics);
  }
  const Status done = read_all(options, render, *session, reading, range);
  const Status closed = reading.close();
  // A command that follows a topic can only be ended with Ctrl-C, so that is not a failure.
  const bool interrupted = !done.ok() && done.code() == ErrorCode::cancelled;
  if (!done.ok() && !interrupted) return done.error();
  if (!closed.ok()) return closed.error();
  return interrupted && !options.follows() ? ExitCode::interrupted : ExitCode::ok;
}

}  // namespace millrace::cli
