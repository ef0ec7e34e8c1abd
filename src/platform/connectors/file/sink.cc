// Appends the value of each record to a file, as a line in the form of Java's toString(). At least once: lines may
// repeat after a crash. An offset is committed only when its line is on the disk.
#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>

#include "base/strings/text.h"
#include "io/descriptor.h"
#include "io/posix_error.h"
#include "platform/connect/converters/value_text.h"
#include "platform/connectors/file/file.h"

namespace millrace::connectors {
namespace {

constexpr service::Option kFileSinkOptions[] = {
    {.name = "file",
     .required = true,
     .doc = "Gets one line for each record. It is created if it does not exist."},
};

class FileSink final : public connect::SinkTask {
 public:
  FileSink(connect::SinkContext& context, std::string path, int fd)
      : context_(context), path_(std::move(path)), file_(fd) {}

  Status put(std::span<const connect::Record> records) override {
    lines_.clear();
    const client::TopicPartition* where = nullptr;
    for (const connect::Record& record : records) {
      if (record.origin.where != where)
        unsynced_.try_emplace(*(where = record.origin.where), record.origin.fetched->offset);
      text_.append_java(record.value.schema, record.value.value, lines_);
      lines_ += '\n';
    }
    // With O_APPEND one write keeps the lines of several tasks apart.
    for (std::string_view rest = lines_; !rest.empty();) {
      const ssize_t written = ::write(file_.get(), rest.data(), rest.size());
      if (written < 0) return failure("write");
      rest.remove_prefix(static_cast<size_t>(written));
    }
    const int64_t now_ms = context_.wall_ms();
    if (unsynced_.empty() || (!records.empty() && std::abs(now_ms - synced_ms_) < kSyncMs)) return {};
    synced_ms_ = now_ms;
    return flush();
  }

  Status flush() override {
    if (::fdatasync(file_.get()) != 0 && errno != EINVAL)
      return failure("sync");  // EINVAL: a terminal or a pipe
    // The next task creates the file again, and gets these records once more.
    if (struct stat file{}; ::fstat(file_.get(), &file) == 0 && S_ISREG(file.st_mode) && file.st_nlink == 0)
      return connect::unavailable(path_ + " was deleted");
    unsynced_.clear();
    return {};
  }

  /// The evidence is "SIZE CHECKSUM CHANGED_S PATH", with the checksum of the bytes before that size.
  Result<connect::TargetFinding> inspect(const connect::TargetPart&, const std::string& earlier,
                                         bool) override {
    std::string_view rest = earlier;
    const std::optional<int64_t> size = parse_integer(take_until(rest, ' '), 0);
    const std::optional<int64_t> checksum = parse_integer(take_until(rest, ' '));
    const int64_t changed_s = parse_integer(take_until(rest, ' ')).value_or(0);
    const io::Descriptor file(::open(path_.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
    if (file.get() < 0 && errno != ENOENT) return failure("open");
    struct stat now{};
    if (::fstat(file.get(), &now) == 0 && !S_ISREG(now.st_mode)) return connect::TargetFinding();
    if (rest == path_ && size > 0 && checksum_before(file, *size) != checksum &&
        !was_rotated_since(changed_s))
      return connect::TargetFinding{.loss = path_ + " was deleted, emptied or replaced"};
    if (::fdatasync(file_.get()) != 0) return failure("sync");  // a power cut must not take the evidence
    const std::optional<int64_t> present = checksum_before(file, now.st_size);
    return connect::TargetFinding{
        present ? fmt::format("{} {} {} {}", now.st_size, *present, now.st_mtime, path_) : ""};
  }

  std::optional<int64_t> first_pending(const client::TopicPartition& where) const override {
    return unsynced_.contains(where) ? std::optional(unsynced_.at(where)) : std::nullopt;
  }
  void close(const client::Partitions& partitions) override {
    for (const client::TopicPartition& where : partitions) unsynced_.erase(where);
  }

 private:
  static constexpr int64_t kSyncMs = 1'000;

  static std::optional<int64_t> checksum_before(const io::Descriptor& file, int64_t end) {
    constexpr int64_t kComparedBytes = 4096;
    const int64_t count = std::min(end, kComparedBytes);
    std::string bytes(static_cast<size_t>(count), '\0');
    if (::pread(file.get(), bytes.data(), bytes.size(), end - count) != count) return std::nullopt;
    return crc32c(as_bytes(bytes));
  }

  /// Whether the folder has a file such as out.txt.1, out.1.txt or out-20270101.gz that can have the lines of that time.
  bool was_rotated_since(int64_t changed_s) const {
    const std::filesystem::path path(path_);
    const auto is_rotated_name = [stem = path.stem().native()](std::string_view name) {
      return take_prefix(name, stem) && name.find_first_of(".-_") == 0;
    };
    std::error_code ignored;
    for (std::filesystem::directory_iterator entry(path.parent_path(), ignored), end; entry != end;
         entry.increment(ignored)) {
      struct stat other{};
      if (entry->path() != path && is_rotated_name(entry->path().filename().native()) &&
          ::stat(entry->path().c_str(), &other) == 0 && other.st_mtime >= changed_s)
        return true;
    }
    return false;
  }

  Error failure(std::string_view what) const {
    const int number = errno;
    const Error error = io::posix_error(number, what, path_);
    return error.code == ErrorCode::no_space || number == EAGAIN ? connect::unavailable(error.message)
                                                                 : error;
  }

  connect::SinkContext& context_;
  const std::string path_;
  const io::Descriptor file_;
  const connect::converters::ValueText text_;
  std::string lines_;
  std::map<client::TopicPartition, int64_t> unsynced_;  // the first offsets
  int64_t synced_ms_ = 0;
};

}  // namespace

connect::ConnectorPlugin file_sink() {
  return {
      .info =
          {.class_name = "org.apache.kafka.connect.file.FileStreamSinkConnector",
           .summary = "Appends the value of each record to a file.",
           .options = kFileSinkOptions,
           .guarantee = "at least once",
           .tried = "tried against local files",
           .example =
               "topics=log\nfile=out.txt\nkey.converter=StringConverter\nvalue.converter=StringConverter\n"},
      .make_sink = [](const service::Options& options,
                      connect::SinkContext& context) -> Result<std::unique_ptr<connect::SinkTask>> {
        TRY_ASSIGN(std::string path, context.allowed_path(options.text("file")));
        // Without O_NONBLOCK a pipe could hold the task for ever.
        const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC | O_NONBLOCK, 0666);
        if (fd < 0) return io::posix_error(errno, "open", path);
        return std::unique_ptr<connect::SinkTask>(std::make_unique<FileSink>(context, std::move(path), fd));
      },
      .check = check_file_setting};
}

}  // namespace millrace::connectors
