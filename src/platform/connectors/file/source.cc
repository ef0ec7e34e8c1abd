// Follows a file through its rotations. The offset is Kafka's: {"filename": FILE} has {"position": BYTES}. We add "head",
// a checksum of the file's first bytes, and "inode", by which a task finds a file that was rotated before it started. A
// line ends with LF, CR LF or CR; the last line waits for its end.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "base/strings/text.h"
#include "base/strings/utf8.h"
#include "io/descriptor.h"
#include "io/posix_error.h"
#include "platform/connectors/file/file.h"
#include "platform/connectors/file/rotation.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors {
namespace {

constexpr service::Option kFileSourceOptions[] = {
    {.name = "file", .required = true, .doc = "The file to read. It need not exist yet."},
    {.name = "topic",
     .required = true,
     .topic = true,
     .doc = "Gets one record for each line, with a string as its value."},
    {.name = "batch.size",
     .type = service::OptionType::number,
     .default_value = "2000",
     .min = 1,
     .doc = "The most lines that are read at once."},
};

Result<int64_t> position_in(std::string_view offset) {
  TRY_ASSIGN(const serde::Json json, serde::parse_json(offset));
  const int64_t position = serde::integer_member(json, "position").value_or(-1);
  if (position >= 0) return position;
  return Error(ErrorCode::invalid_argument, R"(the offset of a file is like {"position": 0})");
}

class FileSource final : public connect::SourceTask {
 public:
  FileSource(const service::Options& options, connect::SourceContext& context)
      : context_(context),
        name_(options.text("file")),
        topic_(options.text("topic")),
        partition_(fmt::format(R"({{"filename":{}}})", json_quoted(name_))),
        lines_max_(static_cast<size_t>(options.number("batch.size"))),
        text_schema_(context.schemas().primitive(serde::Type::string)),
        bytes_schema_(context.schemas().primitive(serde::Type::bytes)) {}

  Status seek_to_offset() {
    const std::optional<std::string> offset = context_.offset(partition_);
    TRY_ASSIGN(position_, offset ? position_in(*offset) : Result<int64_t>(0));
    const serde::Json json = serde::parse_json_or_null(offset.value_or("{}"));
    trail_ = {position_, serde::text_member(json, "head"), serde::text_member(json, "inode")};
    return {};
  }

  Status poll(connect::SourceBatch& batch) override {
    const int64_t before = position_;
    take_lines(batch);
    if (batch.records.empty()) {
      TRY_ASSIGN(const bool has_read, read_more(batch));
      if (position_ == 0 && (buffer_.starts_with("\xff\xfe") || buffer_.starts_with("\xfe\xff")))
        return Error(ErrorCode::invalid_record,
                     name_ + " is UTF-16. Write it as UTF-8, or use the spool directory source");
      take_lines(batch);
      if (std::exchange(is_padded_, false)) --position_;
      if (!has_read && batch.records.empty()) context_.sleep(kIdleMs);
    }
    if (!file_) return {};
    if (position_ != trail_.position || inode_ != trail_.inode) {
      trail_ = {position_, head_of(std::string_view(start_).substr(0, static_cast<size_t>(position_))),
                inode_};
      batch.offsets.push_back({partition_, fmt::format(R"({{"position":{},"head":"{}","inode":"{}"}})",
                                                       position_, trail_.head, inode_)});
    }
    lines_ += batch.records.size();
    line_bytes_ += static_cast<uint64_t>(std::max<int64_t>(0, position_ - before));
    const int64_t left = std::max<int64_t>(0, size_ - position_);
    if (lines_ > 0 || left == 0)
      batch.lag = left == 0 ? 0 : left / static_cast<int64_t>(line_bytes_ / lines_);
    // A deleted file stays open, because its writer may still add lines.
    const bool is_gone = !has_name_ && batch.records.empty();
    context_.set_lacks_input(is_gone);
    if (is_gone) {
      context_.set_activity(fmt::format("waiting for {} to be created again", name_));
    } else {
      context_.set_activity((batch.records.empty() ? "waiting for new lines in " : "reading ") + name_);
    }
    return {};
  }

 private:
  static constexpr int64_t kIdleMs = 100;
  static constexpr int64_t kReopenSeconds = 5;
  static constexpr size_t kReadBytes = 256 << 10;
  static constexpr size_t kLineBytesMax = 64 << 20;

  void take_lines(connect::SourceBatch& batch) {
    std::string_view rest = std::string_view(buffer_).substr(taken_);
    if (position_ == 0 && take_prefix(rest, "\xef\xbb\xbf")) position_ = static_cast<int64_t>(taken_ = 3);
    for (size_t newline = 0; batch.records.size() < lines_max_;) {
      // Kept between lines, or a file that has only CR would be searched to its end for each of them.
      if (newline == 0 || newline > rest.size()) newline = std::min(rest.find('\n'), rest.size());
      const size_t end = std::min(rest.substr(0, newline).find('\r'), newline);
      if (end == rest.size() || (rest[end] == '\r' && end + 1 == rest.size())) return;  // LF may follow
      const std::string_view line = rest.substr(0, end);
      const size_t length = end + (rest[end] == '\r' && rest[end + 1] == '\n' ? 2 : 1);
      // Bytes that are no text stay as they are, where Kafka's connector would replace them.
      const connect::Datum value = is_utf8(as_bytes(line))
                                       ? connect::Datum{text_schema_, serde::Value::string(line)}
                                       : connect::Datum{bytes_schema_, serde::Value::bytes(as_bytes(line))};
      batch.records.push_back({.topic = topic_, .value = value});
      rest.remove_prefix(length);
      newline = newline > length ? newline - length : 0;
      taken_ += length;
      position_ += static_cast<int64_t>(length);
    }
  }

  /// False if there is nothing new.
  Result<bool> read_more(connect::SourceBatch& batch) {
    if (!file_) TRY(find_file(batch));
    if (!file_) return false;
    buffer_.erase(0, std::exchange(taken_, 0));
    const size_t kept = buffer_.size();
    if (kept > kLineBytesMax)
      return Error(ErrorCode::limit_exceeded,
                   fmt::format("the line at byte {} of {} is too long", position_, name_));
    const int64_t from = position_ + static_cast<int64_t>(kept);
    buffer_.resize(kept + std::max(kReadBytes, kept));
    const ssize_t got = ::pread(file_->get(), buffer_.data() + kept, buffer_.size() - kept, from);
    if (got < 0) return io::posix_error(errno, "read", name_);
    buffer_.resize(kept + static_cast<size_t>(got));
    struct stat opened{};
    struct stat named{};
    if (::fstat(file_->get(), &opened) != 0) return io::posix_error(errno, "stat", name_);
    size_ = opened.st_size;
    has_name_ = ::stat(path_.c_str(), &named) == 0;
    std::string start = start_of_file(file_->get());
    const bool is_truncated = size_ < from || !start.starts_with(start_);
    if (is_truncated) {  // its lines may be in a copy
      buffer_.clear();
      file_.reset();
      return true;
    }
    start_ = std::move(start);
    // The writer uses the old file until it is told of the new one.
    const bool is_left =
        named.st_size > 0 || std::abs(context_.wall_ms() / 1000 - opened.st_ctime) > kReopenSeconds;
    const bool is_replaced = has_name_ && named.st_ino != opened.st_ino && is_left;
    if (got > 0 || size_ > from || !is_replaced) return got > 0;
    if (kept > 0) {  // no end will come for the last line
      buffer_ += '\n';
      is_padded_ = true;
      return true;
    }
    position_ = 0;
    TRY(open_file(next_rotated(path_, opened)));
    return true;
  }

  /// Opens the file that `trail_` describes, or else the one with the configured name.
  Status find_file(connect::SourceBatch& batch) {
    TRY_ASSIGN(path_, context_.allowed_path(name_));
    if (const std::string found = find_rotated(path_, trail_); !found.empty()) return open_file(found);
    struct stat named{};
    if (position_ > 0 && ::stat(path_.c_str(), &named) == 0) {
      const bool was_emptied = trail_.inode.empty() || trail_.inode == std::to_string(named.st_ino);
      const std::string loss = fmt::format(
          "{} was truncated or replaced after byte {}, and its folder has no readable copy of the old file, "
          "so later "
          "lines of that file may be missing",
          name_, position_);
      // A running task has followed the file up to its last moment.
      if (inode_.empty() && (!was_emptied || has_compressed_rotation(path_)))
        return Error(
            ErrorCode::not_found,
            fmt::format(
                "{0}. Put the uncompressed file beside the new one and restart the task. To do without "
                "it, run `millrace connect stop {1}` and `millrace connect offsets {1} --reset --yes`, "
                "and resume the connector",
                loss, context_.connector()));
      batch.losses.push_back(loss);
      position_ = 0;
    }
    return open_file(path_);
  }

  Status open_file(const std::string& path) {
    file_.reset();
    // A pipe would block in open(); pread() then refuses it.
    const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (fd < 0 && errno != ENOENT) return io::posix_error(errno, "open", path);
    context_.set_lacks_input(fd < 0);
    if (fd < 0) context_.set_activity(fmt::format("waiting for {} to be created", path));
    if (fd < 0) return {};
    file_.emplace(fd);
    struct stat opened{};
    if (::fstat(fd, &opened) != 0) return io::posix_error(errno, "stat", path);
    if (opened.st_size < position_) position_ = 0;  // an offset without a head cannot tell more
    inode_ = std::to_string(opened.st_ino);
    start_ = start_of_file(fd);
    return {};
  }

  connect::SourceContext& context_;
  const std::string name_;
  const std::string topic_;
  const std::string partition_;
  const size_t lines_max_;
  const serde::Schema* const text_schema_;
  const serde::Schema* const bytes_schema_;
  std::string path_;
  std::optional<io::Descriptor> file_;
  bool has_name_ = true;  // there is a file at the path
  std::string buffer_;
  size_t taken_ = 0;        // of the buffer
  int64_t position_ = 0;    // in the file, of the first byte that is not taken
  bool is_padded_ = false;  // the buffer ends with a line feed that the file lacks
  std::string start_;       // of the open file
  std::string inode_;
  FileTrail trail_;  // the latest offset
  // For the estimate of the lag.
  int64_t size_ = 0;
  uint64_t lines_ = 0;
  uint64_t line_bytes_ = 0;
};

}  // namespace

connect::ConnectorPlugin file_source() {
  return {.info = {.class_name = "org.apache.kafka.connect.file.FileStreamSourceConnector",
                   .summary = "Follows a file and writes each line to a topic.",
                   .options = kFileSourceOptions,
                   .guarantee = "at least once; exactly once with exactly.once.source.support",
                   .tried = "tried against local files",
                   .example = "file=app.log\ntopic=log\nvalue.converter=StringConverter\n"},
          .make_source = [](const service::Options& options,
                            connect::SourceContext& context) -> Result<std::unique_ptr<connect::SourceTask>> {
            auto source = std::make_unique<FileSource>(options, context);
            TRY(source->seek_to_offset());
            return std::unique_ptr<connect::SourceTask>(std::move(source));
          },
          .check = check_file_setting,
          .tasks_max = [](const service::Options&) { return 1; },
          .check_offset = [](const connect::SourceOffset& position) -> Status {
            if (!position.partition.starts_with(R"({"filename":")"))
              return Error(ErrorCode::invalid_argument,
                           R"(the partition of a file is like {"filename": "in.txt"})");
            TRY(position_in(position.offset));
            return {};
          },
          .supports_exactly_once = [](const service::Options&) { return true; }};
}

Status check_file_setting(const service::Options& options, connect::Context& context) {
  const Result<std::string> path = context.allowed_path(options.text("file"));
  return path.ok() ? Status() : connect::wrong_setting("file", path.error().message);
}

}  // namespace millrace::connectors
