// Appends the value of each record to a file, as a line in the form of Java's toString(). At least once: lines may
// repeat after a crash. An offset is committed only when its line is on the disk.
#include <fcntl.h>
#include <sys/stat.h>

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

  std::optional<int64_t> first_pending(const client::TopicPartition& where) const override {
    return unsynced_.contains(where) ? std::optional(unsynced_.at(where)) : std::nullopt;
  }
  void close(const client::Partitions& partitions) override {
    for (const client::TopicPartition& where : partitions) unsynced_.erase(where);
  }

 private:
  static constexpr int64_t kSyncMs = 1'000;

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
