// The task of the spool directory sources. A file passes three steps, and a task can continue after each: its rows and its
// last offset are stored, it is moved or deleted, and the offset is deleted. So no marker files are needed.
//
// The offset of {"fileName": NAME} is {"offset": RECORDS, "position": BYTES, "line": NUMBER, "file": "SIZE-TIME"}. If the
// file is not plain UTF-8, the position is 0 until its end, and a task continues by counting the records.
#include <fcntl.h>

#include <filesystem>
#include <nlohmann/json.hpp>

#include "base/strings/json_string.h"
#include "io/posix_error.h"
#include "platform/connectors/spooldir/completion.h"
#include "platform/connectors/spooldir/file_text.h"
#include "platform/connectors/spooldir/folders.h"
#include "platform/connectors/spooldir/options.h"
#include "platform/connectors/spooldir/row_parser.h"
#include "platform/serde/json/document.h"

namespace millrace::connectors::spooldir {
namespace {

struct Progress {
  int64_t records = 0;
  int64_t position = 0;
  int64_t line = 1;
};

std::string partition_of(const std::string& name) {
  return fmt::format(R"({{"fileName":{}}})", json_quoted(name));
}

std::string identity_of(const File& file) {
  return fmt::format("{}-{}", file.size, file.modified_ns);
}

class Source final : public connect::SourceTask {
 public:
  Source(Format format, const service::Options& options, connect::SourceContext& context, Folders folders)
      : context_(context),
        folders_(std::move(folders)),
        parser_(format, context),
        topic_(options.text("topic")),
        encoding_(options.text("file.charset")),
        batch_rows_(static_cast<size_t>(options.number("batch.size"))),
        idle_ms_(options.number("empty.poll.wait.ms")),
        halts_(options.flag("halt.on.error")),
        trusts_age_(options.is_set("file.minimum.age.ms")),
        has_file_time_(options.text("timestamp.mode") == "FILE_TIME") {}

  Status start(const service::Options& options) {
    TRY(parser_.configure(options));
    TRY(folders_.test());
    if (folders_.keeps_files()) return {};
    std::vector<connect::SourceOffset> stale;  // of files that were put away just before a crash
    for (const connect::SourceOffset& stored : context_.stored_offsets()) {
      TRY_ASSIGN(const serde::Json partition, serde::parse_json(stored.partition));
      const std::string name = serde::text_member(partition, "fileName");
      if (!folders_.is_own(name)) continue;
      if (const auto file = folders_.find(name); file.ok() && !*file) stale.push_back({stored.partition, ""});
    }
    return context_.store(stale);
  }

  Status poll(connect::SourceBatch& batch) override {
    if (!input_) TRY(open_next());
    if (!input_) return {};
    outcome_ = read_rows(batch);
    if (!outcome_.ok() && outcome_.code() != ErrorCode::invalid_record) return outcome_;
    at_.position = input_->position();
    if (at_.records >= resume_.records)
      batch.offsets.push_back(
          {partition_of(file_.name), fmt::format(R"({{"offset":{},"position":{},"line":{},"file":"{}"}})",
                                                 at_.records, at_.position, at_.line, identity_of(file_))});
    if (!outcome_.ok() && !halts_)
      batch.losses.push_back(fmt::format(
          "{}. The file is moved to error.path; the topic has its first {} rows", broken_row(), at_.records));
    batch.wants_confirmation = !outcome_.ok() || input_->is_over();
    return {};
  }

  Status confirmed() override {
    input_.reset();
    TRY_ASSIGN(const std::optional<File> now, folders_.find(file_.name));
    if (now != file_) {
      context_.trace().warn(
          "{} has changed while it was read, and counts as a new file; see file.minimum.age.ms", file_.name);
      return forget();
    }
    if (!outcome_.ok()) {
      if (halts_)
        return Error(ErrorCode::invalid_record,
                     fmt::format("{}. The topic has the {} rows before it; remove them if you correct the "
                                 "file. Then restart the task. With halt.on.error=false and error.path, such "
                                 "a file is moved and its later rows are not read",
                                 broken_row(), at_.records));
      ++broken_;
    } else if (folders_.keeps_files()) {
      return {};
    }
    TRY(folders_.put_away(file_, !outcome_.ok()));
    return forget();
  }

 private:
  static constexpr size_t kBatchBytes = 1 << 20;
  static constexpr int64_t kSettlingPauseMs = 100;

  std::string broken_row() const {
    return fmt::format("{}, line {}: {}", folders_.path_of(file_.name), at_.line, outcome_.error().message);
  }

  Status forget() { return context_.store({{{partition_of(file_.name), ""}}}); }

  std::optional<Progress> stored_progress(const File& file) const {
    const Result<serde::Json> offset =
        serde::parse_json(context_.offset(partition_of(file.name)).value_or("{}"));
    if (!offset.ok() || serde::string_member(*offset, "file") != identity_of(file)) return std::nullopt;
    const auto number = [&](std::string_view key) {
      return std::clamp<int64_t>(serde::integer_member(*offset, key).value_or(0), 0, file.size);
    };
    return Progress{number("offset"), number("position"), number("line")};
  }

  bool is_wanted(const File& file) const {
    if (!folders_.keeps_files()) return true;
    const std::optional<Progress> stored = stored_progress(file);
    return !stored || stored->position < file.size;
  }

  void describe(std::string words) {
    if (broken_ > 0) words += fmt::format("; {} files moved to error.path", broken_);
    if (misnamed_ > 0) words += fmt::format("; {} names are not UTF-8 and are skipped", misnamed_);
    if (!parser_.mismatch().empty()) words += "; " + parser_.mismatch();
    context_.set_activity(words);
  }

  Status open_next() {
    if (waiting_.empty() && !std::exchange(has_opened_, true)) pause_ms_ = idle_ms_;
    if (waiting_.empty() && pause_ms_ <= 0) {
      unfinished_.clear();
      TRY_ASSIGN(waiting_, folders_.list(std::bind_front(&Source::is_wanted, this), misnamed_));
      if (waiting_.empty()) pause_ms_ = idle_ms_;
      has_opened_ = waiting_.empty();
    }
    if (waiting_.empty()) {
      describe(unfinished_.empty()
                   ? "waiting for files in " + folders_.input()
                   : fmt::format("waiting until {} is complete", folders_.path_of(unfinished_)));
      context_.sleep(std::min<int64_t>(pause_ms_, 1000));
      pause_ms_ -= 1000;
      return {};
    }
    file_ = std::move(waiting_.back());
    waiting_.pop_back();
    TRY_ASSIGN(const std::optional<File> now, folders_.find(file_.name));
    if (now != file_) return {};
    TRY_ASSIGN(const std::string path, context_.allowed_path(folders_.path_of(file_.name)));
    TRY_ASSIGN(TextDecoder decoder, TextDecoder::of(encoding_));
    const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
    if (descriptor < 0) return connect::unavailable(io::posix_error(errno, "open", path).message);
    input_.emplace(descriptor, file_.name, file_.size, std::move(decoder));
    const Completion completion = completion_of(descriptor, context_.wall_ms(), trusts_age_);
    TRY_ASSIGN(const std::optional<File> checked, folders_.find(file_.name));
    if (completion != Completion::complete || checked != file_) {
      input_.reset();
      unfinished_ = file_.name;
      if (completion != Completion::settling) return {};
      waiting_.push_back(file_);  // it keeps its turn
      context_.sleep(kSettlingPauseMs);
      return {};
    }
    has_opened_ = true;
    at_ = {};
    resume_ = stored_progress(file_).value_or(Progress());
    parser_.begin_file();
    describe("reading " + path);
    return {};
  }

  Status read_rows(connect::SourceBatch& batch) {
    const std::vector<connect::Header> common = file_headers(batch.arena);
    batch_bytes_ = 0;
    while (!input_->is_over() && batch_bytes_ < kBatchBytes && batch.records.size() < batch_rows_ &&
           !context_.schemas().full()) {
      const bool is_repeated = at_.records < resume_.records;
      if (is_repeated && !parser_.needs_head() && input_->seek(resume_.position)) {
        at_ = resume_;
        continue;
      }
      connect::Record record{.topic = topic_};
      TRY_ASSIGN(const bool has_record, read_row(batch.arena, record));
      at_.records += has_record ? 1 : 0;
      if (!has_record || is_repeated) continue;
      if (has_file_time_) record.timestamp_ms = file_.modified_ns / 1'000'000;
      const std::span<connect::Header> headers = connect::new_headers(batch.arena, common.size());
      std::ranges::copy(common, headers.begin());
      headers.back().datum.value = serde::Value::integer(at_.records);
      record.headers = headers;
      batch.records.push_back(record);
    }
    return {};
  }

  Result<bool> read_row(serde::Arena& arena, connect::Record& record) {
    RowParser::Row row;
    const std::string_view text = input_->unread();
    if (!text.empty()) {
      TRY_ASSIGN(row, parser_.parse(text, input_->has_end(), arena, record));
    }
    if (row.bytes == 0) {
      TRY(input_->read_more());
      return false;
    }
    at_.line += std::ranges::count(text.substr(0, row.bytes), '\n') + (text[row.bytes - 1] == '\r' ? 1 : 0);
    batch_bytes_ += row.bytes;
    input_->take(row.bytes);
    return row.has_record;
  }

  /// The last one needs its value.
  std::vector<connect::Header> file_headers(serde::Arena& arena) const {
    const std::filesystem::path path = folders_.path_of(file_.name);
    const auto text = [&](const std::string& words) { return connect::Datum{string_, arena.string(words)}; };
    return {{"file.name", text(path.filename())},
            {"file.name.without.extension", text(path.stem())},
            {"file.path", text(path)},
            {"file.parent.dir.name", text(path.parent_path().filename())},
            {"file.relative.path", text(file_.name)},
            {"file.length", {number_, serde::Value::integer(file_.size)}},
            {"file.last.modified", {time_, serde::Value::integer(file_.modified_ns / 1'000'000)}},
            {"file.offset", {number_}}};
  }

  connect::SourceContext& context_;
  const Folders folders_;
  RowParser parser_;
  const std::string topic_;
  const std::string encoding_;
  const size_t batch_rows_;
  const int64_t idle_ms_;
  const bool halts_;
  const bool trusts_age_;
  const bool has_file_time_;
  const serde::Schema* const string_ = context_.schemas().primitive(serde::Type::string);
  const serde::Schema* const number_ = context_.schemas().primitive(serde::Type::int64);
  const serde::Schema* const time_ = context_.schemas().timestamp();
  std::vector<File> waiting_;
  int64_t pause_ms_ = 0;
  size_t broken_ = 0;
  size_t misnamed_ = 0;
  bool has_opened_ = true;  // a file of the latest list
  std::string unfinished_;  // the name of such a file of that list
  // The current file.
  File file_;
  std::optional<FileText> input_;
  size_t batch_bytes_ = 0;
  Progress at_;
  Progress resume_;  // where an earlier task has stopped
  Status outcome_;
};

struct Variant {
  std::string_view name;
  std::string_view rows;
  service::OptionTable options;
  std::string_view example;
};

/// In the order of Format.
constexpr Variant kVariants[] = {
    {"Csv", "each row of CSV as a struct", kCsvOptions,
     "topic=orders\ninput.path=/srv/in\nfinished.path=/srv/"
     "done\ninput.file.pattern=.*[.]csv\ncsv.first.row.as.header=true\nschema.generation.enabled=true\n"},
    {"Json", "each JSON object as a struct", kJsonOptions,
     "topic=orders\ninput.path=/srv/in\nfinished.path=/srv/"
     "done\ninput.file.pattern=.*[.]json\nschema.generation.enabled=true\n"},
    {"SchemaLessJson", "each JSON value as a string", kTextOptions,
     "topic=orders\ninput.path=/srv/in\nfinished.path=/srv/"
     "done\ninput.file.pattern=.*[.]json\nvalue.converter=StringConverter\n"},
    {"LineDelimited", "each line as a string", kTextOptions,
     "topic=orders\ninput.path=/srv/in\nfinished.path=/srv/"
     "done\ninput.file.pattern=.*[.]txt\nvalue.converter=StringConverter\n"}};

}  // namespace

connect::ConnectorPlugin source_plugin(Format format) {
  const Variant& variant = kVariants[static_cast<size_t>(format)];
  return {
      .info = {.class_name = fmt::format(
                   "com.github.jcustenborder.kafka.connect.spooldir.SpoolDir{}SourceConnector", variant.name),
               .summary = fmt::format("Reads the files that arrive in a folder, {}.", variant.rows),
               .options = variant.options,
               .ignored =
                   "file.buffer.size.bytes,processing.file.extension,task.partitioner,csv.verify.reader",
               .guarantee = "at least once; exactly once if the worker enables it",
               .tried = "tried against local files",
               .example = variant.example},
      .make_source = [format](const service::Options& options, connect::SourceContext& context)
          -> Result<std::unique_ptr<connect::SourceTask>> {
        TRY_ASSIGN(Folders folders, Folders::of(options, context));
        auto source = std::make_unique<Source>(format, options, context, std::move(folders));
        TRY(source->start(options));
        return {std::move(source)};
      },
      .check = [format](const service::Options& options, connect::Context& context) -> Status {
        TRY(Folders::of(options, context));
        return RowParser(format, context).configure(options);
      },
      .test_connection = [](const service::Options& options, connect::Context& context) -> Status {
        TRY_ASSIGN(const Folders folders, Folders::of(options, context));
        return folders.test();
      },
      .supports_exactly_once = [](const service::Options&) { return true; }};
}

}  // namespace millrace::connectors::spooldir
